//! Which changes a remove or a write had seen, and therefore undoes.
//!
//! Replicas that record their updates tell it exactly. Otherwise a change may have seen every
//! change that began before it completed, and [`Seen`] says which of them it has certainly seen.

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::Change;
use crate::consistency::timing::Clocks;
use crate::replication::deliveries;

/// The changes that a change has certainly seen, if replicas do not record that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Seen {
    /// All that were acknowledged before it began.
    Acknowledged,
    /// Those that were acknowledged more than the bound before it began.
    BeyondTheBound,
    /// Those that its session had made or read.
    InItsSession,
}

/// What is known about the order of the changes of one object.
#[derive(Clone, Copy)]
pub(crate) struct Sight<'a> {
    pub clocks: Clocks,
    pub seen: Seen,
    pub(super) recorded: Option<&'a deliveries::Object>,
}

impl Sight<'_> {
    pub fn new(clocks: Clocks, seen: Seen) -> Self {
        Self { clocks, seen, recorded: None }
    }

    /// By operation: the numbers of those of its updates whose past is recorded.
    pub(super) fn updates(&self) -> FxHashMap<u64, SmallVec<usize, 1>> {
        let mut updates = FxHashMap::<u64, SmallVec<usize, 1>>::default();
        let recorded = self.recorded.iter().flat_map(|object| object.updates.iter().enumerate());
        for (number, update) in recorded.filter(|(_, update)| update.past.is_some()) {
            updates.entry(update.name.operation).or_default().push(number);
        }
        updates
    }

    /// Whether the pasts of both are recorded.
    pub(super) fn is_recorded(later: &Change<'_>, earlier: &Change<'_>) -> bool {
        later.is_recorded() && earlier.is_recorded()
    }

    pub(super) fn may_have_seen(&self, later: &Change<'_>, earlier: &Change<'_>) -> bool {
        if Self::is_recorded(later, earlier) {
            return self.pairs(later, earlier).any(|has_seen| has_seen);
        }
        match later.is_acknowledged() {
            true => !self.clocks.precedes(later.operation, earlier.operation),
            // No replica accepted an operation that has no update.
            false => self.recorded.is_none() || later.is_recorded(),
        }
    }

    pub(super) fn has_seen(&self, later: &Change<'_>, earlier: &Change<'_>) -> bool {
        if Self::is_recorded(later, earlier) {
            return self.pairs(later, earlier).all(|has_seen| has_seen);
        }
        let is_own = later.operation.session == earlier.operation.session;
        earlier.is_acknowledged()
            && self.clocks.precedes(earlier.operation, later.operation)
            && (is_own || self.seen != Seen::InItsSession)
    }

    /// For each pair of their updates, whether the one has seen the other. A retry at another
    /// replica gives an operation several updates, and a read may have any of them.
    fn pairs(&self, later: &Change<'_>, earlier: &Change<'_>) -> impl Iterator<Item = bool> {
        let has_seen =
            |one: usize, other: usize| self.recorded.is_some_and(|all| all.has_seen(one, other));
        later
            .updates
            .iter()
            .flat_map(move |one| earlier.updates.iter().map(move |other| has_seen(*one, *other)))
    }
}
