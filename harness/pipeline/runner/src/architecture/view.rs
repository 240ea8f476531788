//! A run as one promise sees it.
//!
//! ```text
//! history                     view of `bounded-staleness` of `product`, which returns `db`
//! order(k1, 7)    ok          write(k1, 7)  ok
//! search(k1)      ok [7]
//! product(k1)     ok 7        read(k1)      ok 7
//! ```

use std::collections::BTreeSet;
use std::ops::Range;

use wrack_architecture::store::shift_nodes;
use wrack_architecture::{Architecture, DataId, Part, PartId, PublicEndpoint, Shape, Store, Table};
use wrack_checkers::extent::{self, Violated};
use wrack_checkers::{Derived, Evidence, Names};
use wrack_guarantees::Code;
use wrack_history::action::own_role;
use wrack_history::catalogue::defaults;
use wrack_history::extent::Extent;
use wrack_history::fact::{ChangeKind, Changed, Reported};
use wrack_history::{
    Fact, FactRecord, History, Judgement, Operation, Outcome, Settings, SmolStr, Value,
};
use wrack_scenario::Scenario;

use super::clients::final_readers;
use super::outcomes::{self, has_succeeded};
use super::promises::judge_view;
use crate::judge::STATES_MAX;
use crate::record::Observed;

/// A guarantee about one table or part, and the endpoints that promise it.
pub struct View<'a> {
    pub code: &'static str,
    /// Its bounds, including defaults.
    pub settings: Settings,
    /// The data that the endpoints read or change, and the data that it is compared with.
    pub data: DataId,
    pub related: &'a [DataId],
    /// The service whose lease the promise is about.
    pub(super) leased: Option<PartId>,
    /// The endpoints. A promise about reads has exactly one, and an invariant of a store has none.
    pub endpoints: Vec<&'a PublicEndpoint>,
    pub(super) scenario: &'a Scenario,
    pub(super) architecture: &'a Architecture,
}

/// The promises and invariants that the load of a scenario tests; none if it has no architecture.
pub fn views(scenario: &Scenario) -> Vec<View<'_>> {
    let mut views = all_views(scenario);
    views.retain(|view| view.missing_load().is_none());
    views
}

/// Also has the promises that the load does not test.
pub(super) fn all_views(scenario: &Scenario) -> Vec<View<'_>> {
    let Some(architecture) = scenario.architecture.as_deref() else { return Vec::new() };
    let view = |code, data, stated: &Settings| {
        let guarantee = wrack_checkers::by_code(code).expect("promises are built-in guarantees");
        let mut settings = defaults(guarantee.info.parameters);
        settings.0.extend(stated.0.clone());
        View {
            code,
            settings,
            data,
            related: &[],
            leased: None,
            endpoints: Vec::new(),
            scenario,
            architecture,
        }
    };
    let mut views: Vec<View<'_>> = Vec::new();
    for endpoint in &architecture.endpoints {
        for promise in &endpoint.promises {
            let own = View {
                related: &promise.related,
                ..view(promise.code, promise.data, &promise.settings)
            };
            // Writes to one table are judged together, because one can replace another.
            let is_same = |view: &&mut View<'_>| {
                (view.code, view.data, view.related, &view.settings)
                    == (own.code, own.data, own.related, &own.settings)
            };
            let is_joined = !endpoint.only_reads() && is_called(scenario, endpoint);
            match views
                .iter_mut()
                .filter(|view| is_joined && view.missing_load().is_none())
                .find(is_same)
            {
                Some(view) => view.endpoints.push(endpoint),
                None => views.push(View { endpoints: vec![endpoint], ..own }),
            }
        }
    }
    for (part, id) in architecture.parts.iter().zip((0..).map(PartId)) {
        let is_written = |endpoint: &PublicEndpoint| {
            is_called(scenario, endpoint) && endpoint.changes.iter().any(|one| one.data.part == id)
        };
        // Replicas without updates have nothing to agree on.
        let is_tested =
            |code: &&str| *code != Code::Sec || architecture.endpoints.iter().any(is_written);
        let invariants = part.store().into_iter().flat_map(Store::invariants).filter(is_tested);
        views.extend(invariants.map(|code| view(code, id.into(), &Settings::default())));
    }
    views.extend(architecture.lease_promises.iter().map(|promise| View {
        leased: Some(promise.service),
        ..view("SPLIT", promise.data, &Settings::default())
    }));
    views
}

fn is_called(scenario: &Scenario, endpoint: &PublicEndpoint) -> bool {
    scenario.workload.mix.iter().any(|(name, weight)| *name == endpoint.name && *weight > 0)
}

impl<'a> View<'a> {
    /// The view of a guarantee with its default bounds, as if these endpoints promised it.
    pub(super) fn without_promise(
        scenario: &'a Scenario,
        code: &'static str,
        data: DataId,
        endpoints: Vec<&'a PublicEndpoint>,
    ) -> Option<Self> {
        let architecture = scenario.architecture.as_deref()?;
        let settings = defaults(wrack_checkers::by_code(code)?.info.parameters);
        Some(Self {
            code,
            settings,
            data,
            related: &[],
            leased: None,
            endpoints,
            scenario,
            architecture,
        })
    }

    /// The part that the promise is about.
    pub fn subject(&self) -> &'a Part {
        self.architecture.part(self.data.part)
    }

    /// The name of its table or part.
    pub(super) fn data_name(&self) -> SmolStr {
        self.architecture.data_name(self.data)
    }

    fn table(&self) -> &'a Table {
        self.architecture.table(self.data)
    }

    /// Whether it is an invariant of a store's design, which concerns all tables.
    pub fn is_invariant(&self) -> bool {
        self.endpoints.is_empty() && self.leased.is_none()
    }

    /// Whether the promise is judged on the changes that requests have left behind, and not by a checker of histories.
    pub fn is_about_outcome(&self) -> bool {
        match Code::of(self.code) {
            Code::Drift | Code::Lupd | Code::Orph | Code::Over | Code::Saga => true,
            Code::Lost => self.table().shape == Shape::Counter,
            _ => self.leased.is_some(),
        }
    }

    /// Whether the promise is about the values that an endpoint returns.
    pub fn is_about_reads(&self) -> bool {
        self.endpoints.first().is_some_and(|endpoint| endpoint.only_reads())
    }

    /// Whether the promise is about the state after all work is done.
    pub(super) fn needs_the_end(&self) -> bool {
        matches!(
            Code::of(self.code),
            Code::Conv | Code::Drift | Code::Lost | Code::Miss | Code::Orph | Code::Saga
        )
    }

    /// Whether a violation is certain even if work is still pending. No backlog brings back a write that a failover has lost.
    pub(super) fn is_broken_for_good(&self) -> bool {
        let has_failovers = self.subject().store().is_some_and(Store::can_undo_effects);
        self.code == Code::Lost
            && has_failovers
            && !self.is_behind_queue()
            && !self.is_about_outcome()
    }

    pub(super) fn has_final_reads(&self) -> bool {
        matches!(Code::of(self.code), Code::Conv | Code::Lost) && !self.is_about_outcome()
    }

    /// What the mix lacks to test the promise, if anything.
    pub(super) fn missing_load(&self) -> Option<String> {
        let first = self.endpoints.first()?;
        if !is_called(self.scenario, first) {
            return Some(format!("the mix has no requests to `{}`", first.name));
        }
        let mut writers =
            self.architecture.endpoints.iter().filter(|one| one.change_of(self.data).is_some());
        let is_written = writers.any(|writer| is_called(self.scenario, writer));
        (!is_written).then(|| format!("no request of the mix writes `{}`", self.data_name()))
    }

    /// An endpoint that writes what the promise reads, and that the mix does not mention.
    pub(super) fn forgotten_writer(&self) -> Option<&'a PublicEndpoint> {
        if !self.is_about_reads() {
            return None;
        }
        self.architecture.endpoints.iter().find(|endpoint| {
            endpoint.change_of(self.data).is_some()
                && !is_called(self.scenario, endpoint)
                && self.scenario.is_default(&format!("workload.mix.{}", endpoint.name))
        })
    }

    /// Calls a checker with the operations and facts that concern the promise.
    pub fn examine<T>(&self, observed: &Observed<'_>, check: impl FnOnce(&Evidence<'_>) -> T) -> T {
        let readers = self.readers(observed);
        let history = self.history(observed, &readers);
        let has_facts = !self.is_about_reads() && !self.is_only_read_in_the_end();
        let facts = if has_facts { self.facts(observed.facts, &history) } else { Vec::new() };
        let initial = self.architecture.shown(self.data, &Value::Nil);
        check(&Evidence {
            facts: &facts,
            nodes: self.names(observed),
            phases: observed.phases,
            states_max: STATES_MAX,
            derived: Derived::with_final_sessions(readers)
                .with_clients(observed.clients)
                .with_names(Names::of_run(observed.names, observed.clients))
                .of_black_box(!has_facts)
                .with_store(observed.facts, self.subject().nodes.clone()),
            initial: &initial,
            ..Evidence::of_history(&history, self.table().shape.name())
        })
    }

    /// Counts the violations of this promise alone; `None` if it has none.
    pub fn extent(&self, observed: &Observed<'_>, violated: Violated<'_>) -> Option<Extent> {
        let of_census = |judgement: &Judgement| {
            let violations = &judgement.census.violations;
            let located = Violated { judgement, ..violated }.locate(violations);
            (!violations.is_empty()).then_some(Extent { is_complete: true, ..located })
        };
        if self.is_about_outcome() {
            return of_census(&outcomes::judge(self, observed));
        }
        self.examine(observed, |evidence| {
            let judgement = &judge_view(self, observed, evidence);
            let violated = Violated { judgement, ..violated };
            (!judgement.anomalies.is_empty())
                .then(|| extent::count_each(violated, evidence, &self.settings))
        })
        .into_iter()
        .chain(of_census(&outcomes::extend(self, observed, Judgement::new(self.code))))
        .reduce(Extent::sum)
    }

    /// The names of the members, from the part's first node on, which is how its facts number them.
    pub(super) fn names<'o>(&self, observed: &Observed<'o>) -> &'o [SmolStr] {
        &observed.names[self.subject().nodes.start.into()..]
    }

    /// A write behind a queue is acknowledged before the store sees it, so the store's own records say nothing about its loss.
    fn is_only_read_in_the_end(&self) -> bool {
        self.has_final_reads() && self.is_behind_queue()
    }

    fn is_behind_queue(&self) -> bool {
        let mut changes =
            self.endpoints.iter().filter_map(|endpoint| endpoint.change_of(self.data));
        changes.any(|change| change.is_async)
    }

    /// The sessions of the final readers that the promise needs.
    fn readers(&self, observed: &Observed<'_>) -> Range<u32> {
        if !self.has_final_reads() {
            return 0..0;
        }
        let readers = final_readers(self.scenario);
        let before = readers.iter().take_while(|(data, _)| *data != self.data).count() as u32;
        let count = readers.iter().filter(|(data, _)| *data == self.data).count() as u32;
        let first = observed.final_sessions().start + before;
        first..first + count
    }

    fn history(&self, observed: &Observed<'_>, readers: &Range<u32>) -> History {
        let all_readers = observed.final_sessions();
        let translate = |operation: &Operation| {
            if all_readers.contains(&operation.session) {
                return readers.contains(&operation.session).then(|| self.as_final_read(operation));
            }
            let endpoint = self.architecture.endpoint(&operation.function)?;
            if endpoint.only_reads() {
                self.as_read(operation, endpoint)
            } else {
                self.as_write(operation, endpoint)
            }
        };
        History {
            operations: observed.history.operations.iter().filter_map(translate).collect(),
            nemesis: observed.history.nemesis.clone(),
        }
    }

    fn is_promised_by(&self, endpoint: &PublicEndpoint) -> bool {
        self.endpoints.iter().any(|one| one.name == endpoint.name)
    }

    /// Whether an operation is a request to an endpoint that makes the promise.
    pub(super) fn is_promised_for(&self, operation: &Operation) -> bool {
        self.endpoints.iter().any(|one| one.name == operation.function)
    }

    /// A final read goes straight to the store, and sees the row as the store holds it.
    fn as_final_read(&self, read: &Operation) -> Operation {
        let key = self.table().request_key(&read.key).unwrap_or(&read.key).into();
        let result = if read.is_ok() {
            self.architecture.shown(self.data, &read.result)
        } else {
            Value::Nil
        };
        Operation { key, result, ..read.clone() }
    }

    fn as_read(&self, operation: &Operation, endpoint: &PublicEndpoint) -> Option<Operation> {
        // A text says that there is no value, or that the request was declined.
        let has_value = operation.is_ok() && !matches!(&operation.result, Value::Text(_));
        (has_value && self.is_promised_by(endpoint))
            .then(|| Operation { function: SmolStr::new_static("read"), ..operation.clone() })
    }

    /// A success counts as an acknowledgement only if it says that this part was changed, and if the promise relies on it.
    fn as_write(&self, operation: &Operation, endpoint: &PublicEndpoint) -> Option<Operation> {
        let change = endpoint.change_of(self.data)?;
        let is_promised = self.is_promised_by(endpoint);
        if !is_promised && matches!(Code::of(self.code), Code::Dup | Code::Miss | Code::Orph) {
            return None;
        }
        let is_relied_on =
            change.is_certain && has_succeeded(operation) && (is_promised || self.is_about_reads());
        let is_open = operation.is_ok()
            && !is_relied_on
            && !matches!(Code::of(self.code), Code::Dup | Code::Orph);
        let mut write = Operation {
            function: self.table().shape.write_function().into(),
            argument: match self.table().shape {
                Shape::Counter if matches!(Code::of(self.code), Code::Dup | Code::Miss) => {
                    operation.argument.clone()
                }
                Shape::Counter => change.amount.into(),
                Shape::Register | Shape::Set => operation.argument.clone(),
            },
            outcome: if is_open { Outcome::Info } else { operation.outcome },
            result: Value::Nil,
            ..operation.clone()
        };
        write.details_mut().endpoint = Some(operation.function.clone());
        Some(write)
    }

    /// The facts of the part, with its nodes numbered from 0, as far as they concern this history.
    fn facts(&self, all: &[FactRecord], history: &History) -> Vec<FactRecord> {
        let ids = |operations: &mut dyn Iterator<Item = &Operation>| {
            BTreeSet::from_iter(operations.map(|one| one.id))
        };
        let known = ids(&mut history.operations.iter());
        let acknowledged = ids(&mut history.operations.iter().filter(|one| one.is_ok()));
        let is_kept = |record: &FactRecord| match &record.fact {
            Fact::Effect { operation, .. } => known.contains(operation),
            // What counts is the answer that the user got, not the one that a service got from the store.
            Fact::Acknowledged { operation } => acknowledged.contains(operation),
            _ => true,
        };
        let is_dead_letter =
            |record: &FactRecord| matches!(record.fact, Fact::Reported(Reported::DeadLettered(_)));
        let translate = |record: &FactRecord| match inside(self.subject(), record) {
            None if self.code == Code::Miss && is_dead_letter(record) => {
                let node = record.node.wrapping_sub(self.subject().nodes.start);
                Some(FactRecord { node, ..record.clone() })
            }
            inside => inside.and_then(|record| self.of_table(record)).filter(is_kept),
        };
        all.iter().filter_map(translate).collect()
    }

    /// A fact with the key that requests use; `None` if it is about another table.
    fn of_table(&self, mut record: FactRecord) -> Option<FactRecord> {
        match &mut record.fact {
            _ if self.is_invariant() => {}
            Fact::Effect { key, .. } | Fact::Delivered { key, .. }
                if self.table().name.is_some() =>
            {
                *key = self.table().request_key(key)?.into();
            }
            // A projection has dealt with a write that it has dropped for a newer one.
            Fact::Changed(change) => {
                let is_dealt_with =
                    self.code == Code::Miss && change.kind == ChangeKind::Superseded;
                let Changed { operation, key, value, position, data, .. } = Changed::clone(change);
                let is_kept = is_dealt_with && data == self.data_name();
                record.fact =
                    is_kept.then_some(Fact::Effect { operation, key, value, position })?;
            }
            _ => {}
        }
        Some(record)
    }
}

/// A fact as the design of this part recorded it; `None` if another part did.
pub(super) fn inside(part: &Part, record: &FactRecord) -> Option<FactRecord> {
    if !part.nodes.contains(&record.node) {
        return None;
    }
    let mut record = FactRecord { node: record.node - part.nodes.start, ..record.clone() };
    shift_nodes(&mut record.fact, part.nodes.start.wrapping_neg());
    if let Fact::Role { role, .. } = &mut record.fact {
        *role = own_role(role).into();
    }
    Some(record)
}

/// Turns a fact from [`inside`] a part back into the fact of the run.
pub(super) fn outside(architecture: &Architecture, part: &Part, record: &mut FactRecord) {
    let start = part.nodes.start;
    record.node = record.node.wrapping_add(start);
    shift_nodes(&mut record.fact, start);
    if let Fact::Role { role, .. } = &mut record.fact {
        *role = architecture.role_name(part, role);
    }
}
