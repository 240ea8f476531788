//! What a checker is given, and what several checkers derive from it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::{OwnModel, Specification};
use wrack_history::event::Event;
use wrack_history::run::Phases;
use wrack_history::{Fact, FactRecord, History, Moment, NodeIndex, Operation, SmolStr, Value};

use crate::Names;
use crate::support::applied::AppliedOrder;
use crate::support::effects;

/// The input of a checker.
#[derive(Clone, Debug)]
pub struct Evidence<'a> {
    /// The operations that clients observed.
    pub history: &'a History,
    /// The facts that nodes recorded, in order. Facts that only [`Invariant`](crate::Invariant)s read (`appended`,
    /// `committed`, `applied`) may be omitted.
    pub facts: &'a [FactRecord],
    /// Names of nodes, then of clients, by index; empty for a history recorded elsewhere.
    pub nodes: &'a [SmolStr],
    /// The ends of the phases. A history recorded elsewhere has an end and, if it contains one, a
    /// last heal; its quiet phase ends at 0.
    pub phases: Phases,
    /// The name of the sequential model that the operations follow.
    pub model: &'a str,
    /// Models in addition to those of Wrack.
    pub own_models: &'a [OwnModel],
    /// The initial value of each key; `Nil` selects the default of the model.
    pub initial: &'a Value,
    /// The bound of each search, in configurations per key.
    pub states_max: u64,
    /// Whether the order is real time. Otherwise only that within each session counts.
    pub real_time: bool,
    /// Data derived from the history and the facts, shared by the checkers.
    pub derived: Derived<'a>,
}

/// Data that several checkers need; the first one computes it.
#[derive(Clone, Debug, Default)]
pub struct Derived<'a> {
    by_key: Arc<OnceLock<ByKey<'a>>>,
    effects: Arc<OnceLock<Vec<effects::Effect>>>,
    applied: Arc<OnceLock<AppliedOrder>>,
    /// All facts of a run and the nodes of its store, if the verdict must not depend on them.
    store: Option<(&'a [FactRecord], Range<NodeIndex>)>,
    /// The sessions whose reads are final; `None` if the checkers must infer them.
    pub(crate) final_sessions: Option<Range<u32>>,
    /// The number of clients, for [`Operation::client`].
    pub(crate) clients: u32,
    /// What explanations call the clients.
    names: Names<'a>,
    /// Whether the nodes are programs that record no effects.
    pub(crate) is_black_box: bool,
    /// What Wrack observed of these programs.
    pub(crate) events: &'a [Event],
    /// The history as it was recorded, if this one has the times of other clocks.
    recorded: Option<&'a History>,
}

impl<'a> Derived<'a> {
    /// For a run in which these sessions made the final reads, and no others.
    pub fn with_final_sessions(sessions: Range<u32>) -> Self {
        Self { final_sessions: Some(sessions), ..Self::default() }
    }

    pub fn with_clients(self, clients: u32) -> Self {
        Self { clients, ..self }
    }

    /// The same, with names for the clients.
    pub fn with_names(self, names: Names<'a>) -> Self {
        Self { names, ..self }
    }

    /// The same, and says whether the nodes are programs that record no effects.
    pub fn of_black_box(self, is_black_box: bool) -> Self {
        Self { is_black_box, ..self }
    }

    /// The same, with what Wrack observed of these programs.
    pub fn with_events(self, events: &'a [Event]) -> Self {
        Self { events, ..self }
    }

    /// The same, with the facts of a run and the nodes of the store that has the data. They decide no verdict, but show
    /// which of two conflicting operations is the wrong one.
    pub fn with_store(self, facts: &'a [FactRecord], nodes: Range<NodeIndex>) -> Self {
        Self { store: Some((facts, nodes)), ..self }
    }
}

pub(crate) type ByKey<'a> = BTreeMap<&'a SmolStr, Vec<&'a Operation>>;

/// The default bound of a search in configurations per key; sufficient for every workload of Wrack.
pub const STATES_MAX: u64 = 5_000_000;

impl<'a> Evidence<'a> {
    /// The evidence of a history that was recorded elsewhere: operations without facts.
    pub fn of_history(history: &'a History, model: &'a str) -> Self {
        Self {
            history,
            facts: &[],
            nodes: &[],
            phases: recorded_phases(history),
            model,
            own_models: &[],
            initial: &Value::Nil,
            states_max: STATES_MAX,
            real_time: true,
            derived: Derived::default(),
        }
    }

    /// The same evidence with another history.
    pub(crate) fn with_history<'h>(&'h self, history: &'h History) -> Evidence<'h> {
        let derived = Derived::default()
            .of_black_box(self.derived.is_black_box)
            .with_events(self.derived.events)
            .with_names(self.names());
        let Self {
            facts, nodes, phases, model, own_models, initial, states_max, real_time, ..
        } = *self;
        Evidence {
            history,
            facts,
            nodes,
            phases,
            model,
            own_models,
            initial,
            states_max,
            real_time,
            derived,
        }
    }

    /// The same evidence with the times of other clocks. The recorded times still decide which
    /// reads are the last ones: otherwise a greater error of clocks could judge other reads.
    pub(crate) fn with_times<'h>(&'h self, history: &'h History) -> Evidence<'h> {
        let mut evidence = self.with_history(history);
        evidence.derived.recorded = Some(self.history);
        evidence
    }

    /// The evidence with the recorded times; `None` if this one has them.
    pub(crate) fn as_recorded(&self) -> Option<Evidence<'_>> {
        self.derived.recorded.map(|history| self.with_history(history))
    }

    /// What explanations call the clients.
    pub(crate) fn names(&self) -> Names<'a> {
        self.derived.names
    }

    /// Whether only clients observed the system.
    pub(crate) fn is_black_box(&self) -> bool {
        self.derived.is_black_box || self.nodes.is_empty() && self.facts.is_empty()
    }

    pub(crate) fn by_key(&self) -> &ByKey<'a> {
        self.derived.by_key.get_or_init(|| operations_by_key(&self.history.operations))
    }

    pub(crate) fn effects(&self) -> &[effects::Effect] {
        self.derived.effects.get_or_init(|| effects::effects(self.facts))
    }

    /// The order in which the nodes applied changes. Only explanations need it.
    pub(crate) fn applied(&self) -> &AppliedOrder {
        self.derived.applied.get_or_init(|| {
            let Some((facts, nodes)) = &self.derived.store else {
                return AppliedOrder::of(self.effects());
            };
            let is_effect = |record: &&FactRecord| {
                nodes.contains(&record.node) && matches!(record.fact, Fact::Effect { .. })
            };
            let facts = Vec::from_iter(facts.iter().filter(is_effect).cloned());
            AppliedOrder::of(&effects::effects(&facts))
        })
    }

    pub(crate) fn lasting_effects(&self) -> impl Iterator<Item = &effects::Effect> {
        self.effects().iter().filter(|effect| !effect.undone)
    }

    /// Whether the objects are sets, whose elements are judged one by one.
    pub(crate) fn is_set(&self) -> bool {
        matches!(self.model, "set" | "g-set")
    }

    pub(crate) fn specification(&self) -> Specification<'a> {
        Specification { model: self.model, initial: self.initial, own: self.own_models }
    }
}

/// The phases of a recorded history: the last heal, if no fault remains active, and the end.
fn recorded_phases(history: &History) -> Phases {
    let mut active = BTreeSet::new();
    let mut heal_ns = 0;
    for event in &history.nemesis {
        let fault = (event.fault, event.occurrence);
        match event.injected {
            true => _ = active.insert(fault),
            false if active.remove(&fault) => heal_ns = event.at.ns,
            false => (),
        }
    }
    let moments = history.operations.iter().flat_map(|one| [one.invoke, one.complete]);
    let moments = moments.chain(history.nemesis.iter().map(|event| event.at));
    let end = moments.filter(|moment| *moment != Moment::NEVER).map(|moment| moment.ns).max();
    let heal_ns = if active.is_empty() { heal_ns } else { 0 };
    Phases { heal_ns, quiet_end_ns: 0, end_ns: end.unwrap_or(0) }
}

pub(crate) fn operations_by_key(operations: &[Operation]) -> ByKey<'_> {
    let mut places = FxHashMap::<&SmolStr, usize>::default();
    let mut keys: Vec<(&SmolStr, Vec<&Operation>)> = Vec::new();
    let mut place = 0;
    for operation in operations {
        if keys.get(place).is_none_or(|(key, _)| **key != operation.key) {
            place = *places.entry(&operation.key).or_insert(keys.len());
            if place == keys.len() {
                keys.push((&operation.key, Vec::new()));
            }
        }
        keys[place].1.push(operation);
    }
    keys.into_iter().collect()
}
