//! Isolated hosts in virtual time, where the supervisor carries the links and owns the clocks.

use std::io;
use std::path::PathBuf;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

use wrack_history::SmolStr;
use wrack_isolated_hosts::{BrokenConnections, Hosts, Shown, Traffic};
use wrack_scenario::System;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};
use wrack_virtual_time::{Request, SHARED, Trapped, ask, without_processor_chance};

use super::{Hosting, Intervals, isolated};
use crate::cluster::members::Contained;
use crate::cluster::process::{Launch, Running};

pub(super) struct Supervised {
    hosts: RwLock<Hosts>,
    /// The name of each member's kind, and then that of clients.
    kinds: Vec<SmolStr>,
}

impl Supervised {
    /// With one client, which waits for the members. Further clients later take the places of the jobs.
    pub fn create(system: &System) -> io::Result<Self> {
        let jobs = Vec::from_iter(system.jobs_with_hosts().map(|job| job.name.clone()));
        let (names, servers) =
            ([&system.nodes[..], &["client-1".into()], &jobs].concat(), system.nodes.len());
        let kinds = (0..=servers).map(|host| system.kind_name(host)).collect();
        let supervised = Self { hosts: Hosts::unwired(&names, servers)?.into(), kinds };
        supervised.announce();
        Ok(supervised)
    }

    fn hosts(&self) -> RwLockReadGuard<'_, Hosts> {
        self.hosts.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn announce(&self) {
        let (all, servers) = (self.hosts(), self.kinds.len() - 1);
        let host =
            |host: usize| (all.address(NodeId(host as u16)), self.kinds[host.min(servers)].clone());
        ask(&Request::Hosts { hosts: (0..all.names().len()).map(host).collect(), servers })
    }
}

impl Hosting for Supervised {
    fn add_rule(&self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        RuleId::new(ask(&Request::AddRule(fault, rule, port)))
    }

    fn refuse(&self, rule: RuleId) {
        ask(&Request::Refuse(rule.number()))
    }

    fn remove_rule(&self, rule: RuleId) {
        ask(&Request::RemoveRule(rule.number()))
    }

    fn touched(&self, fault: FaultHandle) -> u64 {
        ask(&Request::Touched(fault))
    }

    fn address(&self, member: usize) -> String {
        self.hosts().address(NodeId(member as u16)).to_string()
    }

    fn table(&self) -> Option<String> {
        Some(self.hosts().table())
    }

    fn set_clients(&self, names: &[SmolStr]) -> io::Result<()> {
        self.hosts.write().unwrap_or_else(PoisonError::into_inner).set_clients(names)?;
        self.announce();
        Ok(())
    }

    fn host_of_job(&self, nth: usize) -> Option<NodeId> {
        Some(NodeId((self.kinds.len() + nth) as u16))
    }

    fn enter(&self, host: NodeId) -> io::Result<()> {
        self.hosts().enter(host).map(|()| ask(&Request::Enter(host)))
    }

    fn start(&self, mut launch: Launch) -> io::Result<Running> {
        if let Some(Contained { container, .. }) = &mut launch.contained {
            container.mounts.push(Shown::in_place(SHARED.as_ref()));
            let variable = without_processor_chance();
            container.environment.extend(variable.map(|(name, value)| (name.into(), value.into())));
        }
        isolated::start(self, &self.hosts(), launch, |program| program.shares(SHARED.as_ref()))
    }

    fn read_only(&self) -> Vec<PathBuf> {
        self.hosts().read_only()
    }

    fn divert(&self, member: NodeId, port: u16) -> io::Result<()> {
        self.intervene(&Request::Divert(member, port));
        Ok(())
    }

    fn pause(&self, host: NodeId, is_paused: bool) -> bool {
        self.intervene(&if is_paused { Request::Pause(host, false) } else { Request::Resume(host) })
    }

    fn intervene(&self, request: &Request) -> bool {
        ask::<()>(request);
        true
    }

    fn trapped(&self) -> Vec<Trapped> {
        ask(&Request::Trapped)
    }

    fn monitor(&self, host: Option<NodeId>) -> Option<Traffic> {
        ask(&Request::Monitor(host))
    }

    fn broken_connections(&self) -> BrokenConnections {
        ask(&Request::BrokenConnections)
    }

    fn timers_ns(&self) -> Vec<u64> {
        ask(&Request::Timers)
    }

    fn known_place(&self, turn: u64) -> Option<u32> {
        ask(&Request::KnownPlace(turn))
    }

    /// More frequent looks would be most of the work of a run. Faults are still injected exactly when they are due.
    fn intervals(&self) -> Intervals {
        Intervals { facts: Duration::from_millis(100), leaders: Duration::from_millis(250) }
    }
}
