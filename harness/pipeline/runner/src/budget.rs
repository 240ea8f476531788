//! The limits of a simulated run: the budget of its scenario, and the memory of the process.
//!
//! The memory is the only property of the machine that such a run reads. It can stop the run, and
//! does not change what happens until then.

use std::sync::LazyLock;

use memory_stats::memory_stats;
use wrack_history::duration::{MILLISECOND, SECOND, seconds};
use wrack_scenario::Scenario;
use wrack_sim::driver::Doubt;

use crate::request::phases;
use crate::{parallel, timing};

const TOO_LARGE: &str = "the run needs more memory than";
const REMEDY: &str = "shorten the phases, or lower `rate` or `keys`";

/// The number of messages before the first measurement. Short runs end sooner.
const MESSAGES_FIRST: u64 = 4_000;
/// The number of messages between two measurements, which cost about a hundred events each.
const MESSAGES_EACH: u64 = 2_000;
/// The number of operations between two chances to measure. One read can return a large set.
const OPERATIONS_EACH: u64 = 500;
/// Before this time, many messages may be a storm, which the engine reports as an anomaly.
const STEADY_NS: u64 = 3_600 * SECOND;
/// The least memory that an operation takes in a history.
const OPERATION_BYTES: u64 = 160;

/// The memory that runs may take in this process.
///
/// A list that grows needs three times its size in addresses for a moment, and checkers need about
/// as much memory again as the run. Under a tight limit, the code of the program and the reserves
/// of the allocators have most of the addresses already.
static ROOM: LazyLock<u64> = LazyLock::new(|| {
    let limit = |name| number_in("/proc/self/limits", name).map(|bytes| bytes / 4);
    let mapped = number_in("/proc/self/status", "VmSize:").unwrap_or(0) << 10;
    let unmapped = number_in("/proc/self/limits", "Max address space")
        .map(|bytes| bytes.saturating_sub(mapped) / 2);
    let container = number_in("/sys/fs/cgroup/memory.max", "").map(|bytes| bytes / 2);
    let machine = number_in("/proc/meminfo", "MemTotal:").map(|kib| (kib << 10) / 2);
    let limits = [limit("Max address space"), unmapped, limit("Max data size"), container, machine];
    limits.into_iter().flatten().min().unwrap_or(u64::MAX)
});

/// The number after a label in a file of Linux; `None` if there is none, as for "unlimited".
fn number_in(path: &str, label: &str) -> Option<u64> {
    let text = std::fs::read_to_string(path).ok()?;
    let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// The resident memory of the process. On Linux, `memory_stats` would visit every page.
fn taken() -> u64 {
    let resident = number_in("/proc/self/status", "VmRSS:").map(|kib| kib << 10);
    resident.or_else(|| Some(memory_stats()?.physical_mem as u64)).unwrap_or(0)
}

/// Why a run of the scenario cannot fit into this process, if that is certain before it starts.
pub fn lack_of_memory(scenario: &Scenario) -> Option<String> {
    let operations = scenario.operations_expected();
    (operations.saturating_mul(OPERATION_BYTES) > *ROOM)
        .then(|| format!("with about {operations} operations, {}: {REMEDY}", beyond_the_process()))
}

fn beyond_the_process() -> String {
    format!("{TOO_LARGE} the {} MiB that this process can spare", *ROOM >> 20)
}

/// Watches the memory and the events of a run.
///
/// Parallel runs share the process, and their memory cannot be told apart. A run therefore exceeds
/// its budget only if all of them together exceed the sum of their budgets.
pub(crate) struct Budget {
    /// The virtual time after which the run must ask again.
    pub step_ns: u64,
    /// The time until the final reads.
    length_ns: u64,
    events: u64,
    gib: u64,
    /// The least memory that the process had during the run.
    before: u64,
    /// The number of messages at the next measurement.
    look_at: u64,
}

impl Budget {
    pub(crate) fn from_scenario(scenario: &Scenario) -> Self {
        let steps = scenario.operations_expected() / OPERATIONS_EACH;
        Self {
            step_ns: (phases(scenario).quiet_end_ns / steps.max(1)).max(MILLISECOND),
            length_ns: timing::final_reads_ns(scenario),
            events: scenario.budget.events,
            gib: scenario.budget.memory_gib,
            before: u64::MAX,
            look_at: MESSAGES_FIRST,
        }
    }

    /// Errors: the run takes too much, or clearly will.
    pub fn check(&mut self, messages: u64, now_ns: u64) -> Result<(), Doubt> {
        let excess = self.too_large(messages, now_ns).or_else(|| self.too_long(messages, now_ns));
        excess.map_or(Ok(()), Err)
    }

    /// The doubt if the messages alone would be twice the budget at the speed so far.
    fn too_long(&self, messages: u64, now_ns: u64) -> Option<Doubt> {
        let (at_end, events) = (self.at_end(messages, now_ns), self.events);
        let is_clear = now_ns >= STEADY_NS && messages >= events / 100;
        (is_clear && at_end > 2 * u128::from(events)).then(|| {
            Doubt::TooLong(format!(
                "the run would have about {at_end} messages, and its budget is {events} `events`, \
                 so it was stopped at {}: shorten the phases",
                seconds(now_ns)
            ))
        })
    }

    /// Measures the memory from time to time.
    fn too_large(&mut self, messages: u64, now_ns: u64) -> Option<Doubt> {
        if messages < self.look_at {
            return None;
        }
        self.look_at = messages + MESSAGES_EACH;
        let taken = taken();
        self.before = self.before.min(taken);
        let grown = taken - self.before;
        let budget = (self.gib << 30).saturating_mul(parallel::threads() as u64);
        let limit = if self.exceeds(grown, ROOM.saturating_sub(self.before), now_ns) {
            beyond_the_process()
        } else if self.exceeds(grown, budget, now_ns) {
            format!("{TOO_LARGE} its budget of {} GiB (`memory_gib`)", self.gib)
        } else {
            return None;
        };
        Some(Doubt::TooLarge(format!("{limit}, and was stopped at {}: {REMEDY}", seconds(now_ns))))
    }

    /// Whether the run has grown by more than is allowed, or clearly will: it has taken a quarter,
    /// and at this speed would take twice as much by its end.
    fn exceeds(&self, grown: u64, allowed: u64, now_ns: u64) -> bool {
        grown > allowed
            || grown > allowed / 4 && self.at_end(grown, now_ns) > 2 * u128::from(allowed)
    }

    /// What an amount will be at the end of the run, at the speed so far.
    fn at_end(&self, amount: u64, now_ns: u64) -> u128 {
        u128::from(amount) * u128::from(self.length_ns) / u128::from(now_ns.max(1))
    }
}

#[cfg(test)]
mod tests {
    use super::Budget;

    #[test]
    fn a_run_is_stopped_when_it_is_too_large_or_clearly_will_be() {
        let memory =
            Budget { step_ns: 1, length_ns: 100, events: 0, gib: 1, before: 0, look_at: 0 };
        assert!(memory.exceeds(1_001, 1_000, 100));
        assert!(memory.exceeds(300, 1_000, 10));
        assert!(!memory.exceeds(300, 1_000, 20), "it may grow more slowly later");
        assert!(!memory.exceeds(200, 1_000, 1), "the start of a run says little");
    }
}
