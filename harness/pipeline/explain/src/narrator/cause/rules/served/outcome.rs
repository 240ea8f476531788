//! What became of an operation at a member of a running system.

use wrack_checkers::phrase;

use wrack_history::event::{LossReason, LostChange, SyncOutcome};
use wrack_history::{Operation, TraceKind};
use wrack_plain_text::operation::{answer, result, whole};
use wrack_plain_text::text::moment;

use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::observed::Answer;

/// What became of an operation, at the time of its answer; without one, at that of its invocation.
pub fn step(context: &AnomalyContext<'_>, one: &Operation) -> Sentence {
    let answer = if one.is_ok() { context.timeline.served(one) } else { None };
    Sentence::at(answer.map_or(one.invoke.ns, |by| by.sent_ns), describe(context, one))
}

/// `n1 acknowledged write(94) on k3 at 2.103 s`, with the members that it heard from meanwhile.
fn describe(context: &AnomalyContext<'_>, one: &Operation) -> String {
    let (what, invoked) = (whole(one), moment(one.invoke.ns));
    let Some(by) = context.timeline.served(one) else {
        let is_unsent = !one.is_ok() && context.timeline.has_messages();
        let unsent = if is_unsent { ", and no message of it reached a member" } else { "" };
        return format!("A client invoked {what} at {invoked}{unsent}: {}", result(one));
    };
    let (name, at) = (context.name(by.node), moment(by.sent_ns));
    if !one.is_ok() {
        return format!("{name} was sent {what} at {invoked}: {}", result(one));
    }
    let lacks = |add: &&Operation| {
        add.function == "add"
            && one.result.as_list().is_some_and(|all| !all.contains(&add.argument))
    };
    let did = match context.changes.iter().copied().find(lacks) {
        _ if phrase::is_transaction(one) => format!("committed {what}"),
        Some(add) => format!("answered {what} without the element {}", add.argument),
        None => answer(one, context.timeline.run),
    };
    let again = match attempts(one) {
        2.. if !context.only_reads(one) => format!(", in attempt {} of its client", attempts(one)),
        _ => String::new(),
    };
    format!("{name} {did} at {at}{}{again}", messages(context, by))
}

pub fn attempts(operation: &Operation) -> u32 {
    operation.details.as_ref().and_then(|details| details.attempts).unwrap_or(1)
}

/// Whom a member heard from between a request and its answer. Only the times tie these messages to the request.
fn messages(context: &AnomalyContext<'_>, by: Answer) -> String {
    let timeline = context.timeline;
    let consulted = timeline.consulted(&by);
    if !consulted.is_empty() {
        return format!(", after exchanging messages with {}", context.names(consulted));
    }
    let is_alone = timeline.kin(by.node) == context.name(by.node) || timeline.servers() == 1;
    if timeline.answered_alone(&by) && !is_alone {
        ", without hearing from another member".into()
    } else {
        String::new()
    }
}

/// Whether it synced in that time.
pub fn sync(
    context: &AnomalyContext<'_>,
    Answer { node, asked_ns, sent_ns, .. }: Answer,
    lost: &LostChange,
) -> String {
    let is_unfinished = lost.reason == LossReason::Sync(SyncOutcome::Honest);
    let mut during = context.timeline.events(asked_ns..=sent_ns).iter();
    match during.rfind(|one| (one.kind, one.node) == (TraceKind::Synced, node)) {
        Some(sync) if is_unfinished || lost.ns <= sync.ns && lost.reason == LossReason::NoSync => {
            format!(", after a sync at {} that did not cover the lost change", moment(sync.ns))
        }
        Some(sync) => format!(", after a sync that completed at {}", moment(sync.ns)),
        None => ", with no sync completed since the request".into(),
    }
}
