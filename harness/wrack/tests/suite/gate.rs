//! `wrack gate`: which results pass, and with which exit codes others fail.

mod changes;

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{Ran, TWO_SERVICES, read_json, root, run, short_scenario, wrack, write};

wrack_cases::tests!("gate.cases");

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

#[test]
#[ignore = "slow"]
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
fn a_variant_that_only_the_baseline_contains_exits_2() {
    let gated = Gated::good();
    gated.gate(&WRITE);
    gated.replace("\"variant\": \"reference\"", "\"variant\": \"another\"");
    gated.gate(&BASELINE).exits(2).says("another is in the baseline, but did not run");
}

#[test]
#[ignore = "slow"]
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
