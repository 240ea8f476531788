//! A weak point of an architecture: its root cause, the experiments that showed it, and its fix.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;

use super::{Failure, Requests};

#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// Its name in baselines and policies, and the name of its scenario file.
    pub name: String,
    pub weakness: Weakness,
    /// At least one. The first is the clearest, and the finding's scenario repeats it.
    pub symptoms: Vec<Symptom>,
    /// How many seeds of that scenario showed it, and how many ran.
    pub seeds: [u64; 2],
    /// Its harm in the other seeds that showed it.
    pub further_harms: Vec<Harm>,
    /// The promises that were broken.
    pub promises: Vec<Promise>,
    /// The first anomaly, or the SLOs that were missed.
    pub example: Option<String>,
    /// How that anomaly came about.
    pub cause: Option<String>,
    /// Why the finding depends on a value that the file does not state.
    pub guess: Option<String>,
    /// The number of changes that were tried; `None` if the review did not look for a fix.
    pub fixes_tried: Option<usize>,
    pub fix: Option<Fix>,
    /// The command that repeats it.
    pub command: String,
}

/// The root cause of a finding. All symptoms with the same weakness are one finding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Weakness {
    /// Requests fail or SLOs are missed without any fault.
    Unhealthy,
    /// `place` is an endpoint, a queue or a table, depending on the flaw.
    WrongData {
        flaw: Flaw,
        place: SmolStr,
    },
    /// Requests stay bad after a failure has ended.
    Outlasts {
        resource: Resource,
    },
    /// Endpoints suffer from a failure of a part that they do not need.
    Spreads {
        resource: Resource,
    },
    RequiredCache {
        cache: SmolStr,
    },
    RegionLoss {
        region: SmolStr,
    },
    NoFailover {
        store: SmolStr,
    },
    /// A store stops without one of its replicas.
    NeedsReplica {
        store: SmolStr,
    },
    /// The remaining replicas cannot take the load.
    NoHeadroom {
        part: SmolStr,
    },
    /// Callers keep calling a dead replica.
    DeadReplicaKept,
    /// They stop in the end, but many requests fail before that.
    DeadReplicaNoticedLate,
    RetryStorm,
    Rollout {
        part: SmolStr,
    },
    /// A request calls a part many times in sequence.
    RepeatedCalls {
        part: SmolStr,
    },
    SingleReplica,
}

/// How data is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Flaw {
    LostWrites,
    LostUpdates,
    /// A request to an endpoint takes effect twice.
    Duplicates,
    /// An event of a queue does.
    DuplicateEvents,
    Oversold,
    HalfDone,
    MissingEffects,
    /// One event holds up others.
    Blocked,
    TwoWriters,
    Drift,
    StaleReads,
    /// A store breaks an invariant of its own design.
    Invariant,
}

/// Something that requests share, and can run out of.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Resource {
    Workers {
        part: SmolStr,
    },
    /// The CPU limit of a service.
    Cpu {
        part: SmolStr,
    },
    RateLimit {
        part: SmolStr,
    },
    /// The `limit` on the calls between two parts.
    Pool {
        caller: SmolStr,
        callee: SmolStr,
    },
    /// Their circuit breaker.
    Breaker {
        caller: SmolStr,
        callee: SmolStr,
    },
    /// The replicas that health checks and ejection have left in rotation.
    Rotation {
        part: SmolStr,
    },
    /// The consumers of a queue.
    Consumers {
        queue: SmolStr,
    },
    /// Nothing ran out, but requests waited for an optional call to this part.
    OptionalCall {
        callee: SmolStr,
    },
    /// Wrack cannot tell. This part failed.
    Unknown {
        part: SmolStr,
    },
}

/// What one experiment has shown of a weakness.
#[derive(Clone, Debug, Serialize)]
pub struct Symptom {
    pub failure: Failure,
    /// The endpoints that suffered, each with the share of its requests in millionths. Wrong data counts as all requests.
    pub endpoints: BTreeMap<SmolStr, u64>,
    /// The tables and parts whose data is wrong.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub data: BTreeSet<SmolStr>,
    pub harm: Harm,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Harm {
    Requests(Requests),
    /// How long requests stayed bad after the failure, and whether they still were when the run ended.
    Outage {
        ns: u64,
        is_endless: bool,
    },
    Violations(u64),
    /// The longest queue in front of workers that could not keep up.
    Backlog(u64),
    /// The attempts that reached the failing part, for each hundred calls that requests needed.
    Attempts(u64),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Promise {
    /// Its key in a file.
    pub name: String,
    /// The endpoints that make it.
    pub endpoints: Vec<SmolStr>,
    pub data: Vec<SmolStr>,
    /// Whether the review has added it.
    pub is_implied: bool,
}

/// Changes that have helped in the unchanged experiments.
#[derive(Clone, Debug, Serialize)]
pub struct Fix {
    pub changes: Vec<Change>,
    /// The harm in each of the finding's symptoms afterwards.
    pub after: Vec<Harm>,
    /// In how many of those experiments the weakness still shows.
    pub remaining: usize,
    /// Another reason for which the same requests are then bad.
    pub remainder: Option<Remainder>,
    /// The number of experiments that were repeated with the changes.
    pub replayed: usize,
    /// What got worse in them, the most serious first. With any of these, the fix is a trade-off.
    pub side_effects: Vec<SideEffect>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Remainder {
    Weakness {
        weakness: Weakness,
        symptom: Symptom,
    },
    /// Users call the replicas of this part directly, and so also a dead one.
    UserFailover {
        part: SmolStr,
    },
}

/// A new value for one key.
#[derive(Clone, Debug, Serialize)]
pub struct Change {
    /// The dotted key, as `--set` takes it.
    pub key: String,
    /// The value as TOML.
    pub value: String,
    pub origin: Option<Origin>,
}

/// Where to make a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Origin {
    /// The line of the key in a scenario file, or of the nearest table that it belongs to.
    Scenario { file: String, line: usize },
    /// The configuration file from which the scenario reads the value, with the key and the new value in its terms.
    Configuration { file: String, key: String, value: String },
}

#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum SideEffect {
    /// A weakness that this experiment did not show before.
    Weakness { weakness: Weakness, symptom: Symptom },
    /// More requests to an endpoint were bad, or failed instead of being slow.
    Requests { failure: Failure, endpoint: SmolStr, before: Requests, after: Requests },
}

impl Harm {
    /// A number by which harms of the same kind can be compared.
    pub fn size(self) -> u64 {
        match self {
            Self::Requests(requests) => requests.bad_per_million(),
            Self::Outage { ns, .. } => ns,
            Self::Violations(count) | Self::Backlog(count) => count,
            Self::Attempts(per_hundred) => per_hundred.saturating_sub(100),
        }
    }
}

impl Finding {
    /// The endpoints that suffered in any experiment.
    pub fn endpoints(&self) -> BTreeSet<&SmolStr> {
        self.symptoms.iter().flat_map(|symptom| symptom.endpoints.keys()).collect()
    }

    /// The parts whose failures showed it.
    pub fn failing_parts(&self) -> BTreeSet<&SmolStr> {
        self.symptoms.iter().filter_map(|symptom| symptom.failure.part()).collect()
    }

    /// The tables and parts whose data is wrong.
    pub fn data(&self) -> BTreeSet<&SmolStr> {
        self.symptoms.iter().flat_map(|symptom| &symptom.data).collect()
    }

    /// Whether requests were still bad when any of its experiments ended.
    pub fn is_endless(&self) -> bool {
        let mut harms = self.symptoms.iter().map(|symptom| symptom.harm);
        harms.any(|harm| matches!(harm, Harm::Outage { is_endless: true, .. }))
    }
}

impl Weakness {
    /// Its name in baselines and policies, which must not change.
    pub fn name(&self) -> String {
        match self {
            Self::Unhealthy => "unhealthy".into(),
            Self::WrongData { flaw, place } => format!("{}-{place}", flaw.name()),
            Self::Outlasts { resource } => format!("outlasts-{}", resource.name()),
            Self::Spreads { resource } => format!("spreads-{}", resource.name()),
            Self::RequiredCache { cache } => format!("required-cache-{cache}"),
            Self::RegionLoss { region } => format!("region-loss-{region}"),
            Self::NoFailover { store } => format!("no-failover-{store}"),
            Self::NeedsReplica { store } => format!("needs-replica-{store}"),
            Self::NoHeadroom { part } => format!("no-headroom-{part}"),
            Self::DeadReplicaKept => "dead-replica-kept".into(),
            Self::DeadReplicaNoticedLate => "dead-replica-noticed-late".into(),
            Self::RetryStorm => "retry-storm".into(),
            Self::Rollout { part } => format!("rollout-{part}"),
            Self::RepeatedCalls { part } => format!("repeated-calls-{part}"),
            Self::SingleReplica => "single-replica".into(),
        }
    }
}

impl Flaw {
    fn name(self) -> &'static str {
        match self {
            Self::LostWrites => "lost-writes",
            Self::LostUpdates => "lost-updates",
            Self::Duplicates => "duplicates",
            Self::DuplicateEvents => "duplicate-events",
            Self::Oversold => "oversold",
            Self::HalfDone => "half-done",
            Self::MissingEffects => "missing-effects",
            Self::Blocked => "blocked",
            Self::TwoWriters => "two-writers",
            Self::Drift => "drift",
            Self::StaleReads => "stale-reads",
            Self::Invariant => "invariant",
        }
    }
}

impl Resource {
    fn name(&self) -> String {
        match self {
            Self::Cpu { part } => format!("cpu-{part}"),
            Self::Workers { part } => format!("workers-{part}"),
            Self::RateLimit { part } => format!("rate-limit-{part}"),
            Self::Pool { caller, callee } => format!("pool-{caller}-{callee}"),
            Self::Breaker { caller, callee } => format!("breaker-{caller}-{callee}"),
            Self::Rotation { part } => format!("rotation-{part}"),
            Self::Consumers { queue } => format!("consumers-{queue}"),
            Self::OptionalCall { callee } => format!("optional-{callee}"),
            Self::Unknown { part } => format!("from-{part}"),
        }
    }

    /// Whether it limits how much work can be done.
    pub fn is_capacity(&self) -> bool {
        matches!(
            self,
            Self::Workers { .. } | Self::Cpu { .. } | Self::RateLimit { .. } | Self::Pool { .. }
        )
    }

    /// The part that has it.
    pub fn owner(&self) -> &SmolStr {
        match self {
            Self::Workers { part }
            | Self::Cpu { part }
            | Self::RateLimit { part }
            | Self::Rotation { part }
            | Self::Unknown { part }
            | Self::Consumers { queue: part }
            | Self::OptionalCall { callee: part }
            | Self::Pool { caller: part, .. }
            | Self::Breaker { caller: part, .. } => part,
        }
    }
}
