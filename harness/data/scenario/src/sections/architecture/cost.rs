//! The keys that every part has: what a request costs, and how many the part accepts.

use wrack_architecture::{Admission, Cost};
use wrack_history::catalogue::{ParameterInfo, ParameterKind};

use super::latency;
use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::scope::Scope;
use crate::value;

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
    }
}

/// Refuses the keys that limit the wait for a worker.
pub(super) fn refuse_waiting(fields: &mut Fields, why: &str) {
    for key in [QUEUE.name, MAX_WAIT.name] {
        fields.refuse_ineffective(key, why);
    }
}
