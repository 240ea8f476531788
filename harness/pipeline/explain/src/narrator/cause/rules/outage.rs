//! Rules for clients that waited in vain.

use wrack_history::Operation;
use wrack_history::duration::SECOND;
use wrack_history::sort::OrderBy;
use wrack_plain_text::capacity;
use wrack_plain_text::operation::{request, result};
use wrack_plain_text::text::{self, moment};

use super::{Explanation, explanation, plain, symptom};
use crate::narrator::cause::context::{AnomalyContext, Sentence};

/// A node had more work than its workers could do, for most of the time in which clients waited.
pub fn saturated_node(context: &AnomalyContext<'_>) -> Option<Explanation> {
    context.is_outage().then_some(())?;
    let run = context.timeline.run;
    let to_ns = context.at_ns.min(run.phases.quiet_end_ns);
    let from_ns = context
        .named
        .first()
        .map_or(to_ns, |first| first.invoke.ns)
        .min(to_ns.saturating_sub(SECOND));
    let mut saturated = Vec::new();
    for usage in &run.usage.nodes {
        for overload in &usage.overloads {
            let common_ns =
                overload.to_ns().min(to_ns).saturating_sub(overload.from_ns.max(from_ns));
            if 2 * common_ns > to_ns - from_ns {
                saturated.push((usage.node, overload));
            }
        }
    }
    saturated.order_by(|(_, overload)| overload.from_ns);
    saturated.first()?;
    let names = text::first_few(saturated.iter().map(|(node, _)| text::node(run, *node)), 3);
    let verb = if saturated.len() == 1 { "was" } else { "were" };
    let mut summary = format!("{} {verb} overloaded while clients waited", text::list(&names));
    let mut steps = Vec::new();
    for (node, overload) in saturated.into_iter().take(3) {
        let name = text::node(run, node);
        let queued = text::counted(overload.total.queue_max, "messages");
        let when = capacity::when(run, overload);
        let words = format!("{name} was saturated {when}, with up to {queued} in its queue");
        steps.push(Some(
            Sentence::at(overload.from_ns, words)
                .mistake(node, format!("overloaded: up to {queued} queued")),
        ));
    }
    let waiting =
        run.history.operations.iter().filter(|one| (from_ns..to_ns).contains(&one.invoke.ns));
    let attempts = |one: &Operation| one.details.as_ref().and_then(|details| details.attempts);
    let all_attempts: f64 = waiting.clone().map(|one| f64::from(attempts(one).unwrap_or(1))).sum();
    let amplification = all_attempts / waiting.count().max(1) as f64;
    if amplification >= 1.2 {
        summary += ", and their retries added to the load";
        steps.push(plain(format!("Retries added to the load: clients sent each request {amplification:.1} times on average")));
    }
    explanation(summary, steps)
}

/// Clients waited while no node had the exclusive role that one had before, or while it moved again and again.
pub fn no_leader(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let (timeline, from_ns) =
        (context.timeline, context.named.first().filter(|_| context.is_outage())?.invoke.ns);
    let last = timeline.takeovers(0..=context.at_ns).next_back()?;
    let (count, role) =
        (timeline.takeovers(from_ns..=context.at_ns).count(), text::label(last.name));
    if count >= 3 {
        let (from, until) = (moment(from_ns), moment(context.at_ns));
        let summary = format!(
            "A new {role} took over {count} times between {from} and {until}, so none could finish its work"
        );
        let steps =
            timeline.takeovers(from_ns..=context.at_ns).take(3).map(|role| context.became(role));
        return Some(Explanation::new(summary, steps));
    }
    let leads = |node| timeline.role(node, context.at_ns).is_some_and(|role| role.is_exclusive());
    (count == 0 && !timeline.takeovers(0..=context.at_ns).any(|one| leads(one.node)))
        .then_some(())?;
    explanation(
        format!("No node took over as {role}, so there was none to serve the requests"),
        [Some(context.became(last))],
    )
}

/// Clients waited or were refused: it follows one such operation as far as it got.
pub fn overload(context: &AnomalyContext<'_>) -> Option<Explanation> {
    let timeline = context.timeline;
    context.is_outage().then_some(())?;
    let failed = |one: &&Operation| {
        !one.is_ok() && one.invoke.ns <= context.at_ns && timeline.path(one).next().is_some()
    };
    let all = &timeline.run.history.operations;
    let one = context.named.iter().copied().find(failed).or_else(|| all.iter().rfind(failed))?;
    let last = timeline
        .path(one)
        .filter(|hop| timeline.is_server(hop.to))
        .max_by_key(|hop| (timeline.is_server(hop.from), std::cmp::Reverse(hop.sent_ns)))?;
    let alike = timeline
        .path(one)
        .filter(|hop| (hop.from, hop.to, hop.kind) == (last.from, last.to, last.kind));
    let count = alike.clone().count();
    let when = if count == 1 { "at".into() } else { format!("{count} times, first at") };
    let (from, to) = (context.name(last.from), context.name(last.to));
    let sent = format!("{from} sent {} to {to} {when} {}", request(one), moment(last.sent_ns));
    let arrived_ns = alike.flat_map(|hop| hop.arrived_ns.first()).min();
    let done = timeline.noted(one).find(|fact| fact.node == last.to);
    let is_refused = timeline
        .origin(one)
        .is_some_and(|answer| answer.node == last.to && answer.sent_ns == answer.asked_ns);
    let what = request(one);
    let (mut summary, fate) = match (arrived_ns, done) {
        (None, _) => (format!("{what} from {from} never reached {to}"), "It never arrived".into()),
        _ if is_refused => (
            format!(
                "{to} turned requests such as {what} away immediately, without trying to serve them"
            ),
            format!("{to} answered at once: {}", result(one)),
        ),
        (Some(ns), Some(done)) => {
            let delay = text::short_duration(done.ns.saturating_sub(*ns));
            let summary = if done.ns > one.complete.ns
                && done.ns.saturating_sub(*ns) > ns.saturating_sub(one.invoke.ns)
            {
                format!(
                    "{to} was {delay} behind, and worked on requests whose clients had already given up"
                )
            } else {
                format!("{to} handled {what}, but no successful answer reached the client in time")
            };
            (summary, format!("{to} handled it {delay} later"))
        }
        (Some(_), None) => (
            format!("Requests such as {what} got as far as {to}, which did not complete them"),
            format!("It arrived, but did not succeed: {}", result(one)),
        ),
    };
    let load = |to_ns: u64| timeline.heard(last.to, to_ns.saturating_sub(SECOND)..=to_ns).count();
    let (now, before) = (
        load(last.sent_ns),
        timeline.run.faults.iter().filter_map(|fault| fault.injected_ns).min().map(load),
    );
    let load = before.filter(|before| count != 1 && *before > 0 && now >= 2 * before).map(
        |before| {
            format!(
                "{to} then received {now} messages per second, up from {before} before the first fault"
            )
        },
    );
    if load.is_some() {
        summary += ", while retries multiplied the load";
    }
    // A node that crashes in the middle of its work can leave locks or transactions behind.
    let mut crashes = context.stops(0..=last.sent_ns).filter(|stop| stop.is_crash());
    if let Some((node, point)) = crashes.find_map(|stop| Some((stop.node, stop.failpoint?))) {
        summary += &format!(
            "; the system did not recover after {} crashed at `{point}`",
            context.name(node)
        );
    }
    let sent = Sentence::at(last.sent_ns, sent).hops([last]);
    symptom(summary, [Some(sent), plain(fate), load.and_then(plain)])
}
