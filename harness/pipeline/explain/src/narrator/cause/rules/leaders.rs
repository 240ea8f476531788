//! Rules for two nodes that both acted in an exclusive role, such as leader or owner.

use wrack_history::fact::place;
use wrack_history::{Fact, FaultKind, NodeIndex, Operation};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::{Explanation, explanation, nodes};
use crate::narrator::Role;
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::paths::Answer;
use crate::narrator::step::is_active;

/// An answer to an operation of the anomaly from a node in an exclusive role.
struct LeaderAnswer<'a> {
    operation: &'a Operation,
    answer: Answer,
    role: Role<'a>,
    sentence: Sentence,
}

/// The latest comes first.
fn answers<'a>(context: &AnomalyContext<'a>) -> Vec<LeaderAnswer<'a>> {
    let mut all = Vec::new();
    for &operation in context.named.iter().rev() {
        let passed_on = context.timeline.answer(operation).map(|answer| {
            let name = context.name(answer.node);
            let words =
                format!("{name} answered {} at {}", request(operation), moment(answer.sent_ns));
            (answer, Sentence::at(answer.sent_ns, words))
        });
        for (answer, sentence) in context.answered(operation).into_iter().chain(passed_on) {
            let role =
                context.timeline.role(answer.node, answer.sent_ns).filter(Role::is_exclusive);
            all.extend(role.map(|role| LeaderAnswer { operation, answer, role, sentence }));
        }
    }
    all
}

/// A node acted in an exclusive role that another one had taken in a later epoch.
pub fn replaced_leader(context: &AnomalyContext<'_>) -> Option<Explanation> {
    answers(context).into_iter().find_map(|act| {
        let own = act.role;
        let ns = act.answer.sent_ns;
        let successor = context.timeline.takeovers(own.since_ns..=ns).find(|other| {
            other.node != own.node && other.name == own.name && other.epoch > own.epoch
        })?;
        let role = text::label(own.name);
        let words =
            format!("{} still considered itself {role} at {}", context.name(own.node), moment(ns));
        let belief =
            Sentence::at(ns, words).mistake(own.node, format!("still thinks it is the {role}"));
        let absence = absence(context, own, successor.since_ns);
        explanation(
            deposed(context, &act, successor.node),
            [absence, Some(context.became(successor)), Some(belief), Some(act.sentence)],
        )
    })
}

/// What a replaced leader based its answer on.
fn deposed(context: &AnomalyContext<'_>, act: &LeaderAnswer<'_>, successor: NodeIndex) -> String {
    let Answer { node, sent_ns, .. } = act.answer;
    let name = context.name(node);
    let role = text::label(act.role.name);
    let replaced = format!("{} had already replaced it as {role}", context.name(successor));
    if !act.operation.is_ok() || !context.timeline.consulted(&act.answer).is_empty() {
        return format!("{name} kept serving requests although {replaced}");
    }
    if !context.only_reads(act.operation) {
        return format!(
            "{name} acknowledged {} on its own, although {replaced}",
            request(act.operation)
        );
    }
    if !context.facts_of(node, sent_ns..=sent_ns).any(|record| record.fact.is_named("leased")) {
        return format!(
            "{name} answered from its own copy without checking that it was still the {role}"
        );
    }
    let clock = if context.has_wrong_clock(node) { ", timed by a faulty clock," } else { "" };
    format!("{name} trusted its lease{clock} and answered from its own copy, although {replaced}")
}

/// A node took an exclusive role in the epoch of another one, and both served the same key.
pub fn shared_epoch(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let all = answers(context);
    let mut pairs = all.iter().flat_map(|first| all.iter().map(move |second| (first, second)));
    let (first, second) = pairs.find(|(first, second)| {
        first.role.node != second.role.node
            && (first.role.name, first.role.epoch) == (second.role.name, second.role.epoch)
            && first.operation.key == second.operation.key
            && first.operation.id != second.operation.id
            && (first.role.since_ns + 1..first.answer.sent_ns).contains(&second.role.since_ns)
    })?;
    let [old, new] = [first, second].map(|act| context.name(act.role.node));
    let summary = format!(
        "{new} became {} while {old} still held that role in the same epoch, so both served requests",
        text::label(first.role.name)
    );
    let steps = [
        context.became(first.role),
        context.became(second.role),
        first.sentence.clone(),
        second.sentence.clone(),
    ];
    Some(Explanation::new(summary, steps))
}

/// A fenced resource accepted a write with an outdated epoch, or from a second writer in one epoch.
pub fn unfenced_write(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let ("SPLIT", &[rival, writer]) = (context.anomaly.code.as_str(), &context.anomaly.nodes[..])
    else {
        return None;
    };
    let writes = |by: NodeIndex| {
        context.facts(0..=context.at_ns).iter().filter_map(move |record| {
            let Fact::Accepted { resource, epoch, writer } = &record.fact else { return None };
            (*writer == by && context.anomaly.key.as_ref() == Some(resource))
                .then_some((record, *epoch))
        })
    };
    let (late, epoch) = writes(writer).next_back()?;
    let (_, newest) = writes(rival).max_by_key(|(_, epoch)| *epoch)?;
    let (first, _) = writes(rival).find(|(_, epoch)| *epoch == newest)?;
    let [store, old, new] = [late.node, writer, rival].map(|node| context.name(node));
    let pause = context.stops(0..=first.ns).rfind(|stop| stop.node == writer && !stop.is_crash());
    let restart = context.last_crash(late.node, first.ns..=late.ns);
    let summary = if epoch == newest && late.node != first.node {
        format!("{old} and {new} both acted as the owner in epoch {}", place(epoch))
    } else if epoch == newest {
        format!(
            "{old} and {new} both held epoch {}, so {store} could not tell them apart",
            place(epoch)
        )
    } else if rival == writer {
        format!("{store} did not reject a write from an earlier epoch of {old}")
    } else if restart.is_some() && late.node == first.node {
        format!(
            "{store} restarted, and afterwards no longer rejected the outdated epoch of {old}, which {new} had replaced"
        )
    } else if late.node == writer {
        format!("{old} kept accepting writes after {new} had taken over")
    } else if pause.is_some() {
        format!(
            "{old} was paused and {new} took over, but {store} did not reject the outdated epoch when {old} resumed"
        )
    } else {
        format!("{store} did not reject the outdated epoch of {old} after {new} had taken over")
    };
    let accepted = |ns, node, by: NodeIndex, epoch| {
        let [name, from] = [node, by].map(|node| context.name(node));
        let words = format!(
            "{name} accepted a write from {from} with epoch {} at {}",
            place(epoch),
            moment(ns)
        );
        match context.timeline.heard(node, 0..=ns).rfind(|event| event.peer == by) {
            Some(delivery) => Sentence::at(ns, words).message(context.timeline, delivery),
            None => Sentence::at(ns, words),
        }
    };
    let takeover =
        context.timeline.takeovers(0..=late.ns).rfind(|role| [rival, writer].contains(&role.node));
    let steps = [
        pause.map(|stop| nodes::stop_and_return(context, stop)),
        takeover.map(|role| context.became(role)),
        Some(
            accepted(first.ns, first.node, rival, newest)
                .state(first.node, format!("accepts epoch {}", place(newest))),
        ),
        restart,
        Some(
            accepted(late.ns, late.node, writer, epoch)
                .mistake(late.node, format!("accepts epoch {} from {old}", place(epoch))),
        ),
    ];
    explanation(summary, steps)
}

/// When and why a node missed that it was replaced: `n1 was cut off at 1.000 s`.
pub fn absence(context: &AnomalyContext<'_>, role: Role<'_>, replaced_ns: u64) -> Option<Sentence> {
    let name = &context.timeline.run.nodes[usize::from(role.node)];
    let cuts = context.needed().filter(|(_, fault)| {
        fault.kind == FaultKind::Partition
            && fault.nodes.contains(name)
            && is_active(fault, replaced_ns)
    });
    if let Some(ns) = cuts.filter_map(|(_, fault)| fault.injected_ns).max() {
        let words = format!("{name} was cut off at {}", moment(ns));
        return Some(Sentence { fault_ns: Some(ns), ..Sentence::at(ns, words) });
    }
    let stop = context.stop(role.node, role.since_ns..=replaced_ns)?;
    Some(context.stopped(stop))
}
