//! The loop of the supervisor: it gives threads their turns, and advances the clock when all of
//! them wait.
//!
//! Each iteration follows a branch that is due, delivers segments, fires timers, wakes the threads
//! whose descriptors are ready, and gives one thread a turn. A turn ends when the thread waits,
//! stalls, reaches a failpoint or has used its calls.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::fd::RawFd;
use std::process::Command;

use rustix::buffer::spare_capacity;
use rustix::event::{Timespec, epoll};
use rustix::io::retry_on_intr;
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::{Clock as SharedClock, Resume, Status, Tid};

use super::calls::{self, Caller, FileStatus, Futexes, Timers};
use super::cost::Cost;
use super::coverage::Coverage;
use super::debugger::Debugger;
use super::devices::devices_of_machine;
use super::host::Hosts;
use super::life::CLOCK_FILE;
use super::net::{Net, SOCKETS};
use super::processor::Processor;
use super::races::Races;
use super::record::Record;
use super::requests::Notification;
use super::scheduler::{self, Next, Scheduler};
use super::snapshot::{self, Renumbered};
use super::spin::Known;
use super::stacks::Unwinder;
use super::strace::Strace;
use super::thread::{NEVER, State, Thread, Threads};
use super::traps::Traps;
use crate::{Call, JOB, Report, ResumeConfig, Setup};

/// The virtual time that a system call takes.
const CALL_NS: u64 = MICROSECOND;
/// The most turns of Wrack after a run was given up.
const LAST_TURNS: usize = 100;
/// The longest wait for a moment at which all threads wait.
const RESTS_WITHIN_NS: u64 = 100 * MILLISECOND;
/// The time before a wanted moment in which a snapshot is tried. The nemesis wakes at least three times.
const SAVES_WITHIN_NS: u64 = 300 * MILLISECOND;

/// Why the loop has returned.
pub enum Halt {
    /// The director waits for a resume config.
    Waiting,
    /// It has ended with this code.
    Ended(i32),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Starting,
    /// At this true time, the director has asked for its resume config.
    Started(u64),
    Continued,
    /// The director waits in the middle of a run, which a snapshot interrupts.
    Saving,
}

/// All that programs run on. Each part has its own state, and this type connects them.
pub struct Machine {
    pub setup: Setup,
    pub resume_config: ResumeConfig,
    pub stage: Stage,
    /// The file systems that existed before the run.
    pub devices: BTreeSet<u64>,
    /// The descriptors that were open before the run. Snapshots leave them alone.
    pub earlier_descriptors: BTreeSet<RawFd>,
    /// The true time, in nanoseconds since the director started.
    pub now: u64,
    /// The true time at which the system had started, and the run began.
    began_ns: Option<u64>,
    scheduler: Scheduler,
    pub cost: Cost,
    pub notification: Notification,
    /// The cost from which a further snapshot saves more than it takes.
    pub pays_from_ns: u64,
    pub threads: Threads,
    pub hosts: Hosts,
    pub clock: SharedClock,
    processor: Processor,
    pub net: Net,
    pub file_status: FileStatus,
    pub futexes: Futexes,
    pub timers: Timers,
    pub coverage: Coverage,
    pub races: Races,
    pub traps: Traps,
    pub loops: Vec<Known>,
    /// Whether any thread was preempted in a cycle.
    pub has_found_cycle: bool,
    pub record: Record,
    pub unwinder: Unwinder,
    pub strace: Strace,
    pub debugger: Option<Box<Debugger>>,
}

impl Machine {
    pub fn start(setup: &Setup, director: &mut Command) -> io::Result<Self> {
        let earlier_descriptors = snapshot::open_descriptors()?;
        let readiness = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        let resume_config = ResumeConfig::of_start(setup.seed);
        let mut machine = Self {
            setup: setup.clone(),
            stage: Stage::Starting,
            devices: devices_of_machine()?,
            earlier_descriptors,
            now: 0,
            began_ns: None,
            scheduler: Scheduler::new(setup.seed, &[]),
            cost: Cost::default(),
            notification: Notification::default(),
            pays_from_ns: NEVER,
            hosts: Hosts::new(setup.seed, setup.date_ns),
            clock: SharedClock::create(&File::create_new(CLOCK_FILE)?)?,
            processor: Processor::default(),
            net: Net::new(&resume_config, readiness.try_clone()?, SOCKETS.into())?,
            file_status: FileStatus::new(setup.date_ns)?,
            futexes: Futexes::default(),
            timers: Timers::default(),
            coverage: Coverage::default(),
            races: Races::default(),
            traps: Traps::default(),
            loops: setup.loops.iter().map(Known::new).collect(),
            has_found_cycle: false,
            record: Record::default(),
            unwinder: Unwinder::default(),
            debugger: None,
            strace: Strace::of(&setup.straced),
            threads: Threads::new(
                wrack_tracee::spawn(director, &calls::filter(), RawFd::MAX)?,
                readiness,
            ),
            resume_config,
        };
        wrack_tracee::start_ticks()?;
        machine.adopt_director()?;
        Ok(machine)
    }

    /// Follows a restore in a copy of the supervisor: processes are new, and so are inodes.
    pub(crate) fn follow_restore(&mut self, renumbered: &Renumbered) -> io::Result<()> {
        self.cost = Cost::of(self.threads.processes.keys().copied());
        self.file_status.renumber(renumbered);
        self.threads.renumber(renumbered);
        self.net.renumber(renumbered);
        self.forget_watches();
        self.forget_loop_breakpoints();
        self.hosts.disks().for_each(|disk| disk.renumber(renumbered));
        self.threads.renew_handles().and_then(|()| wrack_tracee::start_ticks())
    }

    /// Lets the director go on after [`Halt::Waiting`], up to the next halt.
    pub fn go_on(&mut self, resume_config: ResumeConfig) -> io::Result<Halt> {
        fs::write(JOB, &resume_config.job)?;
        if self.stage == Stage::Saving {
            self.scheduler.replace_branches(&resume_config.branches, self.run_ns());
            self.resume_config = resume_config;
            // Without a snapshot, nothing would have come between the calls of its turn.
            self.turn(self.threads.director)?;
        } else {
            self.scheduler = Scheduler::new(resume_config.seed, &resume_config.branches);
            self.hosts.reseed(resume_config.seed);
            self.hosts.disks().for_each(|disk| disk.set_model(resume_config.disk_model));
            self.net.follow(&resume_config);
            (self.resume_config, self.stage) = (resume_config, Stage::Continued);
            self.threads.wake(self.threads.director);
        }
        self.run()
    }

    /// The time since the run began; 0 before that.
    pub fn run_ns(&self) -> u64 {
        self.now - self.began_ns.unwrap_or(self.now)
    }

    /// Whether the run is to be saved now, in the director's turn.
    pub(crate) fn wants_snapshot(&mut self) -> bool {
        let is_due = |ns: u64| (ns.saturating_sub(SAVES_WITHIN_NS)..ns).contains(&self.run_ns());
        self.stage == Stage::Continued
            && self.resume_config.saves_before_ns.is_some_and(is_due)
            && self.cost.total_ns() >= self.pays_from_ns
            && self.hosts.disks().all(|disk| disk.can_be_renumbered())
            && self.threads.alive().all(|thread| thread.wait.sync.is_none())
            && snapshot::verify_rest(self).is_ok()
    }

    /// The time of the run begins: what the setup has written is durable, and threads can stall.
    pub fn begin(&mut self) {
        self.began_ns = Some(self.now);
        self.hosts.disks().for_each(|disk| disk.begin(self.now));
        self.net.begin(self.now);
        self.scheduler.begin();
        self.traps.begin();
        self.note_idle_stacks();
    }

    pub fn has_begun(&self) -> bool {
        self.began_ns.is_some()
    }

    /// Members are at the place or the function with this id for the first time.
    pub(crate) fn note_first(&mut self, id: u32) {
        self.began_ns.inspect(|began_ns| self.record.note_first(self.now - began_ns, id));
    }

    pub(crate) fn into_report(self) -> Report {
        let began_ns = self.began_ns.unwrap_or(self.now);
        Report {
            stacks: self.stacks(),
            cpu_ns: self.cost.total_ns(),
            segments: self.net.into_segments(),
            straces: self.strace.into_texts(began_ns),
            span_ns: (began_ns, self.now),
            measured: self.coverage.measured(),
            unresolved: self.coverage.unresolved(&self.setup.failpoints),
            ..self.record.into_report()
        }
    }

    /// Errors: why the run was given up.
    pub fn run(&mut self) -> io::Result<Halt> {
        let (mut events, mut is_unchanged) = (Vec::with_capacity(1_024), false);
        loop {
            if let Some(code) = self.threads.exit_code {
                return Ok(Halt::Ended(code));
            }
            self.attend_debugger()?;
            self.follow_branches();
            self.hosts.disks().for_each(|disk| disk.pass_time(self.now));
            self.net.deliver(self.now);
            self.timers.fire(&self.hosts, &mut self.threads, self.now);
            let has_asked = !std::mem::take(&mut is_unchanged);
            if has_asked {
                self.notice_descriptors(&mut events)?;
            }
            if let Stage::Started(since_ns) = self.stage
                && (events.is_empty() && self.is_at_rest() || self.now > since_ns + RESTS_WITHIN_NS)
            {
                return Ok(Halt::Waiting);
            }
            match self.scheduler.next(&self.threads, &self.hosts, self.now) {
                Next::Turn(tid) => {
                    // A thread that was woken watches nothing.
                    let wait = &mut self.threads[tid].wait;
                    wait.has_no_events = events.is_empty() && !wait.watched.is_empty();
                    self.turn(tid)?;
                    if self.stage == Stage::Saving {
                        return Ok(Halt::Waiting);
                    }
                }
                // What the network did about these events can have caused further ones.
                Next::Idle { .. } if !events.is_empty() || !has_asked => {}
                Next::Idle { until_ns } => is_unchanged = self.skip_idle_time(until_ns)?,
            }
        }
    }

    /// Whether all threads wait for something later.
    fn is_at_rest(&self) -> bool {
        self.threads.alive().all(|it| matches!(it.state, State::Waiting(ns) if ns > self.now))
    }

    /// After the run was given up: lets Wrack copy what programs have last written to their logs.
    pub(crate) fn complete_logs(&mut self) -> io::Result<()> {
        let mut events = Vec::with_capacity(1_024);
        for _ in 0..LAST_TURNS {
            self.notice_descriptors(&mut events)?;
            let is_due = |thread: &&Thread| thread.is_wrack && thread.state == State::Calling;
            let Some(&Thread { tid, .. }) = self.threads.alive().find(is_due) else { break };
            self.turn(tid)?;
        }
        Ok(())
    }

    fn follow_branches(&mut self) {
        let Some(began_ns) = self.began_ns else { return };
        while let Some(seed) = self.scheduler.take_branch(self.now - began_ns) {
            self.hosts.reseed(seed);
            self.net.reseed(seed);
        }
    }

    /// Tells threads and the network which of their descriptors are ready.
    fn notice_descriptors(&mut self, events: &mut Vec<epoll::Event>) -> io::Result<()> {
        events.clear();
        let (readiness, at_once) = (&self.threads.readiness, Timespec::default());
        retry_on_intr(|| epoll::wait(readiness, spare_capacity(events), Some(&at_once)))?;
        // Processes that are killed together close their descriptors in any order.
        events.sort_unstable_by_key(|event| event.data.u64());
        for event in events {
            match event.data.u64() {
                Net::MARK => self.net.notice_closes(self.now),
                tid => self.threads.wake(Tid(tid as i32)),
            }
        }
        self.net.knows_closes = true;
        Ok(())
    }

    /// Advances the clock to the next thing that is due. Threads are idle until the given time.
    /// Returns whether only a thread is due, so that no descriptor becomes ready.
    fn skip_idle_time(&mut self, until_ns: u64) -> io::Result<bool> {
        let event_ns = self.net.next_ns().min(self.timers.next_ns(&self.hosts));
        match until_ns.min(event_ns) {
            NEVER => return Err(io::Error::other("all threads wait for ever")),
            next_ns => self.now = self.now.max(next_ns),
        }
        Ok(self.now < event_ns)
    }

    /// Runs a thread until it waits, stalls, ends, or has used its turn.
    fn turn(&mut self, tid: Tid) -> io::Result<()> {
        self.threads.wake(tid);
        let mut calls_left = scheduler::turn_length(&self.threads[tid], &mut self.hosts);
        loop {
            if self.threads[tid].state == State::Calling {
                Caller { machine: self, tid }.try_call()?;
            }
            if let State::Waiting(_) = self.threads[tid].state {
                self.threads[tid].spin.note_wait();
                self.prolong_stall(tid);
            }
            let resumed_ns = self.now;
            let is_calling = self.run_to_next_call(tid)?;
            self.threads.charge(tid, self.now - resumed_ns);
            if !is_calling {
                return Ok(());
            }
            if self.threads[tid].is_wrack {
                self.record.note_call_of_wrack(self.now)?;
                continue;
            }
            let call = self.charge_for_call(tid)?;
            let is_stalled = self.try_stall(tid, call);
            let is_trapped = self.try_trap_after_call(tid);
            calls_left -= 1;
            if is_stalled || is_trapped {
                return Ok(());
            }
            if calls_left == 0 {
                self.slow_down_if_busy(tid);
                return Ok(());
            }
        }
    }

    /// Returns whether the thread has got to a system call. Otherwise its turn is over.
    fn run_to_next_call(&mut self, tid: Tid) -> io::Result<bool> {
        if self.threads[tid].can_continue(self.now) {
            self.prepare_races(tid)?;
        }
        let mut signal = 0;
        while self.threads[tid].can_continue(self.now) {
            let how = match self.threads[tid].wait.strace_line {
                // The line still lacks the result of the kernel.
                Some(_) => Resume::ToEdgeOfCall,
                None => Resume::With(std::mem::take(&mut signal)),
            };
            match self.resume(tid, how)? {
                Status::Call => {
                    self.threads[tid].enter_call();
                    return Ok(true);
                }
                Status::EdgeOfCall => self.strace_result(tid, tid.registers()?.rax.cast_signed()),
                Status::Cloned { waits } => self.adopt_child(tid, waits)?,
                Status::Signal(libc::SIGTRAP) => signal = self.try_trap_at_function(tid)?,
                Status::Signal(number) => signal = self.screen_signal(tid, number)?,
                Status::Executed => {
                    return self.adopt_program(self.threads[tid].pid).and(Ok(false));
                }
                Status::Ended(_) => break,
            }
        }
        Ok(false)
    }

    /// Returns the signal that a thread receives in place of this one, or 0.
    pub(super) fn screen_signal(&mut self, tid: Tid, signal: i32) -> io::Result<i32> {
        let Self { processor, threads, hosts, now, .. } = self;
        match signal {
            libc::SIGSEGV if processor.emulate(&threads[tid], hosts, now)? => {
                self.note_emulated(tid);
                return Ok(0);
            }
            libc::SIGSTOP | libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => return Ok(0),
            _ => _ = self.strace_event(tid, || format!("--- {} ---", calls::Signal(signal))),
        }
        self.show_signal(tid, signal);
        Ok(signal)
    }

    /// Lets the system call of a program take its time, and records it.
    fn charge_for_call(&mut self, tid: Tid) -> io::Result<Call> {
        self.now += CALL_NS;
        self.threads.charge(tid, CALL_NS);
        self.end_spin(tid);
        self.threads[tid].wait.since_ns = self.run_ns();
        let thread = &self.threads[tid];
        self.record.note_call(thread, self.now, self.net.digest(thread.host))
    }

    /// Returns whether the thread stalls before this call.
    fn try_stall(&mut self, tid: Tid, call: Call) -> bool {
        if self.resume_config.stalls_until_ns.is_some_and(|ns| ns <= self.run_ns()) {
            return false;
        }
        let stall = self.scheduler.stall(&mut self.threads[tid], &mut self.hosts, call);
        let Some(stall) = stall else { return false };
        self.record.note_stall(stall);
        self.note_stalled(tid);
        true
    }
}
