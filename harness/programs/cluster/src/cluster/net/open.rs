//! The network of this machine. If a partition separates a member from all others, a configured command isolates it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use wrack_history::FaultKind;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, RuleId};

use super::Hosting;
use crate::context::SystemContext;
use crate::faults::commands::FaultCommands;

#[derive(Default)]
pub(crate) struct Open(Mutex<Rules>);

#[derive(Default)]
struct Rules {
    next: u32,
    cuts: BTreeMap<u32, LinkRule>,
    /// The fault of each cut.
    owners: BTreeMap<u32, FaultHandle>,
    /// The members that should be isolated, and whether `inject` succeeded for them.
    cut_off: BTreeMap<usize, bool>,
    /// The members that each fault has really isolated.
    isolated: BTreeMap<FaultHandle, BTreeSet<usize>>,
}

impl Open {
    fn lock(&self) -> MutexGuard<'_, Rules> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Hosting for Open {
    fn add_rule(&self, fault: FaultHandle, rule: LinkRule, _: Option<u16>) -> RuleId {
        let mut rules = self.lock();
        let number = rules.next;
        rules.next += 1;
        if rule.action == LinkAction::Cut {
            rules.cuts.insert(number, rule);
            rules.owners.insert(number, fault);
        }
        RuleId::new(number)
    }

    /// The command decides that for itself.
    fn refuse(&self, _: RuleId) {}

    fn remove_rule(&self, rule: RuleId) {
        let mut rules = self.lock();
        rules.cuts.remove(&rule.number());
        rules.owners.remove(&rule.number());
    }

    /// Counts members, because Wrack cannot see the packets that a command drops.
    fn touched(&self, fault: FaultHandle) -> u64 {
        self.lock().isolated.get(&fault).map_or(0, |members| members.len() as u64)
    }

    /// Runs the command `heal` for each member that is no longer isolated, and `inject` for each newly isolated one.
    fn attend(&self, context: &SystemContext) -> Vec<String> {
        let mut rules = self.lock();
        let members = context.names.len();
        let wanted = cut_off(members, &rules.cuts);
        let commands = |member| FaultCommands::new(context, member, FaultKind::Partition.name());
        let mut errors = Vec::new();
        for (member, _) in rules.cut_off.extract_if(.., |member, _| !wanted.contains(member)) {
            errors.extend(commands(member).heal().err());
        }
        for member in wanted {
            let inject = || commands(member).inject().map_err(|why| errors.push(why)).is_ok();
            rules.cut_off.entry(member).or_insert_with(inject);
        }
        rules.count_isolated(members);
        errors
    }
}

impl Rules {
    fn count_isolated(&mut self, members: usize) {
        for fault in BTreeSet::from_iter(self.owners.values()) {
            let mut cuts = self.cuts.clone();
            cuts.retain(|number, _| self.owners[number] == *fault);
            let mut isolated = cut_off(members, &cuts);
            isolated.retain(|member| self.cut_off.get(member) == Some(&true));
            self.isolated.entry(*fault).or_default().extend(isolated);
        }
    }
}

/// Members whose links to and from all other members are cut. At most half of the members, rounded up, are returned: to
/// separate two members, one command is enough.
fn cut_off(members: usize, cuts: &BTreeMap<u32, LinkRule>) -> Vec<usize> {
    // A single member has no peers, so it would count as cut off all the time.
    if cuts.is_empty() {
        return Vec::new();
    }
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
        assert!(cut_off(1, &[].into()).is_empty());
        assert!(cut_off(3, &[(0, out)].into()).is_empty());
        assert_eq!(cut_off(2, &[(0, rule(&[0], &[1])), (1, rule(&[1], &[0]))].into()), [0]);
    }
}
