//! Locks: the tokens by themselves, then a search that takes few indeterminate calls.
//!
//! Every indeterminate call stays open to the end, so a plain search tries all their combinations
//! at every event. Any legal order can be rewritten so that it obeys these rules:
//!
//! * *Acquire.* An indeterminate acquire stands directly before a required release or extend of its
//!   client; with a time to live, where a release is always legal, before an extend. Move it there,
//!   or leave it out together with the release that undoes it.
//! * *Extend.* An indeterminate extend is left out: it only delays the expiry.
//! * *First come.* An indeterminate call waits for an open call of the same client and action that
//!   can take effect as early, and is required or older. Swap the two.
//!
//! For a reentrant lock with a time to live it matters when a hold began. There the first two rules
//! are weaker: the next required call is one of the same client, or a release.
//!
//! A first, *frugal* search assumes more: the strong rules for every lock, that an indeterminate call
//! takes effect soon or never, and that of several owners the likeliest one acts. It finds the orders
//! of ordinary histories quickly, but it proves nothing if it finds none.
//!
//! Bounds: each of the two searches has the whole budget.

use std::collections::BTreeMap;

use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::lock::{Action, Lock, POSSIBLE_MAX, Possible, Step};

use super::call::{Answer, Call, Decision, Event, Task, events};
use super::search::{Hints, SEARCH, search};
use super::walk::Guide;

/// In the frugal search, an indeterminate call expires when this many further calls were invoked.
const FRUGAL_LIFE: usize = 1_000;

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (lock, mut calls) = task.compile::<Lock>()?;
    calls.retain(|call| call.step.action != Action::Refused);
    if let Some(pair) = tokens_out_of_order(&lock, &calls) {
        return Ok((Answer::among(pair.to_vec()), "order of tokens"));
    }
    if calls.iter().any(|call| !call.required) {
        let lock = lock.clone();
        let hints = Hints { guide: &Rules { lock: &lock, frugal: true }, few_states: false };
        if search(&lock, &short_lived(&calls), &hints, task.states_max) == Answer::Linearizable {
            return Ok((Answer::Linearizable, SEARCH));
        }
    }
    let hints = Hints { guide: &Rules { lock: &lock, frugal: false }, few_states: false };
    let answer = match search(&lock, &calls, &hints, task.states_max) {
        Answer::Contradiction(_) if lock.has_dropped_states() => Answer::Unknown(format!(
            "more than {POSSIBLE_MAX} ways to match sessions to clients after timeouts: name the \
             client in each operation"
        )),
        answer => answer,
    };
    Ok((answer, SEARCH))
}

/// Two acquires whose tokens contradict each other, by the positions of their operations.
fn tokens_out_of_order(lock: &Lock, calls: &[Call<Step>]) -> Option<[u32; 2]> {
    let mut completed = BTreeMap::<i64, u32>::new();
    events(calls).into_iter().find_map(|event| {
        let (Event::Invoke(call) | Event::Complete(call) | Event::Expire(call)) = event;
        let Call { step, operation, .. } = calls[call as usize];
        let Action::Acquire(Some(token)) = step.action else { return None };
        let rival = match event {
            Event::Invoke(_) => completed
                .last_key_value()
                .filter(|(highest, _)| **highest > token)
                .map(|(_, rival)| *rival),
            _ => completed.insert(token, operation).filter(|_| !lock.is_reentrant()),
        };
        Some([rival?, operation])
    })
}

/// The calls of the frugal search.
fn short_lived(calls: &[Call<Step>]) -> Vec<Call<Step>> {
    let mut frugal = calls.to_vec();
    for (call, later) in frugal.iter_mut().zip(calls.iter().skip(FRUGAL_LIFE)) {
        call.expires = if call.required { u64::MAX } else { later.invoke };
    }
    frugal
}

/// The rules for indeterminate calls.
struct Rules<'a> {
    lock: &'a Lock,
    frugal: bool,
}

impl Guide<Lock> for Rules<'_> {
    fn is_of_use<'c>(
        &self,
        state: &Vec<Possible>,
        call: &Call<Step>,
        owed: &mut dyn Iterator<Item = &'c Call<Step>>,
    ) -> bool
    where
        Step: 'c,
    {
        let releases = call.step.action == Action::Release;
        if releases && !self.lock.may_be_held_by(state, &call.step) {
            return false;
        }
        let mut needed_by = None;
        for other in owed {
            if other.required && !releases && self.needs(state, &other.step, &call.step) {
                needed_by = needed_by.or(Some(&other.step));
            }
            let is_useless = !other.required && !releases && needed_by.is_none();
            if is_useless
                || self.goes_first(state, other, call)
                || self.frugal && self.is_likelier(state, needed_by, other, call)
            {
                return false;
            }
        }
        releases || needed_by.is_some()
    }
}

impl Rules<'_> {
    /// Whether an indeterminate acquire or extend may stand directly before a required step.
    fn needs(&self, state: &[Possible], required: &Step, step: &Step) -> bool {
        let (lock, releases) = (self.lock, required.action == Action::Release);
        let expires = lock.ttl_ns().is_some();
        if expires && lock.is_reentrant() && !self.frugal {
            return releases || lock.may_be_one(step, required);
        }
        step.action == Action::Acquire(None)
            && (required.action == Action::Extend || releases && !expires)
            && lock.may_be_one(step, required)
            && !(self.frugal && lock.is_held_by(state, required))
    }

    /// Whether an indeterminate call waits for this other call.
    fn goes_first(&self, state: &[Possible], other: &Call<Step>, call: &Call<Step>) -> bool {
        let (step, its) = (&call.step, &other.step);
        let is_as_early = self.frugal || its.span_ns.0 <= step.span_ns.0;
        let by_holder = || step.action == Action::Release && self.lock.is_held_by(state, its);
        its.action == step.action
            && is_as_early
            && match its.owner == step.owner {
                true => other.required || other.invoke < call.invoke,
                false => other.required && by_holder(),
            }
    }

    /// Whether the indeterminate call of another owner is the better guess for the same purpose: it
    /// is that of the holder or of the step that needs it, or else it is younger.
    fn is_likelier(
        &self,
        state: &[Possible],
        needed_by: Option<&Step>,
        other: &Call<Step>,
        call: &Call<Step>,
    ) -> bool {
        let lock = self.lock;
        let rank = |Call { step, invoke, .. }: &Call<Step>| match needed_by {
            Some(by) => (lock.may_be_one(step, by), step.owner == by.owner, *invoke),
            None => (lock.may_be_held_by(state, step), lock.is_held_by(state, step), *invoke),
        };
        !other.required
            && other.step.action == call.step.action
            && other.step.owner != call.step.owner
            && rank(other) > rank(call)
    }
}
