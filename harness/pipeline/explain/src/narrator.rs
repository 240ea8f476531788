//! Tells a run in words. It reads only the record and the anomalies, whatever was tested.
//!
//! A [`Timeline`] has the record as steps: operations, faults, messages, facts, events and log lines. All that is told is a
//! selection from it:
//!
//! | module | tells |
//! |---|---|
//! | [`story`] | the steps that led to an anomaly, or all steps of a small run |
//! | [`replay`] | the steps within a time, or of a key |
//! | `messages` | the messages around an anomaly |
//! | [`cause`] | the cause of each anomaly |
//! | `diagram` | the sequence diagram of each cause |

pub mod cause;
mod diagram;
pub(crate) mod messages;
mod observed;
pub mod replay;
mod step;
pub mod story;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use wrack_history::action::own_role;
use wrack_history::call_graph::PartType;
use wrack_history::event::Event;
use wrack_history::fact::is_exclusive;
use wrack_history::{
    Anomaly, Fact, FactRecord, NodeIndex, Operation, Run, SmolStr, Trace, TraceEvent, TraceKind,
};
use wrack_plain_text::text;
use wrack_runner::excerpt::SHOWN_MAX;
use wrack_runner::fault_profile::FaultProfile;

/// The record of a run, and the questions that can be asked about it.
pub struct Timeline<'a> {
    pub(crate) run: &'a Run,
    pub(crate) facts: &'a [FactRecord],
    pub(crate) trace: &'a Trace,
    /// The facts by which nodes took a role, or lost it by a crash.
    role_changes: Vec<&'a FactRecord>,
    /// The node that a client saw answer, by operation.
    observed_responders: BTreeMap<u64, NodeIndex>,
    /// When each message was sent, by its number.
    sends: BTreeMap<u64, u64>,
}

/// The role that a node considers itself to have.
#[derive(Clone, Copy)]
pub(crate) struct Role<'a> {
    pub node: NodeIndex,
    pub name: &'a SmolStr,
    pub epoch: u64,
    pub since_ns: u64,
}

impl<'a> Role<'a> {
    fn from_fact(record: &'a FactRecord) -> Option<Self> {
        let Fact::Role { role, epoch } = &record.fact else { return None };
        Some(Self { node: record.node, name: role, epoch: *epoch, since_ns: record.ns })
    }

    fn is_exclusive(&self) -> bool {
        is_exclusive(own_role(self.name))
    }
}

impl<'a> Timeline<'a> {
    /// The timeline of the facts and the trace that the run has kept.
    pub fn from_run(run: &'a Run) -> Self {
        static EMPTY: LazyLock<Trace> = LazyLock::new(Trace::default);
        Self::new(run, &run.facts, run.trace.as_ref().unwrap_or(&EMPTY))
    }

    /// The timeline of a run with the facts and the trace of its record.
    pub fn new(run: &'a Run, facts: &'a [FactRecord], trace: &'a Trace) -> Self {
        let changes_role =
            |one: &&FactRecord| matches!(one.fact, Fact::Role { .. } | Fact::Crashed);
        let responder = |event: &Event| Some((event.answered()?, event.node));
        let sends = trace.events.iter().filter(|event| event.kind == TraceKind::Send);
        Self {
            run,
            facts,
            trace,
            role_changes: facts.iter().filter(changes_role).collect(),
            observed_responders: run.events.iter().filter_map(responder).collect(),
            sends: sends.map(|event| (event.detail, event.ns)).collect(),
        }
    }

    fn name(&self, node: NodeIndex) -> String {
        text::node(self.run, node)
    }

    fn events(&self, time: RangeInclusive<u64>) -> &'a [TraceEvent] {
        let events = &self.trace.events;
        let end = events.partition_point(|event| event.ns <= *time.end());
        &events[events[..end].partition_point(|event| event.ns < *time.start())..end]
    }

    /// The name without its number. A scenario names the nodes of one group so, and they do the same.
    pub(crate) fn group(&self, node: NodeIndex) -> &'a str {
        self.run.nodes[usize::from(node)].trim_end_matches(|c: char| c.is_ascii_digit() || c == '-')
    }

    /// The node, or `any relay` if it is one of several.
    fn kin(&self, node: NodeIndex) -> String {
        match self.group(node) {
            group if group == self.name(node) => group.into(),
            "n" => "any other node".into(),
            group => format!("any {group}"),
        }
    }

    /// The position of a node's part; `None` outside an architecture.
    pub(crate) fn part_of(&self, node: NodeIndex) -> Option<usize> {
        self.run.service_map.as_ref()?.part_of(node)
    }

    /// Whether a node belongs to a cache of an architecture.
    pub(crate) fn is_cache(&self, node: NodeIndex) -> bool {
        let part = self.run.service_map.as_ref().zip(self.part_of(node));
        part.is_some_and(|(map, part)| map.parts[part].summary.kind == PartType::Cache)
    }

    /// The number of nodes that are not clients.
    pub(crate) fn servers(&self) -> NodeIndex {
        (self.run.nodes.len() - self.run.clients as usize) as NodeIndex
    }

    pub(crate) fn is_server(&self, node: NodeIndex) -> bool {
        node < self.servers()
    }

    fn role(&self, node: NodeIndex, ns: u64) -> Option<Role<'a>> {
        let earlier = &self.role_changes[..self.role_changes.partition_point(|one| one.ns <= ns)];
        Role::from_fact(earlier.iter().rfind(|one| one.node == node)?)
    }

    pub(crate) fn exclusive_role(&self, node: NodeIndex, ns: u64) -> Option<Role<'a>> {
        self.role(node, ns).filter(Role::is_exclusive)
    }

    /// The node that had taken over a role by this time, in a later epoch or else in the same one.
    pub(crate) fn successor(&self, role: Role<'_>, ns: u64) -> Option<Role<'a>> {
        let is_rival = |other: &Role<'_>| {
            let is_later = other.epoch > role.epoch
                || other.epoch == role.epoch && role.epoch > 0 && other.since_ns > role.since_ns;
            other.node != role.node
                && other.name == role.name
                && is_later
                && self.part_of(other.node) == self.part_of(role.node)
        };
        self.takeovers(0..=ns).find(is_rival)
    }

    pub(crate) fn has_takeover_after(&self, ns: u64) -> bool {
        self.takeovers(ns.max(1)..=u64::MAX).next().is_some()
    }

    /// The failpoint of a design at which a node stopped at this time.
    pub(crate) fn failpoint(&self, node: NodeIndex, ns: u64) -> Option<&'a SmolStr> {
        let (.., name) =
            self.trace.failpoints.iter().find(|(at_ns, at, _)| (*at_ns, *at) == (ns, node))?;
        Some(name)
    }

    /// The fact by which a node took a role.
    pub(crate) fn role_record(&self, role: Role<'_>) -> FactRecord {
        let fact = Fact::Role { role: role.name.clone(), epoch: role.epoch };
        FactRecord { ns: role.since_ns, node: role.node, fact }
    }

    pub(crate) fn is_clock_fault(&self, index: usize) -> bool {
        FaultProfile::of_kind(&self.run.faults[index].kind).clock.is_some()
    }

    /// Whether a fault changed the clock of a node at this time.
    pub(crate) fn has_wrong_clock(&self, node: NodeIndex, ns: u64) -> bool {
        let name = &self.run.nodes[usize::from(node)];
        self.run.faults.iter().enumerate().any(|(index, fault)| {
            self.is_clock_fault(index) && fault.nodes.contains(name) && step::is_active(fault, ns)
        })
    }

    /// The exclusive roles that nodes took within a time.
    pub(crate) fn takeovers(
        &self,
        time: RangeInclusive<u64>,
    ) -> impl DoubleEndedIterator<Item = Role<'a>> {
        let taken = self.role_changes.iter().filter_map(|record| Role::from_fact(record));
        taken.filter(move |role| role.is_exclusive() && time.contains(&role.since_ns))
    }
}

/// The operations of an anomaly.
pub(crate) fn named<'a>(
    run: &'a Run,
    anomaly: &Anomaly,
) -> impl Iterator<Item = &'a Operation> + Clone {
    anomaly.operations.iter().filter_map(|id| run.history.operation(*id))
}

/// When an anomaly became visible.
pub(crate) fn time_of(run: &Run, anomaly: &Anomaly) -> u64 {
    let completed = named(run, anomaly).map(|one| one.complete.ns).max();
    anomaly.at_ns.or(completed).unwrap_or(u64::MAX).min(run.phases.end_ns)
}
