//! `wrack export`: results in the formats of other tools.

use std::path::{Path, PathBuf};

use crate::program::{Ran, read_json, run, short_results};

const SLO: &str = "[minimum]\nopen_in_fault = 5\n\n[[slo]]\nmetric = \"availability\"\nat_least = \"59.5%\"\n\n[[slo]]\nmetric = \"latency\"\nfunction = \"read\"\nquantile = \"p90\"\nat_most = \"2500ms\"";

fn result(folder: &Path, name: &str, replace: &[(&str, &str)]) -> PathBuf {
    short_results(folder, name, replace, &[]).join("0")
}

fn export(kind: &str, result: &Path) -> Ran {
    run(&["export", kind, result.to_str().unwrap()])
}

#[test]
#[ignore = "slow"]
fn every_format_is_written_and_reproducible() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "short", &[("[minimum]\nopen_in_fault = 5", SLO)]);
    for (kind, begins) in [
        ("openmetrics", "# TYPE wrack_run info\n"),
        ("otlp", "{\"resourceSpans\":[{\"resource\""),
        ("grafana", "{\n  \"description\""),
        ("openslo", "---\napiVersion: openslo/v1\nkind: SLO\n"),
        ("csv", "operation,process,session,key,function,"),
    ] {
        let ran = export(kind, &result);
        assert_eq!((ran.code, ran.err.as_str()), (0, ""), "{kind}");
        assert!(ran.out.starts_with(begins), "{kind}: {}", &ran.out[..200.min(ran.out.len())]);
        let file = folder.path().join("file");
        let words = ["export", kind, result.to_str().unwrap(), "--out", file.to_str().unwrap()];
        run(&words).exits(0);
        assert_eq!(std::fs::read_to_string(&file).unwrap(), ran.out, "{kind}");
    }
}

/// Every request is linked to its operation, and most operations are linked to their response.
#[test]
#[ignore = "slow"]
fn traces_contain_the_messages_although_results_do_not() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "short", &[]);
    let (mut operations, mut answered, mut asked) = (0, 0, 0);
    for line in export("otlp", &result).out.lines() {
        let line: serde_json::Value = serde_json::from_str(line).unwrap();
        let spans = &line["resourceSpans"][0]["scopeSpans"][0]["spans"];
        for span in spans.as_array().unwrap() {
            let links = span["links"].as_array().cloned().unwrap_or_default();
            let linked =
                |what: &str| links.iter().filter(|link| link.to_string().contains(what)).count();
            operations += usize::from(span["kind"] == 3);
            answered += linked("answered by");
            asked += linked("asked by");
        }
    }
    assert!(operations > 100, "{operations} operations");
    assert!(answered * 10 >= operations * 9, "{answered} of {operations} were answered");
    assert!(asked >= operations, "{asked} messages for {operations} operations");
}

#[test]
#[ignore = "slow"]
fn a_trace_for_perfetto_contains_the_messages_of_the_whole_run() {
    let folder = tempfile::tempdir().unwrap();
    let (result, file) = (result(folder.path(), "short", &[]), folder.path().join("trace"));
    let words = ["export", "perfetto", result.to_str().unwrap(), "--out", file.to_str().unwrap()];
    assert_eq!(run(&words).exits(0).err, "");
    // The field of the category, with its size.
    let trace = std::fs::read(file).unwrap();
    let sent = trace.windows(7).filter(|bytes| bytes == b"\xb2\x01\x04sent").count();
    assert_eq!(read_json(result.join("result.json"))["messages"], sent);
}

#[test]
#[ignore = "slow"]
fn objectives_are_exported_to_openslo_and_read_back() {
    let folder = tempfile::tempdir().unwrap();
    let with = result(folder.path(), "with", &[("[minimum]\nopen_in_fault = 5", SLO)]);
    let file = folder.path().join("slos.yaml");
    std::fs::write(&file, export("openslo", &with).out).unwrap();
    let from = [("title = ", "openslo = \"slos.yaml\"\ntitle = ")];
    let from = result(folder.path(), "from", &from);
    let slos = |result: &Path| read_json(result.join("result.json"))["slos"].take();
    assert_eq!(slos(&from), slos(&with));
    assert_eq!(slos(&from).as_array().unwrap().len(), 2);
    // The result contains the scenario and its objectives. A replay needs neither file.
    let replay = ["replay", from.to_str().unwrap()];
    run(&replay).exits(0);
    let changed = std::fs::read_to_string(&file).unwrap().replace("0.595", "0.5");
    std::fs::write(&file, changed).unwrap();
    run(&replay).exits(0).eprints("slos.yaml has changed: using the copy in the result");
    std::fs::write(&file, "kind: [").unwrap();
    let path = folder.path().join("from.toml");
    run(&["run", path.to_str().unwrap()]).exits(65).eprints("slos.yaml:1:");
}

#[test]
#[ignore = "slow"]
fn a_failed_export_explains_why() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "short", &[]);
    export("openslo", &result).exits(65).eprints("declares no objective: add an [[slo]]");
    export("csv", Path::new("nowhere")).exits(74);
    export("cvs", &result).exits(64);
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_report_or_an_export_that_runs_out_of_memory_names_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    let result = result(folder.path(), "short", &[]);
    let limited = |command: &str| {
        let script = format!("ulimit -c 0; ulimit -d 60000; exec \"$0\" {command} \"$1\"");
        let mut shell = std::process::Command::new("sh");
        Ran::of(shell.args(["-c", &script]).arg(crate::program::wrack().get_program()).arg(&result))
    };
    limited("export csv").exits(0);
    // Each empty text takes three bytes in the file, and 24 in memory.
    let large = format!("{{\"doubts\":[{}", "\"\",".repeat(3_000_000));
    std::fs::write(result.join("result.json"), large).unwrap();
    for command in ["report", "export otlp"] {
        limited(command).exits(2).eprints("memory limited to 61 MB");
    }
}
