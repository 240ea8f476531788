//! Game days: the briefing, the day, the post-mortem, and conditions that end a day early.

mod play;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::mpsc::channel;
use std::time::Duration;

use crate::program::{
    BLIND, Ran, TWO_SERVICES, inside, root, run, run_in, short_scenario, wrack, write,
};

/// Writes a playlist with these steps, and three scenarios: `calm` is valid, `two` has a variant that loses updates,
/// and `vacuous` never has enough data.
fn day(folder: &Path, steps: &str) -> PathBuf {
    std::fs::write(folder.join("two.toml"), format!("{TWO_SERVICES}{BLIND}")).unwrap();
    short_scenario(folder, "calm", &[]);
    short_scenario(folder, "vacuous", &[("[minimum]", "[minimum]\nok_operations = 100000")]);
    let path = folder.join("day.toml");
    let text = format!("title = \"A day\"\nobjective = \"To learn.\"\n{steps}");
    std::fs::write(&path, text).unwrap();
    path
}

fn step(scenario: &str, more: &str) -> String {
    format!("[[step]]\ntitle = \"Run {scenario}\"\nscenario = \"{scenario}.toml\"\n{more}\n")
}

fn go(what: &str, path: &Path, more: &[&str]) -> Ran {
    let out = path.with_file_name("out");
    let words = ["gameday", what, path.to_str().unwrap(), "--out", out.to_str().unwrap()];
    run(&[&words[..], more].concat())
}

fn left(path: &Path, name: &str) -> String {
    std::fs::read_to_string(path.with_file_name("out").join(name)).unwrap()
}

fn json(path: &Path) -> serde_json::Value {
    serde_json::from_str(&left(path, "gameday.json")).unwrap()
}

#[test]
#[ignore = "slow"]
fn the_example_day_is_planned_run_and_written_up() {
    let folder = tempfile::tempdir().unwrap();
    let example = "scenarios/gamedays/leaders-go-away.toml";
    let out = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let go = |what: &str, out: &str| run(&["gameday", what, example, "--out", out]);
    let (first, second) = (out("first"), out("second"));
    go("brief", &first).exits(0);
    go("postmortem", &first).exits(74).eprints("run the day first: `wrack gameday run");
    let day = go("run", &first);
    day.exits(0).prints("seen: fencing violated, in 3 of 3 seeds");
    let report = std::fs::read_to_string(format!("{first}/report.html")).unwrap();
    for hidden in ["cut off", "leader-isolated", "stale_local_read", "linearizable"] {
        assert!(report.contains(hidden), "{hidden} is not in the report");
        assert!(!day.out.contains(hidden), "{hidden} is in {}", day.out);
    }
    let next = format!("next    wrack gameday postmortem {example} --out {first}\n");
    assert!(day.out.ends_with(&next), "{}", day.out);
    assert!(report.contains(&format!("wrack gameday postmortem {example} --out FOLDER")));
    let after = go("postmortem", &first);
    after.exits(0);
    let page = std::fs::read_to_string(format!("{first}/postmortem.html")).unwrap();
    for words in ["First anomaly", "after the first fault", "partition begins", "Re-test on"] {
        assert!(page.contains(words), "{words} is not in the post-mortem");
    }
    go("run", &second);
    go("postmortem", &second);
    for name in ["report.html", "gameday.json", "postmortem.html", "facilitator-1.html"] {
        let read = |out: &str| std::fs::read(format!("{out}/{name}")).unwrap();
        assert_eq!(read(&first), read(&second), "{name} differs");
    }
}

/// The text of a page that is visible without a click.
fn visible(page: &str) -> String {
    let main = page.split_once("<main").unwrap().1.split_once("</main>").unwrap().0;
    let mut parts = main.split("<details class=\"answer\">");
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |text, part| text + part.split_once("</details>").unwrap().1)
}

#[test]
fn a_briefing_gives_symptoms_and_the_facilitator_has_the_answers() {
    let folder = tempfile::tempdir().unwrap();
    let check = "[[check]]\ntitle = \"Counters keep all updates\"\nscenario = \"two.toml\"\n";
    let signals = "[[step.signal]]\nanomaly = \"LUPD\"\n[[step.signal]]\npeople = \"Someone asks for locks.\"";
    let hidden = format!(
        "variant = \"blind_rmw\"\nhidden = true\nquestion = \"Why is it too low?\"\n{signals}"
    );
    let stop = "[[stop]]\nanomaly = \"LUPD\"\nbecause = \"an update is lost\"\n";
    let path =
        day(folder.path(), &[check, &step("two", &hidden), &step("calm", ""), stop].concat());
    go("brief", &path, &[]).exits(0);
    let (brief, facilitator) =
        (left(&path, "brief.html"), visible(&left(&path, "facilitator.html")));
    assert!(visible(&brief).contains("Why is it too low?"));
    let hidden = [
        "Run two",
        "two.toml",
        "day.toml",
        "blind_rmw",
        "update is lost",
        "no-lost-updates",
        "asks for locks",
        "Counters keep",
    ];
    for answer in hidden {
        assert!(!brief.contains(answer) && facilitator.contains(answer), "{answer}");
    }
    for answer in
        ["Run calm", "calm.toml", "Messages are late", "Nothing is wrong", "latency", "raft"]
    {
        assert!(!visible(&brief).contains(answer), "{answer}");
        assert!(brief.contains(answer) && facilitator.contains(answer), "{answer}");
    }
}

#[test]
#[ignore = "slow"]
fn no_built_in_briefing_names_a_scenario_a_variant_or_a_fault() {
    let folder = tempfile::tempdir().unwrap();
    let read = |path: PathBuf| std::fs::read_to_string(path).unwrap();
    for entry in std::fs::read_dir(root().join("scenarios/gamedays")).unwrap() {
        let path = entry.unwrap().path();
        run(&["gameday", "brief", path.to_str().unwrap(), "--out", &inside(&folder, "")]);
        let brief = visible(&read(folder.path().join("brief.html")));
        let day: serde_json::Value = toml::from_str(&read(path)).unwrap();
        for step in day["step"].as_array().unwrap() {
            assert!(brief.contains(step["question"].as_str().unwrap()), "{step}");
            let file = format!("scenarios/{}.toml", step["scenario"].as_str().unwrap());
            let scenario: serde_json::Value = toml::from_str(&read(root().join(file))).unwrap();
            let faults = scenario["fault"].as_array().into_iter().flatten().map(|one| &one["kind"]);
            for answer in faults.chain([&step["scenario"], &step["variant"], &scenario["title"]]) {
                assert!(!brief.contains(answer.as_str().unwrap_or("reference")), "{answer}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_check_that_is_not_as_expected_ends_the_day_before_anything_is_broken() {
    let folder = tempfile::tempdir().unwrap();
    let check = "[[check]]\ntitle = \"Enough happens\"\nscenario = \"vacuous.toml\"\n";
    let path = day(folder.path(), &(check.to_owned() + &step("calm", "")));
    let ran = go("run", &path, &[]);
    ran.exits(2).prints("check   UNKNOWN Enough happens").prints("step 1  not run: Run calm");
    let json = json(&path);
    assert_eq!(json["stopped"]["after_step"], 0);
    assert_eq!(
        (&json["standing"], &json["steps"][0]["standing"]),
        (&"unknown".into(), &"open".into())
    );
    assert!(left(&path, "report.html").contains("No step ran"));
}

#[test]
fn a_stop_condition_ends_the_day_and_skipped_steps_are_listed() {
    let folder = tempfile::tempdir().unwrap();
    let lost = step("two", "variant = \"blind_rmw\"");
    let stop = "[[stop]]\nanomaly = \"LUPD\"\nbecause = \"enough seen\"\n";
    let path = day(folder.path(), &(lost + &step("calm", "") + stop));
    let ran = go("run", &path, &[]);
    ran.exits(2).prints("stopped: no-lost-updates violated: enough seen");
    assert_eq!(json(&path)["stopped"]["after_step"], 1);
    ran.prints("step 2  not run");
    assert!(left(&path, "dashboard-2.html").contains("This step did not run"));
}

#[test]
#[ignore = "slow"]
fn a_day_runs_on_the_selected_engine() {
    let folder = tempfile::tempdir().unwrap();
    let path = day(folder.path(), &step("calm", ""));
    let on = |engine: &str| go("run", &path, &["--engine", engine]);
    on("turmoil").exits(0);
    let results = json(&path);
    assert_eq!(results["engine"], "turmoil");
    assert!(results["replay"].as_str().unwrap().ends_with(" --engine turmoil"), "{results}");
    let kept = results["steps"][0]["result"].as_str().unwrap();
    let kept: serde_json::Value =
        serde_json::from_str(&left(&path, &format!("{kept}/result.json"))).unwrap();
    assert_eq!(kept["engine"], "turmoil");
    go("postmortem", &path, &[]).exits(0);
    on("tokio").exits(0).prints("on tokio: not deterministic");
}

#[test]
#[ignore = "slow"]
fn a_signal_that_is_not_seen_is_not_as_expected() {
    let folder = tempfile::tempdir().unwrap();
    let signal = "[[step.signal]]\nanomaly = \"DUP\"\n[[step.signal]]\npeople = \"The team sees the alert.\"";
    let path = day(folder.path(), &step("calm", signal));
    let ran = go("run", &path, &["--format", "json"]);
    ran.exits(1);
    let results = ran.json();
    assert_eq!(results, json(&path));
    let signals = &results["steps"][0]["signals"];
    assert_eq!(signals[0]["standing"], "not-as-expected");
    assert_eq!(signals[1]["standing"], "open");
}

/// The run is short compared with the window of one hour, so only a budget of one millionth triggers the alert.
#[test]
#[ignore = "slow"]
fn alerts_are_evaluated_for_broken_variants_too() {
    let folder = tempfile::tempdir().unwrap();
    let signal = "[[step.signal]]\nalert = \"page\"\nwithin = \"10s\"";
    let path = day(folder.path(), &step("two", &format!("variant = \"blind_rmw\"\n{signal}")));
    let impatient = "[client]\nattempts = 1\ntimeout = \"6ms\"\n";
    let alert = "[alert]\nobjective = \"99.9999%\"\nevents = 10\n";
    write(&folder, "two.toml", format!("{TWO_SERVICES}{BLIND}{impatient}{alert}"));
    let ran = go("run", &path, &[]);
    let json = json(&path);
    let signal = &json["steps"][0]["signals"][0];
    assert_eq!(signal["standing"], "as-expected", "{}{}\n{signal:#}", ran.out, ran.err);
    assert!(signal["at_ns"].as_u64().unwrap() > 0);
    assert_eq!(json["steps"][0]["slos"][0]["name"], "error-budget");
    go("postmortem", &path, &[]);
    assert!(left(&path, "postmortem.html").contains("the 1h/5m alert pages"));
}

#[test]
#[ignore = "slow"]
fn a_changed_playlist_must_run_again_before_its_post_mortem() {
    let folder = tempfile::tempdir().unwrap();
    let path = day(folder.path(), &step("calm", ""));
    go("run", &path, &[]).exits(0);
    go("postmortem", &path, &[]).exits(0);
    short_scenario(folder.path(), "calm", &[("Nothing is wrong", "Nothing is slow")]);
    go("postmortem", &path, &[]).exits(65).eprints("has changed since the day was run");
}

#[test]
#[ignore = "slow"]
fn mistakes_are_located_in_the_playlist_and_in_its_scenarios() {
    let folder = tempfile::tempdir().unwrap();
    let path = day(folder.path(), &step("clam", ""));
    go("run", &path, &[]).exits(65).eprints("day.toml:5:12").eprints("clam.toml");
    let path = day(folder.path(), &step("calm", "variant = \"referense\""));
    go("brief", &path, &[]).eprints("did you mean `reference`?");
    std::fs::write(folder.path().join("calm.toml"), "title = 1").unwrap();
    go("run", &day_again(&path), &[]).eprints("calm.toml:1:9").eprints("day.toml:5:12");
}

/// The same day, without writing its scenarios again.
fn day_again(path: &Path) -> PathBuf {
    let text = std::fs::read_to_string(path).unwrap().replace("variant = \"referense\"", "");
    std::fs::write(path, text).unwrap();
    path.to_owned()
}

#[test]
#[ignore = "slow"]
fn running_a_folder_skips_its_playlists() {
    let folder = tempfile::tempdir().unwrap();
    let path = day(folder.path(), &step("calm", ""));
    std::fs::remove_file(folder.path().join("vacuous.toml")).unwrap();
    std::fs::remove_file(folder.path().join("two.toml")).unwrap();
    let out = folder.path().join("out");
    let words = ["run", folder.path().to_str().unwrap(), "--out", out.to_str().unwrap()];
    run(&words).exits(0).eprints("day.toml is a game day");
    run(&["run", path.to_str().unwrap()]).exits(65).eprints("run it with `wrack gameday run");
}

#[test]
#[ignore = "slow"]
fn a_new_game_day_is_ready_to_run() {
    let folder = tempfile::tempdir().unwrap();
    let go = |words: &[&str]| run_in(&folder, words);
    let new = go(&["new", "--gameday", "days/first"]);
    new.exits(0).prints("wrack gameday run days/first.toml");
    go(&["gameday", "brief", "days/first.toml"]).exits(0);
    go(&["gameday", "run", "days/first.toml"]).exits(0);
    go(&["gameday", "postmortem", "days/first.toml"]).exits(0);
    go(&["new", "--gameday", "days/first"]).exits(74);
}

/// After this time without output, the program is considered to hang.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(120);

#[test]
#[ignore = "slow"]
#[expect(
    clippy::disallowed_methods,
    reason = "reads the output of a running program, with a timeout"
)]
fn with_watch_the_page_is_rewritten_when_a_file_is_saved() {
    let folder = tempfile::tempdir().unwrap();
    let path = day(folder.path(), &step("calm", ""));
    let out = folder.path().join("out");
    let words = ["gameday", "run", path.to_str().unwrap(), "--out", out.to_str().unwrap()];
    let mut child = wrack()
        .args(words)
        .arg("--watch")
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let (to, from) = channel();
    let lines = BufReader::new(child.stderr.take().unwrap()).lines();
    std::thread::spawn(move || {
        for line in lines.map_while(Result::ok) {
            let _ = to.send(line);
        }
    });
    let next = |wanted: &str| loop {
        let line = from.recv_timeout(OUTPUT_TIMEOUT).expect("the program prints the next line");
        if line.contains(wanted) {
            break;
        }
    };
    next("watching 2 files");
    let first = left(&path, "report.html");
    assert!(first.contains("http-equiv=\"refresh\"") && first.contains("A day"));
    let text = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, text.replace("A day", "Another day")).unwrap();
    next("watching 2 files");
    assert!(left(&path, "report.html").contains("Another day"));
    // Editors save by renaming. An error is printed, and the next save fixes it.
    let beside = folder.path().join("calm.toml~");
    std::fs::write(&beside, "title = 1").unwrap();
    std::fs::rename(&beside, folder.path().join("calm.toml")).unwrap();
    next("the game day has errors");
    next("watching 2 files");
    short_scenario(folder.path(), "calm", &[("A short one", "A corrected one")]);
    next("watching 2 files");
    assert!(left(&path, "report.html").contains("A corrected one"));
    child.kill().unwrap();
    child.wait().unwrap();
}
