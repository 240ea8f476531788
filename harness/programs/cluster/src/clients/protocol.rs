//! What a protocol of clients must do: send one request once, and say what came of it.
//!
//! Each protocol is one file below this one. To add one, implement [`Protocol`], and name it in [`open`] and in
//! `wrack_scenario::system::PROTOCOLS`.

pub(crate) mod command;
mod http;
pub(crate) mod late;
#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgresql")]
mod postgresql;
#[cfg(feature = "redis")]
mod redis;
#[cfg(any(feature = "mysql", feature = "postgresql"))]
mod sql;
#[cfg(feature = "tls")]
mod tls;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};
use wrack_history::{SmolStr, built_without};
use wrack_scenario::System;
use wrack_scenario::system::{Call, protocol};

use crate::clients::ask::Transcript;
use crate::clients::cookies::CookieJar;
use crate::clients::protocol::late::LateAnswer;
use crate::clients::response::Response;
use crate::clients::values::Values;
use crate::clients::watch::stream::Stream;

/// The error of an attempt whose time has run out.
pub(crate) const TIMEOUT: &str = "timeout";

/// The connection of one client to one server.
pub(crate) trait Protocol: Send {
    /// Sends a request once, and waits for its response.
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, RequestError>;

    /// Sends a request whose response is a stream.
    fn subscribe(&mut self, _: &mut Sending<'_>) -> Result<Stream, String> {
        Err("this protocol has no streams".into())
    }

    /// The output of the last request, if that was a program.
    fn take_output(&mut self) -> Option<command::Output> {
        None
    }

    /// A request that any server answers as soon as it is ready.
    fn probe(&self) -> &'static str;

    /// The requests that begin and commit a transaction at this isolation level; `None` if there are no transactions.
    fn transaction(&self, _isolation: Option<&str>) -> Option<[String; 2]> {
        None
    }

    /// Ends an operation: discards what its requests have begun and not finished, such as a transaction.
    fn finish(&mut self) -> Remains {
        Remains::default()
    }
}

/// What the requests of an operation have left, beyond what their responses say.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Remains {
    /// A transaction with changes was still open.
    pub was_open: bool,
    /// Data may have changed for good, whatever the last answer means.
    pub has_effect: bool,
}

/// A request on its way.
pub(crate) struct Sending<'a> {
    pub call: &'a Call,
    pub values: Values<'a>,
    /// When the client stops waiting.
    pub until: Instant,
    pub transcript: &'a mut Transcript,
    /// Only clients have cookies.
    pub cookies: Option<&'a mut CookieJar>,
}

impl Sending<'_> {
    /// Whether the step gives this error a meaning of its own, as the author of a script or procedure can.
    fn explains(&self, code: &str) -> bool {
        [&self.call.absent, &self.call.mismatch].into_iter().flatten().any(|named| named == code)
    }
}

/// Why a request has no result.
#[derive(Debug)]
pub(crate) enum RequestError {
    /// The request was not sent, or its transaction can never commit.
    NotSent(String),
    /// The server answered with this status or error code. The text contains it, too.
    Code(SmolStr, String, ErrorCategory),
    /// The request may have been executed: its outcome is unknown.
    Doubt(String),
    /// The request has timed out, or its connection broke. Its outcome is unknown, unless its transaction can never commit.
    Unanswered { why: String, is_undone: bool, late: Option<LateAnswer> },
}

/// What the specification of a protocol says about an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorCategory {
    /// The server has a problem that may pass.
    Passing,
    /// The server has undone the request.
    Undone,
    /// The server does not expect such a request, or the answer is one that a description has to explain.
    Unexplained,
}

impl RequestError {
    fn timeout(late: LateAnswer) -> Self {
        Self::Unanswered { why: TIMEOUT.into(), is_undone: false, late: Some(late) }
    }

    fn broken(why: impl ToString) -> Self {
        Self::Unanswered { why: why.to_string(), is_undone: false, late: None }
    }

    /// What this error means in a transaction that will never commit.
    #[allow(dead_code, reason = "a build can lack the protocols that have transactions")]
    fn undone(self) -> Self {
        match self {
            Self::Code(code, why, ErrorCategory::Passing) => {
                Self::Code(code, why, ErrorCategory::Undone)
            }
            Self::Doubt(why) => Self::NotSent(why),
            Self::Unanswered { why, late, .. } => Self::Unanswered { why, is_undone: true, late },
            other => other,
        }
    }

    pub fn text(self) -> String {
        match self {
            Self::NotSent(why)
            | Self::Code(_, why, _)
            | Self::Doubt(why)
            | Self::Unanswered { why, .. } => why,
        }
    }
}

/// The protocol for a URL.
///
/// Errors: this program was built without it, or the URL is wrong.
fn open(url: &str) -> Result<Box<dyn Protocol>, String> {
    Ok(match protocol(url) {
        #[cfg(feature = "postgresql")]
        "postgres" | "postgresql" => Box::new(sql::Sql::new(postgresql::PostgreSql::new(url)?)),
        #[cfg(feature = "mysql")]
        "mariadb" | "mysql" => Box::new(sql::Sql::new(mysql::MySql::new(url)?)),
        #[cfg(feature = "redis")]
        "redis" | "redis-sentinel" => Box::new(redis::Redis::new(url)),
        "http" | "https" => Box::new(http::Http::new(url)),
        other => return Err(format!("this program has no client for the protocol {other}")),
    })
}

/// The beginnings of protocols that a build may lack, whether this one has them, and the message if it does not.
pub(crate) const OPTIONAL: [(&str, bool, &str); 5] = [
    ("https", cfg!(feature = "tls"), built_without!("tls")),
    ("mariadb", cfg!(feature = "mysql"), built_without!("mysql")),
    ("mysql", cfg!(feature = "mysql"), built_without!("mysql")),
    ("postgres", cfg!(feature = "postgresql"), built_without!("postgresql")),
    ("redis", cfg!(feature = "redis"), built_without!("redis")),
];

/// The message that this program was built without a protocol that the system needs.
pub(crate) fn missing(
    system: &System,
    optional: &[(&str, bool, &'static str)],
) -> Option<&'static str> {
    let provided = system.tls_providers().map(|provider| format!("https://{}", provider.host));
    let urls = Vec::from_iter(system.urls().into_iter().chain(provided));
    let uses = |name: &str| urls.iter().any(|url| protocol(url).starts_with(name));
    let lacking = optional.iter().find(|(name, is_built, _)| !is_built && uses(name));
    lacking.map(|(.., message)| *message)
}

/// The connections of one client, by their URLs. Programs have the empty one.
#[derive(Default)]
pub(crate) struct Connections(BTreeMap<Option<String>, Box<dyn Protocol>>);

impl Connections {
    /// The connection over which a request goes.
    pub fn to(
        &mut self,
        call: &Call,
        values: Values<'_>,
    ) -> Result<&mut dyn Protocol, RequestError> {
        // A request without a URL contains the whole one.
        let own = call.request.split_once(' ').filter(|_| call.url.is_empty());
        let url = own.map_or(call.url.as_str(), |(_, url)| url);
        Ok(match self.0.entry((!call.is_program).then(|| values.in_url(url))) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let opened = match new.key() {
                    Some(url) => open(url).map_err(RequestError::NotSent)?,
                    None => Box::<command::Command>::default(),
                };
                new.insert(opened)
            }
        }
        .as_mut())
    }

    /// Sends a request once, and waits for its response.
    pub fn send(&mut self, mut sending: Sending<'_>) -> Result<Response, RequestError> {
        let answer = self.to(sending.call, sending.values).and_then(|to| to.send(&mut sending));
        sending.transcript.note("received", || match &answer {
            Ok(response) => response.to_string(),
            Err(
                RequestError::NotSent(why)
                | RequestError::Code(_, why, _)
                | RequestError::Doubt(why)
                | RequestError::Unanswered { why, .. },
            ) => why.clone(),
        });
        answer
    }

    /// The output of the last program that has ended since the previous call.
    pub(crate) fn take_output(&mut self) -> Option<command::Output> {
        self.0.get_mut(&None)?.take_output()
    }

    /// Ends an operation on all connections.
    pub fn finish(&mut self) -> Remains {
        let each = self.0.values_mut().map(|connection| connection.finish());
        each.fold(Remains::default(), |all, one| Remains {
            was_open: all.was_open || one.was_open,
            has_effect: all.has_effect || one.has_effect,
        })
    }

    /// Checks that the server of a URL answers.
    ///
    /// Errors: it does not, or an HTTP server returns a status of 400 or more.
    pub fn reach(&mut self, url: &str, values: Values<'_>, within: Duration) -> Result<(), String> {
        let mut call = Call { url: url.to_owned(), ..Call::default() };
        let mut steps = values.context.system.client.calls();
        call.certificates = steps.find_map(|call| call.certificates.clone());
        call.request = self.to(&call, values).map_err(RequestError::text)?.probe().to_owned();
        let (until, transcript) = (Instant::now() + within, &mut Transcript::default());
        match self.send(Sending { call: &call, values, until, transcript, cookies: None }) {
            Err(RequestError::Code(code, ..)) if code.len() == 3 && code.as_str() < "400" => Ok(()),
            answer => answer.map(drop).map_err(RequestError::text),
        }
    }
}

/// A runtime for the library of one connection, or for a server.
pub(crate) fn runtime() -> Runtime {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a single-threaded runtime needs only a few file descriptors")
}

#[cfg(test)]
mod tests {
    use super::missing;
    use crate::tests::context;

    #[test]
    fn a_protocol_that_was_not_built_is_named() {
        let context =
            context("read = { url = { secret = \"redis://h\" }, request = \"GET {key}\" }");
        assert_eq!(missing(&context.system, &[("redis", true, "no redis")]), None);
        assert_eq!(missing(&context.system, &[("redis", false, "no redis")]), Some("no redis"));
    }
}
