//! Each member and client has its own host, connected to Wrack's switch.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use tokio::net::TcpSocket;
use wrack_isolated_hosts::{
    BrokenConnections, Health, Hosts, Process, Program, Shown, Tapped, Traffic, check_clocks,
};
use wrack_sim::NodeId;
use wrack_sim::driver::Transfer;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};
use wrack_virtual_time::Request;

use super::Hosting;
use crate::Setup;
use crate::cluster::members::Contained;
use crate::cluster::process::{Launch, Running};

pub(super) struct Isolated {
    hosts: Hosts,
    /// The hosts of jobs follow those of clients.
    first_job: usize,
}

impl Isolated {
    pub fn create(setup: &Setup) -> Result<Self, String> {
        if setup.steps_clocks {
            check_clocks().map_err(|error| error.to_string())?;
        }
        let members = setup.subject.system.nodes.len();
        let jobs = setup.subject.system.jobs_with_hosts().map(|job| &job.name);
        let names = Vec::from_iter(setup.config.names.iter().chain(jobs).cloned());
        let hosts = Hosts::new(setup.config.seed, &names, members, &setup.config.environment);
        hosts
            .map(|hosts| Self { hosts, first_job: setup.config.names.len() })
            .map_err(|error| format!("cannot create the isolated hosts: {error}"))
    }
}

impl Hosting for Isolated {
    fn add_rule(&self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        self.hosts.add_port_rule(fault, rule, port)
    }

    fn refuse(&self, rule: RuleId) {
        self.hosts.refuse(rule);
    }

    fn remove_rule(&self, rule: RuleId) {
        self.hosts.remove_rule(rule);
    }

    fn touched(&self, fault: FaultHandle) -> u64 {
        self.hosts.touched(fault)
    }

    fn address(&self, member: usize) -> String {
        self.hosts.address(NodeId(member as u16)).to_string()
    }

    fn table(&self) -> Option<String> {
        Some(self.hosts.table())
    }

    fn host_of_job(&self, nth: usize) -> Option<NodeId> {
        Some(NodeId((self.first_job + nth) as u16))
    }

    fn enter(&self, host: NodeId) -> io::Result<()> {
        self.hosts.enter(host)
    }

    fn start(&self, launch: Launch) -> io::Result<Running> {
        start(self, &self.hosts, launch, |program| program)
    }

    fn read_only(&self) -> Vec<PathBuf> {
        self.hosts.read_only()
    }

    fn divert(&self, member: NodeId, port: u16) -> io::Result<()> {
        self.hosts.divert(member, port)
    }

    fn meant_port(&self, member: NodeId, caller: SocketAddr) -> Option<u16> {
        let SocketAddr::V4(caller) = caller else { return None };
        self.hosts.meant_port(member, caller)
    }

    fn bind_as_caller(&self, socket: &TcpSocket, ends: [SocketAddr; 2]) -> io::Result<SocketAddr> {
        let [SocketAddr::V4(caller), SocketAddr::V4(member)] = ends else {
            return Err(io::ErrorKind::Unsupported.into());
        };
        socket.bind((*member.ip(), 0).into())?;
        self.hosts.hairpin(socket.local_addr()?.port(), [caller, member]).and(Ok(caller.into()))
    }

    fn tap(&self) -> Vec<Transfer> {
        let transfer = |one: Tapped| Transfer::in_packet(one.ns, [one.from, one.to], &one.packet);
        let is_of_run = |one: &Tapped| one.from.max(one.to).index() < self.first_job;
        self.hosts.tap().into_iter().filter(is_of_run).filter_map(transfer).collect()
    }

    fn monitor(&self, host: Option<NodeId>) -> Option<Traffic> {
        self.hosts.monitor(host)
    }

    fn broken_connections(&self) -> BrokenConnections {
        self.hosts.broken_connections()
    }

    fn health(&self) -> Health {
        self.hosts.health()
    }
}

/// Starts a program on one of these hosts.
pub(super) fn start(
    net: &dyn Hosting,
    hosts: &Hosts,
    launch: Launch,
    equip: fn(Program) -> Program,
) -> io::Result<Running> {
    let Launch { host, argv, environment, folder, working, here, names, assertions, .. } = launch;
    let output = launch.output;
    if let Some(Contained { mut container, origins }) = launch.contained {
        container.environment.extend(environment);
        container.mounts.extend(launch.replaced);
        let names = names.map(|real| Shown { real, at: "/etc/hosts".into(), is_read_only: false });
        container.mounts.extend(names.into_iter().chain([Shown::in_place(&assertions)]));
        let started = net.on(host, || {
            net.intervene(&Request::Contain { origins, is_root: container.user.id == 0 });
            Process::start_in(hosts, host, container, output)
        });
        return started.map_err(io::Error::other)?.map(Running::Isolated);
    }
    let program =
        equip(Program::new(&argv[0], &folder).args(&argv[1..]).shares(&here).shares(&assertions));
    let program = environment.into_iter().fold(program, |all, (name, value)| all.env(name, value));
    let program = launch.replaced.iter().fold(program, |all, Shown { real, at, .. }| {
        if real == at { all.shares(real) } else { all.replaces(at, real) }
    });
    let program = program.works_in(&working.unwrap_or_default());
    let program = program.looks_up_in(&names.unwrap_or_default());
    let started = net.on(host, || Process::start(hosts, host, &program, output));
    started.map_err(io::Error::other)?.map(Running::Isolated)
}
