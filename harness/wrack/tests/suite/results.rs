//! Results on disk: they are reproducible byte for byte, and never half written.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;

use crate::program::{TWO_SERVICES, inside, run, short_results, short_scenario, wrack, write};

wrack_cases::tests!("results.cases");

/// Every file below a folder, by its path.
fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut found = BTreeMap::new();
    let Ok(entries) = std::fs::read_dir(folder) else { return found };
    for entry in entries {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        if path.is_dir() {
            let below = files(&path).into_iter();
            found.extend(below.map(|(file, bytes)| (format!("{name}/{file}"), bytes)));
        } else if let Ok(bytes) = std::fs::read(&path) {
            // A file that was renamed in the meantime is found under its new name, or by the next call.
            found.insert(name, bytes);
        }
    }
    found
}

#[test]
fn a_failed_run_of_several_seeds_tells_its_first_anomaly_its_report_and_its_command() {
    let folder = tempfile::tempdir().unwrap();
    let path = write(
        &folder,
        "blind.toml",
        TWO_SERVICES.replace("variants.reference", "variants.blind_rmw"),
    );
    let words = ["run", &path, "--variant", "blind_rmw", "--out", &inside(&folder, "out")];
    let go = |more: &[&str]| run(&[&words[..], &["--seeds", "4..6"], more].concat()).out;
    let told = go(&[]);
    let line = |begin: &str| told.lines().find_map(|line| line.strip_prefix(begin)).expect(&told);
    let report = Path::new(line("  report  "));
    assert!(
        report.is_file() && line("  replay  ").ends_with("--variant blind_rmw --seed 4"),
        "{told}"
    );
    let result = std::fs::read_to_string(report.with_file_name("result.json")).unwrap();
    let result = wrack_store::stored::read_result(&result).unwrap();
    let first_ns = result.anomalies().filter_map(|anomaly| anomaly.at_ns).min();
    let mut first = result.anomalies().filter(|anomaly| anomaly.at_ns == first_ns);
    assert!(first.any(|one| line("  seed 4: INVALID: ").contains(&one.headline())), "{told}");
    let without_report = told.replace(&format!("  report  {}\n", report.display()), "");
    assert_eq!(go(&["--keep", "none"]), without_report);
}

#[test]
fn one_seed_gives_the_same_bytes_in_two_processes() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let outcome = |name: &str| {
        let out = folder.path().join(name);
        let words = ["run", path.to_str().unwrap(), "--seeds", "3..5", "--out"];
        run(&[&words[..], &[out.to_str().unwrap(), "--keep", "all"]].concat()).exits(0);
        files(&out)
    };
    let first = outcome("first");
    assert_eq!(first.len(), 12, "{:?}", first.keys());
    assert_eq!(first, outcome("second"));
}

#[test]
fn json_output_is_one_document_and_equals_the_summary() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let out = folder.path().join("out");
    let words = ["run", path.to_str().unwrap(), "--format", "json", "--out", out.to_str().unwrap()];
    let ran = run(&words);
    let json = ran.json();
    let summary = std::fs::read_to_string(out.join("summary.json")).unwrap();
    assert_eq!(json, serde_json::from_str::<serde_json::Value>(&summary).unwrap());
    let one = &json["runs"][0];
    assert_eq!(one["verdict"], "valid");
    assert_eq!(one["engine"], "sim");
    assert!(one["operations"]["ok"].as_u64().unwrap() > 100);
    assert!(one["examined"]["LIN"]["reads"].as_u64().unwrap() > 30);
    assert!(one["faults"][0]["effect"].as_u64().unwrap() > 0);
    assert_eq!(json["groups"][0]["as_expected"], true);
    for file in ["history", "report"] {
        assert!(out.join(one[file].as_str().unwrap()).is_file());
    }
}

#[test]
fn a_report_is_rewritten_from_its_result() {
    let folder = tempfile::tempdir().unwrap();
    let result = short_results(folder.path(), "short", &[], &[]).join("0");
    let first = std::fs::read(result.join("report.html")).unwrap();
    std::fs::remove_file(result.join("report.html")).unwrap();
    run(&["report", result.to_str().unwrap()]).exits(0);
    assert_eq!(std::fs::read(result.join("report.html")).unwrap(), first);
}

#[test]
fn a_damaged_result_is_a_located_error() {
    let folder = tempfile::tempdir().unwrap();
    let result = short_results(folder.path(), "short", &[], &[]).join("0");
    let history = result.join("history.jsonl");
    let bytes = std::fs::read(&history).unwrap();
    std::fs::write(&history, &bytes[..bytes.len() / 2]).unwrap();
    run(&["report", result.to_str().unwrap()]).exits(65).eprints("history.jsonl: line ");
}

/// Kills runs at many moments. Every file that has its final name must be complete.
#[test]
#[ignore = "slow"]
fn a_run_that_is_killed_leaves_no_half_written_output() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let whole = folder.path().join("whole");
    let command = |out: &Path| {
        let mut command = wrack();
        command.arg("run").arg(&path).args(["--seeds", "0..20", "--keep", "all", "--out"]).arg(out);
        command
    };
    assert!(command(&whole).stdout(Stdio::null()).status().unwrap().success());
    let expected = files(&whole);
    let mut partial = 0;
    for step in 0..12u64 {
        let out = folder.path().join(format!("killed-{step}"));
        let mut child = command(&out).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        // The number of files decides when the run is killed, so that the test does not depend on a clock.
        while files(&out).len() < (step * 5) as usize && child.try_wait().unwrap().is_none() {}
        let _ = child.kill();
        child.wait().unwrap();
        let left = files(&out);
        partial += usize::from(left.len() < expected.len());
        for (name, bytes) in left {
            let temporary = name.rsplit('/').next().unwrap().starts_with(".wrack-");
            assert!(temporary || expected[&name] == bytes, "{name} is half written");
        }
    }
    assert!(partial > 0, "no run was killed in the middle");
}
