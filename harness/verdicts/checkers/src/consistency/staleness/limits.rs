//! Narrows down the smallest bound of one key.
//!
//! A bound that holds implies every greater one, so halving finds the smallest. It is the distance
//! of two events, so only multiples of the resolution of the times are tried.

use super::common_divisor;
use super::key::Key;
use super::search::Search;
use super::unordered::{Age, Answer};
use super::zones::Zones;

/// The budget of a search that only narrows the limits: states per operation, and a divisor of the
/// budget for the verdict.
const NARROWING: (u64, u64) = (32, 100);
/// The number of such searches that may give up, for each of the two limits.
const GIVEN_UP_MAX: usize = 4;

/// What is known about the smallest bound that holds, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limits {
    /// No smaller bound holds.
    pub lower: u64,
    /// This bound holds.
    pub upper: u64,
}

impl Limits {
    /// As the lower limit: no bound holds. As the upper one: none is known to hold.
    pub(crate) const NO_BOUND: u64 = u64::MAX;

    pub fn exactly(ns: u64) -> Self {
        Self { lower: ns, upper: ns }
    }

    /// The limits for the keys of both.
    pub fn and(self, other: Self) -> Self {
        Self { lower: self.lower.max(other.lower), upper: self.upper.max(other.upper) }
    }
}

/// The searches for one key.
pub(super) struct Narrowing<'k, 'a> {
    key: &'k Key<'a>,
    age: Age,
    zones: Option<Zones<'k, 'a>>,
    search: Option<Search<'k, 'a>>,
    states_max: u64,
    resolution_ns: u64,
    /// At this bound every read begins at time 0, so a greater one changes nothing.
    largest: u64,
    pub limits: Limits,
    /// The reads at which the largest refuted bound failed.
    pub blamed: Vec<usize>,
}

impl<'k, 'a> Narrowing<'k, 'a> {
    /// Tries the lower limit, which is the smallest bound of most histories. Shape: each read has a
    /// source.
    pub fn new(key: &'k Key<'a>, age: Age, lower: u64, states_max: u64) -> Self {
        let invoked = key.reads.iter().map(|read| read.operation.invoke.ns);
        let completed = key.changes.iter().map(|change| change.complete.0);
        let completed = completed.chain(key.reads.iter().map(|read| read.complete.0));
        let times = invoked.clone().chain(completed).filter(|ns| *ns != u64::MAX);
        let mut narrowing = Self {
            key,
            age,
            zones: Zones::of(key),
            search: None,
            states_max,
            resolution_ns: times.fold(0, common_divisor).max(1),
            largest: invoked.max().unwrap_or(0),
            limits: Limits { lower, upper: Limits::NO_BOUND },
            blamed: Vec::new(),
        };
        narrowing.try_briefly(lower);
        narrowing
    }

    pub(crate) fn has_searched(&self) -> bool {
        self.search.is_some()
    }

    /// Decides `bound` with the whole budget, then narrows both limits.
    pub fn narrow(&mut self, bound: u64) {
        self.try_bound(bound.min(self.largest), self.states_max);
        self.try_briefly(self.largest);
        let lowest_open = self.halve((self.limits.lower, self.limits.upper), true);
        if let Some(open) = lowest_open {
            self.halve((self.limits.lower, open), false);
        }
    }

    /// Halves a range. If a search gives up, it continues `upwards` or downwards. Returns the first
    /// bound at which that happened.
    fn halve(&mut self, (mut low, mut high): (u64, u64), upwards: bool) -> Option<u64> {
        let unit = self.resolution_ns;
        let mut given_up = Vec::new();
        high = high.min(self.largest);
        while low < high && given_up.len() < GIVEN_UP_MAX {
            let middle = low + (high - low) / unit / 2 * unit;
            if !self.try_briefly(middle) {
                given_up.push(middle);
                (low, high) = if upwards { (middle + unit, high) } else { (low, middle) };
            }
            (low, high) = (low.max(self.limits.lower), high.min(self.limits.upper));
        }
        given_up.first().copied()
    }

    fn try_briefly(&mut self, bound: u64) -> bool {
        let operations = (self.key.changes.len() + self.key.reads.len()) as u64;
        let states_max = NARROWING.0 * operations + self.states_max / NARROWING.1;
        self.try_bound(bound, states_max.min(self.states_max))
    }

    /// Returns whether the bound is decided.
    fn try_bound(&mut self, bound: u64, states_max: u64) -> bool {
        if !(self.limits.lower..self.limits.upper).contains(&bound) {
            return true;
        }
        let bound = bound - bound % self.resolution_ns;
        let answer = match self.zones.as_ref().map(|zones| zones.decide(bound)) {
            // A bound that holds for DELTA holds for STALE.
            Some(answer) if self.age == Age::SinceReplaced || answer == Answer::Holds => answer,
            _ => {
                let search = self.search.get_or_insert_with(|| Search::new(self.key, self.age));
                search.decide(bound, states_max)
            }
        };
        match answer {
            Answer::Holds => self.limits.upper = bound,
            Answer::Broken(reads) => {
                self.blamed = reads;
                let is_last = bound >= self.largest;
                self.limits.lower =
                    if is_last { Limits::NO_BOUND } else { bound + self.resolution_ns };
            }
            Answer::GaveUp => return false,
        }
        true
    }
}
