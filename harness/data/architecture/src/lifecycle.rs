//! How a platform such as Kubernetes starts, watches, replaces and stops the replicas of a service.

use wrack_history::SmolStr;
use wrack_history::duration::SECOND;

use crate::{Part, PartId};

/// How many replicas of a service run. Its part has a node for the largest number, and for those that a rollout adds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Replicas {
    pub min: usize,
    /// The number at the start of a run.
    pub initial: usize,
    pub max: usize,
}

/// What the platform does. By default it does nothing, and callers learn of every change at once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lifecycle {
    /// How long callers take to learn that a replica has joined or left.
    pub discovery_ns: u64,
    /// A replica that takes longer to start is restarted.
    pub start_ns_max: Option<u64>,
    pub stop: Option<Stop>,
    pub rollout: Option<Rollout>,
    /// Callers use a replica only while it passes this probe.
    pub readiness: Option<Probe>,
    /// A replica that fails this probe is restarted.
    pub liveness: Option<Probe>,
    /// A replica that holds more requests than this runs out of memory.
    pub requests_max: Option<usize>,
    pub autoscaler: Option<Autoscaler>,
    /// The number of zones over which the replicas are spread, if not all.
    pub zones: Option<usize>,
}

/// The times of a replica's stop, from the decision to stop it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stop {
    /// When it stops accepting requests and events.
    pub delay_ns: u64,
    /// When it is killed.
    pub grace_ns: u64,
}

/// The pace of a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rollout {
    /// How many more replicas than wanted can run.
    pub surge: Amount,
    /// How many fewer can be available.
    pub unavailable: Amount,
    /// How long a new replica must be ready before it counts as available.
    pub min_ready_ns: u64,
}

/// A number of replicas, or a share of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Amount {
    Count(usize),
    PerMillion(u32),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The time from the start of a replica's process to the first probe; absent if probes wait until it has started.
    pub after_ns: Option<u64>,
    pub every_ns: u64,
    pub timeout_ns: u64,
    /// How many results in a row change its verdict.
    pub failures: u32,
    pub successes: u32,
    /// The endpoint that a deep probe calls.
    pub endpoint: Option<SmolStr>,
    pub depth: ProbeDepth,
}

/// What a replica needs to pass a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeDepth {
    /// A process, even one that is still starting.
    Process,
    /// An open port, which a hung process also has.
    Port,
    /// A free worker, and the CPU.
    Worker,
}

/// Keeps a signal at its target, as Kubernetes' HorizontalPodAutoscaler does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Autoscaler {
    /// The CPU that each replica should use, in thousandths of a core.
    pub millicores: Option<u64>,
    /// The number of events that should wait for each replica.
    pub backlog: Option<u64>,
    pub every_ns: u64,
    /// For how long fewer replicas must have been enough before it removes some.
    pub scale_in_ns: u64,
}

/// Other settings or steps for a service, which a rollout can deploy.
#[derive(Clone, Debug)]
pub struct Version {
    pub name: SmolStr,
    pub id: PartId,
    pub part: Part,
}

impl Replicas {
    pub fn can_scale(self) -> bool {
        self.min < self.max
    }
}

impl Lifecycle {
    /// How long a dead host's replicas still count as ready: Kubernetes' `node-monitor-grace-period`.
    pub const HOST_TIMEOUT_NS: u64 = 50 * SECOND;
    /// The wait before the second restart of a replica. It doubles with each further one.
    pub const RESTART_BACKOFF_NS: u64 = 10 * SECOND;

    /// Whether the platform can kill a replica that no fault has hit.
    pub fn can_kill(&self) -> bool {
        self.liveness.is_some() || self.requests_max.is_some() || self.start_ns_max.is_some()
    }

    /// The longest time that it needs to bring a healthy replica back, apart from that replica's start.
    pub(crate) fn recovery_ns(&self) -> u64 {
        let probes_ns = self.readiness.as_ref().map_or(0, |probe| {
            probe.after_ns.unwrap_or(0) + probe.every_ns * u64::from(probe.successes)
        });
        let backoff_ns = if self.can_kill() { Self::RESTART_BACKOFF_NS } else { 0 };
        self.discovery_ns + probes_ns + backoff_ns
    }
}

impl Rollout {
    /// How many replicas can be added and how many can be missing, if this many are wanted. They are rounded as in Kubernetes.
    pub fn limits(self, wanted: usize) -> [usize; 2] {
        let of = |amount, rounding: usize| match amount {
            Amount::Count(count) => count,
            Amount::PerMillion(share) => (wanted * share as usize + rounding) / 1_000_000,
        };
        match [of(self.surge, 999_999).min(wanted), of(self.unavailable, 0)] {
            [0, 0] => [0, 1],
            limits => limits,
        }
    }
}

impl Probe {
    /// The longest time from the moment at which a replica stops answering until the probe has failed often enough.
    pub fn detection_ns(&self) -> u64 {
        self.every_ns.max(self.timeout_ns) * u64::from(self.failures)
            + self.every_ns.min(self.timeout_ns)
    }
}
