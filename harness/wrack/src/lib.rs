//! Tests whether distributed systems keep their consistency guarantees under faults.
//!
//! Wrack simulates the nodes, clients, clocks, disks and network of a system. A scenario file specifies the workload,
//! the faults and the expected verdict. One seed determines all random choices, so the same seed repeats the same run.
//! Checkers judge the recorded history, and each anomaly is reported with the operations that contradict each other and
//! the command that replays the run.
//!
//! | to | start with |
//! |---|---|
//! | test the binary that you deploy, on x86-64 Linux | the crate `wrack-test` |
//! | check the history of a test that you already have | the crate `wrack-check` |
//! | [run a scenario as a test](#run-a-scenario-as-a-test), such as one of your architecture | [`scenario`], [`Trial`] |
//! | [test your own design](#test-your-own-design) | `wrack init DIR`, which writes a project on the [`kit`] |
//! | [test a tokio service](#test-a-tokio-service) in one process | [`Service`] |
//! | [add a workload, a model or a guarantee](#add-a-workload-a-model-or-a-guarantee) | [`Workload`], [`Model`], [`Guarantee`] |
//! | [use the command line](#use-the-command-line) | [`main`], [`Catalogue`] |
//!
//! # Run a scenario as a test
//! [`scenario`] takes the path of a scenario file, or the name of a built-in scenario:
//!
//! ```
//! wrack::scenario("raft/leader-isolated").seeds(0..2).assert_ok();
//! ```
//! [`assert_ok`](Trial::assert_ok) panics if a run is not as the scenario expects. The message explains the anomaly,
//! and contains the command that replays the run. [`Trial::variant`] selects another variant of the design, and
//! [`Trial::runs`] returns the runs with their histories.
//!
//! # Test your own design
//! Most designs are shortest with the [`kit`], which has typed calls between nodes, durable state, and ready nodes such as a
//! database and a broker. The rest of this section shows the traits below it.
//!
//! A [`Design`] specifies the nodes of a system, the messages between them, and the guarantees. A node only reacts: it
//! receives messages, timers and completed syncs, and responds with effects such as sending a message or writing to its
//! disk. It has no threads, sockets, files, clocks or random numbers of its own. Write a node as an `async fn` in a
//! [`Flow`], or as a state machine that implements [`Node`]; the engine treats both alike.
//!
//! This design is complete. Its three nodes do not replicate, so reads miss the writes that other nodes received:
//!
//! ```
//! use std::collections::BTreeMap;
//! use wrack::{
//!     Catalogue, Cluster, Design, DesignInfo, Flow, FlowContext, NodeId, Reply, SmolStr, Value,
//!     Wire,
//! };
//!
//! struct Islands;
//!
//! const INFO: DesignInfo = DesignInfo {
//!     name: "islands",
//!     title: "Three nodes that do not replicate",
//!     functions: &["read", "write"],
//!     guarantees: &["linearizable"],
//!     ..DesignInfo::BLANK
//! };
//!
//! impl Design for Islands {
//!     type Peer = ();
//!     type Node = Flow<Wire<()>>;
//!     const INFO: &'static DesignInfo = &INFO;
//!
//!     fn boot(_: &Cluster, _: NodeId) -> Self::Node {
//!         Flow::new(island)
//!     }
//! }
//!
//! async fn island(cx: FlowContext<Wire<()>>) {
//!     let mut values = BTreeMap::<SmolStr, Value>::new();
//!     loop {
//!         let (_, Wire::Request(request)) = cx.recv().await else { continue };
//!         let value = match request.function.as_str() {
//!             "write" => {
//!                 values.insert(request.key.clone(), request.argument.clone());
//!                 Value::Nil
//!             }
//!             _ => values.get(&request.key).cloned().unwrap_or_default(),
//!         };
//!         cx.respond(&request, Reply::Ok(value));
//!     }
//! }
//!
//! # let folder = tempfile::tempdir().unwrap();
//! # std::env::set_current_dir(folder.path()).unwrap();
//! # std::fs::write("quiet.toml", r#"
//! # title = "Nothing goes wrong"
//! # story = "Clients read and write."
//! # hypothesis = "Reads see the last write."
//! # [design]
//! # name = "islands"
//! # [variants.reference]
//! # expect = "valid"
//! # [workload]
//! # name = "register"
//! # [phases]
//! # faults = "10s"
//! # quiet = "2s"
//! # "#).unwrap();
//! let trial = wrack::scenario("quiet.toml").design::<Islands>().seeds(0..3);
//! let message = trial.outcome().unwrap_err();
//! assert!(message.contains("invalid: linearizable"), "{message}");
//! ```
//!
//! # Add a workload, a model or a guarantee
//! A [`Workload`] generates the operations of the clients. A [`Model`] defines sequentially which results are legal,
//! and linearizability is judged against it. A [`Guarantee`] judges the history of a run, or the facts that the nodes
//! report during it. If the built-in ones do not fit, add your own to the [`Catalogue`] with [`Catalogue::workload`],
//! [`Catalogue::model`] and [`Catalogue::guarantee`]:
//!
//! ```
//! use std::collections::BTreeSet;
//! use wrack::{
//!     Anomaly, Argument, Catalogue, Evidence, Guarantee, GuaranteeInfo, Judge, Judgement, Settings,
//!     Value, Workload, WorkloadInfo,
//! };
//!
//! const TICKETS: Workload = Workload::new(
//!     &WorkloadInfo {
//!         name: "tickets",
//!         doc: "`generate` requests a ticket and returns its number.",
//!         functions: &["generate"],
//!         model: "unique-ids",
//!         parameters: &[],
//!     },
//!     |_, _| Argument::Value(Value::Nil),
//! );
//!
//! const ONCE: Guarantee = Guarantee {
//!     info: &GuaranteeInfo {
//!         code: "ONCE",
//!         name: "no ticket twice",
//!         doc: "No two operations return the same number.",
//!         parameters: &[],
//!     },
//!     judge: Judge::Evidence(once),
//! };
//!
//! fn once(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
//!     let mut judgement = Judgement::new("ONCE");
//!     let mut numbers = BTreeSet::new();
//!     for ticket in evidence.history.operations.iter().filter(|operation| operation.is_ok()) {
//!         if !numbers.insert((&ticket.key, &ticket.result)) {
//!             judgement.contradict(Anomaly {
//!                 explanation: format!("ticket {} was issued twice", ticket.result),
//!                 operations: vec![ticket.id],
//!                 ..Anomaly::default()
//!             });
//!         }
//!     }
//!     judgement.examine("tickets", numbers.len() as u64);
//!     judgement
//! }
//!
//! let catalogue = Catalogue::builtin().workload(&TICKETS).guarantee(&ONCE);
//! ```
//! [`DesignInfo`] declares the roles, failpoints, facts, parameters and kinds of messages that scenarios can name.
//!
//! # Test a tokio service
//! With the feature `service`, the hosts of an existing tokio service run on turmoil, a simulated network. The service
//! takes its sockets and files from the crate `wrack_io`, which is tokio in production builds. Implement `Service`: its
//! `start` runs a host, and its `call` sends one operation to a host. Then add it with `Catalogue::service` or
//! `Trial::service`. The folder `harness/examples/kv-service` of the repository contains a complete example.
//!
//! # Use the command line
//! [`main`] is the command line `wrack` with your own catalogue. Scenario files can then name `my-design`, and
//! `wrack list`, `wrack explain`, the schema and the error messages include it:
//!
//! ```no_run
//! # use wrack::{Cluster, Design, DesignInfo, Flow, FlowContext, NodeId, Wire};
//! # struct MyDesign;
//! # async fn my_node(cx: FlowContext<Wire<()>>) { cx.recv().await; }
//! # const INFO: DesignInfo = DesignInfo { name: "my-design", ..DesignInfo::BLANK };
//! # impl Design for MyDesign {
//! #     type Peer = ();
//! #     type Node = Flow<Wire<()>>;
//! #     const INFO: &'static DesignInfo = &INFO;
//! #     fn boot(_: &Cluster, _: NodeId) -> Self::Node { Flow::new(my_node) }
//! # }
//! use wrack::Catalogue;
//!
//! fn main() -> std::process::ExitCode {
//!     wrack::main(Catalogue::builtin().design::<MyDesign>())
//! }
//! ```

#![warn(missing_docs)]
// Targets of the links to items that a build without these features lacks.
#![cfg_attr(not(feature = "cli"), doc = "\n[`main`]: #use-the-command-line")]
#![cfg_attr(not(feature = "service"), doc = "\n[`Service`]: #test-a-tokio-service")]

// Declared first, so that the other modules can use its macros.
#[cfg(feature = "cli")]
#[macro_use]
mod output;

mod catalogue;
#[cfg(feature = "cli")]
mod cli;
#[cfg(feature = "cli")]
mod commands;
#[cfg(feature = "cli")]
mod exit;
#[cfg(all(feature = "cli", feature = "systems"))]
mod healing;
#[cfg(feature = "cli")]
mod memory;
#[cfg(feature = "cli")]
mod results;
#[cfg_attr(not(feature = "cli"), allow(dead_code, reason = "tests use only a part of it"))]
mod source;
#[cfg(feature = "cli")]
mod sweeps;
mod trial;

/// Histories that other programs recorded.
#[cfg(any(feature = "cli", not(wrack_light)))]
pub mod history {
    /// Reads the formats that `wrack list formats` lists.
    pub mod import {
        pub use wrack_importers::{
            FailedCas, Format, ImportError, Imported, Reading, by_name, read,
        };
    }
}

/// The kit for designs: typed calls between nodes, durable state, and ready-made nodes such as a database.
///
/// [`design!`](kit::design) declares the variants, parameters and nodes of a design. Each node is an `async fn` that
/// gets a [`Node`](kit::Node). The documentation of [`wrack_design_kit`] has an overview and an example.
pub mod kit {
    pub use wrack_design_kit::{
        Address, Answers, Applied, Call, DONE, Durable, Group, GroupCommit, MILLISECOND, Machine,
        Mirror, Node, Recall, SECOND, Sessions, State, Table, Turn, broker, calls, crash_recovery,
        database, design, external, is_read, join, lease,
    };

    /// A cache on one node: rows in memory, each for its time to live.
    pub mod cache {
        pub use wrack_design_kit::cache::{EVICT, Fill, Lookup, run};
    }
}

// Designs and their nodes.
pub use wrack_history::catalogue::{
    DesignInfo, NamedDoc, ParameterInfo, ParameterKind, Tolerance, VariantInfo,
};
pub use wrack_history::fact::{Fact, Reported};
pub use wrack_history::{Settings, SmolStr, Value};
pub use wrack_sim::{
    Cluster, Context, Control, Cx, Design, DiskError, Flow, FlowContext, Idempotency, Node, NodeId,
    Reply, Request, Response, Stream, Tag, Wire, timers,
};

// Workloads, models and guarantees.
pub use wrack_checkers::{Evidence, Guarantee, Invariant, Judge};
pub use wrack_guarantees::sequential::{Effect, Model, ModelError};
pub use wrack_history::catalogue::{GuaranteeInfo, ModelInfo, WorkloadInfo};
pub use wrack_history::fact::FactRecord;
pub use wrack_sim::client::Argument;
pub use wrack_sim::workloads::{Entry as Workload, Question};

// The results of a run.
pub use wrack_history::{Anomaly, History, Judgement, Moment, Operation, Outcome, Run, Verdict};

// Services.
#[cfg(feature = "service")]
pub use wrack_tokio_service::{Host, Service};

pub use catalogue::Catalogue;
pub use trial::{Trial, scenario};

/// Runs the command line `wrack` with this catalogue, for the function `main` of a program.
///
/// Reads the arguments of the process, and returns one of the exit codes of `wrack explain exit-codes`. Requires the
/// feature `cli`, which is on by default.
///
/// Printed commands begin with the command that started the program, so that they can be copied. If the environment
/// variable `WRACK_PROGRAM` is set, they begin with its value. A cargo alias needs that, and the projects of
/// `wrack init` set it.
#[cfg(feature = "cli")]
pub fn main(catalogue: Catalogue) -> std::process::ExitCode {
    #[cfg(feature = "systems")]
    {
        wrack_isolated_hosts::begin();
        wrack_cluster::launcher::supervised::begin(&catalogue.inner);
    }
    let command = || commands::dispatch(&catalogue.inner);
    #[cfg(feature = "systems")]
    let command = || healing::around(command);
    #[cfg(windows)]
    let command = || with_large_stack(command);
    exit::guarded(command)
}

/// Gives a command the 8 MB stack that it has on Linux and macOS. The main thread on Windows has only 1 MB.
#[cfg(all(windows, feature = "cli"))]
fn with_large_stack<T: Send>(command: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| {
        let builder = std::thread::Builder::new().stack_size(8 << 20);
        let thread = builder.spawn_scoped(scope, command).expect("a thread can be started");
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

#[cfg(doctest)]
#[doc = include_str!("../../../docs/reference/kit.md")]
struct KitPage;
