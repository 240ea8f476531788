//! Derives the order of two versions from known relations.
//!
//! If the order of two versions of a key is open, either writer can come first. If one order closes
//! a cycle, the other one holds, with all its consequences: each reader of the older version
//! precedes the writer of the newer one. This continues until nothing more follows, or until both
//! orders of a pair close a cycle, which violates the level. A bit matrix stores which nodes reach
//! which.
//!
//! Source: like the pruning of constraints in Tan et al., Cobra, OSDI 2020, and Huang et al.,
//! PolySI, VLDB 2023.

use std::cell::RefCell;

use super::graph::{Arc, Graph, Kind};
use super::relations::{Readers, Relations, View};
use super::schedule::likely;
use super::transactions::Transactions;

/// Largest number of nodes for which reachability is stored, which needs 50 MB of bits.
const KEPT_MAX: usize = 20_000;
/// Largest number of examined edges in larger graphs: in total, or per node if that is more.
const LOOKED_MAX: (u64, u64) = (2_000_000_000, 20_000);
/// Largest number of pairs of writers: in total, or per version without a known order if that is
/// more.
const PAIRS_MAX: (usize, usize) = (2_000_000, 32);

/// Largest number of examined pairs per allowed pair.
const LOOKED_PER_PAIR: usize = 100;

/// Two versions of one key whose order is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pair {
    pub key: u32,
    pub one: u32,
    pub other: u32,
}

/// The result of [`saturate`].
pub enum Saturated {
    /// All consequences were added to the relations.
    Open {
        /// Pairs whose order is still open.
        open: Vec<Pair>,
        /// Derived orders, each as an older and a newer version.
        forced: Vec<(u32, u32)>,
    },
    /// Both orders of this pair close a cycle. Relations that were derived earlier are kept.
    Broken(Pair),
    /// The graph is too large.
    TooLarge,
}

/// All pairs of versions of a key that pass `is_open`; `None` if there are too many.
pub fn pairs(history: &Transactions<'_>, is_open: &dyn Fn(u32, u32) -> bool) -> Option<Vec<Pair>> {
    let versions: usize = history.loose.iter().map(Vec::len).sum();
    let pairs_max = PAIRS_MAX.0.max(PAIRS_MAX.1 * versions);
    let (mut pairs, mut looked) = (Vec::new(), 0);
    for (key, loose) in history.loose.iter().enumerate() {
        for (place, one) in loose.iter().enumerate() {
            let others = loose[place + 1..].iter().filter(|other| is_open(*one, **other));
            pairs.extend(others.map(|other| Pair { key: key as u32, one: *one, other: *other }));
            looked += loose.len() - place;
            if pairs.len() > pairs_max || looked > LOOKED_PER_PAIR * pairs_max {
                return None;
            }
        }
    }
    Some(pairs)
}

/// The edges that follow if one version is older than another. They start at the writer and the
/// readers of the older one.
pub fn edges(
    history: &Transactions<'_>,
    view: View,
    readers: &Readers,
    (older, newer): (u32, u32),
    kind: Kind,
) -> Vec<Arc> {
    let (from, to) = (history.writer(older), history.writer(newer));
    let mut arcs = vec![view.follows(from, to, kind)];
    if view.overwrites {
        let readers = readers.of_version(older).iter().filter(|reader| **reader != to);
        arcs.extend(readers.map(|reader| view.escapes(*reader, to)));
    }
    arcs
}

/// Adds all consequences of the relations to them. The relations must be acyclic.
///
/// Some levels allow an edge from a reader to the transaction that overwrote its version, but no
/// path back. An order of two versions that closes such a cycle is also excluded there.
pub fn saturate(
    history: &Transactions<'_>,
    relations: &mut Relations,
    readers: &Readers,
    mut pairs: Vec<Pair>,
) -> Saturated {
    let mut left = LOOKED_MAX.0.max(LOOKED_MAX.1 * relations.owners.len() as u64);
    let view = relations.view;
    let whole = View { overwrites: true, ..view };
    let mut forced: Vec<(u32, u32)> = Vec::new();
    loop {
        let graph = relations.graph();
        let order = graph.topological();
        if order.len() < graph.nodes() {
            // The last derived orders close a cycle. The caller finds it in the graph.
            return Saturated::Open { open: pairs, forced };
        }
        let reach = match graph.nodes() > KEPT_MAX {
            true => Reach::looked(&graph, likely(history, &relations.owners, &graph), left),
            false => Reach::kept(&graph, &order),
        };
        let closes = |older, newer| {
            let arcs = edges(history, whole, readers, (older, newer), Kind::Forced);
            arcs.iter().any(|arc| reach.has(arc.to, arc.from))
        };
        let mut open = Vec::with_capacity(pairs.len());
        let before = forced.len();
        for pair in pairs {
            match (closes(pair.one, pair.other), closes(pair.other, pair.one)) {
                (true, true) => return Saturated::Broken(pair),
                (true, false) => forced.push((pair.other, pair.one)),
                (false, true) => forced.push((pair.one, pair.other)),
                (false, false) => open.push(pair),
            }
        }
        let is_done = forced.len() == before;
        // At levels without edges for overwritten reads, later derivations can contradict earlier
        // ones.
        if is_done && !view.overwrites {
            let wrong = forced.iter().find(|(older, newer)| closes(*older, *newer));
            if let Some((one, other)) = wrong.copied() {
                let key = history.versions[one as usize].key;
                return Saturated::Broken(Pair { key, one, other });
            }
        }
        if let Reach::Looked(looking) = reach {
            left = looking.into_inner().left;
        }
        if left == 0 {
            return Saturated::TooLarge;
        }
        if is_done {
            return Saturated::Open { open, forced };
        }
        for order in &forced[before..] {
            relations.arcs.extend(edges(history, view, readers, *order, Kind::Forced));
        }
        pairs = open;
    }
}

/// Which nodes are reachable from which.
enum Reach<'a> {
    /// A bit matrix with `words` words per node.
    Kept { words: usize, bits: Vec<u64> },
    /// Searches for a path in each query.
    Looked(RefCell<Looking<'a>>),
}

impl<'a> Reach<'a> {
    /// Searches for paths in each query. `ranks` is the position of each node in a topological
    /// order, and `left` is the largest number of examined edges.
    fn looked(graph: &'a Graph, ranks: Vec<u32>, left: u64) -> Self {
        let met = vec![0; graph.nodes()];
        let stack = Vec::new();
        Self::Looked(RefCell::new(Looking { graph, ranks, met, question: 0, stack, left }))
    }

    /// Stores all reachable nodes. `order` is a topological order of the graph.
    fn kept(graph: &Graph, order: &[u32]) -> Self {
        let words = graph.nodes().div_ceil(64);
        let mut bits = vec![0u64; words * graph.nodes()];
        for &node in order.iter().rev() {
            let mut row = vec![0u64; words];
            for edge in graph.row(node) {
                let to = edge.to as usize;
                row[to / 64] |= 1 << (to % 64);
                let theirs = &bits[to * words..(to + 1) * words];
                row.iter_mut().zip(theirs).for_each(|(mine, theirs)| *mine |= theirs);
            }
            bits[node as usize * words..(node as usize + 1) * words].copy_from_slice(&row);
        }
        Self::Kept { words, bits }
    }

    /// Whether `to` is reachable from `from` or equal to it.
    fn has(&self, from: u32, to: u32) -> bool {
        match self {
            _ if from == to => true,
            Self::Kept { words, bits } => {
                let to = to as usize;
                bits[from as usize * words + to / 64] >> (to % 64) & 1 == 1
            }
            Self::Looked(looking) => looking.borrow_mut().has(from, to),
        }
    }
}

/// Searches for paths. Only nodes between both ends in a topological order are visited.
struct Looking<'a> {
    graph: &'a Graph,
    ranks: Vec<u32>,
    /// The last query that visited each node.
    met: Vec<u32>,
    question: u32,
    stack: Vec<u32>,
    /// Number of edges that can still be examined.
    left: u64,
}

impl<'a> Looking<'a> {
    /// Returns `false` if the limit of examined edges is reached.
    fn has(&mut self, from: u32, to: u32) -> bool {
        let limit = self.ranks[to as usize];
        if self.ranks[from as usize] >= limit {
            return false;
        }
        self.question += 1;
        self.stack.clear();
        self.stack.push(from);
        while let Some(node) = self.stack.pop() {
            let row = self.graph.row(node);
            self.left = self.left.saturating_sub(row.len() as u64);
            if self.left == 0 {
                return false;
            }
            for edge in row {
                if edge.to == to {
                    return true;
                }
                let next = edge.to as usize;
                if self.ranks[next] < limit && self.met[next] != self.question {
                    self.met[next] = self.question;
                    self.stack.push(edge.to);
                }
            }
        }
        false
    }
}
