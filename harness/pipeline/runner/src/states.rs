//! States of a cluster, coarse enough that different runs reach the same ones.
//!
//! A state is what is known of each node: whether it is up, its role, and how its epoch and the end
//! of its log compare with those of the others. Which node is which does not matter. A search
//! continues from rare states, because what follows them has hardly been tried.

use std::collections::BTreeSet;

use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_sim::chance::Digest;

/// The first time that a run reached a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(from = "(u32, u64)", into = "(u32, u64)")]
pub struct Moment {
    /// A digest of the state.
    pub state: u32,
    /// Virtual time in microseconds.
    pub us: u64,
}

impl From<(u32, u64)> for Moment {
    fn from((state, us): (u32, u64)) -> Self {
        Self { state, us }
    }
}

impl From<Moment> for (u32, u64) {
    fn from(moment: Moment) -> Self {
        (moment.state, moment.us)
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Condition {
    #[default]
    Up,
    Down,
    Paused,
}

#[derive(Clone, Default)]
struct Node {
    condition: Condition,
    role: SmolStr,
    epoch: u64,
    /// Term and index of the last entry of its log.
    last: (u64, u64),
    /// Transactions that it has prepared and not settled.
    in_doubt: BTreeSet<u64>,
}

/// Observes the facts of a run, and notes each state when it is first reached.
pub(crate) struct States {
    nodes: Vec<Node>,
    known: BTreeSet<u32>,
    pub moments: Vec<Moment>,
}

impl States {
    /// For a cluster of this many nodes.
    pub fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![Node::default(); nodes],
            known: BTreeSet::default(),
            moments: Vec::new(),
        }
    }

    pub fn observe(&mut self, record: &FactRecord) {
        let Some(node) = self.nodes.get_mut(usize::from(record.node)) else { return };
        match &record.fact {
            // The log is on disk, so its end is still known.
            Fact::Booted { .. } => *node = Node { last: node.last, ..Node::default() },
            Fact::Crashed => {
                *node = Node { last: node.last, condition: Condition::Down, ..Node::default() };
            }
            Fact::Paused => node.condition = Condition::Paused,
            Fact::Resumed => node.condition = Condition::Up,
            Fact::Role { role, epoch } => (node.role, node.epoch) = (role.clone(), *epoch),
            Fact::Appended { index, term, .. } => {
                let before = std::mem::replace(&mut node.last, (*term, *index));
                if before.0 == *term {
                    return;
                }
            }
            Fact::Truncated { from } => node.last.1 = from.saturating_sub(1),
            Fact::Accepted { epoch, .. } => {
                let before = std::mem::replace(&mut node.last, (*epoch, 0));
                if before.0 == *epoch {
                    return;
                }
            }
            Fact::Prepared { transaction, .. } => drop(node.in_doubt.insert(*transaction)),
            Fact::Settled { transaction, .. } => drop(node.in_doubt.remove(transaction)),
            Fact::Sometimes { name } => {
                let state = Digest::of(&(name, self.state()));
                return self.note(state, record.ns);
            }
            _ => return,
        }
        let state = self.state();
        self.note(state, record.ns);
    }

    fn note(&mut self, state: u64, ns: u64) {
        let state = state as u32;
        if self.known.insert(state) {
            self.moments.push(Moment { state, us: ns / 1_000 });
        }
    }

    fn state(&self) -> u64 {
        /// Larger differences are not distinguished.
        const RANKS: usize = 3;
        /// A log that is behind by more entries than this is noticeably behind.
        const BEHIND: u64 = 3;
        let higher = |all: &[u64], one: u64| {
            let mut higher: Vec<u64> = all.iter().copied().filter(|other| *other > one).collect();
            higher.sort_unstable();
            higher.dedup();
            higher.len().min(RANKS)
        };
        let epochs: Vec<u64> = self.nodes.iter().map(|node| node.epoch).collect();
        let terms: Vec<u64> = self.nodes.iter().map(|node| node.last.0).collect();
        let mut nodes: Vec<_> = self
            .nodes
            .iter()
            .map(|node| {
                let of_term = self.nodes.iter().filter(|other| other.last.0 == node.last.0);
                let longest = of_term.map(|other| other.last.1).max().unwrap_or(0);
                let is_behind = longest > node.last.1 + BEHIND;
                let ranks = (higher(&epochs, node.epoch), higher(&terms, node.last.0));
                (node.condition, &node.role, ranks, is_behind, node.in_doubt.len().min(2))
            })
            .collect();
        nodes.sort_unstable();
        Digest::of(&nodes)
    }
}
