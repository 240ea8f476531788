//! Runs programs that speak Maelstrom's protocol as nodes of the simulator.
//!
//! Each program is a process that reads messages from its standard input and writes messages to its standard output,
//! one JSON object a line. It is a member of a simulated cluster, beside the clients and the services `lin-kv`,
//! `seq-kv`, `lww-kv` and `lin-tso`. So the simulator decides when a message arrives, and all of its faults apply.
//!
//! With virtual time, a program gets one message, and the clock stands still until the program waits for the next one.
//! With real time, the clock of the simulator follows that of the machine.
//!
//! Source: <https://github.com/jepsen-io/maelstrom>, `doc/protocol.md`, `doc/workloads.md` and `doc/services.md`.

mod answer;
mod client;
mod cluster;
mod command;
mod hub;
mod journal;
mod json;
mod line;
mod links;
mod member;
mod operations;
#[cfg_attr(not(unix), path = "maelstrom/process/elsewhere.rs")]
mod process;
mod program;
mod request;
mod service;
mod topology;

pub use cluster::Programs;
pub use operations::adapted;
pub use process::threads_max;

/// The services that every program can use, in the order in which they follow the clients.
pub const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];
