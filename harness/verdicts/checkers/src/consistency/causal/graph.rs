//! The causal order as vector clocks.
//!
//! The predecessors of an access form a prefix of every *line*. A line is a session, or a single
//! write with unknown outcome. So a clock needs only one number per line.

use rustc_hash::FxHashMap;

use crate::support::unique::{Source, Unique};

/// Upper bound for the numbers in all clocks together: 512 MB.
const CELLS_MAX: usize = 1 << 27;
pub(crate) const NONE: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unit {
    Session,
    Process,
}

/// A read or a write with its direct predecessors.
pub(crate) struct Node {
    pub access: u32,
    pub key: u32,
    /// The line of the access, and its position in it, from 1.
    pub line: u32,
    pub place: u32,
    /// The previous node of the same session.
    before: u32,
    /// Read or write, with references to other nodes.
    pub kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Write,
    /// A read that returned the write of this node.
    ReadOf(u32),
    ReadInitial,
    /// A read of a value that was never written.
    ReadNowhere,
}

/// The writes of one key by line, each with position and node.
type Writes = Vec<(u32, Vec<(u32, u32)>)>;

/// All ok accesses, and the writes with unknown outcome that were read.
pub(crate) struct Graph {
    pub nodes: Vec<Node>,
    pub lines: usize,
    /// The writes of each key, by number of the key.
    pub writes: Vec<Writes>,
}

pub(crate) type Cycle = Vec<u32>;

impl Graph {
    /// Builds the graph of a history.
    ///
    /// Errors: ok operations of a session overlap, or the clocks exceed `CELLS_MAX`.
    pub fn new(unique: &Unique<'_>, unit: Unit) -> Result<Self, String> {
        let is_read = unique.is_read();
        let mut nodes = Vec::<Node>::new();
        let mut node_of = vec![NONE; unique.accesses.len()];
        let mut sessions = FxHashMap::<u32, Vec<u32>>::default();
        let mut lines = 0;
        let mut line_of = FxHashMap::<u32, u32>::default();
        let mut new_line = || {
            lines += 1;
            lines - 1
        };
        for (access, one) in (0u32..).zip(&unique.accesses) {
            let operation = one.operation;
            if !operation.is_ok() && !is_read[access as usize] {
                continue;
            }
            let number = match unit {
                Unit::Session => operation.session,
                Unit::Process => operation.process,
            };
            let session = sessions.entry(number).or_default();
            let done = session.partition_point(|node| {
                let before: &Node = &nodes[*node as usize];
                let before = unique.accesses[before.access as usize].operation;
                before.id == operation.id || before.precedes(operation)
            });
            let before = done.checked_sub(1).map_or(NONE, |last| session[last]);
            let (line, place) = match operation.is_ok() {
                true if done < session.len() => {
                    let what = if unit == Unit::Session { "session" } else { "process" };
                    return Err(format!(
                        "{what} {number} has successful operations that overlap in time"
                    ));
                }
                true => (*line_of.entry(number).or_insert_with(&mut new_line), done as u32 + 1),
                false => (new_line(), 1),
            };
            let node = nodes.len() as u32;
            if operation.is_ok() {
                session.push(node);
            }
            node_of[access as usize] = node;
            let kind = match (one.is_read, one.source) {
                (false, _) => Kind::Write,
                (true, Source::Write(write)) => Kind::ReadOf(write),
                (true, Source::Initial) => Kind::ReadInitial,
                (true, Source::Nowhere) => Kind::ReadNowhere,
            };
            nodes.push(Node { access, key: one.key, line, place, before, kind });
        }
        let lines = lines as usize;
        if nodes.len().saturating_mul(lines) > CELLS_MAX {
            let operations = nodes.len();
            return Err(format!(
                "{operations} vector clocks of {lines} entries exceed the memory bound"
            ));
        }
        for node in &mut nodes {
            if let Kind::ReadOf(write) = &mut node.kind {
                *write = node_of[*write as usize];
            }
        }
        let writes = writes(&nodes, unique.keys);
        Ok(Self { nodes, lines, writes })
    }

    /// Returns the clocks of all nodes, or a cycle. `further` adds edges, grouped by their end.
    pub fn clocks(&self, further: &Further) -> Result<Clocks, Cycle> {
        let mut clocks =
            Clocks { lines: self.lines, cells: vec![0; self.nodes.len() * self.lines] };
        let mut waits = vec![0u32; self.nodes.len()];
        let mut after = vec![Vec::<u32>::new(); self.nodes.len()];
        for node in 0..self.nodes.len() as u32 {
            for before in self.before(node, further) {
                waits[node as usize] += 1;
                after[before as usize].push(node);
            }
        }
        let mut ready: Vec<u32> =
            (0..self.nodes.len() as u32).filter(|node| waits[*node as usize] == 0).collect();
        let mut done = 0;
        while let Some(node) = ready.pop() {
            done += 1;
            let Node { line, place, .. } = self.nodes[node as usize];
            for &next in &after[node as usize] {
                clocks.join(next, node, (line, place));
                waits[next as usize] -= 1;
                if waits[next as usize] == 0 {
                    ready.push(next);
                }
            }
        }
        if done < self.nodes.len() { Err(self.cycle(&waits, further)) } else { Ok(clocks) }
    }

    /// The direct predecessors of a node.
    fn before<'a>(&'a self, node: u32, further: &'a Further) -> impl Iterator<Item = u32> + 'a {
        let this = &self.nodes[node as usize];
        let write = match this.kind {
            Kind::ReadOf(write) => write,
            _ => NONE,
        };
        let further = further.0.get(&node).into_iter().flatten().copied();
        [this.before, write].into_iter().filter(|node| *node != NONE).chain(further)
    }

    /// A cycle among the nodes that still wait for a predecessor.
    ///
    /// Each of these nodes has a predecessor that also waits, so a walk backward from any of them
    /// visits some node twice.
    fn cycle(&self, waits: &[u32], further: &Further) -> Cycle {
        let waiting = |node: u32| waits[node as usize] > 0;
        let start = (0..self.nodes.len() as u32).find(|node| waiting(*node)).expect("a node waits");
        let mut place = FxHashMap::<u32, usize>::default();
        let (mut path, mut node) = (Vec::new(), start);
        while !place.contains_key(&node) {
            place.insert(node, path.len());
            path.push(node);
            let before = self.before(node, further).find(|before| waiting(*before));
            node = before.expect("a waiting node has a waiting predecessor");
        }
        let mut cycle = path.split_off(place[&node]);
        cycle.reverse();
        self.accesses(cycle)
    }

    pub fn accesses(&self, nodes: impl IntoIterator<Item = u32>) -> Vec<u32> {
        nodes.into_iter().map(|node| self.nodes[node as usize].access).collect()
    }

    /// For each line, the last write of a key that precedes a node.
    pub(crate) fn last_writes<'a>(
        &'a self,
        clocks: &'a Clocks,
        node: u32,
        key: u32,
    ) -> impl Iterator<Item = u32> + 'a {
        self.writes[key as usize].iter().filter_map(move |(line, writes)| {
            let upto = clocks.of(node, *line);
            let known = writes.partition_point(|(place, _)| *place <= upto);
            Some(writes[known.checked_sub(1)?].1)
        })
    }

    /// Whether `one` precedes `other`.
    pub fn is_before(&self, clocks: &Clocks, one: u32, other: u32) -> bool {
        let Node { line, place, .. } = self.nodes[one as usize];
        clocks.of(other, line) >= place
    }
}

fn writes(nodes: &[Node], keys: usize) -> Vec<Writes> {
    let mut by_line = FxHashMap::<(u32, u32), usize>::default();
    let mut writes = vec![Writes::new(); keys];
    for (number, node) in (0u32..).zip(nodes).filter(|(_, node)| node.kind == Kind::Write) {
        let of_key = &mut writes[node.key as usize];
        let place = *by_line.entry((node.key, node.line)).or_insert_with(|| {
            of_key.push((node.line, Vec::new()));
            of_key.len() - 1
        });
        of_key[place].1.push((node.place, number));
    }
    writes
}

/// Edges in addition to the causal order: for each node the nodes that precede it.
#[derive(Default)]
pub(crate) struct Further(pub FxHashMap<u32, Vec<u32>>);

impl Further {
    pub fn add(&mut self, before: u32, node: u32) {
        self.0.entry(node).or_default().push(before);
    }
}

/// For each node, the length of the prefix of each line that precedes it.
pub(crate) struct Clocks {
    lines: usize,
    cells: Vec<u32>,
}

impl Clocks {
    pub fn of(&self, node: u32, line: u32) -> u32 {
        self.cells[node as usize * self.lines + line as usize]
    }

    /// Adds the node at this line and place, and all its predecessors, to the clock of `next`.
    fn join(&mut self, next: u32, node: u32, (line, place): (u32, u32)) {
        let (next, node) = (next as usize * self.lines, node as usize * self.lines);
        let clocks = self.cells.get_disjoint_mut([next, node].map(|at| at..at + self.lines));
        let [one, other] = clocks.expect("no node precedes itself");
        for (mine, other) in one.iter_mut().zip(other) {
            *mine = (*mine).max(*other);
        }
        one[line as usize] = one[line as usize].max(place);
    }
}
