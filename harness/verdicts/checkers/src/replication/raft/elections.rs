//! Terms, votes and leaders.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_history::{Fact, FactRecord, NodeIndex};

use super::violation::Property;

/// A leader, and the end of its log at its election.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leader {
    pub node: NodeIndex,
    pub last_index: u64,
    pub last_term: u64,
    pub ns: u64,
}

/// The votes, the leaders of all terms, and the commits of each term.
#[derive(Debug, Default)]
pub(super) struct Elections {
    /// By voter and term: the candidate and the time of the first vote.
    votes: FxHashMap<(NodeIndex, u64), (NodeIndex, u64)>,
    leaders: BTreeMap<u64, Leader>,
    /// Each term with a known commit, and the highest index committed in it.
    committed: Vec<(u64, u64)>,
}

impl Elections {
    /// The number of terms that had a leader.
    pub fn count(&self) -> u64 {
        self.leaders.len() as u64
    }

    /// Records a vote. Returns a violation if it is the node's second one in a term.
    pub fn vote(
        &mut self,
        node: NodeIndex,
        term: u64,
        candidate: NodeIndex,
        ns: u64,
    ) -> Option<Property> {
        let (first, _) = *self.votes.entry((node, term)).or_insert((candidate, ns));
        (first != candidate).then_some(Property::TwoVotes {
            node,
            term,
            candidates: [first, candidate],
        })
    }

    /// Records the election of a leader. Returns a violation if another node was elected in the same term.
    pub fn elect(&mut self, term: u64, leader: Leader) -> Option<Property> {
        let node = leader.node;
        let first = *self.leaders.entry(term).or_insert(leader);
        (first.node != node)
            .then_some(Property::ElectionSafety { leaders: [first.node, node], term })
    }

    /// The fact of a node's first vote in a term.
    pub fn first_vote(&self, node: NodeIndex, term: u64) -> Option<FactRecord> {
        let (candidate, ns) = *self.votes.get(&(node, term))?;
        Some(FactRecord { ns, node, fact: Fact::Voted { term, candidate } })
    }

    /// The fact of the first election in a term.
    pub fn election(&self, term: u64) -> Option<FactRecord> {
        let Leader { node, ns, .. } = *self.leaders.get(&term)?;
        Some(FactRecord { ns, node, fact: Fact::Role { role: "leader".into(), epoch: term } })
    }

    /// Records that all entries up to `index` are committed in `term`. Returns whether this is new.
    pub fn commit(&mut self, term: u64, index: u64) -> bool {
        let Some((_, known)) = self.committed.iter_mut().rev().find(|(known, _)| *known == term)
        else {
            self.committed.push((term, index));
            return true;
        };
        let news = *known < index;
        *known = index.max(*known);
        news
    }

    /// The highest index committed before a term, and the term of that commit.
    pub(crate) fn committed_before(&self, term: u64) -> Option<(u64, u64)> {
        let before =
            self.committed.iter().copied().filter(|(committed_in, _)| *committed_in < term);
        before.max_by_key(|(term, index)| (*index, *term))
    }

    /// The leaders of later terms.
    pub(crate) fn leaders_after(&self, term: u64) -> impl Iterator<Item = (u64, Leader)> {
        let later = self.leaders.range(term.saturating_add(1)..);
        later.map(|(term, leader)| (*term, *leader))
    }
}
