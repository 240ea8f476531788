//! The rule for a race that the stall of a thread has opened.

use wrack_history::event::{Stall, StallPoint};
use wrack_plain_text::cause::ONLY_TIMING;
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{moment, short_duration};

use super::served::outcome;
use super::{Explanation, members};
use crate::narrator::cause::bisection::{Logged, NeededStall};
use crate::narrator::cause::context::{AnomalyContext, Sentence};
use crate::narrator::cause::rerun::Seen;
use crate::narrator::cause::stalled::{Race, Stalled};

/// Tells the two operations, the stall between them, and the read that showed the anomaly.
pub fn race(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let race @ Race { node, stall, held, rival, .. } = context.race?;
    let [first, second] = [held, rival].map(|one| request(one.operation));
    let (place, mut own) = match stall {
        Stalled::Scheduler(stall) => {
            of_scheduler(context, Logged { node, ns: race.ns, stall }, race.without)
        }
        Stalled::Failpoint(stop) => (stop.place()?, Explanation::default()),
    };
    let (name, other) = (context.name(node), if first == second { "another " } else { "" });
    own.summary = Some(format!(
        "A race: {other}{second} ran during {first}, while a thread of {name} stalled {place}"
    ));
    let (server, asked_ns) = (context.name(held.by.node), held.by.asked_ns);
    let asked = format!("{server} received {first} at {}", moment(asked_ns));
    own.sentences
        .insert(0, Sentence::at(asked_ns, asked).state(held.by.node, format!("begins {first}")));
    let pair = [rival.operation, held.operation];
    let read = context.read.filter(|read| pair.iter().all(|one| one.id != read.id));
    // The diagram has arrows only for the operations that the anomaly names.
    for served in [rival, held] {
        let mut step = outcome::step(context, served.operation);
        if !served.is_named {
            step = step.state(served.by.node, format!("completes {}", request(served.operation)));
        }
        own.sentences.push(step);
    }
    own.sentences.extend(read.map(|read| outcome::step(context, read)));
    Some(own.and(members::harm(context, &members::hits(context))))
}

/// Adds the stall that an anomaly needs to the account of another rule, as for an exit or a race with background work.
pub(crate) fn add_needed(context: &AnomalyContext<'_>, mut other: Explanation) -> Explanation {
    let Some(NeededStall { logged, last_ns }) = context.stall else { return other };
    let (place, mut own) = of_scheduler(context, logged, Some(Seen::Nothing));
    own.remarks.extend(
        last_ns.map(|ns| format!("It also needs the stall at {}, which {ONLY_TIMING}", moment(ns))),
    );
    let stalled = format!("a thread of {} stalled {place}", context.name(logged.node));
    own.summary = Some(match other.summary.take() {
        _ if logged.is_contended() => format!("A race in memory: {stalled}"),
        Some(summary) => format!("{summary}. Before that, {stalled}"),
        None => format!("The anomaly appeared after {stalled}"),
    });
    own.and(other)
}

/// Where the thread stalled, and the step and the remark on that.
fn of_scheduler(
    context: &AnomalyContext<'_>,
    Logged { node, ns, stall }: Logged<'_>,
    without: Option<Seen>,
) -> (String, Explanation) {
    let Stall { program, length_ns, point, call_site, .. } = stall;
    let (name, at, length) = (context.name(node), moment(ns), short_duration(*length_ns));
    let point = match point {
        StallPoint::BeforeCall { previous_call, next_call } => {
            &format!("between {previous_call} and {next_call}")
        }
        StallPoint::InMemory { is_contended: false } => "between two instructions",
        StallPoint::InMemory { is_contended: true } => {
            "at an access to memory that another thread changed meanwhile"
        }
    };
    let words = format!("A thread of {name} stalled at {at} for {length}, {point}");
    let step = Explanation::from_steps([
        Sentence::at(ns, words).mistake(node, format!("a thread stalls for {length}"))
    ]);
    let place = call_site.as_ref().map_or(format!("in {program}"), ToString::to_string);
    (place, Explanation { remarks: vec![remark(without).into()], has_stall: true, ..step })
}

fn remark(without: Option<Seen>) -> &'static str {
    match without {
        Some(Seen::Nothing) => "Without this stall and the later ones, the guarantee holds",
        None | Some(Seen::Unknown) => "Wrack did not test whether it needs the stall",
        _ => "Without this stall and the later ones, the guarantee is violated at another time",
    }
}
