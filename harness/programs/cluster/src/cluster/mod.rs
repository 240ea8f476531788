//! The members of a system: their processes, hosts, names, logs and restarts, and the servers that
//! Wrack runs among them.

pub(crate) mod callers;
pub(crate) mod log;
pub(crate) mod log_tail;
pub(crate) mod members;
pub(crate) mod name_server;
pub(crate) mod names;
pub(crate) mod net;
pub(crate) mod process;
pub(crate) mod provider;
pub(crate) mod ready;
pub(crate) mod restarts;
pub(crate) mod roster;
pub(crate) mod server;
mod sockets;
#[cfg(feature = "tls")]
pub(crate) mod tls;
