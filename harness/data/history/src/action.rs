//! Actions: what an operator does during a run.
//!
//! The nemesis executes an action like a fault, so actions are [`ScheduledFault`]s of their own kinds. Causes, shrinking
//! and reports therefore handle an action that makes things worse without any further code.

pub mod outcome;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::catalogue::{
    DefaultSetting, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind, defaults,
};
use crate::duration::{MILLISECOND, SECOND};
use crate::{Fault, FaultKind, ScheduledFault, Setting, Settings, Target};

/// The id of a file's first action. Faults of files have lower ids, and faults that a swarm generates have higher ones.
pub const FIRST_ID: u32 = 500_000;
/// The largest number of actions in a file.
pub const ACTIONS_MAX: usize = 10_000;
/// The setting that tells the driver of a running system which action a command belongs to. Files do not contain it.
pub const ACTION_ID: &str = "action_id";
/// The setting that marks a crash as the action `stop` rather than `restart`. Files do not contain it.
pub const IS_STOP: &str = "is_stop";
/// The setting with the time between an operator's decision and its effect.
pub const TAKES: &str = "takes";
/// The setting of `set` that names another variant.
pub const VARIANT: &str = "variant";
/// The setting of `set` with the new request rate, per 1,000 seconds.
pub const RATE: &str = "workload.rate";
/// The control by which a design supports `fail-over`. All servers get it, and its setting `node` is the index of the node
/// to promote.
pub const PROMOTE: &str = "promote";
/// The role of a node that runs the deployed version. A node that comes back from a rollback with it has refused the rollback.
pub const NEW_VERSION_ROLE: &str = "version-2";
/// A design declares a control with this prefix for each whole number, flag or choice that a restart can change.
pub const SETTABLE: &str = "set.";

/// What an operator does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "`info` describes each kind")]
pub enum ActionKind {
    AddCapacity,
    FailOver,
    Isolate,
    Purge,
    Repair,
    Restart,
    RollBack,
    RollingRestart,
    Scale,
    Set,
    ShedLoad,
    ShiftLoad,
    Stop,
}

/// The part of a system that `repair` works on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// Nodes that are down or paused.
    Host,
    /// Links.
    Network,
    /// Disks that are slow, full or failing.
    Disk,
    /// Clocks.
    Clock,
    /// Dependencies and workers that misbehave while their node is up.
    Service,
}

/// What an action did. Add a new variant at the end, because its position enters the trace hash.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the fields are parameters of actions")]
pub enum ActionEffect {
    AddCapacity {
        workers: i64,
    },
    FailOver,
    /// `ended` lists the kinds of the faults that the repair ended.
    Repair {
        part: Option<Part>,
        ended: Vec<SmolStr>,
    },
    RollBack,
    Set {
        changes: Vec<(SmolStr, Setting)>,
    },
    ShedLoad {
        share: u32,
    },
    ShiftLoad,
    /// `by` is negative if replicas were removed.
    Scale {
        by: i64,
    },
    RollingRestart,
    Purge,
}

impl Part {
    /// All parts.
    pub const ALL: [Self; 5] = [Self::Host, Self::Network, Self::Disk, Self::Clock, Self::Service];
    /// Their names in scenario files.
    pub const NAMES: [&str; 5] = ["host", "network", "disk", "clock", "service"];

    /// Its name in scenario files.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// The part with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|part| part.name() == name)
    }

    /// The part that a fault or action of this kind breaks; `None` if an operator cannot repair it.
    pub fn broken_by(kind: &str) -> Option<Self> {
        match ActionKind::of(kind) {
            Some(ActionKind::Stop) => return Some(Self::Host),
            Some(ActionKind::Isolate) => return Some(Self::Network),
            _ => {}
        }
        match FaultKind::from_name(kind)? {
            FaultKind::Crash
            | FaultKind::DiskLoss
            | FaultKind::Failpoint
            | FaultKind::GracefulStop
            | FaultKind::Pause
            | FaultKind::PowerFailure
            | FaultKind::RelayDown
            | FaultKind::Restore => Some(Self::Host),
            FaultKind::Bandwidth
            | FaultKind::ConnectionReset
            | FaultKind::DnsFailure
            | FaultKind::Duplicate
            | FaultKind::GreyLink
            | FaultKind::Latency
            | FaultKind::Loss
            | FaultKind::LostInvalidation
            | FaultKind::Offline
            | FaultKind::Partition
            | FaultKind::Reorder
            | FaultKind::ReplicaLag => Some(Self::Network),
            FaultKind::DiskError
            | FaultKind::DiskFull
            | FaultKind::LyingDisk
            | FaultKind::SlowDisk => Some(Self::Disk),
            FaultKind::ClockStep | FaultKind::ClockUncertainty | FaultKind::Drift => {
                Some(Self::Clock)
            }
            FaultKind::BusOutage
            | FaultKind::Byzantine
            | FaultKind::DownstreamFailure
            | FaultKind::Eviction
            | FaultKind::ExternalApi
            | FaultKind::HttpFailure
            | FaultKind::MetricDropout
            | FaultKind::MigrationFailure
            | FaultKind::SlowWorker
            | FaultKind::WatchGap => Some(Self::Service),
            // These are changes that someone made on purpose, demand, or damage that has already happened.
            FaultKind::Backup
            | FaultKind::BitRot
            | FaultKind::Deploy
            | FaultKind::IdlePeriod
            | FaultKind::LoadSurge
            | FaultKind::Rebalance
            | FaultKind::RelayScale
            | FaultKind::Replay
            | FaultKind::RetentionCut
            | FaultKind::TtlChange => None,
        }
    }
}

/// Results and the schedule put this in front of an action's name, so that it differs from every fault.
const PREFIX: &str = "operator-";

impl ActionKind {
    /// Every kind, sorted by name.
    pub const ALL: [Self; 13] = [
        Self::AddCapacity,
        Self::FailOver,
        Self::Isolate,
        Self::Purge,
        Self::Repair,
        Self::Restart,
        Self::RollBack,
        Self::RollingRestart,
        Self::Scale,
        Self::Set,
        Self::ShedLoad,
        Self::ShiftLoad,
        Self::Stop,
    ];

    /// The action behind the kind of a scheduled or resolved fault, such as `operator-restart`.
    pub fn of(kind: &str) -> Option<Self> {
        Self::from_name(kind.strip_prefix(PREFIX)?)
    }

    /// The action with this name in a scenario file.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Its name in a scenario file: `restart`.
    pub fn name(self) -> &'static str {
        &self.info().name[PREFIX.len()..]
    }

    /// Its description and parameters.
    pub fn info(self) -> &'static FaultInfo {
        match self {
            Self::AddCapacity => &ADD_CAPACITY,
            Self::FailOver => &FAIL_OVER,
            Self::Isolate => &ISOLATE,
            Self::Purge => &PURGE,
            Self::Repair => &REPAIR,
            Self::Restart => &RESTART,
            Self::RollBack => &ROLL_BACK,
            Self::RollingRestart => &ROLLING_RESTART,
            Self::Scale => &SCALE,
            Self::Set => &SET,
            Self::ShedLoad => &SHED_LOAD,
            Self::ShiftLoad => &SHIFT_LOAD,
            Self::Stop => &STOP,
        }
    }
}

/// Whether a scheduled or resolved fault of this kind is an action.
pub fn is_action(kind: &str) -> bool {
    ActionKind::of(kind).is_some()
}

/// Whether this id belongs to an action. On a running system, an action keeps its id when it becomes a fault.
pub fn is_action_id(id: u32) -> bool {
    (FIRST_ID..FIRST_ID + ACTIONS_MAX as u32).contains(&id)
}

/// The settings of a `set` action that belong to a section, such as `client`, without the section's name.
pub fn changes_in(section: &str, settings: &Settings) -> Settings {
    let own = settings.0.iter().filter_map(|(key, setting)| {
        let name = key.strip_prefix(section)?.strip_prefix('.')?;
        Some((name.into(), setting.clone()))
    });
    Settings(own.collect())
}

/// Whether a `set` action restarts its nodes, because they read these settings only when they boot.
pub fn needs_restart(settings: &Settings) -> bool {
    settings.0.contains_key(VARIANT) || !changes_in("design", settings).0.is_empty()
}

/// Whether a node with this role is in charge of its design, or of its part in an architecture, as a `db.leader` is.
pub fn is_in_charge(role: &str) -> bool {
    crate::fact::is_exclusive(own_role(role))
}

/// A role without the name of its part: `leader` for `db.leader`.
pub fn own_role(role: &str) -> &str {
    role.rsplit_once('.').map_or(role, |(_, own)| own)
}

/// The schedule of a rolling restart, which takes one node down at a time.
#[derive(Clone, Copy, Debug)]
pub struct RollingPace {
    /// How long each node is down.
    pub down_ns: u64,
    /// The time from the start of one node until the next one stops.
    pub gap_ns: u64,
}

impl RollingPace {
    /// The pace of a `set` or `roll-back` action. The actions in older results restarted their nodes in no time.
    pub fn from_settings(settings: &Settings) -> Self {
        Self {
            down_ns: settings.duration("down").unwrap_or(0),
            gap_ns: settings.duration("gap").unwrap_or(0),
        }
    }

    /// The time from the start of the action until the node at this position stops.
    pub fn stop_ns(self, position: usize) -> u64 {
        self.down_ns.saturating_add(self.gap_ns).saturating_mul(position as u64)
    }

    /// The time that it takes to restart this number of nodes.
    pub fn length_ns(self, nodes: usize) -> u64 {
        nodes.checked_sub(1).map_or(0, |last| self.stop_ns(last).saturating_add(self.down_ns))
    }
}

/// The crash or partition that stops or cuts off the same nodes at the same time as an action, if it does that.
///
/// `catalogue` looks up the description of a fault. A rolling restart becomes the crash of one node.
pub fn as_fault(
    action: &ScheduledFault,
    catalogue: impl Fn(FaultKind) -> Option<&'static FaultInfo>,
) -> Option<ScheduledFault> {
    let settings = &action.fault.settings;
    let (kind, target, lasts_ns) = match ActionKind::of(&action.fault.kind)? {
        ActionKind::Isolate => (FaultKind::Partition, settings.target("target")?, action.lasts_ns),
        ActionKind::Stop => (FaultKind::Crash, settings.target("target")?, action.lasts_ns),
        ActionKind::Restart => {
            (FaultKind::Crash, settings.target("target")?, settings.duration("down"))
        }
        ActionKind::Set if needs_restart(settings) => (FaultKind::Crash, Target::Count(1), Some(1)),
        _ => return None,
    };
    let takes_ns = settings.duration(TAKES).unwrap_or(0);
    let mut when = action.when.clone();
    let ns = when.offset_ns_mut();
    *ns = ns.saturating_add(takes_ns);
    let settings = defaults(catalogue(kind)?.parameters).with("target", Setting::Target(target));
    let fault = Fault { kind: kind.into(), settings };
    Some(ScheduledFault { when, lasts_ns, fault, ..action.clone() })
}

const fn info(
    name: &'static str,
    lasts: Lasting,
    parameters: &'static [ParameterInfo],
    doc: &'static str,
) -> FaultInfo {
    FaultInfo { name, code: "", doc, parameters, effect: "changes", lasts, needs: Needs::Nothing }
}

const fn target(doc: &'static str) -> ParameterInfo {
    ParameterInfo::required("target", ParameterKind::Target, doc)
}

const fn all_nodes(doc: &'static str) -> ParameterInfo {
    ParameterInfo::new("target", ParameterKind::Target, DefaultSetting::All, doc)
}

const CLIENTS: ParameterInfo = ParameterInfo::new(
    "target",
    ParameterKind::Target,
    DefaultSetting::Clients,
    "The clients whose requests it affects.",
);

const DOWN: ParameterInfo =
    ParameterInfo::duration("down", SECOND, "How long each node is down while it restarts.");
const GAP: ParameterInfo = ParameterInfo::duration(
    "gap",
    200 * MILLISECOND,
    "The time from the start of one node until the next one stops.",
);

const ADD_CAPACITY: FaultInfo = info(
    "operator-add-capacity",
    Lasting::Instant,
    &[
        ParameterInfo::required(
            "workers",
            ParameterKind::Integer { min: 1, max: 100_000 },
            "The number of workers to add to each node.",
        ),
        all_nodes("The nodes that get more workers."),
    ],
    "Adds workers to nodes that have a `[[capacity]]`, or `workers` in an architecture. The new workers start on the queue at once.",
);

const FAIL_OVER: FaultInfo = info(
    "operator-fail-over",
    Lasting::Instant,
    &[ParameterInfo::optional(
        "to",
        ParameterKind::Target,
        "The node to promote. Default: the first standby or follower that is up.",
    )],
    "Promotes another node without waiting for a lease or a timeout. The design needs the control `promote`. \
     Its own rules still apply: Raft does not elect a node whose log is behind. The action fails if the node \
     does not take over. A forced failover is unsafe for a design that relies on a lease alone.",
);

const ISOLATE: FaultInfo = FaultInfo {
    effect: "messages dropped",
    ..info(
        "operator-isolate",
        Lasting::For,
        &[target("The nodes to cut off.")],
        "Cuts nodes off from all other nodes and from the clients, as a firewall rule does.",
    )
};

const PURGE: FaultInfo = FaultInfo {
    effect: "events dropped",
    ..info(
        "operator-purge",
        Lasting::Instant,
        &[target("The queue.")],
        "Drops every event that waits in a queue of an architecture, for all its consumers.",
    )
};

const REPAIR: FaultInfo = FaultInfo {
    effect: "faults ended",
    ..info(
        "operator-repair",
        Lasting::Instant,
        &[
            ParameterInfo::optional(
                "part",
                ParameterKind::Choice(&Part::NAMES),
                "What to repair. Default: everything.",
            ),
            ParameterInfo::optional(
                "target",
                ParameterKind::Target,
                "The nodes at which to repair it. Default: everywhere.",
            ),
        ],
        "Ends the active faults of a part of the system, such as a crashed host or a broken link. It has no \
         effect if that part is not broken, and it does not restore lost data.",
    )
};

const RESTART: FaultInfo = FaultInfo {
    effect: "records and messages lost",
    ..info(
        "operator-restart",
        Lasting::Instant,
        &[
            target("The nodes to restart, all at once."),
            ParameterInfo::duration("down", SECOND, "How long the nodes are down."),
        ],
        "Kills the process of a node and starts it again. The node loses its memory, its queue and anything \
         that it has not synced. A restart revives a paused, stopped or killed process, but not a dead host.",
    )
};

const ROLL_BACK: FaultInfo = info(
    "operator-roll-back",
    Lasting::Instant,
    &[DOWN, GAP],
    "Halts the latest `deploy` fault, or in an architecture the latest rollout of a `version`, and restarts its nodes with \
     the previous version, one after the other. Data that the new version wrote stays as it is.",
);

const ROLLING_RESTART: FaultInfo = FaultInfo {
    effect: "replicas",
    ..info(
        "operator-rolling-restart",
        Lasting::Instant,
        &[
            target("The service or balancer, or some of its replicas."),
            ParameterInfo::optional(
                "version",
                ParameterKind::Name,
                "The `version` of the service that the new replicas run. Default: the current one.",
            ),
            ParameterInfo::optional(
                "drain",
                ParameterKind::Duration,
                "How long each replica is out of rotation before it is killed. Default: as the service's `stop` says, or 5s.",
            ),
            DOWN,
            GAP,
        ],
        "Replaces the replicas of a service in an architecture, as a deployment does: one after the other, or at the pace \
         of its `rollout`. A new replica joins after `down` and the service's `start`.",
    )
};

const SCALE: FaultInfo = FaultInfo {
    effect: "replicas",
    ..info(
        "operator-scale",
        Lasting::Instant,
        &[
            target("The service or balancer to scale."),
            ParameterInfo::required(
                "by",
                ParameterKind::Integer { min: -5_000, max: 5_000 },
                "The number of replicas to add, or to remove if it is negative.",
            ),
        ],
        "Adds replicas to a service of an architecture, up to its `max_replicas`, or removes some, down to its \
         `min_replicas`. A new replica joins the rotation after the service's `start`. A removed replica leaves \
         the rotation, and finishes its work as the service's `stop` says.",
    )
};

const SET: FaultInfo = info(
    "operator-set",
    Lasting::Instant,
    &[all_nodes("The nodes that get new settings of the design."), DOWN, GAP],
    "Changes settings for the rest of the run: `client.attempts = 1`, `workload.rate = \"200/s\"`, \
     `design.lease = \"3s\"` or `variant = \"reference\"`. Nodes read their settings when they boot, so a \
     setting of the design or a variant restarts them one after the other.",
);

const SHED_LOAD: FaultInfo = FaultInfo {
    effect: "requests shed",
    ..info(
        "operator-shed-load",
        Lasting::For,
        &[
            ParameterInfo::required(
                "share",
                ParameterKind::PerMillion,
                "The share of new requests to reject.",
            ),
            CLIENTS,
        ],
        "Rejects a share of new requests before they reach a node, as a load balancer does. Clients do not \
         retry these requests, and they count against availability.",
    )
};

const SHIFT_LOAD: FaultInfo = FaultInfo {
    effect: "requests moved",
    ..info(
        "operator-shift-load",
        Lasting::For,
        &[
            ParameterInfo::required(
                "from",
                ParameterKind::Target,
                "The nodes, or the region, to take out of rotation.",
            ),
            CLIENTS,
        ],
        "Takes nodes out of rotation, so that clients send their requests to the other nodes. A drained \
         leader still serves the requests that the other nodes redirect to it. Clients ignore the action if no \
         other node is left.",
    )
};

const STOP: FaultInfo = FaultInfo {
    effect: "records and messages lost",
    ..info(
        "operator-stop",
        Lasting::For,
        &[target("The nodes to stop.")],
        "Kills the process of a node, and keeps it down. Its host refuses connections.",
    )
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_action_is_found_by_both_of_its_names_and_is_no_fault() {
        assert!(ActionKind::ALL.is_sorted_by_key(|kind| kind.name()));
        for kind in ActionKind::ALL {
            assert_eq!(ActionKind::from_name(kind.name()), Some(kind));
            assert_eq!(ActionKind::of(kind.info().name), Some(kind));
            assert_eq!(FaultKind::from_name(kind.info().name), None);
        }
        assert!(!is_action("restart"));
    }
}
