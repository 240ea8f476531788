//! Service level metrics of a run, measured in virtual time, and the objectives of its scenario.

use std::cell::OnceCell;

use hdrhistogram::Histogram;
use wrack_checkers::LOST_WRITES;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MICROSECOND, MILLISECOND, format as duration};
use wrack_history::gate::{Measured, Unit};
use wrack_history::picture::Metric;
use wrack_history::run::{Pooled, Slo};
use wrack_history::setting::percent;
use wrack_history::{FactRecord, Operation, Outcome, Run, Value};
use wrack_scenario::{Bound, Objective, Scenario, Slices};
use wrack_sequential::only_observes;

pub use self::catalogue::ALL;
pub use self::recovery::recovery_ns;

use self::caches::Caches;
use self::copies::Copies;
use self::leaders::Leaders;
use self::queue::Queues;

pub mod alerts;
mod availability;
mod caches;
mod catalogue;
mod conflicts;
mod copies;
mod counts;
mod leaders;
mod propagation;
mod queue;
mod recovery;
#[cfg(all(test, feature = "designs"))]
mod twins;

/// The minimum number of events for judging a share or a quantile.
const EVENTS_MIN: u64 = 100;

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
    scenario.slos.iter().map(|objective| slo(objective, run, &counted)).collect()
}

/// The metrics without an objective, if they have data; quantiles are p99.
pub fn others(run: &Run, facts: &[FactRecord]) -> Vec<Metric> {
    let counted = Counted::new(run, facts);
    let is_judged = |name: &str| {
        run.slos.iter().any(|slo| slo.name.split(' ').next().is_some_and(|first| first == name))
    };
    let others = ALL.iter().filter(|info| !is_judged(info.name)).map(|info| Objective {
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
        "write-success" => write_success(run),
        "staleness" => staleness(objective, run),
        "reconciliation" => completion(objective, counted),
        "event-lag" if counted.copies().is_empty() => counted.queues().lag(quantile),
        "event-lag" => counted.copies().lag(quantile),
        "event-lag-as-seen" => counted.queues().lag_as_seen(quantile),
        "duplicate-effects" => counted.queues().duplicates(),
        "cache-hits" => hit_ratio(counted.caches()),
        "replica-lag" if counted.copies().is_empty() => replica_lag(objective, counted.caches()),
        "replica-lag" => counted.copies().age(quantile),
        "replica-lag-positions" if counted.copies().is_empty() => {
            positions(&counted.caches().missing, objective.quantile_per_million)
        }
        "replica-lag-positions" => counted.copies().behind(objective.quantile_per_million),
        "reconciler-backlog" => counted.copies().backlog(),
        "audit-completeness" => counts::audited(run),
        "availability" => match objective.slices {
            None => availability::of_operations(run),
            Some(slices) => availability::of_time(run, slices),
        },
        "backlog" => counted.queues().backlog(),
        "backlog-age" => counted.queues().age(quantile),
        "conflicts" => conflicts::rejected(counted.facts),
        "convergence" => convergence(objective, run),
        "db-reads" => database_reads(counted.caches()),
        "dual-belief" => counted.leaders().dual_belief(),
        "latency" => latency(objective, run, quantile),
        "leader-churn" => counted.leaders().churn(),
        "leaderless" => counted.leaders().leaderless(),
        "lost-writes" => counts::examined(run, "LOST", LOST_WRITES),
        "orphans" => counts::examined(run, "ORPH", wrack_checkers::ORPHANS),
        "propagation" => propagation::to_all(counted.facts, run.phases.end_ns, quantile),
        "recovery" => recovery::recovery(run, objective.quantile_per_million),
        "retry-amplification" => attempts(run),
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
    Slo {
        name: name(objective),
        objective: match objective.bound {
            Bound::AtLeast(share) => format!("at least {}", percent(share)),
            Bound::AtMost(ns) => format!("at most {}", duration(ns)),
            Bound::AtMostShare(share) => format!("at most {}", percent(share)),
            Bound::AtMostCount(count) => format!("at most {count}"),
        },
        met: met(objective, &observed),
        observed: observed.to_string(),
        measured: observed.measured(matches!(objective.bound, Bound::AtLeast(_))),
        limit: Some(match objective.bound {
            Bound::AtLeast(share) | Bound::AtMostShare(share) => share.into(),
            Bound::AtMost(limit) | Bound::AtMostCount(limit) => limit,
        }),
        pooled: pooled(objective, &observed),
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

/// Whether the objective is met; `None` if there are too few events.
fn met(objective: &Objective, observed: &Observed) -> Option<bool> {
    if let Some(pooled) = pooled(objective, observed) {
        return pooled.met();
    }
    match (objective.bound, observed) {
        (Bound::AtLeast(least), Observed::Share { part, whole }) if *whole >= EVENTS_MIN => {
            Some(part * 1_000_000 >= whole * u64::from(least))
        }
        (Bound::AtMostShare(most), Observed::Share { part, whole }) if *whole >= EVENTS_MIN => {
            Some(part * 1_000_000 <= whole * u64::from(most))
        }
        (Bound::AtLeast(least), Observed::GoodTime { good_ms, whole_ms }) if *whole_ms > 0 => {
            Some(good_ms * 1_000_000 >= whole_ms * u64::from(least))
        }
        (Bound::AtMost(most), Observed::Time { ns, events }) if *events >= EVENTS_MIN => {
            Some(*ns <= most)
        }
        (Bound::AtMost(most), Observed::Span { ns, .. }) => Some(*ns <= most),
        (Bound::AtMostCount(most), Observed::Number(count)) => Some(*count <= most),
        (Bound::AtMostCount(most), Observed::Count { count, events, .. })
            if *events >= EVENTS_MIN =>
        {
            Some(*count <= most)
        }
        (Bound::AtMostCount(most), Observed::Backlog { pending, rise, samples })
            if *samples >= EVENTS_MIN =>
        {
            Some(*pending <= most && *rise <= (most / 10).max(1) as i64)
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
    ) {
        let of = objective.function.as_ref().map(|function| format!(" of {function}"));
        return format!("{} p{quantile}{}", objective.metric, of.unwrap_or_default());
    }
    if let Some(Slices { length_ns, good_per_million }) = objective.slices {
        let good = good_per_million.map(|share| format!(" with {}", percent(share)));
        let (metric, length) = (&objective.metric, duration(length_ns));
        return format!("{metric} in slices of {length}{}", good.unwrap_or_default());
    }
    if objective.metric != "latency" {
        return objective.metric.to_string();
    }
    let function = objective.function.as_deref().unwrap_or("all");
    format!("latency p{quantile} of {function}")
}

/// The value of a metric, and the number of events that it is based on.
enum Observed {
    Share {
        part: u64,
        whole: u64,
    },
    /// The time in which the service was good, and the time with operations.
    GoodTime {
        good_ms: u64,
        whole_ms: u64,
    },
    Time {
        ns: u64,
        events: u64,
    },
    /// A duration that is judged with any number of events.
    Span {
        ns: u64,
        beside: String,
    },
    Number(u64),
    Count {
        count: u64,
        beside: String,
        events: u64,
    },
    Backlog {
        pending: u64,
        rise: i64,
        samples: u64,
    },
    Nothing(&'static str),
}

impl Observed {
    /// The number that is compared with the limit.
    fn measured(&self, higher_is_better: bool) -> Option<Measured> {
        let (number, unit, events) = match self {
            Self::Share { part, whole } if *whole > 0 => {
                (part * 1_000_000 / whole, Unit::PerMillion, *whole)
            }
            Self::GoodTime { good_ms, whole_ms } if *whole_ms > 0 => {
                (good_ms * 1_000_000 / whole_ms, Unit::PerMillion, *whole_ms)
            }
            Self::Time { ns, events } => (*ns, Unit::Ns, *events),
            Self::Span { ns, .. } => (*ns, Unit::Ns, 1),
            Self::Number(count) => (*count, Unit::Count, 1),
            Self::Count { count, events, .. } => (*count, Unit::Count, *events),
            Self::Backlog { pending, samples, .. } => (*pending, Unit::Count, *samples),
            Self::Share { .. } | Self::GoodTime { .. } | Self::Nothing(_) => return None,
        };
        Some(Measured { number, unit, higher_is_better, events })
    }
}

impl std::fmt::Display for Observed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Share { part, whole } => {
                let share = part * 1_000_000 / (*whole).max(1);
                write!(f, "{} ({part} of {whole})", percent(share as u32))
            }
            Self::GoodTime { good_ms, whole_ms } => {
                let share = percent((good_ms * 1_000_000 / (*whole_ms).max(1)) as u32);
                let [good, whole] = [good_ms, whole_ms].map(|ms| duration(ms * MILLISECOND));
                write!(f, "{share} ({good} of {whole})")
            }
            Self::Time { ns, events } => {
                let rounded = ns / MICROSECOND * MICROSECOND;
                write!(f, "{} ({events} events)", duration(rounded))
            }
            Self::Span { ns, beside } => {
                let rounded = ns / MICROSECOND * MICROSECOND;
                write!(f, "{} ({beside})", duration(rounded))
            }
            Self::Number(count) => write!(f, "{count}"),
            Self::Count { count, beside, .. } => write!(f, "{count} ({beside})"),
            Self::Backlog { pending, rise, samples } => {
                write!(f, "{pending} pending, {rise:+} in the last quarter ({samples} samples)")
            }
            Self::Nothing(why) => f.write_str(why),
        }
    }
}

fn write_success(run: &Run) -> Observed {
    let lost = run.judgements.iter().filter_map(|judgement| judgement.examined.get(LOST_WRITES));
    let is_refused = |write: &Operation| write.is_ok() && write.result == Value::Bool(false);
    let writes = run.history.operations.iter().filter(|one| is_write(one) && !is_refused(one));
    let ok = writes.clone().filter(|write| write.is_ok()).count() as u64;
    Observed::Share { part: ok.saturating_sub(lost.sum()), whole: writes.count() as u64 }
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

fn replica_lag(objective: &Objective, caches: &Caches) -> Observed {
    match at_quantile(&caches.lags_ns, objective.quantile_per_million) {
        Some(ns) => Observed::Time { ns, events: caches.lags_ns.len() as u64 },
        None => Observed::Nothing("no replica reported its position"),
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
fn at_quantile(rising: &[u64], quantile_per_million: u32) -> Option<u64> {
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
        None => Observed::Nothing("the scenario does not promise LOST in causal order"),
    }
}

fn latency(objective: &Objective, run: &Run, quantile: f64) -> Observed {
    let wanted = |function: &str| objective.function.as_ref().is_none_or(|only| only == function);
    let ok = run.history.operations.iter().filter(|one| one.outcome == Outcome::Ok);
    let ok = ok.filter(|one| wanted(&one.function));
    times(ok.map(|one| one.complete.ns - one.invoke.ns), quantile)
}

fn times(times: impl Iterator<Item = u64>, quantile: f64) -> Observed {
    let mut histogram = Histogram::<u64>::new(3).expect("three digits are allowed");
    for ns in times {
        histogram.record(ns.max(1)).expect("the histogram grows");
    }
    Observed::Time { ns: histogram.value_at_quantile(quantile), events: histogram.len() }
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
    per_hundred((run.writes, "records"), (ok.count(), "writes"))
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
            met(&objective, &Observed::Share { part: 0, whole })
        };
        assert_eq!(at_most("duplicate-effects", Pooled::EFFECTS_MIN - 1), None);
        assert_eq!(at_most("duplicate-effects", Pooled::EFFECTS_MIN), Some(true));
        assert_eq!(at_most("stale-hits", 100), Some(true));
    }

    #[test]
    fn a_quantile_is_a_value_by_nearest_rank() {
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_000), Some(30));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_001), Some(35));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 1_000_000), Some(45));
        assert_eq!(at_quantile(&[], 500_000), None);
    }
}
