//! Timers that send a signal or make a descriptor readable. Sources: setitimer(2), timer_create(2), timerfd_create(2).
//!
//! A descriptor from `timerfd_create` is an `eventfd`, which is read in the same way.

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, SECOND};
use wrack_tracee::Tid;

use super::{Call, DONE, Outcome, Step, is_ready};
use crate::host::{Clock, Time};
use crate::machine::Machine;
use crate::memory::Memory;
use crate::thread::NEVER;

pub struct Timer {
    pub pid: Tid,
    name: Name,
    /// The host whose clock it follows.
    host: usize,
    /// The clock of its absolute times.
    clock: Clock,
    due: Option<Time>,
    every_ns: u64,
    action: Action,
}

/// How a process refers to a timer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Name {
    Interval,
    Id(i32),
    Descriptor(i32),
}

enum Action {
    Nothing,
    /// A signal for the process or one of its threads, with a value.
    Signal(Option<Tid>, i32, u64),
    Count(OwnedFd),
}

impl Timer {
    pub fn survives_exec(&self) -> bool {
        self.name == Name::Interval
    }
}

impl Machine {
    fn due_ns(&self, timer: &Timer) -> u64 {
        let host = &self.hosts[timer.host];
        timer.due.filter(|_| !host.is_paused).map_or(NEVER, |due| host.when(due))
    }

    pub fn next_timer_ns(&self) -> u64 {
        self.timers.iter().map(|timer| self.due_ns(timer)).min().unwrap_or(NEVER)
    }

    pub fn fire_timers(&mut self) {
        while let Some(place) = self.timers.iter().position(|timer| self.due_ns(timer) <= self.now)
        {
            let timer = &mut self.timers[place];
            let (clock, due_ns) = timer.due.expect("it is due");
            let late_ns = self.hosts[timer.host].read(clock, self.now).saturating_sub(due_ns);
            let count = 1 + late_ns.checked_div(timer.every_ns).unwrap_or(0);
            timer.due = (timer.every_ns > 0)
                .then(|| (clock, due_ns.saturating_add(count.saturating_mul(timer.every_ns))));
            match timer.action {
                Action::Nothing => {}
                Action::Count(ref file) => _ = rustix::io::write(file, &count.to_ne_bytes()),
                Action::Signal(thread, signal, value) => {
                    let (pid, id) =
                        (timer.pid, if let Name::Id(id) = timer.name { id as u64 } else { 0 });
                    // This fails if the thread has ended, or the queue of signals is full.
                    let _ = pid.signal_expiry(thread, signal, (id, value));
                    self.threads
                        .such(|other| other.pid == pid)
                        .into_iter()
                        .for_each(|tid| self.alert(tid));
                }
            }
        }
    }

    fn find_timer(&self, tid: Tid, name: Name) -> Result<usize> {
        let pid = self.threads[tid].pid;
        self.timers
            .iter()
            .position(|timer| (timer.pid, timer.name) == (pid, name))
            .ok_or(Errno::INVAL)
    }

    /// Replaces the timer of this name.
    fn add_timer(&mut self, tid: Tid, name: Name, clock: Clock, action: Action) -> usize {
        let (pid, host) = (self.threads[tid].pid, self.clock_host(tid));
        self.timers.retain(|timer| (timer.pid, timer.name) != (pid, name));
        self.timers.push(Timer { pid, name, host, clock, due: None, every_ns: 0, action });
        self.timers.len() - 1
    }

    /// The interval of a timer, and the time until it expires.
    fn setting(&self, tid: Tid, place: usize) -> [u64; 2] {
        let Timer { due, every_ns, .. } = self.timers[place];
        [every_ns, due.map_or(0, |(clock, ns)| ns.saturating_sub(self.clock_of(tid, clock)).max(1))]
    }

    fn arm(&mut self, tid: Tid, place: usize, [every_ns, ns]: [u64; 2], is_absolute: bool) {
        let due = match is_absolute {
            true => (self.timers[place].clock, ns),
            false => (Clock::Monotonic, self.clock_of(tid, Clock::Monotonic).saturating_add(ns)),
        };
        (self.timers[place].due, self.timers[place].every_ns) = ((ns > 0).then_some(due), every_ns);
    }

    /// Writes the setting of a timer to `old`, and takes that at `new`. Either can be a null pointer.
    fn exchange(
        &mut self,
        tid: Tid,
        place: usize,
        [new, old]: [u64; 2],
        unit_ns: u64,
        is_absolute: bool,
    ) -> Outcome {
        let before = self.setting(tid, place);
        if let Some(every_ns) = tid.span_ns(new, unit_ns)? {
            self.arm(
                tid,
                place,
                [every_ns, tid.span_ns(new + 16, unit_ns)?.unwrap_or(0)],
                is_absolute,
            );
        }
        if old != 0 {
            tid.put_span(old, before[0], unit_ns)?;
            tid.put_span(old + 16, before[1], unit_ns)?;
        }
        DONE
    }

    pub(super) fn interval_timer(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [seconds, second, third, ..], .. } = call;
        if call.number != Sysno::alarm && call.int(0) != libc::ITIMER_REAL {
            // Programs take no processor time, so timers of it never expire.
            return tid
                .put_words(if call.number == Sysno::setitimer { third } else { second }, &[0; 4])
                .and(DONE);
        }
        let place = self.find_timer(tid, Name::Interval);
        let action = Action::Signal(None, libc::SIGALRM, 0);
        let place =
            place.unwrap_or_else(|_| self.add_timer(tid, Name::Interval, Clock::Monotonic, action));
        match call.number {
            Sysno::setitimer => self.exchange(tid, place, [second, third], MICROSECOND, false),
            Sysno::getitimer => self.exchange(tid, place, [0, second], MICROSECOND, false),
            _ => {
                let [_, left_ns] = self.setting(tid, place);
                self.arm(tid, place, [0, u64::from(seconds as u32) * SECOND], false);
                Ok(Step::Return(left_ns.div_ceil(SECOND) as i64))
            }
        }
    }

    pub(super) fn create_timer(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [clock, second, id_at, ..], .. } = call;
        if call.number == Sysno::timerfd_create {
            let descriptor = self.execute(Call { number: Sysno::eventfd2, ..call }.with(0, 0))?;
            if let Ok(file) = self.file(tid, descriptor as i32) {
                self.add_timer(
                    tid,
                    Name::Descriptor(descriptor as i32),
                    Clock::of(clock),
                    Action::Count(file),
                );
            }
            return Ok(Step::Return(descriptor));
        }
        let id =
            (0..).find(|id| self.find_timer(tid, Name::Id(*id)).is_err()).expect("one is free");
        let [value, kind, thread] =
            if second == 0 { [id as u64, libc::SIGALRM as u64, 0] } else { tid.words(second)? };
        let (signal, how) = (kind as i32, (kind >> 32) as i32);
        let action = match how {
            // Negative clocks measure processor time.
            _ if matches!(
                clock as i32,
                ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID
            ) =>
            {
                Action::Nothing
            }
            libc::SIGEV_NONE => Action::Nothing,
            libc::SIGEV_THREAD_ID => Action::Signal(
                Some(self.sibling(tid, thread as i32).ok_or(Errno::INVAL)?),
                signal,
                value,
            ),
            _ => Action::Signal(None, signal, value),
        };
        tid.put(id_at, &id.to_ne_bytes())?;
        self.add_timer(tid, Name::Id(id), Clock::of(clock), action);
        DONE
    }

    pub(super) fn set_timer(&mut self, call: Call) -> Outcome {
        let Call { tid, number, arguments: [_, second, new, old, ..] } = call;
        let is_file = matches!(number, Sysno::timerfd_settime | Sysno::timerfd_gettime);
        let place = self.find_timer(
            tid,
            if is_file { Name::Descriptor(call.int(0)) } else { Name::Id(call.int(0)) },
        );
        let place = place.inspect_err(|_| {
            if is_file {
                self.is_unmodelled(tid, "sets a timer through a copy of its descriptor");
            }
        })?;
        if matches!(number, Sysno::timer_gettime | Sysno::timerfd_gettime) {
            return self.exchange(tid, place, [0, second], 1, false);
        }
        if let Action::Count(file) = &self.timers[place].action
            && is_ready(file, PollFlags::IN)
        {
            rustix::io::read(file, &mut [0; 8])?;
        }
        self.exchange(tid, place, [new, old], 1, call.int(1) & libc::TIMER_ABSTIME != 0)
    }

    pub(super) fn delete_timer(&mut self, call: Call) -> Outcome {
        self.timers.remove(self.find_timer(call.tid, Name::Id(call.int(0)))?);
        DONE
    }
}
