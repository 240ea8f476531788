//! Finds the events in a message, by the paths and patterns of the description.

use serde_json::Value as Json;
use wrack_history::event::Reported;
use wrack_scenario::system::watch::{Pattern, Watch};

use crate::clients::malformed::shown;
use crate::clients::response::Response;
use crate::clients::shapes::whole;
use crate::clients::values::text;
use crate::context::SystemContext;

pub(super) struct Event {
    /// As the system names it.
    pub key: Option<String>,
    pub change: Reported,
    pub position: Option<Json>,
}

pub(super) fn matches(pattern: Option<&Pattern>, message: &Response) -> bool {
    match pattern {
        Some(Pattern::Present(path)) => {
            at(message, path).is_some_and(|found| found != false && whole(&found) != Some(0))
        }
        Some(Pattern::Equal(wanted)) => wanted
            .iter()
            .all(|(path, wanted)| message.at(path).is_some_and(|found| text(&found) == *wanted)),
        Some(Pattern::Status(_)) | None => false,
    }
}

fn at(message: &Response, path: &str) -> Option<Json> {
    message.at(path).filter(|found| !found.is_null() && found != "")
}

pub(super) fn of(message: &Response, watch: &Watch, context: &SystemContext) -> Vec<Event> {
    let event = |event: &Response| {
        let [key, position] = [&watch.key, &watch.position].map(|path| at(event, path.as_ref()?));
        Some(Event {
            key: key.as_ref().map(text),
            change: change(event, watch, context)?,
            position,
        })
    };
    let part =
        |body| Response { body: Some(body), named: message.named.clone(), ..Response::default() };
    match watch.events.as_ref().map(|path| message.at(path)) {
        None => Vec::from_iter(event(message)),
        Some(Some(Json::Array(all))) => {
            all.into_iter().filter_map(|one| event(&part(one))).collect()
        }
        Some(_) => Vec::new(),
    }
}

fn change(event: &Response, watch: &Watch, context: &SystemContext) -> Option<Reported> {
    let is_delete = matches(watch.deleted.as_ref(), event);
    if is_delete && context.workload.model != "set" {
        return Some(Reported::Delete(None));
    }
    let found = at(event, &watch.value)?;
    let number = match context.workload.padding {
        Some(padding) => padding.verify(&text(&found)),
        None => whole(&found).ok_or(None),
    };
    match number {
        Ok(element) if is_delete => Some(Reported::Delete(Some(element))),
        Ok(value) => Some(Reported::Value(value)),
        // Without a path, nothing tells a heartbeat from a damaged value.
        Err(None) if watch.value.is_empty() || context.workload.has_texts => None,
        Err(how) => {
            Some(Reported::Damaged(how.unwrap_or_else(|| shown(&text(&found), context)).into()))
        }
    }
}
