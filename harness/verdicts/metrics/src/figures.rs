//! The figures that a sweep keeps of each run.

use wrack_history::call_graph::CallGraph;
use wrack_history::catalogue::DesignInfo;
use wrack_history::figure::{Amount, Figure};
use wrack_history::gate::{Measured, Unit};
use wrack_history::served::{Demand, Pacing, availability, due};
use wrack_history::{Fact, MetricId, Run};
use wrack_scenario::slo::place::Measures;
use wrack_scenario::{Bound, Objective, Scenario};

use crate::{MetricSources, Observed, clients, observe};

const P50: u32 = 500_000;
const P99: u32 = 990_000;

/// The metrics that are kept without an objective, with their quantiles.
const USUAL: [(MetricId, u32); 14] = [
    (MetricId::Availability, P99),
    (MetricId::Latency, P50),
    (MetricId::Latency, P99),
    (MetricId::Staleness, P99),
    (MetricId::EventLag, P99),
    (MetricId::Backlog, P99),
    (MetricId::PeakBacklog, P99),
    (MetricId::FailoverTime, P99),
    (MetricId::Recovery, P99),
    (MetricId::ServiceTime, P99),
    (MetricId::ReplicaLag, P99),
    (MetricId::Convergence, P99),
    (MetricId::DualBelief, P99),
    (MetricId::RetryAmplification, P99),
];

/// The share of an architecture's answers that lack an optional step or used a fallback.
pub const DEGRADED_ANSWERS: &str = "degraded-answers";
/// The nodes that an architecture starts with, and the most that its autoscalers add.
pub const REPLICAS: &str = "replicas";
/// What an architecture can pay for its SLOs.
pub const PRICES: [&str; 2] = [DEGRADED_ANSWERS, REPLICAS];

/// The names of the usual metrics, in the order in which they are shown.
pub fn usual_names() -> Vec<String> {
    let measured = usual().map(|objective| objective.short_name());
    measured.chain(PRICES.map(String::from)).collect()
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
            // Only the runner can judge these again, so the judgement of the whole run decides.
            if matches!(one.metric, MetricId::LostWrites | MetricId::Staleness) {
                return is_bound(&observe(one, run, &sources));
            }
            is_bound(&sources.narrowed(one, |sources| sources.measure(one)).observed)
        });
        Some(figure(&slo.name, slo.measured?, at_least))
    });
    let declared = scenario.slos.iter().filter(|_| !run.slos.is_empty());
    let declared = Vec::from_iter(declared.map(Objective::short_name));
    let others = usual().chain(of_endpoints(scenario)).filter(|one| is_meaningful(one.metric, run));
    let others = observe_each(others, &sources, |one| !declared.contains(&one.short_name()));
    let others = others.into_iter().filter_map(|(objective, observed)| {
        let measured = observed.measured(objective.metric == MetricId::Availability)?;
        Some(figure(&objective.short_name(), measured, is_bound(&observed)))
    });
    judged.chain(others).chain(prices(scenario, run).into_iter().flatten()).collect()
}

fn prices(scenario: &Scenario, run: &Run) -> Option<[Figure; 2]> {
    let architecture = scenario.architecture.as_deref()?;
    let graph = run.call_graph.as_deref()?;
    let (served, _) = availability(due(run));
    let parts = architecture.parts.iter();
    let initial =
        parts.flat_map(|part| part.nodes.clone().filter(|node| !part.starts_as_spare(*node)));
    let added = run.usage.services.iter().map(|service| {
        let most = service.scaled.iter().map(|(_, replicas)| *replicas).max().unwrap_or(0);
        u64::from(most.saturating_sub(service.replicas))
    });
    let price = |name, number, unit| {
        figure(name, Measured { number, unit, higher_is_better: false, events: 1 }, false)
    };
    Some([
        price(DEGRADED_ANSWERS, degraded(run, graph) * 1_000_000 / served.max(1), Unit::PerMillion),
        price(REPLICAS, initial.count() as u64 + added.sum::<u64>(), Unit::Count),
    ])
}

/// The number of degraded answers. A step that fails after the answer, such as one of a consumer, does not degrade it.
pub fn degraded(run: &Run, graph: &CallGraph) -> u64 {
    if graph.degraded_ns.is_empty() {
        return 0;
    }
    let served = due(run).filter(|request| request.is_counted && request.is_served);
    let degraded = served.filter_map(|request| request.operation).filter(|operation| {
        graph.degraded_ns.get(&operation.id).is_some_and(|ns| *ns <= operation.complete.ns)
    });
    degraded.count() as u64
}

/// Whether a run can have a figure with this name without an SLO. In an architecture, it can name an endpoint or a part.
pub fn is_usual(name: &str) -> bool {
    USUAL.iter().any(|(metric, _)| metric.name() == wrack_scenario::metric_of(name))
}

/// Measures the wanted objectives without a selection. In an architecture, a metric of facts has a value for each part.
pub(crate) fn observe_each(
    objectives: impl Iterator<Item = Objective>,
    sources: &MetricSources<'_>,
    is_wanted: impl Fn(&Objective) -> bool,
) -> Vec<(Objective, Observed)> {
    let parts = sources.of_each_part();
    let mut all = Vec::new();
    let mut add = |objective: Objective, sources: &MetricSources<'_>| {
        if is_wanted(&objective) {
            let observed = observe(&objective, sources.run, sources);
            all.push((objective, observed));
        }
    };
    for objective in objectives {
        match sources.whole_architecture().map(|_| Measures::of(objective.metric)) {
            None | Some(Measures::Users | Measures::Requests | Measures::Workers) => {
                add(objective, sources);
            }
            Some(Measures::Facts) => {
                for (place, part) in &parts {
                    let mut of_part = objective.clone();
                    of_part.selection.place = Some(place.clone());
                    add(of_part, part);
                }
            }
            // The first two take another run of a checker.
            Some(Measures::Reads | Measures::Findings(_) | Measures::Nothing) => {}
        }
    }
    all
}

/// The availability and latency of each endpoint, if an architecture has several.
fn of_endpoints(scenario: &Scenario) -> impl Iterator<Item = Objective> {
    let architecture = scenario.architecture.iter().filter(|it| it.endpoints.len() > 1);
    architecture.flat_map(|it| &it.endpoints).flat_map(|endpoint| {
        [MetricId::Availability, MetricId::Latency].map(|metric| Objective {
            function: Some(endpoint.name.clone()),
            ..without_limit(metric, P99)
        })
    })
}

fn usual() -> impl Iterator<Item = Objective> {
    USUAL.into_iter().map(|(metric, quantile)| without_limit(metric, quantile))
}

/// An objective that only says what to measure.
pub(crate) fn without_limit(metric: MetricId, quantile_per_million: u32) -> Objective {
    Objective { quantile_per_million, ..Objective::new(metric, Bound::AtMostCount(0)) }
}

fn is_meaningful(metric: MetricId, run: &Run) -> bool {
    match metric {
        // Clients that wait for their answers hide an outage.
        MetricId::Availability | MetricId::Latency => {
            !matches!(Demand::pacing_of(run), Some(Pacing::Closed | Pacing::TooFast))
        }
        MetricId::FailoverTime => clients::writes(run).next().is_some(),
        // Following events through their queues takes time, even if there are none.
        MetricId::Backlog | MetricId::PeakBacklog => {
            run.facts.iter().any(|record| matches!(record.fact, Fact::Queued { .. }))
        }
        _ => true,
    }
}

fn figure(name: &str, measured: Measured, at_least: bool) -> Figure {
    let Measured { number, unit, higher_is_better, .. } = measured;
    Figure { name: name.into(), amount: Amount { number, at_least }, unit, higher_is_better }
}
