//! Faults that start when a fact is recorded.

use wrack_history::{FactRecord, ScheduledFault, SmolStr, Target, When};
use wrack_sim::{NodeId, World};

use super::Name;
use crate::context::holder;

/// An entry of the schedule that waits for a fact.
pub(super) struct Trigger {
    /// Identifies the entry by its first occurrence.
    pub first: Name,
    pub delay_ns: u64,
    fact: SmolStr,
    by: Option<Target>,
    /// How many more of these facts must occur.
    missing: u32,
}

impl Trigger {
    pub fn of(entry: &ScheduledFault) -> Option<Self> {
        match &entry.when {
            When::At(_) | When::OnCondition { .. } => None,
            When::OnFact { fact, by, nth, delay_ns } => Some(Self {
                first: Name::first_of(entry),
                delay_ns: *delay_ns,
                fact: fact.clone(),
                by: by.clone(),
                missing: (*nth).max(1),
            }),
        }
    }

    /// Counts a fact, and returns whether it triggers the fault.
    pub(crate) fn is_triggered_by(&mut self, record: &FactRecord, world: &dyn World) -> bool {
        if record.fact.is_named(&self.fact) && self.is_by(NodeId(record.node), world) {
            self.missing -= 1;
        }
        self.missing == 0
    }

    fn is_by(&self, node: NodeId, world: &dyn World) -> bool {
        match &self.by {
            None | Some(Target::All) => true,
            Some(Target::Node(name)) => world.names()[node.index()] == *name,
            Some(Target::Role(role)) => holder(world, role) == Some(node),
            // Each fact comes from one node: the reader rejects targets that mean several.
            Some(_) => false,
        }
    }
}
