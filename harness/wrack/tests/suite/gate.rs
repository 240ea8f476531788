//! `wrack gate`: which results pass, and with which exit codes others fail.

mod changes;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{
    Ran, TWO_SERVICES, read_json, root, run, run_in, short_scenario, wrack, write, write_scenario,
};

/// A folder with one scenario, and a gate over it.
struct Gated {
    folder: tempfile::TempDir,
    scenario: PathBuf,
}

impl Gated {
    /// A scenario that is valid.
    fn good() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let scenario = short_scenario(folder.path(), "short", &[]);
        Self { folder, scenario }
    }

    /// A scenario that expects a broken variant to be valid.
    fn bad() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let scenario = folder.path().join("blind.toml");
        let blind = TWO_SERVICES.replace("variants.reference", "variants.blind_rmw");
        std::fs::write(&scenario, blind).unwrap();
        Self { folder, scenario }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        write(&self.folder, name, text);
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs the gate with two seeds. Arguments that begin with `@` are files in the folder.
    fn gate(&self, more: &[&str]) -> Ran {
        let more: Vec<String> = more.iter().map(|word| self.word(word)).collect();
        let more: Vec<&str> = more.iter().map(String::as_str).collect();
        let out = self.path("out");
        let words = ["gate", text(&self.scenario), "--seeds", "0..2", "--out", text(&out)];
        run(&[&words[..], &more[..]].concat())
    }

    fn word(&self, word: &str) -> String {
        word.strip_prefix('@').map_or_else(|| word.into(), |name| text(&self.path(name)).into())
    }

    /// The baseline with a text replaced.
    fn replace(&self, from: &str, to: &str) {
        let baseline = self.read("baseline.json");
        assert!(baseline.contains(from), "{from} is in {baseline}");
        self.write("baseline.json", &baseline.replacen(from, to, 1));
    }
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

const BASELINE: [&str; 2] = ["--baseline", "@baseline.json"];
const WRITE: [&str; 2] = ["--write-baseline", "@baseline.json"];
const POLICY: [&str; 2] = ["--policy", "@gate.toml"];

#[derive(serde::Deserialize)]
struct JunitTotals {
    tests: u32,
    failures: u32,
    errors: u32,
}

/// Reads the totals of a JUnit file with Python's XML parser.
fn junit_totals(path: &std::path::Path) -> JunitTotals {
    let script = "import json, sys, xml.etree.ElementTree as xml
root = xml.parse(sys.argv[1]).getroot()
print(json.dumps({name: int(root.get(name)) for name in ['tests', 'failures', 'errors']}))";
    let ran = Ran::of(std::process::Command::new("python3").args(["-c", script]).arg(path));
    serde_json::from_value(ran.exits(0).json()).unwrap()
}

#[test]
fn a_valid_scenario_passes_and_its_baseline_is_reproduced_byte_for_byte() {
    let gated = Gated::good();
    gated.gate(&WRITE).exits(0).says("PASS gate: 1 passed (2 runs)");
    let first = gated.read("baseline.json");
    let again = ["--write-baseline", "@again.json"];
    gated.gate(&[BASELINE, again].concat()).exits(0).says("PASS gate");
    assert_eq!(gated.read("again.json"), first);
    for name in ["junit.xml", "wrack.sarif", "annotations.txt", "summary.md", "gate.json"] {
        assert!(gated.path("out").join(name).is_file(), "{name}");
    }
    let json = gated.gate(&["--format", "json"]).out;
    assert_eq!(json, gated.read("out/gate.json"));
    let value: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&value["level"], &value["cases"][0]["found"]), (&"note".into(), &2.into()));
}

#[test]
fn an_anomaly_is_new_then_ongoing_and_passes_only_while_the_policy_allows_it() {
    let gated = Gated::bad();
    gated
        .gate(&WRITE)
        .exits(1)
        .says("FAIL ")
        .says("new violation of no-lost-updates (LUPD)")
        .exits(1)
        .says("--variant blind_rmw --seed 0");
    let report = junit_totals(&gated.path("out/junit.xml"));
    assert_eq!((report.tests, report.failures, report.errors), (2, 1, 0));
    gated.gate(&BASELINE).exits(1).says("ongoing violation of no-lost-updates");
    let name = gated.folder.path().file_name().unwrap().to_str().unwrap().to_owned();
    let allow = |finding: &str| {
        format!(
            "[[allow]]\nscenario = \"{name}/blind\"\nvariant = \"blind_rmw\"\n\
             finding = \"{finding}\"\nbecause = \"we know\"\nuntil = 2026-12-31\n"
        )
    };
    let findings: Vec<String> = ["LUPD", "LIN", "LOST"].iter().map(|one| allow(one)).collect();
    gated.write("gate.toml", &findings.concat());
    let at = |day| gated.gate(&[&BASELINE[..], &POLICY[..], &["--today", day]].concat());
    at("2026-12-31").exits(0).says("allowed until 2026-12-31: we know");
    at("2027-01-01").exits(1).says("was allowed until 2026-12-31");
    gated.gate(&POLICY).exits(1).says("the policy allows only findings that are in the baseline");
}

#[test]
fn an_anomaly_that_no_longer_occurs_is_resolved_or_rare() {
    let gated = Gated::good();
    gated.gate(&WRITE);
    gated.replace("\"findings\": {}", "\"findings\": { \"LIN\": 2 }");
    gated.gate(&BASELINE).exits(0).says("note: ").says("resolved violation of linearizable");
    gated.replace("\"LIN\": 2", "\"LIN\": 1");
    gated.gate(&BASELINE).exits(2).says("rare violation of linearizable");
}

#[test]
fn a_metric_that_is_worse_than_the_baseline_exits_3() {
    let gated = Gated::good();
    gated.gate(&WRITE);
    let baseline = read_json(gated.path("baseline.json"));
    let p99 = &baseline["groups"][0]["metrics"]["latency-p99"]["number"];
    let better = p99.as_u64().unwrap() - 1;
    gated.replace(&format!("\"number\": {p99}"), &format!("\"number\": {better}"));
    gated.gate(&BASELINE).exits(3).says("latency p99 regressed");
    let before = gated.read("baseline.json");
    gated.gate(&[BASELINE, WRITE].concat()).exits(3).says("was not written");
    assert_eq!(gated.read("baseline.json"), before);
    gated.write("gate.toml", "[[metric]]\nname = \"latency-p99\"\nfloor = \"1us\"\n");
    gated.gate(&[BASELINE, POLICY].concat()).exits(0).says("PASS gate");
    gated.gate(&POLICY).exits(2).says("there is no baseline to compare with");
    gated.gate(&[POLICY, WRITE].concat()).exits(0);
}

#[test]
fn a_baseline_survives_what_does_not_change_the_runs() {
    let gated = Gated::good();
    gated.gate(&WRITE);
    // With a figure that differs, only the meaning of the file shows that the runs are the same.
    let mut baseline = read_json(gated.path("baseline.json"));
    baseline["groups"][0]["metrics"]["attempts"]["number"] = 5_000.into();
    gated.write("baseline.json", &baseline.to_string());
    let edits = [
        ("title = \"A short one\"", "# A comment.\ntitle    = 'Another'"),
        ("Messages are late", "Messages are slow"),
        ("Nothing is wrong", "All is well"),
        ("read = 1, write = 1", "write = 1, read = 1"),
        ("at = \"1s\"\nfor = \"1s\"", "for = \"1000ms\"\nat = \"1s\"\ntimes = 1"),
        (
            "open_in_fault = 5",
            "open_in_fault = 4\n[[slo]]\nmetric = \"availability\"\nat_least = \"5%\"",
        ),
        ("\n", "\r\n"),
    ];
    let gated = Gated { scenario: short_scenario(gated.folder.path(), "moved", &edits), ..gated };
    gated.gate(&BASELINE).exits(0).says("attempts per request: was 5, now ");
    short_scenario(gated.folder.path(), "short", &[("100/s", "120/s")]);
    let gated = Gated { scenario: gated.path("short.toml"), ..gated };
    gated.gate(&BASELINE).says("the scenario has changed since the baseline");
}

/// An outbox whose relay gives up on some events while the broker's link is lossy.
const LOSSY_OUTBOX: &str = "[design]\nname = 'outbox'\nattempts = 0\nbackoff = '50ms'\npoll = '100ms'\n\
    [workload]\nname = 'append-set'\nrate = '60/s'\nmix = { add = 1 }\n\
    [[fault]]\nkind = 'loss'\nshare = '30%'\ntarget = 'broker'\ndirection = 'in'\nat = '1s'\nfor = '3s'\nmin_effect = 0\n\
    [phases]\nfaults = '4s'\nquiet = '3s'\nbeyond_model = true\n[minimum]\noverlapping_pairs = 0\nreads = 0\n";

#[test]
fn a_growing_backlog_fails_without_an_slo_and_gives_one_finding() {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(&folder, "orders.toml", LOSSY_OUTBOX);
    let gate = |more: &str| {
        let line = format!("gate orders.toml --seeds 0..5 --set fault.0.share=1% {more}");
        run_in(&folder, &Vec::from_iter(line.split(' ')))
    };
    gate("--write-baseline baseline.json").exits(0);
    let slower = gate("--baseline baseline.json --set design.poll=2s");
    slower.exits(3).prints("event-lag").prints("peak-backlog");
    let findings = &read_json(folder.path().join("wrack-gate/gate.json"))["cases"][0]["findings"];
    assert_eq!(findings.as_array().unwrap().len(), 1, "{}", slower.out);
}

#[test]
fn an_accepted_loss_fails_again_when_the_same_seeds_lose_much_more() {
    let folder = tempfile::tempdir().unwrap();
    write_scenario(
        &folder,
        "orders.toml",
        LOSSY_OUTBOX.replace("attempts = 0", "attempts = 1").as_str(),
    );
    let allowance = "[[allow]]\nscenario = 'orders'\nvariant = 'reference'\nfinding = 'MISS'\n\
                     because = 'support replays dead letters'\nuntil = 2999-01-01\n";
    write(&folder, "gate.toml", allowance);
    let gate = |more: &str| {
        let line = format!("gate orders.toml --seeds 0..6 --policy gate.toml {more}");
        run_in(&folder, &Vec::from_iter(line.split(' ')))
    };
    gate("--write-baseline baseline.json").exits(1);
    gate("--baseline baseline.json").exits(0);
    let grown = gate("--baseline baseline.json --set fault.0.share=95%");
    grown.exits(3).prints("growing violation").prints("was 6 of 6 seeds").prints("violations, now");
}

#[test]
#[cfg(unix)]
fn the_scripts_for_shards_end_in_the_gate_with_its_policy_baseline_and_reports() {
    let folder = tempfile::tempdir().unwrap();
    let script = |name: &str, arguments: &[&str], variables: &[(&str, &str)]| {
        let mut command = Command::new("bash");
        command.arg(root().join("ci").join(name)).args(arguments).current_dir(&folder);
        command.env("WRACK", wrack().get_program()).env("JOBS", "1").env_remove("OUT");
        Ran::of(command.envs(variables.iter().copied()))
    };
    let build = |scenario: &str| {
        write(&folder, "scenarios/short.toml", scenario);
        for shard in ["1", "2"] {
            script("shard.sh", &[shard, "2"], &[("SEEDS", "0..4")]).exits(0);
        }
    };
    let junit = || std::fs::read_to_string(folder.path().join("wrack-gate/junit.xml")).unwrap();
    build(TWO_SERVICES);
    script("merge.sh", &["--write-baseline", "baseline.json"], &[]).exits(0);
    write(&folder, "gate.toml", "minimum = { seeds = 5 }");
    script("merge.sh", &[], &[("POLICY", "gate.toml")]).exits(2).prints("at least 5 are needed");

    build(&format!("{TWO_SERVICES}\n[network]\nclient_latency = '30ms'\n"));
    script("merge.sh", &[], &[("BASELINE", "baseline.json")]).exits(3);
    assert!(junit().contains("<failure") && folder.path().join("wrack-gate/wrack.sarif").is_file());

    script("shard.sh", &["2", "2"], &[("TIME_LIMIT", "soon")]).exits(64).eprints("--time-limit");
    script("merge.sh", &[], &[]).exits(2).eprints("shard 2 did not finish");
    assert!(junit().contains("<error"));
}

#[test]
fn the_figures_of_the_gate_show_a_store_that_is_frozen_for_half_of_the_run() {
    let gated = Gated::good();
    let edits = [
        ("kind = \"latency\"", "kind = \"pause\""),
        ("target = { some = \"all\" }", "target = [\"n1\", \"n2\", \"n3\"]"),
        ("for = \"1s\"", "for = \"5s\""),
        ("faults = \"3s\"", "faults = \"9s\"\nbeyond_model = true"),
        ("[minimum]", "[client]\ntimeout = \"200ms\"\nattempts = 1\n[minimum]"),
    ];
    short_scenario(gated.folder.path(), "short", &edits);
    let ran = gated.gate(&["--format", "json"]);
    let gate = ran.json();
    let figure = |name: &str| gate["cases"][0]["metrics"][name]["number"].as_u64().unwrap();
    for share in ["ok-share", "invoked-ok-share"] {
        assert!((480_000..520_000).contains(&figure(share)), "{}", ran.out);
    }
    assert!(figure("latency-p99") >= 200_000_000 && figure("service-time-p99") < 200_000_000);
}

#[test]
fn an_unknown_result_exits_2_and_is_an_error_in_junit() {
    let gated = Gated::good();
    gated.write("gate.toml", "minimum = { ok_operations = 1000000 }\n");
    gated.gate(&[POLICY, WRITE].concat()).exits(2).says("at least 1000000 are needed");
    let report = junit_totals(&gated.path("out/junit.xml"));
    assert_eq!((report.failures, report.errors), (0, 1));
    assert!(
        !gated.path("baseline.json").exists(),
        "an unknown result is not written to a baseline"
    );

    let vacuous = short_scenario(
        gated.folder.path(),
        "vacuous",
        &[("open_in_fault = 5", "open_in_fault = 5000")],
    );
    let gated = Gated { scenario: vacuous, ..gated };
    gated.gate(&[]).exits(2).says("operations were open during fault");
}

#[test]
fn no_scenario_at_all_exits_2() {
    let gated = Gated::good();
    let empty = gated.path("empty");
    std::fs::create_dir(&empty).unwrap();
    let gated = Gated { scenario: empty, ..gated };
    gated.gate(&[]).exits(2).says("no scenario ran");
    assert!(gated.read("out/junit.xml").contains("<error"));
}

#[test]
fn a_variant_that_only_the_baseline_contains_exits_2() {
    let gated = Gated::good();
    gated.gate(&WRITE);
    gated.replace("\"variant\": \"reference\"", "\"variant\": \"another\"");
    gated.gate(&BASELINE).exits(2).says("another is in the baseline, but did not run");
}

#[test]
fn invalid_files_exit_65_with_their_location_and_invalid_options_64() {
    let gated = Gated::good();
    gated.write("gate.toml", "twice = 1\nseedz = \"0..20\"\n");
    gated.gate(&POLICY).exits(65).says("gate.toml:2:1");
    gated.write("gate.toml", "[[metric]]\nname = \"latency\"\nratio = 5\n");
    gated.gate(&POLICY).exits(65).says("a number needs its unit: \"5%\"");
    gated.write("baseline.json", "{ \"format\": 9 }");
    gated.gate(&BASELINE).exits(65).says("format 9 is not known");
    gated.gate(&["--policy", "@nowhere.toml"]).exits(74).says("nowhere.toml");
    gated.gate(&["--today", "soon"]).exits(64).says("2027-01-31");
    run(&["gate"]).exits(64).says("required");
    gated.gate(&[text(&gated.scenario)]).exits(65).says("have the same name");
}

#[test]
fn an_exhausted_error_budget_fails_and_shows_which_alerts_fire() {
    let gated = Gated::good();
    let text_of = std::fs::read_to_string(&gated.scenario).unwrap();
    let with = |budget: &str| {
        let outage = "[[fault]]\nkind = \"partition\"\nshape = \"isolate\"\ntarget = { some = \"clients\" }\n\
                      at = \"1s\"\nfor = \"1s\"\n\n[[fault]]";
        let text = text_of.replacen("[[fault]]", outage, 1).replace(
            "target = { some = \"all\" }\nat = \"1s\"",
            "target = { some = \"all\" }\nat = \"2s\"",
        );
        std::fs::write(&gated.scenario, format!("{text}\n{budget}")).unwrap();
    };
    with("[alert]\nobjective = \"99.99%\"\n");
    let spent = gated.gate(&[]);
    spent.exits(1).says("short: error-budget");
    let out = gated.path("run");
    run(&["run", text(&gated.scenario), "--out", text(&out), "-v"])
        .exits(1)
        .says("MISSED  error-budget at most 100% spent")
        .says("page    burn rate 14.4 over 1h/5m: ");
    let value =
        run(&["run", text(&gated.scenario), "--out", text(&out), "--format", "json"]).json();
    let alerts = value["runs"][0]["alerts"].as_array().unwrap();
    assert_eq!((alerts.len(), &alerts[0]["windows"]), (4, &"1h/5m".into()));
    with("[alert]\nobjective = \"50%\"\nevents = 100000\n");
    gated.gate(&[]).exits(2).says("error-budget SLO could not be evaluated in any seed");
}

#[test]
fn a_missed_objective_is_at_the_line_of_its_section() {
    let gated = Gated::good();
    let start = std::fs::read_to_string(&gated.scenario).unwrap();
    let slo =
        |bound| format!("\n[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '{bound}'\n");
    std::fs::write(&gated.scenario, format!("{start}{}{}", slo("1h"), slo("1us"))).unwrap();
    let line = start.lines().count() + 7;
    gated.gate(&[]).exits(1).says(&format!("short.toml:{line}\n"));
    let sarif = read_json(gated.path("out/wrack.sarif"));
    let location = &sarif["runs"][0]["results"][0]["locations"][0]["physicalLocation"];
    assert_eq!(location["region"]["startLine"], line);
}

#[test]
fn a_missed_slo_that_is_inherited_is_at_its_line_in_the_shared_file() {
    let folder = tempfile::tempdir().unwrap();
    let slo = |quantile, bound| {
        format!("[[slo]]\nmetric = 'latency'\nquantile = '{quantile}'\nat_most = '{bound}'\n")
    };
    let parts = "phases = { faults = '2s', quiet = '1s' }\nservice.api.time = '5ms'\n";
    let shared = format!("{parts}{}{}", slo("p50", "1h"), slo("p90", "1us"));
    crate::program::write(&folder, "shop.toml", shared);
    crate::program::write(
        &folder,
        "own.toml",
        format!("architecture = 'shop.toml'\n{}", slo("p50", "1us")),
    );
    let gate = run_in(&folder, &["gate", "own.toml", "--seeds", "0..1"]);
    gate.exits(1).says("own.toml:2\n").says("shop.toml:7\n");
}

#[test]
fn a_path_without_a_folder_names_the_same_scenario_in_the_second_process() {
    let gated = Gated::good();
    let here = |words: &[&str]| run_in(&gated.folder, words);
    here(&["gate", "short.toml", "--seeds", "0..1"]).exits(0).says("PASS gate");
    here(&["verify-determinism", "short.toml"]).exits(0).says("same: short\n");
}

#[test]
fn kept_regressions_run_first() {
    let gated = Gated::good();
    let folder = gated.path("regressions");
    std::fs::create_dir(&folder).unwrap();
    let kept = short_scenario(&folder, "zz-late", &[]);
    let json = gated.gate(&[text(&kept), "--format", "json"]).out;
    let value: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(value["cases"][0]["scenario"], "regressions/zz-late");
}

#[test]
fn the_policy_of_the_project_requires_twenty_seeds() {
    let gated = Gated::good();
    gated.gate(&["--policy", "ci/gate.toml"]).exits(2).says("2 seeds ran: at least 20 are needed");
}

#[test]
fn the_result_of_an_earlier_finding_leaves_the_output_folder() {
    let gated = Gated::bad();
    gated.gate(&[]).exits(1);
    let report = read_json(gated.path("out/gate.json"));
    let result =
        gated.path("out").join(report["cases"][0]["findings"][0]["result"].as_str().unwrap());
    gated.gate(&["--policy", "@absent.toml"]).exits(74);
    assert!(result.exists(), "a gate that does not run removes no result");
    gated.gate(&[]).exits(1);
    gated.write("blind.toml", TWO_SERVICES);
    gated.gate(&[]).exits(0);
    assert!(!result.exists());
}
