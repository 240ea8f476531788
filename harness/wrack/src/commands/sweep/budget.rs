//! The share of a sweep's budget that goes to the reruns that explain findings in real programs and in long runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::commands::now;
use crate::commands::system::thread_cpu_time;
use crate::commands::work::Terms;

/// One finding gets a tenth of a time limit, and all findings together get a quarter.
const EACH_DIVISOR: u32 = 10;
const ALL_DIVISOR: u32 = 4;
/// A finding gets one rerun for this many planned runs.
const RUNS_PER_RERUN: u64 = 4;
/// Enough to test the likeliest fault.
const RERUNS_MIN: u64 = 3;
/// Below this CPU time, a small number of seeds is no reason to cut an explanation short.
const CHEAP: Duration = Duration::from_secs(15);

/// The limits for explanations. Clones share the time that has been spent.
#[derive(Clone)]
pub struct CauseBudget {
    reruns_max: u64,
    time_each: Duration,
    time_all: Duration,
    /// Whether time is real time. A rerun uses one core, so that also bounds its CPU time.
    is_real_time: bool,
    spent_ns: Arc<AtomicU64>,
}

impl CauseBudget {
    /// A sweep that runs `until_found` saves nothing for further seeds or findings.
    pub fn new(terms: &Terms, jobs: u32, until_found: bool) -> Self {
        let time_limit = terms.time_limit.unwrap_or(Duration::MAX);
        let cpu_limit = terms.cpu_limit.unwrap_or(Duration::MAX);
        let runs = terms.runs.filter(|_| !until_found).unwrap_or(u64::MAX);
        let divisor = if until_found { ALL_DIVISOR } else { EACH_DIVISOR };
        Self {
            reruns_max: RERUNS_MIN.max(runs / RUNS_PER_RERUN),
            time_each: time_limit.min(cpu_limit) / divisor,
            time_all: time_limit.saturating_mul(jobs).min(cpu_limit) / ALL_DIVISOR,
            is_real_time: terms.time_limit.is_some(),
            spent_ns: Arc::default(),
        }
    }

    /// The budget for a service whose runs take this long. They have threads of their own, so only real time measures them.
    pub fn for_service(self, run_time: Duration) -> Self {
        Self { is_real_time: true, time_each: self.time_each.saturating_sub(run_time), ..self }
    }

    /// Starts to measure one explanation, which must stay on this thread.
    pub fn meter(self) -> Meter {
        Meter {
            budget: self,
            began: now(),
            cpu_before: thread_cpu_time(),
            reruns: 0,
            charged: Duration::ZERO,
        }
    }

    fn allows(&self, reruns: u64, time: Duration) -> bool {
        (reruns < self.reruns_max || time < CHEAP)
            && time < self.time_each
            && Duration::from_nanos(self.spent_ns.load(Ordering::Relaxed)) < self.time_all
    }
}

/// What one explanation has used.
pub struct Meter {
    budget: CauseBudget,
    began: Instant,
    cpu_before: Duration,
    reruns: u64,
    charged: Duration,
}

impl Meter {
    /// Whether another rerun may start. If so, it is counted.
    pub fn grant_rerun(&mut self) -> bool {
        self.charge();
        let is_granted = self.budget.allows(self.reruns, self.charged);
        self.reruns += u64::from(is_granted);
        is_granted
    }

    fn charge(&mut self) {
        let time = if self.budget.is_real_time {
            self.began.elapsed()
        } else {
            thread_cpu_time().saturating_sub(self.cpu_before)
        };
        let added = time.saturating_sub(self.charged);
        self.budget.spent_ns.fetch_add(added.as_nanos() as u64, Ordering::Relaxed);
        self.charged = time;
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        self.charge();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reruns that four findings get in turn, if each wants 26 of this length.
    fn reruns(terms: &Terms, until_found: bool, seconds: u64) -> [u64; 4] {
        let budget = CauseBudget::new(terms, 2, until_found);
        [(); 4].map(|()| {
            let mut reruns = 0;
            while reruns < 26 && budget.allows(reruns, Duration::from_secs(reruns * seconds)) {
                budget.spent_ns.fetch_add(seconds * 1_000_000_000, Ordering::Relaxed);
                reruns += 1;
            }
            reruns
        })
    }

    #[test]
    fn explanations_get_a_share_of_each_kind_of_budget() {
        let seeds = Terms { runs: Some(16), ..Terms::default() };
        assert_eq!(reruns(&seeds, false, 5), [4; 4]);
        assert_eq!(reruns(&seeds, false, 1), [15; 4]);
        assert_eq!(reruns(&seeds, true, 5), [26; 4]);
        let limit = Some(Duration::from_secs(300));
        let cpu = Terms { cpu_limit: limit, ..Terms::default() };
        assert_eq!(reruns(&cpu, false, 5), [6, 6, 3, 0]);
        assert_eq!(reruns(&cpu, true, 5), [15, 0, 0, 0]);
        assert_eq!(reruns(&Terms { time_limit: limit, ..Terms::default() }, false, 5), [6; 4]);
    }
}
