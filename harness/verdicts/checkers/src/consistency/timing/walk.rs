//! The configuration of a [`search`](super::search): the operations that are taken, and the state of
//! each key. It is remembered by a hash of 128 bits.

use rustc_hash::FxHashSet;
use wrack_guarantees::sequential::{AnyModel, Model};
use wrack_history::sort::OrderBy;

/// A time, and the index of its event for equal times.
pub(super) type Point = (i128, u64);
pub(super) const NEVER: Point = (i128::MAX, u64::MAX);
/// The largest number of operations that an answer names.
const NAMED_MAX: usize = 8;

/// An operation that may have taken effect. Clients and keys are numbered from 0.
pub(super) struct Item {
    pub id: u64,
    pub client: usize,
    pub key: usize,
    pub step: u32,
    pub is_read: bool,
    pub begin: Point,
    /// [`NEVER`] if it need not take effect.
    pub end: Point,
}

/// What all walks of a search share.
pub(super) struct Rules {
    models: Vec<AnyModel>,
    /// Sorted by their begin, so that each stands after all that precede it.
    pub items: Vec<Item>,
    gap_ns: i128,
    /// The number of items that walks have looked at.
    pub looks: u64,
    /// The first end of a waiting item of each client; valid in the look with this number.
    ends: Vec<(u64, Point)>,
    /// The illegal items of the latest point at which nothing was legal.
    furthest: Vec<usize>,
}

impl Rules {
    pub fn new(models: Vec<AnyModel>, items: Vec<Item>, gap_ns: u64) -> Self {
        let clients = items.iter().map(|item| item.client + 1).max().unwrap_or(0);
        let ends = vec![(0, NEVER); clients];
        Self { models, items, gap_ns: gap_ns.into(), looks: 0, ends, furthest: Vec::new() }
    }

    pub fn keys(&self) -> usize {
        self.models.len()
    }

    /// The ids of the operations at which the longest orders fail.
    pub(crate) fn furthest(&self) -> Vec<u64> {
        self.furthest.iter().take(NAMED_MAX).map(|item| self.items[*item].id).collect()
    }

    fn after(&self, state: u32, item: &Item) -> Option<u32> {
        self.models[item.key].step(&state, &item.step)
    }
}

/// An order of some of its members, which are items. A member is named by its place.
pub(super) struct Walk {
    members: Vec<usize>,
    /// The ring of members that are not taken: previous and next. `members.len()` is its start.
    links: Vec<(usize, usize)>,
    /// The number of members that must still be taken.
    pub owed: usize,
    /// The states of the keys from the first one of a member on.
    first_key: usize,
    states: Vec<u32>,
    /// The taken members, each with the previous state of its key.
    pub taken: Vec<(usize, u32)>,
    hash: u128,
    /// Configurations that no order continues.
    dead: FxHashSet<u128>,
}

impl Walk {
    pub fn new(rules: &Rules, members: Vec<usize>) -> Self {
        let items = || members.iter().map(|item| &rules.items[*item]);
        let first_key = items().map(|item| item.key).min().unwrap_or(0);
        let keys = first_key..items().map(|item| item.key + 1).max().unwrap_or(0);
        let ring = members.len() + 1;
        Self {
            links: (0..ring).map(|at| ((at + ring - 1) % ring, (at + 1) % ring)).collect(),
            owed: items().filter(|item| item.end != NEVER).count(),
            first_key,
            states: rules.models[keys].iter().map(Model::initial).collect(),
            members,
            taken: Vec::new(),
            hash: 0,
            dead: FxHashSet::default(),
        }
    }

    pub fn is_dead(&self) -> bool {
        self.dead.contains(&self.hash)
    }

    /// Remembers that no order continues from here; returns whether that is new.
    pub(crate) fn die(&mut self) -> bool {
        self.dead.insert(self.hash)
    }

    /// Takes all legal reads that may come next, because they change nothing. Returns the other
    /// members that may come next: the legal ones, and the illegal ones that are owed.
    pub fn look(&mut self, rules: &mut Rules) -> (Vec<usize>, Vec<usize>) {
        let (mut legal, mut illegal) = (Vec::new(), Vec::new());
        let (look, mut deadline) = (rules.looks + 1, i128::MAX);
        let mut at = self.links[self.members.len()].1;
        while at < self.members.len() && rules.items[self.members[at]].begin.0 <= deadline {
            rules.looks += 1;
            let item = &rules.items[self.members[at]];
            let (seen, end) = rules.ends[item.client];
            let end = if seen == look { end } else { NEVER };
            let is_next = item.begin < end;
            let state = self.states[item.key - self.first_key];
            let is_legal = is_next && rules.after(state, item).is_some();
            if is_legal && item.is_read {
                self.take(rules, at);
            } else {
                rules.ends[item.client] = (look, end.min(item.end));
                deadline = deadline.min(item.end.0.saturating_add(rules.gap_ns));
                if is_legal {
                    legal.push(at);
                } else if is_next && item.end != NEVER {
                    illegal.push(at);
                }
            }
            at = self.links[at].1;
        }
        let first = illegal.first().map(|at| &self.members[*at]);
        if legal.is_empty() && first > rules.furthest.first() {
            rules.furthest = illegal.iter().map(|at| self.members[*at]).collect();
        }
        (legal, illegal)
    }

    /// Whether some order leaves at most `goal` members owed; also `true` if the `steps` run out.
    pub fn reaches(&mut self, rules: &mut Rules, goal: usize, steps: &mut u32) -> bool {
        let before = self.taken.len();
        let (mut choices, _) = self.look(rules);
        choices.order_by(|at| rules.items[self.members[*at]].end);
        *steps = steps.saturating_sub(1);
        let reaches = self.owed <= goal
            || *steps == 0
            || !self.is_dead()
                && choices.into_iter().any(|at| {
                    self.take(rules, at);
                    let reaches = self.reaches(rules, goal, steps);
                    self.undo_to(rules, self.taken.len() - 1);
                    reaches
                });
        if !reaches {
            self.die();
        }
        self.undo_to(rules, before);
        reaches
    }

    pub fn take(&mut self, rules: &Rules, at: usize) {
        let (item, (previous, next)) = (&rules.items[self.members[at]], self.links[at]);
        let before = self.states[item.key - self.first_key];
        (self.links[previous].1, self.links[next].0) = (next, previous);
        self.owed -= usize::from(item.end != NEVER);
        self.taken.push((at, before));
        self.change(at, item.key, rules.after(before, item).expect("it is legal"));
    }

    pub(crate) fn undo_to(&mut self, rules: &Rules, length: usize) {
        while self.taken.len() > length {
            let (at, before) = self.taken.pop().expect("it is longer");
            let (item, (previous, next)) = (&rules.items[self.members[at]], self.links[at]);
            (self.links[previous].1, self.links[next].0) = (at, at);
            self.owed += usize::from(item.end != NEVER);
            self.change(at, item.key, before);
        }
    }

    /// Sets the state of a member's key, and adds the member to the hash or removes it.
    fn change(&mut self, at: usize, key: usize, state: u32) {
        let before = std::mem::replace(&mut self.states[key - self.first_key], state);
        let of_state = |state: u32| scatter((key as u64 + 1) << 32 | u64::from(state));
        self.hash ^= scatter(at as u64) ^ of_state(before) ^ of_state(state);
    }
}

/// 128 bits that look random: two outputs of SplitMix64.
pub(super) fn scatter(number: u64) -> u128 {
    let output = |nth: u64| {
        let bits = number.wrapping_mul(2).wrapping_add(nth).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        u128::from(bits ^ bits >> 31)
    };
    output(1) << 64 | output(2)
}
