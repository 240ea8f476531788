//! The nemesis's scheduled actions.

use std::collections::BTreeSet;

use super::Name;

/// An action on an occurrence of a fault. The variants are in the order in which they run at the
/// same instant: a fault ends before the next one begins, and a waiting one gets a last attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Heal,
    Turn,
    /// Evaluates the alert or metric that an action waits for.
    Evaluate,
    Inject,
    GiveUp,
}

/// All scheduled actions, in order of time.
#[derive(Default)]
pub(super) struct Agenda {
    items: BTreeSet<(u64, Step, Name)>,
    /// The earliest time. It is stored because the engine queries it for every event.
    next_ns: Option<u64>,
}

impl Agenda {
    pub fn push(&mut self, ns: u64, step: Step, name: Name) {
        self.items.insert((ns, step, name));
        self.next_ns = self.items.first().map(|(ns, ..)| *ns);
    }

    /// Takes the next action that is due by `now`, with its due time.
    pub fn pop(&mut self, now: u64) -> Option<(u64, Step, Name)> {
        if self.next_ns? > now {
            return None;
        }
        let item = self.items.pop_first();
        self.next_ns = self.items.first().map(|(ns, ..)| *ns);
        item
    }

    /// Takes the actions on some occurrences from another agenda, in place of its own.
    pub fn replace(&mut self, other: Self, is_replaced: impl Fn(&Name) -> bool) {
        self.items.retain(|(.., name)| !is_replaced(name));
        self.items.extend(other.items.into_iter().filter(|(.., name)| is_replaced(name)));
        self.next_ns = self.items.first().map(|(ns, ..)| *ns);
    }

    pub fn next_ns(&self) -> Option<u64> {
        self.next_ns
    }
}
