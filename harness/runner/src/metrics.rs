//! Service level metrics of a run, measured in virtual time, and the objectives of its scenario.

use std::cell::OnceCell;

use wrack_checkers::LOST_WRITES;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::format as duration;
use wrack_history::picture::Metric;
use wrack_history::run::{Pooled, Slo};
use wrack_history::setting::percent;
use wrack_history::{FactRecord, Operation, Run, Value};
use wrack_scenario::{Bound, Objective, Scenario, Slices};
use wrack_sequential::only_observes;

pub use self::catalogue::ALL;
pub(crate) use self::clients::doubt;
pub use self::recovery::recovery_ns;

use self::caches::Caches;
use self::copies::Copies;
use self::leaders::Leaders;
use self::observed::{Observed, Wait};
use self::queue::Queues;

pub mod alerts;
mod caches;
mod catalogue;
mod clients;
mod conflicts;
mod copies;
mod counts;
mod leaders;
mod observed;
mod propagation;
mod queue;
mod recovery;
mod settling;
#[cfg(all(test, feature = "designs"))]
mod twins;

/// Judges every objective of the scenario.
///
/// `facts` are all that nodes reported; a run keeps only those that reports draw.
pub fn judge(
    scenario: &Scenario,
    design: &DesignInfo,
    run: &Run,
    facts: &[FactRecord],
) -> Vec<Slo> {
    let counted = Counted { declared: design.facts, ..Counted::new(run, facts) };
    let judged = |one: &Objective| clients::qualified(slo(one, run, &counted), &one.metric, run);
    scenario.slos.iter().map(judged).collect()
}

/// The metrics without an objective, if they have data; quantiles are p99.
pub fn others(run: &Run, facts: &[FactRecord]) -> Vec<Metric> {
    let counted = Counted::new(run, facts);
    let is_judged = |name: &str| {
        run.slos.iter().any(|slo| slo.name.split(' ').next().is_some_and(|first| first == name))
    };
    let others = ALL
        .iter()
        .filter(|info| !is_judged(info.name) && !clients::is_unknown(info.name, run))
        .map(|info| Objective {
            metric: info.name.into(),
            function: None,
            deadline_ns: None,
            quantile_per_million: 990_000,
            bound: Bound::AtMostCount(0),
            slices: None,
        });
    others
        .filter_map(|objective| {
            let observed = observe(&objective, run, &counted);
            observed.measured(false).filter(|one| one.events > 0)?;
            Some(Metric { name: name(&objective).into(), observed: observed.to_string() })
        })
        .collect()
}

/// Values that are derived from facts, computed when the first objective needs them.
struct Counted<'a> {
    run: &'a Run,
    facts: &'a [FactRecord],
    /// The facts that the design says it reports.
    declared: &'a [NamedDoc],
    caches: OnceCell<Caches>,
    copies: OnceCell<Copies>,
    leaders: OnceCell<Leaders>,
    queues: OnceCell<Queues>,
}

impl<'a> Counted<'a> {
    fn new(run: &'a Run, facts: &'a [FactRecord]) -> Self {
        let (caches, copies, leaders, queues) = Default::default();
        Self { run, facts, declared: &[], caches, copies, leaders, queues }
    }

    fn caches(&self) -> &Caches {
        self.caches
            .get_or_init(|| Caches::measure(&self.run.history, self.facts, self.run.phases.end_ns))
    }

    fn copies(&self) -> &Copies {
        self.copies.get_or_init(|| Copies::of(self.facts, self.run.phases))
    }

    fn leaders(&self) -> &Leaders {
        self.leaders.get_or_init(|| Leaders::of(self.facts, self.run.phases))
    }

    fn queues(&self) -> &Queues {
        self.queues.get_or_init(|| Queues::of(self.facts, self.run.phases.end_ns))
    }
}

fn observe(objective: &Objective, run: &Run, counted: &Counted<'_>) -> Observed {
    let quantile = f64::from(objective.quantile_per_million) / 1_000_000.0;
    match objective.metric.as_str() {
        "write-success" => clients::write_success(run),
        "staleness" => staleness(objective, run),
        "reconciliation" => completion(objective, counted),
        "event-lag" if counted.copies().is_empty() => counted.queues().lag(quantile),
        "event-lag" => counted.copies().lag(quantile),
        "event-lag-as-seen" => counted.queues().lag_as_seen(quantile),
        "duplicate-effects" => counted.queues().duplicates(),
        "cache-hits" => hit_ratio(counted.caches()),
        "replica-lag" if counted.copies().is_empty() => replica_lag(counted.caches(), quantile),
        "replica-lag" => counted.copies().age(quantile),
        "replica-lag-positions" if counted.copies().is_empty() => {
            positions(&counted.caches().missing, objective.quantile_per_million)
        }
        "replica-lag-positions" => counted.copies().behind(objective.quantile_per_million),
        "reconciler-backlog" => counted.copies().backlog(),
        "audit-completeness" => counts::audited(run),
        "availability" => match objective.slices {
            None => clients::availability(run),
            Some(slices) => clients::good_time(run, slices),
        },
        "backlog" => counted.queues().backlog(),
        "backlog-age" => counted.queues().age(quantile),
        "conflicts" => conflicts::rejected(counted.facts),
        "convergence" => convergence(objective, run),
        "db-reads" => database_reads(counted.caches()),
        "dual-belief" => counted.leaders().dual_belief(),
        "failover-time" => recovery::failover(run, objective.quantile_per_million),
        "latency" => clients::latency(run, objective.function.as_deref(), quantile),
        "leader-churn" => counted.leaders().churn(),
        "leaderless" => counted.leaders().leaderless(),
        "lost-writes" => counts::examined(run, "LOST", LOST_WRITES),
        "orphans" => counts::examined(run, "ORPH", wrack_checkers::ORPHANS),
        "propagation" => propagation::to_all(counted.facts, run.phases.end_ns, quantile),
        "recovery" => recovery::recovery(run, objective.quantile_per_million),
        "retry-amplification" => attempts(run),
        "service-time" => clients::service_time(run, objective.function.as_deref(), quantile),
        "settling-time" => settling::longest(counted.facts, objective.bound),
        "siblings" => siblings(run),
        "silent-drops" => silent_drops(run),
        "stale-hits" => stale_hits(counted.caches()),
        "write-amplification" => writes(run),
        "unauthorised-access" => counts::examined(run, "AUTHZ", wrack_checkers::UNAUTHORISED),
        other => counts::incidents(counted.facts, counted.declared, other),
    }
}

fn slo(objective: &Objective, run: &Run, counted: &Counted<'_>) -> Slo {
    let observed = observe(objective, run, counted);
    let pooled = pooled(objective, &observed);
    Slo {
        name: name(objective),
        objective: match objective.bound {
            Bound::AtLeast(share) => format!("at least {}", percent(share)),
            Bound::AtMost(ns) => format!("at most {}", duration(ns)),
            Bound::AtMostShare(share) => format!("at most {}", percent(share)),
            Bound::AtMostCount(count) => format!("at most {count}"),
        },
        met: pooled.map_or_else(|| observed.meets(objective.bound), |pooled| pooled.met()),
        observed: observed.to_string(),
        measured: observed.measured(matches!(objective.bound, Bound::AtLeast(_))),
        limit: Some(match objective.bound {
            Bound::AtLeast(share) | Bound::AtMostShare(share) => share.into(),
            Bound::AtMost(limit) | Bound::AtMostCount(limit) => limit,
        }),
        pooled,
    }
}

/// The measurement that is judged over all seeds together, if the metric has one.
fn pooled(objective: &Objective, observed: &Observed) -> Option<Pooled> {
    match (objective.metric.as_str(), objective.bound, observed) {
        (Pooled::METRIC, Bound::AtMostShare(most), Observed::Share { part, whole }) => {
            Some(Pooled { duplicates: *part, effects: *whole, at_most_per_million: most })
        }
        _ => None,
    }
}

fn name(objective: &Objective) -> String {
    let quantile = f64::from(objective.quantile_per_million) / 10_000.0;
    if matches!(
        objective.metric.as_str(),
        "convergence"
            | "propagation"
            | "staleness"
            | "replica-lag"
            | "replica-lag-positions"
            | "recovery"
            | "failover-time"
    ) {
        let of = objective.function.as_ref().map(|function| format!(" of {function}"));
        return format!("{} p{quantile}{}", objective.metric, of.unwrap_or_default());
    }
    if let Some(Slices { length_ns, good_per_million }) = objective.slices {
        let good = good_per_million.map(|share| format!(" with {}", percent(share)));
        let (metric, length) = (&objective.metric, duration(length_ns));
        return format!("{metric} in slices of {length}{}", good.unwrap_or_default());
    }
    if !matches!(objective.metric.as_str(), "latency" | "service-time") {
        return objective.metric.to_string();
    }
    let function = objective.function.as_deref().unwrap_or("all");
    format!("{} p{quantile} of {function}", objective.metric)
}

/// Whether the operation asks for a change. A transaction that only reads does not.
fn is_write(operation: &Operation) -> bool {
    let reads =
        |access: &Value| matches!(access.as_list(), Some([Value::Text(kind), ..]) if kind == "r");
    match operation.function.as_str() {
        "txn" => !operation.argument.as_list().is_some_and(|all| all.iter().all(reads)),
        function => !only_observes(function),
    }
}

fn staleness(objective: &Objective, run: &Run) -> Observed {
    let of = |code| run.judgements.iter().find(|judgement| judgement.code == code);
    let distribution = match (objective.function.as_deref(), of("STALE"), of("TIER")) {
        (None | Some("read"), Some(judgement), _) => judgement.distribution("time to visibility"),
        (Some(tier), _, Some(judgement)) => judgement.distribution(&format!("staleness of {tier}")),
        _ => return Observed::Nothing("the scenario does not promise bounded-staleness"),
    };
    match distribution {
        Some(visibility) => Observed::Time {
            ns: visibility.quantile(objective.quantile_per_million),
            events: visibility.count(),
        },
        None => Observed::Nothing("no write that was read could be placed in a version order"),
    }
}

fn completion(objective: &Objective, counted: &Counted<'_>) -> Observed {
    match objective.deadline_ns {
        None => Observed::Nothing("it needs a `deadline`"),
        Some(ns) if counted.copies().is_empty() => counted.queues().within(ns),
        Some(ns) => counted.copies().within(ns),
    }
}

fn hit_ratio(caches: &Caches) -> Observed {
    match caches.cache_reads {
        0 => Observed::Nothing("no cache reported a read"),
        whole => Observed::Share { part: caches.hits, whole },
    }
}

fn stale_hits(caches: &Caches) -> Observed {
    match caches.cache_reads {
        0 => Observed::Nothing("no cache reported a read"),
        _ => Observed::Share { part: caches.stale_hits, whole: caches.hits },
    }
}

fn database_reads(caches: &Caches) -> Observed {
    match caches.cache_reads as usize {
        0 => Observed::Nothing("no cache reported a read"),
        whole => per_hundred((caches.cache_reads - caches.hits, "misses"), (whole, "reads")),
    }
}

fn replica_lag(caches: &Caches, quantile: f64) -> Observed {
    match caches.lags.is_empty() {
        true => Observed::Nothing("no replica reported its position"),
        false => Observed::of_waits(caches.lags.iter().copied(), quantile),
    }
}

/// The number of missing log positions; `missing` contains all samples in ascending order.
fn positions(missing: &[u64], quantile_per_million: u32) -> Observed {
    let events = missing.len() as u64;
    match at_quantile(missing, quantile_per_million) {
        Some(count) => Observed::Count { count, beside: format!("{events} positions"), events },
        None => Observed::Nothing("no copy or replica reported its position"),
    }
}

/// The value at a quantile by nearest rank, of ascending values; `None` without values.
fn at_quantile<T: Copy>(rising: &[T], quantile_per_million: u32) -> Option<T> {
    let rank = (rising.len() as u64 * u64::from(quantile_per_million)).div_ceil(1_000_000);
    rising.get(rank.max(1) as usize - 1).copied()
}

fn convergence(objective: &Objective, run: &Run) -> Observed {
    let judgement = run.judgements.iter().find(|judgement| judgement.code == "SEC");
    match judgement.and_then(|judgement| judgement.distribution("time to spread")) {
        Some(spread) => Observed::Time {
            ns: spread.quantile(objective.quantile_per_million),
            events: spread.count(),
        },
        None => Observed::Nothing("no replica reported its updates"),
    }
}

fn siblings(run: &Run) -> Observed {
    let judgement = run.judgements.iter().find(|judgement| judgement.code == "CRDT");
    match judgement.and_then(|judgement| judgement.distribution("siblings")) {
        Some(siblings) => Observed::Number(siblings.max),
        None => Observed::Nothing("no register was read at the end of the run"),
    }
}

fn silent_drops(run: &Run) -> Observed {
    let judgement = run.judgements.iter().find(|judgement| judgement.code == "LOST");
    match judgement.and_then(|judgement| judgement.examined.get("silent drops")) {
        Some(drops) => Observed::Number(*drops),
        None => Observed::Nothing("the scenario does not promise no-lost-writes in causal order"),
    }
}

fn attempts(run: &Run) -> Observed {
    let operations = &run.history.operations;
    let attempts = |one: &Operation| {
        let tried = one.details.as_ref().and_then(|details| details.attempts);
        u64::from(tried.unwrap_or(1))
    };
    let of = "operations";
    per_hundred((operations.iter().map(attempts).sum(), "attempts"), (operations.len(), of))
}

fn writes(run: &Run) -> Observed {
    let changes = |one: &&Operation| one.is_ok() && is_write(one);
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
        let at_most = |metric: &str, whole| {
            let objective = Objective {
                metric: metric.into(),
                function: None,
                deadline_ns: None,
                quantile_per_million: 0,
                bound: Bound::AtMostShare(1_000),
                slices: None,
            };
            pooled(&objective, &Observed::Share { part: 0, whole }).map(|pooled| pooled.met())
        };
        assert_eq!(at_most("duplicate-effects", Pooled::EFFECTS_MIN - 1), Some(None));
        assert_eq!(at_most("duplicate-effects", Pooled::EFFECTS_MIN), Some(Some(true)));
        assert_eq!(at_most("stale-hits", 100), None);
    }

    #[test]
    fn a_quantile_is_a_value_by_nearest_rank() {
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_000), Some(30));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_001), Some(35));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 1_000_000), Some(45));
        assert_eq!(at_quantile::<u64>(&[], 500_000), None);
    }
}
