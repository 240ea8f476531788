//! Measures the service level of a run, and judges its objectives and alerts.
//!
//! A metric reads the history, the facts and the judgements of a run. [`ALL`] has the definitions.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use wrack_checkers::UNCERTAIN_SUMS;
use wrack_guarantees::Code;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::fact::Incident;
use wrack_history::picture::Metric;
use wrack_history::run::{Pooled, Slo};
use wrack_history::served::due;
use wrack_history::{Fact, FactRecord, Judgement, MetricId, NodeIndex, Operation, Run, Verdict};
use wrack_plain_text::text::share_used;
use wrack_scenario::{Bound, Objective, Scenario, metric_of};

pub use self::ages::oldest_ages;
pub use self::catalogue::ALL;
pub use self::contributors::{Contributor, ContributorKind};
pub use self::counts::{DUPLICATE_REVERTS, REVERTS};
pub use self::delays::Delay;
pub use self::observed::EVENTS_MIN;
pub use self::profile::{BadRequest, Flow, LateChange, Profile};
pub use self::recovery::recovery_ns;
pub use self::samples::{Fold, Plotted, Samples};
pub use self::spans::Spans;
pub use self::visibility::is_derived_from_reads;

use self::budget::Spending;
use self::caches::Caches;
use self::copies::Copies;
use self::leaders::Leaders;
use self::observed::{Observed, Wait};
use self::queue::Queues;
use self::selected::Measurement;

mod advice;
mod ages;
pub mod alerts;
mod budget;
mod cache_misses;
mod caches;
mod calls;
mod catalogue;
mod clients;
mod conflicts;
mod contributors;
mod convergence;
mod copies;
mod counts;
mod delays;
mod drain;
pub mod figures;
mod imported;
mod latency;
mod leaders;
mod observed;
#[cfg(test)]
mod oracles;
mod parts;
mod profile;
mod queue;
mod recovery;
mod samples;
mod selected;
mod settling;
mod sources;
mod spans;
mod usage;
mod visibility;
mod windows;

/// Returns the samples of `staleness` for an SLO. That takes another run of its checker, which only the runner can set up.
pub type StalenessSamples<'a> = &'a dyn Fn(&Objective, &Run) -> Option<Samples>;

/// Returns the judgement of the part of an architecture that an SLO selects. Only the runner can set up its checker.
pub type Findings<'a> = &'a dyn Fn(&Objective, &Run) -> Option<Judgement>;

/// Judges every objective of the scenario.
///
/// `facts` are all that nodes reported; a run keeps only those that reports draw.
pub fn judge(
    scenario: &Scenario,
    design: &DesignInfo,
    run: &Run,
    facts: &[FactRecord],
    staleness: StalenessSamples<'_>,
    findings: Findings<'_>,
) -> Vec<Slo> {
    let sources = MetricSources {
        declared: design.facts,
        findings: Some(findings),
        ..MetricSources::new(run, facts).with_staleness(staleness)
    };
    let judged = |one: &Objective| {
        imported::qualified(sources.narrowed(one, |sources| slo(one, sources)), one, scenario)
    };
    let named = scenario.slos.iter().map(judged).zip(scenario.objective_names());
    named.map(|(slo, name)| Slo { name, ..slo }).collect()
}

/// The metrics without an objective, if they have data; quantiles are p99.
pub fn others(run: &Run, facts: &[FactRecord]) -> Vec<Metric> {
    let sources = MetricSources::new(run, facts);
    let is_judged = |objective: &Objective| {
        let mut names = run.slos.iter().map(|slo| slo.name.as_str());
        if run.call_graph.is_some() {
            return names.any(|name| name == objective.short_name());
        }
        names.any(|name| metric_of(name) == objective.metric.name())
    };
    let known = MetricId::ALL.iter().filter(|metric| !clients::is_unknown(**metric, run));
    let all = known.map(|metric| figures::without_limit(*metric, 990_000));
    figures::observe_each(all, &sources, |objective| !is_judged(objective))
        .into_iter()
        .filter_map(|(objective, observed)| {
            observed.measured(false).filter(|one| one.events > 0)?;
            Some(Metric { name: objective.short_name().into(), observed: observed.rounded() })
        })
        .collect()
}

/// Values that are derived from facts, computed when the first objective needs them.
pub struct MetricSources<'a> {
    run: &'a Run,
    facts: &'a [FactRecord],
    /// The facts that the design says it reports.
    declared: &'a [NamedDoc],
    /// The nodes that an SLO selects; `None` for all.
    nodes: Option<BTreeSet<NodeIndex>>,
    staleness: Option<StalenessSamples<'a>>,
    findings: Option<Findings<'a>>,
    /// Why the run has nothing of what an SLO selects.
    lacks: Option<&'static str>,
    /// Whether the facts are those of a single part of an architecture.
    is_of_one_part: bool,
    facts_of_parts: OnceCell<Vec<Vec<FactRecord>>>,
    caches: OnceCell<Caches>,
    copies: OnceCell<Copies>,
    /// Copies and read replicas.
    followers: OnceCell<Copies>,
    leaders: OnceCell<Leaders>,
    queues: OnceCell<Queues>,
}

impl<'a> MetricSources<'a> {
    /// `facts` are all that the nodes of the run reported.
    pub fn new(run: &'a Run, facts: &'a [FactRecord]) -> Self {
        let (caches, copies, followers, leaders, queues) = Default::default();
        Self {
            run,
            facts,
            declared: &[],
            nodes: None,
            staleness: None,
            findings: None,
            lacks: None,
            is_of_one_part: false,
            facts_of_parts: OnceCell::new(),
            caches,
            copies,
            followers,
            leaders,
            queues,
        }
    }

    /// The same sources, with the samples of `staleness`.
    #[must_use]
    pub fn with_staleness(self, staleness: StalenessSamples<'a>) -> Self {
        Self { staleness: Some(staleness), ..self }
    }

    fn selects(&self, node: NodeIndex) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node))
    }

    /// The samples of a metric of lag or backlog; none for other metrics.
    pub fn delays(&self, metric: MetricId) -> Vec<Delay> {
        if self.whole_architecture().is_some() {
            return self.of_each_part().iter().flat_map(|(_, part)| part.delays(metric)).collect();
        }
        let has_copies = || !self.copies().is_empty();
        let has_queues =
            || self.facts.iter().any(|record| matches!(record.fact, Fact::Queued { .. }));
        let mut delays = match metric {
            MetricId::EventLag | MetricId::Reconciliation | MetricId::ReconcilerBacklog
                if has_copies() =>
            {
                self.copies().to_each()
            }
            MetricId::EventLag if !has_queues() => Vec::new(),
            MetricId::EventLag => self.queues().arrived.clone(),
            MetricId::EventLagAsSeen if !self.queues().as_seen.is_empty() => {
                let unseen =
                    self.delays(MetricId::EventLag).into_iter().filter(|one| one.to_ns.is_none());
                unseen.chain(self.queues().as_seen.iter().copied()).collect()
            }
            MetricId::Backlog
            | MetricId::BacklogAge
            | MetricId::PeakBacklog
            | MetricId::Reconciliation => self.queues().consumed.clone(),
            MetricId::ReplicaLag if has_copies() => self.copies().ages(),
            MetricId::ReplicaLag | MetricId::ReplicaLagPositions => self.followers().to_each(),
            MetricId::Propagation => self.followers().to_all(),
            MetricId::Convergence => convergence::delays(self.run, self.facts),
            _ => Vec::new(),
        };
        if self.nodes.is_some() {
            delays.retain(|delay| delay.node.is_some_and(|node| self.selects(node)));
        }
        delays
    }

    fn caches(&self) -> &Caches {
        self.caches.get_or_init(|| {
            if self.is_of_one_part {
                return Caches::of_lookups(self.facts);
            }
            Caches::measure(&self.run.history, self.facts)
        })
    }

    fn copies(&self) -> &Copies {
        self.copies.get_or_init(|| Copies::from_facts(self.run, self.facts, copies::derived))
    }

    fn followers(&self) -> &Copies {
        self.followers.get_or_init(|| Copies::of_followers(self.run, self.facts))
    }

    fn leaders(&self) -> &Leaders {
        self.leaders.get_or_init(|| Leaders::from_facts(self.facts, self.run.phases))
    }

    fn queues(&self) -> &Queues {
        self.queues.get_or_init(|| Queues::from_facts(self.run, self.facts))
    }
}

fn observe(objective: &Objective, run: &Run, sources: &MetricSources<'_>) -> Observed {
    if let Some(why) = sources.lacks {
        return Observed::Nothing(why);
    }
    let quantile = f64::from(objective.quantile_per_million) / 1_000_000.0;
    let incidents = |incident| counts::incidents(sources.facts, sources.declared, incident);
    match objective.metric {
        MetricId::Staleness if run.call_graph.is_some() => age_of_reads(objective, sources),
        MetricId::DuplicateEffects if objective.selection.place.is_some() => {
            counts::duplicates(run)
        }
        MetricId::SlowRequests => match objective.deadline_ns {
            Some(ns) => Observed::of_events(clients::slow_requests(run, ns)),
            None => Observed::Nothing("it needs a `deadline`"),
        },
        MetricId::WriteSuccess => clients::write_success(run, objective),
        MetricId::Throughput => clients::throughput(run),
        MetricId::DrainTime => drain::observe(objective, sources),
        MetricId::BudgetSpent => budget::observe(run, objective),
        MetricId::TimeToAlert => {
            objective.budget.map_or(budget::NO_TARGET, |budget| alerts::time_to_page(run, &budget))
        }
        MetricId::Utilisation => usage::utilisation(sources),
        MetricId::QueueLength => usage::queue_length(sources),
        MetricId::Staleness => staleness(objective, run),
        MetricId::Backlog
        | MetricId::BacklogAge
        | MetricId::Convergence
        | MetricId::EventLag
        | MetricId::EventLagAsSeen
        | MetricId::PeakBacklog
        | MetricId::Propagation
        | MetricId::Reconciliation
        | MetricId::ReplicaLag => of_delays(objective, sources, quantile),
        MetricId::DeadLetters => sources.queues().dead_letters(sources.declared),
        MetricId::DuplicateEffects => sources.queues().duplicates(),
        MetricId::CacheHits => hit_ratio(sources.caches()),
        MetricId::ReplicaLagPositions => sources.followers().behind(objective.quantile_per_million),
        MetricId::ReconcilerBacklog => sources.copies().backlog(run.phases.quiet_end_ns),
        MetricId::AuditCompleteness => counts::audited(run),
        MetricId::Availability => match objective.slices {
            None => clients::availability(run, objective.function.as_deref()),
            Some(slices) => clients::good_time(run, slices),
        },
        MetricId::Conflicts => conflicts::rejected(sources.facts),
        MetricId::DbReads => database_reads(sources.caches()),
        MetricId::DualBelief => sources.leaders().dual_belief(),
        MetricId::FailoverTime => recovery::failover(run, objective),
        MetricId::Latency => latency::observe(run, objective),
        MetricId::LeaderChurn => sources.leaders().churn(),
        MetricId::Leaderless => sources.leaders().leaderless(),
        MetricId::LostWrites => counts::lost_writes(run),
        MetricId::Orphans => counts::examined(run, "ORPH", wrack_checkers::ORPHANS),
        MetricId::Recovery => recovery::recovery(run, objective),
        MetricId::RetryAmplification => attempts(run, objective),
        MetricId::ServiceTime => {
            clients::service_time(run, objective.function.as_deref(), quantile)
        }
        MetricId::SettlingTime => settling::longest(&run.events, objective.bound),
        MetricId::Siblings => siblings(run),
        MetricId::SilentDrops => silent_drops(run),
        MetricId::StaleHits => stale_hits(sources.caches()),
        MetricId::WriteAmplification => writes(run),
        MetricId::UnauthorisedAccess => {
            counts::examined(run, "AUTHZ", wrack_checkers::UNAUTHORISED)
        }
        MetricId::ColdStarts => incidents(Incident::ColdStart),
        MetricId::FailedMigrations => incidents(Incident::FailedMigration),
        MetricId::RegionConflicts => incidents(Incident::RegionConflict),
    }
}

fn slo(objective: &Objective, sources: &MetricSources<'_>) -> Slo {
    let Measurement { observed, met, timed } = sources.measure(objective);
    let pooled = pooled(objective, &observed);
    let met = pooled.map_or(met, |pooled| pooled.met());
    let quantile = objective.unnamed_quantile().map(|quantile| format!(" at {quantile}"));
    let mut slo = Slo {
        name: objective.short_name(),
        objective: objective.bound.to_string(),
        met,
        observed: match (met, pooled) {
            (None, None) => advice::after(&observed, objective),
            _ => observed.beside(objective.bound) + &quantile.unwrap_or_default(),
        },
        measured: observed.measured(objective.bound.is_minimum()),
        limit: Some(match objective.bound {
            Bound::AtLeast(share) | Bound::AtMostShare(share) => share.into(),
            Bound::AtMost(limit) | Bound::AtMostCount(limit) | Bound::AtLeastRate(limit) => limit,
        }),
        pooled,
    };
    if let Some((time, _)) = timed.filter(|_| objective.selection.is_timed()) {
        let what =
            if objective.selection.window_ns.is_some() { "worst window" } else { "measured" };
        slo = clients::remark(slo, &format!("{what} {time}"));
    }
    clients::qualified(with_context(slo, objective, sources.run), objective.metric, sources.run)
}

/// Adds what a reader needs to interpret the value, and withdraws a "met" that would mislead.
fn with_context(mut slo: Slo, objective: &Objective, run: &Run) -> Slo {
    if let Some(days) = objective.period_days
        && let Some(budget) = objective.implied_budget()
        && let Ok(spending) = Spending::of(run, objective, budget)
    {
        let share = share_used(spending.per_million().into());
        slo = clients::remark(slo, &format!("spent {share} of the {days}-day error budget"));
    }
    if clients::needs_open_pace(objective) {
        slo = clients::doubt_closed_pace(slo, run);
    }
    match (objective.metric, &objective.selection.span) {
        (MetricId::Availability, None) => clients::with_start_up(slo, run),
        (MetricId::Latency, None) => latency::with_errors(slo, run, objective, &Spans::always()),
        (MetricId::Latency, Some(span)) => match Spans::of(run, Some(span)) {
            Ok(spans) => latency::with_errors(slo, run, objective, &spans),
            Err(_) => slo,
        },
        (MetricId::WriteSuccess, _) => clients::with_losses(slo, run, objective),
        _ => slo,
    }
}

/// The measurement that is judged over all seeds together, if the metric has one.
fn pooled(objective: &Objective, observed: &Observed) -> Option<Pooled> {
    match (objective.metric, objective.bound, observed) {
        // Only one SLO can be judged over all seeds, and an architecture can have one for each part.
        _ if objective.selection.place.is_some() => None,
        (Pooled::METRIC, Bound::AtMostShare(most), Observed::Share { part, whole }) => {
            Some(Pooled { duplicates: *part, effects: *whole, at_most_per_million: most })
        }
        _ => None,
    }
}

fn staleness(objective: &Objective, run: &Run) -> Observed {
    let of = |code| run.judgements.iter().find(|judgement| judgement.code == code);
    let (judgement, name) = match (objective.function.as_deref(), of("STALE"), of("TIER")) {
        (None | Some("read"), Some(judgement), _) => (judgement, "time to visibility".into()),
        (Some(tier), _, Some(judgement)) => (judgement, format!("staleness of {tier}")),
        _ => return Observed::Nothing("the scenario does not promise bounded-staleness"),
    };
    let Some(visibility) = judgement.distribution(&name) else {
        return Observed::Nothing("no write that was read could be placed in a version order");
    };
    let (ns, events) = (visibility.quantile(objective.quantile_per_million), visibility.count());
    let beside = match judgement.verdict {
        _ if judgement.examined.contains_key(UNCERTAIN_SUMS) => {
            "sums can hide missing increments: test with a set or a register"
        }
        Verdict::Unknown => "its guarantee is unknown",
        _ => return Observed::Time { ns, events },
    };
    Observed::Unfinished { ns, beside: beside.into(), events }
}

/// The staleness of an endpoint of an architecture.
fn age_of_reads(objective: &Objective, sources: &MetricSources<'_>) -> Observed {
    match sources.all_samples(objective) {
        Some(ages) => Observed::Time {
            ns: ages.figure_of(&ages.values).unwrap_or(0),
            events: ages.values.len() as u64,
        },
        None => Observed::Unselected(
            "it needs successful reads of the endpoint, and acknowledged writes that explain their values",
        ),
    }
}

fn of_delays(objective: &Objective, sources: &MetricSources<'_>, quantile: f64) -> Observed {
    let metric = objective.metric;
    let measure = |all: &[Delay]| measure_delays(objective, sources.run, all, quantile);
    let all = sources.delays(metric);
    if all.is_empty() {
        if let Some(observed) = visibility::observe(objective, sources.run, measure) {
            return observed;
        }
        return match metric {
            MetricId::Convergence => Observed::Nothing("no replica reported its updates"),
            MetricId::EventLagAsSeen => Observed::Nothing("no node reported the lag of its events"),
            MetricId::Propagation | MetricId::ReplicaLag => copies::NO_COPY,
            _ => Observed::Nothing("nothing was queued"),
        };
    }
    measure(&all)
}

fn measure_delays(objective: &Objective, run: &Run, all: &[Delay], quantile: f64) -> Observed {
    let metric = objective.metric;
    let phases = run.phases;
    match (metric, objective.deadline_ns) {
        (MetricId::Backlog, _) => delays::left_over(all, phases.quiet_end_ns),
        (MetricId::PeakBacklog, _) => delays::peak(all),
        (MetricId::Reconciliation, None) => Observed::Nothing("it needs a `deadline`"),
        (MetricId::Reconciliation, Some(ns)) => delays::in_time(all, phases.end_ns, ns),
        _ => match delays::at_quantile(all, phases.end_ns, quantile) {
            // Flags and configurations change too rarely for a minimum of events.
            Observed::Time { ns, events } if metric == MetricId::Propagation => {
                Observed::Span { ns, beside: format!("{events} changes") }
            }
            observed => observed,
        },
    }
}

fn hit_ratio(caches: &Caches) -> Observed {
    match caches.cache_reads() {
        0 => Observed::Nothing("no cache reported a read"),
        whole => Observed::Share { part: caches.hits(), whole },
    }
}

fn stale_hits(caches: &Caches) -> Observed {
    match caches.cache_reads() {
        0 => Observed::Nothing("no cache reported a read"),
        _ => Observed::Share { part: caches.stale_hits(), whole: caches.hits() },
    }
}

fn database_reads(caches: &Caches) -> Observed {
    match caches.cache_reads() as usize {
        0 => Observed::Nothing("no cache reported a read"),
        whole => per_hundred((caches.cache_reads() - caches.hits(), "misses"), (whole, "reads")),
    }
}

fn siblings(run: &Run) -> Observed {
    let judgement = run.judgements.iter().find(|judgement| judgement.code == Code::Crdt);
    match judgement.and_then(|judgement| judgement.distribution("siblings")) {
        Some(siblings) => Observed::Number(siblings.max),
        None => Observed::Nothing("no register was read at the end of the run"),
    }
}

fn silent_drops(run: &Run) -> Observed {
    let judgement = run.judgements.iter().find(|judgement| judgement.code == Code::Lost);
    match judgement.and_then(|judgement| judgement.examined.get("silent drops")) {
        Some(drops) => Observed::Number(*drops),
        None => Observed::Nothing("the scenario does not promise no-lost-writes in causal order"),
    }
}

fn attempts(run: &Run, objective: &Objective) -> Observed {
    let operations = Vec::from_iter(due(run).filter_map(|one| one.operation));
    let of = if objective.selection.place.is_some() { "requests" } else { "operations" };
    per_hundred(
        (operations.iter().copied().map(attempts_of).sum(), "attempts"),
        (operations.len(), of),
    )
}

fn attempts_of(operation: &Operation) -> u64 {
    operation.details.as_ref().and_then(|details| details.attempts).map_or(1, u64::from)
}

fn writes(run: &Run) -> Observed {
    let changes = |one: &&Operation| one.is_ok() && !run.functions.only_reads(one);
    let ok = run.history.operations.iter().filter(changes);
    match run.writes {
        0 => Observed::Nothing("no write to a disk was counted"),
        records => per_hundred((records, "records"), (ok.count(), "writes")),
    }
}

/// The number of parts per hundred wholes, rounded up. Each number has its unit.
fn per_hundred((part, parts): (u64, &str), (whole, wholes): (usize, &str)) -> Observed {
    let events = whole as u64;
    Observed::Count {
        count: (part * 100).div_ceil(events.max(1)),
        beside: format!("{part} {parts} of {whole} {wholes}"),
        events,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicates_are_judged_with_at_least_thirty_thousand_effects() {
        let at_most = |metric: MetricId, whole| {
            let objective = Objective::new(metric, Bound::AtMostShare(1_000));
            pooled(&objective, &Observed::Share { part: 0, whole }).map(|pooled| pooled.met())
        };
        assert_eq!(at_most(MetricId::DuplicateEffects, Pooled::EFFECTS_MIN - 1), Some(None));
        assert_eq!(at_most(MetricId::DuplicateEffects, Pooled::EFFECTS_MIN), Some(Some(true)));
        assert_eq!(at_most(MetricId::StaleHits, 100), None);
    }
}
