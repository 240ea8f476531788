//! The sequence diagram of a cause. It reads typed events only, and knows no design or program.
//!
//! Each source proposes rows, and the [`Draft`] picks the most important ones:
//!
//! | source | rows |
//! |---|---|
//! | the anchors of the cause | its steps, including the mistake |
//! | `routes` | the way of the operations through the nodes, with retries and lost responses |
//! | `witness` | the fact that violates the guarantee, and the earlier fact that it contradicts |
//! | `faults` | the faults that the cause names |
//! | `wrack_plain_text::diagram` | requests and responses |

mod arrows;
mod faults;
mod routes;
mod witness;

use wrack_history::diagram::{Diagram, Lane, Row, Shape, Tone};
use wrack_history::picture::{Anchor, AnchorKind, Cause, Message};
use wrack_history::{Anomaly, FactRecord, Operation};
use wrack_plain_text::diagram::{self, Draft, Priority, Stage, operations};
use wrack_plain_text::text;

use super::{Timeline, time_of};
use crate::slice::Flow;

struct Builder<'a> {
    flow: &'a Flow<'a>,
    timeline: &'a Timeline<'a>,
    anomaly: &'a Anomaly,
    /// When the anomaly became visible.
    at_ns: u64,
    /// The operations that the diagram follows.
    followed: Vec<&'a Operation>,
    draft: Draft,
}

/// Draws the cause of an anomaly.
pub(super) fn draw(flow: &Flow<'_>, anomaly: &Anomaly, cause: &Cause) -> Diagram {
    let timeline = flow.timeline;
    let run = timeline.run;
    let anchors = Vec::from_iter(cause.account.steps.iter().flat_map(|step| &step.anchors));
    let mut builder = Builder {
        flow,
        timeline,
        anomaly,
        at_ns: time_of(run, anomaly),
        followed: operations::shown(run, anomaly),
        draft: Draft::default(),
    };
    for anchor in &anchors {
        builder.add_anchor(anchor);
    }
    // A dependency cycle is about what the transactions read and wrote, whichever way they took.
    if anomaly.counterexample.as_ref().is_none_or(|proof| proof.cycle.is_empty()) {
        if operations::violating(run, anomaly).is_none() {
            builder.add_witness();
        }
        builder.add_trail();
    }
    operations::add(&mut builder.draft, run, anomaly, |operation| {
        routes::exchange(flow, operation)
    });
    diagram::add_missing_violation(&mut builder.draft, run, anomaly);
    for number in &cause.faults {
        builder.add_fault(*number);
    }
    builder.add_takeovers();
    let rows = builder.draft.finish();
    Diagram { messages: named_messages(timeline, &anchors, &rows), rows }
}

/// The messages of the anchors, whether or not they fit into the diagram, and the messages of its arrows.
fn named_messages(timeline: &Timeline<'_>, anchors: &[&Anchor], rows: &[Row]) -> Vec<Message> {
    let anchored = anchors.iter().filter_map(|anchor| match anchor.kind {
        AnchorKind::Message { to, .. } => Some((anchor.node, to, anchor.ns)),
        _ => None,
    });
    let drawn = rows.iter().filter_map(|row| match row.shape {
        Shape::Arrow { from: Lane::Node(from), to: Lane::Node(to), .. } => Some((from, to, row.ns)),
        _ => None,
    });
    let events =
        anchored.chain(drawn).flat_map(|(from, to, ns)| arrows::between(timeline, from, to, ns));
    super::messages::numbered(timeline, &events.map(|event| event.detail).collect())
}

impl<'a> Builder<'a> {
    fn add_anchor(&mut self, anchor: &Anchor) {
        let note = Row::note(anchor.ns, anchor.node, &anchor.label);
        match anchor.kind {
            AnchorKind::Message { to, arrived_ns } => {
                let arrow = arrows::Arrow { from: anchor.node, to, sent_ns: anchor.ns, arrived_ns };
                self.add_labelled_arrow(Priority::High, arrow, anchor.label.clone());
            }
            _ if anchor.label.is_empty() => {}
            AnchorKind::State | AnchorKind::Answer { .. } => {
                self.draft.add_distinct(Priority::High, Stage::State, note)
            }
            AnchorKind::Mistake => {
                let note = note.with_tone(Tone::Mistake);
                self.draft.add_distinct(Priority::Essential, Stage::State, note);
            }
            AnchorKind::Fault => self.add_fault_effect(anchor.ns, anchor.node, &anchor.label),
        }
    }

    /// Adds the last election or promotion of each node of the diagram, if it lies between the other rows.
    fn add_takeovers(&mut self) {
        let first_ns = self.draft.rows().map(|row| row.ns).min().unwrap_or(0);
        let mut lanes = Vec::from_iter(self.draft.rows().flat_map(|row| row.shape.lanes()));
        for role in self.timeline.takeovers(first_ns + 1..=self.at_ns).rev() {
            if lanes.contains(&Lane::Node(role.node)) {
                lanes.retain(|lane| *lane != Lane::Node(role.node));
                let label = format!("becomes {}", text::label(role.name));
                self.draft.add(
                    Priority::Medium,
                    Stage::State,
                    Row::note(role.since_ns, role.node, label),
                );
            }
        }
    }

    /// The facts between two times, including both.
    fn facts(&self, from_ns: u64, to_ns: u64) -> &'a [FactRecord] {
        let facts = self.timeline.facts;
        let earlier = &facts[..facts.partition_point(|record| record.ns <= to_ns)];
        &earlier[earlier.partition_point(|record| record.ns < from_ns)..]
    }
}
