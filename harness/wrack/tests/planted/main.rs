//! Verifies that `wrack gate` fails when a reference design has a bug.
//!
//! This program runs itself as a second `wrack` with two bugs. The reference of `raft` serves reads locally, without
//! contacting the other nodes, and `optimistic-lock` differs between processes. The real `wrack` contains none of this
//! code. It also has a design and a service of a user, for the tests of [`regressions`].

mod design;
mod edit;
mod regressions;
#[cfg(feature = "service")]
mod service;

use std::marker::PhantomData;
use std::path::Path;
use std::process::{Command, ExitCode};

use wrack::{Cluster, Design, DesignInfo, NodeId};
use wrack_designs::optimistic_lock::OptimisticLock;
use wrack_designs::raft::RaftDesign;

/// Selects the variant that runs in place of the reference.
trait Plant: 'static {
    fn variant() -> &'static str;
}

/// A design with another variant in place of its reference.
struct Planted<D, P>(PhantomData<(D, P)>);

impl<D: Design, P: Plant> Design for Planted<D, P> {
    type Peer = D::Peer;
    type Node = D::Node;
    const INFO: &'static DesignInfo = D::INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> D::Node {
        match cluster.variant.as_str() {
            "reference" => {
                D::boot(&Cluster { variant: P::variant().into(), ..cluster.clone() }, id)
            }
            _ => D::boot(cluster, id),
        }
    }

    fn kind(message: &D::Peer) -> &'static str {
        D::kind(message)
    }

    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        D::entries(cluster)
    }
}

struct StaleReads;

impl Plant for StaleReads {
    fn variant() -> &'static str {
        "stale_local_read"
    }
}

/// Differs between the two processes that the gate compares, because they have different time zones.
struct ByTimeZone;

impl Plant for ByTimeZone {
    fn variant() -> &'static str {
        if std::env::var_os("TZ").is_some_and(|zone| zone == "UTC") {
            "reference"
        } else {
            "blind_rmw"
        }
    }
}

/// The environment variable that makes this program act as `wrack`.
const AS_WRACK: &str = "WRACK_PLANTED";

fn main() -> ExitCode {
    if std::env::var_os(AS_WRACK).is_some() {
        if let [_, command, variant] = &Vec::from_iter(std::env::args())[..]
            && command == regressions::AS_TEST
        {
            return regressions::test_of_project(variant);
        }
        let planted = regressions::catalogue().design::<Planted<RaftDesign, StaleReads>>();
        return wrack::main(planted.design::<Planted<OptimisticLock, ByTimeZone>>());
    }
    // Like other test programs, it runs only the tests that the arguments select.
    let mut names = std::env::args().skip(1).filter(|word| !word.starts_with('-')).peekable();
    if names.peek().is_some() && !names.any(|name| "planted".contains(&name)) {
        return ExitCode::SUCCESS;
    }
    if !std::env::args().any(|word| word == "--include-ignored" || word == "--ignored") {
        println!("test planted ... ignored, slow");
        return ExitCode::SUCCESS;
    }
    the_gate_fails_on_a_broken_reference_and_names_it();
    the_gate_fails_on_a_design_that_is_not_deterministic();
    let count = 2 + regressions::run_tests();
    println!("\ntest result: ok. {count} passed; 0 failed; 0 ignored");
    ExitCode::SUCCESS
}

/// Runs this program as `wrack gate`, and returns its exit code, its output and its JUnit XML.
fn gate(scenario: &str) -> (Option<i32>, String, String) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = tempfile::tempdir().expect("there is a place for temporary files");
    let mut command = Command::new(std::env::current_exe().expect("this program has a path"));
    command
        .current_dir(root)
        .env("TZ", "UTC")
        .env(AS_WRACK, "1")
        .args(["gate", scenario, "--seeds", "0..2", "--out"]);
    let output = command.arg(folder.path()).output().expect("this program runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let junit = std::fs::read_to_string(folder.path().join("junit.xml")).unwrap_or_default();
    (output.status.code(), text(&output.stdout) + &text(&output.stderr), junit)
}

fn the_gate_fails_on_a_broken_reference_and_names_it() {
    let (code, text, junit) = gate("scenarios/raft/leader-isolated.toml");
    assert_eq!(code, Some(1), "{text}");
    let expected = "FAIL raft/leader-isolated: new violation of linearizable (LIN)";
    assert!(text.contains(expected), "{text}");
    assert!(text.contains("at scenarios/raft/leader-isolated.toml:"), "{text}");
    assert!(
        junit.contains("<failure") && junit.contains("new violation of linearizable"),
        "{junit}"
    );
}

fn the_gate_fails_on_a_design_that_is_not_deterministic() {
    let (code, text, junit) = gate("scenarios/optimistic-lock/conflicting-writers.toml");
    assert_eq!(code, Some(1), "{text}");
    assert!(text.contains(": nondeterminism"), "{text}");
    assert!(text.contains("the same seed gave two different runs"), "{text}");
    assert!(junit.contains("nondeterminism"), "{junit}");
}
