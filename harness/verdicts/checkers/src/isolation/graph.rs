//! Directed graphs over consecutive numbers, and their cycles.
//!
//! The edges of all nodes are in one array. To find cycles, nodes without incoming edges are
//! removed repeatedly. The remaining part contains all cycles, and it is small or empty in most
//! histories. Only this part is passed to petgraph's search for strongly connected components,
//! which would take several times as long for the whole graph.

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use std::collections::VecDeque;
use wrack_history::sort::OrderBy;

/// The value for an absent number.
pub const NONE: u32 = u32::MAX;

/// Why one transaction must precede another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// The second transaction overwrote a version of the first one.
    WriteWrite,
    /// The second transaction read a version of the first one.
    WriteRead,
    /// The second transaction overwrote a version that the first one read.
    ReadWrite,
    /// Both belong to the same session, in this order.
    Session,
    /// The first transaction completed before the second one was invoked.
    RealTime,
    /// The other order of two writes would contradict a read.
    Forced,
    /// An edge between two nodes of one transaction, or to a node that belongs to no transaction.
    Inner,
}

/// One edge of a node. The struct is packed, because a graph has many edges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(Rust, packed)]
pub struct Edge {
    pub to: u32,
    pub kind: Kind,
}

/// An edge with both of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(Rust, packed)]
pub struct Arc {
    pub from: u32,
    pub to: u32,
    pub kind: Kind,
}

/// The outgoing edges of each node.
#[derive(Clone, Debug, Default)]
pub struct Graph {
    starts: Vec<u32>,
    edges: Vec<Edge>,
}

impl Graph {
    /// Creates a graph with this number of nodes. Loops are omitted.
    pub fn new(nodes: usize, arcs: &[Arc]) -> Self {
        let mut starts = vec![0u32; nodes + 1];
        let kept = || arcs.iter().filter(|arc| arc.from != arc.to);
        for arc in kept() {
            starts[arc.from as usize + 1] += 1;
        }
        for node in 0..nodes {
            starts[node + 1] += starts[node];
        }
        let mut next = starts.clone();
        let mut edges = vec![Edge { to: 0, kind: Kind::Inner }; starts[nodes] as usize];
        for arc in kept() {
            let place = &mut next[arc.from as usize];
            edges[*place as usize] = Edge { to: arc.to, kind: arc.kind };
            *place += 1;
        }
        Self { starts, edges }
    }

    /// Number of nodes.
    pub fn nodes(&self) -> usize {
        self.starts.len() - 1
    }

    /// The outgoing edges of a node.
    pub fn row(&self, node: u32) -> &[Edge] {
        let node = node as usize;
        &self.edges[self.starts[node] as usize..self.starts[node + 1] as usize]
    }

    /// Number of incoming edges of each node.
    pub fn counts(&self) -> Vec<u32> {
        let mut counts = vec![0u32; self.nodes()];
        for edge in &self.edges {
            counts[edge.to as usize] += 1;
        }
        counts
    }

    /// A topological order. If the graph has cycles, it omits their nodes and all nodes that are
    /// reachable from them.
    pub(crate) fn topological(&self) -> Vec<u32> {
        let mut counts = self.counts();
        let nodes = 0..self.nodes() as u32;
        let mut order: Vec<u32> = nodes.filter(|node| counts[*node as usize] == 0).collect();
        let mut next = 0;
        while next < order.len() {
            for edge in self.row(order[next]) {
                let count = &mut counts[edge.to as usize];
                *count -= 1;
                if *count == 0 {
                    order.push(edge.to);
                }
            }
            next += 1;
        }
        order
    }

    /// The position of each node in an order; 0 for nodes that the order omits.
    pub fn ranks(&self, order: &[u32]) -> Vec<u32> {
        let mut ranks = vec![0; self.nodes()];
        order.iter().enumerate().for_each(|(rank, node)| ranks[*node as usize] = rank as u32);
        ranks
    }

    /// The strongly connected components with more than one node, each sorted, the smallest first.
    pub fn components(&self) -> Vec<Vec<u32>> {
        let order = self.topological();
        if order.len() == self.nodes() {
            return Vec::new();
        }
        let mut among = vec![true; self.nodes()];
        order.iter().for_each(|node| among[*node as usize] = false);
        let rest = (0..self.nodes() as u32).filter(|node| among[*node as usize]);
        let mut graph = DiGraph::<u32, ()>::new();
        let mut places = vec![NONE; self.nodes()];
        for node in rest {
            places[node as usize] = graph.add_node(node).index() as u32;
        }
        for place in 0..graph.node_count() as u32 {
            let from = NodeIndex::new(place as usize);
            for edge in self.row(graph[from]) {
                if places[edge.to as usize] != NONE {
                    graph.add_edge(from, NodeIndex::new(places[edge.to as usize] as usize), ());
                }
            }
        }
        let mut components: Vec<Vec<u32>> = kosaraju_scc(&graph)
            .into_iter()
            .filter(|part| part.len() > 1)
            .map(|part| {
                let mut nodes: Vec<u32> = part.into_iter().map(|place| graph[place]).collect();
                nodes.sort_unstable();
                nodes
            })
            .collect();
        components.order_by(|component| (component.len(), component[0]));
        components
    }

    /// A shortest path between two nodes that uses only `usable` edges and has at most `length_max`
    /// of them.
    pub fn path(
        &self,
        from: u32,
        to: u32,
        length_max: usize,
        usable: &dyn Fn(u32, Edge) -> bool,
    ) -> Option<Vec<Arc>> {
        let mut reached = rustc_hash::FxHashMap::<u32, Arc>::default();
        let mut queue = VecDeque::from([(from, 0)]);
        while let Some((node, length)) = queue.pop_front() {
            if length == length_max {
                return None;
            }
            for edge in self.row(node) {
                if !usable(node, *edge) || reached.contains_key(&{ edge.to }) {
                    continue;
                }
                reached.insert(edge.to, Arc { from: node, to: edge.to, kind: edge.kind });
                if edge.to == to {
                    return Some(walk_back(&reached, from, to));
                }
                queue.push_back((edge.to, length + 1));
            }
        }
        None
    }

    /// A shortest cycle of a strongly connected component. In a large component, only cycles
    /// through its first [`SOURCES_MAX`] nodes are considered.
    pub(crate) fn shortest_cycle(&self, component: &[u32]) -> Vec<Arc> {
        let mut best: Option<Vec<Arc>> = None;
        let within = |_: u32, edge: Edge| component.binary_search(&{ edge.to }).is_ok();
        for node in component.iter().take(SOURCES_MAX) {
            let length_max = best.as_ref().map_or(usize::MAX, |cycle| cycle.len() - 1);
            if length_max < 2 {
                break;
            }
            if let Some(cycle) = self.path(*node, *node, length_max, &within) {
                best = Some(cycle);
            }
        }
        best.expect("each node of a component is on a cycle")
    }
}

/// Largest number of nodes of a component from which a shortest cycle is searched.
const SOURCES_MAX: usize = 400;

fn walk_back(reached: &rustc_hash::FxHashMap<u32, Arc>, from: u32, to: u32) -> Vec<Arc> {
    let mut path = vec![reached[&to]];
    while path[path.len() - 1].from != from {
        path.push(reached[&{ path[path.len() - 1].from }]);
    }
    path.reverse();
    path
}

#[cfg(test)]
mod tests {
    use super::{Arc, Graph, Kind};

    fn graph(nodes: usize, pairs: &[(u32, u32)]) -> Graph {
        let arc = |(from, to): &(u32, u32)| Arc { from: *from, to: *to, kind: Kind::WriteWrite };
        Graph::new(nodes, &pairs.iter().map(arc).collect::<Vec<_>>())
    }

    #[test]
    fn without_cycles_all_nodes_have_an_order() {
        let graph = graph(4, &[(3, 1), (1, 2), (3, 0), (0, 2)]);
        assert_eq!(graph.topological(), [3, 1, 0, 2]);
        assert!(graph.components().is_empty());
    }

    #[test]
    fn the_shortest_cycle_of_each_knot_is_found() {
        let graph =
            graph(8, &[(0, 1), (1, 2), (2, 3), (3, 0), (2, 0), (3, 4), (5, 6), (6, 5), (6, 7)]);
        assert_eq!(graph.components(), [vec![5, 6], vec![0, 1, 2, 3]]);
        let cycle = graph.shortest_cycle(&[0, 1, 2, 3]);
        assert_eq!(
            cycle.iter().map(|arc| (arc.from, arc.to)).collect::<Vec<_>>(),
            [(0, 1), (1, 2), (2, 0)]
        );
    }
}
