//! What the box of each node says over time.

use std::collections::BTreeMap;

use wrack_history::duration::MILLISECOND;
use wrack_history::fact::{is_exclusive, place};
use wrack_history::fault_detail::{FaultDetail, NodeEffect};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FaultKind, NodeIndex, Run, SmolStr};

use super::layout::DETAILED_NODES_MAX;
use super::track::Track;
use super::{ActiveFault, gauges, links, values};
use crate::plot::nodes::{Span, State, spans};
use crate::{fact, summary};

/// How long before and after the anomaly its nodes are marked.
const MARKED_NS: u64 = 100 * MILLISECOND;
/// About how many characters fit into a row of a box.
const ROW_CHARS: usize = 23;

pub(super) struct Node<'a> {
    pub(super) name: &'a SmolStr,
    /// Whether a partition has cut it off at the view's first moment.
    pub(super) is_cut_off: bool,
    pub(super) class: Track,
    /// Each line's class and text.
    pub(super) lines: Vec<(&'static str, Track)>,
}

impl Node<'_> {
    /// The largest number of rows that its lines need at the same time. A long value wraps once.
    pub(super) fn lines_max(&self) -> usize {
        let rows_at = |ns: u64| -> usize {
            let rows = self.lines.iter().map(|(class, line)| {
                let rows_max = if *class == values::CLASS { 2 } else { 1 };
                line.at(ns).chars().count().div_ceil(ROW_CHARS).min(rows_max)
            });
            rows.sum()
        };
        self.lines.iter().flat_map(|(_, line)| line.times()).map(rows_at).max().unwrap_or(0)
    }
}

/// The nodes at which the first anomaly became visible.
pub(super) fn marked(run: &Run) -> &[NodeIndex] {
    let stored = run.picture.cluster.as_ref().map(|cluster| &cluster.marked[..]);
    stored
        .or_else(|| summary::first_anomaly(run).map(|anomaly| &anomaly.nodes[..]))
        .unwrap_or_default()
}

pub(super) fn describe<'a>(
    run: &'a Run,
    shown: &[NodeIndex],
    faults: &[ActiveFault<'_>],
    at_ns: u64,
) -> Vec<Node<'a>> {
    let is_compact = shown.len() > DETAILED_NODES_MAX;
    let states = Vec::from_iter(shown.iter().map(|node| spans(&run.facts, *node, u64::MAX)));
    let takeovers = Takeovers::new(run, &states);
    // A fault of the whole cluster appears only in the list of faults.
    let selective = Vec::from_iter(faults.iter().filter(|active| {
        let is_spared =
            |node: &NodeIndex| !active.fault.nodes.contains(&run.nodes[usize::from(*node)]);
        shown.len() == 1 || shown.iter().any(is_spared)
    }));
    let mut nodes = Vec::new();
    for (&node, states) in shown.iter().zip(&states) {
        let name = &run.nodes[usize::from(node)];
        let own_faults =
            Vec::from_iter(faults.iter().filter(|active| active.fault.nodes.contains(name)));
        let mut tags = Vec::new();
        for active in selective.iter().filter(|active| active.fault.nodes.contains(name)) {
            let Some(tag) = fault_tag(active, is_compact) else { continue };
            tags.extend(links::phases(active).into_iter().map(|time| (time, tag)));
        }
        let mut classes = vec![
            states.iter().map(|span| (span.from_ns, class(&span.state).to_owned())).collect(),
            Track::from_spans(&tags, |active| {
                if active.is_empty() { String::new() } else { "faulty".into() }
            }),
        ];
        if marked(run).contains(&node) {
            let from = (at_ns.saturating_sub(MARKED_NS), "marked".to_owned());
            classes
                .push(Track::from_iter([from, (at_ns.saturating_add(MARKED_NS), String::new())]));
        }
        let mut lines = vec![("role", status(run, node, states, &takeovers, is_compact))];
        lines.extend(values::lines(run, node, is_compact));
        lines.push(("detail", gauges::queues(run, node)));
        let tags = Track::from_spans(&tags, |active| {
            let mut names = Vec::from_iter(active.iter().map(|tag| **tag));
            names.dedup();
            names.join(", ")
        });
        lines
            .push(("trouble", Track::joined(&[gauges::clock(run, node, &own_faults), tags], ", ")));
        lines.retain(|(_, line)| !line.is_empty());
        let is_cut_off = own_faults.iter().any(|active| {
            active.time.contains(&at_ns) && matches!(active.fault.detail, FaultDetail::Partition(_))
        });
        nodes.push(Node { name, is_cut_off, class: Track::joined(&classes, " "), lines });
    }
    if is_compact {
        // A large grid scrolls, so the nodes that stand out come first.
        nodes.order_by(|node| node.class.at(at_ns).is_empty());
    }
    nodes
}

/// A fault's name in the box of its target; `None` if the status, the clock or a drawn link already shows it.
fn fault_tag<'a>(active: &ActiveFault<'a>, is_compact: bool) -> Option<&'a str> {
    let fault = active.fault;
    match &fault.detail {
        _ if [FaultKind::Crash, FaultKind::Pause].iter().any(|kind| fault.kind == kind.name()) => {
            None
        }
        FaultDetail::Partition(_) => Some("partitioned"),
        FaultDetail::Links { .. } if !is_compact => None,
        FaultDetail::Failpoint(_)
        | FaultDetail::Nodes { effect: NodeEffect::ClockStep { .. }, .. } => None,
        _ => Some(&fault.kind),
    }
}

fn class(state: &State) -> &'static str {
    match state {
        State::Role(role, _) if is_exclusive(role) => "leading",
        State::Crashed => "stopped",
        State::Paused => "frozen",
        _ => "",
    }
}

/// A node claimed an exclusive role with a higher epoch than any before.
struct Takeover {
    ns: u64,
    node: NodeIndex,
    epoch: u64,
}

/// The takeovers of each role, in order of time.
#[derive(Default)]
struct Takeovers<'a>(BTreeMap<&'a str, Vec<Takeover>>);

impl<'a> Takeovers<'a> {
    fn new(run: &'a Run, states: &[Vec<Span>]) -> Self {
        let mut takeovers = Self::default();
        for record in &run.facts {
            let Fact::Role { role, epoch } = &record.fact else { continue };
            let known = takeovers.0.entry(role).or_default();
            if is_exclusive(role) && known.last().is_none_or(|last| last.epoch < *epoch) {
                known.push(Takeover { ns: record.ns, node: record.node, epoch: *epoch });
            }
        }
        // Nodes that lead side by side before any fault have a shard each, and do not replace each other.
        let first_fault_ns = run.faults.iter().filter_map(|fault| fault.injected_ns).min();
        let calm_ns = first_fault_ns.unwrap_or(run.phases.end_ns);
        let calm =
            states.iter().filter_map(|spans| spans.iter().rfind(|span| span.from_ns < calm_ns));
        takeovers.0.retain(|name, _| {
            calm.clone()
                .filter(|span| matches!(&span.state, State::Role(role, _) if role == name))
                .count()
                <= 1
        });
        takeovers
    }

    /// The moment within a span from which another node had claimed the same role with a higher epoch.
    fn replaced_ns(&self, node: NodeIndex, span: &Span) -> Option<u64> {
        let State::Role(role, epoch) = &span.state else { return None };
        let takeovers = self.0.get(role.as_str())?;
        let next = takeovers.get(takeovers.partition_point(|takeover| takeover.epoch <= *epoch))?;
        (next.node != node && next.ns < span.to_ns).then_some(next.ns.max(span.from_ns))
    }
}

fn status(
    run: &Run,
    node: NodeIndex,
    states: &[Span],
    takeovers: &Takeovers<'_>,
    is_compact: bool,
) -> Track {
    let mut changes = Vec::new();
    let mut has_crashed = false;
    for span in states {
        has_crashed |= span.state == State::Crashed;
        let words = match &span.state {
            // A follower can enter a new term without reporting its role again.
            State::Role(role, epoch @ 1..) if !is_compact && is_exclusive(role) => {
                format!("{role}, {} {}", fact::epoch_noun(run), place(*epoch))
            }
            State::Role(role, _) => role.to_string(),
            State::Crashed => "down".into(),
            State::Paused => "paused".into(),
            _ if has_crashed => "restarted".into(),
            _ => "up".into(),
        };
        changes.push((span.from_ns, words.clone()));
        changes.extend(takeovers.replaced_ns(node, span).map(|ns| (ns, format!("stale {words}"))));
    }
    changes.into_iter().collect()
}
