//! Violations of the properties of Raft, and their explanations.

use wrack_history::duration::seconds;
use wrack_history::{Anomaly, FactRecord, NodeIndex, SmolStr};

use crate::explanation::Wording;
use crate::support::words::node;

/// A violated property, with the nodes, terms and indices that prove it.
#[derive(Clone, Debug)]
pub(super) enum Property {
    TwoVotes {
        node: NodeIndex,
        term: u64,
        candidates: [NodeIndex; 2],
    },
    ElectionSafety {
        leaders: [NodeIndex; 2],
        term: u64,
    },
    LeaderAppendOnly {
        node: NodeIndex,
        term: u64,
        index: u64,
    },
    LogMatching {
        nodes: [NodeIndex; 2],
        index: u64,
        term: u64,
        /// Whether the entries themselves differ, and not only earlier ones.
        entry_itself: bool,
    },
    LeaderCompleteness {
        leader: NodeIndex,
        term: u64,
        index: u64,
        committed_in: u64,
        committer: NodeIndex,
    },
    CommittedTwice {
        nodes: [NodeIndex; 2],
        index: u64,
    },
    CommittedRemoved {
        node: NodeIndex,
        index: u64,
        committer: NodeIndex,
    },
    OldTermCommitted {
        leader: NodeIndex,
        term: u64,
        index: u64,
        /// The term of the entry.
        of_term: u64,
    },
    /// Both nodes could be elected, by majorities that share no node.
    TwoMajorities {
        nodes: [NodeIndex; 2],
    },
    /// The first leader relies on its lease, although the second one was elected later.
    LeaseOutlived {
        leaders: [NodeIndex; 2],
        terms: [u64; 2],
    },
    StateMachineSafety {
        nodes: [NodeIndex; 2],
        index: u64,
        /// Whether snapshots of the state differ, and not entries.
        states: bool,
    },
}

/// A violation, the fact that revealed it, and the earlier fact that it contradicts.
#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub property: Property,
    pub record: FactRecord,
    pub contradicted: Option<FactRecord>,
}

impl Property {
    /// The name of the property, and the section of the paper that defines it.
    pub fn section(&self) -> &'static str {
        match self {
            Self::TwoVotes { .. } => "one vote per term (§5.2)",
            Self::ElectionSafety { .. } => "election safety (Figure 3, §5.2)",
            Self::LeaderAppendOnly { .. } => "leader append-only (Figure 3, §5.3)",
            Self::LogMatching { .. } => "log matching (Figure 3, §5.3)",
            Self::LeaderCompleteness { .. } => "leader completeness (Figure 3, §5.4)",
            Self::CommittedTwice { .. } => "one committed entry per index (§5.4.3)",
            Self::CommittedRemoved { .. } => "committed entries stay in the log (§5.3)",
            Self::OldTermCommitted { .. } => {
                "a leader commits only entries from its own term (§5.4.2)"
            }
            Self::TwoMajorities { .. } => "overlap of majorities (thesis §4.1)",
            Self::LeaseOutlived { .. } => "exclusive lease (thesis §6.4.1)",
            Self::StateMachineSafety { .. } => "state machine safety (Figure 3, §5.4.3)",
        }
    }

    /// Whether nothing may follow from the violation.
    pub(crate) fn can_be_harmless(&self) -> bool {
        matches!(self, Self::TwoMajorities { .. } | Self::LeaseOutlived { .. })
    }

    fn nodes(&self) -> Vec<NodeIndex> {
        match *self {
            Self::TwoVotes { node, .. }
            | Self::LeaderAppendOnly { node, .. }
            | Self::OldTermCommitted { leader: node, .. } => vec![node],
            Self::LeaderCompleteness { leader: node, committer, .. }
            | Self::CommittedRemoved { node, committer, .. } => vec![node, committer],
            Self::ElectionSafety { leaders: nodes, .. }
            | Self::LeaseOutlived { leaders: nodes, .. }
            | Self::TwoMajorities { nodes }
            | Self::LogMatching { nodes, .. }
            | Self::CommittedTwice { nodes, .. }
            | Self::StateMachineSafety { nodes, .. } => nodes.to_vec(),
        }
    }

    fn words(&self, names: &[SmolStr]) -> Wording {
        let name = |index: NodeIndex| node(names, index);
        match *self {
            Self::TwoVotes { node, term, candidates: [first, second] } => Wording::new(
                "Double vote",
                format!(
                    "{} voted for both {} and {} in term {term}",
                    name(node),
                    name(first),
                    name(second)
                ),
            ),
            Self::ElectionSafety { leaders: [first, second], term } => Wording::new(
                "Two leaders",
                format!("{} and {} were both elected in term {term}", name(first), name(second)),
            ),
            Self::LeaderAppendOnly { node, term, index } => Wording::new(
                "Leader rewrote its log",
                format!(
                    "{} truncated its own log at index {index} while leading term {term}",
                    name(node)
                ),
            ),
            Self::LogMatching { nodes: [first, second], index, term, entry_itself } => {
                let what = match entry_itself {
                    true => "have different entries",
                    false => "have logs that differ before the same entry",
                };
                let (first, second) = (name(first), name(second));
                Wording::new(
                    "Logs diverged",
                    format!("{first} and {second} {what} at index {index} of term {term}"),
                )
            }
            Self::LeaderCompleteness { leader, term, index, committed_in, committer } => {
                Wording::new(
                    "Leader missing a committed entry",
                    format!(
                        "{} won term {term} without entry {index}, which {} had committed in term \
                     {committed_in}",
                        name(leader),
                        name(committer)
                    ),
                )
            }
            Self::CommittedTwice { nodes: [first, second], index } => Wording::new(
                "Conflicting commits",
                format!(
                    "{} and {} committed different entries at or before index {index}",
                    name(first),
                    name(second)
                ),
            ),
            Self::CommittedRemoved { node, index, committer } => Wording::new(
                "Committed entry removed",
                format!(
                    "{} dropped entry {index} from its log after {} had committed it",
                    name(node),
                    name(committer)
                ),
            ),
            Self::OldTermCommitted { leader, term, index, of_term } => Wording::new(
                "Unsafe commit",
                format!(
                    "leader {} committed entry {index} from the older term {of_term} before \
                     committing any entry from its own term {term}",
                    name(leader)
                ),
            ),
            Self::TwoMajorities { nodes: [first, second] } => Wording::new(
                "Disjoint majorities",
                format!(
                    "{} and {} had member lists so different that both could have been elected",
                    name(first),
                    name(second)
                ),
            ),
            Self::LeaseOutlived { leaders: [first, second], terms: [term, later] } => Wording::new(
                "Stale lease",
                format!(
                    "{} served a read under its lease from term {term} after {} had been \
                     elected in term {later}",
                    name(first),
                    name(second)
                ),
            ),
            Self::StateMachineSafety { nodes: [first, second], index, states } => {
                let what = match states {
                    true => "have different snapshots of the state",
                    false => "applied different entries",
                };
                Wording::new(
                    "State machines diverged",
                    format!("{} and {} {what} at index {index}", name(first), name(second)),
                )
            }
        }
    }
}

impl Violation {
    /// The anomaly, with the names of the nodes.
    pub fn anomaly(&self, names: &[SmolStr]) -> Anomaly {
        let (words, section) = (self.property.words(names), self.property.section());
        let mut nodes = self.property.nodes();
        nodes.dedup();
        let at = seconds(self.record.ns);
        let explanation =
            words.with_proof(format!("at {at}, this broke a rule of Raft: {section}"));
        Anomaly { at_ns: Some(self.record.ns), nodes, ..explanation.into() }
    }
}
