//! Obligations without a recorded order of versions: looks for an order that satisfies all of them.
//!
//! The nodes of a graph are versions and floors, and its edges mean *not newer than*. A floor
//! stands for several versions, which saves edges. An order exists iff no strongly connected
//! component contains two versions. In that case any topological order of the components is one.

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;
use rustc_hash::FxHashMap;
use wrack_history::Operation;

use super::timeline::{Order, Timeline};

/// The maximal number of nodes: about 2 GB.
const NODES_MAX: usize = 1 << 24;
/// No access: the initial value is the oldest version, independent of any operation.
const NONE: u32 = u32::MAX;
/// No guarantee: a cas or an acknowledgement proves the edge.
const PROVEN: u8 = u8::MAX;

/// The constraints on the order of versions.
pub(super) struct AnyOrder<'t, 'a> {
    timeline: &'t Timeline<'a>,
    /// Each edge contains the accesses that imply it.
    graph: DiGraph<(), Because>,
    /// The number of the guarantee whose obligations are added.
    pub rule: u8,
}

#[derive(Clone, Copy)]
struct Because {
    /// The access with the obligation, the access that provided the version, and the read through
    /// which the session learned it; `NONE` if absent.
    accesses: [u32; 3],
    rule: u8,
}

impl Because {
    const NOTHING: Self = Self::proven(NONE);

    const fn proven(access: u32) -> Self {
        Self { accesses: [access, NONE, NONE], rule: PROVEN }
    }
}

/// A lower bound: all versions with a path to this node.
#[derive(Clone, Copy)]
pub(super) struct Floor {
    node: NodeIndex,
    /// The access that provided the version, and the read through which the session learned it, if
    /// no edge contains them yet.
    origin: u32,
    read: u32,
}

/// Two versions that would each have to be newer than the other, and the accesses that imply this.
pub(super) struct Cycle {
    pub accesses: Vec<u32>,
    /// The obligations among them, which cannot all be met.
    pub obligations: Vec<Obligation>,
    /// The numbers of the guarantees whose obligations are involved.
    pub rules: Vec<u8>,
}

/// An access that must not be older than the version of `origin`.
#[derive(Clone, Copy)]
pub(super) struct Obligation {
    pub access: u32,
    pub origin: u32,
    /// The read through which the session learned that version from another session, if it did.
    pub read: Option<u32>,
}

/// The obligations on a path, whose edges are listed from its end. One obligation can span several edges.
fn obligations(path: &[Because]) -> Vec<Obligation> {
    let mut obligations = Vec::new();
    let mut access = NONE;
    let mut read = None;
    for edge in path.iter().filter(|edge| edge.rule != PROVEN) {
        let [obliged, origin, through] = edge.accesses;
        if obliged != NONE {
            access = obliged;
            read = None;
        }
        if through != NONE {
            read = Some(through);
        }
        if origin != NONE {
            obligations.push(Obligation { access, origin, read });
        }
    }
    obligations
}

impl<'t, 'a> AnyOrder<'t, 'a> {
    /// Creates the constraints that hold without any guarantee. With `acknowledged` they include
    /// the order of acknowledged writes.
    pub fn new(timeline: &'t Timeline<'a>, acknowledged: bool) -> Self {
        let (versions, edges) = (timeline.versions(), 2 * timeline.accesses.len());
        let mut graph = DiGraph::with_capacity(versions, edges);
        for _ in 0..versions {
            graph.add_node(());
        }
        for (number, access) in (0..).zip(&timeline.accesses).filter(|(_, one)| !one.is_read) {
            let [initial, version] =
                [access.key, access.learned as u32].map(|version| NodeIndex::new(version as usize));
            graph.add_edge(initial, version, Because::NOTHING);
            if let Some(replaced) = access.replaced {
                graph.add_edge(NodeIndex::new(replaced as usize), version, Because::proven(number));
            }
        }
        let mut order = Self { timeline, graph, rule: 0 };
        let by_index = |one: &Operation| (one.invoke.index, one.complete.index);
        match timeline.clocks.gap_ns {
            _ if !acknowledged => (),
            None => order.acknowledge(|_| 0, by_index),
            Some(gap_ns) => {
                let by_time =
                    |one: &Operation| (one.invoke.ns, one.complete.ns.saturating_add(gap_ns));
                order.acknowledge(|_| 0, by_time);
                order.acknowledge(|one| one.session, by_index);
            }
        }
        order
    }

    /// Adds the order of acknowledgements: a write that was acknowledged before another write of
    /// its key and its `group` was invoked is the older version. `span` gives both moments.
    ///
    /// A node stands for all writes acknowledged so far, so a write needs three edges.
    fn acknowledge(
        &mut self,
        group: fn(&Operation) -> u32,
        span: impl Fn(&Operation) -> (u64, u64),
    ) {
        let writes = (0u32..).zip(&self.timeline.accesses).filter(|(_, access)| !access.is_read);
        let mut events: Vec<(u64, bool, u32)> = Vec::new();
        for (number, access) in writes {
            let (invoke, complete) = span(access.operation);
            events.push((invoke, false, number));
            if access.operation.is_ok() {
                events.push((complete, true, number));
            }
        }
        events.sort_unstable();
        // By key and group: the last node, and the writes that were acknowledged since.
        let mut acknowledged = FxHashMap::<(u32, u32), (Option<NodeIndex>, Vec<u32>)>::default();
        for (_, completes, write) in events {
            let access = &self.timeline.accesses[write as usize];
            let (until, since) =
                acknowledged.entry((access.key, group(access.operation))).or_default();
            if completes {
                since.push(write);
                continue;
            }
            if !since.is_empty() {
                let node = self.graph.add_node(());
                for done in std::mem::take(since) {
                    self.graph.add_edge(self.version(done), node, Because::proven(done));
                }
                if let Some(before) = until.replace(node) {
                    self.graph.add_edge(before, node, Because::NOTHING);
                }
            }
            if let Some(before) = *until {
                self.graph.add_edge(before, self.version(write), Because::proven(write));
            }
        }
    }

    fn version(&self, access: u32) -> NodeIndex {
        NodeIndex::new(self.timeline.accesses[access as usize].learned as usize)
    }

    fn both(&mut self, floor: Option<Floor>, other: Floor) -> Floor {
        let Some(floor) = floor else {
            return other;
        };
        if floor.node == other.node || self.graph.node_count() > NODES_MAX {
            return floor;
        }
        let node = self.graph.add_node(());
        for floor in [floor, other] {
            let accesses = [NONE, floor.origin, floor.read];
            self.graph.add_edge(floor.node, node, Because { accesses, rule: self.rule });
        }
        Floor { node, origin: NONE, read: NONE }
    }

    /// One pair of versions for each set that contradicts itself.
    ///
    /// Errors: the graph exceeds the bound `NODES_MAX`.
    pub fn cycles(&self) -> Result<Vec<Cycle>, String> {
        if self.graph.node_count() > NODES_MAX {
            return Err(format!("the history needs more than {NODES_MAX} ordering constraints"));
        }
        let versions = self.timeline.versions();
        let mut pairs = Vec::new();
        for component in kosaraju_scc(&self.graph) {
            let mut held =
                component.iter().map(|node| node.index()).filter(|node| *node < versions);
            if let (Some(first), Some(second)) = (held.next(), held.next()) {
                pairs.push([first.min(second), first.max(second)].map(|version| version as u32));
            }
        }
        pairs.sort_unstable();
        Ok(pairs.into_iter().map(|pair| self.cycle(pair)).collect())
    }

    fn cycle(&self, versions: [u32; 2]) -> Cycle {
        let [one, other] = versions.map(|version| NodeIndex::new(version as usize));
        let mut path = self.path(one, other);
        path.extend(self.path(other, one));
        let mut accesses: Vec<u32> = path.iter().flat_map(|because| because.accesses).collect();
        accesses.retain(|access| *access != NONE);
        accesses.sort_unstable();
        accesses.dedup();
        let mut rules: Vec<u8> = path.iter().map(|because| because.rule).collect();
        rules.retain(|rule| *rule != PROVEN);
        rules.sort_unstable();
        rules.dedup();
        Cycle { accesses, obligations: obligations(&path), rules }
    }

    /// The reasons for the edges of a shortest path.
    fn path(&self, from: NodeIndex, to: NodeIndex) -> Vec<Because> {
        let mut came = FxHashMap::from_iter([(from, (from, Because::NOTHING))]);
        let mut queue = std::collections::VecDeque::from([from]);
        while let Some(node) = queue.pop_front() {
            if node == to {
                break;
            }
            for edge in self.graph.edges(node) {
                came.entry(edge.target()).or_insert_with(|| {
                    queue.push_back(edge.target());
                    (node, *edge.weight())
                });
            }
        }
        let mut path = Vec::new();
        let mut node = to;
        while node != from {
            let (before, because) = came[&node];
            path.push(because);
            node = before;
        }
        path
    }
}

impl Order for AnyOrder<'_, '_> {
    type Floor = Floor;

    fn raise(&mut self, floor: Option<Floor>, access: u32) -> Floor {
        let node = self.version(access);
        self.both(floor, Floor { node, origin: access, read: NONE })
    }

    fn join(&mut self, floor: Option<Floor>, other: Floor, read: u32) -> Floor {
        self.both(floor, Floor { read, ..other })
    }

    fn oblige(&mut self, floor: Floor, access: u32) {
        let version = self.version(access);
        if floor.node != version {
            let accesses = [access, floor.origin, floor.read];
            self.graph.add_edge(floor.node, version, Because { accesses, rule: self.rule });
        }
    }
}
