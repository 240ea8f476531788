//! The figures that a sweep keeps of each run.

use wrack_history::catalogue::DesignInfo;
use wrack_history::figure::{Amount, Figure};
use wrack_history::gate::Measured;
use wrack_history::served::{Demand, Pacing};
use wrack_history::{Fact, Run};
use wrack_scenario::{Bound, Objective, Scenario};

use crate::{MetricSources, Observed, clients, observe};

const P50: u32 = 500_000;
const P99: u32 = 990_000;

/// The metrics that are kept without an objective, with their quantiles.
const USUAL: [(&str, u32); 14] = [
    ("availability", P99),
    ("latency", P50),
    ("latency", P99),
    ("staleness", P99),
    ("event-lag", P99),
    ("backlog", P99),
    ("peak-backlog", P99),
    ("failover-time", P99),
    ("recovery", P99),
    ("service-time", P99),
    ("replica-lag", P99),
    ("convergence", P99),
    ("dual-belief", P99),
    ("retry-amplification", P99),
];

/// The names of the usual metrics, in the order in which they are shown.
pub fn usual_names() -> Vec<String> {
    usual().map(|objective| objective.short_name()).collect()
}

/// The figures of the run's objectives, and of the usual metrics that it has data for. The run must still have all its facts.
pub fn of_run(scenario: &Scenario, design: &DesignInfo, run: &Run) -> Vec<Figure> {
    let sources = MetricSources { declared: design.facts, ..MetricSources::new(run, &run.facts) };
    let is_bound = |observed: &Observed| {
        matches!(observed, Observed::Unfinished { .. } | Observed::AtLeast { .. })
    };
    let judged = run.slos.iter().enumerate().filter_map(|(index, slo)| {
        // A lower bound never meets an objective, so most need no second look.
        let objective = scenario.slos.get(index).filter(|_| slo.met != Some(true));
        let at_least = objective.is_some_and(|one| {
            // Whether staleness is a lower bound does not depend on the selection.
            if one.metric == "staleness" {
                return is_bound(&observe(one, run, &sources));
            }
            is_bound(&sources.narrowed(one, |sources| sources.measure(one)).observed)
        });
        Some(figure(&slo.name, slo.measured?, at_least))
    });
    let declared = scenario.slos.iter().filter(|_| !run.slos.is_empty());
    let declared = Vec::from_iter(declared.map(Objective::short_name));
    let others = usual().filter(|one| !declared.contains(&one.short_name()));
    let others = others.filter(|one| is_meaningful(&one.metric, run)).filter_map(|objective| {
        let observed = observe(&objective, run, &sources);
        let measured = observed.measured(objective.metric == "availability")?;
        Some(figure(&objective.short_name(), measured, is_bound(&observed)))
    });
    judged.chain(others).collect()
}

fn usual() -> impl Iterator<Item = Objective> {
    USUAL.into_iter().map(|(metric, quantile)| without_limit(metric, quantile))
}

/// An objective that only says what to measure.
pub(crate) fn without_limit(metric: &str, quantile_per_million: u32) -> Objective {
    Objective { quantile_per_million, ..Objective::new(metric, Bound::AtMostCount(0)) }
}

fn is_meaningful(metric: &str, run: &Run) -> bool {
    match metric {
        // Clients that wait for their answers hide an outage.
        "availability" | "latency" => {
            !matches!(Demand::pacing_of(run), Some(Pacing::Closed | Pacing::TooFast))
        }
        "failover-time" => clients::writes(run).next().is_some(),
        // Following events through their queues takes time, even if there are none.
        "backlog" | "peak-backlog" => {
            run.facts.iter().any(|record| matches!(record.fact, Fact::Queued { .. }))
        }
        _ => true,
    }
}

fn figure(name: &str, measured: Measured, at_least: bool) -> Figure {
    let Measured { number, unit, higher_is_better, .. } = measured;
    Figure { name: name.into(), amount: Amount { number, at_least }, unit, higher_is_better }
}
