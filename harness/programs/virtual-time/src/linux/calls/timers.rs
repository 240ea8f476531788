//! Timers that send a signal or make a descriptor readable. Sources: setitimer(2), timer_create(2),
//! timerfd_create(2).
//!
//! A descriptor from `timerfd_create` is an `eventfd`, which is read in the same way.

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, SECOND};
use wrack_tracee::{Expiry, Tid};

use super::arguments::Fd;
use super::table::{CreateTimer, IntervalTimer, UseTimer};
use super::usage::Meter;
use super::{Caller, DONE, Outcome, Step, is_ready};
use crate::linux::host::{Clock, Hosts, Time};
use crate::linux::memory::Pointer;
use crate::linux::thread::{NEVER, Threads};

/// The position of the first expiry in an `itimerspec` or an `itimerval`, after the interval.
const FIRST: u64 = 16;

#[derive(Default)]
pub struct Timers(Vec<Timer>);

struct Timer {
    pid: Tid,
    name: Name,
    /// The host whose clock it follows.
    host: usize,
    /// The clock of its absolute times.
    clock: Clock,
    /// The processor time that it follows instead. `due` is then a reading of that.
    meter: Option<Meter>,
    due: Option<Time>,
    every_ns: u64,
    action: Action,
}

/// How a process refers to a timer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    /// `ITIMER_REAL`, `ITIMER_VIRTUAL` or `ITIMER_PROF`.
    Interval(i32),
    Id(i32),
    File(Fd),
}

enum Action {
    Nothing,
    Signal(Expiry),
    Count(OwnedFd),
}

impl Timer {
    fn due_ns(&self, hosts: &Hosts) -> u64 {
        let host = &hosts[self.host];
        let due = self.due.filter(|_| !host.is_paused && self.meter.is_none());
        due.map_or(NEVER, |due| host.when(due))
    }

    fn is_due(&self, hosts: &Hosts, threads: &Threads, now: u64) -> bool {
        match self.meter {
            Some(meter) => self.due.is_some_and(|due| due.ns <= meter.read(threads)),
            None => self.due_ns(hosts) <= now,
        }
    }
}

impl Timers {
    /// The descriptors that stand for those of `timerfd_create`, for snapshots.
    pub(crate) fn descriptors_mut(&mut self) -> impl Iterator<Item = &mut OwnedFd> {
        self.0.iter_mut().filter_map(|timer| match &mut timer.action {
            Action::Count(file) => Some(file),
            Action::Nothing | Action::Signal(_) => None,
        })
    }

    /// The true time at which each expires next.
    pub fn due_ns(&self, hosts: &Hosts) -> impl Iterator<Item = u64> {
        self.0.iter().map(|timer| timer.due_ns(hosts))
    }

    pub fn next_ns(&self, hosts: &Hosts) -> u64 {
        self.due_ns(hosts).min().unwrap_or(NEVER)
    }

    pub fn fire(&mut self, hosts: &Hosts, threads: &mut Threads, now: u64) {
        while let Some(timer) = self.0.iter_mut().find(|timer| timer.is_due(hosts, threads, now)) {
            let Time { clock, ns } = timer.due.expect("it is due");
            let used_ns = timer.meter.map(|meter| meter.read(threads));
            let late_ns = used_ns.unwrap_or(hosts[timer.host].read(clock, now)).saturating_sub(ns);
            let count = 1 + late_ns.checked_div(timer.every_ns).unwrap_or(0);
            let next = clock.at(ns.saturating_add(count.saturating_mul(timer.every_ns)));
            timer.due = (timer.every_ns > 0).then_some(next);
            match &timer.action {
                Action::Nothing => {}
                Action::Count(file) => _ = rustix::io::write(file, &count.to_ne_bytes()),
                Action::Signal(expiry) => {
                    // This fails if the thread has ended, or the queue of signals is full.
                    let _ = timer.pid.signal_expiry(*expiry);
                    threads.alert_all(|thread| thread.pid == timer.pid);
                }
            }
        }
    }

    pub(crate) fn end_process(&mut self, pid: Tid) {
        self.0.retain(|timer| timer.pid != pid);
    }

    /// Only the interval timers are left when a process replaces its program.
    pub(crate) fn end_program(&mut self, pid: Tid) {
        self.0.retain(|timer| timer.pid != pid || matches!(timer.name, Name::Interval(_)));
    }
}

/// The position of one of the caller's timers.
fn find(caller: &mut Caller<'_>, name: Name) -> Result<usize> {
    let (pid, timers) = (caller.thread().pid, &caller.machine.timers.0);
    timers.iter().position(|timer| (timer.pid, timer.name) == (pid, name)).ok_or(Errno::INVAL)
}

/// Replaces the timer of this name, and returns its position.
fn add(caller: &mut Caller<'_>, name: Name, clock: Clock, action: Action) -> usize {
    let (pid, host) = (caller.thread().pid, caller.thread().clock_host());
    let timers = &mut caller.machine.timers.0;
    timers.retain(|timer| (timer.pid, timer.name) != (pid, name));
    timers.push(Timer { pid, name, host, clock, meter: None, due: None, every_ns: 0, action });
    timers.len() - 1
}

/// What a clock reads for a timer.
fn read(caller: &Caller<'_>, place: usize, clock: Clock) -> u64 {
    let meter = caller.machine.timers.0[place].meter;
    meter.map_or(caller.read(clock), |meter| meter.read(&caller.machine.threads))
}

/// The time until a timer expires; 0 if it is not armed.
fn left_ns(caller: &Caller<'_>, place: usize) -> u64 {
    let due = caller.machine.timers.0[place].due;
    due.map_or(0, |Time { clock, ns }| ns.saturating_sub(read(caller, place, clock)).max(1))
}

/// What a timer is set to. Without a first expiry, it is not armed.
struct Setting {
    first_ns: u64,
    every_ns: u64,
    is_absolute: bool,
}

fn arm(
    caller: &mut Caller<'_>,
    place: usize,
    Setting { first_ns, every_ns, is_absolute }: Setting,
) {
    let relative =
        Clock::Monotonic.at(read(caller, place, Clock::Monotonic).saturating_add(first_ns));
    let timer = &mut caller.machine.timers.0[place];
    let due = if is_absolute { timer.clock.at(first_ns) } else { relative };
    (timer.due, timer.every_ns) = ((first_ns > 0).then_some(due), every_ns);
}

/// Where a call has the new setting of a timer, and wants the old one. Either can be null.
struct Exchange {
    new: Pointer,
    old: Pointer,
    unit_ns: u64,
    is_absolute: bool,
}

fn swap(caller: &mut Caller<'_>, place: usize, exchange: Exchange) -> Outcome {
    let Exchange { new, old, unit_ns, is_absolute } = exchange;
    let (old_every_ns, left_ns) = (caller.machine.timers.0[place].every_ns, left_ns(caller, place));
    if let Some(every_ns) = new.span_ns(unit_ns)? {
        let first_ns = (new + FIRST).span_ns(unit_ns)?.unwrap_or(0);
        arm(caller, place, Setting { first_ns, every_ns, is_absolute });
    }
    if !old.is_null() {
        old.put_span(old_every_ns, unit_ns)?;
        (old + FIRST).put_span(left_ns, unit_ns)?;
    }
    DONE
}

/// The position of an interval timer, which is added if it is missing.
fn interval_timer(caller: &mut Caller<'_>, which: i32) -> Result<usize> {
    let process = Some(Meter::Process(caller.thread().pid));
    let (signal, meter) = match which {
        libc::ITIMER_REAL => (libc::SIGALRM, None),
        libc::ITIMER_VIRTUAL => (libc::SIGVTALRM, process),
        libc::ITIMER_PROF => (libc::SIGPROF, process),
        _ => return Err(Errno::INVAL),
    };
    let action = Action::Signal(Expiry { thread: None, signal, id: 0, value: 0 });
    let name = Name::Interval(which);
    let place = find(caller, name).unwrap_or_else(|_| add(caller, name, Clock::Monotonic, action));
    caller.machine.timers.0[place].meter = meter;
    Ok(place)
}

pub fn alarm(caller: &mut Caller<'_>, call: IntervalTimer) -> Outcome {
    let place = interval_timer(caller, libc::ITIMER_REAL)?;
    let first_ns = u64::from(call.seconds) * SECOND;
    let left_ns = left_ns(caller, place);
    arm(caller, place, Setting { first_ns, every_ns: 0, is_absolute: false });
    Ok(Step::Return(left_ns.div_ceil(SECOND) as i64))
}

pub(crate) fn exchange_interval(caller: &mut Caller<'_>, call: IntervalTimer) -> Outcome {
    let IntervalTimer { which, new, old, .. } = call;
    let place = interval_timer(caller, which)?;
    swap(caller, place, Exchange { new, old, unit_ns: MICROSECOND, is_absolute: false })
}

pub(crate) fn create_file(caller: &mut Caller<'_>, call: CreateTimer) -> Outcome {
    let result = caller.execute_raw(Sysno::eventfd2, &[0, call.flags.into()])?;
    let fd = Fd(result as i32);
    if let Ok(file) = caller.file(fd) {
        add(caller, Name::File(fd), Clock::of(call.clock.0), Action::Count(file));
    }
    Ok(Step::Return(result))
}

pub fn create(caller: &mut Caller<'_>, call: CreateTimer) -> Outcome {
    let id = (0..).find(|id| find(caller, Name::Id(*id)).is_err()).expect("one is free");
    let usual_event = [id as u64, libc::SIGALRM as u64, 0];
    let [value, kind, thread] =
        if call.event.is_null() { usual_event } else { call.event.words()? };
    let (signal, how) = (kind as i32, (kind >> 32) as i32);
    let expiry = Expiry { thread: None, signal, id, value };
    let meter = Meter::of(caller, call.clock)?;
    let action = match how {
        libc::SIGEV_NONE => Action::Nothing,
        libc::SIGEV_THREAD_ID => {
            Action::Signal(Expiry { thread: Some(sibling(caller, thread as i32)?), ..expiry })
        }
        _ => Action::Signal(expiry),
    };
    call.id.put_int(id.cast_unsigned())?;
    let place = add(caller, Name::Id(id), Clock::of(call.clock.0), action);
    caller.machine.timers.0[place].meter = meter;
    DONE
}

/// The thread of the caller's process with this id.
fn sibling(caller: &mut Caller<'_>, id: i32) -> Result<Tid> {
    let (pid, threads) = (caller.thread().pid, &mut caller.machine.threads);
    let mut siblings = threads.matching(|other| other.pid == pid).into_iter();
    siblings.find(|other| threads[*other].own_id() == id).ok_or(Errno::INVAL)
}

impl UseTimer {
    fn exchange(self) -> Exchange {
        let is_absolute = self.flags.0 & libc::TIMER_ABSTIME != 0;
        Exchange { new: self.new, old: self.old, unit_ns: 1, is_absolute }
    }
}

pub fn exchange(caller: &mut Caller<'_>, call: UseTimer) -> Outcome {
    let place = find(caller, Name::Id(call.id))?;
    swap(caller, place, call.exchange())
}

pub(crate) fn exchange_file(caller: &mut Caller<'_>, call: UseTimer) -> Outcome {
    let place = find(caller, Name::File(call.fd))
        .inspect_err(|_| caller.note_unmodelled("sets a timer through a copy of its descriptor"))?;
    if let Action::Count(file) = &caller.machine.timers.0[place].action
        && call.number == Sysno::timerfd_settime
        && is_ready(file, PollFlags::IN)
    {
        rustix::io::read(file, &mut [0; 8])?;
    }
    swap(caller, place, call.exchange())
}

pub fn delete(caller: &mut Caller<'_>, call: UseTimer) -> Outcome {
    let place = find(caller, Name::Id(call.id))?;
    caller.machine.timers.0.remove(place);
    DONE
}
