//! How clients reach a system: requests and their steps, or a program.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;

use super::own::OwnOperations;
use super::watch::{STORING, WATCH, Watch};
use crate::placeholder::{Piece, pieces};

/// The function that queries a client program whether a member is the leader. It returns the epoch, or `null`.
pub const LEADER: &str = "leader";
/// Is sent before a client's first operation at a member. What it keeps is known to all requests.
pub const LOGIN: &str = "login";
/// Is sent once for each key, before the run.
pub const PREPARE: &str = "prepare";
/// Is sent after a `receive` has returned a message.
pub const ACKNOWLEDGE: &str = "acknowledge";
/// The function whose micro-operations can have requests of their own, called `txn.read` and so on.
pub const TRANSACTION: &str = "txn";

/// The protocols that clients can use.
pub const PROTOCOLS: [&str; 8] =
    ["http", "https", "mariadb", "mysql", "postgres", "postgresql", "redis", "redis-sentinel"];

/// The protocol of a URL. A URL without one is HTTP.
pub fn protocol(url: &str) -> &str {
    super::UrlParts::new(url).protocol
}

/// How clients send operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    /// The members to which clients send requests, as positions among the names of all members.
    pub to: Vec<usize>,
    /// The timeout of an operation, in nanoseconds; the scenario's timeout if absent.
    pub timeout_ns: Option<u64>,
    /// The functions that the system executes once, however often a request for one operation arrives.
    pub idempotent: Vec<SmolStr>,
    /// The functions that belong to no workload.
    pub own: OwnOperations,
    /// If values are texts, the length of the longest in bytes.
    pub largest_value: Option<u64>,
    /// The stream that reports changes.
    pub watch: Option<Watch>,
    /// The protocol.
    pub by: Carrier,
}

/// The protocol that carries operations to the system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Carrier {
    /// Requests that the file describes. Their URLs determine the protocol, one of [`PROTOCOLS`].
    Requests {
        /// The requests of each function, of [`LOGIN`], [`PREPARE`] and [`ACKNOWLEDGE`], and of micro-operations.
        procedures: BTreeMap<SmolStr, Procedure>,
        /// Statuses and error codes that guarantee that a request had no effect and will have none.
        refused: Vec<SmolStr>,
    },
    /// A program that reads operations and writes results, each as a line of JSON.
    Command {
        /// The command that starts the program.
        command: String,
        /// The functions that the program supports.
        functions: Vec<SmolStr>,
    },
    /// Messages of Maelstrom's protocol, which need no description.
    #[default]
    Messages,
}

/// The requests of one function, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Procedure {
    /// At least one request.
    pub steps: Vec<Call>,
    /// One of [`ISOLATIONS`]. If absent, several statements of SQL are a transaction at the server's default level.
    pub isolation: Option<SmolStr>,
}

/// The isolation levels of SQL, and [`NO_TRANSACTION`].
pub const ISOLATIONS: [&str; 5] =
    ["serializable", "repeatable-read", "read-committed", "read-uncommitted", NO_TRANSACTION];
/// The isolation of steps that each commit by themselves.
pub const NO_TRANSACTION: &str = "none";

/// A request, and how its response is interpreted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The URL of the server. With HTTP, the path of the request is appended to it.
    pub url: String,
    /// With HTTP a method and a path, otherwise a command of Redis, SQL, or a program with its arguments.
    pub request: String,
    /// Whether the request is a program, whose output is the response.
    pub is_program: bool,
    /// The header fields. Only for HTTP.
    pub headers: BTreeMap<String, String>,
    /// The body, which is JSON unless a header says otherwise; none if absent. Only for HTTP.
    pub body: Option<String>,
    /// A file with the certificates to trust, instead of those of this machine. Only for HTTPS.
    pub certificates: Option<String>,
    /// The path of the result in the response, such as `kvs.0.value`. Two paths lead to the halves of pairs.
    pub value: Vec<String>,
    /// Placeholders for later requests, with the paths of their values.
    pub keep: BTreeMap<String, String>,
    /// What the value must be. Otherwise the operation ends here.
    pub condition: Option<Condition>,
    /// The status or error code for a missing key.
    pub absent: Option<SmolStr>,
    /// The status or error code of an operation that the system declined, such as a cas with another value.
    pub mismatch: Option<SmolStr>,
    /// The statuses which mean that the request was executed; if empty, those of a success that is complete.
    pub ok: Vec<SmolStr>,
    /// Set if the response is the first page of a list. Only for HTTP.
    pub next_page: Option<NextPage>,
}

/// How a client gets from one page of a list to the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NextPage {
    /// The response has the URL at this path.
    Link(String),
    /// The response has a value, which the next request passes on.
    Cursor {
        /// Its path in the response.
        path: String,
        /// The query parameter that takes it.
        parameter: String,
    },
    /// This query parameter takes the number of elements so far.
    Offset(String),
}

/// What the value of a response is compared with. The texts can contain placeholders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// It equals this value.
    Is(String),
    /// It is a number, and not less than this one.
    AtLeast(String),
}

/// A request that finds out whether a member is the leader. It is sent on the member's host, past network faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    pub call: Call,
    /// The value that a leader returns; `true` if absent. `{path}` stands for another value of the same response.
    pub is: Option<String>,
    /// The path of the epoch in the response. Of two leaders, the one with the higher epoch counts.
    pub epoch: Option<String>,
}

/// A property of the system's data that a query shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invariant {
    /// What it says, in words.
    pub name: SmolStr,
    /// The query. Without a condition and without `equals`, it must find nothing.
    pub query: Call,
    /// A second query, which must have the same result.
    pub equals: Option<Call>,
    /// The time after the last fault by which it must hold; if absent, it must hold in each sample.
    pub within_ns: Option<u64>,
    /// The time between two samples.
    pub every_ns: u64,
}

impl Call {
    /// Whether a text of the request contains this placeholder, also with a suffix.
    pub fn uses(&self, name: &str) -> bool {
        let texts = [&self.url, &self.request].into_iter().chain(&self.body);
        texts.chain(self.headers.values()).any(|text| uses(text, name))
    }

    /// The same, or a path or the condition contains it.
    pub(super) fn mentions(&self, name: &str) -> bool {
        let compared =
            self.condition.iter().map(|(Condition::Is(text) | Condition::AtLeast(text))| text);
        let mut texts = self.value.iter().chain(self.keep.values()).chain(compared);
        self.uses(name) || texts.any(|text| uses(text, name))
    }
}

/// Whether a text contains this placeholder, also with a suffix.
pub(crate) fn uses(text: &str, name: &str) -> bool {
    let is_it = |piece: &Piece<'_>| matches!(piece, Piece::Name(used) if used.split(':').next() == Some(name));
    pieces(text).iter().any(is_it)
}

impl Access {
    pub fn is_program(&self) -> bool {
        matches!(self.by, Carrier::Command { .. })
    }

    /// Whether clients support a function, or one of the requests beside them.
    pub fn has(&self, name: &str) -> bool {
        match &self.by {
            Carrier::Command { functions, .. } => functions.iter().any(|known| known == name),
            _ => self.procedures_of(name).next().is_some(),
        }
    }

    /// Whether `refused` lists this status or error code.
    pub fn refuses_with(&self, code: &str) -> bool {
        matches!(&self.by, Carrier::Requests { refused, .. } if refused.iter().any(|listed| listed == code))
    }

    /// The function whose values the watch reports, and its workload.
    pub fn watched(&self) -> Option<(&'static str, &'static str)> {
        self.watch.as_ref()?;
        STORING.into_iter().find(|(function, _)| self.has(function) && !self.is_own(function))
    }

    /// The requests of this name, if the file describes them.
    pub fn procedure(&self, name: &str) -> Option<&Procedure> {
        self.procedures().find(|(known, _)| *known == name).map(|(_, procedure)| procedure)
    }

    /// All requests of a function, with those of its micro-operations.
    pub fn procedures_of<'a>(&'a self, function: &'a str) -> impl Iterator<Item = &'a Procedure> {
        let all = self.procedures().filter(move |(name, _)| function_of(name) == function);
        all.map(|(_, procedure)| procedure)
    }

    /// All requests of all procedures.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.procedures().flat_map(|(_, procedure)| &procedure.steps)
    }

    pub(super) fn procedures(&self) -> impl Iterator<Item = (&SmolStr, &Procedure)> {
        match &self.by {
            Carrier::Requests { procedures, .. } => Some(procedures),
            Carrier::Command { .. } | Carrier::Messages => None,
        }
        .into_iter()
        .flatten()
    }

    /// Whether the operations of a function with different keys reach different objects. A program is trusted.
    pub fn has_keys(&self, function: &str) -> bool {
        let has_key = |procedure: &Procedure| procedure.steps.iter().any(|call| call.uses("key"));
        self.procedures_of(function).all(has_key)
    }

    /// The functions of workloads that clients support.
    pub(crate) fn functions(&self) -> Vec<SmolStr> {
        let names: Vec<&str> = match &self.by {
            Carrier::Command { functions, .. } => functions.iter().map(SmolStr::as_str).collect(),
            _ => self.procedures().map(|(name, _)| function_of(name)).collect(),
        };
        let is_function = |name: &&str| {
            ![LEADER, LOGIN, PREPARE, ACKNOWLEDGE, WATCH].contains(name) && !self.is_own(name)
        };
        let mut functions: Vec<SmolStr> =
            names.into_iter().filter(is_function).map(SmolStr::new).collect();
        functions.dedup();
        functions
    }
}

/// `txn` for `txn.read`.
fn function_of(name: &str) -> &str {
    name.split_once('.').map_or(name, |(function, _)| function)
}
