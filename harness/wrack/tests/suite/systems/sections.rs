//! Each kind of run tells an anomaly in the same sections, in the terminal and in its report.

use std::fs;

use super::described::{MINIMUM, together};
use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};
use crate::program::{BLIND, TWO_SERVICES, root};

const HEAD: &str = r#"
title = "t"
story = "s"
hypothesis = "h"
workload = { name = "register", clients = 2, keys = 20, rate = "100/s" }
phases = { faults = "1s", quiet = "1s" }
"#;

/// A node for Maelstrom that logs each request, and forgets some values.
const PROGRAMS: &str = r#"
[system]
nodes = 1
protocol = "maelstrom"
requests = "lin-kv"
command = "python3 {here}/node.py forgets-keys"
time = "virtual"
"#;

/// A store that logs each request, and forgets all values when it crashes.
const SYSTEM: &str = r#"
fault = [{ kind = "crash", target = "n1", at = "600ms", for = "100ms" }]
[system]
nodes = 1
command = "python3 {here}/store.py"
[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}/{value}" }
"#;

struct Kind<'a> {
    command: &'a str,
    /// What its cause says about faults.
    faults: &'a str,
    has_messages: bool,
    has_logs: bool,
}

fn check(kind: &Kind<'_>) {
    let folder = tempfile::tempdir().unwrap();
    let read = |path| fs::read_to_string(root().join(path)).unwrap();
    let store = read("tools/benchmarks/virtual/store.py")
        .replace("if words[2:]", "if False")
        .replace("        with lock:", "        print(self.path, flush=True)\n        with lock:");
    let node = read("harness/wrack/tests/maelstrom/node.py")
        .replace("    reply = answer(", "    print(body, file=sys.stderr)\n    reply = answer(");
    let system = format!("{HEAD}{SYSTEM}{MINIMUM}");
    // On a busy machine, the store may have nothing to forget after 600 ms.
    let late_crash = system.replace("600ms", "2600ms").replace("faults = \"1s", "faults = \"3s");
    for (name, text) in [
        ("design.toml", format!("{TWO_SERVICES}{BLIND}")),
        ("node.py", node),
        ("programs.toml", format!("{HEAD}{PROGRAMS}{MINIMUM}")),
        ("system.toml", system),
        ("late-crash.toml", late_crash),
        ("store.py", store),
    ] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    let words = Vec::from_iter(kind.command.split(' '));
    let ran = retry_in_real_time(&words, 1, || run(program(folder.path(), false), &words));
    let said = format!("{}\n{}{}", kind.command, ran.out, ran.err);
    let after = |label| ran.out.lines().find_map(|line| line.strip_prefix(label)).expect(&said);
    let report = fs::read_to_string(folder.path().join(after("  report  "))).unwrap();
    assert!(crate::causes::cause_in(&ran.out).contains(kind.faults), "{said}");
    assert!(ran.out.contains(", answered by "), "{said}");
    for (in_terminal, in_report, is_there) in [
        ("INVALID: ", ">Anomalies<", true),
        ("\n  cause: ", "<p class=\"cause\">", true),
        ("\nstory\n", "What happened", true),
        ("\nlast messages\n", "<td>message</td>", kind.has_messages),
        ("\nlast log lines\n", "<td>log</td>", kind.has_logs),
        ("\n  replay  wrack ", "wrack run ", true),
    ] {
        assert_eq!(ran.out.contains(in_terminal), is_there, "{in_terminal}: {said}");
        assert_eq!(report.contains(in_report), is_there, "{in_report}: {said}");
    }
}

#[test]
#[ignore = "slow"]
fn each_kind_of_run_tells_its_anomaly_in_the_same_sections() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let design = Kind {
        command: "run ./design.toml --variant blind_rmw -v",
        faults: "The run had no faults.",
        has_messages: true,
        has_logs: false,
    };
    let programs = Kind { command: "run ./programs.toml -v", has_logs: true, ..design };
    let real_time = Kind {
        command: "run ./late-crash.toml -v --time real",
        faults: "Wrack did not test which faults the anomaly needs.",
        has_messages: false,
        has_logs: true,
    };
    let virtual_time = Kind {
        command: "run ./system.toml -v --time virtual",
        faults: "It occurs only with the crash of n1 (0.600 s to 0.700 s).",
        ..programs
    };
    let virtual_time = cfg!(target_arch = "x86_64").then_some(virtual_time);
    together(&Vec::from_iter([design, programs, real_time].into_iter().chain(virtual_time)), check);
}
