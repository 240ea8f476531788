//! The patterns that no causally consistent store can produce.

use super::graph::{Clocks, Cycle, Further, Graph, Kind, NONE};

/// Upper bound for the computed clock entries in a check of causal memory.
const WORK_MAX: u64 = 1 << 32;

/// A bad pattern and the accesses that form it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pattern {
    pub name: &'static str,
    pub accesses: Vec<u32>,
}

impl Pattern {
    /// An explanation for people.
    pub fn meaning(&self) -> &'static str {
        match self.name {
            "ThinAirRead" => "the value was never written",
            "CyclicCO" => {
                "each operation causally precedes the next, and the last precedes the first"
            }
            "WriteCOInitRead" => {
                "the write causally precedes the read, but the read returned the initial value"
            }
            "WriteCORead" => {
                "the second write overwrote the first and causally precedes the read, but the read \
                 returned the first"
            }
            "CyclicCF" => {
                "each operation must precede the next, by causality or because a reader of the \
                 next write had already observed it, and the last must precede the first"
            }
            "CyclicOrder" => {
                "each operation must precede the next, and the last must precede the first"
            }
            "CyclicHB" => {
                "by the reads of one session, each operation must precede the next, and the last \
                 must precede the first"
            }
            _ => {
                "by the reads of its session, the write precedes the read, but the read returned \
                 the initial value"
            }
        }
    }
}

/// The bad patterns of a level: `cc`, `ccv` or `cm`.
///
/// Errors: a check of causal memory would exceed the bound `WORK_MAX`.
pub(crate) fn find(graph: &Graph, level: &str) -> Result<Vec<Pattern>, String> {
    let clocks = match graph.clocks(&Further::default()) {
        Ok(clocks) => clocks,
        Err(accesses) => return Ok(vec![Pattern { name: "CyclicCO", accesses }]),
    };
    let mut patterns = of_causal_order(graph, &clocks);
    if patterns.is_empty() {
        match level {
            "ccv" => patterns.extend(of_conflicts(graph, &clocks)),
            "cm" => patterns = of_sessions(graph)?,
            _ => (),
        }
    }
    Ok(patterns)
}

/// ThinAirRead, WriteCOInitRead and WriteCORead: at most one pattern per read.
///
/// The last write of each line is sufficient: what precedes an earlier one also precedes the last.
fn of_causal_order(graph: &Graph, clocks: &Clocks) -> Vec<Pattern> {
    let pattern =
        |name, nodes: &[u32]| Pattern { name, accesses: graph.accesses(nodes.iter().copied()) };
    let read = |(number, node): (u32, &super::graph::Node)| {
        let mut known = graph.last_writes(clocks, number, node.key);
        match node.kind {
            Kind::Write => None,
            Kind::ReadNowhere => Some(pattern("ThinAirRead", &[number])),
            Kind::ReadInitial => {
                known.next().map(|write| pattern("WriteCOInitRead", &[write, number]))
            }
            Kind::ReadOf(write) => known
                .find(|other| *other != write && graph.is_before(clocks, write, *other))
                .map(|other| pattern("WriteCORead", &[write, other, number])),
        }
    };
    (0u32..).zip(&graph.nodes).filter_map(read).collect()
}

/// The writes that causally precede a read, and so must precede the write that it returned.
fn conflicts<'a>(
    graph: &'a Graph,
    clocks: &'a Clocks,
    read: u32,
) -> impl Iterator<Item = (u32, u32)> + 'a {
    let node = &graph.nodes[read as usize];
    let write = match node.kind {
        Kind::ReadOf(write) => write,
        _ => NONE,
    };
    graph
        .last_writes(clocks, read, node.key)
        .filter(move |other| write != NONE && *other != write)
        .filter(move |other| !graph.is_before(clocks, *other, write))
        .map(move |other| (other, write))
}

/// CyclicCF.
fn of_conflicts(graph: &Graph, clocks: &Clocks) -> Option<Pattern> {
    let mut further = Further::default();
    for read in 0..graph.nodes.len() as u32 {
        for (before, write) in conflicts(graph, clocks, read) {
            further.add(before, write);
        }
    }
    let cycle = graph.clocks(&further).err()?;
    Some(Pattern { name: "CyclicCF", accesses: cycle })
}

/// CyclicHB and WriteHBInitRead, session by session.
///
/// One graph per session is sufficient: more reads only add edges.
fn of_sessions(graph: &Graph) -> Result<Vec<Pattern>, String> {
    let mut sessions = vec![Vec::new(); graph.lines];
    for (number, node) in (0u32..).zip(&graph.nodes).filter(|(_, node)| node.kind != Kind::Write) {
        sessions[node.line as usize].push(number);
    }
    let mut work = 0;
    let mut patterns = Vec::new();
    for reads in sessions.iter().filter(|reads| !reads.is_empty()) {
        let mut further = Further::default();
        loop {
            work += graph.nodes.len() as u64 * graph.lines as u64;
            if work > WORK_MAX {
                return Err("there are too many operations for a check of causal memory".into());
            }
            let clocks = match graph.clocks(&further) {
                Ok(clocks) => clocks,
                Err(accesses) => {
                    patterns.push(Pattern { name: "CyclicHB", accesses });
                    break;
                }
            };
            let new: Vec<(u32, u32)> =
                reads.iter().flat_map(|read| conflicts(graph, &clocks, *read)).collect();
            if new.is_empty() {
                patterns.extend(initial(graph, &clocks, reads));
                break;
            }
            new.into_iter().for_each(|(before, write)| further.add(before, write));
        }
    }
    Ok(patterns)
}

/// WriteHBInitRead: the first occurrence in a session.
fn initial(graph: &Graph, clocks: &Clocks, reads: &[u32]) -> Option<Pattern> {
    let mut reads =
        reads.iter().filter(|read| graph.nodes[**read as usize].kind == Kind::ReadInitial);
    reads.find_map(|&read| {
        let write = graph.last_writes(clocks, read, graph.nodes[read as usize].key).next()?;
        Some(Pattern { name: "WriteHBInitRead", accesses: graph.accesses([write, read]) })
    })
}

/// Looks for a proof that the history has no single order that all processes observe.
///
/// Two rules add edges in turns: a write that precedes a read also precedes the write that the read
/// returned, and a read precedes every write that follows the one it returned. A cycle proves that
/// there is no such order; no cycle proves nothing.
///
/// Bounds: at most `TURNS_MAX` turns.
pub(crate) fn contradiction(graph: &Graph) -> Option<Cycle> {
    const TURNS_MAX: usize = 16;
    let mut further = Further::default();
    for _ in 0..TURNS_MAX {
        let clocks = match graph.clocks(&further) {
            Ok(clocks) => clocks,
            Err(cycle) => return Some(cycle),
        };
        let mut grown = false;
        for read in 0..graph.nodes.len() as u32 {
            for (before, write) in conflicts(graph, &clocks, read) {
                further.add(before, write);
                grown = true;
            }
            for write in overwriting(graph, &clocks, read) {
                further.add(read, write);
                grown = true;
            }
        }
        if !grown {
            return None;
        }
    }
    None
}

/// For each line, the first write that follows the write that a read returned, unless the graph
/// already orders it after the read.
fn overwriting<'a>(
    graph: &'a Graph,
    clocks: &'a Clocks,
    read: u32,
) -> impl Iterator<Item = u32> + 'a {
    let node = &graph.nodes[read as usize];
    let kind = node.kind;
    let follows = move |write: u32| match kind {
        Kind::ReadOf(returned) => graph.is_before(clocks, returned, write),
        Kind::ReadInitial => true,
        _ => false,
    };
    graph.writes[node.key as usize].iter().filter_map(move |(_, writes)| {
        let first = writes.partition_point(|(_, write)| !follows(*write));
        let write = writes.get(first)?.1;
        (!graph.is_before(clocks, read, write)).then_some(write)
    })
}
