//! Reads `[system.client.watch]`.

use std::collections::BTreeMap;

use wrack_history::event::{Delivery, DeliveryOrder, WatchPromise};
use wrack_history::{SmolStr, Value};

use super::call;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::watch::{NEXT_POSITION, POSITION, Pattern, RESUME, WATCH, Watch};
use crate::system::{Access, Call, Procedure, protocol};
use crate::value;

const DELIVERY: Key = Key::required(
    "delivery",
    Form::Choice(&["exactly-once", "at-least-once", "at-most-once", "latest"]),
    "How often each change arrives.",
);
const ORDER: Key = Key::optional(
    "order",
    Form::Choice(&["key", "client", "none"]),
    "Which changes of a key arrive in their order; `key` if absent.",
);
const EVENTS: Key = Key::optional(
    "events",
    form::PLAIN_WORDS,
    "The path of the list of events in a message; the message is one event if absent.",
);
const KEY: Key = Key::optional("key", form::PLAIN_WORDS, "The path of the key in an event.");
const POSITION_KEY: Key = Key::optional(
    "position",
    form::PLAIN_WORDS,
    "The path of the revision, offset or token of an event.",
);
const RESUME_KEY: Key = Key::optional(
    "resume",
    Form::Any,
    "The `request`, `command`, `headers` or `body` that continues after `{position}`; `true` for \
     a client program.",
);
const DELETED: Key = Key::optional(
    "deleted",
    Form::Any,
    "The pattern of an event that reports a delete; `false` if there are none.",
);
const READY: Key = Key::optional(
    "ready",
    Form::Any,
    "The pattern of a message after which the stream reports every change.",
);
const COMPACTED: Key = Key::optional(
    "compacted",
    Form::Any,
    "The status or the pattern for a position that is no longer available.",
);
const TABLE: Table =
    Table::of(&[DELIVERY, ORDER, EVENTS, KEY, POSITION_KEY, RESUME_KEY, DELETED, READY, COMPACTED])
        .including(&[call::QUERY]);

pub(crate) const WATCH_FORM: Form = Form::Named {
    name: "watch",
    doc: "A stream that reports changes. A pattern is a path that must have a value, or a table of \
     paths with their values.",
    form: &Form::Table(&TABLE),
};

/// Whether a table with the name `watch` describes a stream. No own operation has these keys.
pub(super) fn is_stream(item: &Item) -> bool {
    TABLE.keys.iter().any(|key| item.get_ref().get(key.name).is_some())
}

/// Reads the table of a client program, whose messages have a fixed form.
pub(super) fn of_program(mut fields: Fields) -> Option<Watch> {
    let has_deletes = fields.parse(DELETED, value::flag).unwrap_or(true);
    let resumes = fields.parse(RESUME_KEY, value::flag).unwrap_or(false);
    let promise = promise(&mut fields, has_deletes);
    fields.finish();
    let [deleted, ready, compacted] =
        ["deleted", "ready", "compacted"].map(|path| Some(Pattern::Present(path.into())));
    let (value, position) = ("event".into(), resumes.then(|| POSITION.into()));
    Some(Watch {
        promise: promise?,
        value,
        position,
        deleted,
        ready,
        compacted,
        ..Watch::default()
    })
}

/// Reads the table, and adds its requests to the others.
pub(super) fn of_requests(
    mut fields: Fields,
    outer: &Call,
    names: &[&str],
    procedures: &mut BTreeMap<SmolStr, Procedure>,
) -> Option<Watch> {
    let base = call::inherited(&mut fields, outer, names);
    let open = call::query(&mut fields, base, names);
    let resume =
        fields.get(RESUME_KEY.name).and_then(|_| resume(&mut fields, open.as_ref()?, names));
    let [events, key, position] =
        [EVENTS.name, KEY.name, POSITION_KEY.name].map(|key| fields.read(key, value::words));
    match (&position, fields.get(RESUME_KEY.name)) {
        (Some(_), None) => fields.report_missing(RESUME_KEY.name),
        (None, Some(_)) => fields.report_missing(POSITION_KEY.name),
        _ => {}
    }
    let deleted = fields.get(DELETED.name).filter(|item| item.get_ref().as_bool() != Some(false));
    let deleted = deleted.and_then(|item| fields.keep(DELETED.name, pattern(item)));
    let ready = fields.parse(READY, pattern);
    let compacted = fields.parse(COMPACTED, |item| match item.get_ref().is_integer() {
        true => Ok(Pattern::Status(value::whole(item, 100, 599)?.to_string().into())),
        false => pattern(item),
    });
    let promise = promise(&mut fields, deleted.is_some());
    open.iter().chain(&resume).for_each(|call| judge_request(&fields, call));
    fields.finish();
    let value = open.as_ref()?.value.concat();
    for (name, call) in [(WATCH, open), (RESUME, resume)] {
        procedures.extend(
            call.map(|call| (name.into(), Procedure { steps: vec![call], isolation: None })),
        );
    }
    Some(Watch { promise: promise?, events, value, key, position, deleted, ready, compacted })
}

fn judge_request(fields: &Fields, call: &Call) {
    if !call.is_program && !protocol(&call.url).starts_with("http") {
        let place = fields.place_of(call::REQUEST.name);
        let mistake =
            ParseError::new(place, "the request of a watch needs HTTP", "another protocol");
        fields.report(mistake.help("write a `command` that prints a line for each event"));
    }
    if call.value.len() > 1 {
        let place = fields.place_of(call::VALUE.name);
        fields.report(ParseError::new(place, "expected one path", "an event has one value"));
    }
}

/// The request that continues a stream: the first one, with the keys of `resume` in the place of its own.
fn resume(watch: &mut Fields, open: &Call, names: &[&str]) -> Option<Call> {
    let (mut fields, names) =
        (watch.section(RESUME_KEY.name), &[names, &[POSITION, NEXT_POSITION]].concat());
    let base = call::inherited(&mut fields, open, names);
    let call = match fields.get(call::REQUEST.name).or(fields.get(call::COMMAND.name)) {
        Some(_) => call::query(&mut fields, base, names),
        None => {
            let body = fields.parse(call::BODY, |item| call::sent(item, names));
            Some(Call { request: open.request.clone(), is_program: open.is_program, body, ..base })
        }
    };
    let lacks_position = |call: &Call| !call.uses(POSITION) && !call.uses(NEXT_POSITION);
    if fields.is_sound() && call.as_ref().is_some_and(lacks_position) {
        let (title, label) =
            ("`resume` names no position", "use `{position}` or `{next_position}`");
        fields.report(ParseError::new(watch.place_of(RESUME_KEY.name), title, label));
    }
    fields.finish();
    call.map(|call| Call { body: call.body.clone().or_else(|| open.body.clone()), ..call })
}

fn promise(fields: &mut Fields, has_deletes: bool) -> Option<WatchPromise> {
    let order = fields.choice(ORDER);
    let order = match order.as_deref() {
        Some("client") => DeliveryOrder::Client,
        Some("none") => DeliveryOrder::None,
        _ => DeliveryOrder::Key,
    };
    let delivery = match &*fields.choice(DELIVERY)? {
        "exactly-once" => Delivery::ExactlyOnce,
        "at-least-once" => Delivery::AtLeastOnce,
        "at-most-once" => Delivery::AtMostOnce,
        _ => Delivery::Latest,
    };
    Some(WatchPromise { delivery, order, has_deletes })
}

fn pattern(item: &Item) -> Result<Pattern, ParseError> {
    if item.get_ref().as_str().is_some() {
        return value::words(item).map(Pattern::Present);
    }
    let table = item.get_ref().as_table().filter(|table| !table.is_empty());
    let table =
        table.ok_or_else(|| value::mismatch(item, "a path, or a table of paths with values"))?;
    let mut wanted = BTreeMap::new();
    for (path, item) in table {
        let text = match value::value(item, i64::MAX)? {
            Value::Text(text) => text.to_string(),
            other => other.to_string(),
        };
        wanted.insert(path.get_ref().to_string(), text);
    }
    Ok(Pattern::Equal(wanted))
}

/// Checks the watch against the other functions.
pub(super) fn judge_fit(client: &mut Fields, access: &Access) {
    let Some(watch) = &access.watch else { return };
    let names_deletes = access.is_program()
        || client.get(WATCH).is_some_and(|item| item.get_ref().get(DELETED.name).is_some());
    let (title, label) = match access.watched() {
        None => ("the watch has nothing to report", "needs `write`, `add`, `append` or `publish`"),
        Some((change, _)) if watch.promise.delivery == Delivery::Latest && change != "write" => {
            ("only a register has a latest value", "choose another `delivery`")
        }
        Some((change, _))
            if access.has_keys(change) && !access.has_keys(WATCH) && watch.key.is_none() =>
        {
            (
                "the events of the watch have no key",
                "use `{key}` in its requests, or set `key` to a path",
            )
        }
        Some((_, workload)) if access.deletes_in(workload) && !names_deletes => (
            "the watch does not say how it reports a delete",
            "set `deleted` to a pattern, or to false",
        ),
        Some(_) => return,
    };
    client.report(ParseError::new(client.place_of(WATCH), title, label));
}
