//! The story of an anomaly, step by step: faults, changes of roles, messages and operations.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use wrack_history::fact::is_exclusive;
use wrack_history::fault::ResolvedFault;
use wrack_history::picture::{Meaning, Step, StepKind, Story};
use wrack_history::{
    Anomaly, Fact, FactRecord, Operation, Run, SmolStr, Trace, TraceEvent, TraceKind,
};
use wrack_plain_text::fact::{clause, is_change};
use wrack_plain_text::operation::{invocation, process_invocation, result};
use wrack_plain_text::text;

use super::named;
use crate::{replay, story};

/// The maximum number of steps; a longer story is shown without faults that had no effect, and then without its middle.
const STEPS_MAX: usize = 40;
/// The time before the first operation that is included.
const BEFORE_NS: u64 = 2_000_000_000;
/// For anomalies without operations, the time before the anomaly that is included.
const BEFORE_ALONE_NS: u64 = 30_000_000_000;
/// The maximum number of messages that carry the operations.
const MESSAGES_MAX: usize = 24;

pub(super) fn of(
    place: u32,
    anomaly: &Anomaly,
    run: &Run,
    facts: &[FactRecord],
    trace: &Trace,
) -> Story {
    let mut steps = steps(anomaly, run, facts, trace);
    if steps.len() > STEPS_MAX {
        let idle = (1..).zip(&run.faults).filter(|(_, fault)| fault.effect == 0);
        let idle: Vec<Step> = idle.flat_map(|(number, fault)| of_fault(number, fault)).collect();
        steps.retain(|step| !idle.contains(step));
    }
    let left_out = steps.len().saturating_sub(STEPS_MAX);
    if left_out > 0 {
        steps.drain(STEPS_MAX / 2..STEPS_MAX / 2 + left_out);
    }
    Story { anomaly: place, steps, left_out: left_out as u32 }
}

pub(crate) fn steps(
    anomaly: &Anomaly,
    run: &Run,
    facts: &[FactRecord],
    trace: &Trace,
) -> Vec<Step> {
    let servers = run.nodes.len() - run.clients as usize;
    let named = named(run, anomaly);
    let roles = Roles::of(facts);
    let completed = named.iter().map(|one| one.complete.ns.min(run.phases.end_ns)).max();
    let last_ns = anomaly.at_ns.or(completed).unwrap_or(run.phases.end_ns);
    let first_ns = named.iter().map(|one| one.invoke.ns).chain(anomaly.at_ns).min();
    let from_ns = first_ns.unwrap_or(last_ns).saturating_sub(match named.is_empty() {
        true => BEFORE_ALONE_NS,
        false => BEFORE_NS,
    });
    let window = from_ns..=last_ns;
    let mut steps = Vec::new();
    faults(run, from_ns, &mut steps);
    nodes(run, facts, &window, &mut steps);
    clients(run, &named, (trace, servers, &roles), &mut steps);
    effects(run, facts, &named, last_ns, &mut steps);
    if named.is_empty() {
        accepted(run, facts, (anomaly, &window), &mut steps);
    }
    messages(run, &named, trace, last_ns, &mut steps);
    let is_named = |late: &story::Late| named.iter().any(|one| one.id == late.operation);
    let late =
        story::late(run, trace).into_iter().filter(|late| late.ns <= last_ns && is_named(late));
    steps.extend(late.map(|late| Step::new(late.ns, StepKind::Client, late.words)));
    steps.retain(|step| step.ns <= last_ns);
    steps.sort_by_key(|step| step.ns);
    steps
}

/// The roles of each node, with their start and epoch.
struct Roles<'a>(BTreeMap<u16, Vec<(u64, &'a SmolStr, u64)>>);

impl<'a> Roles<'a> {
    fn of(facts: &'a [FactRecord]) -> Self {
        let mut roles = BTreeMap::<u16, Vec<(u64, &SmolStr, u64)>>::new();
        for record in facts {
            if let Fact::Role { role, epoch } = &record.fact {
                roles.entry(record.node).or_default().push((record.ns, role, *epoch));
            }
        }
        Self(roles)
    }

    /// The role and epoch that a node considered itself to have at a time.
    fn at(&self, node: u16, ns: u64) -> Option<(&SmolStr, u64)> {
        let roles = self.0.get(&node)?;
        let later = roles.partition_point(|(since, _, _)| *since <= ns);
        roles.get(later.checked_sub(1)?).map(|(_, role, epoch)| (*role, *epoch))
    }

    /// Another node that had the same exclusive role in a later epoch at a time.
    fn newer(&self, node: u16, ns: u64) -> Option<(u16, u64)> {
        let (role, epoch) = self.at(node, ns)?;
        let others = self.0.keys().filter(|other| **other != node);
        let newest = others.filter_map(|other| {
            let (theirs, newer) = self.at(*other, ns)?;
            (theirs == role && newer > epoch).then_some((*other, newer))
        });
        newest.max_by_key(|(_, epoch)| *epoch).filter(|_| is_exclusive(role))
    }
}

fn faults(run: &Run, from_ns: u64, steps: &mut Vec<Step>) {
    let lasting =
        (1..).zip(&run.faults).filter(|(_, fault)| fault.healed_ns.is_none_or(|ns| ns >= from_ns));
    steps.extend(lasting.flat_map(|(number, fault)| of_fault(number, fault)));
}

/// The beginning and the end of a fault.
fn of_fault(number: u32, fault: &ResolvedFault) -> impl Iterator<Item = Step> {
    let step =
        |ns, what| Step::new(ns, StepKind::Fault, format!("F{number} {} {what}", fault.kind));
    let begins = fault.injected_ns.map(|ns| step(ns, format!("begins: {}", fault.detail)));
    begins.into_iter().chain(fault.healed_ns.map(|ns| step(ns, "ends".into())))
}

/// Adds what happened to nodes: a new exclusive role, a crash, a pause.
fn nodes(run: &Run, facts: &[FactRecord], window: &RangeInclusive<u64>, steps: &mut Vec<Step>) {
    let changes = facts.iter().filter(|one| window.contains(&one.ns) && is_change(&one.fact));
    steps.extend(changes.map(|one| Step::new(one.ns, StepKind::Node, clause(one, run))));
}

/// Adds the invocations and results of the named operations, and the nodes that responded.
fn clients(
    run: &Run,
    named: &[&Operation],
    (trace, servers, roles): (&Trace, usize, &Roles<'_>),
    steps: &mut Vec<Step>,
) {
    let answered = replay::answered_in(trace);
    for operation in named {
        let request = process_invocation(operation, run);
        let kind = StepKind::Client;
        steps.push(Step::new(operation.invoke.ns, kind, format!("{request}: invoked")));
        let ns = operation.complete.ns;
        if ns > run.phases.end_ns {
            continue;
        }
        let client = servers + operation.session as usize;
        let by = answered.get(&(ns, client as u16)).map(|node| by(run, roles, *node, ns));
        let (by, meaning) = by.unwrap_or((String::new(), Meaning::Nothing));
        let text = format!("{request}: {}{by}", result(operation));
        steps.push(Step { ns, kind, text, meaning: Some(meaning) });
    }
}

/// The node that responded, its role, and a node that already had a later epoch.
fn by(run: &Run, roles: &Roles<'_>, node: u16, ns: u64) -> (String, Meaning) {
    let name = |node: u16| run.nodes.get(usize::from(node)).map_or("?", SmolStr::as_str);
    let role = roles.at(node, ns);
    let role = role.map(|(role, epoch)| format!(", {role} in epoch {epoch}")).unwrap_or_default();
    let newer = roles.newer(node, ns);
    let newer =
        newer.map(|(other, epoch)| format!(" while {} already had epoch {epoch}", name(other)));
    let mut faults = run.faults.iter().zip(1_u32..).filter(|(fault, _)| {
        let lasts = fault.injected_ns.unwrap_or(u64::MAX)..=fault.healed_ns.unwrap_or(u64::MAX);
        fault.effect > 0 && lasts.contains(&ns) && fault.nodes.iter().any(|hit| hit == name(node))
    });
    let fault = faults.next();
    let meaning =
        Meaning::Response { outdated: newer.is_some(), fault: fault.map(|(_, number)| number) };
    let fault = fault.map(|(fault, number)| format!(", under F{number} {}", fault.kind));
    let (newer, fault) = (newer.unwrap_or_default(), fault.unwrap_or_default());
    (format!(", answered by {}{role}{newer}{fault}", name(node)), meaning)
}

/// Adds accepted writes of fenced resources, if writer or epoch changed. If the anomaly is about one of them, only the
/// writers that it names matter.
fn accepted(
    run: &Run,
    facts: &[FactRecord],
    (anomaly, window): (&Anomaly, &RangeInclusive<u64>),
    steps: &mut Vec<Step>,
) {
    let is_about = |fact: &Fact| match fact {
        Fact::Accepted { resource, .. } => anomaly.key.as_ref() == Some(resource),
        _ => false,
    };
    let is_about_one = facts.iter().any(|record| is_about(&record.fact));
    let mut last = BTreeMap::new();
    for record in facts.iter().filter(|record| window.contains(&record.ns)) {
        let Fact::Accepted { resource, epoch, writer } = &record.fact else { continue };
        let is_named = anomaly.nodes.is_empty() || anomaly.nodes.contains(writer);
        if is_about_one && !(is_about(&record.fact) && is_named) {
            continue;
        }
        if last.insert((record.node, resource), (*epoch, *writer)) != Some((*epoch, *writer)) {
            steps.push(Step::new(record.ns, StepKind::Effect, clause(record, run)));
        }
    }
}

/// Adds messages between nodes that carry the named operations.
fn messages(run: &Run, named: &[&Operation], trace: &Trace, last_ns: u64, steps: &mut Vec<Step>) {
    let servers = run.nodes.len() - run.clients as usize;
    let is_server = |node: u16| usize::from(node) < servers;
    let name = |node: u16| run.nodes[usize::from(node)].to_string();
    let sent = trace.events.iter().filter(|event| {
        let between = is_server(event.node) && is_server(event.peer);
        event.kind == TraceKind::Send && between && event.ns <= last_ns
    });
    let step = |event: &TraceEvent| {
        let message = trace.message(event)?;
        let operation = named.iter().find(|one| message.operations.contains(&one.id))?;
        let (from, operation) = (name(event.node), invocation(operation, run));
        let message = format!("{} to {}", message.kind, name(event.peer));
        let text = format!("{from} sends {message} ({operation})");
        let meaning = Some(Meaning::Message { from, message, operation });
        Some(Step { ns: event.ns, kind: StepKind::Effect, text, meaning })
    };
    steps.extend(sent.filter_map(step).take(MESSAGES_MAX));
}

/// Adds the work of nodes on the named operations.
fn effects(
    run: &Run,
    facts: &[FactRecord],
    named: &[&Operation],
    last_ns: u64,
    steps: &mut Vec<Step>,
) {
    let is_named = |id: &u64| named.iter().any(|operation| operation.id == *id);
    let begins = named.iter().map(|operation| operation.invoke.ns).min().unwrap_or(0);
    let mut seen = BTreeSet::new();
    for record in facts.iter().filter(|record| (begins..=last_ns).contains(&record.ns)) {
        let shown = match &record.fact {
            Fact::Effect { operation, position, .. } => {
                is_named(operation) && seen.insert((*operation, *position))
            }
            Fact::Acknowledged { .. } => false,
            Fact::Recovered { operations } => operations.iter().any(is_named),
            other => other.operation().as_ref().is_some_and(is_named),
        };
        if shown {
            let meaning = match &record.fact {
                Fact::CacheRead { operation, hit: true } => Meaning::CacheHit {
                    node: text::node(run, record.node),
                    operation: named
                        .iter()
                        .find(|one| one.id == *operation)
                        .map_or_else(String::new, |one| invocation(one, run)),
                },
                _ => Meaning::Nothing,
            };
            let step = Step::new(record.ns, StepKind::Effect, clause(record, run));
            steps.push(Step { meaning: Some(meaning), ..step });
        }
    }
}
