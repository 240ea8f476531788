//! Reads `[system.client.watch]`.

use std::collections::BTreeMap;

use wrack_history::event::{Delivery, DeliveryOrder, WatchPromise};
use wrack_history::{SmolStr, Value};

use super::call;
use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::system::watch::{NEXT_POSITION, POSITION, Pattern, RESUME, WATCH, Watch};
use crate::system::{Access, Call, Procedure, protocol};
use crate::value;

/// The keys that no own operation has.
const KEYS: [&str; 9] =
    ["delivery", "order", "events", "key", "deleted", "ready", "position", "resume", "compacted"];

/// Whether a table with the name `watch` describes a stream.
pub(super) fn is_stream(item: &Item) -> bool {
    KEYS.iter().any(|key| item.get_ref().get(key).is_some())
}

/// Reads the table of a client program, whose messages have a fixed form.
pub(super) fn of_program(mut fields: Fields) -> Option<Watch> {
    let has_deletes = fields.read("deleted", value::flag).unwrap_or(true);
    let resumes = fields.read("resume", value::flag).unwrap_or(false);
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
    let resume = fields.get("resume").and_then(|_| resume(&mut fields, open.as_ref()?, names));
    let [events, key, position] =
        ["events", "key", "position"].map(|key| fields.read(key, value::words));
    match (&position, fields.get("resume")) {
        (Some(_), None) => fields.report_missing("resume"),
        (None, Some(_)) => fields.report_missing("position"),
        _ => {}
    }
    let deleted = fields.get("deleted").filter(|item| item.get_ref().as_bool() != Some(false));
    let deleted = deleted.and_then(|item| fields.keep("deleted", pattern(item)));
    let ready = fields.read("ready", pattern);
    let compacted = fields.read("compacted", |item| match item.get_ref().is_integer() {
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
        let place = fields.place_of("request");
        let mistake =
            ParseError::new(place, "the request of a watch needs HTTP", "another protocol");
        fields.report(mistake.help("write a `command` that prints a line for each event"));
    }
    if call.value.len() > 1 {
        let place = fields.place_of("value");
        fields.report(ParseError::new(place, "expected one path", "an event has one value"));
    }
}

/// The request that continues a stream: the first one, with the keys of `resume` in the place of its own.
fn resume(watch: &mut Fields, open: &Call, names: &[&str]) -> Option<Call> {
    let (mut fields, names) =
        (watch.section("resume"), &[names, &[POSITION, NEXT_POSITION]].concat());
    let base = call::inherited(&mut fields, open, names);
    let call = match fields.get("request").or(fields.get("command")) {
        Some(_) => call::query(&mut fields, base, names),
        None => {
            let body = fields.read("body", |item| call::sent(item, names));
            Some(Call { request: open.request.clone(), is_program: open.is_program, body, ..base })
        }
    };
    let lacks_position = |call: &Call| !call.uses(POSITION) && !call.uses(NEXT_POSITION);
    if fields.is_sound() && call.as_ref().is_some_and(lacks_position) {
        let (title, label) =
            ("`resume` names no position", "use `{position}` or `{next_position}`");
        fields.report(ParseError::new(watch.place_of("resume"), title, label));
    }
    fields.finish();
    call.map(|call| Call { body: call.body.clone().or_else(|| open.body.clone()), ..call })
}

fn promise(fields: &mut Fields, has_deletes: bool) -> Option<WatchPromise> {
    const DELIVERIES: [&str; 4] = ["exactly-once", "at-least-once", "at-most-once", "latest"];
    let order = fields.read("order", |item| value::choice(item, &["key", "client", "none"]));
    let order = match order.as_deref() {
        Some("client") => DeliveryOrder::Client,
        Some("none") => DeliveryOrder::None,
        _ => DeliveryOrder::Key,
    };
    let delivery =
        match &*fields.read_required("delivery", |item| value::choice(item, &DELIVERIES))? {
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
        || client.get(WATCH).is_some_and(|item| item.get_ref().get("deleted").is_some());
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
