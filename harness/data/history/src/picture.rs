//! The picture of a run: data for the charts and diagrams of a report.
//!
//! It is measured during the run, when all facts and messages are available. Its size is bounded
//! for runs of any length, and it is stored next to a result that is kept in full. A report of a
//! run without a picture omits these charts.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::cluster::Cluster;
use crate::diagram::Diagram;
use crate::event::LogLine;
use crate::extent::Extent;
use crate::gate::Unit;
use crate::objective_chart::{Blame, Curve, ObjectiveChart};

/// Data for the charts and diagrams of a report.
///
/// `wrack-store` stores it as `picture.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Picture {
    /// Values over time.
    pub series: Vec<Series>,
    /// The charts of the objectives, in the order of these.
    pub objectives: Vec<ObjectiveChart>,
    /// Measured metrics without an objective.
    pub metrics: Vec<Metric>,
    /// The error budget, if the scenario has one or requires availability.
    pub budget: Option<Budget>,
    /// Messages around the first reported anomaly.
    pub space_time: Option<SpaceTime>,
    /// The syncs within the windows of these messages, in order of time.
    pub syncs: Vec<DiskSync>,
    /// The steps that led to the first reported anomalies.
    pub stories: Vec<Story>,
    /// What the members of a running system logged around the first reported anomaly, in order of time.
    pub logs: Vec<LogLine>,
    /// When the anomaly became likely, if that was determined.
    pub causes: Option<Causes>,
    /// Why the anomalies happened, beginning with the first reported one.
    pub why: Vec<Cause>,
    /// The state of the nodes and links over time.
    pub cluster: Option<Cluster>,
    /// How far each violated guarantee was violated.
    pub extents: Vec<Extent>,
}

/// The cause of one or more anomalies of a guarantee.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// The indices of the anomalies among all of the run. The account tells the first one.
    pub anomalies: Vec<u32>,
    /// What went wrong.
    pub account: CauseAccount,
    /// The numbers of the faults that the account names, from 1.
    pub faults: Vec<u32>,
    /// The sequence diagram of the first of these anomalies.
    #[serde(default)]
    pub diagram: Diagram,
    /// What reruns have shown about the faults.
    #[serde(default)]
    pub necessity: Necessity,
    /// Whether a named fault also hit nodes on which the anomaly does not depend.
    #[serde(default)]
    pub has_spared_nodes: bool,
}

/// Whether an anomaly needs the faults that its [`Cause`] names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Necessity {
    /// No rerun has decided it.
    #[default]
    Unknown,
    /// The guarantee is also violated without any faults.
    ViolatedWithoutFaults,
    /// The anomaly needs faults, but no single one.
    NoSingleFault,
    /// This anomaly disappears without any one of the faults, but others may remain.
    NeededForAnomaly,
    /// The guarantee holds in the whole run without any one of the faults.
    NeededForViolation,
}

/// A cause in words.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CauseAccount {
    /// The mechanism, in one plain sentence.
    pub summary: String,
    /// Whether Wrack found no mechanism, so that the summary only says what is known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unexplained: bool,
    /// What happened, in order of time.
    pub steps: Vec<CauseStep>,
    /// What reruns have shown, and what is not known.
    pub remarks: Vec<String>,
    /// The bug that a built-in variant documents, if this is the anomaly that the variant expects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub documented_bug: Option<String>,
    /// The faults that triggered the anomaly, in a short sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<String>,
    /// How the run differs from the same run of the correct design.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison: Option<String>,
}

/// One step towards an anomaly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CauseStep {
    /// What happened.
    pub text: String,
    /// The stack that belongs to it, the innermost frame first.
    pub frames: Vec<String>,
    /// The events of the run that it names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub anchors: Vec<Anchor>,
}

/// An event that a cause names, so that diagrams can show it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    /// When it happened; for a message, when it was sent.
    pub ns: u64,
    /// Where it happened; for a message, the sender.
    pub node: NodeIndex,
    /// A few words without the node: `still thinks it is the leader`. May be empty for a message or an answer.
    pub label: String,
    /// What kind of event it is.
    pub kind: AnchorKind,
}

/// The kind of an [`Anchor`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AnchorKind {
    /// The node's state changed.
    State,
    /// The node took the step that went wrong.
    Mistake,
    /// A fault hit the node.
    Fault,
    /// The node sent a message.
    Message {
        /// The receiver.
        to: NodeIndex,
        /// When it arrived; absent if it was lost.
        arrived_ns: Option<u64>,
    },
    /// The node answered an operation.
    Answer {
        /// The operation's id in the history.
        operation: u64,
    },
}

impl From<String> for CauseAccount {
    fn from(summary: String) -> Self {
        Self { summary, ..Self::default() }
    }
}

/// When an anomaly became likely: the share of continuations of a run that end in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Causes {
    /// The anomaly's code.
    pub code: SmolStr,
    /// Continuations from several moments, in order of time.
    pub curve: Vec<Continued>,
    /// The events that raised the share, in order of time.
    pub decisive: Vec<Decisive>,
}

impl Causes {
    /// What the curve says if there is no decisive event.
    pub fn without_event(&self) -> String {
        let first = self.curve.first().map_or(0, |one| one.per_million());
        match first > 500_000 {
            true => {
                "the anomaly was likely from the beginning: the planned faults lead to it".into()
            }
            false => "no single event made the anomaly likely".into(),
        }
    }
}

/// An event that made an anomaly more likely.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decisive {
    /// Virtual time.
    pub ns: u64,
    /// What happened, in words.
    pub what: String,
    /// Continuations from before the event.
    pub before: Continued,
    /// Continuations from right after it.
    pub after: Continued,
}

/// Continuations of a run from one moment, with other random draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Continued {
    /// Virtual time.
    pub ns: u64,
    /// Continuations that end in the anomaly.
    pub found: u64,
    /// All continuations.
    pub of: u64,
}

impl Continued {
    /// The share that ends in the anomaly, in millionths.
    pub fn per_million(self) -> i64 {
        (self.found * 1_000_000 / self.of.max(1)) as i64
    }

    /// The same share in words: `84%`.
    pub fn percent(self) -> String {
        format!("{}%", (self.per_million() + 5_000) / 10_000)
    }
}

impl Picture {
    /// Whether nothing was measured.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The metric of the objective with this index over time, if the picture has it.
    pub fn curve(&self, objective: usize) -> Option<&Curve> {
        self.objectives.get(objective)?.curve.as_ref()
    }

    /// Why that objective was missed, if the picture has the reason.
    pub fn blame(&self, objective: usize) -> Option<Blame> {
        self.objectives.get(objective)?.blame
    }
}

/// A metric of the whole run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Metric {
    /// `write-success`, `latency p99 of all` …
    #[serde(deserialize_with = "crate::metric::stored")]
    pub name: SmolStr,
    /// The observed value in words.
    pub observed: String,
}

/// A value over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    /// One of the names in [`series`].
    pub name: SmolStr,
    /// The unit of the values.
    pub unit: Unit,
    /// The node that the values belong to; absent for values of the whole run.
    pub node: Option<NodeIndex>,
    /// Ascending times in virtual nanoseconds, each with the value from then on.
    pub points: Vec<(u64, i64)>,
}

/// Names of series.
pub mod series {
    /// Difference between a node's wall clock and the actual time.
    pub const CLOCK_OFFSET: &str = "clock-offset";
    /// The highest index that a node knows to be committed.
    pub const COMMIT_INDEX: &str = "commit-index";
    /// Age of the oldest change that a copy or replica has not applied.
    pub const REPLICA_LAG: &str = "replica-lag";
    /// Longest actual time between the cause of an event and the end of its processing.
    pub const EVENT_LAG: &str = "event-lag";
    /// The same time, measured with the clocks of the nodes.
    pub const EVENT_LAG_AS_SEEN: &str = "event-lag-as-seen";
    /// The largest staleness of the reads that began in an interval.
    pub const STALENESS: &str = "staleness";
    /// Age of the oldest acknowledged change that a consumer has not processed.
    pub const STALENESS_OF_CONSUMER: &str = "staleness-of-consumer";
    /// Number of pending items: events in queues, changes that copies have not applied.
    pub const BACKLOG: &str = "backlog";
    /// Number of external resources without an owner.
    pub const ORPHANS: &str = "orphans";
    /// Number of effects that the audit trail lacks.
    pub const UNAUDITED: &str = "unaudited";
    /// Number of accesses after a revocation so far.
    pub const UNAUTHORISED: &str = "unauthorised-access";
}

/// The error budget of a run over time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Budget {
    /// The share of operations that must end ok, in millionths.
    pub objective_per_million: u32,
    /// Whether the scenario declares the budget. Otherwise it is the objective of availability.
    pub declared: bool,
    /// The remaining part of the run's budget, in millionths of it; negative if it is exceeded.
    pub remaining: Vec<(u64, i64)>,
    /// The burn rate of each pair of windows.
    pub burns: Vec<Burn>,
}

/// The burn rate of a pair of windows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Burn {
    /// The long and the short window: `1h/5m`.
    pub windows: SmolStr,
    /// `page` or `ticket`.
    pub severity: SmolStr,
    /// The burn rate that both windows must exceed, in tenths.
    pub threshold_tenths: u32,
    /// The lower burn rate of the two windows, in tenths.
    pub points: Vec<(u64, i64)>,
    /// When the alert would have fired.
    pub fired_ns: Option<u64>,
    /// Time from the first fault to `fired_ns`.
    pub detected_after_ns: Option<u64>,
    /// Time from `fired_ns` until the alert would have stopped firing.
    pub recovered_after_ns: Option<u64>,
}

/// Messages between nodes, and the facts that nodes reported at the same time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpaceTime {
    /// The time ranges that are shown, in order.
    pub windows: Vec<(u64, u64)>,
    /// In order of sending.
    pub messages: Vec<Message>,
    /// In order of time.
    pub marks: Vec<Mark>,
    /// Number of messages in these ranges that are omitted because there are too many.
    pub left_out: u64,
}

/// A message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The sender.
    pub from: NodeIndex,
    /// The receiver.
    pub to: NodeIndex,
    /// When.
    pub sent_ns: u64,
    /// When it was delivered or lost; absent if neither happened within the ranges.
    pub ended_ns: Option<u64>,
    /// Whether it was lost.
    pub lost: bool,
    /// Its content.
    pub text: SmolStr,
    /// `Request`, `Response`, or the design's name for this kind of message.
    #[serde(default)]
    pub kind: SmolStr,
}

/// A fact that a node reported, an action of the nemesis on the node, or a line of its log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// When.
    pub ns: u64,
    /// The node.
    pub node: NodeIndex,
    /// A description in a few words.
    pub text: SmolStr,
}

/// A sync of a disk has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskSync {
    /// When.
    pub ns: u64,
    /// The node.
    pub node: NodeIndex,
    /// Whether it returned an error.
    pub has_failed: bool,
}

/// The steps that led to an anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Story {
    /// The index of the anomaly among all of the run.
    pub anomaly: u32,
    /// In order of time.
    pub steps: Vec<Step>,
    /// Number of omitted steps.
    pub left_out: u32,
}

/// One step of a story.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// When, in virtual nanoseconds since the run began.
    pub ns: u64,
    /// What kind of step it is.
    pub kind: StepKind,
    /// A clause that describes the step.
    pub text: String,
    /// What a report can conclude from the step; absent in results of earlier versions.
    pub meaning: Option<Meaning>,
}

impl Step {
    /// A step from which a report concludes nothing.
    pub fn new(ns: u64, kind: StepKind, text: String) -> Self {
        Self { ns, kind, text, meaning: Some(Meaning::Nothing) }
    }
}

/// What a report can conclude from a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Meaning {
    /// A server responded to a client.
    Response {
        /// Whether another node already had the server's role in a later epoch.
        outdated: bool,
        /// The number of a fault that affected the server, from 1.
        fault: Option<u32>,
    },
    /// A node sent a message that carries an operation.
    Message {
        /// The sender.
        from: String,
        /// The kind and the receiver: `Publish to broker`.
        message: String,
        /// The operation in words.
        operation: String,
    },
    /// A node answered an operation from its cache.
    CacheHit {
        /// The node.
        node: String,
        /// The operation in words.
        operation: String,
    },
    /// Nothing.
    Nothing,
}

/// The kind of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// The nemesis injected or healed a fault.
    Fault,
    /// A node changed: it crashed, booted, paused or took a role.
    Node,
    /// A client invoked or completed an operation.
    Client,
    /// A node acted on one of the operations.
    Effect,
}
