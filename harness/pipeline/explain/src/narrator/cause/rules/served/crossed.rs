//! A read that returned the value of another key.

use wrack_history::Operation;
use wrack_plain_text::text;

use super::super::Explanation;
use super::outcome;
use crate::narrator::cause::context::AnomalyContext;

/// The read's value was only ever written to one other key, and was still the latest write there.
pub(crate) fn other_keys_value(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let read = context.read.filter(|read| !context.is_outage() && !read.result.is_nil())?;
    let operations = &context.timeline.run.history.operations;
    let sources = Vec::from_iter(operations.iter().filter(|change| may_store(change, read)));
    let [write] = sources[..] else { return None };
    if write.function != "write" || write.key == read.key || read.precedes(write) {
        return None;
    }
    // Workloads write consecutive numbers, so a corrupted value often equals some old write.
    let replaces = |change: &Operation| {
        change.key == write.key
            && change.is_ok()
            && !context.only_reads(change)
            && write.precedes(change)
            && change.precedes(read)
    };
    if operations.iter().any(replaces) {
        return None;
    }
    let reader = context.timeline.served(read)?.node;
    let wanted = text::label(&read.key);
    let other = text::label(&write.key);
    let summary = format!(
        "{} answered the read of {wanted} with the value of {other}, so it probably mixed up two requests or their responses",
        context.name(reader)
    );
    let mut written = outcome::step(context, write);
    if let Some(answer) = context.timeline.served(write) {
        written = written.state(answer.node, format!("writes {other} = {}", write.argument));
    }
    let returned =
        outcome::step(context, read).mistake(reader, format!("returns the value of {other}"));
    Some(Explanation::new(summary, [written, returned]))
}

fn may_store(change: &Operation, read: &Operation) -> bool {
    change.argument == read.result
        || change.argument.as_pair().is_some_and(|(_, new)| *new == read.result)
}
