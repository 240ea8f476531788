//! Relations between transactions: which one must precede which at a level, and why.
//!
//! At most levels, a transaction is one node of the graph. Snapshot levels use two nodes, its start
//! and its commit. Reads belong to the start and writes to the commit. An edge from a reader to the
//! transaction that overwrote its version therefore ends at a commit, from which no edge leads back
//! to a start at the same time. A level holds if and only if the open versions have an order
//! without a cycle.

use wrack_history::Moment;

use super::finding::Step;
use super::graph::{Arc, Graph, Kind, NONE};
use super::level::Level;
use super::rows::Rows;
use super::transactions::{Overwriter, Transactions};

/// The relations that a level considers.
#[derive(Clone, Copy, Debug)]
pub struct View {
    /// Whether a transaction has separate nodes for its start and its commit.
    pub split: bool,
    /// Whether a writer observes the versions that it overwrites, so that its start also comes
    /// after them.
    pub writers_see: bool,
    /// Which kinds of relations the level considers.
    pub reads: bool,
    pub overwrites: bool,
    pub sessions: bool,
    pub real_time: bool,
    /// Whether indeterminate transactions are ignored. If a level allows reads of data that was
    /// rolled back later, a read does not prove that the writer took effect.
    pub only_ok: bool,
}

impl View {
    /// The relations that this level considers.
    pub fn of(level: Level) -> Self {
        let whole = Self {
            split: false,
            writers_see: true,
            reads: true,
            overwrites: true,
            sessions: level.has_sessions(),
            real_time: level.has_real_time(),
            only_ok: level == Level::ReadUncommitted,
        };
        match level {
            Level::ReadUncommitted => Self { reads: false, overwrites: false, ..whole },
            Level::ReadCommitted
            | Level::ReadCommittedAxiomatic
            | Level::ReadAtomic
            | Level::Causal
            | Level::ParallelSnapshotIsolation => Self { overwrites: false, ..whole },
            Level::Prefix => Self { split: true, writers_see: false, ..whole },
            Level::SnapshotIsolation
            | Level::StrongSessionSnapshotIsolation
            | Level::StrongSnapshotIsolation => Self { split: true, ..whole },
            Level::RepeatableRead
            | Level::Serializable
            | Level::StrongSessionSerializable
            | Level::StrictSerializable => whole,
        }
    }

    /// The node of a transaction's reads.
    pub fn start(self, transaction: u32) -> u32 {
        if self.split { 2 * transaction } else { transaction }
    }

    /// The node of a transaction's writes.
    pub fn commit(self, transaction: u32) -> u32 {
        if self.split { 2 * transaction + 1 } else { transaction }
    }

    /// The edge to a transaction `to` that observed `from`.
    pub fn sees(self, from: u32, to: u32, kind: Kind) -> Arc {
        Arc { from: self.commit(from), to: self.start(to), kind }
    }

    /// The edge to a transaction `to` that overwrote a version of `from`.
    pub fn follows(self, from: u32, to: u32, kind: Kind) -> Arc {
        let to = if self.writers_see { self.start(to) } else { self.commit(to) };
        Arc { from: self.commit(from), to, kind }
    }

    /// The edge to a transaction `to` that overwrote a version that `from` read.
    pub fn escapes(self, from: u32, to: u32) -> Arc {
        Arc { from: self.start(from), to: self.commit(to), kind: Kind::ReadWrite }
    }

    /// The edge to a transaction `to` that overwrites `from` in each order that explains the
    /// history.
    pub(crate) fn forces(self, from: u32, to: u32) -> Arc {
        self.follows(from, to, Kind::Forced)
    }
}

/// The known relations of a history at a level.
#[derive(Clone)]
pub struct Relations {
    pub view: View,
    pub arcs: Vec<Arc>,
    /// The transaction of each node, or [`NONE`].
    pub owners: Vec<u32>,
}

impl Relations {
    /// All relations that follow directly from the history.
    pub fn known(history: &Transactions<'_>, view: View) -> Self {
        let count = history.len() as u32;
        let owners: Vec<u32> = match view.split {
            true => (0..2 * count).map(|node| node / 2).collect(),
            false => (0..count).collect(),
        };
        // As many as most histories need, because a vector that grows needs twice its memory.
        let accesses = 2 * history.reads.all().len() + history.versions.len();
        let arcs = Vec::with_capacity(owners.len() + 3 * history.len() + accesses);
        let mut relations = Self { view, arcs, owners };
        if view.split {
            let inner = |t| Arc { from: view.start(t), to: view.commit(t), kind: Kind::Inner };
            relations.arcs.extend((0..count).map(inner));
        }
        relations.versions(history);
        if view.reads {
            relations.reads(history);
        }
        if view.overwrites {
            relations.overwrites(history);
        }
        if view.sessions {
            relations.sessions(history);
        }
        if view.real_time {
            relations.real_time(history);
        }
        relations
    }

    /// The graph of these relations.
    pub fn graph(&self) -> Graph {
        Graph::new(self.owners.len(), &self.arcs)
    }

    fn node(&mut self) -> u32 {
        self.owners.push(NONE);
        self.owners.len() as u32 - 1
    }

    /// The known orders of versions.
    fn versions(&mut self, history: &Transactions<'_>) {
        let view = self.view;
        let writer = |version: &u32| history.writer(*version);
        let counts = |writer: &u32| !view.only_ok || history.operation(*writer).is_ok();
        for (chain, loose) in history.chains.iter().zip(&history.loose) {
            let mut last = NONE;
            for next in chain.iter().map(writer).filter(counts) {
                if last != NONE && last != next {
                    self.push(view.follows(last, next, Kind::WriteWrite));
                }
                last = next;
            }
            let loose = loose.iter().map(writer).filter(counts);
            for next in loose.filter(|next| last != NONE && *next != last) {
                self.push(view.follows(last, next, Kind::WriteWrite));
            }
        }
    }

    fn reads(&mut self, history: &Transactions<'_>) {
        let view = self.view;
        for reader in 0..history.len() as u32 {
            for read in history.reads.row(reader) {
                let writer = history.writer(read.version);
                if writer != NONE {
                    self.push(view.sees(writer, reader, Kind::WriteRead));
                }
            }
        }
    }

    /// Edges from each reader to the first transaction that is known to have overwritten its
    /// version.
    fn overwrites(&mut self, history: &Transactions<'_>) {
        let mut gates = vec![NONE; history.keys.len()];
        for reader in 0..history.len() as u32 {
            for read in history.reads.row(reader) {
                match history.overwriter(read.key, read.version) {
                    Overwriter::Known(writer) => self.push(self.view.escapes(reader, writer)),
                    Overwriter::Loose => self.loosely(history, reader, read.key, &mut gates),
                    Overwriter::Unknown => (),
                }
            }
        }
    }

    /// Edges from a reader to all writers of a key whose order is open. If possible, all readers
    /// share one intermediate node per key.
    fn loosely(&mut self, history: &Transactions<'_>, reader: u32, key: u32, gates: &mut [u32]) {
        let view = self.view;
        let loose = &history.loose[key as usize];
        let writers = || loose.iter().map(|version| history.writer(*version));
        if loose.len() < 3 || history.written(reader, key).is_some() {
            for writer in writers() {
                self.push(view.escapes(reader, writer));
            }
            return;
        }
        if gates[key as usize] == NONE {
            let gate = self.node();
            gates[key as usize] = gate;
            for writer in writers() {
                self.push(Arc { from: gate, to: view.commit(writer), kind: Kind::Inner });
            }
        }
        let from = view.start(reader);
        self.push(Arc { from, to: gates[key as usize], kind: Kind::ReadWrite });
    }

    fn sessions(&mut self, history: &Transactions<'_>) {
        for (next, before) in history.previous.iter().enumerate() {
            if *before != NONE {
                self.push(self.view.sees(*before, next as u32, Kind::Session));
            }
        }
    }

    /// Real-time order with barriers. Transactions that completed since the last barrier precede
    /// the next one, and each new transaction comes after the last barrier. This needs at most
    /// three edges per transaction.
    fn real_time(&mut self, history: &Transactions<'_>) {
        let mut completed: Vec<u32> = Vec::new();
        let mut barrier = NONE;
        for (_, is_completion, transaction) in moments(history) {
            if is_completion {
                completed.push(transaction);
                continue;
            }
            if !completed.is_empty() {
                let next = self.node();
                let before = completed.drain(..).map(|done| self.view.commit(done));
                let before = before.chain((barrier != NONE).then_some(barrier));
                let arc = |from| Arc { from, to: next, kind: Kind::RealTime };
                let arcs: Vec<Arc> = before.map(arc).collect();
                self.arcs.extend(arcs);
                barrier = next;
            }
            if barrier != NONE {
                let to = self.view.start(transaction);
                self.push(Arc { from: barrier, to, kind: Kind::RealTime });
            }
        }
    }

    fn push(&mut self, arc: Arc) {
        if arc.from != arc.to {
            self.arcs.push(arc);
        }
    }

    /// Converts a path of a graph with one node per transaction to steps.
    pub(crate) fn steps_of_path(&self, path: &[Arc]) -> Vec<Step> {
        let step = |arc: &Arc| Step {
            from: arc.from,
            to: arc.to,
            kind: arc.kind,
            key: None,
            reader: None,
        };
        path.iter().map(step).collect()
    }

    /// Converts a cycle of nodes to a cycle of transactions.
    pub fn steps(&self, cycle: &[Arc]) -> Vec<Step> {
        let owner = |node: u32| self.owners[node as usize];
        let begin = cycle.iter().position(|arc| owner(arc.from) != NONE);
        let begin = begin.expect("each cycle contains a transaction");
        let mut steps = Vec::new();
        let mut from = owner(cycle[begin].from);
        let mut kind = Kind::Inner;
        for arc in cycle[begin..].iter().chain(&cycle[..begin]) {
            if kind == Kind::Inner {
                kind = arc.kind;
            }
            let to = owner(arc.to);
            if to == NONE {
                continue;
            }
            if to != from {
                steps.push(Step { from, to, kind, key: None, reader: None });
                from = to;
            }
            kind = Kind::Inner;
        }
        steps
    }
}

/// The time of each invocation and completion, in order. Indeterminate transactions never complete.
pub fn moments(history: &Transactions<'_>) -> Vec<(u64, bool, u32)> {
    let mut moments = Vec::with_capacity(2 * history.len());
    for transaction in 0..history.len() as u32 {
        let (begin, end) = history.span(transaction);
        moments.push((begin, false, transaction));
        if end != Moment::NEVER.index {
            moments.push((end, true, transaction));
        }
    }
    moments.sort_unstable();
    moments
}

/// The readers of each version. The initial versions come last, sorted by key.
pub struct Readers {
    rows: Rows<u32>,
    versions: u32,
}

impl Readers {
    pub fn of(history: &Transactions<'_>) -> Self {
        let mut readers = Vec::with_capacity(history.reads.all().len());
        for reader in 0..history.len() as u32 {
            let reads = history.reads.row(reader).iter();
            readers.extend(reads.map(|read| (history.number(*read), reader)));
        }
        let rows = Rows::sorted(history.versions.len() + history.keys.len(), &readers);
        Self { rows, versions: history.versions.len() as u32 }
    }

    pub(crate) fn of_version(&self, version: u32) -> &[u32] {
        self.rows.row(version)
    }

    /// The readers of a key's initial value.
    pub(crate) fn of_initial(&self, key: u32) -> &[u32] {
        self.rows.row(self.versions + key)
    }
}
