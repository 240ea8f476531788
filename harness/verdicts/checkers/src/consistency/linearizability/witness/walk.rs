//! A search in depth that remembers how it reached a configuration.
//!
//! It first tries the most common order: reads as soon as they are legal, an unseen write directly
//! before another one (it is *absorbed*), and every other call when it completes. If no choice is
//! left, it backtracks to the last one. If that takes too long, it starts again and checks the
//! operations after each choice.

use std::hash::BuildHasher;

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use smallvec::SmallVec;
use wrack_guarantees::sequential::{Effect, Model};

use super::heuristic::{AHEAD, Heuristic};
use crate::consistency::linearizability::call::{Call, Event, events};

/// A legal order of calls that respects their intervals, by the positions of their operations.
/// Expects the calls in order of invocation.
pub fn witness<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    heuristic: Heuristic<'_, M::State>,
    states_max: u64,
) -> Result<Vec<u32>, String> {
    let events = events(calls);
    let mut seek = Seeking {
        model,
        calls,
        events: &events,
        classes: Classes::of(calls),
        heuristic,
        taken: Vec::new(),
        stack: Vec::new(),
        met: FxHashSet::default(),
        left: states_max,
        careful: false,
    };
    let mut last = seek.walk(states_max / CARELESS);
    if last.is_none() && seek.heuristic.lookahead.is_some() {
        seek.careful = true;
        last = seek.walk(states_max);
    }
    match last {
        Some(last) => Ok(seek.order(last)),
        None if seek.left > 0 && seek.stack.is_empty() => Err("no order was found".into()),
        None => Err(format!("no order was found within {states_max} configurations")),
    }
}

/// The search without checks after each choice gets one part in this many of the configurations.
const CARELESS: u64 = 4;

/// The predecessor of the first call.
const NONE: u32 = u32::MAX;

/// Indeterminate calls by their steps: those of one class are interchangeable.
struct Classes {
    /// The calls of each class, in order of invocation.
    members: Vec<Vec<u32>>,
    /// The class of each call, if it is indeterminate.
    of_call: Vec<Option<usize>>,
}

impl Classes {
    fn of<S: Eq + std::hash::Hash>(calls: &[Call<S>]) -> Self {
        let mut numbers = FxHashMap::default();
        let mut members: Vec<Vec<u32>> = Vec::new();
        let mut of_call = vec![None; calls.len()];
        for (index, call) in calls.iter().enumerate().filter(|(_, call)| !call.required) {
            let class = *numbers.entry(&call.step).or_insert(members.len());
            members.resize(members.len().max(class + 1), Vec::new());
            members[class].push(index as u32);
            of_call[index] = Some(class);
        }
        Self { members, of_call }
    }
}

/// A required call that was invoked and has not taken effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Pending {
    pub call: u32,
    /// Whether an overwriting call took effect since, which this one can directly precede.
    absorbed: bool,
}

/// The state of the search after a part of an order.
struct Node<S> {
    state: S,
    /// The next event.
    position: usize,
    open: SmallVec<Pending, 16>,
    /// How many indeterminate calls of each class have taken effect, without trailing zeros.
    used: SmallVec<u32, 4>,
    /// The last call of the order, as a place in `taken`.
    last: u32,
}

/// A call at its place in an order.
struct Taken {
    call: u32,
    /// The event at which it takes effect.
    position: usize,
    before: u32,
}

struct Seeking<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<M::Step>],
    events: &'a [Event],
    classes: Classes,
    heuristic: Heuristic<'a, M::State>,
    taken: Vec<Taken>,
    stack: Vec<Node<M::State>>,
    /// Hashes of visited nodes. A collision can hide an order, but cannot produce a wrong one.
    met: FxHashSet<u64>,
    /// Nodes that may still be visited.
    left: u64,
    /// Whether the search checks the operations after each choice.
    careful: bool,
}

impl<M: Model> Seeking<'_, M> {
    fn first(&self) -> Node<M::State> {
        Node {
            state: self.model.initial(),
            position: 0,
            open: SmallVec::new(),
            used: SmallVec::new(),
            last: NONE,
        }
    }

    /// Searches from the beginning, up to `states_max` nodes; returns the last call of an order.
    fn walk(&mut self, states_max: u64) -> Option<u32> {
        self.met.clear();
        self.taken.clear();
        let first = self.first();
        self.stack = vec![first];
        for _ in 0..states_max.min(self.left) {
            let node = self.stack.pop()?;
            self.left -= 1;
            if let Some(last) = self.visit(node) {
                return Some(last);
            }
        }
        None
    }

    fn call(&self, call: u32) -> &Call<M::Step> {
        &self.calls[call as usize]
    }

    /// Continues to the next completion that needs a choice; at the end, returns the last call.
    fn visit(&mut self, mut node: Node<M::State>) -> Option<u32> {
        while let Some(event) = self.events.get(node.position) {
            match *event {
                Event::Invoke(call) if self.call(call).required => {
                    node.open.push(Pending { call, absorbed: false });
                    self.serve(&mut node);
                }
                Event::Invoke(_) | Event::Expire(_) => (),
                Event::Complete(call) => {
                    let place = node.open.iter().position(|pending| pending.call == call);
                    match place.map(|place| (place, node.open[place].absorbed)) {
                        None => (),
                        Some((place, true)) => {
                            let mut owed = self.copy(&node);
                            owed.open[place].absorbed = false;
                            node.open.remove(place);
                            if self.careful && !self.is_good(&node) {
                                std::mem::swap(&mut owed, &mut node);
                                self.push(owed);
                                continue;
                            }
                            self.push(owed);
                        }
                        Some((_, false)) => {
                            self.extend(&node, call);
                            return None;
                        }
                    }
                }
            }
            node.position += 1;
        }
        Some(node.last)
    }

    fn copy(&self, node: &Node<M::State>) -> Node<M::State> {
        Node {
            state: node.state.clone(),
            position: node.position,
            open: SmallVec::from(node.open.as_slice()),
            used: SmallVec::from(node.used.as_slice()),
            last: node.last,
        }
    }

    fn push(&mut self, node: Node<M::State>) {
        let seen = (node.position, &node.state, &node.open, &node.used);
        if self.met.insert(FxBuildHasher.hash_one(seen)) {
            self.stack.push(node);
        }
    }

    /// Adds one more call to the order, so that `goal` can follow.
    fn extend(&mut self, node: &Node<M::State>, goal: u32) {
        let step = |call: u32| self.model.step(&node.state, &self.call(call).step);
        // The last choice is tried first: the lowest rank, the goal itself, a call that makes the
        // goal legal, then the earliest to complete.
        let mut choices: Vec<(u32, bool, bool, u64, u32, M::State)> = Vec::new();
        let pending = node.open.iter().map(|pending| pending.call);
        let doubtful = self.classes.members.iter().enumerate().filter_map(|(class, members)| {
            let used = node.used.get(class).copied().unwrap_or(0);
            let call = *members.get(used as usize)?;
            (self.call(call).invoke < self.call(goal).complete).then_some(call)
        });
        for call in pending.chain(doubtful) {
            if self.call(call).effect == Effect::None && call != goal {
                continue;
            }
            if let Some(state) = step(call) {
                let leads = self.model.step(&state, &self.call(goal).step).is_some();
                let late = u64::MAX - self.call(call).complete;
                choices.push((u32::MAX - self.rank(call), call == goal, leads, late, call, state));
            }
        }
        choices.sort_unstable_by_key(|(early, is_goal, leads, late, call, _)| {
            (*early, *is_goal, *leads, *late, u32::MAX - *call)
        });
        let mut next: Vec<Node<M::State>> = Vec::new();
        for (.., call, state) in choices {
            let mut one = self.copy(node);
            one.state = state;
            self.take(&mut one, call);
            self.serve(&mut one);
            next.push(one);
        }
        if self.careful
            && next.len() > 1
            && let Some(good) = next.iter().rposition(|one| self.is_good(one))
        {
            let good = next.remove(good);
            next.push(good);
        }
        next.into_iter().for_each(|one| self.push(one));
    }

    /// Whether the check finds a possible order from here on.
    fn is_good(&self, node: &Node<M::State>) -> bool {
        let Some(lookahead) = &self.heuristic.lookahead else {
            return true;
        };
        let now = match self.events[node.position] {
            Event::Complete(call) => self.call(call).complete,
            Event::Invoke(call) => self.call(call).invoke,
            Event::Expire(_) => return true,
        };
        let invoked = self.calls.partition_point(|call| call.invoke < now);
        let upto = self.calls.len().min(invoked + AHEAD);
        let owing = node.open.iter().filter(|pending| !pending.absorbed);
        let mut next: Vec<u32> = owing.map(|pending| pending.call).collect();
        next.sort_unstable();
        next.extend(invoked as u32..upto as u32);
        next.iter_mut().for_each(|call| *call = self.call(*call).operation);
        let end = self.calls.get(upto).map_or(u64::MAX, |call| call.invoke);
        lookahead.is_open(&node.state, &next, end)
    }

    /// The rank of a change in the known order.
    fn rank(&self, call: u32) -> u32 {
        let ranks = &self.heuristic.ranks;
        ranks.get(self.call(call).operation as usize).copied().unwrap_or(u32::MAX)
    }

    fn take(&mut self, node: &mut Node<M::State>, call: u32) {
        self.taken.push(Taken { call, position: node.position, before: node.last });
        node.last = self.taken.len() as u32 - 1;
        node.open.retain(|pending| pending.call != call);
        // If an order is known, it contains all changes, so none is absorbed.
        if self.call(call).effect == Effect::Overwrite && self.heuristic.ranks.is_empty() {
            for pending in &mut node.open {
                pending.absorbed |= self.call(pending.call).effect == Effect::Overwrite;
            }
        }
        if let Some(class) = self.classes.of_call[call as usize] {
            let length = node.used.len().max(class + 1);
            node.used.resize(length, 0);
            node.used[class] += 1;
        }
    }

    /// Takes every open read that is legal.
    fn serve(&mut self, node: &mut Node<M::State>) {
        let mut place = 0;
        while let Some(pending) = node.open.get(place).copied() {
            let call = self.call(pending.call);
            let is_read = call.effect == Effect::None;
            match is_read && self.model.step(&node.state, &call.step).is_some() {
                true => self.take(node, pending.call),
                false => place += 1,
            }
        }
    }

    /// The order that ends with this call, by the positions of operations. Absorbed calls stand
    /// before the call that absorbed them.
    fn order(&self, last: u32) -> Vec<u32> {
        let mut path: Vec<&Taken> = Vec::new();
        let mut place = last;
        while place != NONE {
            path.push(&self.taken[place as usize]);
            place = self.taken[place as usize].before;
        }
        path.reverse();
        let mut is_taken = vec![false; self.calls.len()];
        path.iter().for_each(|taken| is_taken[taken.call as usize] = true);
        let overwriting = |taken: &&Taken| self.call(taken.call).effect == Effect::Overwrite;
        let absorbing: Vec<&Taken> = path.iter().copied().filter(overwriting).collect();
        let mut absorbed = FxHashMap::<u32, Vec<u32>>::default();
        for (position, event) in self.events.iter().enumerate() {
            if let Event::Invoke(call) = *event
                && self.call(call).required
                && !is_taken[call as usize]
            {
                let by = absorbing.partition_point(|taken| taken.position < position);
                absorbed.entry(absorbing[by].call).or_default().push(call);
            }
        }
        let with_absorbed = path.iter().flat_map(|taken| {
            let before = absorbed.remove(&taken.call).unwrap_or_default();
            before.into_iter().chain([taken.call])
        });
        with_absorbed.map(|call| self.call(call).operation).collect()
    }
}
