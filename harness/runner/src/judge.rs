//! Judges a run by the guarantees, the guards against vacuous runs, and the expected result.

use std::collections::BTreeMap;

use wrack_checkers::profile::End;
use wrack_checkers::{Derived, Evidence, Fate, Guarantee, Judge, Monitored};
use wrack_driver::{Doubt, Refusal};
use wrack_engines::engines;
use wrack_history::catalogue::{DesignInfo, defaults};
use wrack_history::fact::Observed;
use wrack_history::gameday::Standing;
use wrack_history::run::{RESULT_FORMAT, Run, Slo};
use wrack_history::served::Demand;
use wrack_history::{Fact, FactRecord, Judgement, Settings, SmolStr, Value, Verdict, shell};
use wrack_plain_text::expected_miss;
use wrack_plain_text::fact::is_remark;
use wrack_scenario::{Scenario, nearest};
use wrack_sim::TraceLevel;

use crate::case::Case;
use crate::case::Reached;
use crate::catalogue::DesignEntry;
use crate::clients::final_sessions;
use crate::group::objective;
use crate::order::Order;
use crate::record::Record;
use crate::timing::{bounds, overtime};
use crate::{demand, determinism, early, metrics, swarm, timing, vacuity};

/// The default limit of checkers, in configurations per key.
pub const STATES_MAX: u64 = 1_000_000;

/// Why a guarantee about the end of a run is unknown.
const PENDING: &str = "work was still pending when the final reads started";
const OVERLAPPED: &str = "a client's change completed after the final reads had started";

/// The custom fact by which a run that did not begin says why.
const REFUSAL: &str = "wrack.refusal";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Result,
    /// The objectives and alerts of a broken variant, too.
    Observation,
    /// The same, as one of many that a search tries.
    Trial,
    /// Only whether it shows an anomaly.
    Finding,
    /// Also the functions that a system enters.
    Sweep,
    /// Also those, and the states of the cluster.
    Search,
}

/// Runs a case on its engine, and judges it.
pub(crate) fn run_case(
    case: Case<'_>,
    seed: u64,
    trace: TraceLevel,
    purpose: Purpose,
) -> (Run, Reached) {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let mut promises = promises(scenario, case.design);
    let looked_for = case.variant.anomaly.as_ref().is_none_or(|code| code == early::CODE);
    let is_promised = promises.iter().any(|(code, _)| code == early::CODE);
    let order = Order {
        trace,
        observed: purpose == Purpose::Observation,
        states: purpose == Purpose::Search,
        functions: matches!(purpose, Purpose::Sweep | Purpose::Search),
        is_one_of_many: !matches!(purpose, Purpose::Result | Purpose::Observation),
        early: purpose == Purpose::Finding && looked_for && is_promised,
        ..Order::of(Case { scenario, ..case }, seed)
    };
    let mut record = execute(&order);
    if record.is_void() {
        return (describe(&order, record, Vec::new()), Reached::default());
    }
    if record.ended_early {
        promises.retain(|(code, _)| code == early::CODE);
    }
    let states = std::mem::take(&mut record.samples.states);
    let functions = std::mem::take(&mut record.samples.functions);
    let mut judgements = judge(&order, &promises, &record);
    if let Some(longer) = overtime::retry(&order, &promises, &record, &judgements) {
        (record, judgements) = longer;
    }
    #[cfg(feature = "systems")]
    if let Some(system) = scenario.system() {
        crate::system::judge_assertions(system, &record, &mut judgements);
        crate::system::excuse(system, &mut record, &mut judgements);
    }
    let is_broken = judgements.iter().any(|judgement| judgement.verdict == Verdict::Invalid);
    if record.ended_early && !is_broken {
        return run_case(case, seed, trace, Purpose::Result);
    }
    #[cfg(feature = "systems")]
    crate::supervised::power_failures::explain(&order, &judgements, &mut record);
    #[cfg(feature = "systems")]
    if is_broken
        && trace == TraceLevel::Hash
        && matches!(purpose, Purpose::Result | Purpose::Observation)
    {
        crate::supervised::witness::repeat(&order, &mut record);
    }
    #[cfg(feature = "systems")]
    if let Some(system) = scenario.system() {
        crate::system::add_trails(system, &judgements, &mut record);
    }
    (describe(&order, record, judgements), Reached { states, functions })
}

/// Executes an order, and adds the doubts about what it has asked for.
pub(crate) fn execute(order: &Order<'_>) -> Record {
    let mut record = order.execute();
    if !order.design.abilities.is_black_box {
        record.doubts.extend(undeclared(order.design.info, &record.recording.sometimes));
    }
    if !order.scenario.branches.is_empty() && !order.design.abilities.can_branch {
        let message = "only the simulator can branch: the first seed determined the whole run";
        record.doubts.push(Doubt::Unsupported(message.into()));
    }
    record
}

/// Why the run did not begin, if it did not.
pub fn refusal(run: &Run) -> Option<Refusal> {
    match &run.facts.last()?.fact {
        Fact::Custom { name, value: Value::Text(json) } if name == REFUSAL => {
            serde_json::from_str(json).ok()
        }
        _ => None,
    }
}

/// The fact that [`refusal`] reads. A `Run` has only the words of its doubts.
fn refusal_fact(record: &Record) -> Option<FactRecord> {
    let (0, [Doubt::Refused(refusal), ..]) = (record.phases.end_ns, &record.doubts[..]) else {
        return None;
    };
    let value = Value::Text(serde_json::to_string(refusal).ok()?.into());
    Some(FactRecord { ns: 0, node: 0, fact: Fact::Custom { name: REFUSAL.into(), value } })
}

/// Reports undeclared situations, which a sweep could not report as missing.
fn undeclared(design: &DesignInfo, reached: &BTreeMap<SmolStr, u64>) -> Vec<Doubt> {
    let declared: Vec<&str> = design.situations.iter().map(|situation| situation.name).collect();
    let undeclared = reached.keys().filter(|name| !declared.contains(&name.as_str()));
    let line = |name: &SmolStr| {
        let near = nearest(name, &declared).map(|near| format!(": did you mean \"{near}\"?"));
        let of = format!("`{}` reaches a situation that it does not declare", design.name);
        Doubt::Mishap(format!("{of}, \"{name}\"{}", near.unwrap_or_default()))
    };
    undeclared.map(line).collect()
}

/// The guarantees to check: those of the scenario with their bounds, and those of the design that
/// apply to the workload.
pub fn promises(scenario: &Scenario, design: &DesignEntry) -> Vec<(SmolStr, Settings)> {
    let mut promises: Vec<(SmolStr, Settings)> = Vec::new();
    // What a system promises depends on the workload of the scenario.
    let is_promised = |code| match scenario.system().and_then(|system| system.promises.as_ref()) {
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
    for (code, settings) in promises.iter_mut().filter(|_| !design.abilities.is_black_box) {
        bounds::adapt_age(scenario, design.info, code, settings);
    }
    promises
}

/// Whether the guarantee is meaningful for the workload of the scenario.
pub fn applies(guarantee: &Guarantee, scenario: &Scenario, design: &DesignEntry) -> bool {
    let mix = scenario.workload.mix.iter().filter(|(_, weight)| *weight > 0);
    let functions: Vec<&str> = mix.map(|(function, _)| function.as_str()).collect();
    let workload = design.own.workload(&scenario.workload.name);
    guarantee.applies(workload.expect("the reader knows the workload").info.model, &functions)
}

pub(crate) fn judge(
    order: &Order<'_>,
    promises: &[(SmolStr, Settings)],
    record: &Record,
) -> Vec<Judgement> {
    let (own, workload) = (&order.design.own, order.workload());
    let initial = (workload.initial)(&order.scenario.workload.settings);
    let readers = final_sessions(record);
    let is_still = vacuity::is_still(&record.recording.history, &readers);
    let modelled = record.modelled(order.scenario);
    let evidence_of = |history| Evidence {
        history,
        facts: &record.recording.facts,
        nodes: &record.names,
        phases: record.phases,
        model: workload.info.model,
        own_models: own.models(),
        initial: &initial,
        states_max: STATES_MAX,
        real_time: true,
        derived: Derived::with_final_sessions(readers.clone())
            .with_clients(record.clients)
            .of_black_box(order.design.abilities.is_black_box),
    };
    let (of_model, of_all) = (evidence_of(&modelled), evidence_of(&record.recording.history));
    let spoiled = record.doubts.iter().find(|doubt| doubt.spoils_times()).map(Doubt::to_string);
    let judge = |(code, settings): &(SmolStr, Settings)| {
        let Judge::Evidence(judge) = own.guarantee(code)?.judge else {
            return record.watched.iter().find(|watched| watched.code == *code).cloned();
        };
        let obstacle = match wrack_checkers::profile(code).end {
            End::Any => spoiled.as_deref().filter(|_| code == "LIVE"),
            _ if !record.is_settled => Some(PENDING),
            End::Still if !is_still => Some(OVERLAPPED),
            _ => None,
        };
        if let Some(reason) = obstacle {
            return Some(undecided(code, reason));
        }
        let evidence = if code == "LIVE" { &of_all } else { &of_model };
        let judgement = bounds::judge(order, judge, evidence, settings);
        let excuse =
            (judgement.verdict == Verdict::Invalid).then(|| timing::excuse(order, code, settings));
        Some(excuse.flatten().map_or(judgement, |reason| undecided(code, &reason)))
    };
    let mut judgements = promises.iter().filter_map(judge).collect();
    if order.design.abilities.is_black_box {
        wrack_checkers::judge_damage(&modelled, &mut judgements);
    }
    judgements
}

/// The judgement of a guarantee about which the run proves nothing.
fn undecided(code: &str, reason: &str) -> Judgement {
    let mut judgement = Judgement::new(code);
    judgement.doubt(reason);
    judgement
}

/// A line for each guarantee that is unknown.
pub(crate) fn undecided_lines(judgements: &[Judgement]) -> impl Iterator<Item = String> {
    let unknown = judgements.iter().filter(|judgement| judgement.verdict == Verdict::Unknown);
    unknown.map(|Judgement { code, reason, .. }| {
        let name = wrack_plain_text::text::name_of(code);
        format!("{name}: {}", reason.as_deref().unwrap_or("a limit was reached"))
    })
}

/// Creates the result of a run from its record.
pub(crate) fn describe(order: &Order<'_>, record: Record, judgements: Vec<Judgement>) -> Run {
    let Order { scenario, design, variant, .. } = *order;
    #[cfg(feature = "systems")]
    let (record, judgements) = {
        let (mut record, mut judgements) = (record, judgements);
        if design.abilities.is_black_box {
            crate::system::tell_wait(order, &record.recording.facts, &mut judgements);
            crate::system::name_members(&mut record, &mut judgements);
        }
        (record, judgements)
    };
    let (is_whole, refusal) = (!record.ended_early && !record.is_void(), refusal_fact(&record));
    let Record { recording, mut faults, phases, names, clients, doubts, logs, .. } = record;
    vacuity::count_open_operations(&recording.history, &mut faults, phases.end_ns);
    // A stall concerns only the guarantees about time, which name it.
    let doubts = doubts.iter().filter(|doubt| !matches!(doubt, Doubt::Stalled(_)));
    let mut doubts: Vec<String> =
        doubts.map(Doubt::to_string).chain(undecided_lines(&judgements)).collect();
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
        engine: design.engine.name.into(),
        not_deterministic: !design.engine.deterministic,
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
        ..Run::default()
    };
    run.facts = recording.facts;
    if order.trace > TraceLevel::Hash {
        run.trace = Some(recording.trace);
    } else if !recording.trace.events.is_empty() {
        run.picture = crate::picture::of_trace(&run, &recording.trace);
        // Its cause would otherwise need one more costly run.
        run.trace = design.abilities.repeats.then_some(recording.trace);
    }
    run.picture.logs = crate::picture::marks::logs(&run, logs);
    if is_whole {
        measure(order, &mut run);
    }
    if order.trace < TraceLevel::Texts {
        let facts = std::mem::take(&mut run.facts).into_iter();
        run.facts = facts.filter(|one| is_for_the_report(one) || is_remark(one, &run)).collect();
        run.facts.shrink_to_fit();
    }
    run.facts.extend(refusal);
    compare(&mut run, order);
    run
}

/// Adds the demand, the objectives and the alerts to a run that still has all its facts.
fn measure(order: &Order<'_>, run: &mut Run) {
    // A result that is judged again has its demand.
    if Demand::pacing_of(run).is_none() {
        let fact = demand::of(order.scenario, run).into();
        run.facts.push(FactRecord { ns: run.phases.end_ns, node: 0, fact });
    }
    if order.variant.anomaly.is_some() && !order.observed {
        return;
    }
    run.slos = metrics::judge(order.scenario, order.design.info, run, &run.facts);
    let (budget, alerts) = metrics::alerts::judge(order.scenario, run);
    run.slos.extend(budget);
    run.alerts = alerts;
}

pub(crate) fn replay_command(Order { scenario, design, variant, seed, .. }: &Order<'_>) -> String {
    let engine = engines::flag(design.engine);
    let (program, path) = (shell::program(), shell::word(&scenario.path));
    let seed = scenario.whole_seed(*seed);
    if let Some(subject) = &scenario.subject {
        return format!("{program} run {path}{} --seed {seed}", subject.flags());
    }
    format!("{program} run {path} --variant {} --seed {seed}{engine}", variant.variant)
}

fn compare(run: &mut Run, Order { variant, design, .. }: &Order<'_>) {
    let consequences = variant.consequences();
    let mut foreign: Vec<SmolStr> = run
        .anomalies()
        .map(|anomaly| anomaly.code.clone())
        .filter(|code| *code != run.expected && !consequences.contains(code))
        .collect();
    foreign.sort();
    foreign.dedup();
    let good = variant.anomaly.is_some() || run.verdict == Verdict::Valid;
    let judged = variant.anomaly.is_none() && design.abilities.objectives_decide;
    let standing = |slo: &Slo| objective::standing(slo, variant.misses.contains(&slo.name));
    let slos = !judged || run.slos.iter().all(|slo| standing(slo) == Standing::AsExpected);
    run.as_expected = foreign.is_empty() && good && slos;
    run.foreign = foreign;
    let expected = run.slos.iter().filter(|slo| variant.misses.contains(&slo.name));
    let facts = expected.map(|slo| expected_miss::fact(&slo.name));
    run.facts.extend(facts.map(|fact| FactRecord { ns: run.phases.end_ns, node: 0, fact }));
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
        || overtime::is_mark(&record.fact)
        || Fate::of(&record.fact).is_some()
        || Monitored::of(&record.fact).is_some()
        || Demand::is_in(&record.fact)
}
