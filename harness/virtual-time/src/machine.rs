//! The scheduler: it gives threads their turns, and advances the clock when all of them wait.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::process::Command;

use rustc_hash::FxHashMap;
use rustix::buffer::spare_capacity;
use rustix::event::{Timespec, epoll};
use wrack_history::duration::{MICROSECOND, SECOND};
use wrack_sim::chance::{Purpose, Stream};
use wrack_tracee::{Clock as SharedClock, Resume, Status, Tid};

use crate::calls::{self, FileTimes, Timer};
use crate::host::Host;
use crate::life::CLOCK_FILE;
use crate::net::Net;
use crate::thread::{NEVER, Process, State, Threads, Wait};
use crate::traps::Traps;
use crate::{Call, FOLDER, Report, Setup, Stall, place};

/// The host of the director, and of programs that it starts without entering another one. It has no links.
pub const OUTSIDE: usize = 0;
/// The virtual time that a system call takes.
const CALL_NS: u64 = MICROSECOND;
/// The most system calls in one turn.
const TURN_MAX: u64 = 64;
/// A run is given up if programs make this many system calls within a second of virtual time, for several seconds.
const BUSY_CALLS: usize = 500_000;
const BUSY_SECONDS: u64 = 4;

pub struct Machine {
    /// The true time, in nanoseconds since the director started.
    pub now: u64,
    pub threads: Threads,
    pub processes: FxHashMap<Tid, Process>,
    pub director: Tid,
    /// The director's exit code.
    pub ended: Option<i32>,
    /// New threads that stopped before their creator was seen to create them.
    pub early: Vec<Tid>,
    pub hosts: Vec<Host>,
    pub clock: SharedClock,
    pub net: Net,
    pub timers: Vec<Timer>,
    pub traps: Traps,
    pub file_times: FileTimes,
    /// Reports the descriptors on which threads wait by their ids, and those of the network by [`Net::MARK`].
    pub readiness: OwnedFd,
    /// Picks the next thread.
    chance: Stream,
    /// For Wrack's own random numbers.
    pub entropy: Stream,
    /// Whether threads stall. They do in half of the seeds, once the run has begun.
    has_stalls: bool,
    /// A time, and the number of system calls that Wrack itself has made at it.
    instant: (u64, usize),
    /// Counts waits on futexes, which are woken in their order.
    pub tickets: u64,
    pub setup: Setup,
    pub began_ns: Option<u64>,
    pub unmodelled: BTreeSet<String>,
    pub answers_of_cpuid: BTreeMap<(u32, u32), [u32; 4]>,
    /// The positions of the names of system calls in the report, by their numbers.
    call_names: FxHashMap<u64, u16>,
    pub report: Report,
}

/// Runs the director with this standard input until it ends. This process must have its own namespaces for processes, mounts
/// and the network, and only one thread.
///
/// Errors: this machine does not let a program trace its children.
pub fn supervise(setup: &Setup, director: &mut Command, input: &[u8]) -> io::Result<Report> {
    place::furnish()?;
    let [from, to, errors] = ["input", "output", "errors"].map(|name| format!("{FOLDER}/{name}"));
    fs::write(&from, input)?;
    director.stdin(File::open(from)?).stdout(File::create(&to)?).stderr(File::create(&errors)?);
    let mut machine = Machine::start(setup, director)?;
    let failure = machine.run().err().map(|error| error.to_string());
    let failure = failure.or_else(|| {
        let code = machine.ended.filter(|code| *code != 0)?;
        Some(format!(
            "Wrack ended with code {code} in virtual time: {}",
            fs::read_to_string(errors).unwrap_or_default().trim()
        ))
    });
    Ok(Report {
        output: failure.is_none().then(|| fs::read(to)).transpose()?,
        failure,
        unmodelled: machine.unmodelled.into_iter().collect(),
        segments: machine.net.segments(),
        span_ns: (machine.began_ns.unwrap_or(machine.now), machine.now),
        ..machine.report
    })
}

impl Machine {
    fn start(setup: &Setup, command: &mut Command) -> io::Result<Self> {
        let clock = SharedClock::create(&File::create_new(CLOCK_FILE)?)?;
        let readiness = epoll::create(epoll::CreateFlags::CLOEXEC)?;
        let mut machine = Self {
            now: 0,
            threads: Threads::default(),
            processes: FxHashMap::default(),
            ended: None,
            early: Vec::new(),
            hosts: vec![Host::new(setup.seed, OUTSIDE)],
            clock,
            net: Net::new(setup, readiness.try_clone()?)?,
            timers: Vec::new(),
            traps: Traps::default(),
            file_times: FileTimes::new()?,
            readiness,
            chance: scheduling(setup.seed),
            entropy: scheduling(0),
            has_stalls: false,
            instant: (0, 0),
            tickets: 0,
            setup: setup.clone(),
            began_ns: None,
            unmodelled: BTreeSet::new(),
            answers_of_cpuid: BTreeMap::new(),
            call_names: FxHashMap::default(),
            report: Report::default(),
            director: wrack_tracee::spawn(command, &calls::rules())?,
        };
        wrack_tracee::start_ticks()?;
        machine.adopt_director()?;
        Ok(machine)
    }

    /// The time of the run begins: what the setup has written is durable, and threads can stall from now on.
    pub fn begin(&mut self) {
        self.hosts.iter_mut().for_each(|host| host.disk.sync_all());
        self.began_ns = Some(self.now);
        self.net.begin(self.now);
        self.has_stalls = self.chance.chance(500_000);
    }

    fn run(&mut self) -> io::Result<()> {
        let (mut events, mut ready) = (Vec::with_capacity(1_024), Vec::new());
        while self.ended.is_none() {
            self.branch();
            self.net.deliver(self.now);
            self.fire_timers();
            events.clear();
            match epoll::wait(
                &self.readiness,
                spare_capacity(&mut events),
                Some(&Timespec::default()),
            ) {
                Err(rustix::io::Errno::INTR) => continue,
                result => result?,
            };
            // Processes that are killed together close their descriptors in any order.
            events.sort_unstable_by_key(|event| event.data.u64());
            for event in &events {
                match event.data.u64() {
                    mark if mark >= Net::MARK => self.net.notice(mark, self.now),
                    tid => self.wake(Tid(tid as i32)),
                }
            }
            let next_ns = self.find_ready(&mut ready);
            match ready[..] {
                [] if !events.is_empty() => {}
                [] if next_ns == NEVER => {
                    return Err(io::Error::other("all threads wait for ever"));
                }
                [] => self.now = self.now.max(next_ns),
                [only] => self.turn(only)?,
                _ => {
                    let tid = ready[self.chance.below(ready.len() as u64) as usize];
                    self.turn(tid)?;
                }
            }
        }
        Ok(())
    }

    /// Lists the threads that can run; one of Wrack itself alone. Returns when the next other thing is due.
    fn find_ready(&mut self, ready: &mut Vec<Tid>) -> u64 {
        ready.clear();
        let mut next_ns = NEVER;
        for &tid in &self.threads.alive {
            let thread = &self.threads[tid];
            if thread.is_stopped || !thread.is_wrack && self.hosts[thread.host].is_paused {
                continue;
            }
            match thread.state {
                State::Lending | State::Ended => {}
                _ if thread.stalled_until_ns > self.now => {
                    next_ns = next_ns.min(thread.stalled_until_ns)
                }
                State::Waiting(ns) if ns > self.now => next_ns = next_ns.min(ns),
                _ if thread.is_wrack => {
                    ready.clear();
                    ready.push(tid);
                    break;
                }
                _ => ready.push(tid),
            }
        }
        next_ns.min(self.net.next_ns()).min(self.next_timer_ns())
    }

    /// Continues with the seed of a branch whose time has come.
    fn branch(&mut self) {
        while let (Some(began_ns), Some(&(at_ns, seed))) =
            (self.began_ns, self.setup.branches.first())
            && began_ns + at_ns <= self.now
        {
            self.setup.branches.remove(0);
            let seed = wrack_sim::chance::finish(seed ^ at_ns);
            self.chance = scheduling(seed);
            self.hosts.iter_mut().enumerate().for_each(|(number, host)| host.reseed(seed, number));
            self.net.reseed(seed);
        }
    }

    /// Lets a thread try its system call again.
    pub fn wake(&mut self, tid: Tid) {
        let thread = &mut self.threads[tid];
        if let State::Waiting(_) = thread.state {
            thread.state = State::Calling;
        }
        self.unwatch(tid);
    }

    pub fn unwatch(&mut self, tid: Tid) {
        for file in self.threads[tid].wait.watched.drain(..) {
            let _ = epoll::delete(&self.readiness, file);
        }
    }

    /// Runs a thread until it waits, ends, or has used its turn.
    fn turn(&mut self, tid: Tid) -> io::Result<()> {
        self.wake(tid);
        let (host, mut signal) = (self.threads[tid].host, 0);
        let mut calls_left = match self.threads[tid].is_wrack {
            true => TURN_MAX,
            false => 1 + self.hosts[host].chance.below(TURN_MAX),
        };
        loop {
            if self.threads[tid].state == State::Calling {
                self.try_call(tid)?;
            }
            if self.threads[tid].state != State::Ready || self.threads[tid].is_stopped {
                return Ok(());
            }
            match self.resume(tid, Resume::With(std::mem::take(&mut signal)))? {
                Status::Call if self.threads[tid].is_wrack => {
                    self.enter_call(tid)?;
                    self.instant =
                        (self.now, if self.instant.0 == self.now { self.instant.1 + 1 } else { 0 });
                    if self.instant.1 > BUSY_CALLS {
                        return Err(io::Error::other(
                            "Wrack itself does not wait, so no time passes",
                        ));
                    }
                }
                Status::Call => {
                    self.enter_call(tid)?;
                    let call = self.account(tid)?;
                    let stalls = self.stalls(tid, call);
                    calls_left -= 1;
                    if self.after_call(tid) || stalls || calls_left == 0 {
                        return Ok(());
                    }
                }
                Status::Cloned { waits } => self.cloned(tid, waits)?,
                Status::Executed => return self.executed(self.threads[tid].pid),
                Status::Signal(number) => signal = self.signalled(tid, number)?,
                Status::EdgeOfCall | Status::Ended(_) => return Ok(()),
            }
        }
    }

    fn enter_call(&mut self, tid: Tid) -> io::Result<()> {
        let thread = &mut self.threads[tid];
        (thread.registers, thread.state, thread.wait) =
            (tid.registers()?, State::Calling, Wait::default());
        Ok(())
    }

    /// Lets the system call of a program take its time, and notes it.
    ///
    /// Errors: programs have been busy for so long that the run would not end.
    fn account(&mut self, tid: Tid) -> io::Result<Call> {
        self.now += CALL_NS;
        let thread = &self.threads[tid];
        let (host, program, number) = (thread.host, thread.program, thread.registers.orig_rax);
        let name = self.call_names.get(&number).copied().unwrap_or_else(|| {
            let name = self.name(calls::name_of(number));
            *self.call_names.entry(number).or_insert(name)
        });
        let call =
            Call { ns: self.now, host: host as u16, program, name, sent: self.net.digest(host) };
        let calls = &mut self.report.calls;
        calls.push(call);
        let earlier = calls
            .len()
            .checked_sub(BUSY_CALLS * BUSY_SECONDS as usize)
            .map(|place| calls[place].ns);
        if earlier.is_some_and(|ns| self.now - ns < BUSY_SECONDS * SECOND) {
            let call = &self.report.names[usize::from(name)];
            return Err(io::Error::other(format!(
                "{} does not wait: it has called {call} and others for {BUSY_SECONDS} s without a break",
                self.program_of(tid)
            )));
        }
        Ok(call)
    }

    /// Returns whether the host holds a thread back before this system call.
    fn stalls(&mut self, tid: Tid, call: Call) -> bool {
        let thread = &mut self.threads[tid];
        let previous = std::mem::replace(&mut thread.last_call, call.name);
        let Host { stalls, chance, .. } = &mut self.hosts[thread.host];
        let place = [call.program, previous, call.name];
        let Some(ns) = self.has_stalls.then(|| stalls.at(place, self.now, chance)).flatten() else {
            return false;
        };
        thread.stalled_until_ns = self.now + ns;
        self.report.stalls.push(Stall { call, previous, ns });
        true
    }

    /// The position of a name in the report.
    pub fn name(&mut self, name: String) -> u16 {
        let names = &mut self.report.names;
        let place = names.iter().position(|known| *known == name);
        place.unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        }) as u16
    }

    pub fn program_of(&self, tid: Tid) -> &str {
        &self.report.names[usize::from(self.threads[tid].program)]
    }

    /// Notes that the program of a thread does something for which there is no model.
    pub fn is_unmodelled(&mut self, tid: Tid, what: &str) {
        self.unmodelled.insert(format!("{} {what}", self.program_of(tid)));
    }
}

fn scheduling(seed: u64) -> Stream {
    Stream::new(seed, Purpose::Node, u64::MAX, 0)
}
