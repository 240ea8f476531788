//! Watches of etcd's robustness tests: one JSON object per watch, with all its responses.
//!
//! ```text
//! {"Request":{"Key":"a","Revision":2,"WithPrefix":true},"Responses":[
//!  {"Events":[{"Type":"put-operation","Key":"ab","Value":{"Value":"1"},"Revision":2}],"Time":15}]}
//! ```
//! A watch becomes one operation at the time of its last response, because the store must have made
//! all its events by then. A watch that received nothing is skipped.

use serde::Deserialize;
use smol_str::SmolStr;
use wrack_history::value::Value;

use super::{Hashed, hashed, text};
use crate::Stop;
use crate::clock::Written;
use crate::event::{Event, Kind, Subject};
use crate::forms::{Form, first_object};
use crate::jepsen_json::from_wider_json;
use crate::recorder::Recorder;

/// The process of watches. Their files name no client, and those of operations count from 0.
const WATCHER: u32 = 1_000_000;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Watch {
    request: Request,
    responses: Option<Vec<Response>>,
}

/// Unknown fields are refused, because a filter would change which events are due.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
struct Request {
    key: SmolStr,
    revision: i64,
    with_prefix: bool,
    #[serde(rename = "WithProgressNotify")]
    _with_progress: bool,
    #[serde(rename = "WithPrevKV")]
    _with_previous: bool,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Response {
    events: Option<Vec<Change>>,
    is_progress_notify: bool,
    revision: i64,
    time: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Change {
    #[serde(rename = "Type")]
    kind: ChangeKind,
    key: SmolStr,
    value: Option<Hashed>,
    revision: i64,
}

#[derive(Deserialize)]
enum ChangeKind {
    #[serde(rename = "put-operation")]
    Put,
    #[serde(rename = "delete-operation")]
    Delete,
}

/// Whether a text begins with a watch.
pub fn begins(text: &[u8]) -> bool {
    let is_first = |object: &[u8], name: &str| object.starts_with(name.as_bytes());
    first_object(text).is_some_and(|object| {
        let is_watch = is_first(object, "\"Request\"") || is_first(object, "\"Responses\"");
        is_watch && ["\"WithPrefix\"", "\"Events\""].iter().any(|name| crate::contains(text, name))
    })
}

pub fn read(form: Form<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let Watch { request, responses } = from_wider_json(form, &mut recorder.columns)?;
    let (mut received, mut last_ns) = (Vec::new(), 0);
    for response in responses.unwrap_or_default() {
        let events = response.events.unwrap_or_default();
        if !events.is_empty() {
            received.push(Value::list(events.into_iter().map(event)));
        }
        received.extend(response.is_progress_notify.then(|| response.revision.into()));
        last_ns = last_ns.max(response.time);
    }
    if received.is_empty() {
        return Ok(());
    }
    if last_ns == 0 {
        let stop = form.wrong(0, "the responses of this watch have no Time");
        return Err(stop.suggest("give it in nanoseconds on the clock of Call and Return"));
    }
    let Request { key, with_prefix, revision, .. } = request;
    let value = Value::list([text(&key), with_prefix.into(), revision.into()]);
    let (subject, function) = (Subject::Client(WATCHER), SmolStr::new_static("watch"));
    let time = Some(Written::Ns(last_ns));
    let invoke = Event { subject, function, value, time, ..Event::default() };
    let complete = Event { kind: Kind::Ok, value: Value::list(received), time, ..Event::default() };
    recorder.operation(form.place, invoke, Some(complete))
}

fn event(change: Change) -> Value {
    let value = match change.kind {
        ChangeKind::Put => hashed(&change.value.unwrap_or_default()),
        ChangeKind::Delete => Value::Nil,
    };
    Value::list([text(&change.key), value, change.revision.into()])
}

#[cfg(test)]
mod tests {
    use crate::tests::{check, refused};

    const WATCH: &str = r#"{"Request":{"Key":"k","Revision":2,"WithPrefix":true},"Responses":[
        {"Events":[{"Type":"put-operation","Key":"k1","Value":{},"Revision":2},
                   {"Type":"delete-operation","Key":"k2","Value":{},"Revision":3}],"Time":7},
        {"IsProgressNotify":true,"Revision":5,"Time":9},{"Error":"compacted","Time":9}]}"#;

    #[test]
    fn a_watch_is_one_operation_with_its_events_and_notifications() {
        let expected =
            r#"1000000 watch(["k", true, 2]) ok [[["k1", "", 2], ["k2", nil, 3]], 5] [0, 1]"#;
        check("etcd", WATCH, &[expected]);
        check("etcd", r#"{"Request":{"Key":"k","WithPrefix":false}}"#, &[]);
    }

    #[test]
    fn a_watch_without_times_is_refused() {
        refused(
            "etcd",
            &WATCH.replace("Time", "At"),
            "f:1:1: the responses of this watch have no Time: give it in nanoseconds on the clock of \
             Call and Return",
        );
    }
}
