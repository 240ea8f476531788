//! Sends operations as the requests that the file describes, and interprets the answers.
//!
//! The URL of a request determines its protocol. No request is sent twice.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value as Json;
use tokio::runtime::{Builder, Runtime};
use wrack_history::{SmolStr, Value, built_without};
use wrack_scenario::System;
use wrack_scenario::system::{Call, protocol};

use crate::answer;
use crate::ask::{Answer, Ask, Question};
use crate::http::Http;
use crate::members::Places;
#[cfg(feature = "postgresql")]
use crate::postgresql::PostgreSql;
#[cfg(feature = "redis")]
use crate::redis::Redis;

/// Why an operation has no result.
#[derive(Debug)]
pub(crate) enum Trouble {
    /// The request was not sent.
    NotSent(String),
    /// The server returned this status or error code. The text contains it, too.
    Code(SmolStr, String),
    /// The request may have been executed: its outcome is unknown.
    Doubt(String),
}

impl Trouble {
    pub fn text(self) -> String {
        match self {
            Self::NotSent(why) | Self::Code(_, why) | Self::Doubt(why) => why,
        }
    }
}

/// The connections of one thread.
pub(crate) struct Connections {
    runtime: Runtime,
    http: Http,
    #[cfg(feature = "postgresql")]
    postgresql: PostgreSql,
    #[cfg(feature = "redis")]
    redis: Redis,
}

impl Connections {
    pub fn new() -> Self {
        let runtime = Builder::new_current_thread().enable_all().build();
        Self {
            runtime: runtime.expect("a single-threaded runtime needs only a few file descriptors"),
            http: Http::default(),
            #[cfg(feature = "postgresql")]
            postgresql: PostgreSql::default(),
            #[cfg(feature = "redis")]
            redis: Redis::default(),
        }
    }

    /// Sends a request once, and waits for the answer. `fill` replaces placeholders.
    pub fn send(
        &mut self,
        call: &Call,
        fill: &dyn Fn(&str) -> String,
        within: Duration,
    ) -> Result<Json, Trouble> {
        let url = fill(&call.url);
        match protocol(&url) {
            #[cfg(feature = "postgresql")]
            "postgresql" => self.postgresql.send(&self.runtime, &url, &fill(&call.request), within),
            #[cfg(feature = "redis")]
            "redis" | "redis-sentinel" => {
                // The command is split first, so that a value with spaces stays one argument.
                let words = shlex::split(&call.request).unwrap_or_default();
                let words: Vec<String> = words.iter().map(|word| fill(word)).collect();
                self.redis.send(&url, &words, within)
            }
            _ => self.http.send(&self.runtime, call, fill, within),
        }
    }

    /// Checks that the server of a URL answers.
    ///
    /// Errors: it does not, or an HTTP server returns a status of 400 or more.
    pub fn reach(&mut self, url: String, within: Duration) -> Result<(), String> {
        let request = match protocol(&url) {
            "postgresql" => "select 1",
            "redis" | "redis-sentinel" => "PING",
            _ => "GET ",
        };
        let call = Call { url, request: request.into(), ..Call::default() };
        match self.send(&call, &str::to_owned, within) {
            Err(Trouble::Code(code, _)) if code.starts_with('3') => Ok(()),
            answer => {
                answer.map(drop).map_err(|trouble| format!("{}: {}", call.url, trouble.text()))
            }
        }
    }
}

/// The beginning of protocols that this program may lack, whether it has them, and the message if it does not.
pub(crate) const OPTIONAL: [(&str, bool, &str); 2] = [
    ("postgresql", cfg!(feature = "postgresql"), built_without!("postgresql")),
    ("redis", cfg!(feature = "redis"), built_without!("redis")),
];

/// The message that this program was built without a protocol that the system needs.
pub(crate) fn missing(
    system: &System,
    optional: &[(&str, bool, &'static str)],
) -> Option<&'static str> {
    let uses = |name: &str| system.urls().iter().any(|url| protocol(url).starts_with(name));
    let lacking = optional.iter().find(|(name, is_built, _)| !is_built && uses(name));
    lacking.map(|(.., message)| *message)
}

/// Sends the operations of a client.
pub(crate) struct Requests {
    places: Places,
    calls: BTreeMap<SmolStr, Call>,
    refused: Vec<SmolStr>,
    connections: Connections,
}

impl Requests {
    pub fn new(places: Places, calls: BTreeMap<SmolStr, Call>, refused: Vec<SmolStr>) -> Self {
        Self { places, calls, refused, connections: Connections::new() }
    }
}

impl Ask for Requests {
    fn ask(&mut self, member: usize, question: Question<'_>, within: Duration) -> Answer {
        let Question { function, key, argument } = question;
        let call = &self.calls[function];
        let key = self.places.key(key);
        let of_operation = |name: &str| answer::filled(name, &key, argument);
        let fill = |text: &str| self.places.fill(member, text, &of_operation);
        let answer = self.connections.send(call, &fill, within);
        meaning(call, function, answer, &self.refused)
    }
}

/// Derives the outcome of an operation from an answer. Only the codes in `refused` guarantee that the operation had no
/// effect.
fn meaning(
    call: &Call,
    function: &str,
    answer: Result<Json, Trouble>,
    refused: &[SmolStr],
) -> Answer {
    let json = match answer {
        Ok(json) => json,
        Err(Trouble::NotSent(why)) => return Answer::NotSent(why.into()),
        Err(Trouble::Doubt(why)) => return Answer::Doubt(why.into()),
        Err(Trouble::Code(code, why)) => {
            return match Some(&code) {
                code if code == call.absent.as_ref() => Answer::Ok(Value::Nil),
                code if code == call.mismatch.as_ref() => Answer::Ok(false.into()),
                _ if refused.contains(&code) => Answer::Refused(why.into()),
                _ => Answer::Doubt(why.into()),
            };
        }
    };
    let result = call.value.as_ref().map(|path| answer::result(&json, path));
    Answer::Ok(match (function, result) {
        // A database returns the number of rows or keys that it changed.
        ("cas", Some(result)) => matches!(result, Value::Bool(true) | Value::Integer(1)).into(),
        ("cas", None) => true.into(),
        (_, result) => result.unwrap_or_default(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_history::Value;
    use wrack_scenario::system::Call;

    use super::{Trouble, meaning, missing};
    use crate::ask::Answer;
    use crate::tests::names;

    const REDIS: &str = "[system]\ncommand = \"redis-server\"\n\
                         [system.client]\nurl = \"redis://{address}\"\nread = { request = \"GET {key}\" }";

    #[test]
    fn a_protocol_that_was_not_built_is_named() {
        let system = wrack_scenario::read_system("redis.toml", REDIS, &names()).unwrap();
        let check = |is_built, expected| {
            assert_eq!(missing(&system, &[("redis", is_built, "no redis")]), expected);
        };
        check(true, None);
        check(false, Some("no redis"));
    }

    #[test]
    fn only_what_the_file_lists_is_definite() {
        let call = Call {
            value: Some("value".into()),
            absent: Some("404".into()),
            mismatch: Some("409".into()),
            ..Call::default()
        };
        let of = |function, answer| meaning(&call, function, answer, &["READONLY".into()]);
        let code = |code: &str| Err(Trouble::Code(code.into(), format!("{code} why")));
        assert_eq!(of("read", Ok(json!({ "value": 3 }))), Answer::Ok(3.into()));
        assert_eq!(of("read", code("404")), Answer::Ok(Value::Nil));
        assert_eq!(of("cas", code("409")), Answer::Ok(false.into()));
        assert_eq!(of("cas", Ok(json!({}))), Answer::Ok(false.into()));
        assert_eq!(of("cas", Ok(json!({ "value": 1 }))), Answer::Ok(true.into()));
        assert_eq!(of("write", code("READONLY")), Answer::Refused("READONLY why".into()));
        assert_eq!(of("write", code("503")), Answer::Doubt("503 why".into()));
    }
}
