//! An anomaly in its record, and the phrases that the rules share.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use wrack_history::duration::SECOND;
use wrack_history::fact::is_exclusive;
use wrack_history::fault::ResolvedFault;
use wrack_history::value::short;
use wrack_history::{Anomaly, Fact, NodeIndex, Operation, TraceEvent, TraceKind};
use wrack_plain_text::operation::{request, result};
use wrack_plain_text::text::{self, moment};

use crate::why::record::{Answer, Record};
use crate::why::steps::Step;

/// An anomaly in its record.
pub(super) struct Scene<'a> {
    pub record: &'a Record<'a>,
    pub anomaly: &'a Anomaly,
    pub at_ns: u64,
    /// The places of the faults that it needs. Crashes and lost messages of other faults are not told.
    needed: &'a [usize],
    pub named: Vec<&'a Operation>,
    /// Those of them that changed something, and the last of the others that has a result.
    pub changes: Vec<&'a Operation>,
    pub read: Option<&'a Operation>,
}

pub fn only_reads(operation: &Operation) -> bool {
    let is_read =
        |step: &wrack_history::Value| step.as_list().and_then(<[_]>::first) == Some(&"r".into());
    match operation.function.as_str() {
        "txn" => operation.argument.as_list().unwrap_or_default().iter().all(is_read),
        function => function.starts_with("read") || matches!(function, "contains" | "poll"),
    }
}

fn is_active(fault: &ResolvedFault, ns: u64) -> bool {
    fault.injected_ns.is_some_and(|from_ns| from_ns <= ns)
        && fault.healed_ns.is_none_or(|to_ns| ns <= to_ns)
}

impl<'a> Scene<'a> {
    pub fn new(record: &'a Record<'a>, anomaly: &'a Anomaly, needed: &'a [usize]) -> Self {
        let named = record.named(anomaly);
        let (reads, changes): (Vec<&Operation>, Vec<_>) =
            named.iter().copied().partition(|one| only_reads(one));
        let read = reads.into_iter().filter(|one| one.is_ok()).max_by_key(|one| one.complete.ns);
        Self { record, anomaly, at_ns: record.time_of(anomaly), needed, named, changes, read }
    }

    /// The faults that the anomaly needs, with their places.
    pub fn needed(&self) -> impl Iterator<Item = (usize, &'a ResolvedFault)> {
        self.needed.iter().map(|at| (*at, &self.record.run.faults[*at]))
    }

    /// Until when steps can have led to the anomaly: to the end if it needs a fault that came after its operations.
    pub fn until_ns(&self) -> u64 {
        let is_later = |(_, fault): (_, &ResolvedFault)| fault.injected_ns > Some(self.at_ns);
        if self.needed().any(is_later) { u64::MAX } else { self.at_ns }
    }

    /// The step in which a checker first saw the state of a node go wrong: that of this anomaly, or of an earlier one with
    /// its key.
    pub fn witness(&self) -> Option<&'a Step<'a>> {
        let (steps, own) = (&self.record.steps, self.anomaly);
        let is_related =
            |one: &&Anomaly| own.nodes.is_empty() && own.key.is_some() && one.key == own.key;
        let related = self.record.run.anomalies().filter(is_related).chain([own]);
        let seen = related.filter_map(|one| {
            let ns = one.at_ns.filter(|ns| *ns <= self.at_ns && !one.nodes.is_empty())?;
            let then = &steps[steps.partition_point(|step| step.ns() < ns)..];
            let mut then = then.iter().take_while(|step| step.ns() == ns);
            then.find(|step| step.deeds.iter().any(|deed| deed.fact.is_some()))
        });
        seen.min_by_key(|step| step.ns())
    }

    /// The needed fault that crashed or paused a node at this time.
    pub fn stopper(&self, node: NodeIndex, ns: u64) -> Option<usize> {
        let record = self.record;
        let hit = record.trace.failpoints.iter().find(|(at_ns, at, _)| (*at_ns, *at) == (ns, node));
        let is_it = |fault: &ResolvedFault| match hit {
            Some((.., point)) => fault.detail.contains(point.as_str()) && is_active(fault, ns),
            None => {
                let is_rolling = fault.kind == "deploy" && is_active(fault, ns);
                (fault.injected_ns == Some(ns) || is_rolling)
                    && fault.nodes.contains(&record.run.nodes[usize::from(node)])
            }
        };
        self.needed().find(|(_, fault)| is_it(fault)).map(|(at, _)| at)
    }

    /// The crashes and pauses that the anomaly needs, within a time.
    pub fn stops(
        &self,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a TraceEvent> {
        self.record.events(time).iter().filter(|one| {
            matches!(one.kind, TraceKind::Crash | TraceKind::Pause)
                && self.stopper(one.node, one.ns).is_some()
        })
    }

    /// Whether the anomaly needs the crash from which a node boots at this time.
    pub fn is_restart_needed(&self, node: NodeIndex, ns: u64) -> bool {
        let mut earlier = self.record.events(0..=ns).iter();
        let crash = earlier.rfind(|one| (one.kind, one.node) == (TraceKind::Crash, node));
        crash.is_some_and(|crash| self.stopper(node, crash.ns).is_some())
    }

    /// Whether a needed fault had its effects at the time at which a message was lost.
    pub fn is_loss_needed(&self, drop: &TraceEvent) -> bool {
        let loses = |fault: &ResolvedFault| {
            ["lost", "dropped", "ignored"].iter().any(|word| fault.unit.contains(word))
                || fault.kind == "failpoint"
        };
        self.needed().any(|(_, fault)| loses(fault) && is_active(fault, drop.ns))
    }

    /// The needed faults whose beginning or whose stop of a node these sentences tell.
    pub fn mentioned(&self, sentences: &[String]) -> Vec<usize> {
        let is_told = |ns| sentences.iter().any(|one| one.contains(&format!("at {}", moment(ns))));
        let stops = self.stops(0..=u64::MAX).filter(|stop| is_told(stop.ns));
        let begun = self.needed().filter(|(_, fault)| fault.injected_ns.is_some_and(is_told));
        let all = stops.filter_map(|stop| self.stopper(stop.node, stop.ns));
        Vec::from_iter(all.chain(begun.map(|(at, _)| at)).collect::<BTreeSet<_>>())
    }

    pub fn name(&self, node: NodeIndex) -> String {
        self.record.name(node)
    }

    pub fn names(&self, nodes: impl IntoIterator<Item = NodeIndex>) -> String {
        let nodes: BTreeSet<_> = nodes.into_iter().collect();
        text::list(&nodes.into_iter().map(|node| self.name(node)).collect::<Vec<_>>())
    }

    /// The changes that were acknowledged and that the read did not return, the latest first.
    pub fn acknowledged(&self) -> impl Iterator<Item = &Operation> {
        let is_shown = |one: &Operation| {
            let written = one.argument.as_list().and_then(<[_]>::last).unwrap_or(&one.argument);
            matches!(one.function.as_str(), "write" | "cas")
                && self.read.is_some_and(|read| read.result == *written)
        };
        let changes = self.changes.iter().rev().copied();
        changes.filter(move |one| one.is_ok() && one.result != false.into() && !is_shown(one))
    }

    /// `n1 crashed at 1.000 s`, for the first crash or pause of a node in this time.
    pub fn stop(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<(u64, String)> {
        let stop = self.stops(from_ns..=to_ns).find(|stop| stop.node == node)?;
        let verb = if stop.kind == TraceKind::Crash { "crashed" } else { "was paused" };
        Some((stop.ns, self.record.stopped(verb, node, stop.ns)))
    }

    /// The last crash of a node up to a time, as a sentence.
    pub fn last_restart(&self, node: NodeIndex, from_ns: u64, to_ns: u64) -> Option<String> {
        let mut events = self.stops(from_ns..=to_ns);
        let crash = events.rfind(|event| (event.kind, event.node) == (TraceKind::Crash, node))?;
        Some(format!("{} had {}", self.name(node), self.record.stopped("crashed", node, crash.ns)))
    }

    /// Who answered an operation, when, and on what basis.
    pub fn answered(&self, operation: &Operation) -> Option<(Answer, String)> {
        let answer = self.record.origin(operation)?;
        let cached = self
            .record
            .noted(operation)
            .find(|one| matches!(one.fact, Fact::CacheRead { hit: true, .. }));
        let consulted = self.record.consulted(&answer);
        let how = match (cached, consulted.len()) {
            (Some(hit), _) if hit.node == answer.node => " from its cache".into(),
            (Some(hit), _) => format!(" from the cache of {}", self.name(hit.node)),
            // The only node of its kind need not involve another one.
            (None, 0) if self.record.kin(answer.node) == self.name(answer.node) => String::new(),
            (None, 0) if self.record.questions(answer).next().is_none() => {
                " without asking another node".into()
            }
            (None, 0) => " without waiting for another node".into(),
            (None, 1..=3) => format!(" after hearing from {}", self.names(consulted)),
            (None, _) => String::new(),
        };
        let (name, what, at) = (self.name(answer.node), request(operation), moment(answer.sent_ns));
        let role = self.record.role(answer.node, answer.sent_ns).map(|(role, ..)| role);
        let role =
            role.filter(|role| !is_exclusive(role) && *role != self.record.group(answer.node));
        let name =
            role.map_or_else(|| name.clone(), |role| format!("{name} ({})", text::label(role)));
        let words =
            match (operation.is_ok(), only_reads(operation) || operation.result == false.into()) {
                (true, false) => format!("{name} acknowledged {what} at {at}{how}"),
                (true, true) => format!(
                    "{name} answered {what} with {} at {at}{how}",
                    text::clip(&short(&operation.result), 50)
                ),
                (false, _) => format!("{name} answered {what} at {at}{how}: {}", result(operation)),
            };
        Some((answer, words))
    }

    /// Until when a stop of a node that has had an operation since this time can be what went wrong with it.
    pub fn soon_after(&self, ns: u64) -> u64 {
        (ns + SECOND).min(self.read.map_or(u64::MAX, |read| read.complete.ns))
    }

    /// A node that had an operation, and stopped within a second.
    pub fn interrupted(&self, operation: &Operation) -> Option<String> {
        let mut hops = self.record.path(operation).filter(|hop| self.record.is_server(hop.to));
        hops.find_map(|hop| {
            let ns = *hop.arrived_ns.first().filter(|ns| **ns <= operation.complete.ns)?;
            let (_, stop) = self.stop(hop.to, ns, self.soon_after(ns))?;
            Some(format!(
                "{} had {} since {}, and {stop}",
                self.name(hop.to),
                request(operation),
                moment(ns)
            ))
        })
    }

    /// What a node did with an operation, and when: `committed add 7 at 1.000 s`.
    pub fn took(&self, operation: &Operation, node: NodeIndex) -> Option<(u64, String)> {
        let verb = |fact: &Fact| match fact {
            Fact::Effect { .. }
            | Fact::Queued { .. }
            | Fact::Posted { .. }
            | Fact::Acknowledged { .. } => Some("committed"),
            Fact::Prepared { .. } => Some("prepared"),
            _ => None,
        };
        let mut own = self.record.noted(operation).filter(|one| one.node == node);
        let done = own.find_map(|one| Some((one.ns, verb(&one.fact)?)));
        let (ns, verb) =
            done.or_else(|| Some((self.record.reached(operation, node)?, "received")))?;
        Some((ns, format!("{} {verb} {} at {}", self.name(node), request(operation), moment(ns))))
    }
}
