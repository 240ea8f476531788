//! Finds the stretches of a series in which too many requests are bad, and tells them from background errors.
//!
//! ```text
//! before the fault   ok ok x  ok ok ok ok ok ok ok x  ok ok
//! after the fault    x  x  x  ok x  x  ok ok ok ok ok x  ok ok ok
//!                    └── a stretch ─┘                 └ background
//! ```
//! Source: Page, "Continuous Inspection Schemes", 1954 (CUSUM); the G-test for two proportions, with the
//! quasi-binomial correction for overdispersion.

use std::ops::Range;

use super::service::{Grade, Request};

/// The log-likelihood ratio above which a difference is not chance: about one in ten million for a single comparison.
const EVIDENCE_MIN: f64 = 14.0;
/// A baseline without bad requests counts as at least this long, so that a fault at the very start can be judged.
const CLEAN_BASELINE_MIN: usize = 30;
/// A stretch looks past at most this many smaller ones for its continuation, which keeps the search linear.
const LOOKAHEAD: usize = 64;
/// The number of consecutive requests over which bursts are measured.
const BLOCK: usize = 50;

/// How many of some requests are bad.
#[derive(Clone, Copy)]
pub(super) struct Tally {
    pub bad: usize,
    pub all: usize,
}

impl Tally {
    /// Requests with the grade `bad` or a worse one are bad.
    pub fn of(requests: &[Request<'_>], bad: Grade) -> Self {
        Self { bad: requests.iter().filter(|one| one.grade >= bad).count(), all: requests.len() }
    }

    pub(crate) fn bad_share(self) -> f64 {
        self.bad as f64 / self.all.max(1) as f64
    }

    /// Whether the share of bad requests exceeds the baseline's by more than chance explains.
    pub(crate) fn is_worse_than(self, baseline: Self) -> bool {
        self.is_worse_in_bursts(baseline, 1.0)
    }

    /// The same if bad requests come in bursts, with this [`dispersion`]. A burst counts as a single piece of evidence.
    pub(crate) fn is_worse_in_bursts(self, mut baseline: Self, dispersion: f64) -> bool {
        if baseline.bad == 0 {
            baseline.all = baseline.all.max(CLEAN_BASELINE_MIN);
        }
        let both = Self { bad: self.bad + baseline.bad, all: self.all + baseline.all };
        let evidence = self.log_likelihood() + baseline.log_likelihood() - both.log_likelihood();
        self.bad_share() > baseline.bad_share() && evidence >= EVIDENCE_MIN * dispersion
    }

    fn log_likelihood(self) -> f64 {
        let counts = [self.bad, self.all - self.bad].into_iter().filter(|count| *count > 0);
        counts.map(|count| count as f64 * libm::log(count as f64 / self.all as f64)).sum()
    }
}

/// Requests per nanosecond that are not bad.
pub(super) fn good_rate(requests: &[Request<'_>], bad: Grade) -> f64 {
    let [first, .., last] = requests else { return 0.0 };
    let tally = Tally::of(requests, bad);
    (tally.all - tally.bad) as f64 / (last.sent_ns - first.sent_ns).max(1) as f64
}

/// How much more the number of bad requests varies than it would if each failed independently; at least 1.
///
/// It compares neighbouring blocks of requests, so that a trend is not mistaken for bursts.
pub(super) fn dispersion(requests: &[Request<'_>], bad: Grade) -> f64 {
    let share = Tally::of(requests, bad).bad_share();
    let (blocks, _) = requests.as_chunks::<BLOCK>();
    let counts = Vec::from_iter(blocks.iter().map(|block| Tally::of(block, bad).bad));
    let expected = BLOCK as f64 * share * (1.0 - share);
    if counts.len() < 2 || expected == 0.0 {
        return 1.0;
    }
    let squares: usize = counts.windows(2).map(|pair| pair[0].abs_diff(pair[1]).pow(2)).sum();
    let variance = squares as f64 / (2 * (counts.len() - 1)) as f64;
    (variance / expected).max(1.0)
}

/// The stretches in which more than the `tolerated` share of requests is bad, as indexes in order.
pub(super) fn stretches(requests: &[Request<'_>], bad: Grade, tolerated: f64) -> Vec<Range<usize>> {
    // A stretch ends where the running excess of bad requests peaks before it falls below its level at the start.
    // Going backwards, a stretch absorbs later ones as long as it pays for the good requests between them.
    let mut found: Vec<(Range<usize>, f64)> = Vec::new();
    for (index, _) in requests.iter().enumerate().rev().filter(|(_, one)| one.grade >= bad) {
        let mut end = index + 1;
        let mut peak = 1.0 - tolerated;
        let mut excess = peak;
        let mut reached = end;
        for later in (0..found.len()).rev() {
            let (range, gain) = found[later].clone();
            excess -= (range.start - reached) as f64 * tolerated;
            if excess < 0.0 {
                break;
            }
            excess += gain;
            reached = range.end;
            if excess > peak {
                peak = excess;
                end = reached;
                found.truncate(later);
            } else if found.len() - later >= LOOKAHEAD {
                break;
            }
        }
        found.push((index..end, peak));
    }
    found.into_iter().rev().map(|(range, _)| range).collect()
}

/// The number of requests at the start among which the excess over the `tolerated` share of bad ones peaks.
pub(super) fn bad_prefix<'a>(
    requests: impl Iterator<Item = &'a Request<'a>>,
    bad: Grade,
    tolerated: f64,
) -> usize {
    let mut length = 0;
    let mut excess = 0.0;
    let mut peak = 0.0;
    for (index, request) in requests.enumerate() {
        excess += f64::from(request.grade >= bad) - tolerated;
        if excess > peak {
            peak = excess;
            length = index + 1;
        }
    }
    length
}
