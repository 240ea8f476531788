//! Reads the result of an operation from the response to one of its requests.

use serde_json::{Value as Json, json};
use wrack_history::Value;
use wrack_scenario::system::{Call, DELETE, Shape};

use super::{Attempt, End, found, gap, missing};
use crate::clients::ask::{Gap, Question};
use crate::clients::malformed::{Malformed, is_broken, is_message, is_prose};
use crate::clients::padding::{is_padded, strip};
use crate::clients::response::{COOKIE, HEADER, Response};
use crate::clients::shapes::{value, whole};

impl<'a> Attempt<'a> {
    /// The result of the operation in a response.
    pub(super) fn result(
        &mut self,
        call: &Call,
        response: &Response,
        question: Question<'_>,
    ) -> Result<Value, End<'a>> {
        let (shape, reading) = question.reading(self.context);
        let has_path = !call.value.is_empty() && call.condition.is_none();
        if self.context.system.client.is_own(question.function) {
            let found = has_path.then(|| found(call, response, self.values(), false));
            let found = found.unwrap_or(Some(Json::Null)).ok_or_else(|| End::Gap(missing(call)))?;
            return Ok(value(&found));
        }
        if question.function == DELETE {
            return self.deleted(call, response);
        }
        let is_skipped = response.is_skipped && call.condition.is_none() && !self.has_effect;
        let json = match shape {
            Shape::Nothing | Shape::NumberIfGiven if is_skipped => {
                return Err(gap(
                    "the server has changed nothing",
                    "correct `request`, or say with `is` or `at_least` which answer is a success",
                ));
            }
            Shape::Nothing | Shape::NumberIfGiven if !has_path => return Ok(Value::Nil),
            Shape::Any if !has_path && question.function != "read" => return Ok(Value::Nil),
            Shape::Success if call.condition.is_some() => json!(true),
            Shape::Success
                if !has_path && (response.status.is_some() || response.body.is_none()) =>
            {
                json!(true)
            }
            Shape::Success if !has_path && let Some(count) = response.changed => json!(count > 0),
            Shape::Elements | Shape::Balances if let Some(next) = &call.next_page => {
                self.all_pages((call, next), response, question)?
            }
            _ => self.data_in(call, response, question)?,
        };
        let wrong = || {
            let (function, found) = (question.function, self.context.shown(&json.to_string()));
            let why = format!("{function} must return {}, not {found}", shape.told());
            let gap = Gap::lasting(why, "set `value` to the path of the result");
            suspect(gap, Malformed::value(shape, &json, self.context), response)
        };
        // Clients write numbers, so a message is no value. A single word at the path of values can be that of another request.
        let is_said = |text: &str| {
            let is_value = self.context.workload.padding.is_some() && is_padded(text);
            !is_value && is_message(text) && (!has_path || is_prose(text))
        };
        if (response.status.is_some() || call.is_program)
            && shape == Shape::Value
            && !reading.has_texts
            && json.as_str().is_some_and(is_said)
        {
            return Err(wrong());
        }
        let result = strip(reading.result(shape, &json).ok_or_else(wrong)?, shape, self.context);
        match result.map_err(|gap| suspect(gap.clone(), gap.malformed, response))? {
            Value::Bool(false) if shape == Shape::Success => Err(End::Condition(json)),
            Value::List(elements) if shape == Shape::Elements && question.function == "read" => {
                let mut elements = elements.to_vec();
                elements.sort();
                Ok(Value::list(elements))
            }
            result => Ok(result),
        }
    }

    /// Errors: a delete has found nothing. Among several steps, only a path says so.
    fn deleted(&self, call: &Call, response: &Response) -> Result<Value, End<'a>> {
        let is_alone =
            self.context.system.client.procedures_of(DELETE).all(|it| it.steps.len() == 1);
        let count = match call.value.is_empty() {
            _ if call.condition.is_some() => None,
            // JSON of protocol buffers leaves out what is 0 or false.
            false => found(call, response, self.values(), false).or(Some(json!(0))),
            true if !is_alone => None,
            true if call.request.split(' ').next().is_some_and(counts_deletes) => {
                response.body.clone()
            }
            true if response.is_skipped => Some(json!(0)),
            true => response.changed.filter(|_| !response.has_effect).map(Json::from),
        };
        match count.filter(|count| count.is_null() || *count == false || whole(count) == Some(0)) {
            Some(none) => Err(End::Condition(none)),
            None => Ok(Value::Nil),
        }
    }

    /// Errors: a document has no data, and [says something else](crate::clients::read_fields).
    fn judge_fields(
        &self,
        call: &Call,
        response: &Response,
        found: Option<&Json>,
    ) -> Result<(), End<'a>> {
        // The fields of a document can be the keys themselves.
        let has_fixed_path = call.value.first().is_some_and(|path| !path.contains('{'));
        let Some(body @ Json::Object(fields)) = response.body.as_ref().filter(|_| has_fixed_path)
        else {
            return Ok(());
        };
        let has_value = found.is_some_and(|json| !json.is_null() && *json != json!([]));
        if self.context.read_fields().admits(fields, has_value) {
            return Ok(());
        }
        let why = format!(
            "{} has no data, and other fields than usual",
            self.context.shown(&body.to_string())
        );
        Err(End::Gap(Gap::passing(why, "correct `value`")))
    }

    /// What the paths of a request lead to.
    pub(super) fn data_in(
        &self,
        call: &Call,
        response: &Response,
        question: Question<'_>,
    ) -> Result<Json, End<'a>> {
        let (shape, _) = question.reading(self.context);
        let is_list = matches!(shape, Shape::Elements | Shape::Balances | Shape::Entries);
        let may_lack_it = match &response.body {
            Some(Json::Object(_) | Json::Array(_)) => true,
            Some(Json::String(text)) if is_broken(text) => false,
            _ => call.is_program,
        };
        // Some services leave out what is empty or false. Those with a status for that do not.
        let is_left_out = may_lack_it && call.absent.is_none() && call.mismatch.is_none();
        let found = found(call, response, self.values(), is_list);
        if question.function == "read" && (is_left_out || found.is_some()) {
            self.judge_fields(call, response, found.as_ref())?;
        }
        found.or(is_left_out.then_some(Json::Null)).ok_or_else(|| {
            let is_in_body =
                !call.value.iter().any(|path| path.starts_with(HEADER) || path.starts_with(COOKIE));
            let malformed = Malformed::body(shape, response.body.as_ref(), self.context);
            let malformed = malformed.filter(|_| is_in_body).map(|one| Malformed {
                may_be_absence: one.may_be_absence && call.absent.is_none(),
                ..one
            });
            suspect(missing(call), malformed, response)
        })
    }
}

fn suspect<'a>(gap: Gap, malformed: Option<Malformed>, response: &Response) -> End<'a> {
    let malformed = malformed.map(|one| Malformed { ending: response.ending, ..one });
    End::Gap(Gap { malformed, ..gap })
}

/// Whether a command of Redis replies with the number of keys or elements that it has deleted.
fn counts_deletes(command: &str) -> bool {
    ["DEL", "HDEL", "LREM", "SREM", "UNLINK", "ZREM"]
        .iter()
        .any(|it| it.eq_ignore_ascii_case(command))
}
