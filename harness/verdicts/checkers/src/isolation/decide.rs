//! Decides whether a history satisfies one level.
//!
//! If only known orders of versions matter, executing the transactions proves most levels. Otherwise
//! the first step uses only the known relations, and a cycle in them violates the level. If the
//! order of versions is open, the second step searches greedily for an order. If that fails, the
//! third step derives further relations. A SAT solver decides the pairs of versions that are still
//! open. If a history has real-time order and the level does not need it, [`super::nearly`] searches
//! first, and only near the contradictions of real time.

use super::execute::execute;
use super::finding::Step;
use super::graph::{Edge, Graph, Kind, NONE};
use super::level::Level;
use super::nearly::nearly_by_time;
use super::relations::{Readers, Relations, View};
use super::saturation::{Pair, Saturated, edges, pairs, saturate};
use super::schedule::{Effort, likely, schedule};
use super::search::{Found, PROPOSALS_MAX, Wanted, overwritten, path_back, search};
use super::transactions::Transactions;
use super::visibility::{self, Visibility};
use super::zones::Zones;

/// The decision for one level.
#[derive(Clone, Debug)]
pub enum Decision {
    /// The level holds. This order proves it.
    Holds(Order),
    /// The level does not hold.
    Broken(Broken),
    /// The search reached a bound.
    Unknown(String),
}

/// An order that explains a history. It contains transactions, or their starts and commits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Transactions; if `split` is set, twice the transaction for its start, and one more for its
    /// commit.
    pub events: Vec<u32>,
    pub split: bool,
}

/// Why a level does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Broken {
    /// These transactions form a cycle, in which each must precede the next.
    Cycle(Vec<Step>),
    /// Both orders of two writes lead to a cycle.
    Both {
        key: u32,
        /// The writers.
        writers: [u32; 2],
        /// The cycle if the first writer comes first, and the cycle if the second one does.
        cycles: [Vec<Step>; 2],
    },
    /// Two transactions read the same version of a key, and both overwrote it.
    LostUpdate { key: u32, writers: [u32; 2] },
    /// Each order of versions leads to a cycle.
    NoOrder,
}

/// Decides a level for a history in which the version of each read is known.
pub fn decide(history: &Transactions<'_>, level: Level) -> Decision {
    match level {
        Level::ReadUncommitted | Level::ReadCommitted => known(history, level),
        Level::ReadCommittedAxiomatic | Level::ReadAtomic | Level::Causal => {
            visible(history, level)
        }
        _ => ordered(history, level),
    }
}

/// A violation of a level that is known to be violated, if the known relations suffice to find one.
pub fn cycle(history: &Transactions<'_>, level: Level) -> Option<Broken> {
    let decision = match level {
        Level::ReadCommittedAxiomatic | Level::ReadAtomic | Level::Causal => {
            visible(history, level)
        }
        _ => known(history, level),
    };
    match decision {
        Decision::Broken(broken) => Some(broken),
        Decision::Holds(_) | Decision::Unknown(_) => None,
    }
}

/// Converts an order of the graph's nodes to an order of transactions.
fn order_of(nodes: &[u32], relations: &Relations) -> Order {
    let split = relations.view.split;
    let events = nodes.iter().copied().filter(|node| relations.owners[*node as usize] != NONE);
    Order { events: events.collect(), split }
}

/// A cycle of the graph if it has one, else an order of its nodes.
fn cycle_or_order(relations: &Relations, graph: &Graph) -> Decision {
    let order = graph.topological();
    if order.len() == graph.nodes() {
        return Decision::Holds(order_of(&order, relations));
    }
    let components = graph.components();
    let cycles =
        components.iter().take(COMPONENTS_MAX).map(|component| graph.shortest_cycle(component));
    let shortest = cycles.min_by_key(Vec::len).expect("a graph without an order has a cycle");
    Decision::Broken(Broken::Cycle(relations.steps(&shortest)))
}

/// Largest number of components that are searched for a shortest cycle.
const COMPONENTS_MAX: usize = 20;

/// Decides levels for which the known relations suffice. Any remaining order of versions can follow
/// the graph.
fn known(history: &Transactions<'_>, level: Level) -> Decision {
    let relations = Relations::known(history, View::of(level));
    let mut decision = cycle_or_order(&relations, &relations.graph());
    if let Decision::Holds(order) = &mut decision
        && relations.view.only_ok
    {
        order.events.retain(|transaction| history.operation(*transaction).is_ok());
    }
    decision
}

/// The relations that define the causal past: reads and sessions.
fn past(history: &Transactions<'_>) -> Relations {
    let mut relations = Relations::known(history, View::of(Level::Causal));
    relations.arcs.retain(|arc| matches!(arc.kind, Kind::WriteRead | Kind::Session));
    relations
}

fn visible(history: &Transactions<'_>, level: Level) -> Decision {
    let relations = past(history);
    let graph = relations.graph();
    let order = graph.topological();
    if order.len() < graph.nodes() {
        return cycle_or_order(&relations, &graph);
    }
    match visibility::decide(history, level, &graph, &order) {
        Visibility::Holds(graph) => {
            Decision::Holds(Order { events: graph.topological(), split: false })
        }
        Visibility::Broken(steps) => Decision::Broken(Broken::Cycle(steps)),
    }
}

/// The known relations at a level, and those that follow from them directly.
pub fn related(
    history: &Transactions<'_>,
    view: View,
    readers: &Readers,
    zones: Option<&Zones>,
) -> Relations {
    let mut relations = Relations::known(history, view);
    if history.has_choice() {
        updates(history, &mut relations, readers);
    }
    if let Some(zones) = zones {
        zones.add_orders(history, &mut relations, readers);
    }
    relations
}

/// Builds the graph and drops the relations, which the graph replaces. Only the owners of the nodes
/// are kept.
pub(crate) fn graph_alone(mut relations: Relations) -> (Relations, Graph) {
    let graph = relations.graph();
    relations.arcs = Vec::new();
    (relations, graph)
}

/// Decides levels that depend on the order of versions.
fn ordered(history: &Transactions<'_>, level: Level) -> Decision {
    let view = View::of(level);
    if history.has_choice()
        && history.real_time
        && !view.real_time
        && let Some(decided) = nearly_by_time(history, level)
    {
        return decided;
    }
    exact(history, level, view)
}

/// Searches for an order that explains the history at a level, whose relations are in `view`.
pub fn exact(history: &Transactions<'_>, level: Level, view: View) -> Decision {
    match level {
        Level::ParallelSnapshotIsolation => parallel(history, view),
        _ => acyclic(history, view),
    }
}

/// Decides levels that require an acyclic order.
fn acyclic(history: &Transactions<'_>, view: View) -> Decision {
    if !view.split
        && !history.reads_choice()
        && let Some(events) = execute(history, view)
    {
        return Decision::Holds(Order { events, split: false });
    }
    let choice = history.has_choice();
    if choice
        && view.writers_see
        && let Some(broken) = lost_update(history)
    {
        return Decision::Broken(broken);
    }
    let readers = Readers::of(history);
    let zones = (choice && view.real_time).then(|| Zones::of(history, &readers));
    let zones = zones.as_ref();
    let (nodes, graph) = graph_alone(related(history, view, &readers, zones));
    match cycle_or_order(&nodes, &graph) {
        straight if !choice || matches!(straight, Decision::Broken(_)) => return straight,
        _ => (),
    }
    if let Some(holds) = scheduled(history, &nodes, &graph, &readers, zones, Effort::Low) {
        return holds;
    }
    drop(graph);
    let mut relations = related(history, view, &readers, zones);
    // If real-time zones are known, they imply at least as much.
    if view.sessions
        && zones.is_none()
        && let Some(decided) = from_the_past(history, &mut relations, &readers)
    {
        return decided;
    }
    let is_open = |one, other| zones.is_none_or(|zones| !zones.has_order(one, other));
    let Some(pairs) = pairs(history, &is_open) else {
        return too_large();
    };
    match saturate(history, &mut relations, &readers, pairs) {
        Saturated::TooLarge => too_large(),
        Saturated::Broken(pair) => Decision::Broken(both(history, &mut relations, &readers, pair)),
        Saturated::Open { open, .. } => choose(history, &relations, &readers, zones, &open),
    }
}

/// Tries a greedy search. `None` if it finds no order.
fn scheduled(
    history: &Transactions<'_>,
    relations: &Relations,
    graph: &Graph,
    readers: &Readers,
    zones: Option<&Zones>,
    effort: Effort,
) -> Option<Decision> {
    let order = schedule(history, relations, graph, readers, zones, effort)?;
    Some(Decision::Holds(order_of(&order, relations)))
}

fn too_large() -> Decision {
    Decision::Unknown("too many writes have no known order".into())
}

/// Decides the pairs of versions that are still open.
fn choose(
    history: &Transactions<'_>,
    relations: &Relations,
    readers: &Readers,
    zones: Option<&Zones>,
    open: &[Pair],
) -> Decision {
    let graph = relations.graph();
    let straight = cycle_or_order(relations, &graph);
    if open.is_empty() || matches!(straight, Decision::Broken(_)) {
        return straight;
    }
    if let Some(holds) = scheduled(history, relations, &graph, readers, zones, Effort::High) {
        return holds;
    }
    match search(history, relations, readers, (open, &[]), Wanted::NoCycle, proposals_max(history))
    {
        Found::Unknown => Decision::Unknown("the SAT solver reached its limit".into()),
        Found::Nothing => Decision::Broken(Broken::NoOrder),
        Found::Orders(orders) => {
            let arcs = with_orders(history, relations, readers, open, &orders);
            let graph = Graph::new(relations.owners.len(), &arcs);
            Decision::Holds(order_of(&graph.topological(), relations))
        }
    }
}

/// Largest number of proposals of the SAT solver for a part of a history. It is small because a
/// longer part can be easier to decide.
const PROPOSALS_OF_PART_MAX: usize = 50;

fn proposals_max(history: &Transactions<'_>) -> usize {
    if history.spans.is_empty() { PROPOSALS_MAX } else { PROPOSALS_OF_PART_MAX }
}

fn with_orders(
    history: &Transactions<'_>,
    relations: &Relations,
    readers: &Readers,
    open: &[Pair],
    orders: &[bool],
) -> Vec<super::graph::Arc> {
    let mut arcs = relations.arcs.clone();
    for (pair, first) in open.iter().zip(orders) {
        let order = if *first { (pair.one, pair.other) } else { (pair.other, pair.one) };
        arcs.extend(edges(history, relations.view, readers, order, Kind::WriteWrite));
    }
    arcs
}

/// The two cycles that refute both orders of a pair.
fn both(
    history: &Transactions<'_>,
    relations: &mut Relations,
    readers: &Readers,
    pair: Pair,
) -> Broken {
    let graph = relations.graph();
    let view = View { overwrites: true, ..relations.view };
    let circle = |older: u32, newer: u32| {
        let arcs = edges(history, view, readers, (older, newer), Kind::WriteWrite);
        let back = |arc: &super::graph::Arc| {
            let mut path = match arc.from == arc.to {
                true => Vec::new(),
                false => graph.path(arc.to, arc.from, usize::MAX, &|_: u32, _: Edge| true)?,
            };
            path.insert(0, *arc);
            Some(path)
        };
        let shortest = arcs.iter().filter_map(back).min_by_key(Vec::len);
        relations.steps(&shortest.expect("this order closes a cycle"))
    };
    let cycles = [circle(pair.one, pair.other), circle(pair.other, pair.one)];
    let writers = [history.writer(pair.one), history.writer(pair.other)];
    Broken::Both { key: pair.key, writers, cycles }
}

/// Transactions that read a version of a key and overwrote it, sorted by version.
fn updaters(history: &Transactions<'_>) -> Vec<(u32, u32, u32)> {
    let mut updaters = Vec::new();
    for writer in 0..history.len() as u32 {
        for write in history.writes.row(writer) {
            let reads = history.reads.row(writer).iter().filter(|read| read.key == write.key);
            updaters.extend(reads.map(|read| (read.key, read.version, writer)));
        }
    }
    updaters.sort_unstable();
    updaters.dedup();
    updaters
}

/// Finds two transactions that read the same version of a key and overwrote it.
pub fn lost_update(history: &Transactions<'_>) -> Option<Broken> {
    let updaters = updaters(history);
    let same = |pair: &&[(u32, u32, u32)]| pair[0].0 == pair[1].0 && pair[0].1 == pair[1].1;
    let pair = updaters.windows(2).find(same)?;
    Some(Broken::LostUpdate { key: pair[0].0, writers: [pair[0].2, pair[1].2] })
}

/// A transaction that overwrote a version after reading it comes after all other readers of that
/// version.
fn updates(history: &Transactions<'_>, relations: &mut Relations, readers: &Readers) {
    for (key, version, writer) in updaters(history) {
        let row = match version {
            NONE => readers.of_initial(key),
            version => readers.of_version(version),
        };
        let others = row.iter().filter(|reader| **reader != writer);
        relations.arcs.extend(others.map(|reader| relations.view.escapes(*reader, writer)));
    }
}

/// At levels that respect sessions, the relations that the causal past forces hold, too. They can
/// suffice to decide the level.
fn from_the_past(
    history: &Transactions<'_>,
    relations: &mut Relations,
    readers: &Readers,
) -> Option<Decision> {
    let past = past(history);
    let graph = past.graph();
    let order = graph.topological();
    if order.len() < graph.nodes() {
        return Some(cycle_or_order(&past, &graph));
    }
    let view = relations.view;
    let mut broken = None;
    for forced in visibility::forced(history, Level::Causal, &order, &mut broken) {
        relations.arcs.push(view.forces(forced.seen, history.writer(forced.read.version)));
        if view.overwrites {
            let newer = history.writer(forced.read.version);
            let others = readers.of_version(forced.written).iter().filter(|one| **one != newer);
            relations.arcs.extend(others.map(|reader| view.escapes(*reader, newer)));
        }
    }
    let graph = relations.graph();
    let straight = cycle_or_order(relations, &graph);
    if matches!(straight, Decision::Broken(_)) {
        return Some(straight);
    }
    scheduled(history, relations, &graph, readers, None, Effort::Low)
}

/// Parallel snapshot isolation: each cycle has at least two read-write steps.
fn parallel(history: &Transactions<'_>, view: View) -> Decision {
    let mut relations = Relations::known(history, view);
    let graph = relations.graph();
    let straight = cycle_or_order(&relations, &graph);
    if matches!(straight, Decision::Broken(_)) {
        return straight;
    }
    let ranks = likely(history, &relations.owners, &graph);
    let mut single = None;
    overwritten(history, &mut |reader, writer| {
        if single.is_none()
            && let Some(path) = path_back(&graph, &ranks, writer, reader)
        {
            let mut steps = relations.steps_of_path(&path);
            let kind = Kind::ReadWrite;
            steps.insert(0, Step { from: reader, to: writer, kind, key: None, reader: None });
            single = Some(steps);
        }
    });
    if let Some(steps) = single {
        return Decision::Broken(Broken::Cycle(steps));
    }
    if !history.has_choice() {
        return straight;
    }
    if let Some(broken) = lost_update(history) {
        return Decision::Broken(broken);
    }
    let Some(pairs) = pairs(history, &|_, _| true) else {
        return too_large();
    };
    let readers = Readers::of(history);
    let (open, forced) = match saturate(history, &mut relations, &readers, pairs) {
        Saturated::TooLarge => return too_large(),
        Saturated::Broken(pair) => {
            return Decision::Broken(both(history, &mut relations, &readers, pair));
        }
        Saturated::Open { open, forced } => (open, forced),
    };
    let straight = cycle_or_order(&relations, &relations.graph());
    if matches!(straight, Decision::Broken(_)) {
        return straight;
    }
    let choices = (&open[..], &forced[..]);
    match search(history, &relations, &readers, choices, Wanted::NoSingle, proposals_max(history)) {
        Found::Unknown => Decision::Unknown("the SAT solver reached its limit".into()),
        Found::Nothing => Decision::Broken(Broken::NoOrder),
        Found::Orders(orders) => {
            let arcs = with_orders(history, &relations, &readers, &open, &orders);
            let graph = Graph::new(relations.owners.len(), &arcs);
            Decision::Holds(order_of(&graph.topological(), &relations))
        }
    }
}
