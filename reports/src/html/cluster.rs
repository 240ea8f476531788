//! The cluster view: the nodes and their links at one moment of a run.
//!
//! The markup shows the moment of the violation, so it needs no script. Every text and class that changes during the
//! run has a [`Track`], and `cluster.js` only looks up each track's value for another moment. The figure contains all
//! its data, so a page can replace it with a newer one.

mod gauges;
mod layout;
mod links;
mod moment;
mod nodes;
pub(crate) mod service_map;
mod track;
mod values;

use std::ops::Range;

use askama::Template;
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, Run};

use super::context::RunContext;
use crate::plot::band::{self, FAULTS_MAX};
use crate::text;
use layout::{Frame, Layout, Rectangle};
use track::{Binding, Bindings, Track};

const NODES_MAX: usize = 60;
const LISTED_FAULTS_MAX: usize = 3;

#[derive(Template)]
#[template(path = "cluster.html")]
pub(crate) struct ClusterView {
    /// The name of the view's time in a URL fragment.
    parameter: String,
    at_ns: u64,
    end_ns: u64,
    height: usize,
    is_compact: bool,
    regions: Vec<Frame>,
    /// Each link's path and class.
    links: Vec<(String, Binding)>,
    /// The kinds of faulty links in this run.
    legend: Vec<&'static str>,
    nodes: Vec<NodeBox>,
    faults: Binding,
    omitted: usize,
    tracks: String,
}

/// Always to the millisecond, as the script writes it.
fn time(ns: u64) -> String {
    let ms = ns / 1_000_000;
    format!("{}.{:03} s", ms / 1_000, ms % 1_000)
}

struct NodeBox {
    name: String,
    place: Rectangle,
    class: Binding,
    /// Each line's class and text.
    lines: Vec<(&'static str, Binding)>,
}

/// A fault with the time in which it was active.
struct ActiveFault<'a> {
    label: String,
    fault: &'a ResolvedFault,
    time: Range<u64>,
}

/// The view; `None` for a recorded history, which has no nodes, and for an architecture, which has a [`service_map`].
pub(crate) fn view(context: &RunContext<'_>) -> Option<ClusterView> {
    let run = context.run;
    let servers = run.nodes.len().saturating_sub(run.clients as usize);
    let end_ns = context.axis.end_ns;
    if servers == 0 || run.phases.end_ns == 0 || run.service_map.is_some() {
        return None;
    }
    let faults = active_faults(run);
    let at_ns = moment::most_telling(run).min(end_ns);
    let shown = shown_nodes(run, servers, &faults, at_ns);
    let nodes = nodes::describe(run, &shown, &faults, at_ns);
    let layout = Layout::new(run, &nodes);
    let mut bindings = Bindings::new(at_ns);
    let links = if layout.is_compact { Vec::new() } else { links::between(&nodes, &faults) };
    let legend = links::legend(&links);
    let links =
        links.into_iter().map(|link| (layout.path(link.from, link.to), bindings.bind(link.class)));
    let links = links.collect();
    let mut boxes = Vec::new();
    for (node, place) in nodes.into_iter().zip(&layout.boxes) {
        let lines = node.lines.into_iter().map(|(class, line)| (class, bindings.bind(line)));
        boxes.push(NodeBox {
            lines: lines.collect(),
            name: text::label(node.name),
            place: *place,
            class: bindings.bind(node.class),
        });
    }
    Some(ClusterView {
        parameter: context.id("t"),
        at_ns,
        end_ns,
        height: layout.height,
        is_compact: layout.is_compact,
        regions: layout.regions,
        links,
        legend,
        nodes: boxes,
        faults: bindings.bind(fault_list(run, &faults)),
        omitted: servers - shown.len(),
        tracks: bindings.packed(),
    })
}

/// A fault that was never healed lasts until its last effect.
fn active_faults(run: &Run) -> Vec<ActiveFault<'_>> {
    let mut faults = Vec::new();
    for (position, fault) in run.faults.iter().enumerate() {
        let Some(from_ns) = fault.injected_ns else { continue };
        let last_effect_ns = fault.effect_span_ns.map_or(from_ns, |(_, last_ns)| last_ns);
        let to_ns = fault.healed_ns.unwrap_or(last_effect_ns).max(from_ns.saturating_add(1));
        faults.push(ActiveFault { label: band::label(position), fault, time: from_ns..to_ns });
    }
    faults.order_by(|active| active.time.start);
    faults.truncate(FAULTS_MAX);
    faults
}

/// In a very large cluster, the nodes of the anomaly and of the active faults take precedence.
fn shown_nodes(
    run: &Run,
    servers: usize,
    faults: &[ActiveFault<'_>],
    at_ns: u64,
) -> Vec<NodeIndex> {
    let marked = nodes::marked(run);
    let mut shown = Vec::from_iter((0..=NodeIndex::MAX).take(servers));
    shown.sort_by_cached_key(|node| {
        let name = &run.nodes[usize::from(*node)];
        let is_hit = faults
            .iter()
            .any(|active| active.time.contains(&at_ns) && active.fault.nodes.contains(name));
        (!marked.contains(node), !is_hit)
    });
    shown.truncate(NODES_MAX);
    shown.sort_unstable();
    shown
}

/// The active faults in words, one per line.
fn fault_list(run: &Run, faults: &[ActiveFault<'_>]) -> Track {
    let spans = faults.iter().map(|ActiveFault { label, fault, time }| {
        let words = format!("{label} {}: {}", fault.kind, wrack_plain_text::fault::detail(fault));
        (time.clone(), text::clip(&words, 120))
    });
    let mut spans = Vec::from_iter(spans);
    let injected = run.faults.iter().filter(|fault| fault.injected_ns.is_some()).count();
    if let Some(last) = faults.last().filter(|_| injected > faults.len()) {
        spans.push((
            last.time.start..u64::MAX,
            format!("Only the first {FAULTS_MAX} faults are shown"),
        ));
    }
    Track::from_spans(&spans, |active| {
        if active.is_empty() {
            return "No active faults".into();
        }
        text::first_few(active.iter().copied().cloned(), LISTED_FAULTS_MAX).join("\n")
    })
}
