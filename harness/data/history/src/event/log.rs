//! The log of a member: what its programs write, and what Wrack did to them.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use super::LostChange;
use crate::NodeIndex;
use crate::stack::Stack;

/// A line of the log of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLine {
    /// Nanoseconds since the run began.
    pub ns: u64,
    /// The member.
    pub node: NodeIndex,
    /// What it says.
    pub entry: LogEntry,
}

/// The content of a [`LogLine`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogEntry {
    /// A program wrote this text.
    Output(SmolStr),
    /// A thread was held back.
    Stall(Box<Stall>),
    /// A power failure took back a change.
    LostChange(Box<LostChange>),
    /// A full disk took only a part of a write, or nothing.
    ShortWrite(Box<ShortWrite>),
    /// A sync returned an input/output error.
    FailedSync(Box<FailedSync>),
    /// A fault hit a request to the member.
    HttpFault(Box<HttpFault>),
    /// A line of Wrack in a result of an earlier release, which has only its words.
    Stored(SmolStr),
}

/// A thread was held back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stall {
    /// The name of its program.
    pub program: SmolStr,
    /// For how long, in nanoseconds.
    pub length_ns: u64,
    /// Where it stood.
    #[serde(flatten)]
    pub point: StallPoint,
    /// The name of its call site, as [`Passed`](crate::stack::Passed) has it; `None` outside the program's own code.
    pub call_site: Option<SmolStr>,
    /// Its stack, which results do not store.
    #[serde(skip)]
    pub stack: Option<Stack>,
}

/// Where a thread was held back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum StallPoint {
    /// Right before a system call.
    BeforeCall {
        /// The call that it had made.
        previous_call: SmolStr,
        /// The call that it was about to make.
        next_call: SmolStr,
    },
    /// Before an instruction that can access memory.
    InMemory {
        /// Whether another thread is known to have changed that memory meanwhile.
        is_contended: bool,
    },
}

/// A write for which the disk had too little space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShortWrite {
    /// The name that its file had then.
    pub file: SmolStr,
    /// The number of bytes that the program wanted to write.
    pub length: u64,
    /// The number that the call returned; 0 if it failed.
    pub written: u64,
    /// The name of its call site, as for a [`Stall`].
    pub call_site: Option<SmolStr>,
}

/// A sync that returned an input/output error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedSync {
    /// The name that its file or folder had then; `None` for a sync of mapped memory or of the whole disk.
    pub file: Option<SmolStr>,
    /// The name of its call site, as for a [`Stall`].
    pub call_site: Option<SmolStr>,
}

/// A request that the fault `http-failure` has hit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpFault {
    /// Its method.
    pub method: SmolStr,
    /// Its path.
    pub path: SmolStr,
    /// What happened to it.
    pub action: HttpAction,
}

/// What `http-failure` does to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HttpAction {
    /// It is not executed, and gets this status.
    Status(u16),
    /// It is executed, and gets no answer.
    Lose,
    /// Its answer is late.
    Delay {
        /// By how many nanoseconds.
        ns: u64,
    },
    /// It is executed twice.
    Duplicate,
}

impl LogLine {
    /// A line that a program of the member wrote.
    pub fn from_output(ns: u64, node: NodeIndex, text: impl Into<SmolStr>) -> Self {
        Self { ns, node, entry: LogEntry::Output(text.into()) }
    }

    /// Its text, if a program wrote it.
    pub fn output(&self) -> Option<&SmolStr> {
        if let LogEntry::Output(text) = &self.entry { Some(text) } else { None }
    }

    /// The stall, if it tells of one.
    pub fn stall(&self) -> Option<&Stall> {
        if let LogEntry::Stall(stall) = &self.entry { Some(stall) } else { None }
    }
}
