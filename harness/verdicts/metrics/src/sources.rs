//! Where the samples of each metric come from. Charts and SLOs with a time span use them.

use wrack_history::MetricId;
use wrack_history::duration::every;
use wrack_history::fact::Incident;
use wrack_history::served::{Due, due};
use wrack_scenario::Objective;

use super::budget::Spending;
use super::{
    Delay, Fold, MetricSources, Plotted, Samples, Spans, Wait, attempts_of, clients, conflicts,
    counts, delays, drain, latency, recovery, usage,
};

impl MetricSources<'_> {
    /// The samples at all times; `None` or empty if the metric is only one number.
    pub(super) fn all_samples(&self, objective: &Objective) -> Option<Samples> {
        if self.lacks.is_some() {
            return None;
        }
        let run = self.run;
        let metric = objective.metric;
        let function = objective.function.as_deref();
        let quantile = Fold::Quantile(objective.quantile_per_million);
        let of_faults = Fold::Faults(objective.quantile_per_million);
        let reads = || self.caches().reads.iter();
        let incidents =
            |incident| Samples::total(counts::times(self.facts, incident).map(|ns| (ns, 1)));
        let samples = match metric {
            MetricId::Availability => match objective.slices {
                None => served(due(run)),
                Some(slices) => clients::in_slices(run, slices),
            },
            MetricId::WriteSuccess => served(clients::writes(run)),
            MetricId::Latency => latency::samples(run, objective),
            MetricId::SlowRequests => {
                Samples::share(clients::slow_requests(run, objective.deadline_ns?))
            }
            MetricId::Staleness => self.staleness?(objective, run)?,
            MetricId::Throughput => clients::completions(run, &Spans::of(run, None).ok()?),
            MetricId::BudgetSpent => {
                Spending::of(run, objective, objective.budget?).ok()?.samples()
            }
            MetricId::DrainTime => {
                Samples::of_waits(Fold::Faults(1_000_000), drain::after_faults(objective, self))
            }
            MetricId::Utilisation => usage::busy(usage::busiest(self)?),
            MetricId::QueueLength => usage::queues(self),
            MetricId::ServiceTime => Samples::new(quantile, clients::service_times(run, function)),
            MetricId::RetryAmplification => {
                let all = due(run).filter_map(|one| one.operation);
                Samples::new(Fold::Mean, all.map(|one| (one.invoke.ns, attempts_of(one) * 100)))
            }
            MetricId::Recovery => {
                Samples::of_waits(of_faults, recovery::from_heals(run, objective))
            }
            MetricId::FailoverTime => Samples::of_waits(of_faults, recovery::gaps(run, objective)),
            MetricId::Backlog | MetricId::PeakBacklog | MetricId::ReconcilerBacklog => {
                self.waiting(metric)
            }
            MetricId::BacklogAge
            | MetricId::Convergence
            | MetricId::EventLag
            | MetricId::EventLagAsSeen
            | MetricId::Propagation
            | MetricId::ReplicaLag => self.lags(metric, quantile, &self.delays(metric)),
            MetricId::Reconciliation => Samples::share(delays::by_deadline(
                &self.delays(metric),
                run.phases.end_ns,
                objective.deadline_ns?,
            )),
            MetricId::ReplicaLagPositions => Samples::new(quantile, self.followers().missing()),
            MetricId::DeadLetters => {
                Samples::total(self.queues().dead_letters_ns.values().map(|ns| (*ns, 1)))
            }
            MetricId::DuplicateEffects => Samples::share(self.queues().effects.iter().copied()),
            MetricId::CacheHits => Samples::share(reads().map(|read| (read.ns, read.is_hit))),
            MetricId::StaleHits => {
                Samples::share(reads().filter(|read| read.is_hit).map(|hit| (hit.ns, hit.is_stale)))
            }
            MetricId::DbReads => Samples::new(
                Fold::Mean,
                reads().map(|read| (read.ns, u64::from(!read.is_hit) * 100)),
            ),
            MetricId::Conflicts => Samples::share(conflicts::all(self.facts)),
            MetricId::LeaderChurn => {
                Samples::total(self.leaders().elected_ns.iter().skip(1).map(|ns| (*ns, 1)))
            }
            MetricId::Leaderless => self.time_in(&self.leaders().leaderless),
            MetricId::DualBelief => self.time_in(&self.leaders().dual),
            MetricId::ColdStarts => incidents(Incident::ColdStart),
            MetricId::FailedMigrations => incidents(Incident::FailedMigration),
            MetricId::RegionConflicts => incidents(Incident::RegionConflict),
            MetricId::AuditCompleteness
            | MetricId::LostWrites
            | MetricId::Orphans
            | MetricId::SettlingTime
            | MetricId::Siblings
            | MetricId::SilentDrops
            | MetricId::TimeToAlert
            | MetricId::UnauthorisedAccess
            | MetricId::WriteAmplification => Samples::total(std::iter::empty()),
        };
        Some(samples)
    }

    /// The number of events that waited, by the delays of a metric.
    pub fn waiting(&self, metric: MetricId) -> Samples {
        Samples::new(Fold::Level, delays::waiting(&self.delays(metric)))
    }

    /// Delays of a metric, each at the time of its change. An age is at the time when it was taken.
    pub fn lags(&self, metric: MetricId, fold: Fold, delays: &[Delay]) -> Samples {
        let are_ages = metric == MetricId::ReplicaLag && !self.copies().is_empty();
        let timed = |Delay { from_ns, to_ns, .. }: &Delay| {
            let at_ns = to_ns.filter(|_| are_ages).unwrap_or(*from_ns);
            (at_ns, Wait::between(*from_ns, *to_ns, self.run.phases.end_ns))
        };
        let plotted = match metric {
            _ if are_ages => Plotted::AsSampled,
            // Skewed clocks give these waits a start that never happened.
            MetricId::EventLagAsSeen => Plotted::AtEnd,
            _ => Plotted::WhileWaiting,
        };
        Samples::of_waits(fold, delays.iter().map(timed)).plotted(plotted)
    }

    /// The time within these spans so far, in steps that are too small to see.
    fn time_in(&self, spans: &[(u64, u64)]) -> Samples {
        let step_ns = self.run.phases.end_ns / 100_000 + 1;
        Samples::total(spans.iter().flat_map(|&(from_ns, to_ns)| {
            every(step_ns, from_ns..to_ns).map(move |ns| (ns, step_ns.min(to_ns - ns)))
        }))
    }
}

fn served<'a>(due: impl Iterator<Item = Due<'a>>) -> Samples {
    Samples::share(due.filter(|one| one.is_counted).map(|one| (one.at_ns, one.is_served)))
}
