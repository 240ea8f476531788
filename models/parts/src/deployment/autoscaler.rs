//! Decides how many replicas a service should have.
//!
//! Source: the algorithm and the default behaviour of Kubernetes' HorizontalPodAutoscaler, which KEDA also uses.

use std::collections::VecDeque;

use wrack_architecture::Autoscaler;

/// It leaves the number alone while a signal is within a tenth of its target.
const TOLERANCE: u64 = 10;
/// One decision can double the replicas, or add this many.
const STEP_MIN: usize = 4;

pub(super) struct AutoscalerState {
    settings: Autoscaler,
    pub next_ns: u64,
    /// The CPU time that all replicas had used at the last decision, and when that was.
    measured: (u64, u64),
    /// The recent recommendations, with their times.
    recommended: VecDeque<(u64, usize)>,
}

/// What a service's replicas have to do.
pub(super) struct Load {
    /// The CPU time that they have used so far.
    pub cpu_ns: u64,
    pub backlog: u64,
}

impl AutoscalerState {
    pub fn new(settings: Autoscaler, replicas: usize, first_ns: u64) -> Self {
        Self { settings, next_ns: first_ns, measured: (0, 0), recommended: [(0, replicas)].into() }
    }

    /// The number of replicas in the place of the current one, before the service's own limits.
    pub fn decide(&mut self, now_ns: u64, current: usize, load: &Load) -> usize {
        let Autoscaler { millicores, backlog, every_ns, scale_in_ns } = self.settings;
        self.next_ns = now_ns + every_ns;
        let (before_ns, used_ns) = std::mem::replace(&mut self.measured, (now_ns, load.cpu_ns));
        let used = (load.cpu_ns - used_ns) * 1_000 / (now_ns - before_ns).max(1);
        let needed = |total: u64, target: u64| {
            let capacity = target * current as u64;
            let is_close = TOLERANCE * total.abs_diff(capacity) <= capacity;
            if is_close { current } else { total.div_ceil(target) as usize }
        };
        let signals = [
            millicores.map(|target| needed(used, target)),
            backlog.map(|target| needed(load.backlog, target)),
        ];
        let needed = signals.into_iter().flatten().max().unwrap_or(current);
        self.recommended.retain(|(ns, _)| now_ns - ns < scale_in_ns);
        self.recommended.push_back((now_ns, needed));
        if needed > current {
            return needed.min(current + current.max(STEP_MIN));
        }
        self.recommended.iter().map(|(_, count)| *count).max().unwrap_or(needed).min(current)
    }
}
