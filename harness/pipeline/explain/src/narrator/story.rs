//! Stories: the steps that led to an anomaly, and all steps of a small run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use wrack_history::duration::{SECOND, seconds};
use wrack_history::picture::{Cause, Story};
use wrack_history::{Anomaly, Fact, FactRecord, NodeIndex, Operation, Run, SmolStr};
use wrack_plain_text::fact::is_change;
use wrack_plain_text::operation::sentence;
use wrack_plain_text::text::counted;
use wrack_plain_text::{cause, summary};

use super::step::{Step, What};
use super::{SHOWN_MAX, Timeline, named, time_of};

/// The number of steps with which the story of a whole run ends.
pub const STEPS_MAX: usize = 60;
/// A longer story of an anomaly is shown without faults that had no effect, and then without its middle.
const ANOMALY_STEPS_MAX: usize = 40;
/// The time before the first operation that is included.
const BEFORE_NS: u64 = 2 * SECOND;
/// For anomalies without operations, the time before the anomaly that is included.
const BEFORE_ALONE_NS: u64 = 30 * SECOND;
/// The maximum number of messages that carry the operations.
const MESSAGES_MAX: usize = 24;

/// A run as text with one sentence per line: its faults and operations, followed by the anomaly and its cause. Delayed
/// requests are only included if the run has its trace.
pub fn whole(run: &Run, anomaly: &Anomaly) -> String {
    let timeline = Timeline::from_run(run);
    let steps = timeline.steps(|step| {
        matches!(step.what, What::Fault { .. } | What::Invoked(_) | What::Late { .. })
    });
    let line = |step: &Step<'_>| match step.what {
        What::Invoked(operation) => format!("{}  {}", seconds(step.ns), sentence(operation, run)),
        _ => format!("{}  {}.", seconds(step.ns), timeline.tell(*step).text),
    };
    let mut lines = Vec::from_iter(steps.iter().take(STEPS_MAX).map(line));
    if steps.len() > STEPS_MAX {
        lines.push(format!("… and {}.", counted((steps.len() - STEPS_MAX) as u64, "more steps")));
    }
    lines.push(summary::finding(anomaly));
    lines.extend(
        cause::of(run, anomaly).map(|one| format!("Cause: {}", cause::in_lines(&one.account))),
    );
    lines.join("\n")
}

/// The story of an anomaly of the run.
pub(crate) fn of_anomaly(timeline: &Timeline<'_>, anomaly: &Anomaly, causes: &[Cause]) -> Story {
    let place = cause::place(timeline.run, anomaly).expect("it is an anomaly of the run");
    let cause = causes.iter().find(|cause| cause.anomalies.contains(&place));
    let mut steps = leading_to(timeline, anomaly, cause);
    if steps.len() > ANOMALY_STEPS_MAX {
        steps.retain(|step| !matches!(step.what, What::Fault { fault, .. } if fault.effect == 0));
    }
    let (half, left_out) = (ANOMALY_STEPS_MAX / 2, steps.len().saturating_sub(ANOMALY_STEPS_MAX));
    if left_out > 0 {
        steps.drain(half..half + left_out);
    }
    Story {
        anomaly: place,
        steps: steps.into_iter().map(|step| timeline.tell(step)).collect(),
        left_out: left_out as u32,
    }
}

/// The faults and changes of nodes before an anomaly, its operations, and what nodes did with them. The faults that
/// its cause names are included however long ago they ended.
pub(super) fn leading_to<'a>(
    timeline: &Timeline<'a>,
    anomaly: &'a Anomaly,
    cause: Option<&Cause>,
) -> Vec<Step<'a>> {
    let named = Vec::from_iter(named(timeline.run, anomaly).take(SHOWN_MAX));
    let last_ns = time_of(timeline.run, anomaly);
    let invoked_ns = named.iter().map(|one| one.invoke.ns).min();
    let from_ns = match invoked_ns {
        Some(ns) => ns.min(last_ns).saturating_sub(BEFORE_NS),
        None => last_ns.saturating_sub(BEFORE_ALONE_NS),
    };
    let is_its_resource = |one: &FactRecord| match &one.fact {
        Fact::Accepted { resource, .. } => anomaly.key.as_ref() == Some(resource),
        _ => false,
    };
    let mut selection = Selection {
        anomaly,
        named,
        time: from_ns..=last_ns,
        is_of_resource: timeline.facts.iter().any(is_its_resource),
        messages: BTreeSet::new(),
        effects: BTreeSet::new(),
        writers: BTreeMap::new(),
    };
    let is_trigger = |what: What<'_>| match (what, cause) {
        (What::Fault { number, .. }, Some(cause)) => cause.faults.contains(&number),
        _ => false,
    };
    timeline
        .steps(|step| step.ns <= last_ns && (is_trigger(step.what) || selection.takes(step.what)))
}

/// Decides which steps belong to the story of an anomaly.
struct Selection<'a> {
    anomaly: &'a Anomaly,
    named: Vec<&'a Operation>,
    time: RangeInclusive<u64>,
    /// Whether the key of the anomaly is a fenced resource.
    is_of_resource: bool,
    /// The numbers of the messages that were taken.
    messages: BTreeSet<u64>,
    /// Operation and position of the effects that were taken. Replicas repeat them.
    effects: BTreeSet<(u64, u64)>,
    /// The last epoch and writer of each resource at each node.
    writers: BTreeMap<(NodeIndex, &'a SmolStr), (u64, NodeIndex)>,
}

impl<'a> Selection<'a> {
    fn takes(&mut self, what: What<'a>) -> bool {
        match what {
            What::Fault { fault, .. } => fault.healed_ns.is_none_or(|ns| ns >= *self.time.start()),
            What::Invoked(operation)
            | What::Late { operation, .. }
            | What::Completed(operation) => self.is_named(operation.id),
            What::Fact(record) => self.time.contains(&record.ns) && self.takes_fact(record),
            What::Observed(event) => {
                self.time.contains(&event.ns) && event.member_event().is_some()
            }
            What::Sent { event, operation, .. } => {
                self.is_named(operation.id)
                    && self.messages.len() < MESSAGES_MAX
                    && self.messages.insert(event.detail)
            }
            What::Logged(_) | What::Traced(..) => false,
        }
    }

    fn takes_fact(&mut self, record: &'a FactRecord) -> bool {
        match &record.fact {
            fact if is_change(fact) => true,
            Fact::Effect { operation, position, .. } => {
                self.is_named(*operation) && self.effects.insert((*operation, *position))
            }
            Fact::Acknowledged { .. } => false,
            Fact::Recovered { operations } => operations.iter().any(|id| self.is_named(*id)),
            // Of a fenced resource only a change of writer or epoch is told.
            Fact::Accepted { resource, epoch, writer } if self.named.is_empty() => {
                let Anomaly { key, nodes, .. } = self.anomaly;
                let is_its =
                    key.as_ref() == Some(resource) && (nodes.is_empty() || nodes.contains(writer));
                let now = (*epoch, *writer);
                (is_its || !self.is_of_resource)
                    && self.writers.insert((record.node, resource), now) != Some(now)
            }
            other => other.operation().is_some_and(|id| self.is_named(id)),
        }
    }

    fn is_named(&self, id: u64) -> bool {
        self.named.iter().any(|operation| operation.id == id)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Moment, Outcome, Trace, TraceEvent, TraceKind};

    use super::*;

    #[test]
    fn a_delayed_duplicate_is_part_of_the_story() {
        let moment = |index, ns| Moment { index, ns };
        let charge = Operation {
            key: "k0".into(),
            function: "charge".into(),
            argument: 1.into(),
            outcome: Outcome::Ok,
            invoke: moment(0, 0),
            complete: moment(1, 16_000_000),
            ..Operation::default()
        };
        let delivered =
            |ns, detail| TraceEvent { ns, detail, kind: TraceKind::Deliver, node: 0, peer: 1 };
        let request = wrack_history::TracedMessage { kind: "Request".into(), operations: vec![0] };
        let mut run = Run {
            nodes: vec!["payments".into(), "client-1".into()],
            clients: 1,
            trace: Some(Trace {
                events: vec![delivered(2_000_000, 1), delivered(3_001_000_000, 2)],
                messages: [(1, request.clone()), (2, request)].into(),
                ..Trace::default()
            }),
            ..Run::default()
        };
        run.history.operations = vec![charge];
        let anomaly =
            Anomaly { code: "DUP".into(), explanation: "twice".into(), ..Anomaly::default() };
        let expected = "0.000 s  client-1: charge(1) on k0: ok at 0.016 s.\n\
                        3.001 s  client-1: charge(1) on k0 reaches payments again.\n\
                        a duplicate effect: twice";
        assert_eq!(whole(&run, &anomaly), expected);
    }
}
