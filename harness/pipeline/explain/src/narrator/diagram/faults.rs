//! The faults of a cause. A crash or a pause is drawn on the lane of its node, and any other fault across all lanes.

use wrack_history::diagram::{Lane, Row, Shape, Tone};
use wrack_history::fault::ResolvedFault;
use wrack_history::{Fact, FactRecord, FaultKind, NodeIndex};
use wrack_plain_text::diagram::{self, Priority, Stage};
use wrack_plain_text::text;

use super::Builder;
use crate::narrator::observed::NOTICED_NS;

impl<'a> Builder<'a> {
    /// Adds the fault with this number, from 1.
    pub(super) fn add_fault(&mut self, number: u32) {
        let run = self.timeline.run;
        let stops = self.stops_by(&run.faults[number as usize - 1]);
        // Wrack notices the end of a real program a little after it has stopped the program.
        let noticed_ns = if self.timeline.is_observed() { NOTICED_NS } else { 0 };
        let is_drawn = |stop: &&FactRecord| {
            let shape = Shape::Note(Lane::Node(stop.node));
            self.draft.rows().any(|row| {
                row.tone == Tone::Fault
                    && row.shape == shape
                    && row.ns.abs_diff(stop.ns) <= noticed_ns
            })
        };
        if stops.iter().any(is_drawn) {
            return;
        }
        // A failpoint can stop many nodes. The stop that matters interrupts the work that the diagram shows.
        let interrupts = |stop: &&FactRecord| {
            let lane = Lane::Node(stop.node);
            self.draft.rows().any(|row| row.ns <= stop.ns && row.shape.lanes().contains(&lane))
        };
        match stops.into_iter().filter(|stop| stop.ns <= self.at_ns).find(interrupts) {
            Some(stop) => self.add_stop(stop, self.fact_label(stop)),
            None => diagram::add_fault(&mut self.draft, run, number),
        }
    }

    /// Adds what a fault did to a node, in the words of the cause.
    pub(super) fn add_fault_effect(&mut self, ns: u64, node: NodeIndex, label: &str) {
        let mut facts = self.facts(ns, ns).iter();
        if let Some(stop) = facts.find(|record| record.node == node && is_stop(record)) {
            return self.add_stop(stop, label.into());
        }
        // A partition has its own row, which says more.
        let mut faults = self.timeline.run.faults.iter();
        if !faults.any(|fault| fault.kind == FaultKind::Partition && fault.injected_ns == Some(ns))
        {
            let row = Row::note(ns, node, label).with_tone(Tone::Fault);
            self.draft.add_distinct(Priority::High, Stage::Start, row);
        }
    }

    /// Adds a crash or a pause, and how the node came back.
    fn add_stop(&mut self, stop: &FactRecord, mut label: String) {
        if label == self.fact_label(stop)
            && let Some(failpoint) = self.failpoint(stop)
        {
            label += &format!(" at `{}`", text::label(failpoint));
        }
        let row = Row::note(stop.ns, stop.node, label).with_tone(Tone::Fault);
        self.draft.add_distinct(Priority::High, Stage::Stop, row);
        let back = self.facts(stop.ns + 1, self.at_ns).iter().find(|record| {
            record.node == stop.node && matches!(record.fact, Fact::Booted { .. } | Fact::Resumed)
        });
        let Some(back) = back else { return };
        let priority = if back.fact == Fact::Resumed { Priority::Medium } else { Priority::Low };
        let row = Row::note(back.ns, back.node, self.fact_label(back)).with_tone(Tone::Fault);
        self.draft.add(priority, Stage::Start, row);
    }

    /// The crashes and pauses of a fault that stops one node at a time.
    fn stops_by(&self, fault: &ResolvedFault) -> Vec<&'a FactRecord> {
        let Some(from_ns) = fault.injected_ns else { return Vec::new() };
        let to_ns = match FaultKind::from_name(&fault.kind) {
            Some(FaultKind::Failpoint) => fault.healed_ns.unwrap_or(u64::MAX),
            Some(FaultKind::Crash | FaultKind::Pause | FaultKind::PowerFailure)
                if fault.nodes.len() == 1 =>
            {
                from_ns + NOTICED_NS
            }
            _ => return Vec::new(),
        };
        let is_by_fault = |stop: &&FactRecord| {
            if fault.kind != FaultKind::Failpoint {
                return self.timeline.run.nodes.get(usize::from(stop.node)) == fault.nodes.first();
            }
            // Only the trace of a design names failpoints.
            self.timeline.trace.failpoints.is_empty()
                || self.failpoint(stop) == fault.settings.choice("point").as_deref()
        };
        let facts = self.facts(from_ns.saturating_sub(NOTICED_NS), to_ns).iter();
        facts.filter(|record| is_stop(record)).filter(is_by_fault).collect()
    }

    fn failpoint(&self, stop: &FactRecord) -> Option<&'a str> {
        Some(self.timeline.failpoint(stop.node, stop.ns)?.as_str())
    }
}

fn is_stop(record: &FactRecord) -> bool {
    matches!(record.fact, Fact::Crashed | Fact::Paused)
}
