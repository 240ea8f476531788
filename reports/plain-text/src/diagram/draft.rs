//! Collects the candidate rows of a diagram, and picks as many as a reader can take in.

use std::collections::BTreeSet;

use wrack_history::diagram::{Lane, Row, Tone};
use wrack_history::sort::OrderBy;

use crate::text;

const ROWS_MAX: usize = 12;
/// Rows of low priority only fill a diagram up to this length.
const FILLED_ROWS: usize = 8;
const LANES_MAX: usize = 7;
/// Only the steps of the cause may add lanes beyond this number.
const USUAL_LANES_MAX: usize = 6;
const LABEL_CHARS_MAX: usize = 140;

/// How much a diagram needs a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// The violation, and what it contradicts.
    Essential,
    /// The steps of the cause, and its faults.
    High,
    /// The messages that connect those steps.
    Medium,
    /// Context, which never adds a lane.
    Low,
}

/// The order of rows with the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The fault with this number begins or ends.
    Fault(u32),
    /// A node restarts or resumes.
    Start,
    /// A delayed message arrives.
    Arrival,
    /// A node changes its state.
    State,
    /// A node sends a message.
    Send,
    /// The event with this index in the history.
    Recorded(u64),
    /// A node crashes or is paused.
    Stop,
    /// A conclusion from the other rows.
    Last,
}

struct Candidate {
    priority: Priority,
    stage: Stage,
    row: Row,
}

/// The rows that a diagram could have.
#[derive(Default)]
pub struct Draft {
    candidates: Vec<Candidate>,
}

impl Draft {
    /// Adds a row. If the draft already has that event, it keeps its label unless the new row is the violation.
    pub fn add(&mut self, priority: Priority, stage: Stage, row: Row) {
        let is_same = |known: &&mut Candidate| {
            known.stage == stage && known.row.ns == row.ns && known.row.shape == row.shape
        };
        let same = self.candidates.iter_mut().filter(is_same);
        let Some(known) = same.max_by_key(|known| (known.row.label == row.label, known.row.tone))
        else {
            return self.add_distinct(priority, stage, row);
        };
        known.priority = known.priority.min(priority);
        if row.tone == Tone::Violation {
            known.row = row;
        }
    }

    /// Adds a row even if its node does something else at the same instant.
    pub fn add_distinct(&mut self, priority: Priority, stage: Stage, row: Row) {
        if !self.candidates.iter().any(|known| known.stage == stage && known.row == row) {
            self.candidates.push(Candidate { priority, stage, row });
        }
    }

    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        self.candidates.iter().map(|candidate| &candidate.row)
    }

    /// Whether a row is marked as the violation.
    pub(crate) fn has_violation(&self) -> bool {
        self.rows().any(|row| row.tone == Tone::Violation)
    }

    /// The rows that fit, in order of time. Among rows of one priority, those that were added first win.
    pub fn finish(self) -> Vec<Row> {
        let mut ranked = Vec::from_iter(self.candidates.into_iter().enumerate());
        ranked.order_by(|(_, next)| (next.row.tone != Tone::Violation, next.priority));
        let mut lanes = BTreeSet::<Lane>::new();
        let mut picked = Vec::new();
        for (index, Candidate { priority, stage, mut row }) in ranked {
            let new_lanes = row.shape.lanes().iter().filter(|lane| !lanes.contains(lane)).count();
            let (rows_max, lanes_max) = match priority {
                Priority::Essential | Priority::High => (ROWS_MAX, LANES_MAX),
                Priority::Medium => (ROWS_MAX, USUAL_LANES_MAX),
                Priority::Low => (FILLED_ROWS, 0),
            };
            let fits =
                picked.len() < rows_max && (new_lanes == 0 || lanes.len() + new_lanes <= lanes_max);
            if fits {
                lanes.extend(row.shape.lanes());
                row.label = text::clip(&row.label, LABEL_CHARS_MAX);
                picked.push(((row.ns, stage, row.tone == Tone::Violation, index), row));
            }
        }
        picked.order_by(|(order, _)| *order);
        picked.into_iter().map(|(_, row)| row).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowded_diagram_is_bounded_and_keeps_its_violation() {
        let mut draft = Draft::default();
        for ns in 0..100 {
            draft.add(Priority::Essential, Stage::State, Row::note(ns, ns as u16 % 10, "votes"));
        }
        let violation = Row::note(100, 11, "votes again").violating("expected one vote".into());
        draft.add(Priority::Essential, Stage::State, violation.clone());
        let rows = draft.finish();
        let lanes = BTreeSet::from_iter(rows.iter().flat_map(|row| row.shape.lanes()));
        assert_eq!((rows.len(), lanes.len()), (ROWS_MAX, LANES_MAX));
        assert_eq!(rows.last(), Some(&violation));
    }
}
