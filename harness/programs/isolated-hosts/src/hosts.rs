//! The hosts of a run: each is a network namespace with a veth pair to the switch.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::{io, thread};

use nix::sched::{CloneFlags, setns, unshare};
use wrack_history::SmolStr;
use wrack_history::load::Environment;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};

use crate::address::{KIND_MAX, Plan};
use crate::diversion::Diversion;
use crate::fabric::Fabric;
use crate::health::Health;
use crate::port::{self, Port};
use crate::switch::Switch;
use crate::veth::{self, Veth};
use crate::view::View;
use crate::{Surroundings, contain, file_system};

/// The number of sets of hosts that this program has created. It makes the names of their ports unique.
static SETS: AtomicU32 = AtomicU32::new(0);

/// Hosts that reach each other through a switch, and cannot reach anything else. They are deleted when this is dropped.
pub struct Hosts {
    names: Vec<SmolStr>,
    plan: Plan,
    networks: Vec<File>,
    /// Absent if a supervisor carries the traffic.
    switch: Option<Switch>,
    /// It is built for the first program, so that it contains the disks.
    view: OnceLock<View>,
}

impl Hosts {
    /// Creates hosts with these names: first `servers` members, then the clients. `environment` sets the latencies.
    ///
    /// Errors: this program is not inside [`contain`](crate::contain), or there are more than 250 members or clients.
    pub fn new(
        seed: u64,
        names: &[SmolStr],
        servers: usize,
        environment: &Environment,
    ) -> io::Result<Self> {
        let (plan, network) = plan(names, servers)?;
        let set = SETS.fetch_add(1, Ordering::Relaxed);
        let (networks, ports) = in_thread(|| {
            // The caller's thread may have entered a host.
            setns(network, CloneFlags::CLONE_NEWNET)?;
            networks(plan, set, network)
        })?;
        let switch = Switch::start(ports, Fabric::new(seed, plan, environment))?;
        Ok(Self {
            names: names.to_vec(),
            plan,
            networks,
            switch: Some(switch),
            view: OnceLock::new(),
        })
    }

    /// Creates hosts without a switch, for a supervisor that carries all traffic itself. A member has its address on an
    /// idle `eth0`; so has each host behind the first client. That client, and all that
    /// [`Self::set_clients`] adds, share the network of this program.
    ///
    /// Errors: as for [`Hosts::new`].
    pub fn unwired(names: &[SmolStr], servers: usize) -> io::Result<Self> {
        let (plan, network) = plan(names, servers)?;
        let set = SETS.fetch_add(1, Ordering::Relaxed);
        let veth = |host| veth_of(host, plan, set, network);
        let of = |host: NodeId| match host.index() != servers {
            true => in_thread(|| new_network(|| veth::create_idle(&veth(host)))),
            false => network.try_clone(),
        };
        Ok(Self {
            names: names.to_vec(),
            plan,
            networks: plan.ids().map(of).collect::<io::Result<_>>()?,
            switch: None,
            view: OnceLock::new(),
        })
    }

    pub(crate) fn is_supervised(&self) -> bool {
        self.switch.is_none()
    }

    /// Gives [unwired](Self::unwired) hosts other clients. `names` has those of all hosts.
    ///
    /// Errors: there are more than 250 clients.
    pub fn set_clients(&mut self, names: &[SmolStr]) -> io::Result<()> {
        let (plan, network) = plan(names, self.plan.servers)?;
        self.networks.truncate(plan.servers);
        while self.networks.len() < names.len() {
            self.networks.push(network.try_clone()?);
        }
        (self.names, self.plan) = (names.to_vec(), plan);
        Ok(())
    }

    fn switch(&self) -> &Switch {
        self.switch.as_ref().expect("hosts with links have a switch")
    }

    /// The names of members, then of clients.
    pub fn names(&self) -> &[SmolStr] {
        &self.names
    }

    pub fn address(&self, host: NodeId) -> Ipv4Addr {
        self.plan.address(host)
    }

    /// Moves this thread to a host: sockets that it opens from now on belong to that host. Threads that it starts
    /// inherit this.
    pub fn enter(&self, host: NodeId) -> io::Result<()> {
        Ok(setns(&self.networks[host.index()], CloneFlags::CLONE_NEWNET)?)
    }

    /// Adds a link rule. It applies to every frame that is sent or due from now on.
    pub fn add_rule(&self, fault: FaultHandle, rule: LinkRule) -> RuleId {
        self.add_port_rule(fault, rule, None)
    }

    /// Adds a link rule for the frames of one TCP or UDP port, or of all ports.
    pub fn add_port_rule(&self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        self.switch().add_rule(fault, rule, port)
    }

    /// Makes a rule that cuts links refuse connections instead of dropping frames silently: a host that sends on a cut
    /// connection receives a TCP reset. The other end notices nothing until it sends, too.
    pub fn refuse(&self, rule: RuleId) {
        self.switch().refuse(rule);
    }

    /// Removes a rule. The frames that it held back are sent on.
    pub fn remove_rule(&self, rule: RuleId) {
        self.switch().remove_rule(rule);
    }

    /// Sends the TCP connections that other members open to a member to this port of its host.
    pub fn divert(&self, member: NodeId, port: u16) -> io::Result<()> {
        let callers =
            self.plan.ids().take(self.plan.servers).map(|one| self.address(one)).collect();
        let diversion =
            in_thread(|| self.enter(member).and_then(|()| Diversion::new(port, callers)))?;
        self.switch().diversions(|all| all.0.insert(self.address(member), diversion));
        Ok(())
    }

    /// The port to which a caller has opened a connection that was diverted.
    pub fn meant_port(&self, member: NodeId, caller: SocketAddrV4) -> Option<u16> {
        self.switch()
            .diversions(|all| all.0.get(&self.address(member))?.meant.get(&caller).copied())
    }

    /// Turns the connection from this port of a diverted member to a caller into one from that caller to the member.
    ///
    /// Errors: no connections to that address of the member are diverted.
    pub fn hairpin(&self, port: u16, [caller, member]: [SocketAddrV4; 2]) -> io::Result<()> {
        let added = self.switch().diversions(|all| all.add_hairpin(port, [caller, member]));
        added.ok_or(io::ErrorKind::ConnectionRefused.into())
    }

    /// The number of frames that the fault has affected so far.
    pub fn touched(&self, fault: FaultHandle) -> u64 {
        self.switch().touched(fault)
    }

    /// Keeps the packets that arrive from now on, up to 128 MiB of the last ones. Returns those since the last call.
    pub fn tap(&self) -> Vec<crate::Tapped> {
        self.switch().tap()
    }

    /// Monitors the traffic of this host from now on, or of no host. Returns the traffic that was monitored before.
    pub fn monitor(&self, host: Option<NodeId>) -> Option<crate::Traffic> {
        self.switch().monitor(host, self.plan.servers)
    }

    /// The broken connections that members may still hold.
    pub fn broken_connections(&self) -> crate::BrokenConnections {
        self.switch().broken_connections(self.plan.servers)
    }

    /// Frames, losses and delays of the switch so far.
    pub fn health(&self) -> Health {
        self.switch().health()
    }

    /// The folders that the user may write to and programs may not, because the kernel has refused an overlay.
    pub fn read_only(&self) -> Vec<PathBuf> {
        let refused = self.view.get().into_iter().flat_map(|view| &view.read_only);
        refused.filter(|folder| !file_system::is_own(folder)).cloned().collect()
    }

    pub(crate) fn view(&self) -> io::Result<&View> {
        if let Some(view) = self.view.get() {
            return Ok(view);
        }
        let view = View::build(&Surroundings::get()?.writable)?;
        Ok(self.view.get_or_init(|| view))
    }

    /// The contents of `/etc/hosts` on every host, unless a program [has others](crate::Program::looks_up_in).
    pub fn table(&self) -> String {
        let hosts = self.plan.ids().zip(&self.names);
        let lines = hosts.map(|(host, name)| format!("{} {name}\n", self.address(host)));
        ["127.0.0.1 localhost\n".to_owned(), "::1 localhost\n".to_owned()]
            .into_iter()
            .chain(lines)
            .collect()
    }
}

/// The addresses of hosts, and the network of this program.
fn plan(names: &[SmolStr], servers: usize) -> io::Result<(Plan, &'static File)> {
    if servers.max(names.len().saturating_sub(servers)) > KIND_MAX {
        return Err(io::Error::other(format!(
            "at most {KIND_MAX} members and {KIND_MAX} clients are possible"
        )));
    }
    let outside =
        || io::Error::other("hosts can only be created inside `wrack_isolated_hosts::contain`");
    Ok((Plan { hosts: names.len(), servers }, contain::network().ok_or_else(outside)?))
}

/// Runs `work` in a new thread, because it changes the namespaces of its thread.
pub(crate) fn in_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    thread::scope(|scope| scope.spawn(work).join().expect("the work does not panic"))
}

/// The veth pair of a host, to a port whose buffer has no limit.
fn veth_of(host: NodeId, plan: Plan, set: u32, switch: &File) -> Veth<'_> {
    let (port, address) = (format!("w{set}.{}", host.0), plan.address(host));
    Veth { port, switch, hardware: Plan::hardware(host), address, buffer_bytes: usize::MAX }
}

/// Creates the networks of all hosts. The switch's ends of their veth pairs are in this thread's network namespace.
fn networks(plan: Plan, set: u32, switch: &File) -> io::Result<(Vec<File>, Vec<Port>)> {
    let buffer_bytes = port::buffer_bytes()?;
    let veths = plan.ids().map(|host| Veth { buffer_bytes, ..veth_of(host, plan, set, switch) });
    let veths: Vec<_> = veths.collect();
    let networks = thread::scope(|scope| {
        let threads = veths.iter().map(|veth| scope.spawn(|| new_network(|| veth::create(veth))));
        let threads: Vec<_> = threads.collect();
        let joined = threads.into_iter().map(|thread| thread.join().expect("it does not panic"));
        joined.collect::<io::Result<Vec<_>>>()
    })?;
    let ports = veths.iter().map(|veth| {
        veth::raise(&veth.port)?;
        Port::open(&veth.port)
    });
    Ok((networks, ports.collect::<io::Result<_>>()?))
}

/// Creates a network namespace, and connects it. This thread stays in the namespace, and must end afterwards.
fn new_network(connect: impl FnOnce() -> io::Result<()>) -> io::Result<File> {
    unshare(CloneFlags::CLONE_NEWNET).map_err(crate::refusal::explain)?;
    connect()?;
    File::open("/proc/thread-self/ns/net")
}
