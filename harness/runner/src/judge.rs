//! Judges a run by the guarantees, the guards against vacuous runs, and the expected result.

use std::collections::BTreeMap;

use wrack_checkers::profile::End;
use wrack_checkers::{Derived, Evidence, Guarantee, Judge};
use wrack_engines::{engines, thread};
use wrack_history::catalogue::{DesignInfo, defaults};
use wrack_history::fact::Observed;
use wrack_history::run::{RESULT_FORMAT, Run};
use wrack_history::served::Demand;
use wrack_history::{Fact, FactRecord, Judgement, Settings, SmolStr, Verdict, shell};
use wrack_plain_text::fact::is_remark;
use wrack_scenario::{Expectation, Scenario, nearest};

use crate::VIRTUAL;
use crate::case::Case;
use crate::catalogue::{DesignEntry, Own};
use crate::clients::final_sessions;
use crate::execute::{Execution, Order, TraceLevel};
use crate::states::Moment;
use crate::{demand, determinism, early, memory, metrics, swarm, timing, vacuity};

/// The default limit of checkers, in configurations per key.
pub const STATES_MAX: u64 = 1_000_000;

/// Why a guarantee about the end of a run is unknown.
pub(crate) const PENDING: &str = "work was still pending when the final reads started";
const OVERLAPPED: &str = "a client's change completed after the final reads had started";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Result,
    /// The objectives and alerts of a broken variant, too.
    Observation,
    /// The same, as one of many that a search tries.
    Trial,
    /// Only whether it shows an anomaly.
    Finding,
    /// Also the states of the cluster.
    Search,
}

/// Runs a case on its engine, and judges it.
pub(crate) fn run_case(
    case: Case<'_>,
    seed: u64,
    trace: TraceLevel,
    purpose: Purpose,
) -> (Run, Vec<Moment>) {
    let here = || run_here(case, seed, trace, purpose);
    match case.design.engine.name {
        name if name == engines::SIM.name || name == VIRTUAL => here(),
        _ => thread::alone(here),
    }
}

fn run_here(case: Case<'_>, seed: u64, trace: TraceLevel, purpose: Purpose) -> (Run, Vec<Moment>) {
    let Case { scenario, design: entry, variant } = case;
    let drawn = swarm::draw(scenario, entry, seed);
    let scenario = drawn.as_ref();
    let mut promises = promises(scenario, entry);
    let codes: Vec<SmolStr> = promises.iter().map(|(code, _)| code.clone()).collect();
    let looked_for = variant.anomaly.as_ref().is_none_or(|code| code == early::CODE);
    let early =
        purpose == Purpose::Finding && looked_for && codes.iter().any(|code| code == early::CODE);
    let order = Order {
        trace,
        observed: purpose == Purpose::Observation,
        states: purpose == Purpose::Search,
        early,
        ..Order::of(scenario, entry, variant, seed, &codes)
    };
    let mut execution = (entry.execute)(&order);
    execution.doubts.extend(undeclared(entry.info, &execution.recording.sometimes));
    if !scenario.branches.is_empty() && ![engines::SIM.name, VIRTUAL].contains(&entry.engine.name) {
        let message = "only the simulator can branch: the first seed determined the whole run";
        execution.doubts.push(message.into());
    }
    // A system that did not start leaves nothing to judge, and a run that is too large no memory.
    if execution.ended_early && scenario.subject.is_some()
        || memory::was_too_large(&execution.doubts)
    {
        execution.ended_early = true;
        return (describe(&order, execution, Vec::new()), Vec::new());
    }
    if execution.ended_early {
        promises.retain(|(code, _)| code == early::CODE);
    }
    let states = std::mem::take(&mut execution.samples.states);
    let judgements = judge(&order, &promises, &mut execution);
    let is_broken = judgements.iter().any(|judgement| judgement.verdict == Verdict::Invalid);
    if execution.ended_early && !is_broken {
        return run_here(case, seed, trace, Purpose::Result);
    }
    #[cfg(feature = "systems")]
    if is_broken
        && entry.engine.name == VIRTUAL
        && trace == TraceLevel::Hash
        && !matches!(purpose, Purpose::Trial | Purpose::Finding)
        && let Some(trace) = crate::supervised::witness::repeat(&order, &mut execution)
    {
        let mut run = describe(&order, execution, judgements);
        run.picture = crate::picture::of_hosts(&run, &trace);
        return (run, states);
    }
    (describe(&order, execution, judgements), states)
}

/// Reports undeclared situations, which a sweep could not report as missing.
fn undeclared(design: &DesignInfo, reached: &BTreeMap<SmolStr, u64>) -> Vec<String> {
    let declared: Vec<&str> = design.situations.iter().map(|situation| situation.name).collect();
    let undeclared = reached.keys().filter(|name| !declared.contains(&name.as_str()));
    let line = |name: &SmolStr| {
        let near = nearest(name, &declared).map(|near| format!(": did you mean \"{near}\"?"));
        let of = format!("`{}` reaches a situation that it does not declare", design.name);
        format!("{of}, \"{name}\"{}", near.unwrap_or_default())
    };
    undeclared.map(line).collect()
}

/// The guarantees to check: those of the scenario with their bounds, and those of the design that
/// apply to the workload.
pub fn promises(scenario: &Scenario, design: &DesignEntry) -> Vec<(SmolStr, Settings)> {
    let mut promises: Vec<(SmolStr, Settings)> = Vec::new();
    // What a system promises depends on the workload of the scenario.
    let is_promised =
        |code| match scenario.subject.as_ref().and_then(|one| one.system.promises.as_ref()) {
            Some(codes) => codes.iter().any(|one| one == code),
            None => design.info.guarantees.contains(&code),
        };
    for guarantee in design.own.guarantees() {
        let code = guarantee.info.code;
        let bounded = scenario.guarantees.iter().find(|promise| promise.code == code);
        if let Some(promise) = bounded {
            promises.push((code.into(), promise.settings.clone()));
        } else if is_promised(code) && applies(guarantee, scenario, design) {
            promises.push((code.into(), defaults(guarantee.info.parameters)));
        }
    }
    promises
}

/// Whether the guarantee is meaningful for the workload of the scenario.
pub fn applies(guarantee: &Guarantee, scenario: &Scenario, design: &DesignEntry) -> bool {
    let mix = scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
    let functions: Vec<&str> = mix.map(|(function, _)| function.as_str()).collect();
    guarantee.applies(model(scenario, &design.own), &functions)
}

fn model(scenario: &Scenario, own: &Own) -> &'static str {
    workload(scenario, own).info.model
}

fn workload(scenario: &Scenario, own: &Own) -> &'static wrack_workloads::Entry {
    own.workload(&scenario.workload.name).expect("the reader knows the workload")
}

pub(crate) fn judge(
    order: &Order<'_>,
    promises: &[(SmolStr, Settings)],
    execution: &mut Execution,
) -> Vec<Judgement> {
    let settings = &order.scenario.workload.settings;
    let initial = (workload(order.scenario, order.own).initial)(settings);
    let readers = final_sessions(execution);
    let is_still = vacuity::is_still(&execution.recording.history, &readers);
    let evidence = Evidence {
        history: &execution.recording.history,
        facts: &execution.recording.facts,
        nodes: &execution.names,
        phases: execution.phases,
        model: model(order.scenario, order.own),
        own_models: order.own.models(),
        initial: &initial,
        states_max: STATES_MAX,
        real_time: true,
        derived: Derived::with_final_sessions(readers)
            .of_black_box(order.scenario.subject.is_some()),
    };
    let invariants = &mut execution.invariants;
    let (is_settled, stalled) = (execution.is_settled, &execution.stalled);
    promises
        .iter()
        .filter_map(|(code, settings)| {
            let guarantee = order.own.guarantee(code)?;
            match guarantee.judge {
                Judge::Evidence(judge) => {
                    let obstacle = match wrack_checkers::profile(code).end {
                        End::Any => stalled.as_deref().filter(|_| code == "LIVE"),
                        _ if !is_settled => Some(PENDING),
                        End::Still if !is_still => Some(OVERLAPPED),
                        _ => None,
                    };
                    if let Some(reason) = obstacle {
                        return Some(undecided(code, reason));
                    }
                    let judgement = judge(&evidence, settings);
                    let excuse = (judgement.verdict == Verdict::Invalid)
                        .then(|| timing::excuse(order.scenario, code, settings));
                    Some(excuse.flatten().map_or(judgement, |reason| undecided(code, &reason)))
                }
                Judge::Facts(_) => invariants.iter_mut().find(|(watched, _)| watched == code).map(
                    |(_, invariant)| {
                        invariant.configure(settings);
                        invariant.judgement(&execution.names)
                    },
                ),
            }
        })
        .collect()
}

/// The judgement of a guarantee about which the run proves nothing.
fn undecided(code: &str, reason: &str) -> Judgement {
    let mut judgement = Judgement::new(code);
    judgement.doubt(reason);
    judgement
}

/// Creates the result of an execution.
pub(crate) fn describe(order: &Order<'_>, execution: Execution, judgements: Vec<Judgement>) -> Run {
    #[cfg(feature = "systems")]
    let (execution, judgements) = match order.scenario.subject {
        Some(_) => crate::system::name_members(execution, judgements),
        None => (execution, judgements),
    };
    let Execution {
        recording, mut faults, phases, names, clients, limit, doubts, unsettled, ..
    } = execution;
    let is_whole = !execution.ended_early;
    let (scenario, variant) = (order.scenario, order.variant);
    vacuity::count_open_operations(&recording.history, &mut faults, phases.end_ns);
    let mut doubts: Vec<String> = limit.iter().map(ToString::to_string).chain(doubts).collect();
    doubts.extend(still_pending(&unsettled));
    doubts.extend(judgements.iter().filter_map(|judgement| {
        let unknown = judgement.verdict == Verdict::Unknown;
        let reason = judgement.reason.as_deref().unwrap_or("a limit was reached");
        unknown.then(|| format!("{}: {reason}", judgement.code))
    }));
    if is_whole {
        doubts.extend(vacuity::doubts(scenario, &recording.history, &faults, &recording.sometimes));
    }
    let judged = judgements.iter().map(|judgement| judgement.verdict).max().unwrap_or_default();
    let verdict = if doubts.is_empty() { judged } else { judged.max(Verdict::Unknown) };
    let mut run = Run {
        format: RESULT_FORMAT,
        wrack_version: env!("CARGO_PKG_VERSION").into(),
        revision: determinism::revision(),
        scenario: scenario.name.clone(),
        scenario_hash: scenario.hash.clone(),
        scenario_path: scenario.path.clone(),
        title: scenario.title.clone(),
        story: scenario.story.clone(),
        hypothesis: scenario.hypothesis.clone(),
        scenario_source: scenario.source.clone(),
        system_source: scenario.subject.iter().map(|one| one.system.source.as_str()).collect(),
        design: scenario.design.to_string(),
        variant: variant.variant.to_string(),
        seed: order.seed,
        branches: scenario.branches.clone(),
        engine: order.engine.name.into(),
        not_deterministic: !order.engine.deterministic,
        expected: variant.expected().into(),
        verdict,
        doubts,
        left_out: scenario.subject.iter().flat_map(|one| one.left_out.clone()).collect(),
        counts: recording.history.counts(),
        judgements,
        faults,
        phases,
        nodes: names,
        clients,
        sometimes: recording.sometimes,
        messages: recording.messages,
        peer_messages: recording.peer_messages,
        writes: recording.writes,
        trace_hash: format!("{:016x}", recording.trace_hash),
        replay: replay_command(order),
        history: recording.history,
        trace: (order.trace > TraceLevel::Hash).then_some(recording.trace),
        ..Run::default()
    };
    run.facts = recording.facts;
    if is_whole {
        measure(order, &mut run);
    }
    if order.trace < TraceLevel::Texts {
        let facts = std::mem::take(&mut run.facts).into_iter();
        run.facts = facts.filter(|one| is_for_the_report(one) || is_remark(one, &run)).collect();
        run.facts.shrink_to_fit();
    }
    compare(&mut run, variant);
    if only_promises_count(scenario) {
        run.as_expected =
            run.foreign.is_empty() && (variant.anomaly.is_some() || run.verdict == Verdict::Valid);
    }
    run
}

/// Adds the demand, the objectives and the alerts to a run that still has all its facts.
fn measure(order: &Order<'_>, run: &mut Run) {
    // A result that is judged again has its demand.
    if Demand::pacing_of(run).is_none() {
        let fact = demand::of(order, run).into();
        run.facts.push(FactRecord { ns: run.phases.end_ns, node: 0, fact });
    }
    if order.variant.anomaly.is_some() && !order.observed {
        return;
    }
    run.slos = metrics::judge(order.scenario, order.design, run, &run.facts);
    let (budget, alerts) = metrics::alerts::judge(order.scenario, run);
    run.slos.extend(budget);
    run.alerts = alerts;
    if !only_promises_count(order.scenario)
        && let Some(doubt) = metrics::doubt(order.scenario, run)
    {
        run.doubts.push(doubt);
        run.verdict = run.verdict.max(Verdict::Unknown);
    }
}

/// In real time an objective also measures the machine, so it does not decide whether a run is as expected.
fn only_promises_count(scenario: &Scenario) -> bool {
    scenario
        .subject
        .as_ref()
        .is_some_and(|subject| subject.system.programs.is_none() && !subject.system.is_supervised)
}

/// The doubt about work that was still pending at the timeout, with the first three items.
fn still_pending(unsettled: &[String]) -> Option<String> {
    let first = unsettled.iter().take(3).map(String::as_str).collect::<Vec<_>>().join(", ");
    let others = match unsettled.len() {
        0 => return None,
        1..=3 => String::new(),
        count => format!(" and {} others", count - 3),
    };
    Some(format!("work was still pending long after the clients stopped: {first}{others}"))
}

pub(crate) fn replay_command(Order { scenario, variant, seed, engine, .. }: &Order<'_>) -> String {
    let engine = engines::flag(engine);
    let (program, path) = (shell::program(), shell::word(&scenario.path));
    let seed = scenario.whole_seed(*seed);
    if let Some(subject) = &scenario.subject {
        return format!("{program} run {path}{} --seed {seed}", subject.flags());
    }
    format!("{program} run {path} --variant {} --seed {seed}{engine}", variant.variant)
}

fn compare(run: &mut Run, variant: &Expectation) {
    let follows = |code: &SmolStr| variant.follows.iter().any(|follow| follow.code == *code);
    let mut foreign: Vec<SmolStr> = run
        .anomalies()
        .map(|anomaly| anomaly.code.clone())
        .filter(|code| *code != run.expected && !follows(code))
        .collect();
    foreign.sort();
    foreign.dedup();
    let good = variant.anomaly.is_some() || run.verdict == Verdict::Valid;
    let judged = variant.anomaly.is_none();
    let slos = !judged || run.slos.iter().all(|slo| slo.met != Some(false));
    run.as_expected = foreign.is_empty() && good && slos;
    run.foreign = foreign;
}

/// Whether reports need this fact: it describes what happened to a node.
fn is_for_the_report(record: &FactRecord) -> bool {
    matches!(
        record.fact,
        Fact::Booted { .. }
            | Fact::Crashed
            | Fact::Paused
            | Fact::Resumed
            | Fact::Role { .. }
            | Fact::AssertionFailed { .. }
    ) || Observed::of(&record.fact).is_some()
        || Demand::is_in(&record.fact)
}
