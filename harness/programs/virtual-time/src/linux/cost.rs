//! The real processor time of a run.
//!
//! The kernel adds the time of a process to that of its parent only if the parent waits for it. Members end with their
//! namespaces, so `time` and `getrusage` miss them. The supervisor therefore reads their clocks while they run.

use std::collections::BTreeMap;

use wrack_tracee::Tid;

/// The most stops between two readings. The last moments of each process are missed.
const STOPS_PER_READING: u64 = 32;

#[derive(Default)]
pub struct Cost {
    by_process_ns: BTreeMap<Tid, u64>,
    stops: u64,
}

impl Cost {
    /// With what these processes have used so far.
    pub fn of(processes: impl Iterator<Item = Tid>) -> Self {
        let by_process_ns = processes.map(|pid| (pid, pid.processor_ns())).collect();
        Self { by_process_ns, stops: 0 }
    }

    /// Must be called when a thread of this process has stopped, or still runs at a tick.
    pub(crate) fn after_wait(&mut self, pid: Tid, is_tick: bool) {
        self.stops += 1;
        if is_tick || self.stops.is_multiple_of(STOPS_PER_READING) {
            let ns = self.by_process_ns.entry(pid).or_default();
            *ns = pid.processor_ns().max(*ns);
        }
    }

    /// That of the programs and of the supervisor.
    pub fn total_ns(&self) -> u64 {
        let supervisor = Tid(0).processor_ns();
        supervisor + self.by_process_ns.values().sum::<u64>()
    }
}
