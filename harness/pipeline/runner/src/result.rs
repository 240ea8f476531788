//! Creates the result of a judged run: its verdict, its objectives, and whether it is as expected.

use std::sync::Arc;

use wrack_engines::engines;
use wrack_history::action::is_action;
use wrack_history::capacity::Usage;
use wrack_history::event::LogEntry;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::figure::Figure;
use wrack_history::gameday::Standing;
use wrack_history::gate::Unit;
use wrack_history::run::{ChartData, RESULT_FORMAT, Run, Slo};
use wrack_history::slo_terms::SloTerms;
use wrack_history::{Fact, FactRecord, Judgement, MetricId, Seed, SmolStr, shell};
use wrack_scenario::{Expectation, Objective, Scenario};
use wrack_sim::TraceLevel;
use wrack_sim::driver::{Doubt, Refusal};

use crate::judge::JudgedRecord;
use crate::record::Record;
use crate::request::RunRequest;
use crate::timing::derived;
use crate::watch::Samples;
use crate::{
    Case, account, actions, architecture, demand, determinism, excerpt, functions, short_load,
    unsent, vacuity,
};

/// A line for each guarantee that is unknown.
pub fn undecided_lines(judgements: &[Judgement]) -> impl Iterator<Item = String> {
    judgements.iter().filter_map(|judgement| account::promise(judgement).reason)
}

/// Creates the result of a run from its record.
pub fn describe(request: &RunRequest<'_>, judged: JudgedRecord) -> Run {
    describe_with_figures(request, judged).0
}

/// Also returns its figures, if the request asks for them.
pub(crate) fn describe_with_figures(
    request: &RunRequest<'_>,
    JudgedRecord { mut record, mut judgements, extended_bounds }: JudgedRecord,
) -> (Run, Vec<Figure>) {
    let RunRequest { scenario, design, variant, .. } = *request;
    let is_whole = !record.ended_early && !record.is_void();
    let is_cut_short = is_cut_short(&record);
    let refusal = refusal(&record);
    let has_untested = vacuity::drop_untestable(scenario, &mut judgements);
    short_load::doubt_long_bound(scenario, &mut judgements);
    let actions = actions::outcomes(scenario, &mut record);
    let derived_timers = derived::of_run(request, &record, extended_bounds);
    let Record { recording, mut faults, phases, names, clients, doubts, logs, .. } = record;
    vacuity::count_open_operations(&recording.history, &mut faults, phases.end_ns);
    if let Some(graph) = &record.call_graph {
        architecture::discount_idle_faults(graph, &names, &mut faults);
    }
    // A stall concerns only the guarantees and SLOs about time, which name it.
    let machine_stall = doubts.iter().find(|doubt| matches!(doubt, Doubt::Stalled(_)));
    let doubts = doubts.iter().filter(|doubt| !matches!(doubt, Doubt::Stalled(_)));
    let recorded_doubts: Vec<String> = doubts.map(Doubt::to_string).collect();
    let mut run = Run {
        format: RESULT_FORMAT,
        wrack_version: env!("CARGO_PKG_VERSION").into(),
        revision: determinism::revision(),
        scenario: scenario.name.clone(),
        scenario_hash: scenario.hash.clone(),
        scenario_path: scenario.path.clone(),
        scenario_kind: scenario.kind,
        title: scenario.title.clone(),
        story: scenario.story.clone(),
        hypothesis: scenario.hypothesis.clone(),
        scenario_source: scenario.source_for_results(),
        overrides: scenario.overrides.iter().map(ToString::to_string).collect(),
        system_source: scenario.subject.iter().map(|one| one.system.source.as_str()).collect(),
        design: scenario.design.to_string(),
        variant: variant.variant.to_string(),
        seed: request.seed,
        branches: scenario.branches.clone(),
        engine: design.engine.name.into(),
        not_deterministic: !design.engine.deterministic,
        expected: variant.expected().into(),
        recorded_doubts: Some(recorded_doubts),
        left_out: scenario.subject.iter().flat_map(|one| one.left_out.clone()).collect(),
        counts: recording.history.counts(),
        judgements,
        faults,
        actions,
        derived_timers,
        phases,
        nodes: names,
        usage: Usage {
            nodes: recording.usage,
            services: record.call_graph.iter().flat_map(|graph| graph.services.clone()).collect(),
            lacks_capacity: scenario.lacks_capacity() && design.abilities.runs_on_any_engine,
        },
        regions: scenario.regions.clone(),
        clients,
        sometimes: recording.sometimes,
        messages: recording.messages,
        peer_messages: recording.peer_messages,
        writes: recording.writes,
        trace_hash: format!("{:016x}", recording.trace_hash),
        replay: command(
            Case { scenario, design, variant },
            Some(&scenario.whole_seed(request.seed)),
        ),
        functions: functions::declared(request, &recording.history),
        history: recording.history,
        facts: recording.facts,
        events: record.events,
        demand: record.demand,
        had_overtime: record.had_overtime,
        refusal,
        slo_terms: scenario.slo_terms(variant, design.info),
        call_graph: record.call_graph.map(Arc::new),
        is_barely_tested: has_untested,
        ..Run::default()
    };
    omit_unused_spares(scenario, &mut run);
    account::open(scenario, &mut run, is_whole);
    // A costly run can bring a trace unasked. Its cause would otherwise need one more run.
    if request.trace > TraceLevel::Hash || !recording.trace.events.is_empty() {
        run.trace = Some(recording.trace);
    }
    run.left_out.extend(crate::waiver::of(scenario).map(|waiver| waiver.notice.to_owned()));
    let has_stalls = logs.iter().any(|line| matches!(line.entry, LogEntry::Stall(_)));
    run.picture.logs = excerpt::logs(&run, logs, design.abilities.keeps_logs);
    if is_whole {
        measure(request, &mut run);
    }
    run.service_map = architecture::service_map(scenario, &run).map(Arc::new);
    if is_whole && !is_cut_short {
        unsent::judge(scenario, &mut run);
    }
    if has_stalls {
        mention_stalls(&scenario.slos, &mut run.slos);
    }
    if let Some(stall) = machine_stall {
        withdraw_missed_durations(&mut run.slos, stall);
    }
    if is_cut_short {
        withdraw_objectives(&mut run);
    }
    if is_whole && !is_cut_short && request.tests_guesses {
        architecture::guesses::withdraw_results(request, &mut run);
        architecture::tails::withdraw_results(request, &mut run);
        short_load::withdraw_results(request, &mut run);
    }
    let figures = match is_whole && !is_cut_short && request.figures {
        true => wrack_metrics::figures::of_run(scenario, design.info, &run),
        false => Vec::new(),
    };
    if request.keeps_chart_data && is_whole {
        let for_report = run.facts.iter().filter(|one| is_for_the_report(one)).cloned().collect();
        let facts = std::mem::replace(&mut run.facts, for_report);
        let Samples { clocks, commits, .. } = record.samples;
        run.chart_data = Some(Arc::new(ChartData { facts, clocks, commits }));
    } else if request.trace < TraceLevel::Texts {
        run.facts.retain(is_for_the_report);
        run.facts.shrink_to_fit();
    }
    compare(&mut run, variant);
    account::close(&mut run, variant);
    (run, figures)
}

/// Whether the run exceeded its budget before the load ended.
pub fn is_cut_short(record: &Record) -> bool {
    let is_over_budget = |doubt: &Doubt| matches!(doubt, Doubt::TooLong(_) | Doubt::TooLarge(_));
    record.phases.end_ns < record.phases.quiet_end_ns && record.doubts.iter().any(is_over_budget)
}

/// Adds the demand, the objectives and the alerts to a run that still has all its facts.
fn measure(request: &RunRequest<'_>, run: &mut Run) {
    // A result that is judged again has its demand.
    if run.demand.is_none() {
        run.demand = Some(demand::from_run(request.scenario, run));
    }
    if !run.slo_terms.are_measured() && !request.observed {
        return;
    }
    let case =
        Case { scenario: request.scenario, design: request.design, variant: request.variant };
    run.slos = wrack_metrics::judge(
        case.scenario,
        case.design.info,
        run,
        &run.facts,
        &|slo, run| crate::staleness::samples(slo, run, case, &run.facts),
        &|slo, run| crate::architecture::measures::findings(case.scenario, slo, run),
    );
    let (budget, alerts) = wrack_metrics::alerts::judge(request.scenario, run);
    run.slos.extend(budget);
    run.alerts = alerts;
}

/// Wrack stalls the threads of real programs to find races, which can be the reason for a missed latency SLO.
fn mention_stalls(objectives: &[Objective], slos: &mut [Slo]) {
    for (objective, slo) in objectives.iter().zip(slos) {
        if slo.met == Some(false)
            && matches!(objective.metric, MetricId::Latency | MetricId::ServiceTime)
        {
            slo.observed += "; this includes thread stalls that Wrack injected to find races";
        }
    }
}

/// A fault at a service also covers the nodes that a rollout or an autoscaler could add. Those that never ran get no mention.
fn omit_unused_spares(scenario: &Scenario, run: &mut Run) {
    let Some((architecture, graph)) = scenario.architecture.as_ref().zip(run.call_graph.as_ref())
    else {
        return;
    };
    let spares = architecture
        .parts
        .iter()
        .flat_map(|part| part.nodes.clone().filter(|node| part.starts_as_spare(*node)));
    let mut unused = Vec::from_iter(spares);
    if unused.is_empty() {
        return;
    }
    for link in graph.calls.iter().flat_map(|log| &log.samples).filter_map(|call| call.link) {
        unused.retain(|node| !link.contains(node));
    }
    let is_used = |name: &SmolStr| unused.iter().all(|node| run.nodes[usize::from(*node)] != *name);
    for fault in run.faults.iter_mut().filter(|fault| !is_action(&fault.kind)) {
        if let FaultDetail::Nodes { members, .. } = &mut fault.detail
            && members.servers.iter().any(is_used)
        {
            members.servers.retain(is_used);
        }
    }
}

/// A stall of the test machine lengthens whatever is measured in real time, so it may be the reason for a miss.
fn withdraw_missed_durations(slos: &mut [Slo], stall: &Doubt) {
    for slo in slos {
        if slo.met == Some(false) && slo.measured.is_some_and(|value| value.unit == Unit::Ns) {
            (slo.met, slo.measured) = (None, None);
            slo.observed += &format!(", but {stall}");
        }
    }
}

/// The time after a run was stopped would count as an outage, and its operations not at all.
fn withdraw_objectives(run: &mut Run) {
    for slo in &mut run.slos {
        (slo.met, slo.measured, slo.pooled) = (None, None, None);
        slo.observed = "the run was stopped before the end of its load".into();
    }
}

/// The command that runs a case, with a seed or ready to take one at its end.
pub fn command(Case { scenario, design, variant }: Case<'_>, seed: Option<&Seed>) -> String {
    let run =
        format!("{} run {}{}", shell::program(), shell::word(&scenario.path), scenario.flags());
    let seed = seed.map(|seed| format!(" --seed {seed}")).unwrap_or_default();
    match &scenario.subject {
        Some(subject) => format!("{run}{}{seed}", subject.flags()),
        None => {
            format!("{run} --variant {}{seed}{}", variant.variant, engines::flag(design.engine))
        }
    }
}

/// Lists the anomalies that the variant does not expect, and the misses that it does.
fn compare(run: &mut Run, variant: &Expectation) {
    let consequences = variant.consequences();
    let mut foreign: Vec<SmolStr> = run
        .anomalies()
        .map(|anomaly| anomaly.code.clone())
        .filter(|code| *code != run.expected && !consequences.contains(code))
        .collect();
    foreign.sort();
    foreign.dedup();
    run.foreign = foreign;
    let expected = run.slos.iter().filter(|slo| variant.misses.contains(&slo.name));
    run.expected_misses = expected.map(|slo| slo.name.clone()).collect();
}

/// Whether reports need this fact: it describes what happened to a node.
fn is_for_the_report(record: &FactRecord) -> bool {
    record.fact.changes_status() || matches!(record.fact, Fact::AssertionFailed { .. })
}

/// The result of an objective in one run. Like an expected anomaly, an expected miss need not show in each run.
/// No single run decides an objective that only a share of seeds must meet.
pub fn objective_standing(slo: &Slo, terms: &SloTerms, is_miss_expected: bool) -> Standing {
    match slo.met {
        _ if terms.share_of(&slo.name).is_some() => Standing::AsExpected,
        Some(false) if !is_miss_expected => Standing::NotAsExpected,
        None if slo.pooled.is_none() => Standing::Unknown,
        _ => Standing::AsExpected,
    }
}

/// Why the run did not begin, if it did not.
fn refusal(record: &Record) -> Option<Refusal> {
    match (record.phases.end_ns, &record.doubts[..]) {
        (0, [Doubt::Refused(refusal), ..]) => Some(refusal.clone()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::gate::Measured;

    use super::{Doubt, Slo, Unit, withdraw_missed_durations};

    #[test]
    fn a_stall_of_the_machine_withdraws_only_missed_durations() {
        let slo = |unit, met| Slo {
            met: Some(met),
            measured: Some(Measured { number: 1, unit, higher_is_better: false, events: 1 }),
            ..Slo::default()
        };
        let mut slos = [slo(Unit::Ns, false), slo(Unit::Ns, true), slo(Unit::PerMillion, false)];
        withdraw_missed_durations(&mut slos, &Doubt::Stalled(1));
        assert_eq!(slos.map(|slo| slo.met), [None, Some(true), Some(false)]);
    }
}
