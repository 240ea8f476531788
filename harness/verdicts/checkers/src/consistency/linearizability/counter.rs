//! Counters: bounds of each sum, and counting if all adds are equal.
//!
//! # Bounds
//! All ok adds that completed before the invocation of an operation stand before it. Of the others,
//! some of those that were invoked before its completion do. So the sum that an operation returns
//! lies between the least and the greatest sum that these adds allow. A sum outside these bounds is
//! a contradiction by itself, given the adds.
//!
//! # Counting
//! If all adds that change the sum add the same amount, the sum shows how many of them stand before
//! the operation. Then the sums are a [succession](super::succession) with one class of changes. An
//! add that returned the sum is an exception: it has a place of its own.
//!
//! Otherwise the general search decides: finding the adds of a sum is the subset sum problem.

use wrack_guarantees::sequential::counter::{Counter, Step};
use wrack_guarantees::sequential::{Model, ModelError};

use super::call::{Answer, Call, Decision, Task};
use super::search::by_search;
use super::succession::{Part, Succession, follow};

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, mut calls) = task.compile::<Counter>()?;
    calls.retain(|call| call.step != Step::Add { delta: 0, sum: None });
    let start = model.initial();
    if let Some(call) = Bounds::new(&calls, start).first_outside(&calls) {
        return Ok((Answer::among(vec![call.operation]), "bounds"));
    }
    Ok(match Counting::new(&calls, start) {
        Some(counting) => (counting.decide(&calls), "counting"),
        None => by_search(&model, &calls, task.states_max),
    })
}

/// The parts of which a sum consists.
struct Bounds {
    start: i128,
    /// Every add: when it was invoked, and the positive and the negative amounts added by then.
    invoked: Vec<(u64, i128, i128)>,
    /// Every required add: when it completed, and the same amounts.
    completed: Vec<(u64, i128, i128)>,
}

impl Bounds {
    fn new(calls: &[Call<Step>], start: i64) -> Self {
        let adds = || calls.iter().filter_map(|call| Some((call, delta(call.step)?)));
        let invoked = adds().map(|(call, delta)| (call.invoke, delta));
        let completed = adds().filter(|(call, _)| call.required);
        let completed = completed.map(|(call, delta)| (call.complete, delta));
        Self { start: start.into(), invoked: sums(invoked), completed: sums(completed) }
    }

    /// Of the calls that returned a sum out of bounds, the first to complete.
    fn first_outside<'a>(&self, calls: &'a [Call<Step>]) -> Option<&'a Call<Step>> {
        let outside = calls.iter().filter(|call| call.required && self.is_outside(call));
        outside.min_by_key(|call| call.complete)
    }

    fn is_outside(&self, call: &Call<Step>) -> bool {
        let Some(sum) = base(call.step) else {
            return false;
        };
        let own = delta(call.step).unwrap_or(0);
        let (rises, falls) = before(&self.completed, call.invoke);
        let (may_rise, may_fall) = before(&self.invoked, call.complete);
        let most = self.start + may_rise - own.max(0) + falls;
        let least = self.start + may_fall - own.min(0) + rises;
        !(least..=most).contains(&sum)
    }
}

/// The positive and the negative amounts added by each moment.
fn sums(adds: impl Iterator<Item = (u64, i128)>) -> Vec<(u64, i128, i128)> {
    let mut adds: Vec<(u64, i128, i128)> =
        adds.map(|(at, delta)| (at, delta.max(0), delta.min(0))).collect();
    adds.sort_unstable();
    let mut sum = (0, 0);
    for (_, rise, fall) in &mut adds {
        sum = (sum.0 + *rise, sum.1 + *fall);
        (*rise, *fall) = sum;
    }
    adds
}

fn before(sums: &[(u64, i128, i128)], moment: u64) -> (i128, i128) {
    let count = sums.partition_point(|(at, ..)| *at < moment);
    count.checked_sub(1).map_or((0, 0), |last| (sums[last].1, sums[last].2))
}

/// The amount that a call adds.
fn delta(step: Step) -> Option<i128> {
    match step {
        Step::Read(_) => None,
        Step::Add { delta, .. } => Some(delta.into()),
    }
}

/// The sum before the call, if it is known.
fn base(step: Step) -> Option<i128> {
    match step {
        Step::Read(found) => found.map(i128::from),
        Step::Add { delta, sum } => sum.map(|sum| i128::from(sum) - i128::from(delta)),
    }
}

/// Sums as a number of equal adds since the start.
struct Counting {
    start: i128,
    delta: i128,
}

/// The class of adds that did not return the sum.
const ANY: u32 = 0;

impl Counting {
    /// `None` if the adds differ, or if the sum may not fit in 64 bits.
    fn new(calls: &[Call<Step>], start: i64) -> Option<Self> {
        let mut deltas = calls.iter().filter_map(|call| delta(call.step)).filter(|d| *d != 0);
        let delta = deltas.next().unwrap_or(1);
        let start = i128::from(start);
        let last = start + delta * calls.len() as i128;
        let fits = i64::try_from(last).is_ok();
        (fits && deltas.all(|other| other == delta)).then_some(Self { start, delta })
    }

    /// How many adds stand before a call with a known sum; `None` if no number fits.
    fn count(&self, call: &Call<Step>) -> Option<Option<u64>> {
        let Some(sum) = base(call.step) else {
            return Some(None);
        };
        let away = sum - self.start;
        let whole = away % self.delta == 0;
        whole.then(|| u64::try_from(away / self.delta).ok()).flatten().map(Some)
    }

    fn decide(&self, calls: &[Call<Step>]) -> Answer {
        let mut told: Vec<Option<u32>> = vec![None; calls.len()];
        let mut parts = Vec::with_capacity(calls.len());
        for (index, call) in calls.iter().enumerate() {
            let Some(count) = self.count(call) else {
                return Answer::among(vec![call.operation]);
            };
            let changes = delta(call.step).is_some_and(|delta| delta != 0);
            parts.push(match count {
                None => Part::Change(ANY),
                Some(count) if !changes => Part::Look(count, count),
                Some(count) => {
                    let Some(place) = told.get_mut(count as usize) else {
                        return Answer::among(vec![call.operation]);
                    };
                    if let Some(rival) = place.replace(index as u32) {
                        let rival = calls[rival as usize].operation;
                        return Answer::among(vec![rival, call.operation]);
                    }
                    Part::Change(1 + index as u32)
                }
            });
        }
        let class_at = |count: u64| {
            let told = told.get(count as usize)?;
            Some(told.map_or(ANY, |call| 1 + call))
        };
        let succession = Succession { start: 0, classes: 1 + calls.len(), class_at };
        match follow(calls, &parts, &succession) {
            Ok(()) => Answer::Linearizable,
            Err(stuck) => {
                let among = stuck.rivals.into_iter().chain([stuck.goal]);
                Answer::among(among.map(|call| calls[call as usize].operation).collect())
            }
        }
    }
}
