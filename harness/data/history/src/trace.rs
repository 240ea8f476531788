//! The trace: the events of the simulator in order, each with its content as data.

mod event;
mod line;

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::event::{LogLine, LostChange};
use crate::picture::DiskSync;
use crate::stack::ThreadGroup;
use crate::term::{Compound, Field, PackedTerm, Serialised, Shape, Term};
use crate::{Fact, NemesisEvent, NodeIndex, Outcome, Settings, Value};
pub use event::{TraceEvent, TraceKind, TracedMessage};
pub use line::line;

/// All events of the engine, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trace {
    /// The events.
    pub events: Vec<TraceEvent>,
    /// The content of each event if it was requested, else empty.
    pub contents: Vec<EventContent>,
    /// What each message is about, by its number.
    pub messages: BTreeMap<u64, TracedMessage>,
    /// The failpoints at which a node crashed or was paused: time, node and name.
    pub failpoints: Vec<(u64, NodeIndex, SmolStr)>,
    /// In virtual time: the lines that the supervisor adds to the logs of members, in order of time.
    pub logs: Vec<LogLine>,
    /// In virtual time: where the threads of members stood when the run ended.
    pub threads: Vec<ThreadGroup>,
    /// In virtual time: the TCP connections on which the client had the last word, in order of time.
    #[serde(default)]
    pub unanswered_calls: Vec<UnansweredCall>,
    /// In the simulator, with contents: what happened beside the events. Each has the number of the events before it.
    #[serde(skip)]
    pub asides: Vec<(usize, Aside)>,
}

/// What a node or a fault did that is not an event of the trace. It connects the steps of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aside {
    /// The node of the current step wrote to its disk.
    Wrote,
    /// That node began the sync with this tag.
    BeganSync(u64),
    /// That node armed this timer.
    Armed(u64),
    /// The fault with this handle affected that node's step: its clock, its disk or its controls.
    StepTouched {
        /// The handle.
        fault: usize,
    },
    /// The fault with this handle lost, delayed or duplicated a message.
    MessageTouched {
        /// The handle.
        fault: usize,
        /// The number of the message.
        message: u64,
    },
    /// A message outside of the traced times carried an operation that the trace has seen. Only the first one is noted.
    Untraced {
        /// The id of the operation.
        operation: u64,
        /// When the message was sent.
        ns: u64,
    },
}

/// Data that a server received and never replied to on that connection. Some protocols expect no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnansweredCall {
    /// The node that opened the connection.
    pub caller: NodeIndex,
    /// The node that accepted it.
    pub callee: NodeIndex,
    /// When the first unanswered data arrived.
    pub arrived_ns: u64,
    /// Whether the callee had sent data to the caller before, and sent none afterwards on any connection.
    pub has_gone_silent: bool,
}

/// What a [`TraceEvent`] does not say by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventContent {
    /// Nothing: a boot, a crash, a pause or its end.
    Plain,
    /// The message that was sent, delivered or dropped.
    Message(Arc<MessageContent>),
    /// The name that the node gives to its timer.
    Timer(SmolStr),
    /// The result of a sync.
    Sync(Result<(), SyncError>),
    /// The fact that the node reported.
    Fact(Box<Fact>),
    /// The control that began or ended.
    Control(Box<ControlContent>),
    /// The operation that a client invoked.
    Invoke(Box<Invocation>),
    /// How an operation ended, and its result.
    Complete(Outcome, Value),
    /// The injection or the heal of a fault.
    Fault(Box<NemesisEvent>),
    /// One change that the power failure of a real program took back.
    LostChange(Box<LostChange>),
}

/// Why a sync failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncError {
    /// The device reported an error.
    Io,
    /// The disk is full.
    Full,
}

/// What an operator asks of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlContent {
    /// The name of the control.
    pub name: SmolStr,
    /// Its parameters.
    pub settings: Settings,
    /// Whether it has ended.
    pub is_over: bool,
}

/// What a client asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invocation {
    /// The function.
    pub function: SmolStr,
    /// Its object.
    pub key: SmolStr,
    /// Its argument.
    pub argument: Value,
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageContent {
    /// An attempt at an operation.
    Request {
        /// The number that its response repeats.
        number: u64,
        /// The function that it calls.
        function: SmolStr,
        /// All of it.
        term: PackedTerm,
    },
    /// The response to a request.
    Response {
        /// The number of the request.
        number: u64,
        /// The variant of the reply.
        kind: SmolStr,
        /// Whether the operation was executed. Then the only field of the reply is its result.
        is_ok: bool,
        /// The reply.
        reply: PackedTerm,
    },
    /// A call between two nodes, or its answer.
    Call {
        /// The same for the call and its answer.
        number: u64,
        /// Whether it is the answer.
        is_answer: bool,
        /// All of it but the number.
        term: PackedTerm,
    },
    /// Any other message.
    Data(PackedTerm),
    /// What a real program sent, or the `Debug` text of a type whose serialised form hides its content.
    Text(SmolStr),
}

impl Trace {
    /// The message that an event sent, delivered or dropped; `None` if the trace does not have its sending.
    pub fn message(&self, event: &TraceEvent) -> Option<&TracedMessage> {
        let is_message =
            matches!(event.kind, TraceKind::Send | TraceKind::Deliver | TraceKind::Drop);
        self.messages.get(&event.detail).filter(|_| is_message)
    }

    /// The events with their contents; none unless those were requested.
    pub fn with_contents(
        &self,
    ) -> impl DoubleEndedIterator<Item = (&TraceEvent, &EventContent)> + ExactSizeIterator {
        self.events.iter().zip(&self.contents)
    }

    /// The syncs that have ended; none unless contents were requested.
    pub fn syncs(&self) -> impl Iterator<Item = DiskSync> {
        self.with_contents().filter_map(|(event, content)| {
            let EventContent::Sync(result) = content else { return None };
            Some(DiskSync { ns: event.ns, node: event.node, has_failed: result.is_err() })
        })
    }
}

impl EventContent {
    /// The message, if it is one.
    pub fn message(&self) -> Option<&MessageContent> {
        if let Self::Message(message) = self { Some(message) } else { None }
    }
}

impl MessageContent {
    /// A message as data if its type allows that, and else as its `Debug` text.
    pub fn from_value(message: &(impl Serialize + Debug)) -> Self {
        Self::from_serialised(Serialised::from_value(message), message)
    }

    fn from_serialised(serialised: Serialised, message: &dyn Debug) -> Self {
        let Serialised { term, is_opaque } = serialised;
        if is_opaque || term == Term::NIL {
            Self::Text(format!("{message:?}").into())
        } else {
            Self::Data(term.pack())
        }
    }

    /// The message as a tree.
    pub fn term(&self) -> Term {
        match self {
            Self::Request { term, .. } | Self::Call { term, .. } | Self::Data(term) => {
                term.unpack()
            }
            Self::Response { number, reply, .. } => {
                let fields = vec![
                    Field { label: "number".into(), value: Term::Integer((*number).into()) },
                    Field { label: "reply".into(), value: reply.unpack() },
                ];
                let response = Compound { name: "Response".into(), shape: Shape::Struct, fields };
                Term::Compound(Box::new(response))
            }
            Self::Text(text) => Term::from_debug(text),
        }
    }

    /// About how much memory it takes.
    pub fn bytes(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Request { term, .. }
                | Self::Response { reply: term, .. }
                | Self::Call { term, .. }
                | Self::Data(term) => term.size(),
                Self::Text(text) => text.len(),
            }
    }
}

impl fmt::Display for MessageContent {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => to.write_str(text),
            _ => fmt::Display::fmt(&self.term(), to),
        }
    }
}
