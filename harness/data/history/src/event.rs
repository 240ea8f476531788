//! Events: what Wrack itself observes of real programs. What nodes report are [facts](crate::fact).
//!
//! Results store these types with serde, which makes the names of
//! their variants and fields part of that format. `wrack-plain-text` has the words for them.

mod disk;
mod log;
mod member;
mod monitored;
mod note;
mod progress;
mod subscription;
mod test_run;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
use crate::stack::{FaultBacktrace, Passed};
pub use disk::{
    Damage, DiskChange, FileAccess, FileLength, LaterRead, LossReason, LostChange, SyncOutcome,
};
pub use log::{
    FailedSync, HttpAction, HttpFault, LogEntry, LogLine, ShortWrite, Stall, StallPoint,
};
pub use member::{
    Exit, ExitPolicy, ExitStatus, MemberEvent, is_damaged, is_due_to_damage, refusing,
};
pub use monitored::{
    Assertion, ErrorClass, Errors, Mention, MentionedRequest, Row, Sampled, Settling,
};
pub use note::{Leadership, Note, Severity};
pub use progress::{Outage, UnansweredAttempt, late_recovery_ns};
pub use subscription::{Delivery, DeliveryOrder, Notice, Reported, Subscription, WatchPromise};
pub use test_run::{TestFailure, TestOutcome, TestRun};

/// An observation with its time and its member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// Nanoseconds since the run began.
    pub ns: u64,
    /// The member; 0 for an event of the whole run.
    pub node: NodeIndex,
    /// What was observed.
    pub kind: EventKind,
}

/// What Wrack can observe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// The member exited, or its disk was damaged.
    Member(MemberEvent),
    /// A fault hit the member at this stack.
    Stack(FaultBacktrace),
    /// Members passed a call site.
    Place(Passed),
    /// The member answered an operation.
    Answer {
        /// The operation's id in the history.
        operation: u64,
    },
    /// The member returned this many results of a function.
    Results {
        /// The function.
        function: SmolStr,
        /// The number of its operations that the member answered with ok.
        count: u64,
    },
    /// The transactions of the whole system keep an isolation level, or break it.
    Level {
        /// The name of the level.
        name: SmolStr,
        /// `None` if that is not known.
        holds: Option<bool>,
    },
    /// A run in virtual time executed this file, or its programs inherited this variable.
    Program {
        /// Its path, or `$` and its name.
        path: SmolStr,
        /// A hash of its contents.
        hash: SmolStr,
    },
    /// The final reads waited for acknowledged changes.
    Settling(Settling),
    /// The members disagreed on the key of this final read, and no answer changed in the time that they had to converge.
    Stuck {
        /// The id of the read.
        operation: u64,
    },
    /// The member had errors that are alike. The event has the time of the first one.
    Errors(Errors),
    /// A subscription of a watcher has ended.
    Subscription(Subscription),
    /// An invariant was sampled.
    Sampled(Sampled),
    /// The first row that contradicts an invariant.
    Row(Row),
    /// A message or a line of a log contains a value of such a row, or that of a lost change.
    Mention(Mention),
    /// A program has declared or evaluated an assertion.
    Assertion(Assertion),
    /// This machine, or the program of a client, has delayed an operation.
    LateStart,
    /// A program for Maelstrom wrote an odd message, which breaks no guarantee.
    Remark(SmolStr),
    /// A note or a warning about the run as a whole.
    Note(Note),
    /// The member has exited, and its description says what that means.
    ExitPolicy(ExitPolicy),
    /// An operation had failed when the clients stopped, and Wrack has repeated it until the time of the event.
    Outage(Outage),
    /// The member had not answered an attempt by the time of the event, and no fault explains that.
    Unanswered(UnansweredAttempt),
    /// The member is a service that has done its work, or an optional one that did not start. No fault can act on it.
    Finished,
    /// The test suite of the system has run once.
    TestRun(TestRun),
    /// The command of an action has failed on the member.
    ActionFailed {
        /// The id of the action.
        action: u32,
        /// How the command ended.
        error: SmolStr,
    },
}

impl Event {
    /// What happened to the member, if it is such an event.
    pub fn member_event(&self) -> Option<&MemberEvent> {
        if let EventKind::Member(event) = &self.kind { Some(event) } else { None }
    }

    /// How the member exited, if it is an exit.
    pub fn exit(&self) -> Option<&Exit> {
        if let MemberEvent::Exited(exit) = self.member_event()? { Some(exit) } else { None }
    }

    /// What its disk has suffered, if it is damage.
    pub fn damage(&self) -> Option<&Damage> {
        if let MemberEvent::Damaged(damage) = self.member_event()? { Some(damage) } else { None }
    }

    /// Where the member stood, if it is the hit of a fault.
    pub fn backtrace(&self) -> Option<&FaultBacktrace> {
        if let EventKind::Stack(backtrace) = &self.kind { Some(backtrace) } else { None }
    }

    /// The operation that the member answered, if it is an answer.
    pub fn answered(&self) -> Option<u64> {
        if let EventKind::Answer { operation } = self.kind { Some(operation) } else { None }
    }

    /// The outage, if it is the end of a wait for one.
    pub fn outage(&self) -> Option<&Outage> {
        if let EventKind::Outage(outage) = &self.kind { Some(outage) } else { None }
    }

    /// The note, if it is one.
    pub fn note(&self) -> Option<&Note> {
        if let EventKind::Note(note) = &self.kind { Some(note) } else { None }
    }

    /// The run of the test suite, if it is one.
    pub fn test_run(&self) -> Option<&TestRun> {
        if let EventKind::TestRun(run) = &self.kind { Some(run) } else { None }
    }

    /// The errors, if it is a group of them.
    pub fn errors(&self) -> Option<&Errors> {
        if let EventKind::Errors(errors) = &self.kind { Some(errors) } else { None }
    }
}
