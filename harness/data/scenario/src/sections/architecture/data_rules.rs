//! Refuses the steps that their tables or stores cannot carry out.

use wrack_architecture::{
    Action, Call, Condition, DataId, EndpointId, Flows, Part, PartId, PartKind, Service, Shape,
    Step, Trigger, Verb,
};

use super::service::Notes;
use super::wiring::{all_steps, endpoint_name, endpoints};
use super::{data_name, name_of};
use crate::parse_error::ParseError;

/// What is wrong with a step, and what to do about it.
type Problem = (String, String);

pub(super) fn check(parts: &[Part], notes: &Notes) -> Vec<ParseError> {
    let mut flows = Flows::new(parts);
    let mut mistakes = Vec::new();
    for (id, service) in endpoints(parts) {
        let endpoint = &service.endpoints[id.index];
        for step in all_steps(&endpoint.steps) {
            let checker =
                Checker { parts, service, is_statement: notes.statements.contains(&step.id) };
            let problem =
                checker.of_action(&step.action).or_else(|| checker.of_undo(&mut flows, step));
            mistakes.extend(problem.map(|(title, help)| {
                ParseError::new(notes.steps[step.id as usize].clone(), title, "cannot run")
                    .help(help)
            }));
        }
        let span = notes.endpoints[&id].span.clone();
        let problem = of_trigger(parts, service, &endpoint.trigger);
        mistakes.extend(
            problem.map(|(title, help)| ParseError::new(span, title, "cannot run").help(help)),
        );
        if endpoint.trigger != Trigger::Request {
            mistakes.extend(unread_writes(&mut flows, parts, id, notes));
        }
    }
    mistakes
}

/// The writes that need a read which does not come before them, in an endpoint with which requests or events begin.
pub(super) fn unread_writes(
    flows: &mut Flows,
    parts: &[Part],
    id: EndpointId,
    notes: &Notes,
) -> Vec<ParseError> {
    let mistake = |(data, step): (DataId, u32)| {
        let name = data_name(parts, data);
        let title = format!(
            "this write uses the value that was read, but `{}` does not read `{name}` before it",
            endpoint_name(parts, id)
        );
        ParseError::new(notes.steps[step as usize].clone(), title, "has no earlier read")
            .help(format!("add {{ read = \"{name}\" }} before it"))
    };
    flows.of_endpoint(id).expect("there is no cycle").unread.into_iter().map(mistake).collect()
}

fn of_trigger(parts: &[Part], service: &Service, trigger: &Trigger) -> Option<Problem> {
    match trigger {
        Trigger::Row { table, .. } => needs_primary(parts, table.data?.part, "a job that `polls`"),
        Trigger::Event { is_broadcast: true, .. }
            if service.lease.is_some() || service.replicas.can_scale() =>
        {
            let title = "`broadcast` needs replicas that all consume events, all the time";
            Some((title.into(), "remove `lease`, `min_replicas` and `max_replicas`".into()))
        }
        _ => None,
    }
}

fn needs_primary(parts: &[Part], store: PartId, what: &str) -> Option<Problem> {
    let design = parts[store.0].store().filter(|store| !store.is_primary_replica())?.design.name;
    let title = format!(
        "{what} needs the design `primary-replica`, but `{}` has the design `{design}`",
        name_of(parts, store)
    );
    Some((title, "remove `design`, or use a conditional write".into()))
}

struct Checker<'a> {
    parts: &'a [Part],
    service: &'a Service,
    is_statement: bool,
}

impl Checker<'_> {
    fn callee(&self, call: &Call) -> PartId {
        self.service.links[call.link].to[0]
    }

    fn shape(&self, data: DataId) -> Shape {
        self.parts[data.part.0].table(data.index).shape
    }

    fn of_action(&self, action: &Action) -> Option<Problem> {
        match action {
            Action::Call(call) => self.of_call(call),
            Action::Cached(call, cache) => {
                self.of_call(call).or_else(|| self.of_condition(&cache.call, call.data))
            }
            Action::Transaction(_, transaction) => {
                needs_primary(self.parts, self.callee(&transaction.store), "a transaction")
            }
            Action::Sequence(_) | Action::Parallel(_) | Action::OneOf(_) => None,
        }
    }

    fn of_call(&self, call: &Call) -> Option<Problem> {
        let callee = &self.parts[self.callee(call).0];
        let name = &callee.name;
        let rules = &call.rules;
        if rules.locks && !self.is_statement {
            let title = "a lock lasts until its transaction ends, and this read is in none";
            return Some((title.into(), "put the steps into { transaction = [ … ] }".into()));
        }
        if !rules.bounds.is_unlimited() && call.data.is_none() {
            let title =
                format!("`{name}` returns no value that `at_least` or `at_most` could check");
            return Some((title, "let it read a store".into()));
        }
        let needs_effects = call.verb == Verb::Revert || rules.condition.is_some();
        match &callee.kind {
            PartKind::External { has_effects: false } if needs_effects => Some((
                format!("the calls to `{name}` have no effects"),
                format!("set `external.{name}.effects = true`"),
            )),
            PartKind::Store(_) if matches!(call.verb, Verb::Write | Verb::Revert) => {
                self.of_store_write(call, call.data?).or_else(|| self.of_condition(call, call.data))
            }
            _ => self.of_condition(call, call.data),
        }
    }

    fn of_store_write(&self, call: &Call, data: DataId) -> Option<Problem> {
        let name = data_name(self.parts, data);
        let shape = self.shape(data);
        let rules = &call.rules;
        let store = self.parts[data.part.0].store()?;
        let is_revert = call.verb == Verb::Revert;
        let is_checked = is_revert
            || rules.condition.is_some()
            || !rules.bounds.is_unlimited()
            || rules.copy_of.is_some()
            || rules.is_computed;
        let is_no_register = |source| {
            source == data || self.shape(source) != Shape::Register || shape != Shape::Register
        };
        let (title, help) = match shape {
            _ if rules.copy_of.is_some_and(is_no_register) => (
                "`copy_of` copies one table of registers into another".into(),
                "give both tables `data = \"register\"`",
            ),
            Shape::Register if is_revert => (
                format!(
                    "a write to `{name}` cannot be reverted, because it replaces the row's value"
                ),
                "give the table `data = \"set\"`, where each request has a row of its own",
            ),
            Shape::Counter if !is_revert && rules.add.is_none() => (
                format!("`{name}` is a counter, so a write needs `add`"),
                "write `add = 1` or `add = -1`",
            ),
            Shape::Register | Shape::Set if rules.add.is_some() => (
                format!("`add` needs a counter, but `{name}` is a {}", shape.name()),
                "give the table `data = \"counter\"`",
            ),
            Shape::Register if !rules.bounds.is_unlimited() => (
                format!("`{name}` is a register, which has no quantity to limit"),
                "use `if = \"absent\"`, or a table with `data = \"counter\"`",
            ),
            _ if is_checked && !store.has_conditions() => (
                format!(
                    "`{name}` cannot check or revert a write, because {}",
                    if store.is_leaderless() {
                        "each replica of a `crdt` store accepts writes by itself"
                    } else {
                        "its design or variant has no conditional writes"
                    }
                ),
                "check the value with a `read`, or use a design such as `raft`",
            ),
            _ => {
                return rules.outbox.and_then(|_| needs_primary(self.parts, data.part, "`outbox`"));
            }
        };
        Some((title, help.into()))
    }

    fn of_condition(&self, call: &Call, data: Option<DataId>) -> Option<Problem> {
        let condition = call.rules.condition?;
        let shape = data.map(|data| self.shape(data));
        let is_cache = self.parts[self.callee(call).0].store().is_none();
        let fits = match condition {
            Condition::Newer | Condition::LaterClock => shape == Some(Shape::Register),
            Condition::Absent => is_cache || shape != Some(Shape::Counter),
            Condition::Unchanged if data.is_some_and(|data| data.part != self.callee(call)) => {
                let title =
                    "this cache holds copies, so a write cannot compare it with what was read";
                return Some((title.into(), "use `if = \"newer\"`".into()));
            }
            Condition::Unchanged => true,
            Condition::LeaseHolder => {
                let mut services = self.parts.iter().filter_map(Part::service);
                let title = "no service has a lease, so no write comes from its holder".into();
                let problem = (title, "add `lease = { store = \"…\" }` to the service".into());
                return services.all(|service| service.lease.is_none()).then_some(problem);
            }
        };
        let what =
            shape.map_or("a value that no store holds".into(), |it| format!("a {}", it.name()));
        let title = format!("the condition `{}` does not apply to {what}", condition.name());
        (!fits).then(|| (title, "use a table with `data = \"register\"`".into()))
    }

    /// Otherwise, no promise could tell that the step has been undone.
    fn of_undo(&self, flows: &mut Flows, step: &Step) -> Option<Problem> {
        let undo = flows.of_step(self.service, step.undo.as_ref()?).ok()?;
        let changes = flows.of_action(self.service, &step.action).ok()?.changes;
        let is_undone = |data: DataId| {
            let is_counted_back = self.shape(data) == Shape::Counter
                && undo.changes.iter().any(|change| change.data == data);
            undo.reverts.contains(&data) || is_counted_back
        };
        if changes.iter().any(|change| is_undone(change.data)) {
            return None;
        }
        Some(match changes.first().map(|change| data_name(self.parts, change.data)) {
            Some(name) => (
                format!("the `undo` of this step does not revert its change of `{name}`"),
                format!(
                    "write `undo = true`, or let the undo step lead to {{ revert = \"{name}\" }}"
                ),
            ),
            None => {
                ("this step changes nothing that could be undone".into(), "remove `undo`".into())
            }
        })
    }
}
