//! The SLOs and the alerting of a scenario.

pub mod place;
pub mod selection;
mod terms;

use wrack_history::{MetricId, SmolStr};

use self::selection::Selection;
use crate::sections::slo::P99;

/// The period of an error budget, unless the scenario states one.
pub const PERIOD_DAYS: u32 = 30;
/// The periods that an error budget can have.
pub(crate) const PERIODS: &[&str] = &["7d", "14d", "28d", "30d", "90d"];

/// The number of days in one of [`PERIODS`].
pub(crate) fn days_in(period: &str) -> Option<u32> {
    period.strip_suffix('d')?.parse().ok()
}

/// Whether an SLO on this metric needs a deadline.
pub(crate) fn has_deadline(metric: MetricId) -> bool {
    matches!(metric, MetricId::Reconciliation | MetricId::SlowRequests)
}

/// Whether an SLO on this metric can have a deadline.
pub(crate) fn accepts_deadline(metric: MetricId) -> bool {
    has_deadline(metric) || metric == MetricId::Recovery
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Objective {
    pub metric: MetricId,
    /// The function to measure; all functions if absent.
    pub function: Option<SmolStr>,
    /// For `reconciliation` and `slow-requests`: the deadline after the start, in nanoseconds. For `recovery`: the
    /// longest latency that counts as recovered.
    pub deadline_ns: Option<u64>,
    /// For durations that a run measures many times: the quantile, in millionths.
    pub quantile_per_million: u32,
    pub bound: Bound,
    /// For `availability`: judges slices of time instead of operations.
    pub slices: Option<Slices>,
    /// The clients and the time to measure.
    pub selection: Selection,
    /// For `availability` and `budget-spent`: the period of the error budget, if the SLO states one.
    pub period_days: Option<u32>,
    /// For `budget-spent` and `time-to-alert`: the error budget that they refer to.
    pub budget: Option<Alerting>,
    /// What its OpenSLO document says beyond the other fields, if it comes from one.
    pub imported: Option<Imported>,
    /// The share of seeds that must meet the limit, in millionths, unless every seed must.
    pub share_per_million: Option<u32>,
}

impl Objective {
    /// An SLO on the whole run, at p99 if the metric has a quantile.
    pub fn new(metric: MetricId, bound: Bound) -> Self {
        Self {
            metric,
            function: None,
            deadline_ns: None,
            quantile_per_million: P99,
            bound,
            slices: None,
            selection: Selection::default(),
            period_days: None,
            budget: None,
            imported: None,
            share_per_million: None,
        }
    }

    /// Whether it measures all requests of the whole run.
    pub fn selects_everything(&self) -> bool {
        self.function.is_none() && self.selection == Selection::default()
    }

    /// The error budget that follows from it, if it is a request-based availability SLO below 100%.
    pub fn implied_budget(&self) -> Option<Alerting> {
        let Bound::AtLeast(objective_per_million @ ..1_000_000) = self.bound else { return None };
        let is_plain = self.slices.is_none() && !self.selection.is_timed();
        (self.metric == MetricId::Availability && is_plain).then_some(Alerting {
            period_days: self.period_days,
            ..Alerting::new(objective_per_million)
        })
    }
}

/// The name of an imported SLO, and the selectors of its queries that narrow its requests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Imported {
    /// The name in the OpenSLO file.
    pub name: String,
    /// Selectors that restrict the SLO to some of the requests, such as `method="PUT"`.
    pub selectors: Vec<String>,
    /// Selectors that name a region or a zone. They matter only if the scenario has regions.
    pub region_selectors: Vec<String>,
    /// Selectors that no annotation can express, because they name instances or particular errors.
    pub unsupported_selectors: Vec<String>,
    /// Selectors that restrict a latency SLO to successful requests. Wrack applies these.
    pub success_selectors: Vec<String>,
    /// Selectors that `wrack-function` or `wrack-region` stands for. The SLO is unknown if they disagree.
    pub annotated_selectors: Vec<String>,
}

/// Slices of equal length, from the beginning of a run on. Slices without operations do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slices {
    /// The length of a slice, in nanoseconds.
    pub length_ns: u64,
    /// A slice is good if at least this share of its operations end ok, in millionths. If absent, the
    /// objective judges the average share of all slices.
    pub good_per_million: Option<u32>,
}

/// An error budget, and the assumed traffic before the run for alerts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Alerting {
    /// The share of operations that must end ok, in millionths; below 1,000,000.
    pub objective_per_million: u32,
    /// The share of operations that did not end ok before the run, in millionths.
    pub baseline_errors_per_million: u32,
    /// With fewer operations, alerts are not judged.
    pub events_min: u64,
    /// The period of the error budget; [`PERIOD_DAYS`] if absent.
    pub period_days: Option<u32>,
    /// The requests per 1,000 seconds before the run; the run's mean rate if absent. An action that waits for an alert needs
    /// it, because the mean rate is not known until the end.
    pub rate_before: Option<u64>,
}

impl Alerting {
    /// The defaults for this availability target.
    pub const fn new(objective_per_million: u32) -> Self {
        Self {
            objective_per_million,
            baseline_errors_per_million: 0,
            events_min: 100,
            period_days: None,
            rate_before: None,
        }
    }

    /// The period of the error budget.
    pub fn days(&self) -> u32 {
        self.period_days.unwrap_or(PERIOD_DAYS)
    }

    /// The share of the failures allowed among `requests` that `failed` uses up, in millionths, rounded up.
    pub fn share_of_allowed_failures(&self, failed: u64, requests: u64) -> u128 {
        let allowed_per_million = 1_000_000_u32.saturating_sub(self.objective_per_million);
        let allowed = u128::from(requests.max(1)) * u128::from(allowed_per_million.max(1));
        (u128::from(failed) * 1_000_000_000_000).div_ceil(allowed)
    }

    /// The share of the period's budget that `failed` of the `requests` in `load_ns` spend, in millionths, rounded up.
    pub fn share_spent(&self, failed: u64, requests: u64, load_ns: u64) -> u64 {
        let period_ns = u64::from(self.days()) * 86_400 * wrack_history::duration::SECOND;
        let allowed_ns = period_ns / 1_000_000 * u64::from(1_000_000 - self.objective_per_million);
        let spent = u128::from(failed) * u128::from(load_ns) * 1_000_000;
        let allowed = u128::from(requests) * u128::from(allowed_ns);
        u64::try_from(spent.div_ceil(allowed.max(1))).unwrap_or(u64::MAX)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// At least this share, in millionths.
    AtLeast(u32),
    /// At most this duration, in nanoseconds.
    AtMost(u64),
    /// At most this share, in millionths: duplicate effects, stale hits.
    AtMostShare(u32),
    /// At most this number: unauthorised accesses, failed migrations.
    AtMostCount(u64),
    /// At least this many requests per second.
    AtLeastRate(u64),
}

impl Bound {
    /// Whether higher values are better.
    pub fn is_minimum(self) -> bool {
        matches!(self, Self::AtLeast(_) | Self::AtLeastRate(_))
    }
}
