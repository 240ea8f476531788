//! Searches for a legal order of all operations that respects the certain order.
//!
//! This is the simple search of [`crate::consistency::linearizability`] with two differences. An operation also
//! waits for the earlier ones of its client. And all keys are searched together, because
//! linearizability is local only for orders of intervals: if the clocks prove nothing, it is
//! sequential consistency.
//!
//! A wrong choice for one key shows late, after many choices for other keys that do not matter. Two
//! rules avoid trying all of those. A choice is dropped if its key alone cannot go on for some more
//! operations. And after several dead ends, the search jumps back to a choice for one of the waiting
//! keys, and tries that choice last. It remembers only configurations that it has exhausted, so it
//! stays complete.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::{Effect, Model, ModelError};
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, SmolStr};

use super::walk::{Item, NEVER, Point, Rules, Walk, scatter};
use crate::Evidence;

/// The order that is certain.
#[derive(Clone, Copy)]
pub(super) struct Certain {
    /// Operations of different clients are ordered if more than this time lies between them.
    pub gap_ns: u64,
    /// For DELTA: each read begins earlier by this time.
    pub earlier_ns: Option<u64>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Order,
    /// There is no order; the ids of the operations at which it fails.
    Stuck(Vec<u64>),
    Unknown(String),
}

/// The number of operations that the search may look at, for each allowed state and each operation.
const LOOKS_PER_STATE: u64 = 10;
const LOOKS_PER_OPERATION: u64 = 500;
/// A key must be able to take this many operations; after this many steps it is assumed to be.
const AHEAD: usize = 12;
const AHEAD_STEPS_MAX: u32 = 300;
/// The number of dead ends between two jumps, and of choices that the first jump can undo.
const JUMP: usize = 10;

/// Searches an exact history, or one of its keys. The model reads the operations of `loose`, because
/// their times allow for the error of the clocks.
pub(super) fn search(
    exact: &Evidence<'_>,
    loose: &[Operation],
    certain: Certain,
    key: Option<&SmolStr>,
) -> Answer {
    match rules(exact, loose, certain, key) {
        Ok(rules) => Search::new(rules).run(exact.states_max),
        Err(error) => Answer::Unknown(error.to_string()),
    }
}

fn rules(
    exact: &Evidence<'_>,
    loose: &[Operation],
    certain: Certain,
    key: Option<&SmolStr>,
) -> Result<Rules, ModelError> {
    let loose: FxHashMap<u64, &Operation> = loose.iter().map(|one| (one.id, one)).collect();
    let (mut models, mut items) = (Vec::new(), Vec::new());
    let (mut keys, mut clients) = (FxHashMap::default(), FxHashMap::default());
    let operations = exact.history.operations.iter();
    let operations = operations.filter(|one| key.is_none_or(|key| one.key == *key));
    for operation in operations.filter(|one| one.outcome != Outcome::Fail) {
        let key = *keys.entry(&operation.key).or_insert(models.len());
        if key == models.len() {
            models.push(exact.specification().any()?);
        }
        let step = models[key].compile(loose[&operation.id])?;
        let next = clients.len();
        let client = *clients.entry(operation.session).or_insert(next);
        let (id, is_read) = (operation.id, models[key].effect(&step) == Effect::None);
        let (begin, end) = span(operation, certain);
        if operation.is_ok() || !is_read {
            items.push(Item { id, client, key, step, is_read, begin, end });
        }
    }
    items.order_by(|item| item.begin);
    Ok(Rules::new(models, items, certain.gap_ns))
}

fn span(operation: &Operation, certain: Certain) -> (Point, Point) {
    let (invoke, complete) = (operation.invoke, operation.complete);
    let begin = match certain.earlier_ns.filter(|_| operation.function == "read") {
        Some(earlier_ns) => (i128::from(invoke.ns) - i128::from(earlier_ns), 0),
        None => (invoke.ns.into(), invoke.index),
    };
    (begin, if operation.is_ok() { (complete.ns.into(), complete.index) } else { NEVER })
}

/// For each item, how far its client has come among its items that end at the same time.
fn shares(items: &[Item]) -> Vec<usize> {
    let tick = |item: &Item| (item.client, item.end.0);
    let mut counts = FxHashMap::<_, usize>::default();
    let count = |item: &Item| {
        let count = counts.entry(tick(item)).or_default();
        std::mem::replace(count, *count + 1)
    };
    let before: Vec<usize> = items.iter().map(count).collect();
    items.iter().zip(before).map(|(item, before)| before * 1_024 / counts[&tick(item)]).collect()
}

/// A choice on the way to the current configuration.
struct Choice {
    /// The number of items that were taken before.
    taken: usize,
    item: usize,
    /// The alternatives that are not tried yet, the best last.
    others: Vec<usize>,
}

struct Search {
    rules: Rules,
    all: Walk,
    /// The same walk for each key alone, and the place of each item in the walk of its key.
    keys: Vec<Walk>,
    places: Vec<usize>,
    shares: Vec<usize>,
    /// For each item, the number of dead ends when a jump last undid it.
    undone: Vec<usize>,
    path: Vec<Choice>,
    dead_ends: usize,
    /// The smallest number of owed items so far, and the number of jumps since then.
    best: (usize, usize),
}

impl Search {
    fn new(rules: Rules) -> Self {
        let (mut members, mut places) = (vec![Vec::new(); rules.keys()], Vec::new());
        for (number, item) in rules.items.iter().enumerate() {
            places.push(members[item.key].len());
            members[item.key].push(number);
        }
        Self {
            all: Walk::new(&rules, (0..places.len()).collect()),
            keys: members.into_iter().map(|members| Walk::new(&rules, members)).collect(),
            shares: shares(&rules.items),
            undone: vec![0; places.len()],
            path: Vec::new(),
            dead_ends: 0,
            best: (usize::MAX, 0),
            places,
            rules,
        }
    }

    fn run(&mut self, states_max: u64) -> Answer {
        let of_states = states_max.saturating_mul(LOOKS_PER_STATE);
        let looks_max = of_states.saturating_add(self.places.len() as u64 * LOOKS_PER_OPERATION);
        let mut untried = None;
        while (self.dead_ends as u64) < states_max && self.rules.looks <= looks_max {
            let before = self.all.taken.len();
            let (legal, illegal) = self.all.look(&mut self.rules);
            self.take_in_keys(before);
            if self.all.owed == 0 {
                return Answer::Order;
            }
            if self.all.owed < self.best.0 {
                self.best = (self.all.owed, 0);
            }
            let choices = untried.take().unwrap_or_else(|| self.ranked(&legal));
            if !self.all.is_dead() && self.choose(choices) {
                continue;
            }
            let is_new = self.all.die();
            self.dead_ends += usize::from(is_new);
            let jumps = is_new && self.dead_ends.is_multiple_of(JUMP);
            if jumps && self.jump(&[legal, illegal].concat()) {
                continue;
            }
            let Some(choice) = self.path.pop() else { return Answer::Stuck(self.rules.furthest()) };
            self.undo_to(choice.taken);
            untried = Some(choice.others);
        }
        Answer::Unknown(format!("the search ended after {} dead ends", self.dead_ends))
    }

    /// The items with the best choice last: the one that probably took effect first.
    fn ranked(&self, items: &[usize]) -> Vec<usize> {
        let mut items = items.to_vec();
        items.order_by(|at| (self.undone[*at], self.rules.items[*at].end.0, self.shares[*at]));
        items.reverse();
        items
    }

    /// Takes the best choice with which its key can go on.
    fn choose(&mut self, mut others: Vec<usize>) -> bool {
        let taken = self.all.taken.len();
        while let Some(item) = others.pop() {
            self.all.take(&self.rules, item);
            self.take_in_keys(taken);
            let key = &mut self.keys[self.rules.items[item].key];
            let (goal, mut steps) = (key.owed.saturating_sub(AHEAD), AHEAD_STEPS_MAX);
            if key.reaches(&mut self.rules, goal, &mut steps) {
                self.path.push(Choice { taken, item, others });
                return true;
            }
            self.undo_to(taken);
        }
        false
    }

    /// Undoes a recent choice for the key of a waiting item, and all later ones. The more jumps
    /// have failed, the older the choice can be.
    fn jump(&mut self, waiting: &[usize]) -> bool {
        self.best.1 += 1;
        let (jumps, key) = (self.best.1, |item: &usize| self.rules.items[*item].key);
        let recent = (0..self.path.len()).rev().take(JUMP * (jumps + 1));
        let recent: Vec<usize> = recent
            .filter(|at| waiting.iter().any(|item| key(item) == key(&self.path[*at].item)))
            .collect();
        // A geometric distribution, with a mean that grows with the jumps.
        let random = |nth: usize| scatter((self.dead_ends << 16 | nth) as u64);
        let stops = |nth: &usize| random(*nth).is_multiple_of(jumps.min(5) as u128 + 2);
        let nth = (0..recent.len()).find(stops);
        let Some(at) = nth.map(|nth| recent[nth]).or(recent.last().copied()) else { return false };
        self.undone[self.path[at].item] = self.dead_ends;
        self.undo_to(self.path[at].taken);
        self.path.truncate(at);
        true
    }

    /// Repeats the steps since the first `length` ones in the walks of their keys.
    fn take_in_keys(&mut self, length: usize) {
        for (item, _) in &self.all.taken[length..] {
            self.keys[self.rules.items[*item].key].take(&self.rules, self.places[*item]);
        }
    }

    fn undo_to(&mut self, length: usize) {
        for (item, _) in &self.all.taken[length..] {
            let key = &mut self.keys[self.rules.items[*item].key];
            key.undo_to(&self.rules, key.taken.len() - 1);
        }
        self.all.undo_to(&self.rules, length);
    }
}
