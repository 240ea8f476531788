//! Decides open orders of versions with a SAT solver.
//!
//! A variable states which of two versions of a key is older. The solver proposes an order of all
//! pairs. Each resulting cycle becomes a clause that excludes this combination of choices. The
//! search ends when a proposal has no cycle, so that the level holds, or when the solver finds no
//! further proposal, so that the level is violated. Transitivity needs no clauses, because three
//! versions in a circular order are a cycle.
//!
//! Parallel snapshot isolation allows some cycles. It requires that no transaction that overwrote a
//! version precedes a reader of that version. A path that violates this becomes a clause in the
//! same way.

use batsat::{BasicSolver, Lit, SolverInterface, lbool};
use rustc_hash::FxHashMap;

use super::graph::{Arc, Graph, Kind};
use super::relations::{Readers, Relations};
use super::saturation::{Pair, edges};
use super::schedule::likely;
use super::transactions::{Overwriter, Transactions};

pub enum Found {
    /// For each pair, whether the first is the older one.
    Orders(Vec<bool>),
    /// No order exists.
    Nothing,
    /// The search reached a limit.
    Unknown,
}

/// The condition that an order of versions must meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// No cycle.
    NoCycle,
    /// There is no cycle of reads and overwrites, and no transaction that overwrote a version
    /// precedes one of its readers.
    NoSingle,
}

/// Largest number of clauses per proposal.
const CLAUSES_MAX: usize = 200;
/// Largest number of examined edges over all proposals.
const EDGES_MAX: usize = 500_000_000;
/// Approximate number of edges that follow from the order of two versions.
const EDGES_PER_PAIR: usize = 3;

/// Largest number of proposals for a whole history.
pub(crate) const PROPOSALS_MAX: usize = 20_000;

/// Searches for an order of these pairs, with at most `proposals_max` proposals of the solver. With
/// [`Wanted::NoSingle`], the relations contain only reads and overwrites, and `forced` contains the
/// other known orders of versions.
pub fn search(
    history: &Transactions<'_>,
    relations: &Relations,
    readers: &Readers,
    (pairs, forced): (&[Pair], &[(u32, u32)]),
    wanted: Wanted,
    proposals_max: usize,
) -> Found {
    let mut search = Search {
        history,
        relations,
        readers,
        pairs,
        forced,
        known: relations.arcs.iter().map(|arc| (arc.from, arc.to)).collect(),
        solver: BasicSolver::default(),
        literals: Vec::with_capacity(pairs.len()),
    };
    search.known.sort_unstable();
    search.known.dedup();
    let likely = likely(history, &relations.owners, &relations.graph());
    let place = |version: u32| likely[relations.view.commit(history.writer(version)) as usize];
    for pair in pairs {
        // The first proposal follows the expected order, which leaves few cycles to exclude.
        let first = place(pair.one) < place(pair.other);
        let variable = search.solver.new_var(lbool::from(first), true);
        search.literals.push(Lit::new(variable, true));
    }
    // Each proposal builds a graph from the known relations and the edges of each pair.
    let edges = relations.arcs.len() + EDGES_PER_PAIR * pairs.len();
    for _ in 0..proposals_max.min(EDGES_MAX / edges.max(1)).max(1) {
        if search.solver.solve_limited(&[]) != lbool::TRUE {
            return Found::Nothing;
        }
        let orders: Vec<bool> = (0..pairs.len())
            .map(|place| search.solver.value_lit(search.literals[place]) == lbool::TRUE)
            .collect();
        let clauses = search.refute(&orders, wanted);
        if clauses.is_empty() {
            return Found::Orders(orders);
        }
        for mut clause in clauses {
            search.solver.add_clause_reuse(&mut clause);
        }
    }
    Found::Unknown
}

struct Search<'a> {
    history: &'a Transactions<'a>,
    relations: &'a Relations,
    readers: &'a Readers,
    pairs: &'a [Pair],
    forced: &'a [(u32, u32)],
    /// Edges that hold for each choice, sorted.
    known: Vec<(u32, u32)>,
    solver: BasicSolver,
    /// For each pair, the literal that the first version is older.
    literals: Vec<Lit>,
}

/// The choice that implies each edge.
type Reasons = FxHashMap<(u32, u32), Lit>;

impl Search<'_> {
    /// Clauses that exclude a proposal.
    fn refute(&self, orders: &[bool], wanted: Wanted) -> Vec<Vec<Lit>> {
        let mut arcs = self.relations.arcs.clone();
        let mut reasons = Reasons::default();
        let mut overwritten: Vec<(u32, u32, Option<Lit>)> = Vec::new();
        for ((pair, first), literal) in self.pairs.iter().zip(orders).zip(&self.literals) {
            let (older, newer, literal) = match first {
                true => (pair.one, pair.other, *literal),
                false => (pair.other, pair.one, !*literal),
            };
            let view = self.relations.view;
            for arc in edges(self.history, view, self.readers, (older, newer), Kind::WriteWrite) {
                if self.known.binary_search(&(arc.from, arc.to)).is_err() {
                    reasons.entry((arc.from, arc.to)).or_insert(literal);
                    arcs.push(arc);
                }
            }
            if wanted == Wanted::NoSingle {
                let to = self.history.writer(newer);
                let readers = self.readers.of_version(older).iter().filter(|reader| **reader != to);
                overwritten.extend(readers.map(|reader| (*reader, to, Some(literal))));
            }
        }
        let graph = Graph::new(self.relations.owners.len(), &arcs);
        let mut clauses = self.cycles(&graph, &reasons);
        if clauses.is_empty() && wanted == Wanted::NoSingle {
            overwritten.extend(overwritten_for_sure(self.history));
            for (older, newer) in self.forced {
                let to = self.history.writer(*newer);
                let readers =
                    self.readers.of_version(*older).iter().filter(|reader| **reader != to);
                overwritten.extend(readers.map(|reader| (*reader, to, None)));
            }
            self.singles(&graph, &reasons, &overwritten, &mut clauses);
        }
        clauses.sort();
        clauses.dedup();
        clauses
    }

    fn cycles(&self, graph: &Graph, reasons: &Reasons) -> Vec<Vec<Lit>> {
        let mut clauses = Vec::new();
        for component in graph.components() {
            let within =
                |_: u32, edge: super::graph::Edge| component.binary_search(&{ edge.to }).is_ok();
            let each = CLAUSES_MAX / 10;
            for node in component.iter().step_by(component.len().div_ceil(each)) {
                let cycle = graph.path(*node, *node, usize::MAX, &within);
                clauses
                    .push(clause(&cycle.expect("each node of a component is on a cycle"), reasons));
            }
            if clauses.len() >= CLAUSES_MAX {
                break;
            }
        }
        clauses
    }

    /// Adds a clause for each transaction that overwrote a version and precedes one of its readers.
    fn singles(
        &self,
        graph: &Graph,
        reasons: &Reasons,
        overwritten: &[(u32, u32, Option<Lit>)],
        clauses: &mut Vec<Vec<Lit>>,
    ) {
        let ranks = likely(self.history, &self.relations.owners, graph);
        for (reader, writer, literal) in overwritten {
            if let Some(path) = path_back(graph, &ranks, *writer, *reader) {
                let mut clause = clause(&path, reasons);
                clause.extend(literal.map(|literal| !literal));
                clause.sort();
                clause.dedup();
                clauses.push(clause);
                if clauses.len() >= CLAUSES_MAX {
                    return;
                }
            }
        }
    }
}

/// A clause that excludes the combination of choices behind these edges.
fn clause(arcs: &[Arc], reasons: &Reasons) -> Vec<Lit> {
    let mut clause: Vec<Lit> =
        arcs.iter().filter_map(|arc| reasons.get(&(arc.from, arc.to))).map(|lit| !*lit).collect();
    clause.sort();
    clause.dedup();
    clause
}

/// A path in an acyclic graph, if there is one. `ranks` is a topological order.
pub(crate) fn path_back(graph: &Graph, ranks: &[u32], from: u32, to: u32) -> Option<Vec<Arc>> {
    let limit = ranks[to as usize];
    if ranks[from as usize] >= limit {
        return None;
    }
    graph.path(from, to, usize::MAX, &|_, edge| ranks[edge.to as usize] <= limit)
}

/// Readers, each with the writers that are known to have overwritten its version.
fn overwritten_for_sure(history: &Transactions<'_>) -> Vec<(u32, u32, Option<Lit>)> {
    let mut sure = Vec::new();
    overwritten(history, &mut |reader, writer| sure.push((reader, writer, None)));
    sure
}

/// Calls `take` for each reader and each writer that can have been the first to overwrite its
/// version.
pub fn overwritten(history: &Transactions<'_>, take: &mut dyn FnMut(u32, u32)) {
    let mut pass = |reader, writer| {
        if reader != writer {
            take(reader, writer);
        }
    };
    for reader in 0..history.len() as u32 {
        for read in history.reads.row(reader) {
            match history.overwriter(read.key, read.version) {
                Overwriter::Known(writer) => pass(reader, writer),
                Overwriter::Loose => history.loose[read.key as usize]
                    .iter()
                    .for_each(|loose| pass(reader, history.writer(*loose))),
                Overwriter::Unknown => (),
            }
        }
    }
}
