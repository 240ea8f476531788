//! One operation: what a client invoked, when, and the result that it received.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::value::Value;

/// A position in the recorded order of a history, and its virtual time.
///
/// The index defines the order, because times can be equal. The time serves reports and bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Moment {
    /// Position among all events of the history, from 0.
    pub index: u64,
    /// Virtual nanoseconds since the run began.
    pub ns: u64,
}

impl Moment {
    /// After all events: the completion of an operation that never completed.
    pub const NEVER: Self = Self { index: u64::MAX, ns: u64::MAX };
}

/// The outcome of an operation, as the client that invoked it observed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It took effect, and the client received its result.
    Ok,
    /// It certainly had no effect.
    Fail,
    /// Its outcome is unknown: it may have taken effect, or may still do so.
    Info,
}

/// Optional information that some designs and clients record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Details {
    /// The version that a conditional write expected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    /// The version in the response. It can be wrong, so no checker relies on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_version: Option<u64>,
    /// The idempotency key by which the design can recognize a retry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<SmolStr>,
    /// The term, epoch or fencing token under which it was served.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The region of the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<SmolStr>,
    /// The tier of the data, 1 to 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tier: Option<u8>,
    /// Why it did not end `ok`, in a few words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<SmolStr>,
    /// Number of attempts of the client, from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u32>,
    /// The endpoint of a request that a checker sees as a plain `write` or `add`. Texts name the request after it.
    #[serde(skip)]
    pub endpoint: Option<SmolStr>,
}

/// One operation of a client, from invocation to completion.
///
/// Shape: about 170 bytes; short keys and integers need no allocation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// Unique in its history.
    pub id: u64,
    /// The process that invoked it. A process has at most one open operation.
    pub process: u32,
    /// The session of the client. A session continues when its process is replaced.
    pub session: u32,
    /// The object that it accesses; empty if the model has only one.
    pub key: SmolStr,
    /// The function: `read`, `write`, `cas`, `add` …
    pub function: SmolStr,
    /// The argument; a cas takes `[expected, new]`.
    pub argument: Value,
    /// The result; `Nil` unless the outcome is `Ok`. A cas returns `true` or `false`.
    pub result: Value,
    /// How it ended.
    pub outcome: Outcome,
    /// When it was invoked.
    pub invoke: Moment,
    /// When the client received the outcome; [`Moment::NEVER`] if the history ends earlier.
    pub complete: Moment,
    /// Optional information, boxed because most histories have none.
    pub details: Option<Box<Details>>,
}

impl Default for Operation {
    /// An operation that has not been invoked yet, so its outcome is unknown.
    #[inline]
    fn default() -> Self {
        Self {
            id: 0,
            process: 0,
            session: 0,
            key: SmolStr::default(),
            function: SmolStr::default(),
            argument: Value::Nil,
            result: Value::Nil,
            outcome: Outcome::Info,
            invoke: Moment::NEVER,
            complete: Moment::NEVER,
            details: None,
        }
    }
}

impl Operation {
    /// The index of its client, in a run with this number of clients. A recorded history has 0, and only sessions.
    pub fn client(&self, clients: u32) -> u32 {
        self.session.checked_rem(clients).unwrap_or(self.session)
    }

    /// Whether it certainly took effect.
    pub fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    /// Whether it may have taken effect, or may still do so.
    pub fn is_info(&self) -> bool {
        self.outcome == Outcome::Info
    }

    /// The latest moment of its effect: its completion if `Ok`, else [`Moment::NEVER`].
    pub fn effect_by(&self) -> Moment {
        if self.is_ok() { self.complete } else { Moment::NEVER }
    }

    /// Whether it completed `ok` before `other` was invoked.
    pub fn precedes(&self, other: &Self) -> bool {
        self.effect_by().index < other.invoke.index
    }

    /// Why it did not end `ok`, if the client recorded a reason.
    pub fn error(&self) -> Option<&str> {
        self.details.as_ref()?.error.as_deref()
    }

    /// The details, created if absent.
    pub fn details_mut(&mut self) -> &mut Details {
        self.details.get_or_insert_default()
    }
}
