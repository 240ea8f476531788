//! The network between members and clients: isolated hosts, or the network of this machine.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{io, thread};

use wrack_history::SmolStr;
use wrack_isolated_hosts::{Health, Hosts};
use wrack_scenario::System;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, RuleId};
use wrack_virtual_time::{Request, ask};

use crate::members::command;
use crate::places::Places;
use crate::proxies::Proxies;

/// The network that connects members and clients.
pub(crate) enum Net {
    /// Each member and client has its own host, connected to Wrack's switch.
    Isolated(Hosts),
    /// The same in virtual time, where the supervisor carries the links.
    Virtual(Hosts),
    /// All use the network of this machine, where only configured commands can cut links.
    Open(Open),
    /// The system already runs, and TCP proxies carry its links.
    Proxied(Proxies),
}

impl Net {
    /// Creates hosts in virtual time. `names` are those of the members, and then of the clients.
    pub fn supervised(system: &System, names: &[SmolStr]) -> io::Result<Self> {
        let (servers, all) = (system.nodes.len(), Hosts::unwired(names, system.nodes.len())?);
        let hosts =
            (0..names.len()).map(|host| (all.address(NodeId(host as u16)), system.kind_name(host)));
        ask::<()>(&Request::Hosts { hosts: hosts.collect(), servers });
        Ok(Self::Virtual(all))
    }

    pub fn is_virtual(&self) -> bool {
        matches!(self, Self::Virtual(_))
    }

    /// Moves this thread to a host: sockets that it opens from now on belong to that host.
    pub fn enter(&self, host: NodeId) -> io::Result<()> {
        match self {
            Self::Isolated(hosts) => hosts.enter(host),
            Self::Virtual(hosts) => hosts.enter(host).map(|()| ask(&Request::Enter(host))),
            Self::Open(_) | Self::Proxied(_) => Ok(()),
        }
    }

    /// Runs `work` on a host, in a new thread, so that the calling thread stays on its own host.
    pub fn on<T: Send>(&self, host: NodeId, work: impl FnOnce() -> T + Send) -> Result<T, String> {
        thread::scope(|scope| {
            let entered = scope.spawn(|| self.enter(host).map(|()| work()));
            entered.join().expect("the work does not panic").map_err(|error| error.to_string())
        })
    }

    pub fn add_rule(&self, places: &Places, fault: FaultHandle, rule: LinkRule) -> RuleId {
        match self {
            Self::Isolated(hosts) => hosts.add_rule(fault, rule),
            Self::Virtual(_) => RuleId::new(ask(&Request::AddRule(fault, rule))),
            Self::Open(open) => open.add_rule(places, rule),
            Self::Proxied(proxies) => proxies.add_rule(fault, rule),
        }
    }

    /// Makes a rule that cuts links refuse connections. A configured command decides that for itself.
    pub fn refuse(&self, rule: RuleId) {
        match self {
            Self::Isolated(hosts) => hosts.refuse(rule),
            Self::Virtual(_) => ask(&Request::Refuse(rule.number())),
            Self::Open(_) => {}
            Self::Proxied(proxies) => proxies.refuse(rule),
        }
    }

    pub fn remove_rule(&self, places: &Places, rule: RuleId) {
        match self {
            Self::Isolated(hosts) => hosts.remove_rule(rule),
            Self::Virtual(_) => ask(&Request::RemoveRule(rule.number())),
            Self::Open(open) => open.remove_rule(places, rule),
            Self::Proxied(proxies) => proxies.remove_rule(rule),
        }
    }

    /// The number of frames that the fault has affected so far. The effect of a command cannot be measured and counts
    /// as 1.
    pub fn touched(&self, fault: FaultHandle) -> u64 {
        match self {
            Self::Isolated(hosts) => hosts.touched(fault),
            Self::Virtual(_) => ask(&Request::Touched(fault)),
            Self::Open(_) => 1,
            Self::Proxied(proxies) => proxies.touched(fault),
        }
    }

    pub fn health(&self) -> Health {
        match self {
            Self::Isolated(hosts) => hosts.health(),
            Self::Virtual(_) | Self::Open(_) | Self::Proxied(_) => Health::default(),
        }
    }
}

/// The network of this machine. If a partition separates a member from all others, a configured command isolates that
/// member.
#[derive(Default)]
pub(crate) struct Open(Mutex<Rules>);

#[derive(Default)]
struct Rules {
    next: u32,
    cuts: BTreeMap<u32, LinkRule>,
    cut_off: Vec<usize>,
    /// Error messages of commands that failed.
    failures: Vec<String>,
}

impl Open {
    fn lock(&self) -> MutexGuard<'_, Rules> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add_rule(&self, places: &Places, rule: LinkRule) -> RuleId {
        let mut rules = self.lock();
        let number = rules.next;
        rules.next += 1;
        if rule.action == LinkAction::Cut {
            rules.cuts.insert(number, rule);
        }
        rules.apply(places);
        RuleId::new(number)
    }

    fn remove_rule(&self, places: &Places, rule: RuleId) {
        let mut rules = self.lock();
        rules.cuts.remove(&rule.number());
        rules.apply(places);
    }

    /// Error messages of commands that failed since the last call.
    pub fn failures(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().failures)
    }
}

impl Rules {
    /// Runs the `inject` command for each newly isolated member, and the `heal` command for each member that is no
    /// longer isolated.
    fn apply(&mut self, places: &Places) {
        let now = cut_off(places.names.len(), &self.cuts);
        let before = std::mem::replace(&mut self.cut_off, now.clone());
        let healed = before.iter().filter(|member| !now.contains(member)).map(|one| (*one, false));
        let cut = now.iter().filter(|member| !before.contains(member)).map(|one| (*one, true));
        for (member, is_injected) in healed.chain(cut) {
            self.failures.extend(command(places, member, "partition", is_injected).err());
        }
    }
}

/// Members whose links to and from all other members are cut. At most half of the members, rounded up, are returned: to
/// separate two members, one command is enough.
fn cut_off(members: usize, cuts: &BTreeMap<u32, LinkRule>) -> Vec<usize> {
    let is_cut = |from: usize, to: usize| {
        let (from, to) = (NodeId(from as u16), NodeId(to as u16));
        cuts.values().any(|rule| rule.from.contains(from) && rule.to.contains(to))
    };
    let is_alone = |member: &usize| {
        let mut others = (0..members).filter(|other| other != member);
        others.all(|other| is_cut(*member, other) && is_cut(other, *member))
    };
    (0..members).filter(is_alone).take(members.div_ceil(2)).collect()
}

#[cfg(test)]
mod tests {
    use wrack_sim::NodeId;
    use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};

    use super::cut_off;

    #[test]
    fn a_member_is_cut_off_if_all_its_links_are_cut_in_both_directions() {
        let set = |nodes: &[u16]| nodes.iter().copied().map(NodeId).collect::<NodeSet>();
        let rule = |from, to| LinkRule {
            id: 0,
            from: set(from),
            to: set(to),
            messages: Messages::All,
            action: LinkAction::Cut,
        };
        let (out, into) = (rule(&[1], &[0, 2]), rule(&[0, 2], &[1]));
        assert_eq!(cut_off(3, &[(0, out.clone()), (1, into)].into()), [1]);
        assert!(cut_off(3, &[(0, out)].into()).is_empty());
        assert_eq!(cut_off(2, &[(0, rule(&[0], &[1])), (1, rule(&[1], &[0]))].into()), [0]);
    }
}
