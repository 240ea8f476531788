//! Notes and warnings about a run as a whole. Only the [account](crate::account) of a run decides its verdict, so whatever
//! leaves a part of the input untested must also raise a doubt. Some variants remain only for stored results.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// Something that the reader of a result should know. A note that any code has to recognise needs its own variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// A sentence that is only ever shown.
    Info(SmolStr),
    /// The supervisor cannot hide this processor's random numbers from programs.
    CpuidNotTrapped,
    /// No call to a mock had an idempotency key where the system file expects one.
    NoIdempotencyKey {
        /// The name of the mock.
        mock: SmolStr,
        /// The header, query parameter or field in which it looked.
        field: SmolStr,
    },
    /// A member led with a lower epoch than an earlier leader.
    EpochWentBack {
        /// How often that happened.
        times: u64,
        /// The leader with the highest epoch before it first happened.
        before: Leadership,
        /// The first leader with a lower epoch.
        after: Leadership,
    },
    /// Some answers match no rule of the system file, so their outcome is unknown.
    UnexplainedAnswers {
        /// How many.
        count: u64,
        /// The first of these answers.
        first: SmolStr,
    },
    /// No thread could be stalled in some code, so races in it stay hidden.
    RacesNotSearched {
        /// Which code, and why.
        code: SmolStr,
    },
    /// All members but one refuse reads, so the final reads cannot compare replicas.
    OneMemberServesReads,
    /// A client program reports cas mismatches like errors, so the metrics exclude every cas.
    CasNotMeasured,
    /// Equivalent servers or regions get different loads, because the clients do not divide evenly among them.
    UnevenLoad {
        /// Each server or region, with its number of clients.
        clients: Vec<(SmolStr, u32)>,
    },
    /// Calls in an architecture ran into a timeout that its file does not state. Only results from before release 0.6 have it.
    DefaultTimeout {
        /// The callers and callees.
        calls: Vec<(SmolStr, SmolStr)>,
        /// The default.
        timeout_ns: u64,
    },
    /// The load of the scenario cannot test some promises of its architecture.
    PromisesNotChecked {
        /// Each promise, with the reason.
        promises: Vec<SmolStr>,
    },
    /// The tasks of a service ran on one thread, and mostly in a fixed order.
    TasksTakeTurns,
    /// A service used turmoil's own TCP sockets, which deliver each write as one read.
    TcpKeepsWrites,
    /// Wrack could not test whether a service keeps its data outside of its hosts.
    StaticsNotChecked,
    /// A failed test was excused, although Wrack could not show that an outage made it fail. Only the first one is noted.
    TestFailureNotChecked {
        /// The name of the test.
        test: SmolStr,
        /// When its run ended, in nanoseconds since the run began.
        ns: u64,
        /// Why it failed.
        message: SmolStr,
        /// Why it may or may not have got a wrong answer.
        doubt: SmolStr,
    },
    /// The test suite skips tests even without faults, so the run says nothing about what they check.
    TestsSkipped {
        /// Their number in the smoke test.
        count: u64,
    },
    /// A member polls in a loop that never sleeps, which makes a run expensive.
    BusyPolling {
        /// The name of the member.
        member: SmolStr,
    },
    /// Wrack stalled threads in a run with SLOs.
    StallsAffectMetrics,
    /// A disk was full in real time, where Wrack cannot see whether that made a call fail.
    FailedWritesNotCounted,
    /// The tests failed after the faults, and passed again only after a long pause in which they sent no requests.
    RecoveredDuringPause {
        /// The length of that pause, in nanoseconds.
        pause_ns: u64,
    },
}

/// A member's claim to lead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leadership {
    /// The name of the member.
    pub member: SmolStr,
    /// The epoch that it reported.
    pub epoch: u64,
    /// When it did, in nanoseconds since the run began.
    pub ns: u64,
}

/// Where a note is shown, from least to most prominent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// In the run's report, and with `--verbose`.
    Detail,
    /// Wherever the run is shown.
    Info,
    /// Also in the summary of a sweep, even if the run is valid.
    Warning,
}

impl Note {
    /// Where it is shown.
    pub fn severity(&self) -> Severity {
        match self {
            // A run that does not repeat names the processor in a note of its own.
            Self::CpuidNotTrapped => Severity::Detail,
            Self::Info(_) | Self::OneMemberServesReads => Severity::Info,
            Self::NoIdempotencyKey { .. }
            | Self::CasNotMeasured
            | Self::TasksTakeTurns
            | Self::TcpKeepsWrites
            | Self::StaticsNotChecked
            | Self::FailedWritesNotCounted
            | Self::TestFailureNotChecked { .. }
            | Self::TestsSkipped { .. }
            | Self::RecoveredDuringPause { .. }
            | Self::StallsAffectMetrics
            | Self::BusyPolling { .. }
            | Self::UnevenLoad { .. }
            | Self::DefaultTimeout { .. }
            | Self::PromisesNotChecked { .. }
            | Self::EpochWentBack { .. }
            | Self::UnexplainedAnswers { .. }
            | Self::RacesNotSearched { .. } => Severity::Warning,
        }
    }

    /// The key under which a sweep counts notes of this kind. Stored sweeps contain these keys, so they cannot be reworded.
    pub fn key(&self) -> &str {
        match self {
            Self::Info(sentence) => sentence,
            Self::CpuidNotTrapped => "cpuid not trapped",
            Self::NoIdempotencyKey { .. } => "no call had an idempotency key",
            Self::EpochWentBack { .. } => "the leader's epoch went back",
            Self::UnexplainedAnswers { .. } => "the system file does not explain",
            Self::RacesNotSearched { .. } => "not searched for races in memory",
            Self::UnevenLoad { .. } => "the load is uneven",
            Self::DefaultTimeout { .. } => "a default timeout expired",
            Self::PromisesNotChecked { .. } => "promises not checked",
            Self::TasksTakeTurns => "tasks take turns",
            Self::TcpKeepsWrites => "tcp keeps writes",
            Self::StaticsNotChecked => "statics not checked",
            Self::TestFailureNotChecked { .. } => "test failures not checked",
            Self::TestsSkipped { .. } => "tests skipped",
            Self::RecoveredDuringPause { .. } => "recovered during a pause",
            Self::StallsAffectMetrics => "stalls affect metrics",
            Self::FailedWritesNotCounted => "failed writes not counted",
            Self::BusyPolling { .. } => "busy polling",
            Self::CasNotMeasured => "cas not measured",
            Self::OneMemberServesReads => "one member serves reads",
        }
    }
}

impl<T: Into<SmolStr>> From<T> for Note {
    fn from(sentence: T) -> Self {
        Self::Info(sentence.into())
    }
}
