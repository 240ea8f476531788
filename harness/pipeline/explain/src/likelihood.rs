//! When an anomaly became likely.
//!
//! A run is continued from several moments with other random draws. The share of continuations that
//! end in the same anomaly shows how much was decided by then. Where this share rises, the search
//! goes on between the events of the run, until it knows which of them made the difference. If the
//! share had risen before that event, a message, timer or sync since the event before it is named.

use wrack_history::picture::{Causes, Continued, Decisive};
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Branch, Fact, Run, SmolStr, TraceEvent, TraceKind};
use wrack_plain_text::fact::clause;
use wrack_plain_text::operation::full_invocation;
use wrack_plain_text::{fault, text};
use wrack_runner::{Case, parallel};
use wrack_scenario::{Expectation, Scenario};

/// How many continuations are run.
#[derive(Clone, Copy)]
struct Effort {
    /// The number of moments of the first curve.
    moments: u64,
    /// The number of continuations for each of these moments.
    few: u64,
    /// The number of continuations before and after an event.
    many: u64,
    /// Smaller rises between two events are not followed, in millionths: chance alone explains them.
    rise_per_million: i64,
}

const THOROUGH: Effort = Effort { moments: 20, few: 20, many: 100, rise_per_million: 150_000 };
/// A costly run takes a thousand times as long.
const SPARING: Effort = Effort { moments: 8, few: 4, many: 12, rise_per_million: 450_000 };

/// Determines when an anomaly of a run became likely. The run is that of the case, with its trace in
/// words. Its scenario has no swarm: it contains what the swarm drew.
pub fn causes(case: Case<'_>, run: &Run, anomaly: &Anomaly) -> Causes {
    let end_ns = anomaly.at_ns.unwrap_or(run.phases.end_ns).max(1);
    let effort = if case.design.abilities.is_costly { SPARING } else { THOROUGH };
    let Effort { moments, few, many, .. } = effort;
    let mut search =
        Search { case, effort, seed: run.seed, code: &anomaly.code, curve: Vec::new() };
    for number in 0..=moments {
        search.continued(end_ns / moments * number, few);
    }
    let events = events(run, anomaly, end_ns);
    let mut decisive = Vec::new();
    if let Some((last, _)) = events.last() {
        let (from, to) = (search.continued(0, many), search.continued(last + 1, many));
        for event in search.rises(&events, from, to) {
            let earlier = events.iter().map(|(ns, _)| *ns).take_while(|ns| *ns < event.ns).last();
            let before = search.continued(event.ns, many);
            let steps = steps(run, earlier.unwrap_or(0), event.ns);
            let steps = search.rises(&steps, event.before, before);
            let is_sudden = effort.rises(before, event.after);
            let event = if is_sudden { Decisive { before, ..event } } else { event };
            let is_named = is_sudden || steps.is_empty();
            decisive.extend(steps);
            decisive.extend(is_named.then_some(event));
        }
    }
    search.curve.order_by(|one| one.ns);
    search.curve.dedup_by_key(|one| one.ns);
    Causes { code: anomaly.code.clone(), curve: search.curve, decisive }
}

/// An event of the run: its time, and what happened.
type Event = (u64, String);

struct Search<'a> {
    case: Case<'a>,
    effort: Effort,
    seed: u64,
    code: &'a SmolStr,
    curve: Vec<Continued>,
}

impl Search<'_> {
    /// Continues the run from this moment with `count` other seeds.
    fn continued(&mut self, at_ns: u64, count: u64) -> Continued {
        let variant = Expectation { anomaly: Some(self.code.clone()), ..self.case.variant.clone() };
        let seeds: Vec<u64> = (0..count).collect();
        let finds = |seed: &u64| {
            let mut branches = self.case.scenario.branches.clone();
            branches.retain(|branch| branch.at_ns < at_ns);
            branches.push(Branch { at_ns, seed: *seed });
            let scenario = Scenario { branches, ..self.case.scenario.clone() };
            let case = Case { scenario: &scenario, variant: &variant, ..self.case };
            let run = case.until_found(self.seed);
            run.anomalies().any(|anomaly| anomaly.code == *self.code)
        };
        let found = parallel::map(&seeds, finds).into_iter().filter(|found| *found).count() as u64;
        let continued = Continued { ns: at_ns, found, of: count };
        self.curve.push(continued);
        continued
    }

    /// Finds the events at which the share of continuations rises. It is known before the first and after the last.
    fn rises(&mut self, events: &[Event], before: Continued, after: Continued) -> Vec<Decisive> {
        if events.is_empty() || !self.effort.rises(before, after) {
            return Vec::new();
        }
        if let [(ns, what)] = events {
            return vec![Decisive { ns: *ns, what: what.clone(), before, after }];
        }
        let (first, rest) = events.split_at(events.len() / 2);
        let between = self.continued(first[first.len() - 1].0 + 1, self.effort.many);
        let mut found = self.rises(first, before, between);
        found.extend(self.rises(rest, between, after));
        found
    }
}

impl Effort {
    /// Whether the share rises by more than chance explains.
    fn rises(self, before: Continued, after: Continued) -> bool {
        after.per_million() - before.per_million() >= self.rise_per_million
    }
}

/// The events up to the anomaly that can have made a difference: faults, what nodes reported about
/// themselves, and the operations that contradict each other. Events of one instant are one event.
fn events(run: &Run, anomaly: &Anomaly, end_ns: u64) -> Vec<Event> {
    let faults = run.faults.iter().flat_map(|one| {
        let event = |ns: Option<u64>, what| {
            Some((ns?, format!("{} {what}: {}", one.kind, fault::detail(one))))
        };
        event(one.injected_ns, "begins").into_iter().chain(event(one.healed_ns, "ends"))
    });
    let facts = run.facts.iter().filter(|record| is_turning(&record.fact));
    let facts = facts.map(|record| (record.ns, clause(record, run)));
    let named = run.history.operations.iter().filter(|one| anomaly.operations.contains(&one.id));
    let operations = named.map(|one| (one.invoke.ns, full_invocation(one, run)));
    let mut all: Vec<Event> = faults.chain(facts).chain(operations).collect();
    all.retain(|(ns, _)| *ns < end_ns);
    all.sort();
    joined(all)
}

/// The messages that arrived between two moments, and the timers and syncs.
fn steps(run: &Run, after_ns: u64, before_ns: u64) -> Vec<Event> {
    let Some(trace) = &run.trace else { return Vec::new() };
    let name = |node| text::node(run, node);
    let step = |event: &TraceEvent| {
        let node = name(event.node);
        let what = match event.kind {
            TraceKind::Deliver => {
                let message = &trace.message(event)?.kind;
                format!("{node} receives {message} from {}", name(event.peer))
            }
            TraceKind::Timer => format!("a timer of {node} fires"),
            TraceKind::Synced => format!("{node} completes a disk sync"),
            _ => return None,
        };
        Some((event.ns, what))
    };
    let between = trace.events.iter().filter(|event| after_ns < event.ns && event.ns < before_ns);
    joined(between.filter_map(step).collect())
}

/// Joins events of the same instant. The input is sorted by time.
fn joined(all: Vec<Event>) -> Vec<Event> {
    let mut events: Vec<Event> = Vec::new();
    for (ns, what) in all {
        match events.last_mut().filter(|last| last.0 == ns) {
            Some(last) => last.1 += &format!("; {what}"),
            None => events.push((ns, what)),
        }
    }
    events
}

/// Whether a fact reports a change of a node, and not its routine.
fn is_turning(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Booted { .. }
            | Fact::Crashed
            | Fact::Paused
            | Fact::Resumed
            | Fact::Role { .. }
            | Fact::Voted { .. }
            | Fact::Truncated { .. }
            | Fact::Installed { .. }
            | Fact::Prepared { .. }
            | Fact::Sometimes { .. }
            | Fact::Custom { .. }
            | Fact::Reported(_)
    )
}

#[cfg(test)]
mod tests {
    use wrack_history::{Trace, TracedMessage};

    use super::*;

    #[test]
    fn what_nodes_did_between_two_events_is_named() {
        let event = |ns, kind, node, peer| TraceEvent { ns, detail: 0, kind, node, peer };
        let events = vec![
            event(1, TraceKind::Timer, 0, 0),
            event(2, TraceKind::Deliver, 1, 0),
            event(2, TraceKind::Timer, 1, 1),
            event(3, TraceKind::Synced, 1, 1),
            event(4, TraceKind::Timer, 0, 0),
        ];
        let messages = [(0, TracedMessage { kind: "Vote".into(), operations: Vec::new() })].into();
        let trace = Some(Trace { events, messages, ..Trace::default() });
        let run = Run { nodes: vec!["n1".into(), "n2".into()], trace, ..Run::default() };
        let arrived = "n2 receives Vote from n1; a timer of n2 fires".to_owned();
        let synced = "n2 completes a disk sync".to_owned();
        assert_eq!(steps(&run, 1, 4), [(2, arrived), (3, synced)]);
    }
}
