//! Changes of the members, one server at a time (thesis chapter 4).
//!
//! A configuration is an entry of the log. A node uses it as soon as it has the entry, committed or not. If
//! two configurations differ by one server, any two of their majorities share a node, so that no two
//! leaders can be elected. For this a leader must not begin a change before
//!
//! - the last one is committed (thesis §4.1), and
//! - an entry of its own term is committed. This rule is missing in the thesis: without it, a leader of
//!   an older term may have another change that differs from this one by two servers.
//!   Source: Ongaro, "bug in single-server membership changes", raft-dev, 10 July 2015.
//!
//! The leader decides about changes by itself. At the interval `reconfigure_every` it removes a member that
//! has not answered since the last check, or else adds a node that is not a member. It never removes
//! itself. A new member counts at once, without the catch-up rounds of thesis §4.2.1. A removed member is
//! not notified (thesis §4.2.3: no node votes for it).

use std::sync::Arc;

use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Cx, NodeId};

use super::info::Variant;
use super::message::{Content, Entry};
use super::{Raft, Role, Timer};

/// The members of a configuration, in order.
pub type Members = Arc<[NodeId]>;

/// The configurations of a log: the initial one, and each change by an entry.
#[derive(Debug)]
pub struct Membership {
    /// Each with the index of its entry, in rising order; never empty.
    changes: Vec<(u64, Members)>,
}

impl Membership {
    /// The membership of a log that begins after `index` with these members.
    pub fn new(index: u64, members: Members) -> Self {
        Self { changes: vec![(index, members)] }
    }

    /// The configuration in use, which is the last one, committed or not.
    pub fn current(&self) -> &Members {
        &self.changes.last().expect("a log begins with a configuration").1
    }

    /// The index of its entry.
    fn index(&self) -> u64 {
        self.changes.last().expect("a log begins with a configuration").0
    }

    /// The configuration at an index, which must not be before the log.
    pub fn at(&self, index: u64) -> &Members {
        let known = self.changes.partition_point(|(changed, _)| *changed <= index);
        &self.changes[known.saturating_sub(1)].1
    }

    /// Adds a configuration, whose entry is at `index`.
    pub fn change(&mut self, index: u64, members: Members) {
        self.changes.push((index, members));
    }

    /// Removes the configurations from `index` on, because the log was truncated there.
    pub fn truncate(&mut self, index: u64) {
        while self.changes.len() > 1 && self.index() >= index {
            self.changes.pop();
        }
    }

    /// Removes configurations that a snapshot up to `index` replaces.
    pub fn compact(&mut self, index: u64) {
        let known = self.changes.partition_point(|(changed, _)| *changed <= index);
        self.changes.drain(..known.saturating_sub(1));
    }
}

impl Raft {
    /// Updates the majority and the followers after a possible change of the members.
    pub(super) fn count_members(&mut self, cx: &mut Cx<'_, Self>) {
        let members = self.membership.current();
        self.majority = members.len() / 2 + 1;
        self.is_member = members.contains(&self.id);
        if let Role::Leader { progress } = &mut self.role {
            for follower in progress {
                follower.member = members.contains(&follower.peer);
            }
        }
        if self.rules.reconfigure_every > 0 || self.rules.members > 0 {
            let members = members.iter().map(|member| Value::Integer(member.0.into()));
            let value = Value::list(members);
            cx.note(Fact::Custom { name: SmolStr::new_static("members"), value });
        }
    }

    /// Checks which members answer, and changes the configuration if necessary.
    pub(super) fn reconfigure(&mut self, cx: &mut Cx<'_, Self>) {
        cx.arm(Timer::Reconfigure, self.rules.reconfigure_every);
        let wanted = self.wanted_members();
        let Role::Leader { progress } = &mut self.role else {
            return;
        };
        progress.iter_mut().for_each(|follower| follower.alive = false);
        if let Some(members) = wanted
            && self.may_reconfigure()
        {
            cx.sometimes("the members change");
            let entry = Entry { term: self.hard.term, content: Content::Members(members) };
            self.append_as_leader(entry, cx);
        }
    }

    /// Whether a change may begin.
    fn may_reconfigure(&self) -> bool {
        let last_is_committed = self.membership.index() <= self.commit;
        let own_term_is_committed = self.log.term(self.commit) == Some(self.hard.term);
        last_is_committed
            && (own_term_is_committed || self.rules.variant == Variant::ReconfigureBeforeCommit)
    }

    /// The members without the first one that does not answer or, if all answer, with another node.
    fn wanted_members(&self) -> Option<Members> {
        let Role::Leader { progress } = &self.role else {
            return None;
        };
        let members = self.membership.current();
        let silent = progress.iter().find(|follower| follower.member && !follower.alive);
        if let Some(silent) = silent {
            let rest = members.iter().copied().filter(|member| *member != silent.peer);
            return (members.len() > 2).then(|| rest.collect());
        }
        let spare = progress.iter().find(|follower| !follower.member)?;
        let mut more: Vec<NodeId> = members.to_vec();
        more.push(spare.peer);
        more.sort_unstable();
        Some(more.into())
    }
}
