//! `[service.NAME]` and `[balancer.NAME]`, with their endpoints.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{
    Action, Admission, Amount, Call, Cost, Endpoint, EndpointId, Guess, GuessPlace, GuessedKey,
    Lease, Part, PartId, PartKind, Service, Step, Trigger, Verb,
};
use wrack_history::SmolStr;
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;
use wrack_history::sort::OrderBy;

use super::lifecycle::{self, LIVENESS, MAX_REPLICAS, MIN_REPLICAS, Operations, READINESS};
use super::links::Calls;
use super::outline::{Declared, Outline, check_plain_name};
use super::policy::{self, PolicyKeys};
use super::promises::{self, WrittenPromise};
use super::steps::{self, CONFLICT_RETRIES, LOCAL};
use super::versions::VERSION;
use super::{Draft, backends, cost, numbered};
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::imports::kubernetes::KUBERNETES;
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::value;

pub(super) const PUBLIC: ParameterInfo = ParameterInfo::optional(
    "public",
    ParameterKind::Flag,
    "Whether users call it. Default: only if nothing else does.",
);
pub(super) const CALLERS: Key = Key::optional(
    "callers",
    Form::Table(&policy::TABLE),
    "The policy that a service mesh applies to all calls to it.",
);
const COMMON: Table = Table::of(&[KUBERNETES, cost::CORES, cost::CPU, CALLERS, VERSION])
    .with_parameters(&[PUBLIC])
    .including(&[lifecycle::TABLE, cost::TABLE, policy::TABLE]);

pub(super) const TO: Key =
    Key::required("to", form::TEXTS, "The services or balancers to which it forwards.");
pub(super) const BALANCER: Table = Table::of(&[TO]).including(&[COMMON]);

const CALLS: Key =
    Key::optional("calls", Form::List(&steps::FORM), "The steps, which run in sequence.");
const RETURNS: Key =
    Key::optional("returns", Form::Text, "The store or table whose value is the response.");
const CONSUMES: Key =
    Key::optional("consumes", Form::Text, "The queue or topic whose events it processes.");
const CONCURRENCY: ParameterInfo = ParameterInfo::optional(
    "concurrency",
    ParameterKind::Integer { min: 1, max: 10_000 },
    "How many events each replica processes at once. Default: `workers`, or 10.",
);
const EVERY: ParameterInfo = ParameterInfo::optional(
    "every",
    ParameterKind::Duration,
    "The pause between two runs of a background job.",
);
const BROADCAST: Key =
    Key::optional("broadcast", Form::Flag, "Whether every replica gets every event.");
const POISON_AT: Key = Key::optional(
    "poison_at",
    form::DURATION,
    "The first event from this time on fails at every delivery.",
);
const POLLS: Key =
    Key::optional("polls", Form::Text, "The table whose new rows the job processes.");
const SKIP_LOCKED: Key = Key::optional(
    "skip_locked",
    Form::Flag,
    "Whether a poll locks its rows, and skips the rows that another replica has locked.",
);
/// The keys of an endpoint, apart from its cost.
const BEHAVIOUR: Table = Table::of(&[
    CALLS,
    RETURNS,
    CONSUMES,
    BROADCAST,
    POISON_AT,
    POLLS,
    SKIP_LOCKED,
    promises::PROMISES,
])
.with_parameters(&[CONCURRENCY, EVERY, CONFLICT_RETRIES]);
const CONSUMERS_BY_DEFAULT: u32 = 10;

const ENDPOINT: Key = Key::optional(
    "endpoint",
    Form::Map(&Form::AnyOf(&[
        Form::Table(&Table::of(&[cost::CPU]).including(&[BEHAVIOUR, cost::COST])),
        Form::Flag,
    ])),
    "Its endpoints, by name.",
);
const POLICIES: Key = Key::optional(
    "to",
    Form::Map(&Form::AnyOf(&[Form::Table(&policy::TABLE), Form::Flag])),
    "The policies of its calls, by callee.",
);

const LEASE_STORE: Key = Key::required("store", Form::Text, "The store that holds the lease.");
const DURATION: ParameterInfo = ParameterInfo::duration(
    "duration",
    15 * SECOND,
    "How long another replica must see no renewal before it takes over.",
);
const RENEW_WITHIN: ParameterInfo = ParameterInfo::duration(
    "renew_within",
    10 * SECOND,
    "How long the holder goes on without a successful renewal.",
);
const RENEW_EVERY: ParameterInfo = ParameterInfo::duration(
    "every",
    2 * SECOND,
    "The pause between two attempts to take or renew the lease.",
);
const LEASE_KEYS: &[ParameterInfo] = &[DURATION, RENEW_WITHIN, RENEW_EVERY];
const LEASE: Key = Key::optional(
    "lease",
    Form::Table(&Table::of(&[LEASE_STORE]).with_parameters(LEASE_KEYS)),
    "The lease that a replica needs to run jobs and consume events.",
);

const LOCAL_CACHE: Key = Key::optional(
    "local_cache",
    Form::Table(&backends::LOCAL_CACHE),
    "A cache in the memory of each replica, which steps call `local`.",
);

pub(super) const SERVICE: Table =
    Table::of(&[ENDPOINT, POLICIES, LEASE, LOCAL_CACHE]).including(&[COMMON, BEHAVIOUR]);

/// What the later passes need to know about the text of services.
#[derive(Default)]
pub(super) struct Notes {
    /// The position of each step, by its id.
    pub steps: Vec<Span>,
    pub endpoints: BTreeMap<EndpointId, EndpointNote>,
    /// The services and balancers that set `public`.
    pub public: BTreeMap<PartId, bool>,
    /// The policies under `callers`.
    pub meshes: BTreeMap<PartId, PolicyKeys>,
    /// The position of the store of each lease.
    pub leases: BTreeMap<PartId, Span>,
    /// The endpoints that deep health checks call, each with the position of that check.
    pub health_checks: Vec<(PartId, SmolStr, Span)>,
    /// The values that the file leaves to Wrack, in any part.
    pub guesses: Vec<Guess>,
    /// The external dependencies that do not state `effects`.
    pub unclear_externals: Vec<PartId>,
    /// Each store with an outbox, and a queue to which that outbox is published.
    pub outboxes: BTreeSet<(PartId, PartId)>,
    /// The ids of the steps that are statements of a transaction.
    pub statements: BTreeSet<u32>,
}

impl Notes {
    pub(crate) fn guess_unless_stated(
        &mut self,
        fields: &mut Fields,
        key: &'static str,
        place: GuessPlace,
    ) {
        if fields.get(key).is_none() {
            self.guesses.push(Guess { place, path: fields.path_of(key) });
        }
    }
}

pub(super) struct EndpointNote {
    pub span: Span,
    /// The position of `returns`.
    pub returns: Option<Span>,
    pub promises: Vec<WrittenPromise>,
}

/// A table of a service or a call that another file has replaced by `false`, to remove it.
pub(super) fn is_removed(item: &Item) -> bool {
    item.get_ref().as_bool() == Some(false)
}

/// The names of the endpoints of a service that take requests.
pub(super) fn callable_endpoints(name: &SmolStr, service: &Item) -> BTreeSet<SmolStr> {
    let is_callable = |endpoint: &Item| {
        !is_removed(endpoint)
            && [CONSUMES.name, EVERY.name, POLLS.name]
                .iter()
                .all(|key| endpoint.get_ref().get(*key).is_none())
    };
    let Some(endpoints) =
        service.get_ref().get(ENDPOINT.name).and_then(|item| item.get_ref().as_table())
    else {
        return is_callable(service).then(|| name.clone()).into_iter().collect();
    };
    endpoints
        .iter()
        .filter(|(_, item)| is_callable(item))
        .map(|(name, _)| name.get_ref().as_ref().into())
        .collect()
}

/// The keys that services and balancers share.
struct Common {
    operations: Operations,
    admission: Admission,
    cost: Cost,
    policy: PolicyKeys,
}

impl Common {
    fn read(fields: &mut Fields, id: PartId, notes: &mut Notes, scope: &Scope) -> Self {
        // These keys are read before and after the parts.
        fields.get(CALLERS.name);
        fields.get(VERSION.name);
        fields.refuse(KUBERNETES.name, "can only be set on the service itself, in a scenario file");
        let given = parameters::read(fields, COMMON.parameters, scope);
        notes.public.extend(given.settings.flag(PUBLIC.name).map(|is_public| (id, is_public)));
        let millicores = fields.parse(cost::CORES, cost::millicores);
        Self {
            operations: Operations::read(fields, scope),
            admission: Admission { millicores, ..cost::admission(fields, scope) },
            cost: cost::cost_with_cpu(fields, &Cost::FREE),
            policy: PolicyKeys::read(fields, scope),
        }
    }

    /// Checks the endpoints that its probes call.
    fn check_probes(&self, fields: &Fields, calls: &mut Calls) {
        let lifecycle = &self.operations.lifecycle;
        for (key, probe) in [(READINESS, &lifecycle.readiness), (LIVENESS, &lifecycle.liveness)] {
            if let Some(endpoint) = probe.as_ref().and_then(|probe| probe.endpoint.as_ref()) {
                fields.accept(calls.add_health_check(
                    calls.caller,
                    endpoint,
                    fields.place_of(key.name),
                ));
            }
        }
    }

    fn into_draft(
        self,
        declared: &Declared,
        kind: fn(Service) -> PartKind,
        service: Service,
    ) -> Draft {
        let Operations { replicas, start_ns, mut lifecycle } = self.operations;
        // A queue would keep events for a spare node, too.
        let is_broadcast =
            |it: &Endpoint| matches!(it.trigger, Trigger::Event { is_broadcast: true, .. });
        if let Some(rollout) =
            lifecycle.rollout.as_mut().filter(|_| service.endpoints.iter().any(is_broadcast))
        {
            rollout.surge = Amount::Count(0);
        }
        let surge = lifecycle.rollout.map_or(0, |rollout| rollout.limits(replicas.max)[0]);
        let kind = kind(Service { start_ns, replicas, lifecycle, ..service });
        let name = declared.name.clone();
        Draft {
            nodes: numbered(&name, replicas.max + surge),
            part: Part {
                name,
                nodes: 0..0,
                admission: self.admission,
                cost: self.cost,
                key_ttl_ns: None,
                kind,
            },
            span: declared.span.clone(),
        }
    }
}

/// Refuses a range of replicas on a service with a lease.
pub(super) fn check_scaling(part: &Part, declared: &Declared) -> Result<(), ParseError> {
    if !part
        .service()
        .is_some_and(|service| service.replicas.can_scale() && service.lease.is_some())
    {
        return Ok(());
    }
    let mut keys = [MAX_REPLICAS, MIN_REPLICAS].into_iter();
    let item = keys.find_map(|key| declared.item.get_ref().get(key.name));
    let span = item.map_or(declared.span.clone(), Item::span);
    let title =
        format!("`{}` cannot be scaled, because only the holder of its lease works", part.name);
    Err(ParseError::new(span, title, "needs a fixed number of replicas")
        .help("remove `max_replicas` and `min_replicas`"))
}

/// Reads a balancer, as a service in which each endpoint only calls the endpoint of the same name.
pub(super) fn balancer(
    mut fields: Fields,
    id: PartId,
    outline: &Outline,
    notes: &mut Notes,
    scope: &Scope,
) -> Option<Draft> {
    let declared = outline.part(id);
    let targets = fields.parse(TO, |item| outline.targets(item));
    let common = Common::read(&mut fields, id, notes, scope);
    let span = fields.place_of(TO.name);
    let mut calls = Calls::new(&fields, id, outline, notes, common.policy.clone(), scope);
    common.check_probes(&fields, &mut calls);
    fields.finish();
    let targets = targets?;
    for target in targets
        .iter()
        .map(|target| outline.part(*target))
        .filter(|target| target.endpoints.is_empty())
    {
        let title = format!("`{}` has no endpoint that takes requests", target.name);
        calls.findings.report(ParseError::new(span.clone(), title, "cannot be called"));
    }
    let mut endpoints = Vec::new();
    for (index, name) in declared.endpoints.iter().enumerate() {
        let has_endpoint = |target: &PartId| outline.part(*target).endpoints.contains(name);
        let callees = targets.iter().copied().filter(has_endpoint).collect();
        let call = calls.call(callees, Verb::Endpoint(name.clone()), &PolicyKeys::default());
        let step = Step::new(calls.step_id(span.clone()), Action::Call(call));
        let note = EndpointNote { span: span.clone(), returns: None, promises: Vec::new() };
        calls.notes.endpoints.insert(EndpointId { part: id, index }, note);
        let cost = common.cost.clone();
        endpoints.push(Endpoint {
            name: name.clone(),
            trigger: Trigger::Request,
            cost,
            steps: vec![step],
            returns: None,
        });
    }
    let service = Service { endpoints, links: calls.finish(), ..Service::default() };
    Some(common.into_draft(declared, PartKind::Balancer, service))
}

pub(super) fn service<'a>(
    mut fields: Fields<'a>,
    id: PartId,
    outline: &Outline,
    notes: &mut Notes,
    scope: &Scope,
) -> Option<Draft> {
    let declared = outline.part(id);
    let common = Common::read(&mut fields, id, notes, scope);
    let mut calls = Calls::new(&fields, id, outline, notes, common.policy.clone(), scope);
    common.check_probes(&fields, &mut calls);
    calls.read_policies(fields.section(POLICIES.name));
    let lease = fields.get(LEASE.name).and_then(|_| lease(fields.section(LEASE.name), &mut calls));
    calls.has_local_cache = fields.get(LOCAL_CACHE.name).is_some();
    let mut local_cache = None;
    if calls.has_local_cache {
        if outline.parts().any(|(_, part)| part.name == LOCAL) {
            fields.refuse(LOCAL_CACHE.name, "has the name `local` in steps, and so does a part");
        }
        local_cache = backends::local_cache(fields.section(LOCAL_CACHE.name), scope);
    }
    let mut endpoints = Vec::new();
    if fields.get(ENDPOINT.name).is_none() {
        let heading =
            Heading { name: declared.name.clone(), span: declared.span.clone(), index: 0 };
        endpoints.push(endpoint(&mut fields, heading, common.cost.clone(), &common, &mut calls));
    } else {
        for key in BEHAVIOUR.names() {
            fields.refuse(
                key,
                "belongs to an endpoint, because this service has `endpoint` sections",
            );
        }
        let mut section = fields.section(ENDPOINT.name);
        let mut entries = section.entries();
        entries.retain(|(_, _, item)| !is_removed(item));
        entries.order_by(|(name, ..)| *name);
        for (index, (name, span, item)) in entries.into_iter().enumerate() {
            section.accept(check_plain_name("an endpoint", name, &span));
            let mut own = Fields::of(item, section.path_of(name), section.findings);
            let cost = cost::cost_with_cpu(&mut own, &common.cost);
            endpoints.push(endpoint(
                &mut own,
                Heading { name: name.into(), span, index },
                cost,
                &common,
                &mut calls,
            ));
            own.finish();
        }
    }
    if let [Endpoint { trigger: Trigger::Timer { .. }, .. }] = endpoints[..] {
        cost::refuse_waiting(
            &mut fields,
            "does not apply to a single job, which never waits for a worker",
        );
    }
    if local_cache.is_some() && !calls.uses_local_cache() {
        fields.refuse(LOCAL_CACHE.name, "has no effect without a step with `cache = \"local\"`");
    }
    fields.finish();
    let service =
        Service { endpoints, links: calls.finish(), lease, local_cache, ..Service::default() };
    Some(common.into_draft(declared, PartKind::Service, service))
}

/// The name of an endpoint, its position in the file, and its position in its service.
struct Heading {
    name: SmolStr,
    span: Span,
    index: usize,
}

fn endpoint(
    fields: &mut Fields,
    heading: Heading,
    cost: Cost,
    service: &Common,
    calls: &mut Calls,
) -> Endpoint {
    let given = parameters::read(fields, BEHAVIOUR.parameters, calls.scope);
    let trigger = trigger(fields, &given, heading.index, service, calls);
    let items = fields.get(CALLS.name);
    if items.is_none() {
        fields.refuse(CONFLICT_RETRIES.name, "needs `calls` beside it, which it repeats");
    }
    let steps = items.map(|item| calls.sequence(item, &fields.path_of(CALLS.name), &heading.name));
    let mut steps = steps.unwrap_or_default();
    calls.check_background(&steps, &trigger);
    if let Some(retries) = given.settings.integer(CONFLICT_RETRIES.name) {
        let repeated = steps.extract_if(.., |step| !step.is_background).collect();
        let all = Step::new(calls.step_id(heading.span.clone()), Action::Sequence(repeated));
        steps.insert(0, Step { conflict_retries: retries as u32, ..all });
    }
    let kinds = &[PartType::Store, PartType::Cache];
    let returns = fields.parse(RETURNS, |item| {
        calls.outline.find_data(item, kinds, "an endpoint returns the value of")
    });
    let note = EndpointNote {
        span: heading.span,
        returns: returns.map(|_| fields.place_of(RETURNS.name)),
        promises: promises::read(fields, calls.outline),
    };
    calls.notes.endpoints.insert(EndpointId { part: calls.caller, index: heading.index }, note);
    Endpoint { name: heading.name, trigger, cost, steps, returns }
}

fn trigger(
    fields: &mut Fields,
    given: &Given,
    position: usize,
    service: &Common,
    calls: &mut Calls,
) -> Trigger {
    given.positive(fields, &[EVERY.name]);
    if fields.get(POLLS.name).is_none() {
        fields.refuse(SKIP_LOCKED.name, "needs `polls`");
    }
    if fields.get(CONSUMES.name).is_none() {
        for key in [CONCURRENCY.name, BROADCAST.name, POISON_AT.name] {
            fields.refuse(key, "needs `consumes`");
        }
        return job(fields, given, calls);
    }
    for key in [EVERY.name, POLLS.name] {
        fields.refuse(key, "cannot be combined with `consumes`");
    }
    let queue = fields.parse(CONSUMES, |item| {
        calls.outline.find_data(item, &[PartType::Queue], "an endpoint consumes")
    });
    let is_broadcast = fields.parse(BROADCAST, value::flag) == Some(true);
    let poison_ns = fields.parse(POISON_AT, value::duration);
    let Some(queue) = queue else { return Trigger::Request };
    let stated = given.settings.integer(CONCURRENCY.name).map(|count| count as u32);
    let concurrency = stated.or(service.admission.workers).unwrap_or(CONSUMERS_BY_DEFAULT);
    if stated.is_none() {
        fields.default(CONCURRENCY.name, concurrency);
    }
    if service.admission.workers.is_none() {
        let place = GuessPlace { key: GuessedKey::Concurrency, part: calls.caller, position };
        calls.notes.guess_unless_stated(fields, CONCURRENCY.name, place);
    }
    Trigger::Event {
        queue: Call {
            data: Some(queue),
            ..calls.call(vec![queue.part], Verb::Read, &PolicyKeys::default())
        },
        concurrency,
        is_broadcast,
        poison_ns,
    }
}

/// The trigger of an endpoint that consumes no queue.
fn job(fields: &mut Fields, given: &Given, calls: &mut Calls) -> Trigger {
    let Some(pause_ns) = given.settings.duration(EVERY.name) else {
        if given.span(EVERY.name).is_none() {
            fields.refuse(POLLS.name, "needs `every`, the pause between two polls");
        }
        return Trigger::Request;
    };
    let skips_locked = fields.parse(SKIP_LOCKED, value::flag) == Some(true);
    let polled = fields
        .parse(POLLS, |item| calls.outline.find_data(item, &[PartType::Store], "a job polls"));
    let Some(data) = polled else { return Trigger::Timer { pause_ns } };
    let call = calls.call(vec![data.part], Verb::Read, &PolicyKeys::default());
    Trigger::Row { table: Call { data: Some(data), ..call }, pause_ns, skips_locked }
}

fn lease(mut fields: Fields, calls: &mut Calls) -> Option<Lease> {
    let store = fields.parse(LEASE_STORE, |item| {
        calls.outline.find_item(item, &[PartType::Store], "a lease is kept in")
    });
    calls.notes.leases.insert(calls.caller, fields.place_of(LEASE_STORE.name));
    let given = parameters::read(&mut fields, LEASE_KEYS, calls.scope);
    given.positive(&fields, &[DURATION.name, RENEW_WITHIN.name, RENEW_EVERY.name]);
    let every_ns = given.duration(RENEW_EVERY.name);
    let renew_within_ns = given.duration(RENEW_WITHIN.name);
    if every_ns >= renew_within_ns {
        let title = "the lease is renewed less often than `renew_within` demands";
        let help = "make `every` shorter than `renew_within`";
        fields.report(
            ParseError::new(fields.span.clone(), title, "no replica could keep it").help(help),
        );
    }
    fields.finish();
    // This is the timeout that client-go gives the calls of a leader election.
    let store = calls.call_with_timeout(store?, Verb::Write, (renew_within_ns / 2).max(SECOND));
    Some(Lease { store, duration_ns: given.duration(DURATION.name), renew_within_ns, every_ns })
}
