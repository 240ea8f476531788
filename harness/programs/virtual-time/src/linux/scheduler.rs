//! Which thread runs next, and for how long.
//!
//! - A thread of Wrack that can run does so first, and draws no random number.
//! - Otherwise the seed picks one of the threads that can run, each with the same chance.
//! - A turn lasts for 1 to [`TURN_MAX`] system calls, or until the thread waits or stalls.
//! - In half of the seeds, threads [stall](super::stalls) once the run has begun.

use std::collections::VecDeque;

use wrack_sim::chance::{Purpose, Stream, finish};
use wrack_tracee::Tid;

use super::host::Hosts;
use super::thread::{NEVER, State, Thread, Threads};
use crate::{Call, Stall, StallPoint};

/// The most system calls in one turn.
const TURN_MAX: u64 = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    Turn(Tid),
    /// No thread can run before this true time, unless something wakes it.
    Idle {
        until_ns: u64,
    },
}

pub struct Scheduler {
    chance: Stream,
    has_stalls: bool,
    /// Further seeds, each after the time of the run from which it decides.
    branches: VecDeque<(u64, u64)>,
    /// Room for the threads that can run.
    ready: Vec<Tid>,
}

impl Scheduler {
    pub fn new(seed: u64, branches: &[(u64, u64)]) -> Self {
        let branches = branches.to_vec().into();
        Self { chance: stream(seed), has_stalls: false, branches, ready: Vec::new() }
    }

    pub fn begin(&mut self) {
        self.has_stalls = self.chance.chance(500_000);
    }

    /// Those up to this time of the run have been taken.
    pub(crate) fn replace_branches(&mut self, branches: &[(u64, u64)], run_ns: u64) {
        self.branches = branches.iter().copied().filter(|(at_ns, _)| *at_ns > run_ns).collect();
    }

    /// Continues with the seed of a branch that is due at this time of the run, and returns it.
    pub(crate) fn take_branch(&mut self, run_ns: u64) -> Option<u64> {
        let (at_ns, seed) = self.branches.pop_front_if(|(at_ns, _)| *at_ns <= run_ns)?;
        let seed = finish(seed ^ at_ns);
        self.chance = stream(seed);
        Some(seed)
    }

    pub fn next(&mut self, threads: &Threads, hosts: &Hosts, now: u64) -> Next {
        self.ready.clear();
        let mut until_ns = NEVER;
        for thread in threads.alive() {
            match thread.state {
                State::Lending | State::Ended => {}
                // Most threads of a large system are in this state.
                State::Waiting(NEVER) if thread.stall_end_ns <= now => {}
                _ if thread.is_stopped || !thread.is_wrack && hosts[thread.host].is_paused => {}
                _ if thread.stall_end_ns > now => until_ns = until_ns.min(thread.stall_end_ns),
                State::Waiting(ns) if ns > now => until_ns = until_ns.min(ns),
                _ if thread.is_wrack => return Next::Turn(thread.tid),
                _ => self.ready.push(thread.tid),
            }
        }
        match self.ready[..] {
            [] => Next::Idle { until_ns },
            [only] => Next::Turn(only),
            _ => Next::Turn(self.ready[self.chance.below(self.ready.len() as u64) as usize]),
        }
    }

    /// Holds a thread back before a call, if its host has chosen this place.
    pub fn stall(&self, thread: &mut Thread, hosts: &mut Hosts, call: Call) -> Option<Stall> {
        let previous = std::mem::replace(&mut thread.last_call, call.name);
        let (host, place) = (&mut hosts[thread.host], [call.program, previous, call.name]);
        let ns = self.has_stalls.then(|| host.stalls.at(place, call.ns, &mut host.chance))??;
        thread.stall_end_ns = call.ns + ns;
        Some(Stall { call, point: StallPoint::BeforeCall { previous }, ns })
    }
}

/// The number of system calls of a turn. Those of Wrack are not counted.
pub(crate) fn turn_length(thread: &Thread, hosts: &mut Hosts) -> u64 {
    if thread.is_wrack { TURN_MAX } else { 1 + hosts[thread.host].chance.below(TURN_MAX) }
}

fn stream(seed: u64) -> Stream {
    Stream::new(seed, Purpose::Node, u64::MAX, 0)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rustix::event::epoll;
    use wrack_history::duration::MILLISECOND;

    use super::*;

    const WRACK: Tid = Tid(1);
    const PROGRAMS: [Tid; 3] = [Tid(2), Tid(3), Tid(4)];

    /// Wrack waits, and each program can run on a host of its own.
    fn machine(seed: u64) -> (Scheduler, Threads, Hosts) {
        let mut threads = Threads::new(WRACK, epoll::create(epoll::CreateFlags::CLOEXEC).unwrap());
        threads[WRACK].state = State::Waiting(NEVER);
        for (host, tid) in (1..).zip(PROGRAMS) {
            threads.add(Thread { host, is_wrack: false, ..Thread::first(tid) });
        }
        let mut hosts = Hosts::new(seed, 0);
        hosts.add(PROGRAMS.len(), seed);
        (Scheduler::new(seed, &[]), threads, hosts)
    }

    fn turns(scheduler: &mut Scheduler, count: usize) -> Vec<Next> {
        let (_, threads, hosts) = machine(0);
        (0..count).map(|_| scheduler.next(&threads, &hosts, 0)).collect()
    }

    #[test]
    fn the_seed_decides_the_order_and_favours_no_thread() {
        let [one, again, other] =
            [1, 1, 2].map(|seed| turns(&mut Scheduler::new(seed, &[]), 3_000));
        assert!(one == again && one != other);
        for tid in PROGRAMS {
            let count = one.iter().filter(|next| **next == Next::Turn(tid)).count();
            // Four standard deviations of the binomial distribution.
            assert!(count.abs_diff(1_000) < 104, "{count}");
        }
    }

    #[test]
    fn wrack_runs_first_and_does_not_change_the_order_of_programs() {
        let (mut scheduler, mut threads, mut hosts) = machine(1);
        threads.wake(WRACK);
        threads[WRACK].host = 1;
        hosts[1].pause(false, 0);
        assert_eq!(scheduler.next(&threads, &hosts, 0), Next::Turn(WRACK));
        assert_eq!(turns(&mut scheduler, 50), turns(&mut Scheduler::new(1, &[]), 50));
    }

    #[test]
    fn idle_time_ends_with_the_first_timeout_or_stall_of_a_thread_that_may_run() {
        let (mut scheduler, mut threads, mut hosts) = machine(0);
        let [waiting, stalled, paused] = PROGRAMS;
        threads[waiting].state = State::Waiting(30);
        threads[stalled].stall_end_ns = 20;
        threads[paused].state = State::Waiting(10);
        hosts[threads[paused].host].pause(false, 0);
        threads.alert(stalled);
        assert_eq!(scheduler.next(&threads, &hosts, 19), Next::Idle { until_ns: 20 });
        assert_eq!(scheduler.next(&threads, &hosts, 20), Next::Turn(stalled));
        threads[stalled].is_stopped = true;
        assert_eq!(scheduler.next(&threads, &hosts, 20), Next::Idle { until_ns: 30 });
        assert_eq!(scheduler.next(&threads, &hosts, 30), Next::Turn(waiting));
        threads[waiting].state = State::Lending;
        assert_eq!(scheduler.next(&threads, &hosts, 30), Next::Idle { until_ns: NEVER });
    }

    #[test]
    fn a_turn_has_1_to_64_calls() {
        let (_, threads, mut hosts) = machine(0);
        let lengths = (0..2_000).map(|_| turn_length(&threads[PROGRAMS[0]], &mut hosts));
        assert_eq!(lengths.collect::<BTreeSet<_>>(), (1..=64).collect());
    }

    #[test]
    fn a_branch_decides_from_its_time_on() {
        let [one, other] = [1, 2].map(|seed| {
            let mut scheduler = Scheduler::new(seed, &[(100, 7)]);
            assert_eq!(scheduler.take_branch(99), None);
            let before = turns(&mut scheduler, 50);
            assert_eq!(before, turns(&mut Scheduler::new(seed, &[]), 50));
            assert!(scheduler.take_branch(100).is_some() && scheduler.take_branch(100).is_none());
            turns(&mut scheduler, 50)
        });
        assert_eq!(one, other);
    }

    #[test]
    fn threads_stall_in_half_of_the_seeds_and_not_before_the_run_begins() {
        let has_stalls = |seed: &u64| {
            let (mut scheduler, mut threads, mut hosts) = machine(*seed);
            let mut stalls = |scheduler: &Scheduler, ns| {
                let call = Call { ns, host: 1, program: 0, name: 0, sent: 0 };
                let stall = scheduler.stall(&mut threads[PROGRAMS[0]], &mut hosts, call);
                stall.inspect(|it| assert_eq!(threads[PROGRAMS[0]].stall_end_ns, ns + it.ns));
                stall.is_some()
            };
            assert!(!stalls(&scheduler, 0) && !stalls(&scheduler, 100 * MILLISECOND));
            scheduler.begin();
            stalls(&scheduler, 200 * MILLISECOND) || stalls(&scheduler, 300 * MILLISECOND)
        };
        let count = (0..400).filter(has_stalls).count();
        assert!(count.abs_diff(200) < 40, "{count}");
    }
}
