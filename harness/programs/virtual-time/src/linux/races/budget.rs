//! Bounds on the real time that surveys take, and on the virtual time that stalls take.

use wrack_history::duration::MILLISECOND;

/// Estimates of real time, in microseconds. Measured times would not repeat.
pub(crate) const TRAP_US: usize = 25;
pub(crate) const WATCH_US: usize = 50;
pub(crate) const STACK_US: usize = 30;
pub(crate) const PAGE_US: usize = 15;
pub(crate) const INSTRUCTION_US: usize = 1;
pub(crate) const METHOD_US: usize = 2;
/// What surveys may spend at once, and for each system call of a member.
const FIRST_US: usize = 60_000;
const PER_CALL_US: usize = 20;

/// How far the stalls of a host may be ahead of their share.
const AHEAD_NS: u64 = 60 * MILLISECOND;
/// The same for one at a rare site, which may not get another chance.
const RARE_AHEAD_NS: u64 = 300 * MILLISECOND;

/// The real time of the surveys of a run.
#[derive(Default)]
pub struct Work {
    earned_us: usize,
    /// By [`Task`].
    spent_us: [usize; 4],
}

#[derive(Clone, Copy)]
pub enum Task {
    /// To find the functions that run.
    Functions,
    /// To find their sites.
    Instructions,
    /// To find those of rare functions before they run.
    RareCode,
    /// To find the Python or Java that runs.
    Runtime,
}

impl Work {
    pub(crate) fn earn(&mut self) {
        self.earned_us += PER_CALL_US;
    }

    pub fn spend(&mut self, task: Task, us: usize) {
        self.spent_us[task as usize] += us;
    }

    /// No task can take the time of all.
    pub fn allows(&self, task: Task) -> bool {
        let (limit_us, own_us) = (FIRST_US + self.earned_us, self.spent_us[task as usize]);
        own_us < limit_us / 4 || self.spent_us.iter().sum::<usize>() < limit_us
    }
}

/// The time for which the threads of a host may stall.
#[derive(Default)]
pub struct Allowance {
    /// The true time at which its stalls so far amount to their share.
    even_ns: u64,
}

impl Allowance {
    pub fn is_left(&self, now: u64) -> bool {
        self.even_ns <= now
    }

    /// Whether a thread at an armed site stalls.
    pub fn permits(&self, now: u64, is_rare: bool) -> bool {
        self.even_ns <= now + if is_rare { RARE_AHEAD_NS } else { AHEAD_NS }
    }

    pub fn refund(&mut self, ns: u64, share_per_million: u32) {
        self.even_ns -= ns * 1_000_000 / u64::from(share_per_million);
    }

    pub fn spend(&mut self, stall: std::ops::Range<u64>, share_per_million: u32) {
        let needed_ns = (stall.end - stall.start) * 1_000_000 / u64::from(share_per_million);
        self.even_ns = self.even_ns.max(stall.start) + needed_ns;
    }
}
