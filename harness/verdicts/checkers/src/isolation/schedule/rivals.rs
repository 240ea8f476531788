//! Writers of one key whose order is open, and which of them can come next.

use smallvec::SmallVec;

use super::Schedule;
use crate::isolation::graph::NONE;
use crate::isolation::transactions::{Access, Transactions};
use crate::isolation::zones::Zones;

/// Largest number of examined rivals per writer.
const RIVALS_MAX: usize = 16;
/// The number of next versions among which rivals are sought. Real time orders almost all later ones.
const NEXT_MAX: usize = 128;
/// Largest number of visited nodes per rival.
const LOOKED_MAX: usize = 2_000;

/// For each key, the versions without a known order.
pub fn open(history: &Transactions<'_>) -> Vec<Vec<u32>> {
    let open = |loose: &Vec<u32>| if loose.len() > 1 { loose.clone() } else { Vec::new() };
    history.loose.iter().map(open).collect()
}

/// Whether the order between this version and others is open.
pub fn has(history: &Transactions<'_>, write: &Access) -> bool {
    history.loose[write.key as usize].len() > 1
        && history.versions[write.version as usize].place == NONE
}

/// The state of a path search.
pub struct Looking {
    /// The last query that visited each node, and the last one in which the node was a target.
    met: Vec<u32>,
    wanted: Vec<u32>,
    question: u32,
    /// The highest position of a target in a topological order.
    limit: u32,
    stack: Vec<u32>,
}

impl Looking {
    /// Creates the state for a graph with this number of nodes.
    pub fn new(nodes: usize) -> Self {
        let (met, wanted) = (vec![0; nodes], vec![0; nodes]);
        Self { met, wanted, question: 0, limit: 0, stack: Vec::new() }
    }

    fn visit(&mut self, node: u32, ranks: &[u32]) {
        let is_new = self.met[node as usize] != self.question;
        if is_new && ranks[node as usize] <= self.limit {
            self.met[node as usize] = self.question;
            self.stack.push(node);
        }
    }
}

impl Schedule<'_> {
    /// Whether the order of two versions of a key is open.
    pub(super) fn is_open(&self, one: u32, other: u32) -> bool {
        let known = |one, other| self.history.is_older(one, other);
        let ordered = |zones: &Zones| zones.has_order(one, other);
        one != other && !known(one, other) && !known(other, one) && !self.zones.is_some_and(ordered)
    }

    /// Whether a writer would come too early. That is the case if a rival, which would come later,
    /// must precede a reader of this writer's version. The writer then waits for the rival.
    pub(super) fn is_early(&mut self, node: u32) -> bool {
        let history = self.history;
        let owner = self.owners[node as usize];
        if !self.commits(node, owner) {
            return false;
        }
        for write in history.writes.row(owner) {
            if self.rivals[write.key as usize].len() < 2 || self.unread[write.version as usize] == 0
            {
                continue;
            }
            let rivals = self.rivals[write.key as usize].iter().copied().take(NEXT_MAX);
            let rivals: SmallVec<u32, RIVALS_MAX> = rivals
                .filter(|rival| self.is_open(write.version, *rival))
                .filter(|rival| !self.reads(history.writer(*rival), write.version))
                .take(RIVALS_MAX)
                .collect();
            for rival in rivals {
                if self.reaches(history.writer(rival), write.version) {
                    for from in self.those_before(rival, owner) {
                        self.add(from, node);
                        self.concluded.push((self.order.len(), from, node));
                    }
                    return true;
                }
            }
        }
        false
    }

    /// The nodes that precede the writer of a newer version: the writer and the readers of the
    /// older one.
    pub(super) fn those_before(&self, older: u32, writer: u32) -> Vec<u32> {
        let readers = self.readers.of_version(older).iter().filter(|reader| **reader != writer);
        let commit = self.view.commit(self.history.writer(older));
        let mut before: Vec<u32> = readers.map(|reader| self.view.start(*reader)).collect();
        before.push(commit);
        before.sort_unstable();
        before.dedup();
        before
    }

    /// Whether a transaction must precede the writer of this version or one of its unscheduled
    /// readers.
    pub(super) fn reaches(&mut self, transaction: u32, version: u32) -> bool {
        let (history, view) = (self.history, self.view);
        self.looking.question += 1;
        self.looking.stack.clear();
        self.looking.limit = 0;
        let readers = self.readers.of_version(version).iter().map(|reader| view.start(*reader));
        for node in readers.chain([view.commit(history.writer(version))]) {
            if self.places[node as usize] == NONE {
                self.looking.wanted[node as usize] = self.looking.question;
                self.looking.limit = self.looking.limit.max(self.ranks[node as usize]);
            }
        }
        self.looking.visit(view.commit(transaction), &self.ranks);
        for _ in 0..LOOKED_MAX {
            let Some(node) = self.looking.stack.pop() else {
                return false;
            };
            self.work(1);
            if self.looking.wanted[node as usize] == self.looking.question {
                return true;
            }
            for edge in self.graph.row(node) {
                self.looking.visit(edge.to, &self.ranks);
            }
            for next in self.arcs.get(&node).into_iter().flatten() {
                self.looking.visit(*next, &self.ranks);
            }
            let owner = self.owners[node as usize];
            if !self.starts(node, owner) {
                continue;
            }
            // A reader of the current version precedes all writers that will overwrite it.
            for read in history.reads.row(owner) {
                if self.current[read.key as usize] == read.version {
                    for rival in self.rivals[read.key as usize].iter().take(RIVALS_MAX) {
                        let writer = history.writer(*rival);
                        if writer != owner {
                            self.looking.visit(view.commit(writer), &self.ranks);
                        }
                    }
                }
            }
        }
        false
    }
}
