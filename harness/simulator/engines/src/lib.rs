//! Runs the same nodes and clients on the simulator, and on carriers: turmoil, madsim and real
//! sockets.
//!
//! A [`Node`](wrack_sim::Node) cannot detect which carrier runs it, and this crate tests that. The
//! effects of nodes and faults are executed by the simulator's own code
//! ([`Carried`](wrack_sim::Carried)). Only time, scheduling and the transport of bytes come from
//! another runtime. If a verdict changes with the carrier, one of the two has a bug.
//!
//! ```text
//!   Node ◀─ callbacks, effects ─▶ Carried: disks, clocks, links, faults, one Recorder
//!                                    ▲
//!                              SharedCluster ◀─ a task per member ─▶ Carrier: turmoil UDP
//!                                                                        madsim Endpoint (--cfg madsim)
//!                                                                        UDP and TCP on loopback
//! ```
//! Runs are isolated from each other: each has its own thread, a fixed epoch, and draws only from
//! its seed. On real sockets time is real, so no two runs are the same.
//!
//! Sources of nondeterminism and their countermeasures: see [`thread`] and `docs/concepts/engines.md`.

#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod carried;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod carrier;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod cluster;
pub mod engines;
#[cfg(all(madsim, not(wrack_light)))]
mod madsim;
mod simulated;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod sockets;
pub mod thread;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod tick;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
mod turmoil;

#[cfg(test)]
mod tests;
