//! The result of a design review, and its forms: a page, Markdown and terminal text. It is also the shape of `review.json`.

mod failure;
mod finding;
mod human;
mod markdown;
mod outline;
mod page;
mod words;

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::service_map::ServiceMap;

pub use failure::Failure;
pub use finding::{
    Change, Finding, Fix, Flaw, Harm, Origin, Promise, Remainder, Resource, SideEffect, Symptom,
    Weakness,
};
pub use human::text as human;
pub use markdown::page as markdown;
pub use page::page as html;

#[derive(Clone, Debug, Default, Serialize)]
pub struct Review {
    pub wrack_version: String,
    /// The name of the scenario that describes the architecture.
    pub architecture: String,
    pub title: String,
    pub parts: usize,
    pub rate_per_kilosecond: u64,
    /// How long each failure lasted.
    pub failure_ns: u64,
    pub runs: u64,
    /// The most harmful comes first.
    pub findings: Vec<Finding>,
    pub endpoints: Vec<Endpoint>,
    /// The experiments about load.
    pub matrix: Vec<MatrixRow>,
    /// The other experiments.
    pub data_experiments: Vec<Failure>,
    pub capacity: Option<Capacity>,
    pub notes: Vec<Note>,
    /// The promises that the file does not make, but that its structure implies.
    pub implied_promises: Vec<Promise>,
    pub gaps: Vec<Gap>,
    /// The calls of the run without faults, for the diagram.
    #[serde(skip)]
    pub map: Option<Arc<ServiceMap>>,
}

/// An endpoint that users call.
#[derive(Clone, Debug, Serialize)]
pub struct Endpoint {
    pub name: SmolStr,
    /// A request that takes longer than this is bad.
    pub slow_ns: u64,
}

/// What became of some requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requests {
    pub all: u64,
    pub failed: u64,
    /// They succeeded, but took too long.
    pub slow: u64,
}

/// What one failure did to each endpoint, in the order of [`Review::endpoints`].
#[derive(Clone, Debug, Serialize)]
pub struct MatrixRow {
    pub failure: Failure,
    pub cells: Vec<MatrixCell>,
    #[serde(skip)]
    pub course: Course,
}

/// How an experiment went, for its chart.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Course {
    pub failure_ns: std::ops::Range<u64>,
    /// For each second, the share of the requests that failed or were slow; `None` if there were none.
    pub bad_per_million: Vec<Option<u32>>,
}

#[derive(Clone, Debug, Serialize)]
pub struct MatrixCell {
    pub requests: Requests,
    /// The position of the finding that these requests belong to.
    pub finding: Option<usize>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Capacity {
    /// The names of the file's SLOs that a load had to meet.
    pub slos: Vec<String>,
    pub all_up: LoadLimit,
    /// The limit without the region or the replica whose loss costs most.
    pub degraded: Option<(Failure, LoadLimit)>,
    pub recovery: Option<RecoveryLimit>,
}

/// The highest load that was served well.
#[derive(Clone, Debug, Default, Serialize)]
pub struct LoadLimit {
    /// 0 if no load was.
    pub rate_per_kilosecond: u64,
    /// Whether a higher load failed. Otherwise the search ended here.
    pub is_reached: bool,
    /// What ran out at the next higher load.
    pub bottleneck: Option<Resource>,
    /// The SLO that was missed at that load.
    pub missed_slo: Option<String>,
}

/// The highest load at which the system recovers by itself after a part has stalled.
#[derive(Clone, Debug, Serialize)]
pub struct RecoveryLimit {
    pub part: SmolStr,
    pub stall_ns: u64,
    /// The time that it had to recover.
    pub within_ns: u64,
    pub limit: LoadLimit,
}

/// Something that a reviewer should know, although it may be intended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Note {
    /// The stores that have one node, and such caches as some endpoint needs.
    SingleNodes { parts: Vec<SmolStr> },
    /// The callers and callees of the calls that can wait for ever.
    NoTimeout { calls: BTreeSet<[SmolStr; 2]> },
    /// Requests succeed although their changes to these parts have failed.
    OptionalChange { endpoint: SmolStr, parts: Vec<SmolStr> },
    /// A caller gives up while its callee still waits for a change. The caller is absent for users.
    OutlastingCall {
        caller: Option<SmolStr>,
        patience_ns: u64,
        service: SmolStr,
        callee: SmolStr,
        timeout_ns: Option<u64>,
    },
    /// Requests got an error after they had made all their changes, because a later step failed.
    ErrorAfterChange { endpoint: SmolStr, parts: Vec<SmolStr> },
    /// Health checks or ejection removed every replica of a service whose workers were all busy.
    BusyReplicasRemoved { service: SmolStr },
    /// Circuit breakers or health checks kept calls away for this long after a failure had ended, or until the run did.
    SlowReturn { failure: Failure, ns: u64, is_endless: bool },
    /// It appeared in one seed, but not in the others.
    Unconfirmed { weakness: Weakness, failure: Failure },
}

/// What the review has not tested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Gap {
    /// The budget ended before these experiments had run.
    Experiments {
        failures: Vec<Failure>,
    },
    /// The budget ended before all findings had been confirmed, the capacity measured and fixes tried.
    FollowUp,
    /// No failure was tried, because the system is overloaded without any.
    Overloaded,
    Refused {
        failure: Failure,
        reason: String,
    },
    /// Too few requests went to this endpoint during a failure.
    Endpoint {
        name: SmolStr,
    },
    /// No run had a verdict on it.
    Promise {
        promise: Promise,
    },
    /// Users call a replicated part directly, so what they do after losing a replica is not described.
    UserFailover {
        part: SmolStr,
    },
    /// The file has no regions.
    Regions,
    /// The file has faults, actions or changes of the rate.
    OwnFaults,
}

impl Review {
    /// Whether a review without findings has tested enough to pass.
    pub fn is_complete(&self) -> bool {
        !self.gaps.iter().any(Gap::may_hide_findings)
    }
}

impl Gap {
    pub fn may_hide_findings(&self) -> bool {
        match self {
            Self::Promise { promise } => !promise.is_implied,
            Self::FollowUp | Self::UserFailover { .. } | Self::Regions | Self::OwnFaults => false,
            _ => true,
        }
    }
}

impl Requests {
    /// The number that failed or were slow.
    pub fn bad(self) -> u64 {
        self.failed + self.slow
    }

    pub fn bad_per_million(self) -> u64 {
        self.bad() * 1_000_000 / self.all.max(1)
    }

    pub fn failed_per_million(self) -> u64 {
        self.failed * 1_000_000 / self.all.max(1)
    }
}

impl std::iter::Sum for Requests {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, next| Self {
            all: sum.all + next.all,
            failed: sum.failed + next.failed,
            slow: sum.slow + next.slow,
        })
    }
}
