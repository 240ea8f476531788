//! The sequence diagram of an anomaly: the few messages, faults and state changes that led to it.

use serde::{Deserialize, Serialize};

use crate::NodeIndex;
use crate::picture::Message;

/// A sequence diagram. In results of earlier releases, it has no rows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagram {
    /// In order of time.
    pub rows: Vec<Row>,
    /// The messages that the diagram draws or that its cause names. The timeline keeps and marks them.
    pub messages: Vec<Message>,
}

/// One event of a diagram.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// Nanoseconds since the run began.
    pub ns: u64,
    /// Where it is drawn.
    pub shape: Shape,
    /// How it is highlighted.
    pub tone: Tone,
    /// What happened, without the node and the time: `becomes leader`.
    pub label: String,
    /// For the violation, what the guarantee requires instead: `expected 340 or newer`.
    pub expected: Option<String>,
}

/// The form of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// A box on one lane.
    Note(Lane),
    /// A message.
    Arrow {
        /// The sender.
        from: Lane,
        /// The receiver.
        to: Lane,
        /// Whether it never arrived.
        is_lost: bool,
    },
    /// A box across all lanes.
    Across,
}

/// A participant of a diagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lane {
    /// A node or a client of the run.
    Node(NodeIndex),
    /// A process of a history whose clients have no names.
    Process(u32),
    /// The whole system, if it is not known which node served a request.
    System,
}

/// The part that an event plays, from the least to the most prominent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tone {
    /// An ordinary message or state change.
    Plain,
    /// An injected fault, or its direct effect.
    Fault,
    /// The step in which a node went wrong.
    Mistake,
    /// The event that violates the guarantee.
    Violation,
}

impl Row {
    /// A row without a highlight.
    pub fn new(ns: u64, shape: Shape, label: impl Into<String>) -> Self {
        Self { ns, shape, tone: Tone::Plain, label: label.into(), expected: None }
    }

    /// A box on the lane of a node.
    pub fn note(ns: u64, node: NodeIndex, label: impl Into<String>) -> Self {
        Self::new(ns, Shape::Note(Lane::Node(node)), label)
    }

    /// The same row with another highlight.
    #[must_use]
    pub fn with_tone(self, tone: Tone) -> Self {
        Self { tone, ..self }
    }

    /// The same row as the violation.
    #[must_use]
    pub fn violating(self, expected: String) -> Self {
        Self { tone: Tone::Violation, expected: Some(expected), ..self }
    }
}

impl Shape {
    /// A message that arrived.
    pub fn arrow(from: Lane, to: Lane) -> Self {
        Self::Arrow { from, to, is_lost: false }
    }

    /// The lanes that it touches, the sender first.
    pub fn lanes(self) -> Vec<Lane> {
        match self {
            Self::Note(lane) => vec![lane],
            Self::Arrow { from, to, .. } => vec![from, to],
            Self::Across => Vec::new(),
        }
    }
}
