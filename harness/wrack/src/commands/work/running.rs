//! Estimates the CPU time of the runs in progress, which a supervisor reports only when its run has ended.

use std::fs;
use std::time::{Duration, Instant};

use crate::commands::now;
use crate::commands::system::supervised_cpu_time;

/// The unit of `/proc`, whatever the kernel uses itself.
const TICK: Duration = Duration::from_millis(10);
/// A look reads a file for each thread of each member.
const LOOK_EVERY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct RunningCpuTime {
    looked: Option<Instant>,
    /// The time that supervisors had reported, and that of all descendants when that was first seen.
    baseline: Option<(Duration, Duration)>,
    time: Duration,
}

impl RunningCpuTime {
    /// What the descendants of this process have used since a run last ended. It is a lower bound, and zero without `/proc`.
    pub fn time(&mut self) -> Duration {
        let reported = supervised_cpu_time();
        self.baseline = self.baseline.filter(|(then, _)| *then == reported);
        if self.baseline.is_none() || self.looked.is_none_or(|at| at.elapsed() >= LOOK_EVERY) {
            let total = of_descendants("self");
            let (_, before) = *self.baseline.get_or_insert((reported, total));
            self.time = total.saturating_sub(before);
            self.looked = Some(now());
        }
        self.time
    }
}

fn of_descendants(process: &str) -> Duration {
    let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    let lists =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
    let children = String::from_iter(lists);
    let with_own =
        |child: &str| from_stat(child, 11..15).unwrap_or_default() + of_descendants(child);
    children.split_whitespace().map(with_own).sum()
}

/// The sum of these fields of proc_pid_stat(5), counted from the state. `utime` is at 11, and `cstime` at 14.
pub fn from_stat(process: &str, fields: std::ops::Range<usize>) -> Option<Duration> {
    let status = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    // The name of the program can contain anything.
    let fields = status.rsplit_once(") ")?.1.split(' ').skip(fields.start).take(fields.len());
    fields.map(|ticks| Some(TICK * ticks.parse().ok()?)).sum()
}
