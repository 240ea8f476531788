//! Where one request or change spent its time, as a tracing tool shows it. `wrack-plain-text` has the words.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::call_graph::CallError;
use crate::mechanism::Absence;

/// A longer waterfall merges the spans that repeat.
const SPANS_MAX: usize = 24;

/// The critical path of one request or change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waterfall {
    /// What took this path.
    pub subject: Subject,
    /// When it began.
    pub from_ns: u64,
    /// When it ended, or when the run did.
    pub to_ns: u64,
    /// In order of their start. A call comes before the spans inside it; other spans do not overlap.
    pub spans: Vec<Span>,
}

/// What a waterfall follows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the documentation of each variant explains its fields")]
pub enum Subject {
    /// The request of a user.
    Request { function: SmolStr, is_served: bool },
    /// A call between two parts of an architecture.
    Call { is_served: bool },
    /// An event on its way to a consumer, or a write on its way to a replica.
    Change,
}

/// One row of a waterfall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// What happened.
    pub wait: Wait,
    /// The number of calls around it.
    pub depth: u8,
    /// When it began.
    pub from_ns: u64,
    /// When it ended.
    pub to_ns: u64,
    /// The number of equal spans that it stands for.
    pub count: u32,
    /// Their total length.
    pub spent_ns: u64,
}

/// What a request or change waited for, or what ended an attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Wait {
    /// What it was.
    pub kind: WaitKind,
    /// Where it was. For a message, the sender.
    pub node: NodeIndex,
    /// The receiver of a message or call; otherwise `node` again.
    pub peer: NodeIndex,
}

/// The kinds of waits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitKind {
    /// One attempt to call this function.
    Call(SmolStr),
    /// A message was in transit.
    Network,
    /// The network lost the messages to the peer.
    Lost,
    /// Messages did not reach the peer.
    Unreachable(Absence),
    /// The node itself was down or paused.
    Stopped(Absence),
    /// All workers were busy.
    Queue,
    /// The node was processing.
    Work,
    /// A disk sync was in progress.
    Disk,
    /// Nothing happened until a timer fired.
    Timer,
    /// The node sent the same thing to the peer again and again, although it arrived.
    Resending,
    /// The pause before a retry.
    Backoff,
    /// The node had reached its limit of concurrent calls to the peer.
    Pool,
    /// The node held it, for a reason that its messages do not show.
    Held,
    /// The node gave up a call to the peer, or did not make it.
    Failed(CallError),
    /// The node answered with this error.
    Rejected(SmolStr),
    /// The node told its caller to ask another one.
    Redirected,
    /// An ordered queue held it back, because an earlier event with its key was waiting to be delivered again.
    Blocked,
    /// A queue had sent it to the peer, got no confirmation, and waited before it delivered it again.
    Redelivery,
    /// Another transaction held the row.
    RowLock,
    /// The node had used up its CPU limit.
    Throttled,
}

impl WaitKind {
    /// This kind of wait inside one node.
    pub fn at(self, node: NodeIndex) -> Wait {
        self.between(node, node)
    }

    /// This kind of wait of a node for a peer.
    pub fn between(self, node: NodeIndex, peer: NodeIndex) -> Wait {
        Wait { kind: self, node, peer }
    }

    /// Whether it ends an attempt, and takes no time.
    pub fn is_failure(&self) -> bool {
        matches!(self, Self::Failed(_) | Self::Rejected(_) | Self::Redirected)
    }
}

impl Span {
    /// A single span.
    pub fn new(wait: Wait, depth: u8, from_ns: u64, to_ns: u64) -> Self {
        Self { wait, depth, from_ns, to_ns, count: 1, spent_ns: to_ns.saturating_sub(from_ns) }
    }
}

impl Waterfall {
    /// How long it took.
    pub fn length_ns(&self) -> u64 {
        self.to_ns.saturating_sub(self.from_ns)
    }

    /// The same path in a bounded number of rows. Tiny spans go if that is enough; otherwise equal spans merge.
    #[must_use]
    pub fn condensed(mut self) -> Self {
        if self.spans.len() <= SPANS_MAX {
            return self;
        }
        let length_ns = self.length_ns();
        let is_tiny = |span: &Span| {
            let is_wait =
                !span.wait.kind.is_failure() && !matches!(span.wait.kind, WaitKind::Call(_));
            is_wait && span.spent_ns < length_ns / 100
        };
        let tiny = Vec::from_iter(self.spans.iter().filter(|span| is_tiny(span)));
        let tiny_ns: u64 = tiny.iter().map(|span| span.spent_ns).sum();
        if self.spans.len() - tiny.len() <= SPANS_MAX && tiny_ns < length_ns / 10 {
            self.spans.retain(|span| !is_tiny(span));
            return self;
        }
        let mut spans: Vec<Span> = Vec::new();
        for span in self.spans {
            let is_equal = |row: &&mut Span| row.wait == span.wait && row.depth == span.depth;
            let Some(row) = spans.iter_mut().find(is_equal) else {
                spans.push(span);
                continue;
            };
            row.to_ns = row.to_ns.max(span.to_ns);
            row.count += span.count;
            row.spent_ns += span.spent_ns;
        }
        while spans.len() > SPANS_MAX {
            let weight = |row: &usize| (spans[*row].wait.kind.is_failure(), spans[*row].spent_ns);
            spans.remove((0..spans.len()).min_by_key(weight).unwrap_or(0));
        }
        Self { spans, ..self }
    }
}
