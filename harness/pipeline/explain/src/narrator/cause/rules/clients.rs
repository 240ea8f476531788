//! Outages that concern single clients, while the system serves the others.

use wrack_history::Operation;
use wrack_plain_text::operation::request;

use super::Explanation;
use crate::narrator::cause::context::AnomalyContext;

const ADVICE: &str = "The program may still wait for a member, also on a connection that a fault has broken: \
    give its connections and requests a timeout";

/// Whether clients waited in vain, while most later operations of others succeeded.
pub(crate) fn are_others_served(context: &AnomalyContext<'_>) -> bool {
    if !context.is_outage() {
        return false;
    }
    let Some(own) = context.named.first() else { return false };
    // A request that arrives can fail because of the data of its key.
    let has_arrived = context.timeline.served(own).is_some();
    let later = context.timeline.run.history.operations.iter().filter(|one| {
        one.session != own.session
            && one.function == own.function
            && (one.key == own.key || !has_arrived)
            && own.invoke.ns < one.invoke.ns
            && one.complete.ns <= context.at_ns
    });
    2 * later.clone().filter(|one| one.is_ok()).count() > later.count()
}

/// Tells of a client program that did not answer in such an outage.
pub(crate) fn silent_program(context: &AnomalyContext<'_>) -> Option<Explanation> {
    if !context.has_client_program || !are_others_served(context) {
        return None;
    }
    let what = request(context.named.iter().copied().find(|one| has_timed_out(one))?);
    let summary =
        format!("A client program gave no answer to {what}, while the system served other clients");
    Some(Explanation {
        summary: Some(summary),
        remarks: vec![ADVICE.into()],
        ..Explanation::default()
    })
}

fn has_timed_out(operation: &Operation) -> bool {
    operation.error() == Some("timeout")
}
