//! The keys that say how many replicas a service or a balancer has, and how a platform starts, watches and stops them.

use wrack_architecture::{
    Amount, Autoscaler, Lifecycle, Probe, ProbeDepth, Replicas, Rollout, Stop,
};
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;

use super::{NODES_MAX, cost};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::value;

const COUNT: ParameterKind = ParameterKind::Integer { min: 1, max: NODES_MAX as i64 };
const REPLICAS: ParameterInfo =
    ParameterInfo::integer("replicas", (1, NODES_MAX as i64), 1, "The number of nodes.");
pub(super) const MAX_REPLICAS: ParameterInfo = ParameterInfo::optional(
    "max_replicas",
    COUNT,
    "The most replicas that `autoscale` or the action `scale` can ask for. Default: `replicas`.",
);
pub(super) const MIN_REPLICAS: ParameterInfo = ParameterInfo::optional(
    "min_replicas",
    COUNT,
    "The fewest replicas that `autoscale` or the action `scale` can ask for. Default: `replicas`.",
);
const START: ParameterInfo =
    ParameterInfo::duration("start", 0, "How long a replica refuses connections after a restart.");
const START_WITHIN: ParameterInfo = ParameterInfo::optional(
    "start_within",
    ParameterKind::Duration,
    "A replica that takes longer to start is killed. Default: unlimited.",
);
const DISCOVERY: ParameterInfo = ParameterInfo::optional(
    "discovery",
    ParameterKind::Duration,
    "How long callers take to learn that a replica has joined or left. Default: 0s.",
);
const MAX_REQUESTS: ParameterInfo = ParameterInfo::optional(
    "max_requests",
    ParameterKind::Integer { min: 1, max: 10_000_000 },
    "A replica that holds more requests runs out of memory, and is killed. Default: unlimited.",
);
pub(super) const ZONES: ParameterInfo = ParameterInfo::optional(
    "zones",
    COUNT,
    "The number of zones over which its replicas are spread. Default: all.",
);
const KEYS: &[ParameterInfo] =
    &[REPLICAS, MAX_REPLICAS, MIN_REPLICAS, START, START_WITHIN, DISCOVERY, MAX_REQUESTS, ZONES];

const DELAY: ParameterInfo =
    ParameterInfo::duration("delay", 0, "How long it goes on accepting requests and events.");
const GRACE: ParameterInfo =
    ParameterInfo::duration("grace", 30 * SECOND, "When it is killed, if it still has work.");
const STOP_KEYS: &[ParameterInfo] = &[DELAY, GRACE];
const STOP: Key = Key::optional(
    "stop",
    Form::AnyOf(&[Form::Table(&Table::of_parameters(STOP_KEYS)), Form::Flag]),
    "How a replica stops, counted from the decision to stop it.",
);

const AMOUNT: Form = Form::AnyOf(&[Form::Whole(0, NODES_MAX as i64), form::SHARE]);
const QUARTER: Amount = Amount::PerMillion(250_000);
const SURGE: Key =
    Key::optional("surge", AMOUNT, "How many more replicas than wanted can run. Default: 25%.");
const UNAVAILABLE: Key =
    Key::optional("unavailable", AMOUNT, "How many fewer can be available. Default: 25%.");
const MIN_READY: ParameterInfo = ParameterInfo::duration(
    "min_ready",
    0,
    "How long a new replica must be ready before it counts as available.",
);
const ROLLOUT: Key = Key::optional(
    "rollout",
    Form::AnyOf(&[
        Form::Table(&Table::of(&[SURGE, UNAVAILABLE]).with_parameters(&[MIN_READY])),
        Form::Flag,
    ]),
    "The pace at which `rolling-restart` replaces its replicas.",
);

const AFTER: ParameterInfo = ParameterInfo::optional(
    "after",
    ParameterKind::Duration,
    "The time from the start of a process to its first probe. Default: `start`.",
);
const EVERY: ParameterInfo =
    ParameterInfo::duration("every", 10 * SECOND, "The interval between two probes.");
const TIMEOUT: ParameterInfo =
    ParameterInfo::duration("timeout", SECOND, "The time limit of a probe.");
const FAILURES: ParameterInfo =
    ParameterInfo::integer("failures", (1, 100_000), 3, "How many probes in a row must fail.");
const SUCCESSES: ParameterInfo = ParameterInfo::integer(
    "successes",
    (1, 100_000),
    1,
    "How many probes in a row must pass to make a replica ready.",
);
const NEEDS_WORKER: ParameterInfo = ParameterInfo::flag(
    "needs_worker",
    true,
    "Whether a probe without `endpoint` waits for a worker and the CPU.",
);
const ENDPOINT: Key =
    Key::optional("endpoint", Form::Text, "The endpoint that a deep probe calls.");
const LIVENESS_KEYS: Table =
    Table::of(&[ENDPOINT]).with_parameters(&[AFTER, EVERY, TIMEOUT, FAILURES, NEEDS_WORKER]);
pub(super) const READINESS: Key = Key::optional(
    "readiness",
    Form::AnyOf(&[
        Form::Table(&Table::of_parameters(&[SUCCESSES]).including(&[LIVENESS_KEYS])),
        Form::Flag,
    ]),
    "The probe that a replica must pass to get calls. With `false`, it gets them even while it starts.",
);
pub(super) const LIVENESS: Key = Key::optional(
    "liveness",
    Form::AnyOf(&[Form::Table(&LIVENESS_KEYS), Form::Flag]),
    "The probe that a replica must pass, or else it is restarted.",
);
/// What a platform knows about a replica that has no readiness probe.
const IS_RUNNING: Probe = Probe {
    after_ns: Some(0),
    every_ns: SECOND,
    timeout_ns: SECOND,
    failures: 1,
    successes: 1,
    endpoint: None,
    depth: ProbeDepth::Process,
};

const TARGET_CORES: Key =
    Key::optional("cores", cost::CORES_FORM, "The CPU that each replica should use.");
const BACKLOG: ParameterInfo = ParameterInfo::optional(
    "backlog",
    ParameterKind::Integer { min: 1, max: 1_000_000_000 },
    "The number of events that should wait for each replica.",
);
const DECIDE_EVERY: ParameterInfo =
    ParameterInfo::duration("every", 15 * SECOND, "The interval between two decisions.");
const SCALE_IN_AFTER: ParameterInfo = ParameterInfo::duration(
    "scale_in_after",
    300 * SECOND,
    "For how long fewer replicas must have been enough before it removes some.",
);
const AUTOSCALE_KEYS: &[ParameterInfo] = &[BACKLOG, DECIDE_EVERY, SCALE_IN_AFTER];
const AUTOSCALE: Key = Key::optional(
    "autoscale",
    Form::AnyOf(&[
        Form::Table(&Table::of(&[TARGET_CORES]).with_parameters(AUTOSCALE_KEYS)),
        Form::Flag,
    ]),
    "Adds and removes replicas to keep their CPU or their backlog at a target.",
);

pub(super) const TABLE: Table =
    Table::of(&[STOP, ROLLOUT, READINESS, LIVENESS, AUTOSCALE]).with_parameters(KEYS);

/// What these keys say.
pub(super) struct Operations {
    pub replicas: Replicas,
    pub start_ns: u64,
    pub lifecycle: Lifecycle,
}

impl Operations {
    pub fn read(fields: &mut Fields, scope: &Scope) -> Self {
        let given = parameters::read(fields, KEYS, scope);
        let count = |key: ParameterInfo| given.settings.integer(key.name).map(|it| it as usize);
        let is_off = |item: &Item| item.get_ref().as_bool() == Some(false);
        let has_no_probe = fields.get(READINESS.name).is_some_and(is_off);
        let readiness = fields.switch(READINESS, |it| probe(it, &[SUCCESSES], scope));
        let lifecycle = Lifecycle {
            discovery_ns: given.settings.duration(DISCOVERY.name).unwrap_or(0),
            start_ns_max: given.settings.duration(START_WITHIN.name),
            stop: fields.switch(STOP, |it| stop(it, scope)),
            rollout: fields.switch(ROLLOUT, |it| rollout(it, scope)),
            readiness: readiness.or(has_no_probe.then_some(IS_RUNNING)),
            liveness: fields.switch(LIVENESS, |it| probe(it, &[], scope)),
            requests_max: count(MAX_REQUESTS),
            autoscaler: fields.switch(AUTOSCALE, |it| autoscaler(it, scope)),
            zones: count(ZONES),
        };
        let replicas = replicas(&given, fields);
        if lifecycle.autoscaler.is_some() && !replicas.can_scale() {
            fields.refuse(AUTOSCALE.name, "needs `max_replicas` or `min_replicas`");
        }
        Self { replicas, start_ns: given.duration(START.name), lifecycle }
    }
}

fn replicas(given: &Given, fields: &Fields) -> Replicas {
    let stated = given.integer(REPLICAS.name);
    let [min, initial, max] = [MIN_REPLICAS, REPLICAS, MAX_REPLICAS]
        .map(|key| given.settings.integer(key.name).unwrap_or(stated) as usize);
    let bounds = [(MIN_REPLICAS, min > initial, "most"), (MAX_REPLICAS, max < initial, "least")];
    for (key, is_wrong, side) in bounds {
        if given.sound && is_wrong {
            let title = format!("`{}` must be at {side} `replicas`", key.name);
            let label = format!("`replicas` is {initial}");
            fields.report(ParseError::new(fields.place_of(key.name), title, label));
        }
    }
    Replicas { min, initial, max }
}

fn stop(fields: &mut Fields, scope: &Scope) -> Stop {
    let given = parameters::read(fields, STOP_KEYS, scope);
    Stop { delay_ns: given.duration(DELAY.name), grace_ns: given.duration(GRACE.name) }
}

fn rollout(fields: &mut Fields, scope: &Scope) -> Rollout {
    let amount = |item: &Item| {
        if item.get_ref().is_str() {
            return value::share(item).map(Amount::PerMillion);
        }
        value::whole(item, 0, NODES_MAX as i64).map(|count| Amount::Count(count as usize))
    };
    Rollout {
        surge: fields.parse(SURGE, amount).unwrap_or(QUARTER),
        unavailable: fields.parse(UNAVAILABLE, amount).unwrap_or(QUARTER),
        min_ready_ns: parameters::read(fields, &[MIN_READY], scope).duration(MIN_READY.name),
    }
}

fn probe(fields: &mut Fields, own_keys: &[ParameterInfo], scope: &Scope) -> Probe {
    let given = parameters::read(fields, &[LIVENESS_KEYS.parameters, own_keys].concat(), scope);
    given.positive(fields, &[EVERY.name, TIMEOUT.name]);
    let endpoint = fields.parse(ENDPOINT, value::name);
    let needs_worker = endpoint.is_some() || given.settings.flag(NEEDS_WORKER.name) == Some(true);
    Probe {
        after_ns: given.settings.duration(AFTER.name),
        every_ns: given.duration(EVERY.name),
        timeout_ns: given.duration(TIMEOUT.name),
        failures: given.integer(FAILURES.name) as u32,
        successes: given.settings.integer(SUCCESSES.name).unwrap_or(1) as u32,
        endpoint,
        depth: if needs_worker { ProbeDepth::Worker } else { ProbeDepth::Port },
    }
}

fn autoscaler(fields: &mut Fields, scope: &Scope) -> Autoscaler {
    let given = parameters::read(fields, AUTOSCALE_KEYS, scope);
    given.positive(fields, &[DECIDE_EVERY.name]);
    if fields.get(TARGET_CORES.name).is_none() && given.span(BACKLOG.name).is_none() {
        let title = "`autoscale` needs `cores` or `backlog`";
        fields.report(ParseError::new(fields.span.clone(), title, "has no target"));
    }
    Autoscaler {
        millicores: fields.parse(TARGET_CORES, cost::millicores),
        backlog: given.settings.integer(BACKLOG.name).map(i64::unsigned_abs),
        every_ns: given.duration(DECIDE_EVERY.name),
        scale_in_ns: given.duration(SCALE_IN_AFTER.name),
    }
}
