//! The outcome of an operation whose requests have not all succeeded.

use serde_json::Value as Json;
use wrack_scenario::system::Shape;

use super::{Attempt, End};
use crate::clients::ask::{Answer, Gap, Question};
use crate::clients::protocol::{ErrorCategory, RequestError};

impl Attempt<'_> {
    /// The outcome of an operation that has ended early.
    pub(super) fn ended(&self, end: End<'_>, question: Question<'_>) -> Answer {
        let client = &self.context.system.client;
        let (shape, reading) = question.reading(self.context);
        let declined = || Answer::Ok(false.into(), self.by);
        let answer = match end {
            End::Gap(gap) => Answer::Unexplained(gap),
            End::Condition(_) if shape == Shape::Success => declined(),
            End::Condition(found) => Answer::Refused(format!("a step returned {found}").into()),
            End::Error(
                _,
                RequestError::NotSent(why) | RequestError::Unanswered { why, is_undone: true, .. },
            ) => Answer::NotSent(why.into()),
            End::Error(call, RequestError::Code(code, why, class)) => match Some(&code) {
                code if code == call.mismatch.as_ref() && shape == Shape::Success => declined(),
                code if code == call.absent.as_ref() => {
                    match (shape, reading.result(shape, &Json::Null)) {
                        (Shape::Nothing | Shape::NumberIfGiven, _) | (_, None) => {
                            Answer::Refused(why.into())
                        }
                        (_, Some(result)) => Answer::Ok(result, self.by),
                    }
                }
                named if named == call.mismatch.as_ref() || client.refuses_with(&code) => {
                    Answer::Refused(why.into())
                }
                _ if class == ErrorCategory::Unexplained => {
                    Answer::Unexplained(Gap::passing(why, advice(&code, shape)))
                }
                _ if class == ErrorCategory::Undone => Answer::Refused(why.into()),
                _ => Answer::Doubt(why.into()),
            },
            End::Error(_, RequestError::Doubt(why) | RequestError::Unanswered { why, .. }) => {
                Answer::Doubt(why.into())
            }
        };
        match answer {
            answer if !self.has_effect || answer.is_unknown() => answer,
            answer => {
                let why = answer.result().err().unwrap_or_else(|| "it was declined".into());
                Answer::Doubt(format!("{why}, after a request that may have had an effect").into())
            }
        }
    }
}

/// What to change in a description that does not explain an error.
fn advice(code: &str, shape: Shape) -> String {
    let meaning = match code {
        "403" | "419" => {
            return "give credentials in `url`, `headers` or `login`, or send the CSRF token: \
                    `keep` takes it from `cookie:NAME` or `form:NAME`"
                .into();
        }
        "401" | "28000" | "28P01" | "NOAUTH" => {
            return "give credentials in `url`, `headers` or `login`".into();
        }
        "certificate" => {
            return "name the server's certificate, or its issuer's, in `certificates`".into();
        }
        "error" => return "correct `request` or `body`".into(),
        _ if code.len() == 3 && code < "400" => "`ok` if the request was executed",
        _ if shape == Shape::Success => "`mismatch` if the operation was declined",
        _ if shape == Shape::Nothing => "`refused` if the request had no effect",
        _ => "`absent` if there is no value",
    };
    format!("correct `request` or `body`, or name {code} in {meaning}")
}
