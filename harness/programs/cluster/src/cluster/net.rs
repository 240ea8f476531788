//! Where members and clients run, and what carries their links. Each way is one file in `net`.

mod isolated;
mod open;
mod proxies;
mod supervised;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

pub(crate) use open::Open;
pub(crate) use proxies::loopback;
use tokio::net::TcpSocket;
use wrack_history::SmolStr;
use wrack_history::event::EventKind;
use wrack_isolated_hosts::{BrokenConnections, Health, Traffic};
use wrack_scenario::System;
use wrack_sim::NodeId;
use wrack_sim::driver::Transfer;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};
use wrack_virtual_time::{Request, Trapped};

use crate::Setup;
use crate::cluster::process::{Launch, Plain, Running};
use crate::context::SystemContext;

/// The hosts and links of a run.
pub(crate) type Net = Arc<dyn Hosting>;

/// Hosts and links. The provided methods are those of the network of this machine.
pub(crate) trait Hosting: Send + Sync {
    /// `port` limits the rule to one port. Only scenarios on isolated hosts can have one.
    fn add_rule(&self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId;

    /// Makes a rule that cuts links refuse connections.
    fn refuse(&self, rule: RuleId);

    fn remove_rule(&self, rule: RuleId);

    /// The number of frames that the fault has affected so far.
    fn touched(&self, fault: FaultHandle) -> u64;

    /// Carries out what changed rules need. Returns the reasons, since the last call, why a fault did less than it should.
    fn attend(&self, _: &SystemContext) -> Vec<String> {
        Vec::new()
    }

    /// Where a member listens that Wrack starts.
    fn address(&self, member: usize) -> String {
        loopback(0, member)
    }

    /// The addresses at which a member or client reaches the members, if they are not those where these listen.
    fn seen_by(&self, _: NodeId) -> Option<Vec<String>> {
        None
    }

    /// The lines of `/etc/hosts` for all hosts, if they have names.
    fn table(&self) -> Option<String> {
        None
    }

    /// Creates the hosts of clients, if members have started before those were known. `names` has those of all hosts.
    fn set_clients(&self, _names: &[SmolStr]) -> io::Result<()> {
        Ok(())
    }

    /// The host of one of [`System::jobs_with_hosts`], during the start.
    fn host_of_job(&self, _nth: usize) -> Option<NodeId> {
        None
    }

    /// Moves this thread to a host: sockets that it opens from now on belong to that host.
    fn enter(&self, _: NodeId) -> io::Result<()> {
        Ok(())
    }

    fn start(&self, launch: Launch) -> io::Result<Running> {
        Plain::start(launch).map(Running::Plain)
    }

    /// Sends the TCP connections that other members open to a member to this port of its host.
    fn divert(&self, _: NodeId, _port: u16) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The port to which a caller has opened a diverted connection, if that does not show it.
    fn meant_port(&self, _: NodeId, _caller: SocketAddr) -> Option<u16> {
        None
    }

    /// Binds a socket on the host of a diverted member so that the member takes it for a caller. Returns where it must connect.
    fn bind_as_caller(
        &self,
        socket: &TcpSocket,
        [caller, member]: [SocketAddr; 2],
    ) -> io::Result<SocketAddr> {
        socket.bind(caller).and(Ok(member))
    }

    /// Pauses or resumes a member. Returns false if that is left to a signal or a command.
    fn pause(&self, _: NodeId, _is_paused: bool) -> bool {
        false
    }

    /// Does what needs control over system calls, such as a power failure. Returns false without that control.
    fn intervene(&self, _: &Request) -> bool {
        false
    }

    /// The members that failpoints have paused since the last call.
    fn trapped(&self) -> Vec<Trapped> {
        Vec::new()
    }

    fn intervals(&self) -> Intervals {
        OFTEN
    }

    /// See [`Request::Timers`].
    fn timers_ns(&self) -> Vec<u64> {
        Vec::new()
    }

    /// See [`Request::KnownPlace`].
    fn known_place(&self, _turn: u64) -> Option<u32> {
        None
    }

    /// The folders that members cannot write to, although the user can.
    fn read_only(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Keeps what hosts send to each other from now on, if it can be seen here. Returns what it has kept before.
    fn tap(&self) -> Vec<Transfer> {
        Vec::new()
    }

    /// Monitors the traffic of this host from now on, or of no host. Returns the traffic that was monitored before, if it
    /// can be seen here.
    fn monitor(&self, _: Option<NodeId>) -> Option<Traffic> {
        None
    }

    /// The broken connections that members may still hold, if they can be seen here.
    fn broken_connections(&self) -> BrokenConnections {
        BrokenConnections::default()
    }

    fn health(&self) -> Health {
        Health::default()
    }
}

/// How often Wrack looks at a system.
pub(crate) struct Intervals {
    /// Between two checks for new facts and exited members.
    pub facts: Duration,
    /// Between two questions to a member whether it is the leader.
    pub leaders: Duration,
}

const OFTEN: Intervals =
    Intervals { facts: Duration::from_millis(5), leaders: Duration::from_millis(50) };

/// Creates the hosts for the start of a system in virtual time.
pub(crate) fn supervised(system: &System) -> Result<Net, String> {
    let hosts = supervised::Supervised::create(system);
    Ok(Arc::new(hosts.map_err(|error| format!("cannot create the hosts: {error}"))?))
}

/// Creates the hosts and links that the system of a run needs in real time.
pub(crate) fn create(setup: &Setup) -> Result<Net, String> {
    let (subject, system) = (&setup.subject, &setup.subject.system);
    Ok(if subject.has_isolated_hosts() {
        Arc::new(isolated::Isolated::create(setup)?)
    } else if system.is_proxied() {
        Arc::new(proxies::Proxies::open(system, setup.config.names.len(), setup.config.seed)?)
    } else {
        Arc::new(Open::default())
    })
}

impl dyn Hosting + '_ {
    /// What the result says about the hosts.
    pub fn note(&self) -> Option<EventKind> {
        let folders: Vec<_> =
            self.read_only().iter().map(|one| one.display().to_string()).collect();
        let why = "this kernel allows no overlay there";
        let note = format!("members could not write to {}: {why}", folders.join(", "));
        (!folders.is_empty()).then(|| EventKind::Note(note.into()))
    }

    /// Runs `work` on a host, in a new thread, so that the calling thread stays on its own host.
    pub fn on<T: Send>(&self, host: NodeId, work: impl FnOnce() -> T + Send) -> Result<T, String> {
        thread::scope(|scope| {
            let entered = scope.spawn(|| self.enter(host).map(|()| work()));
            entered.join().expect("the work does not panic").map_err(|error| error.to_string())
        })
    }
}
