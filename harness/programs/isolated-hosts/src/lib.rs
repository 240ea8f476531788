//! Runs processes on isolated hosts, connected by a switch that injects network faults.
//!
//! A program calls [`begin`] first and then [`contain`]. It continues inside namespaces from which no packet can leave
//! the machine. There it creates [`Hosts`]. Each host is a network namespace with one veth pair to a switch in this
//! program. The switch applies the link rules of the simulator to every frame. So a partition, a loss or a delay has
//! the same meaning for a real system as in a simulated run. A [`Process`] is a program on such a host,
//! with the files of this machine or with those of a [`Container`].
//!
//! ```no_run
//! use std::fs::File;
//! use std::path::Path;
//! use std::process::ExitCode;
//!
//! use wrack_history::load::Environment;
//! use wrack_history::setting::Delay;
//! use wrack_isolated_hosts::{Hosts, Process, Program};
//! use wrack_sim::NodeId;
//! use wrack_sim::network::{LinkAction, LinkRule, Messages};
//!
//! fn main() -> std::io::Result<ExitCode> {
//!     wrack_isolated_hosts::begin();
//!     if let Some(code) = wrack_isolated_hosts::contain()? {
//!         return Ok(code.into());
//!     }
//!     let [peer_latency, client_latency, sync_latency] = [0; 3].map(Delay::constant);
//!     let environment = Environment { peer_latency, client_latency, sync_latency };
//!     let hosts = Hosts::new(7, &["n1", "n2", "c1"].map(Into::into), 2, &environment)?;
//!     let redis = Program::new("redis-server", Path::new("data/n1"))
//!         .args(["--bind", "0.0.0.0", "--protected-mode", "no"]);
//!     let mut n1 = Process::start(&hosts, NodeId(0), &redis, File::create("data/n1.log")?)?;
//!     hosts.enter(NodeId(2))?; // This thread is now on the client's host and can reach `hosts.address(NodeId(0))`.
//!     let (from, to) = ([NodeId(0)].into_iter().collect(), [NodeId(2)].into_iter().collect());
//!     let rule = LinkRule { id: 0, from, to, messages: Messages::All, action: LinkAction::Cut };
//!     let cut = hosts.add_rule(0, rule);
//!     hosts.remove_rule(cut);
//!     println!("the cut touched {} frames", hosts.touched(0));
//!     n1.kill()?;
//!     Ok(ExitCode::SUCCESS)
//! }
//! ```
//!
//! The crate needs no other program. It needs no root privileges where the system lets ordinary users create
//! namespaces. It works only on Linux; on other systems, [`contain`] returns an error that names alternatives.

#![allow(clippy::disallowed_methods, reason = "time, threads and the environment are real here")]

#[cfg(target_os = "linux")]
mod address;
mod alias;
#[cfg(target_os = "linux")]
mod attend;
#[cfg(target_os = "linux")]
mod check;
#[cfg(target_os = "linux")]
mod clock;
#[cfg(target_os = "linux")]
mod contain;
mod container;
#[cfg(target_os = "linux")]
mod disk;
#[cfg(target_os = "linux")]
mod diversion;
#[cfg(not(target_os = "linux"))]
mod elsewhere;
#[cfg(target_os = "linux")]
mod fabric;
#[cfg(target_os = "linux")]
mod file_system;
#[cfg(target_os = "linux")]
mod guest;
mod health;
#[cfg(target_os = "linux")]
mod hosts;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod identity;
mod links;
#[cfg(target_os = "linux")]
mod mounts;
mod names;
#[cfg(target_os = "linux")]
mod netlink;
#[cfg(target_os = "linux")]
mod overlay;
#[cfg(target_os = "linux")]
mod port;
#[cfg(target_os = "linux")]
mod process;
#[cfg(target_os = "linux")]
mod procfs;
mod program;
#[cfg(target_os = "linux")]
mod refusal;
#[cfg(target_os = "linux")]
mod reset;
mod surroundings;
#[cfg(target_os = "linux")]
mod switch;
mod tap;
#[cfg(target_os = "linux")]
mod tenant;
#[cfg(target_os = "linux")]
#[cfg_attr(not(target_arch = "x86_64"), path = "no_tracer.rs")]
mod tracer;
mod traffic;
#[cfg(target_os = "linux")]
mod user;
#[cfg(target_os = "linux")]
mod veth;
#[cfg(target_os = "linux")]
mod view;
#[cfg(target_os = "linux")]
mod writable;

pub use self::alias::{Alias, Level};
pub use self::container::{Checked, Container, Shown, User};
#[cfg(not(target_os = "linux"))]
pub use self::elsewhere::{
    Disk, Hosts, Process, begin, check_clocks, contain, deputy, is_inside, overlay,
};
pub use self::health::Health;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use self::identity::{Identity, Treatment};
pub use self::links::resolve;
pub use self::names::{DOCKER_NAME_SERVER, OwnNames};
pub use self::program::{Program, inherited};
pub use self::surroundings::Surroundings;
pub use self::tap::Tapped;
pub use self::traffic::{
    BrokenConnections, ConnectionPools, Incident, IncidentKind, MonitoredPacket, PacketContent,
    Traffic, TrafficMonitor,
};
#[cfg(target_os = "linux")]
pub use self::{
    clock::check_clocks,
    contain::{begin, contain, deputy, is_inside},
    disk::Disk,
    hosts::Hosts,
    overlay::overlay,
    process::Process,
    procfs::{maps::Mapping, mountinfo::MountInfo},
    user::behind_sudo,
};
