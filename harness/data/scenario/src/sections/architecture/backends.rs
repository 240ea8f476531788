//! `[cache.NAME]`, `[queue.NAME]` and `[external.NAME]`: the parts that call nothing and hold no reference design.

use wrack_architecture::{Cache, Cost, GuessPlace, GuessedKey, Part, PartId, PartKind, Queue};
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;

use super::outline::Declared;
use super::service::Notes;
use super::{Draft, NODES_MAX, cost, numbered};
use crate::fields::Fields;
use crate::key::Table;
use crate::parameters::{self, Given};
use crate::scope::Scope;

const TTL: ParameterInfo =
    ParameterInfo::required("ttl", ParameterKind::Duration, "How long an entry lives.");
const JITTER: ParameterInfo =
    ParameterInfo::share("jitter", 0, "The random variation of `ttl`, in both directions.");
const SIZE: ParameterInfo = ParameterInfo::optional(
    "size",
    ParameterKind::Integer { min: 1, max: 1_000_000_000 },
    "The number of entries on each node. Default: unlimited.",
);
const NODES: ParameterInfo = ParameterInfo::integer(
    "nodes",
    (1, NODES_MAX as i64),
    1,
    "The number of nodes over which the keys are spread.",
);
const WARM: ParameterInfo = ParameterInfo::flag(
    "warm",
    false,
    "Whether it has an entry for every key when the run begins.",
);
pub(super) const CACHE: Table =
    Table::of_parameters(&[TTL, JITTER, SIZE, NODES, WARM]).including(&[cost::TABLE]);

const REDELIVER_AFTER: ParameterInfo = ParameterInfo::duration(
    "redeliver_after",
    10 * SECOND,
    "When an event is delivered again if its consumer does not report back.",
);
const BACKOFF: ParameterInfo = ParameterInfo::duration(
    "backoff",
    SECOND,
    "When an event is delivered again after its consumer has failed.",
);
const ATTEMPTS: ParameterInfo = ParameterInfo::optional(
    "attempts",
    ParameterKind::Integer { min: 1, max: 1_000_000 },
    "The number of deliveries after which an event becomes a dead letter. Default: unlimited.",
);
const ORDERED: ParameterInfo = ParameterInfo::flag(
    "ordered",
    false,
    "Whether an event waits until the earlier events of its key are done.",
);
pub(super) const QUEUE: Table =
    Table::of_parameters(&[REDELIVER_AFTER, BACKOFF, ATTEMPTS, ORDERED]).including(&[cost::TABLE]);

const EFFECTS: ParameterInfo = ParameterInfo::flag(
    "effects",
    false,
    "Whether each call does something that cannot be undone.",
);
pub(super) const EXTERNAL: Table = Table::of_parameters(&[EFFECTS]).including(&[cost::TABLE]);

pub(super) fn read(
    mut fields: Fields,
    id: PartId,
    declared: &Declared,
    notes: &mut Notes,
    scope: &Scope,
) -> Option<Draft> {
    let (table, kind): (_, fn(&Given) -> PartKind) = match declared.kind {
        PartType::Cache => (CACHE, cache),
        PartType::Queue => (QUEUE, queue),
        _ => (EXTERNAL, external),
    };
    let given = parameters::read(&mut fields, table.parameters, scope);
    given.positive(&fields, &[TTL.name, REDELIVER_AFTER.name]);
    if declared.kind == PartType::Queue {
        for (info, key) in
            [(REDELIVER_AFTER, GuessedKey::Redelivery), (BACKOFF, GuessedKey::QueueBackoff)]
        {
            notes.guess_unless_stated(
                &mut fields,
                info.name,
                GuessPlace { key, part: id, position: 0 },
            );
        }
    }
    if declared.kind == PartType::External && given.span(EFFECTS.name).is_none() {
        notes.unclear_externals.push(id);
    }
    let admission = cost::admission(&mut fields, scope);
    let cost = cost::cost(&mut fields, &Cost::FREE);
    fields.finish();
    if !given.sound {
        return None;
    }
    let nodes = numbered(&declared.name, given.settings.integer(NODES.name).unwrap_or(1) as usize);
    let part =
        Part { name: declared.name.clone(), nodes: 0..0, admission, cost, kind: kind(&given) };
    Some(Draft { part, nodes, span: declared.span.clone() })
}

fn cache(given: &Given) -> PartKind {
    PartKind::Cache(Cache {
        ttl_ns: given.duration(TTL.name),
        jitter_per_million: given.share(JITTER.name),
        size: given.settings.integer(SIZE.name).map(|size| size as usize),
        is_warm: given.settings.flag(WARM.name) == Some(true),
    })
}

fn queue(given: &Given) -> PartKind {
    PartKind::Queue(Queue {
        redelivery_ns: given.duration(REDELIVER_AFTER.name),
        backoff_ns: given.duration(BACKOFF.name),
        attempts_max: given.settings.integer(ATTEMPTS.name).map(|attempts| attempts as u32),
        is_ordered: given.settings.flag(ORDERED.name) == Some(true),
        consumers: Vec::new(),
    })
}

fn external(given: &Given) -> PartKind {
    PartKind::External { has_effects: given.settings.flag(EFFECTS.name) == Some(true) }
}
