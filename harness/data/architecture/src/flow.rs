//! Follows the calls of each endpoint through the architecture, to find out which data the endpoint reads and changes.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Action, Call, Condition, DataId, Part, PartId, PartKind, Service, Shape, Step, Verb};

/// An endpoint of a service or balancer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EndpointId {
    /// The service.
    pub part: PartId,
    /// The position among its endpoints.
    pub index: usize,
}

/// How one request changes a table, a cache that holds data of its own, a topic or an external dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    pub data: DataId,
    /// What it adds to a counter; 1 for any other change.
    pub amount: i64,
    /// Whether it happens behind a queue or in the background, so that the response does not wait for it.
    pub is_async: bool,
    /// Whether every request is meant to make it. A step with a `share` or a `fallback` is not.
    pub is_certain: bool,
    /// Whether several steps make it, so that one request may rightly make it twice.
    pub is_repeated: bool,
    /// Whether it writes back a row that the request has read, and so can overwrite a write that it has not seen.
    pub is_update: bool,
    /// Whether the writer's clock decides if it takes effect.
    pub is_clocked: bool,
    /// Whether it becomes an update if an earlier step reads the row.
    can_update: bool,
}

/// What a request to an endpoint does, including everything that its callees and their queues do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataFlow {
    /// The data whose values its steps return to it, in order.
    pub reads: Vec<DataId>,
    /// The data that it or its callees read before it is answered.
    seen: BTreeSet<DataId>,
    /// The writes that need an earlier read of their row and have none, each with the id of its step.
    pub unread: Vec<(DataId, u32)>,
    /// The data whose changes it can undo.
    pub reverts: BTreeSet<DataId>,
    /// The endpoints that it reaches, also through queues and tables.
    pub reaches: BTreeSet<EndpointId>,
    /// The stores from whose replicas it reads.
    pub replica_reads: BTreeSet<PartId>,
    /// The data that it changes, in order.
    pub changes: Vec<Change>,
    /// The external dependencies that it calls, with or without effects.
    pub externals: BTreeSet<PartId>,
    /// The number of calls that it causes, without retries.
    pub calls: u64,
    /// The length of its longest chain of calls.
    pub depth: usize,
}

/// Endpoints that call each other in a circle. The last one calls the first one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle(pub Vec<EndpointId>);

/// The data flows of the endpoints of some parts. Each is computed once.
pub struct Flows<'a> {
    parts: &'a [Part],
    known: BTreeMap<EndpointId, DataFlow>,
    /// The endpoints that are being followed, the outermost first.
    path: Vec<EndpointId>,
}

impl<'a> Flows<'a> {
    /// Chains of calls are followed no further than this.
    pub const DEPTH_MAX: usize = 50;

    pub fn new(parts: &'a [Part]) -> Self {
        Self { parts, known: BTreeMap::new(), path: Vec::new() }
    }

    /// The flow of an endpoint. Its depth exceeds [`Self::DEPTH_MAX`] if it is incomplete.
    pub fn of_endpoint(&mut self, id: EndpointId) -> Result<DataFlow, Cycle> {
        if let Some(flow) = self.known.get(&id) {
            return Ok(flow.clone());
        }
        if let Some(start) = self.path.iter().position(|other| *other == id) {
            return Err(Cycle(self.path[start..].to_vec()));
        }
        if self.path.len() > Self::DEPTH_MAX {
            return Ok(DataFlow { depth: self.path.len(), ..DataFlow::default() });
        }
        let service = self.service(id.part);
        self.path.push(id);
        let flow = self.of_steps(service, &service.endpoints[id.index].steps);
        self.path.pop();
        let mut flow = flow?;
        flow.reaches.insert(id);
        self.known.insert(id, flow.clone());
        Ok(flow)
    }

    /// The data whose value an endpoint returns: what the file names, or else what it reads first.
    pub fn returned_by(&mut self, id: EndpointId) -> Result<Option<DataId>, Cycle> {
        let stated = self.service(id.part).endpoints[id.index].returns;
        Ok(stated.or(self.of_endpoint(id)?.reads.first().copied()))
    }

    /// The flow of what a step of a service does, without its copies, its fallback and its undo step.
    pub fn of_action(&mut self, service: &Service, action: &Action) -> Result<DataFlow, Cycle> {
        match action {
            Action::Call(call) => self.of_call(service, call),
            Action::Cached(call, _) => {
                let flow = self.of_call(service, call)?;
                Ok(DataFlow { calls: flow.calls.saturating_add(2), ..flow })
            }
            Action::Sequence(steps) | Action::Transaction(steps, _) => {
                self.of_steps(service, steps)
            }
            Action::Parallel(steps) => {
                let mut flow = DataFlow::default();
                for step in steps {
                    flow.add(self.of_step(service, step)?);
                }
                Ok(flow)
            }
            Action::OneOf(steps) => {
                let ways = steps.iter().map(|step| self.of_taken_step(service, step));
                let ways = ways.collect::<Result<Vec<_>, _>>()?;
                Ok(ways.into_iter().reduce(DataFlow::or).unwrap_or_default())
            }
        }
    }

    /// The flow of a whole step.
    pub fn of_step(&mut self, service: &Service, step: &Step) -> Result<DataFlow, Cycle> {
        let mut flow = self.of_taken_step(service, step)?;
        if step.share_per_million < 1_000_000 {
            flow.changes.iter_mut().for_each(|change| change.is_certain = false);
        }
        if step.is_background {
            flow.changes.iter_mut().for_each(|change| change.is_async = true);
            flow.reads.clear();
        }
        Ok(flow)
    }

    /// The same for the requests that take the step.
    fn of_taken_step(&mut self, service: &Service, step: &Step) -> Result<DataFlow, Cycle> {
        let mut flow = self.of_action(service, &step.action)?;
        flow.calls = flow.calls.saturating_mul(u64::from(step.fan_out) * u64::from(step.repeat));
        if let Action::Call(Call { data, rules, .. }) = &step.action {
            let uses_own_row = rules.is_computed || rules.condition == Some(Condition::Unchanged);
            let needed = data.filter(|_| uses_own_row).into_iter().chain(rules.copy_of);
            flow.unread.extend(needed.map(|data| (data, step.id)));
        }
        if let Some(undo) = &step.undo {
            flow.add(self.of_step(service, undo)?.into_undo());
        }
        if let Some(fallback) = &step.fallback {
            flow.add(self.of_step(service, fallback)?);
            flow.changes.iter_mut().for_each(|change| change.is_certain = false);
        }
        Ok(flow)
    }

    fn of_call(&mut self, service: &Service, call: &Call) -> Result<DataFlow, Cycle> {
        let callees = &service.links[call.link].to;
        let callee = callees[0];
        let data = call.data.unwrap_or(callee.into());
        let mut flow = match (&call.verb, &self.parts[callee.0].kind) {
            (Verb::Endpoint(name), _) => self.of_any_callee(callees, name)?,
            (Verb::Read | Verb::ReadReplica, _) => {
                DataFlow { reads: vec![data], seen: [data].into(), ..DataFlow::default() }
            }
            // A cache in front of a store only holds copies.
            (Verb::Write, PartKind::Cache(_)) if call.data != Some(callee.into()) => {
                DataFlow::default()
            }
            (Verb::Write, PartKind::Store(store)) => {
                let mut flow = self.changing(data, call);
                if let Some(topic) = call.rules.outbox.or(store.outbox) {
                    flow.add(self.of_consumers(topic)?);
                }
                flow.add(self.of_background(store.tables[data.index].pollers.clone())?);
                flow
            }
            (Verb::Publish, _) => {
                let mut flow = self.changing(data, call);
                flow.add(self.of_consumers(data)?);
                flow
            }
            (Verb::Write, _) | (Verb::External, PartKind::External { has_effects: true }) => {
                self.changing(data, call)
            }
            (Verb::Revert, _) => DataFlow { reverts: [data].into(), ..DataFlow::default() },
            (Verb::External | Verb::Invalidate, _) => DataFlow::default(),
        };
        flow.replica_reads.extend((call.verb == Verb::ReadReplica).then_some(callee));
        flow.externals.extend((call.verb == Verb::External).then_some(callee));
        flow.calls = flow.calls.saturating_add(1);
        flow.depth += 1;
        Ok(flow)
    }

    fn changing(&self, data: DataId, Call { verb, rules, .. }: &Call) -> DataFlow {
        let is_register = self.parts[data.part.0].table(data.index).shape == Shape::Register;
        let replaces = *verb == Verb::Write && (is_register || rules.is_computed);
        let change = Change {
            data,
            amount: rules.add.unwrap_or(1),
            is_async: false,
            is_certain: true,
            is_repeated: false,
            is_update: false,
            is_clocked: rules.condition == Some(Condition::LaterClock),
            can_update: replaces && !rules.is_blind,
        };
        DataFlow { changes: vec![change], ..DataFlow::default() }
    }

    fn service(&self, part: PartId) -> &'a Service {
        self.parts[part.0].service().expect("only services and balancers have endpoints")
    }

    fn of_steps(&mut self, service: &Service, steps: &[Step]) -> Result<DataFlow, Cycle> {
        let mut flow = DataFlow::default();
        for step in steps {
            flow.then(self.of_step(service, step)?);
        }
        Ok(flow)
    }

    /// The flow of a request that goes to one of several services, which all have this endpoint.
    pub fn of_any_callee(&mut self, callees: &[PartId], name: &str) -> Result<DataFlow, Cycle> {
        let mut flows = Vec::new();
        for &part in callees {
            let index = self.service(part).endpoint(name).expect("the reader checks the endpoint");
            let id = EndpointId { part, index };
            let reads = Vec::from_iter(self.returned_by(id)?);
            flows.push(DataFlow { reads, ..self.of_endpoint(id)? });
        }
        Ok(flows.into_iter().reduce(DataFlow::or).unwrap_or_default())
    }

    fn of_consumers(&mut self, topic: DataId) -> Result<DataFlow, Cycle> {
        let PartKind::Queue(queue) = &self.parts[topic.part.0].kind else {
            unreachable!("the reader checks that events go to a queue");
        };
        let consumers = queue.consumers.iter().filter(|one| one.topic == topic.index);
        let mut endpoints = Vec::from_iter(consumers.map(|one| one.endpoint));
        endpoints.dedup();
        self.of_background(endpoints)
    }

    /// What consumers or jobs do for a request later. They do not know what that request has read.
    fn of_background(&mut self, endpoints: Vec<EndpointId>) -> Result<DataFlow, Cycle> {
        let mut flow = DataFlow::default();
        for endpoint in endpoints {
            flow.add(self.of_endpoint(endpoint)?);
        }
        for change in &mut flow.changes {
            change.is_async = true;
            change.can_update = false;
        }
        Ok(DataFlow { reads: Vec::new(), seen: BTreeSet::new(), unread: Vec::new(), ..flow })
    }
}

impl DataFlow {
    /// Whether it changes anything, or undoes a change.
    pub fn has_effects(&self) -> bool {
        !self.changes.is_empty() || !self.reverts.is_empty()
    }

    fn change_of(&mut self, data: DataId) -> Option<&mut Change> {
        self.changes.iter_mut().find(|change| change.data == data)
    }

    /// The same flow as an undo step, which only some requests take.
    fn into_undo(mut self) -> Self {
        for change in &mut self.changes {
            change.is_certain = false;
            change.amount = 0;
        }
        Self { reads: Vec::new(), seen: BTreeSet::new(), ..self }
    }

    /// Adds what the same request does afterwards.
    fn then(&mut self, mut later: Self) {
        for change in &mut later.changes {
            change.is_update |= change.can_update && self.seen.contains(&change.data);
        }
        later.unread.retain(|(data, _)| !self.seen.contains(data));
        self.add(later);
    }

    /// Adds all that is known about another flow, apart from its changes and its calls.
    fn add_uses(&mut self, other: &Self) {
        for data in &other.reads {
            if !self.reads.contains(data) {
                self.reads.push(*data);
            }
        }
        for write in &other.unread {
            if !self.unread.contains(write) {
                self.unread.push(*write);
            }
        }
        self.seen.extend(&other.seen);
        self.reverts.extend(&other.reverts);
        self.reaches.extend(&other.reaches);
        self.replica_reads.extend(&other.replica_reads);
        self.externals.extend(&other.externals);
    }

    /// Adds what the same request does as well.
    fn add(&mut self, other: Self) {
        self.add_uses(&other);
        for change in other.changes {
            let Some(known) = self.change_of(change.data) else {
                self.changes.push(change);
                continue;
            };
            known.is_async = known.is_async_with(&change);
            known.is_certain |= change.is_certain;
            known.is_repeated = true;
            known.amount = known.amount.saturating_add(change.amount);
            known.add_kinds(&change);
        }
        self.calls = self.calls.saturating_add(other.calls);
        self.depth = self.depth.max(other.depth);
    }

    /// The flow of a request that takes either this way or the other one.
    fn or(mut self, mut other: Self) -> Self {
        self.add_uses(&other);
        for change in &mut self.changes {
            let alternative = other.change_of(change.data);
            change.is_certain &= alternative.as_ref().is_some_and(|other| other.is_certain);
            change.is_async |= alternative.as_ref().is_some_and(|other| other.is_async);
            if let Some(other) = alternative {
                change.is_repeated |= other.is_repeated;
                change.add_kinds(other);
            }
        }
        for change in other.changes {
            if self.change_of(change.data).is_none() {
                self.changes.push(Change { is_certain: false, ..change });
            }
        }
        self.calls = self.calls.max(other.calls);
        self.depth = self.depth.max(other.depth);
        self
    }
}

impl Change {
    fn add_kinds(&mut self, other: &Self) {
        self.is_update |= other.is_update;
        self.is_clocked |= other.is_clocked;
        self.can_update |= other.can_update;
    }

    /// Whether a response can come before both this change and another one of the same data.
    fn is_async_with(&self, other: &Self) -> bool {
        let is_awaited = |change: &Self| change.is_certain && !change.is_async;
        (self.is_async || other.is_async) && !is_awaited(self) && !is_awaited(other)
    }
}
