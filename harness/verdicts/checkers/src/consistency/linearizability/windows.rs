//! Rejects a register's history by a window of it.
//!
//! Most contradictions are local. But a search that reaches them carries every configuration that
//! the earlier events can lead to, and many indeterminate calls make these too many. A window
//! ignores earlier events. It leaves out all calls that completed before it or were invoked after
//! it, by the rule of [`super::visibility`]. A call that completes after it becomes indeterminate,
//! and no indeterminate call counts as used when the window begins. If a window has no legal order,
//! the whole has none either. If it has one, a longer window may still decide.
//!
//! An indeterminate cas that can have seen a removed change appears twice in a window. One is the
//! cas itself, because it may have seen another change. The other is the write of its new value.
//! That write expires as soon as a change completes that was invoked in the window: the removed
//! changes stand before that change, and the cas directly follows the change that it saw.
//!
//! Later events can be cut off for this reason: let every call of a legal order take effect at an
//! instant within its interval, in that order. The calls that do so before the end of the window
//! are legal by themselves. All calls that have completed by then are among them, and some of the
//! others, like indeterminate ones.

use wrack_guarantees::sequential::cas_register::{CasRegister, Step};
use wrack_guarantees::sequential::{Effect, Model};

use super::call::{Answer, Call};
use super::register::{Holds, Register};
use super::search::{Hints, search_counted};
use super::visibility::{Since, Span, since};

/// The number of calls in the first window; each further one has four times as many.
const CALLS_FIRST: usize = 48;
/// Configurations for one window: a constant, and an amount per call.
const STATES: (u64, u64) = (20_000, 20);

pub(super) struct Windows<'a> {
    model: &'a CasRegister,
    calls: &'a [Call<Step>],
    since: &'a [Since],
    values: usize,
}

impl<'a> Windows<'a> {
    pub fn new(
        model: &'a CasRegister,
        calls: &'a [Call<Step>],
        since: &'a [Since],
        values: usize,
    ) -> Self {
        Self { model, calls, since, values }
    }

    /// Whether some window up to the event of this index has no legal order, and the number of
    /// visited configurations.
    pub(crate) fn refute(&self, upto: u64, states_max: u64) -> (bool, u64) {
        let ended = self.calls.partition_point(|call| call.invoke <= upto);
        let mut states = 0;
        let mut size = CALLS_FIRST;
        while 2 * size <= ended {
            let from = self.calls[ended.saturating_sub(size)..].first().map_or(0, |c| c.invoke);
            let budget = STATES.0 + STATES.1 * size as u64;
            let (refuted, spent) = self.is_refuted(from, upto, budget.min(states_max - states));
            states += spent;
            if refuted {
                return (true, states);
            }
            size *= 4;
            if states >= states_max {
                break;
            }
        }
        (false, states)
    }

    /// Whether the window between the events of these indices has no legal order by itself.
    pub(crate) fn is_refuted(&self, from: u64, upto: u64, states_max: u64) -> (bool, u64) {
        let mut register = Register::new(self.window(from, upto), self.values);
        if register.reduce().is_some() {
            return (true, 0);
        }
        let holds = Holds::new(&register, None);
        let hints = Hints { guide: &holds, few_states: true };
        let (answer, states) = search_counted(self.model, &register.calls, &hints, states_max);
        (matches!(answer, Answer::Contradiction(_)), states)
    }

    fn window(&self, from: u64, upto: u64) -> Vec<Call<Step>> {
        let completed = Completed::new(self.calls, from, self.values);
        let replaced_at = self.replaced_at(from, upto);
        let mut window = Vec::new();
        for (call, since) in self.calls.iter().zip(self.since) {
            if call.complete < from || call.invoke > upto {
                continue;
            }
            let mut call = call.clone();
            if call.complete > upto {
                (call.required, call.complete) = (false, u64::MAX);
            }
            call.expires = u64::MAX;
            if !call.required && call.effect == Effect::None {
                continue;
            }
            if completed.is_seen_by(&call, *since) {
                let Step::Cas { new, .. } = call.step else { continue };
                let mut write = call.clone();
                write.step = Step::Write(new);
                write.effect = self.model.effect(&write.step);
                if !call.required {
                    write.expires = replaced_at;
                    window.push(call);
                }
                window.push(write);
            } else {
                window.push(call);
            }
        }
        window
    }

    /// Index of the event by which the value at the beginning of the window has been replaced: the
    /// first completion of a change that was invoked in the window.
    fn replaced_at(&self, from: u64, upto: u64) -> u64 {
        let changes = self
            .calls
            .iter()
            .filter(|call| call.required && call.effect != Effect::None && call.invoke >= from);
        let inside = changes.map(|call| call.complete).filter(|complete| *complete <= upto);
        inside.min().unwrap_or(u64::MAX)
    }
}

/// The changes that completed before a window.
struct Completed {
    /// The latest completion of those that leave each value, plus 1; 0 if there is none.
    latest: Vec<u64>,
    /// The two values with the latest of these completions, the latest first.
    last: [usize; 2],
}

impl Completed {
    fn new(calls: &[Call<Step>], from: u64, values: usize) -> Self {
        let mut latest = vec![0; values];
        for call in calls.iter().filter(|call| call.complete < from) {
            if let Step::Write(value) | Step::Cas { new: value, .. } = call.step {
                let latest = &mut latest[value as usize];
                *latest = call.complete.saturating_add(1).max(*latest);
            }
        }
        let mut last = [0, 0];
        for value in 0..values {
            if latest[value] > latest[last[0]] {
                last = [value, last[0]];
            } else if last[0] == last[1] || latest[value] > latest[last[1]] {
                last[1] = value;
            }
        }
        Self { latest, last }
    }

    /// Whether the call can have seen one of them, and been legal because of it.
    fn is_seen_by(&self, call: &Call<Step>, since: Since) -> bool {
        let value = match call.step {
            Step::Read(Some(value)) | Step::Cas { expected: value, .. } => value as usize,
            Step::Differs(value) if self.last[0] == value as usize => self.last[1],
            Step::Differs(_) => self.last[0],
            Step::Read(None) | Step::Write(_) => return false,
        };
        self.latest[value].checked_sub(1).is_some_and(|complete| since.sees(complete))
    }
}

/// For each call, the point from which on it can have seen changes.
pub(super) fn since_of(calls: &[Call<Step>]) -> Vec<Since> {
    let span = |call: &Call<Step>| Span {
        invoke: call.invoke,
        complete: if call.required { call.complete } else { u64::MAX },
        changes: call.effect != Effect::None,
    };
    since(&calls.iter().map(span).collect::<Vec<_>>())
}
