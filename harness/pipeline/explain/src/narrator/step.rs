//! The steps of a run, and the words for each of them.

use std::collections::BTreeSet;

use wrack_history::event::{Event, LogLine};
use wrack_history::fault::ResolvedFault;
use wrack_history::picture::{self, Meaning, StepKind};
use wrack_history::sort::OrderBy;
use wrack_history::trace::{self, EventContent};
use wrack_history::{Fact, FactRecord, Moment, NodeIndex, Operation, TraceEvent, TraceKind};
use wrack_plain_text::fact::{clause, epoch_noun, is_change};
use wrack_plain_text::fault::detail;
use wrack_plain_text::operation::{full_invocation, invocation, result_in};
use wrack_plain_text::order::{self, Entry};
use wrack_plain_text::{log, members};

use super::{Role, Timeline};

/// Something that happened in a run.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    pub ns: u64,
    pub what: What<'a>,
}

#[derive(Clone, Copy)]
pub(super) enum What<'a> {
    /// A fault begins or ends. Faults are numbered from 1.
    Fault {
        number: u32,
        fault: &'a ResolvedFault,
        begins: bool,
    },
    Invoked(&'a Operation),
    /// A request reaches a node after its operation has ended.
    Late {
        operation: &'a Operation,
        node: NodeIndex,
        is_again: bool,
    },
    /// Wrack observes something of a real program.
    Observed(&'a Event),
    Fact(&'a FactRecord),
    /// A node sends an operation to another node.
    Sent {
        event: &'a TraceEvent,
        kind: &'a str,
        operation: &'a Operation,
    },
    Logged(&'a LogLine),
    Completed(&'a Operation),
    /// An event of the trace, with its content.
    Traced(&'a TraceEvent, &'a EventContent),
}

impl<'a> Timeline<'a> {
    /// The wanted steps in order of time; at one time, in the order of [`What`]. `is_wanted` gets the steps of each kind in
    /// the order of the record.
    pub(super) fn steps(&self, is_wanted: impl FnMut(&Step<'a>) -> bool) -> Vec<Step<'a>> {
        let (run, trace) = (self.run, self.trace);
        let step = |ns, what| Step { ns, what };
        let faults = (1..).zip(&run.faults).flat_map(|(number, fault)| {
            let at =
                |ns: Option<u64>, begins| Some(step(ns?, What::Fault { number, fault, begins }));
            at(fault.injected_ns, true).into_iter().chain(at(fault.healed_ns, false))
        });
        let operations = run.history.operations.iter();
        let invoked = operations.clone().map(|one| step(one.invoke.ns, What::Invoked(one)));
        let completed = operations.filter(|one| one.complete != Moment::NEVER);
        let completed = completed.map(|one| step(one.complete.ns, What::Completed(one)));
        let observed = run.events.iter().filter(|one| members::predicate(one).is_some());
        let of_nodes = order::merge(self.facts, observed).into_iter().map(|entry| match entry {
            Entry::Fact(one) => step(one.ns, What::Fact(one)),
            Entry::Event(one) => step(one.ns, What::Observed(one)),
        });
        let logged = run.picture.logs.iter().map(|line| step(line.ns, What::Logged(line)));
        let traced = trace.with_contents();
        let traced = traced.map(|(event, content)| step(event.ns, What::Traced(event, content)));
        let all = faults.chain(invoked).chain(self.late()).chain(of_nodes).chain(self.sent());
        let mut steps =
            Vec::from_iter(all.chain(logged).chain(completed).chain(traced).filter(is_wanted));
        steps.order_by(|step| step.ns);
        steps
    }

    /// The operations that the message of an event carries.
    pub(super) fn carried(
        &self,
        event: &TraceEvent,
    ) -> impl Iterator<Item = &'a Operation> + use<'a> {
        let (history, message) = (&self.run.history, self.trace.message(event));
        message.into_iter().flat_map(|one| &one.operations).filter_map(|id| history.operation(*id))
    }

    fn late(&self) -> impl Iterator<Item = Step<'a>> {
        let mut arrived = BTreeSet::new();
        let is_request =
            |one: &&TraceEvent| one.kind == TraceKind::Deliver && !self.is_server(one.peer);
        self.trace.events.iter().filter(is_request).filter_map(move |event| {
            let operation = self.carried(event).next()?;
            let what =
                What::Late { operation, node: event.node, is_again: !arrived.insert(operation.id) };
            (event.ns > operation.complete.ns).then_some(Step { ns: event.ns, what })
        })
    }

    fn sent(&self) -> impl Iterator<Item = Step<'a>> {
        let is_inner = |one: &&TraceEvent| {
            one.kind == TraceKind::Send && self.is_server(one.node) && self.is_server(one.peer)
        };
        self.trace.events.iter().filter(is_inner).flat_map(|event| {
            let kind = self.trace.message(event).map_or("", |message| &message.kind);
            let step =
                move |operation| Step { ns: event.ns, what: What::Sent { event, kind, operation } };
            self.carried(event).map(step)
        })
    }

    /// A step as a clause, and as a report stores it.
    pub(super) fn tell(&self, step: Step<'a>) -> picture::Step {
        let (kind, text) = self.words(step.what);
        picture::Step { ns: step.ns, kind, text, meaning: Some(self.meaning(step.what)) }
    }

    fn words(&self, what: What<'a>) -> (StepKind, String) {
        let request = |operation| full_invocation(operation, self.run);
        match what {
            What::Fault { number, fault, begins } => {
                let verb = if begins { "begins" } else { "ends" };
                (StepKind::Fault, format!("F{number} {} {verb}: {}", fault.kind, detail(fault)))
            }
            What::Invoked(operation) => {
                (StepKind::Client, format!("{}: invoked", request(operation)))
            }
            What::Late { operation, node, is_again } => {
                let (node, how) = (self.name(node), if is_again { "again" } else { "late" });
                (StepKind::Client, format!("{} reaches {node} {how}", request(operation)))
            }
            What::Observed(event) => {
                let predicate = members::predicate(event).unwrap_or_default();
                (StepKind::Node, format!("{} {predicate}", self.name(event.node)))
            }
            What::Fact(record) if is_change(&record.fact) => {
                (StepKind::Node, clause(record, self.run))
            }
            What::Fact(record) => (StepKind::Effect, clause(record, self.run)),
            What::Sent { event, kind, operation } => {
                let [from, to] = [event.node, event.peer].map(|node| self.name(node));
                let operation = invocation(operation, self.run);
                (StepKind::Effect, format!("{from} sends {kind} to {to} ({operation})"))
            }
            What::Logged(line) => (
                StepKind::Node,
                format!("{} logs: {}", self.name(line.node), log::line(&line.entry)),
            ),
            What::Completed(operation) => {
                let by =
                    self.responder(operation).map(|by| self.answered_by(by)).unwrap_or_default();
                (
                    StepKind::Client,
                    format!("{}: {}{by}", request(operation), result_in(operation, self.run)),
                )
            }
            What::Traced(event, content) => {
                let text = trace::line(event, content, &self.run.nodes);
                let kind = format!("{:?}", event.kind).to_lowercase();
                (StepKind::Effect, format!("  {kind}: {text}"))
            }
        }
    }

    fn meaning(&self, what: What<'a>) -> Meaning {
        match what {
            What::Completed(operation) if let Some(by) = self.responder(operation) => {
                let fault = by.fault.map(|(number, _)| number);
                Meaning::Response { outdated: by.successor.is_some(), fault }
            }
            What::Sent { event, kind, operation } => Meaning::Message {
                from: self.name(event.node),
                message: format!("{kind} to {}", self.name(event.peer)),
                operation: invocation(operation, self.run),
            },
            What::Fact(FactRecord {
                node, fact: Fact::CacheRead { operation, hit: true }, ..
            }) => {
                let operation = self.run.history.operation(*operation);
                let operation = operation.map(|one| invocation(one, self.run)).unwrap_or_default();
                Meaning::CacheHit { node: self.name(*node), operation }
            }
            _ => Meaning::Nothing,
        }
    }

    pub(crate) fn responder(&self, operation: &Operation) -> Option<Responder<'a>> {
        let (ns, client) = (
            operation.complete.ns,
            self.servers() + operation.client(self.run.clients) as NodeIndex,
        );
        let then = self.events(ns..=ns).iter().rev().filter(|event| event.node == client);
        let mut earlier = then.skip_while(|event| event.kind != TraceKind::Complete);
        let traced = earlier.find(|event| event.kind == TraceKind::Deliver).map(|event| event.peer);
        let node = traced.or(self.observed_responders.get(&operation.id).copied())?;
        // A node that is only observed is asked for its role now and then, so its last one may be outdated.
        let role = traced.and_then(|_| self.role(node, ns));
        let successor = role.filter(Role::is_exclusive).and_then(|own| {
            let roles = (0..self.servers()).filter_map(|other| self.role(other, ns));
            let later = roles.filter(|other| other.name == own.name && other.epoch > own.epoch);
            later.max_by_key(|other| other.epoch)
        });
        let name = &self.run.nodes[usize::from(node)];
        let affects = |fault: &ResolvedFault| {
            fault.effect > 0 && is_active(fault, ns) && fault.nodes.contains(name)
        };
        let fault = (1..).zip(&self.run.faults).find(|(_, fault)| affects(fault));
        Some(Responder { node, role, successor, fault })
    }

    fn answered_by(&self, Responder { node, role, successor, fault }: Responder<'_>) -> String {
        let noun = epoch_noun(self.run);
        let parts = [
            Some(format!(", answered by {}", self.name(node))),
            role.map(|role| format!(", {} in {noun} {}", role.name, role.epoch)),
            successor.map(|one| {
                format!(" while {} already had {noun} {}", self.name(one.node), one.epoch)
            }),
            fault.map(|(number, fault)| format!(", during F{number} {}", fault.kind)),
        ];
        parts.into_iter().flatten().collect()
    }
}

/// The node that answered a client, as it was at that time.
pub(crate) struct Responder<'a> {
    pub node: NodeIndex,
    role: Option<Role<'a>>,
    /// The same exclusive role of another node, in a later epoch.
    successor: Option<Role<'a>>,
    /// A fault that affected it, with its number.
    fault: Option<(u32, &'a ResolvedFault)>,
}

pub(super) fn is_active(fault: &ResolvedFault, ns: u64) -> bool {
    fault.injected_ns.is_some_and(|from_ns| from_ns <= ns)
        && fault.healed_ns.is_none_or(|to_ns| ns <= to_ns)
}
