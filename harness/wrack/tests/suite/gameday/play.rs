//! Playing a day: expected misses, dashboards, the figures of the post-mortem, and remedies.

use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;
use wrack_history::run::FINAL_READER;

use super::{day, go, json, left, step};
use crate::program::{inside, read_json, root, run, write, write_scenario};

/// Events wait from 4 s to 10 s, and no client notices.
const LAG: &str = r#"
design = { name = "outbox" }
workload = { name = "append-set", arrivals = "even", mix = { add = 4, read = 1 } }
minimum = { overlapping_pairs = 0, open_in_fault = 0 }
fault = [{ kind = "relay-down", at = "4s", for = "6s" }]
phases = { faults = "12s", quiet = "8s" }
slo = [
    { metric = "event-lag", at_most = "2s" },
    { metric = "event-lag", quantile = "p50", at_most = "2s" },
]
[alternatives.sooner]
title = "Call <b>sooner</b>"
fault.0.for = "1s"
"#;

/// All operations fail from 4 s to 12 s, which is 40% of the run.
const OUTAGE: &str = r#"
design = { name = "outbox" }
workload = { name = "append-set", rate = "100/s", arrivals = "even", mix = { add = 4, read = 1 } }
minimum = { overlapping_pairs = 0 }
client = { attempts = 1, timeout = "100ms" }
fault = [{ kind = "crash", target = "orders", at = "4s", for = "8s" }]
phases = { faults = "12s", quiet = "8s" }
alert = { objective = "99.99%" }
"#;

const LAG_SIGNAL: &str = "[[step.signal]]\nslo = \"event-lag\"";
const PAGE_SIGNAL: &str = "[[step.signal]]\nalert = \"page\"";

/// A day with one hidden step.
fn hidden(scenario: &str, more: &str) -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "case.toml", scenario);
    let path = day(folder.path(), &step("case", &format!("hidden = true\n{more}")));
    (folder, path)
}

fn postmortem(path: &Path) -> String {
    go("run", path, &[]).exits(0).prints("PASS (hidden");
    go("postmortem", path, &[]).exits(0);
    left(path, "postmortem.html")
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).expect(start).1.split_once(end).expect(end).0
}

fn figure<'a>(page: &'a str, name: &str) -> &'a str {
    between(page, &format!("<dt>{name}</dt><dd><b>"), "</b>")
}

#[track_caller]
fn is_near(text: &str, expected: f64, tolerance: f64) {
    let number: f64 = text.trim_matches(|it: char| !it.is_ascii_digit()).parse().expect(text);
    assert!((number - expected).abs() <= tolerance, "{text} is not near {expected}");
}

#[test]
#[ignore = "slow"]
fn a_miss_is_as_expected_only_if_a_signal_announces_it() {
    let (_folder, path) = hidden(LAG, LAG_SIGNAL);
    assert!(!go("run", &path, &[]).exits(0).out.contains("case"));
    let failed = "FAIL";
    assert!(!left(&path, "report.html").contains(failed));
    let strict = format!("{OUTAGE}slo = [{{ metric = \"availability\", at_least = \"99%\" }}]");
    for signal in [PAGE_SIGNAL, "[[step.signal]]\nslo = \"availability\""] {
        let (_folder, path) = hidden(&strict, signal);
        go("run", &path, &[]).exits(0);
    }
    let strict = format!("{OUTAGE}slo = [{{ metric = \"write-amplification\", at_most = 0 }}]");
    let lenient = LAG.replace("\"2s\"", "\"20s\"");
    for (scenario, signal) in [(LAG, ""), (&strict, PAGE_SIGNAL), (&lenient, LAG_SIGNAL)] {
        let (_folder, path) = hidden(scenario, signal);
        go("run", &path, &[]).exits(1).prints("FAIL Run case");
        assert!(left(&path, "report.html").contains(failed));
    }
}

#[test]
#[ignore = "slow"]
fn the_figures_of_an_outage_follow_from_its_scenario() {
    let (_folder, path) = hidden(OUTAGE, PAGE_SIGNAL);
    let page = postmortem(&path);
    // A page needs errors for 14.4 times 0.01% of an hour, and each is known after its timeout.
    is_near(figure(&page, "Time to the first alert"), 5.184 + 0.1, 0.15);
    is_near(figure(&page, "Time to mitigate"), 8.05, 0.1);
    is_near(figure(&page, "Time without service"), 8.0, 0.1);
    // That is 4,000 times what the SLO allows in 20 s, of which 30 days have 129,600.
    is_near(figure(&page, "Error budget spent"), 100.0 * 4_000.0 / 129_600.0, 0.038);
    let day = json(&path);
    let spent = day["steps"][0]["slos"][0]["observed"].as_str().unwrap().split(' ').next().unwrap();
    is_near(&spent.replace(',', ""), 0.4 / 0.0001, 50.0);
    assert!(page.contains(spent));
    let dashboard = left(&path, "dashboard-1.html");
    let firing = between(&dashboard, "role=\"status\" data-texts=\"", "\"");
    assert_eq!(firing.split('|').position(|alerts| alerts.contains("Page")), Some(9_284 / 200));
}

#[test]
#[ignore = "slow"]
fn a_run_that_cannot_be_repeated_is_compared_with_the_time_before_its_fault() {
    let (_folder, path) = hidden(OUTAGE, PAGE_SIGNAL);
    go("run", &path, &["--engine", "tokio"]).exits(0);
    let page = left(&path, "facilitator-1.html");
    is_near(figure(&page, "Time to mitigate"), 8.05, 0.1);
    assert!(!page.contains("Complaints"));
}

#[test]
#[ignore = "slow"]
fn what_did_not_happen_has_no_number() {
    let lasting = OUTAGE.replace(", for = \"8s\"", "").replace("99.99%", "10%");
    let (_folder, path) =
        hidden(&lasting.replace("quiet =", "stays_down = [\"orders\"], quiet ="), "");
    go("run", &path, &[]);
    go("postmortem", &path, &[]).exits(0);
    let page = left(&path, "postmortem.html");
    let figures = ["Time to the first alert", "Time to mitigate", "Recovery after the fault ended"]
        .map(|it| figure(&page, it));
    assert_eq!(figures, ["no alert fired", "not mitigated", "unknown"]);
    assert!(page.contains("still down at the end: orders") && !page.contains(FINAL_READER));
}

#[test]
#[ignore = "slow"]
fn a_page_before_the_fault_has_not_detected_it() {
    let noisy = OUTAGE.replace("\"99.99%\"", "\"99.99%\", baseline_errors = \"1%\"");
    let (_folder, path) = hidden(&noisy, &format!("{PAGE_SIGNAL}\nwithin = \"10s\""));
    go("run", &path, &[]).exits(1).prints("NOT SEEN").prints("it fired at 0.0");
    assert_eq!(figure(&left(&path, "facilitator-1.html"), "Time to the first alert"), "unknown");
}

#[test]
#[ignore = "slow"]
fn a_fault_without_a_symptom_does_not_begin_the_incident() {
    let faults = "at = '8s', for = '4s' }, { kind = 'relay-down', at = '1s', for = '1s'";
    let outage = OUTAGE.replace("at = \"4s\", for = \"8s\"", faults);
    let (_folder, path) = hidden(&outage, "[[step.signal]]\nslo = \"error-budget\"");
    is_near(figure(&postmortem(&path), "Time to mitigate"), 4.05, 0.1);
}

#[test]
#[ignore = "slow"]
fn lag_grows_with_time_on_the_dashboard_and_in_the_export() {
    let (folder, path) = hidden(LAG, LAG_SIGNAL);
    let page = postmortem(&path);
    assert_eq!(figure(&page, "Error budget spent"), "0%");
    assert!(page.contains("</b> (Event lag above 2 s)"));
    is_near(figure(&page, "Time to the first alert"), 2.0, 0.5);
    is_near(figure(&page, "First symptom"), 6.0, 0.5);
    is_near(figure(&page, "Time to mitigate"), 6.5, 0.5);
    let dashboard = left(&path, "dashboard-1.html");
    let lags =
        Vec::from_iter(between(&dashboard, "oldest event <b data-texts=\"", "\"").split('|'));
    let result = format!("out/{}", json(&path)["steps"][0]["result"].as_str().unwrap());
    let export = run(&["export", "openmetrics", &inside(&folder, &result)]).out;
    let sample = |metric: &str, second: usize| {
        let end = format!(" {second}.0");
        let line = export.lines().find(|it| it.starts_with(metric) && it.ends_with(&end));
        between(line.expect(metric), "} ", " ")
    };
    for second in [6, 9] {
        let waited = second as f64 - 4.0;
        is_near(lags[second * lags.len() / 20 - 1], waited, 0.25);
        is_near(sample("wrack_event_lag_seconds", second), waited, 0.25);
        is_near(sample("wrack_backlog", second), waited * 40.0, 20.0);
        is_near(sample("wrack_staleness_seconds", second), 0.0, 0.0);
    }
    let replica_lag = "wrack_replica_lag_seconds";
    assert!(export.contains(&format!("# TYPE {replica_lag} ")));
    assert!(!export.lines().any(|line| line.starts_with(replica_lag)));
}

#[test]
#[ignore = "slow"]
fn a_seed_that_only_misses_an_slo_is_not_called_invalid() {
    let (_folder, path) = hidden(OUTAGE, "seeds = \"0..1\"");
    go("run", &path, &[]).exits(1);
    go("postmortem", &path, &[]).exits(0);
    let page = left(&path, "postmortem.html");
    assert!(page.contains("as expected in 0 of 1 seed; seed 0 misses error-budget"));
}

#[test]
#[ignore = "slow"]
fn a_remedy_runs_with_the_seed_of_its_step_and_its_command_repeats_it() {
    let (folder, path) =
        hidden(LAG, &format!("seeds = \"7..9\"\nremedies = [\"sooner\"]\n{LAG_SIGNAL}"));
    postmortem(&path);
    for name in ["dashboard-1.html", "facilitator-1.html", "report.html", "postmortem.html"] {
        let page = left(&path, name);
        assert!(page.contains("Call &#60;b&#62;sooner") && !page.contains("<b>sooner"), "{name}");
        assert_eq!(page.contains("<td><b>met</b>"), name != "dashboard-1.html", "{name}");
    }
    let remedy = &json(&path)["remedies"][0];
    let stored = format!("out/{}/result.json", remedy["result"].as_str().unwrap());
    let stored = read_json(folder.path().join(stored));
    assert_eq!(stored["seed"], 7);
    let out = inside(&folder, "again");
    let words = remedy["replay"].as_str().unwrap().split(' ').skip(1);
    let again = run(&Vec::from_iter(words.chain(["--format", "json", "--out", &out]))).json();
    assert_eq!(again["runs"][0]["trace_hash"], stored["trace_hash"]);
    let text = std::fs::read_to_string(&path).unwrap();
    for (names, message) in
        [("\"soner\"", "did you mean `sooner`?"), ("\"sooner\", \"sooner\"", "twice")]
    {
        write(&folder, "day.toml", text.replace("\"sooner\"", names));
        go("brief", &path, &[]).exits(65).eprints("day.toml:8:").eprints(message);
    }
}

/// One day with correct designs and one with broken variants, or all days with `WRACK_ALL_CASES`.
#[test]
#[ignore = "slow"]
fn no_dashboard_of_a_built_in_day_has_an_answer_in_its_source() {
    for entry in std::fs::read_dir(root().join("scenarios/gamedays")).unwrap() {
        let (folder, path) = (tempfile::tempdir().unwrap(), entry.unwrap().path());
        let is_sampled = path.ends_with("on-call.toml") || path.ends_with("state-recovery.toml");
        if !is_sampled && std::env::var_os("WRACK_ALL_CASES").is_none() {
            continue;
        }
        run(&["gameday", "run", path.to_str().unwrap(), "--out", &inside(&folder, "")]).exits(0);
        let day = read_json(folder.path().join("gameday.json"));
        for (step, number) in day["steps"].as_array().unwrap().iter().zip(1..) {
            let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
            let result = folder.path().join(step["result"].as_str().unwrap()).join("result.json");
            let (page, result) = (read(&format!("dashboard-{number}.html")), read_json(result));
            assert!(page.contains("Latency over time"));
            let page = without_harmless_words(&page);
            // The logs and the change log are evidence, so they may name a deploy or a restore.
            let evidence = between(&page, "<div class=\"evidence\">", "</section>\n</div>");
            let kinds = result["faults"]
                .as_array()
                .unwrap()
                .iter()
                .map(|fault| fault["kind"].as_str().unwrap());
            // A chart has the name of the fault `latency`.
            for word in
                kinds.filter(|kind| *kind != "latency").chain(["heal", "crash", "pause", "valid"])
            {
                assert!(!page.replace(evidence, "").contains(word), "{path:?}, {number}: {word}");
            }
            for answer in answers(step, &result) {
                assert!(
                    !page.contains(&without_harmless_words(answer)),
                    "{path:?}, {number}: {answer}"
                );
            }
        }
    }
}

/// The text in lower case, without the phrases that contain a forbidden word but give nothing away.
fn without_harmless_words(text: &str) -> String {
    let mut text = text.to_lowercase();
    for harmless in ["because", "default", "is-lossy", "stays healthy"] {
        text = text.replace(harmless, "");
    }
    text
}

fn answers<'a>(step: &'a Value, result: &'a Value) -> impl Iterator<Item = &'a str> {
    let keys = ["scenario", "variant", "title", "story", "hypothesis", "trace_hash"];
    let values = keys.map(|key| &result[key]).into_iter().chain([&step["title"]]);
    let words = ["fault", "variant", "seed", "cause", "anomal", "quiet"];
    values.map(|value| value.as_str().unwrap()).chain(words)
}

#[test]
#[ignore = "slow"]
fn a_step_without_an_answer_or_an_alert_gets_the_documented_bug_the_logs_and_the_default_alert() {
    let prices = "design = { name = 'schema-migration' }\nworkload = { name = 'register', mix = { read = 1, write = 1 } }\n\
                  variants.in_place = { expect = 'PHANTOM', follows = [{ code = 'LIN', because = 'b' }, { code = 'LOST', because = 'b' }] }\n\
                  fault = [{ kind = 'deploy', target = 'app-1', at = '2s' }]\nphases = { faults = '6s', quiet = '2s' }\nminimum = { overlapping_pairs = 0 }";
    let (_folder, path) = hidden(prices, "variant = 'in_place'");
    let after = postmortem(&path);
    let green = "banner good";
    assert!(after.contains("DRAFT") && !after.contains(green));
    assert!(left(&path, "report.html").contains(green));
    for page in [after, left(&path, "facilitator-1.html"), left(&path, "report.html")] {
        assert!(page.contains("Version 2 stores cents in the old column"));
    }
    let dashboard = left(&path, "dashboard-1.html");
    for evidence in [
        "version 2 stored the price",
        "version 1 read euros/",
        "Version 2 deployed",
        "Diagram of the system",
    ] {
        assert!(dashboard.contains(evidence), "{evidence}");
    }
    let (_folder, path) = hidden(&OUTAGE.replace("alert = ", "# "), "");
    let page = postmortem(&path);
    is_near(figure(&page, "Time to the first alert"), 5.184 + 0.1, 0.15);
    assert!(page.contains("of 30 days at 99.99%"));
    assert!(
        between(&left(&path, "dashboard-1.html"), "role=\"status\" data-texts=\"", "\"")
            .contains("Page")
    );
}

#[test]
#[ignore = "slow"]
fn the_offline_pages_have_a_live_diagram_and_only_the_facilitator_has_the_effects_of_actions() {
    let action = "[[step.action]]\ntitle = 'Replace <b>it</b>'\nkind = 'repair'\n";
    let (_folder, path) = hidden(OUTAGE, &format!("length = '30s'\n{PAGE_SIGNAL}\n{action}"));
    go("run", &path, &[]).exits(0);
    let dashboard = left(&path, "dashboard-1.html");
    // The order service is down from 4 s to 12 s, and an interval has 200 ms.
    for map in dashboard.split("<div data-from=\"").skip(1) {
        let from: u64 = map.split_once('"').unwrap().0.parse().unwrap();
        let is_down = between(map, "<svg", "</svg>").contains("is-down");
        assert_eq!(is_down, (20..60).contains(&from), "{from}");
    }
    assert!(dashboard.contains("node is-down") && dashboard.contains("Replace &#60;b"));
    assert!(!dashboard.contains("Helped"));
    let facilitator = left(&path, "facilitator-1.html");
    let action = between(&facilitator, "<details class=\"remedy\">", "</details>");
    for words in ["Helped: unsuccessful requests", "Doing nothing", "Errors over time"] {
        assert!(action.contains(words), "{words}");
    }
}

#[test]
#[ignore = "slow"]
fn a_day_has_its_own_notes_and_deletes_the_pages_of_another() {
    let (folder, first) = hidden(LAG, LAG_SIGNAL);
    let identity = |name: &str| between(&left(&first, name), "data-day=\"", "\"").to_owned();
    go("brief", &first, &[]).exits(0);
    postmortem(&first);
    let of_first = identity("brief.html");
    assert_eq!(identity("postmortem.html"), of_first);
    let second = write(&folder, "second.toml", std::fs::read_to_string(&first).unwrap());
    go("run", Path::new(&second), &[]).exits(0);
    assert_ne!(identity("report.html"), of_first);
    for name in ["brief.html", "facilitator.html", "postmortem.html"] {
        assert!(!folder.path().join("out").join(name).exists(), "{name}");
    }
}
