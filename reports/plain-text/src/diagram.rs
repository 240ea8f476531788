//! The rows of a sequence diagram that the history alone provides: operations, faults and the violation.
//!
//! `wrack-explain` adds messages and facts to the same [`Draft`], and stores the result with the cause. Imported histories
//! and results of earlier releases have no stored diagram, so their reports draw one from this module alone.

mod draft;
pub mod expected;
pub mod operations;

use wrack_guarantees::Code;
use wrack_history::diagram::{Lane, Row, Shape, Tone};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, PartitionSides};
use wrack_history::picture::Message;
use wrack_history::{Anomaly, Run};

use crate::fault::Wording;
use crate::{cause, operation, summary, text};
pub use draft::{Draft, Priority, Stage};
use operations::Exchange;

const FAULT_CHARS_MAX: usize = 90;

/// The rows of the stored diagram of an anomaly, or else the rows that the history provides.
pub fn rows(run: &Run, anomaly: &Anomaly) -> Vec<Row> {
    let cause = cause::of(run, anomaly);
    if let Some(cause) = cause.filter(|cause| !cause.diagram.rows.is_empty()) {
        return cause.diagram.rows.clone();
    }
    let mut draft = Draft::default();
    operations::add(&mut draft, run, anomaly, |operation| Exchange::from_history(run, operation));
    add_missing_violation(&mut draft, run, anomaly);
    let faults = match cause {
        Some(cause) => cause.faults.clone(),
        None => cause::active_faults(run, anomaly).iter().map(|index| *index as u32 + 1).collect(),
    };
    for number in faults.into_iter().rev().take(cause::NAMED_MAX).rev() {
        add_fault(&mut draft, run, number);
    }
    draft.finish()
}

/// Whether a cause of the run names or draws this message.
pub fn is_cause_message(run: &Run, message: &Message) -> bool {
    let mut named = run.picture.why.iter().flat_map(|cause| &cause.diagram.messages);
    named.any(|other| other == message)
}

/// Adds the fault with this number, from 1. Call it after the other rows, which decide how much of the fault matters.
pub fn add_fault(draft: &mut Draft, run: &Run, number: u32) {
    let Some(fault) = number.checked_sub(1).and_then(|index| run.faults.get(index as usize)) else {
        return;
    };
    let Some(injected_ns) = fault.injected_ns else { return };
    let name = format!("{} F{number}", text::label(&fault.kind).replace('-', " "));
    let row = |ns, label: String| Row::new(ns, Shape::Across, label).with_tone(Tone::Fault);
    let label = text::clip(&fault_label(&name, fault), FAULT_CHARS_MAX);
    let on_lanes = draft.rows().filter(|row| row.shape != Shape::Across);
    let times = Vec::from_iter(on_lanes.map(|row| row.ns));
    let healed_ns =
        fault.healed_ns.filter(|ns| injected_ns < *ns && times.iter().any(|later| ns <= later));
    let Some(healed_ns) = healed_ns else {
        return draft.add(Priority::High, Stage::Fault(number), row(injected_ns, label));
    };
    if times.iter().any(|ns| (injected_ns..healed_ns).contains(ns)) {
        draft.add(Priority::High, Stage::Fault(number), row(injected_ns, label));
        draft.add(Priority::Medium, Stage::Fault(number), row(healed_ns, format!("{name} ends")));
    } else {
        let label = format!("{label} (until {})", text::moment(healed_ns));
        draft.add(Priority::Medium, Stage::Fault(number), row(injected_ns, label));
    }
}

fn fault_label(name: &str, fault: &ResolvedFault) -> String {
    if let FaultDetail::Partition(partition) = &fault.detail {
        let manner = Wording::Brief.manner(partition);
        match &partition.sides {
            PartitionSides::Isolated(side) => {
                return format!("{name} isolates {}{manner}", Wording::Brief.members(side));
            }
            PartitionSides::Two { .. } => {
                return format!("{name} separates {}", Wording::Brief.detail(&fault.detail));
            }
            PartitionSides::Groups(groups)
                if groups.iter().all(|group| !group.servers.is_empty()) =>
            {
                let groups = Vec::from_iter(groups.iter().map(|group| group.servers.join(", ")));
                return format!("{name} splits the nodes: {}{manner}", groups.join(" | "));
            }
            _ => {}
        }
    }
    let detail = Wording::Brief.detail(&fault.detail);
    if detail.is_empty() { name.to_owned() } else { format!("{name}: {detail}") }
}

/// Adds a row for a violation that is no single event, such as a write that is gone. Does nothing if one is marked.
pub fn add_missing_violation(draft: &mut Draft, run: &Run, anomaly: &Anomaly) {
    if draft.has_violation() {
        return;
    }
    let shown = operations::shown(run, anomaly);
    let first = shown.first().map(|first| operation::request(first));
    let absence = match (Code::of(&anomaly.code), first) {
        (Code::Lost | Code::Setfull, Some(request)) => Some(format!("{request} is lost")),
        (Code::Miss, Some(request)) => Some(format!("{request} never takes effect")),
        _ => None,
    };
    let last_ns = draft.rows().map(|row| row.ns).max().unwrap_or(0);
    let mut ns = anomaly.at_ns.filter(|ns| *ns != u64::MAX).unwrap_or(last_ns);
    // Checkers date an absence by its acknowledgement, but only the rest of the run shows it.
    let is_absence = absence.is_some() || anomaly.code == Code::Aud;
    if is_absence && shown.iter().any(|operation| operation.complete.ns == ns) {
        ns = last_ns.max(run.phases.end_ns);
    }
    for link in anomaly.counterexample.iter().flat_map(|proof| &proof.cycle) {
        let label = format!("T{} → T{}: {}", link.from, link.to, link.text);
        draft.add_distinct(Priority::Medium, Stage::Last, Row::new(ns, Shape::Across, label));
    }
    let shape = match anomaly.nodes[..] {
        [node] => Shape::Note(Lane::Node(node)),
        _ => Shape::Across,
    };
    let label = absence.or_else(|| cycle(anomaly)).unwrap_or_else(|| summary::kind(anomaly).into());
    let row = Row::new(ns, shape, label).violating(expected::of_guarantee(run, anomaly));
    draft.add_distinct(Priority::Essential, Stage::Last, row);
}

/// `dependency cycle: T1 → T2 → T1`
fn cycle(anomaly: &Anomaly) -> Option<String> {
    let links = &anomaly.counterexample.as_ref()?.cycle;
    let rest = String::from_iter(links.iter().map(|link| format!(" → T{}", link.to)));
    Some(format!("dependency cycle: T{}{rest}", links.first()?.from))
}
