//! Nodes meet what they meet under Maelstrom, and scenario files without `like_maelstrom` keep their meaning.

#![cfg(target_os = "linux")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{Ran, root, run_in, wrack};

wrack_cases::tests!("maelstrom_alike.cases");

/// A run of `tests/maelstrom/alike.py`.
struct Run {
    folder: TempDir,
    workload: &'static str,
    ran: Ran,
}

fn run(workload: &'static str, flags: &str, habits: &str) -> Run {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("names"), "n0\n").unwrap();
    let mut command = wrack();
    command.current_dir(folder.path()).args(["maelstrom", "test", "--verbose", "--bin", "python3"]);
    command.args(["-w", workload, "--rate", "20", "--time-limit", "1"]);
    command.args(flags.split_whitespace()).args(["--", "-S"]);
    command.arg(root().join("harness/wrack/tests/maelstrom/alike.py")).arg(workload);
    let ran = Ran::of(command.args(habits.split_whitespace()));
    Run { folder, workload, ran }
}

impl Run {
    /// Checks the exit code, and that the output contains this text.
    #[track_caller]
    fn ends(self, code: i32, expected: &str) -> Self {
        self.ran.exits(code).says(expected);
        self
    }

    #[track_caller]
    fn passes(self) -> Self {
        self.ends(0, "valid: 1 seed")
    }

    /// Runs the scenario that the command has written, after a change.
    fn again(self, change: impl Fn(String) -> String) -> Self {
        let path = self.folder.path().join(format!("wrack-out/maelstrom/{}.toml", self.workload));
        fs::write(&path, change(fs::read_to_string(&path).unwrap())).unwrap();
        Self { ran: run_in(&self.folder, &["run", path.to_str().unwrap(), "-v"]), ..self }
    }

    /// The bodies of all messages of this type.
    fn messages(&self, kind: &str) -> Vec<Value> {
        let file = format!("wrack-out/maelstrom/{}/reference/0/members", self.workload);
        let text = fs::read_to_string(self.folder.path().join(file).join("messages.jsonl"));
        let message = |line| serde_json::from_str::<Value>(line).unwrap()["message"].take();
        text.as_ref()
            .unwrap()
            .lines()
            .map(message)
            .filter(|one| one["body"]["type"] == kind)
            .collect()
    }
}

fn as_before(scenario: String) -> String {
    scenario.replace("like_maelstrom = true\n", "")
}

#[test]
#[ignore = "slow"]
fn nodes_have_the_names_that_maelstrom_gives_them() {
    let names = |run: &Run| run.messages("init")[0]["body"]["node_ids"].clone();
    let of_flags = |flags| names(&run("unique-ids", flags, "").passes());
    assert_eq!(of_flags(""), json!(["n1", "n2", "n3", "n4", "n5"]));
    assert_eq!(of_flags("-n n2 --nodes n1 --nodes-file names"), json!(["n0", "n1", "n2"]));
    let counted = run("unique-ids", "--node-count 2 --nodes a,b", "").ends(0, "unused: --nodes, ");
    assert_eq!(names(&counted), json!(["n0", "n1"]));
    let file = counted.again(|scenario| scenario.replace("numbered_from = 0\n", ""));
    assert_eq!(names(&file), json!(["n1", "n2"]));
}

#[test]
#[ignore = "slow"]
fn a_node_that_takes_0_for_nothing_is_found() {
    run("broadcast", "--node-count 1", "drops-zero")
        .ends(1, "INVALID  no-lost-writes")
        .again(as_before)
        .passes();
}

#[test]
#[ignore = "slow"]
fn a_log_may_refuse_commits_and_return_nothing_for_a_while() {
    let flags = "--node-count 1 --concurrency 2";
    run("kafka", flags, "hesitates").passes();
    let copies =
        "[[fault]]\nkind = \"duplicate\"\nmessages = \"requests\"\nshare = \"100%\"\nat = \"0s\"\n";
    let polls_twice = |scenario: String| {
        let at_least_once = "[[guarantee]]\ncode = \"LOG\"\ndelivery = \"at-least-once\"\n";
        format!("{scenario}\n{copies}{at_least_once}")
    };
    run("kafka", flags, "").passes().again(polls_twice).passes();
    run("kafka", flags, "never-commits").ends(2, "no `commit_offsets` request succeeded");
}

#[test]
#[ignore = "slow"]
fn a_poll_asks_for_several_logs() {
    let run = run("kafka", "--node-count 1", "mixes-logs").ends(1, "INVALID");
    run.again(as_before).ends(1, "invalid literal for int() with base 10: 'k");
}

/// `wrack shrink` writes polls in this form.
#[test]
#[ignore = "slow"]
fn a_poll_is_an_explicit_operation_without_a_value() {
    let poll = r#"operation = [{ at = "1s", client = "client-1", function = "poll", key = "k4" }]"#;
    let run = run("kafka", "--node-count 1 --rate 0", "");
    let run = run.again(|scenario| scenario.replace("operation = []", poll));
    assert_eq!(run.messages("poll")[0]["body"]["offsets"], json!({"4": 0}));
}

#[test]
#[ignore = "slow"]
fn services_are_as_far_away_as_nodes() {
    let flags = "--node-count 2 --rate 5 --latency 100";
    // Some of these clients lose each race for more than five seconds.
    run("g-counter", "--node-count 1 --concurrency 12 --rate 100 --latency 200", "").passes();
    run("g-counter", flags, "overwrites")
        .ends(1, "INVALID  counter-bounds")
        .again(as_before)
        .passes();
}

#[test]
#[ignore = "slow"]
fn a_service_answers_the_sender_that_a_request_names() {
    let run = run("lin-kv", "--node-count 2 --concurrency 2n", "").passes();
    assert!(run.messages("write").iter().any(|write| write["body"]["value"] == 0));
    // The nodes pass each request on in the name of its client, and answer none themselves.
    let answers = run.messages("write_ok");
    let is_to_client = |one: &Value| one["dest"].as_str().unwrap().starts_with('c');
    assert!(
        !answers.is_empty()
            && answers.iter().all(|one| one["src"] == "lin-kv" && is_to_client(one)),
        "{answers:?}"
    );
}

#[test]
#[ignore = "slow"]
fn transactions_keep_to_the_flags_for_their_length_and_their_keys() {
    let flags = "--node-count 1 --rate 50 --max-txn-length 3 --key-count 2 --max-writes-per-key 10";
    let run = run("txn-rw-register", flags, "").passes();
    let (mut writes, mut blind) = (BTreeMap::<u64, usize>::new(), 0);
    for message in run.messages("txn") {
        let body = &message["body"];
        let parts = body["txn"].as_array().unwrap();
        let key = |part: &Value| part[1].as_u64().unwrap();
        let written: BTreeSet<u64> = parts.iter().filter(|part| part[0] == "w").map(key).collect();
        assert!(parts.len() <= 3 && written.len() <= 2, "{body}");
        blind += usize::from(parts[0][0] == "w");
        for part in parts.iter().filter(|part| part[0] == "w") {
            *writes.entry(key(part)).or_default() += 1;
        }
    }
    let mean = writes.values().sum::<usize>() / writes.len();
    assert!(blind > 10 && (7..=11).contains(&mean), "{blind} blind writes, {writes:?}");
}

#[test]
#[ignore = "slow"]
fn each_flag_has_an_effect_or_is_named() {
    let unused = [
        "--latency-dist uniform",
        "--nemesis-interval 1",
        "--topology line",
        "--consistency-models serializable",
        "--max-txn-length 2",
        "--key-count 2",
        "--max-writes-per-key 2",
        "--username someone",
        "--leave-db-running",
    ];
    let ids = run("unique-ids", &format!("--node-count 1 {}", unused.join(" ")), "").passes();
    let named =
        ids.ran.err.lines().filter_map(|line| line.strip_prefix("unused: ")?.split(',').next());
    assert!(named.eq(unused.map(|flag| flag.split(' ').next().unwrap())), "{}", ids.ran.err);
    let flags = "--node-count 3 --rate 0 --topology tree --log-net-send";
    run("broadcast", flags, "").ends(2, r#""topology":{"n0":["n1","n2"],"n1":["n0"],"n2":["n0"]}"#);
    let short = run("broadcast", "--node-count 2 --nemesis partition", "")
        .ends(1, "INVALID  no-lost-writes");
    short.ends(1, "faults last for its second half");
}
