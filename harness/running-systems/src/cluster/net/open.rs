//! The network of this machine. If a partition separates a member from all others, a configured command isolates it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, RuleId};

use super::Hosting;
use crate::cluster::members::command;
use crate::context::SystemContext;

#[derive(Default)]
pub(crate) struct Open(Mutex<Rules>);

#[derive(Default)]
struct Rules {
    next: u32,
    cuts: BTreeMap<u32, LinkRule>,
    cut_off: Vec<usize>,
}

impl Open {
    fn lock(&self) -> MutexGuard<'_, Rules> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Hosting for Open {
    fn add_rule(&self, _: FaultHandle, rule: LinkRule) -> RuleId {
        let mut rules = self.lock();
        let number = rules.next;
        rules.next += 1;
        if rule.action == LinkAction::Cut {
            rules.cuts.insert(number, rule);
        }
        RuleId::new(number)
    }

    /// The command decides that for itself.
    fn refuse(&self, _: RuleId) {}

    fn remove_rule(&self, rule: RuleId) {
        self.lock().cuts.remove(&rule.number());
    }

    /// The effect of a command cannot be measured.
    fn touched(&self, _: FaultHandle) -> u64 {
        1
    }

    /// Runs the command `heal` for each member that is no longer isolated, and `inject` for each newly isolated one.
    fn attend(&self, context: &SystemContext) -> Vec<String> {
        let mut rules = self.lock();
        let now = cut_off(context.names.len(), &rules.cuts);
        let before = std::mem::replace(&mut rules.cut_off, now.clone());
        let healed = before.iter().filter(|member| !now.contains(member)).map(|one| (*one, false));
        let cut = now.iter().filter(|member| !before.contains(member)).map(|one| (*one, true));
        let run = |(member, is_injected)| command(context, member, "partition", is_injected).err();
        healed.chain(cut).filter_map(run).collect()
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
