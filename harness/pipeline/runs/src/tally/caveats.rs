//! What makes the metrics of a run look better or worse than the system is.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::served::{Demand, Pacing, due};
use wrack_history::{MetricId, Run};
use wrack_metrics::is_derived_from_reads;
use wrack_scenario::metric_of;

/// A reason to read the figures of a run with care.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Caveat {
    /// Clients waited for their answers.
    ClosedPace,
    /// Clients could not keep the rate.
    ReducedLoad,
    /// More than 1 % of the operations failed before the figures begin.
    SlowStart,
    /// More than a tenth of the requests ended in an error.
    ManyErrors,
    /// The event lag or the backlog of a real system was derived from its reads.
    DerivedFromReads,
}

impl Caveat {
    pub(super) fn all_of(run: &Run) -> BTreeSet<Self> {
        let of_load = match Demand::pacing_of(run) {
            Some(Pacing::Closed) => Some(Self::ClosedPace),
            Some(Pacing::TooFast) => Some(Self::ReducedLoad),
            _ => None,
        };
        let uncounted = due(run).filter(|one| !one.is_counted && !one.is_served).count() as u64;
        let of_start = (uncounted * 100 > run.counts.total()).then_some(Self::SlowStart);
        let is_many = |count: u64| count * 10 > run.counts.total();
        let errors = || due(run).filter(|one| one.is_counted && one.is_error()).count() as u64;
        let has_errors = is_many(run.counts.fail + run.counts.info) && is_many(errors());
        let mut metrics =
            run.slos.iter().filter_map(|slo| MetricId::from_name(metric_of(&slo.name)));
        let is_derived = metrics.any(|metric| is_derived_from_reads(metric, run));
        let of_metrics =
            [has_errors.then_some(Self::ManyErrors), is_derived.then_some(Self::DerivedFromReads)];
        [of_load, of_start].into_iter().chain(of_metrics).flatten().collect()
    }

    /// Whether the system got fewer operations while it was slow.
    pub(super) fn changes_the_load(self) -> bool {
        matches!(self, Self::ClosedPace | Self::ReducedLoad)
    }

    pub(super) fn words(self) -> &'static str {
        match self {
            Self::ClosedPace => {
                "with a closed pace, availability and latency cannot show an outage"
            }
            Self::ReducedLoad => {
                "in some seeds, the load generator could not keep up: raise `workload.sessions`"
            }
            Self::ManyErrors => {
                "in some seeds, more than 10% of the requests ended in an error, so a low latency does not mean good service"
            }
            Self::DerivedFromReads => {
                "event lag and backlog are upper bounds unless marked with ≥, because an event counts until a read shows it"
            }
            Self::SlowStart => {
                "in some seeds, more than 1% of the operations failed before the system first served, and are not counted"
            }
        }
    }
}
