//! The keys that every part has: what a request costs, and how many the part accepts.

use wrack_architecture::{Admission, Cost};
use wrack_history::catalogue::{ParameterInfo, ParameterKind};

use super::latency;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::{decimal, value};

const TIME: Key =
    Key::optional("time", latency::FORM, "The own work for one request. Default: 0s.");
const SLOW_SHARE: Key = Key::required("share", form::SHARE, "The share of requests that are slow.");
const SLOW_TIME: Key = Key::required("time", latency::FORM, "The time that those requests take.");
const SLOW: Key = Key::optional(
    "slow",
    Form::Table(&Table::of(&[SLOW_SHARE, SLOW_TIME])),
    "A share of requests that take another time.",
);
const ERRORS: Key =
    Key::optional("errors", form::SHARE, "The share of requests that fail without a fault.");
pub(super) const COST: Table = Table::of(&[TIME, SLOW, ERRORS]);

const WORKERS: ParameterInfo = ParameterInfo::optional(
    "workers",
    ParameterKind::Integer { min: 1, max: 100_000 },
    "How many requests a node works on at once. Default: unlimited.",
);
const QUEUE: ParameterInfo = ParameterInfo::optional(
    "queue",
    ParameterKind::Integer { min: 0, max: 10_000_000 },
    "How many requests can wait for a worker. Default: unlimited.",
);
const MAX_WAIT: ParameterInfo = ParameterInfo::optional(
    "max_wait",
    ParameterKind::Duration,
    "How long a request can wait for a worker before it is rejected. Default: unlimited.",
);
const RATE_LIMIT: Key =
    Key::optional("rate_limit", form::RATE, "The rate above which a node rejects requests.");
/// The keys of every part.
pub(super) const TABLE: Table =
    Table::of(&[RATE_LIMIT]).with_parameters(&[WORKERS, QUEUE, MAX_WAIT]).including(&[COST]);

/// Only services, balancers and their endpoints have these keys.
pub(super) const CPU: Key = Key::optional(
    "cpu",
    form::DURATION,
    "The CPU time of one request. The rest of its `time` is waiting. Default: all of it.",
);
pub(super) const CORES_FORM: Form = Form::Named {
    name: "cores",
    doc: "A number of CPU cores, or thousandths of a core.",
    form: &Form::Custom(|_| {
        let text = serde_json::json!({ "type": "string", "pattern": r"^([0-9]+m|[0-9]+(\.[0-9]{1,3})?)$", "examples": ["250m"] });
        serde_json::json!({ "anyOf": [{ "type": "number", "minimum": 0.001 }, text] })
    }),
};
pub(super) const CORES: Key =
    Key::optional("cores", CORES_FORM, "The CPU limit of each replica. Default: unlimited.");

pub(super) fn millicores(item: &Item) -> Result<u64, ParseError> {
    let text = value::digits(item).or(item.get_ref().as_str());
    let count = text.and_then(decimal::millicores).filter(|count| (1..=10_000_000).contains(count));
    count.ok_or_else(|| {
        ParseError::new(
            item.span(),
            "not a number of cores",
            "expected a value such as 2, 0.5 or \"250m\"",
        )
    })
}

/// Like [`cost`], for a service, a balancer or an endpoint.
pub(super) fn cost_with_cpu(fields: &mut Fields, usual: &Cost) -> Cost {
    Cost { cpu_ns: fields.parse(CPU, value::duration).or(usual.cpu_ns), ..cost(fields, usual) }
}

/// Reads the cost of a part or an endpoint. What the table does not set comes from `usual`.
pub(super) fn cost(fields: &mut Fields, usual: &Cost) -> Cost {
    let time = latency::read(fields, TIME);
    let slow = fields.get(SLOW.name).and_then(|_| {
        let mut slow = fields.section(SLOW.name);
        let share = slow.parse(SLOW_SHARE, value::share);
        let time = latency::read(&mut slow, SLOW_TIME);
        slow.finish();
        share.zip(time)
    });
    Cost {
        time: time.unwrap_or_else(|| usual.time.clone()),
        slow: slow.or_else(|| usual.slow.clone()),
        cpu_ns: None,
        errors_per_million: fields.parse(ERRORS, value::share).unwrap_or(usual.errors_per_million),
    }
}

pub(super) fn admission(fields: &mut Fields, scope: &Scope) -> Admission {
    let given = parameters::read(fields, TABLE.parameters, scope);
    if given.span(WORKERS.name).is_none() {
        for key in [QUEUE.name, MAX_WAIT.name] {
            fields.refuse(key, "needs `workers`, because no request waits without a limit on them");
        }
    }
    let count = |key: ParameterInfo| given.settings.integer(key.name).map(|count| count as u32);
    Admission {
        workers: count(WORKERS),
        queue: count(QUEUE),
        wait_ns_max: given.settings.duration(MAX_WAIT.name),
        rate_per_kilosecond: fields.parse(RATE_LIMIT, value::rate),
        millicores: None,
    }
}

/// Refuses the keys that limit the wait for a worker.
pub(super) fn refuse_waiting(fields: &mut Fields, why: &str) {
    for key in [QUEUE.name, MAX_WAIT.name] {
        fields.refuse_ineffective(key, why);
    }
}
