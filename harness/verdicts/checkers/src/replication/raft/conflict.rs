//! Finds the earlier fact that a violation contradicts. The checker stores facts in a compact form, so it is rebuilt here.

use wrack_history::{Fact, FactRecord};

use super::entries::Known;
use super::violation::{Property, Violation};
use super::{Committed, Digested, Raft};

impl Raft {
    /// The violation of a property by the current fact.
    #[cold]
    pub(super) fn violation(&self, property: Property, record: &FactRecord) -> Violation {
        let contradicted = self.contradicted(&property, record);
        Violation { property, record: record.clone(), contradicted }
    }

    fn contradicted(&self, property: &Property, record: &FactRecord) -> Option<FactRecord> {
        match *property {
            Property::TwoVotes { node, term, .. } => self.elections.first_vote(node, term),
            Property::LeaderAppendOnly { node, term, .. } => {
                self.elections.election(term).filter(|election| election.node == node)
            }
            // A deposed leader can commit an entry after its successor was elected.
            Property::LeaderCompleteness { term, .. }
                if matches!(record.fact, Fact::Committed { .. }) =>
            {
                self.elections.election(term)
            }
            Property::ElectionSafety { term, .. }
            | Property::LeaseOutlived { terms: [_, term], .. } => self.elections.election(term),
            Property::LogMatching { index, term, .. }
            | Property::OldTermCommitted { index, of_term: term, .. } => {
                let Known { digest, node, ns, .. } = *self.entries.get(index, term)?;
                Some(FactRecord { ns, node, fact: Fact::Appended { index, term, digest } })
            }
            Property::LeaderCompleteness { index, .. }
            | Property::CommittedTwice { index, .. }
            | Property::CommittedRemoved { index, .. } => {
                let Committed { node, term, up_to, ns, .. } = *self.committed.get(index)?;
                Some(FactRecord { ns, node, fact: Fact::Committed { index: up_to, term } })
            }
            Property::TwoMajorities { nodes: [_, rival] } => {
                self.nodes[usize::from(rival)].membership.clone()
            }
            Property::StateMachineSafety { index, states: true, .. } => {
                self.snapshots.get(&index).map(|(_, first)| first.clone())
            }
            Property::StateMachineSafety { index, states: false, .. } => {
                let Digested { digest, node, ns } = (*self.applied.get(index)?)?;
                Some(FactRecord { ns, node, fact: Fact::Applied { index, digest } })
            }
        }
    }
}
