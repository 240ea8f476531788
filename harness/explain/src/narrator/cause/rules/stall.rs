//! The rule for a race that the stall of a thread has opened.

use wrack_history::Operation;
use wrack_history::event::Stall;
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{moment, short_duration};

use super::served::outcome;
use super::{Explanation, members};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::rerun::Seen;
use crate::narrator::cause::stalled::Race;

/// Tells the two operations, the stall between them, and the read that showed the anomaly.
pub fn race(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let Race { node, ns, stall, held, rival, without } = context.race?;
    let Stall { program, length_ns, previous_call, next_call, call_site } = stall;
    let (name, length) = (context.name(node), short_duration(*length_ns));
    let [first, second] = [held, rival].map(|one| request(one.operation));
    let place = call_site.as_ref().map_or(format!("in {program}"), ToString::to_string);
    let other = if first == second { "another " } else { "" };
    let summary = format!(
        "A race: {other}{second} ran during {first}, while a thread of {name} stalled {place}"
    );
    let (server, asked_ns) = (context.name(held.by.node), held.by.asked_ns);
    let calls = format!("between {previous_call} and {next_call}");
    let mut sentences = vec![
        Sentence::at(asked_ns, format!("{server} received {first} at {}", moment(asked_ns))),
        Sentence::at(
            ns,
            format!("A thread of {name} stalled at {} for {length}, {calls}", moment(ns)),
        ),
    ];
    let pair = [rival.operation, held.operation];
    let read = context.read.filter(|read| pair.iter().all(|one| one.id != read.id));
    let told = pair.into_iter().chain(read);
    sentences.extend(told.map(|one: &Operation| outcome::step(context, one)));
    let remarks = vec![remark(without).into()];
    let race = Explanation { summary: Some(summary), sentences, remarks, explains: true };
    Some(race.and(members::harm(context, &members::hits(context))))
}

fn remark(without: Option<Seen>) -> &'static str {
    match without {
        Some(Seen::Nothing) => "Without this stall and the later ones, the guarantee holds",
        None | Some(Seen::Unknown) => "It was not tested whether it needs the stall",
        _ => "Without this stall and the later ones, the guarantee is violated at another time",
    }
}
