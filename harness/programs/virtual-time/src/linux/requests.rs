//! The requests of the director.

use rustix::io::{Errno, Result};
use serde::de::DeserializeOwned;
use wrack_history::stack::Hit;
use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::TailChance;
use wrack_tracee::Tid;

use super::calls::{Caller, Container, Outcome, Step, delays_power_failure, note_unseen_stores};
use super::console;
use super::host::{Host, host_of};
use super::machine::{Machine, Stage};
use super::memory::Pointer;
use crate::{Notice, PowerFailure, Request};

/// The state of [`Request::AwaitChange`].
#[derive(Default)]
pub struct Notification {
    is_pending: bool,
    waiter: Option<Tid>,
}

/// Makes a request of the supervisor, and returns its answer.
///
/// # Panics
/// If this program is not a director, or the request has another answer.
pub fn ask<T: DeserializeOwned>(request: &Request) -> T {
    let question = postcard::to_vec(request).expect("a request is plain data");
    let answer = wrack_tracee::ask(&question).expect("the director has a supervisor");
    postcard::from_bytes(&answer).expect("the request has this answer")
}

/// Handles the system call of [`ask`].
pub fn answer(caller: &mut Caller<'_>, [question, length, answer, room]: [u64; 4]) -> Outcome {
    let tid = caller.tid;
    if caller.machine.threads[tid].pid != caller.machine.threads.director {
        return Err(Errno::NOSYS);
    }
    let question = Pointer::new(tid, question).bytes(length as usize)?;
    let request = postcard::from_bytes(&question).map_err(|_| Errno::INVAL)?;
    if let Request::CutPower(_, node, _) = request
        && delays_power_failure(caller, host_of(node))?
    {
        return Ok(Step::Wait);
    }
    let machine = &mut *caller.machine;
    if matches!(request, Request::Started) && machine.stage != Stage::Continued {
        if machine.stage == Stage::Starting {
            machine.stage = Stage::Started(machine.now);
        }
        return Ok(Step::Wait);
    }
    if matches!(request, Request::Awake) && machine.wants_snapshot() {
        machine.stage = Stage::Saving;
        return Ok(Step::Wait);
    }
    if matches!(request, Request::AwaitChange)
        && !std::mem::take(&mut machine.notification.is_pending)
    {
        machine.notification.waiter = Some(tid);
        return Ok(Step::Wait);
    }
    let bytes = match request {
        Request::Awake => {
            let stage = std::mem::replace(&mut machine.stage, Stage::Continued);
            postcard::to_vec(&(stage == Stage::Saving))
        }
        Request::AddRule(fault, rule, port) => {
            postcard::to_vec(&machine.net.add_rule(fault, rule, port))
        }
        Request::Touched(fault) => postcard::to_vec(machine.net.touched.get(&fault).unwrap_or(&0)),
        Request::Monitor(host) => postcard::to_vec(&machine.net.monitor(host, machine.now)),
        Request::BrokenConnections => {
            postcard::to_vec(&machine.net.broken_connections(machine.now))
        }
        Request::Trapped => postcard::to_vec(&std::mem::take(&mut machine.traps.triggered)),
        Request::KnownPlace(turn) => postcard::to_vec(&machine.traps.known_place(turn)),
        Request::Awaited(pipe) => postcard::to_vec(&console::awaited(&machine.threads, pipe)),
        Request::Input => postcard::to_vec(&console::input(machine.run_ns()).unwrap_or_default()),
        Request::Timers => postcard::to_vec(&machine.timers_ns()),
        request => postcard::to_vec(&machine.obey(tid, request)?),
    };
    let bytes = bytes.ok().filter(|bytes| bytes.len() as u64 <= room).ok_or(Errno::MSGSIZE)?;
    Pointer::new(tid, answer).put(&bytes).map(|()| Step::Return(bytes.len() as i64))
}

impl Machine {
    /// Ends the present [`Request::AwaitChange`], or else the next one.
    pub(super) fn notify_director(&mut self) {
        self.notification.is_pending = true;
        if let Some(waiter) = self.notification.waiter.take() {
            self.threads.wake(waiter);
        }
    }

    /// Carries out a request without an answer.
    fn obey(&mut self, tid: Tid, request: Request) -> Result<()> {
        let now = self.now;
        match request {
            Request::Hosts { hosts, servers } => {
                self.hosts.add(hosts.len(), self.resume_config.seed);
                self.net.add_hosts(hosts, servers, &self.resume_config);
            }
            Request::Enter(node) => self.threads[tid].host = host_of(node),
            Request::Contain { origins, is_root } => {
                self.threads[tid].container = Some(Container::new(origins, is_root))
            }
            Request::Mount(node, folder) => {
                self.hosts[host_of(node)].disk.mount(folder, self.resume_config.disk_model)?
            }
            Request::Started | Request::AwaitChange => {}
            Request::Output(bytes) => _ = console::tell(&Notice::Output(bytes)),
            Request::Begin => self.begin(),
            Request::End => self.note_last_stacks(),
            Request::Divert(node, port) => self.net.divert(host_of(node), port),
            Request::Refuse(rule) => self.net.refuse(rule),
            Request::ResetConnections(fault, node, share) => {
                self.net.set_resets(fault, host_of(node), share, now)
            }
            Request::RemoveRule(rule) => self.net.remove_rule(rule, now),
            Request::Pause(node, clock_stops) => {
                self.note_hit(host_of(node), Hit::Pause);
                self.hosts[host_of(node)].pause(clock_stops, now);
            }
            Request::Crash(node) => self.note_hit(host_of(node), Hit::Crash),
            Request::Resume(node) => {
                self.note_resumed(host_of(node));
                self.net.power_on(host_of(node));
                self.change_clock(node, |host| host.resume(now));
            }
            Request::CutPower(fault, node, tail) => self.cut_power(fault, node, tail),
            Request::StepClock(node, ns) => self.change_clock(node, |host| host.offset_ns += ns),
            Request::SkipTime(ns) => {
                self.hosts.skip_time(ns);
                self.threads.wake_all(|thread| !thread.is_wrack);
            }
            Request::Drift(fault, node, ppm) => {
                self.change_clock(node, |host| host.set_drift(fault, ppm, now))
            }
            Request::Trouble(fault, node, trouble) => {
                self.hosts[host_of(node)].disk.set_trouble(fault, trouble)
            }
            Request::SetTrap(fault, trap, impact) => {
                self.traps.set(fault, (trap, impact), self.resume_config.seed)
            }
            Request::RemoveTraps(fault) => self.traps.remove(fault),
            Request::Awake
            | Request::AddRule(..)
            | Request::Touched(_)
            | Request::Monitor(_)
            | Request::BrokenConnections
            | Request::Trapped
            | Request::Timers
            | Request::Awaited(_)
            | Request::Input
            | Request::KnownPlace(_) => {
                unreachable!("it has an answer")
            }
        }
        Ok(())
    }

    pub(super) fn cut_power(&mut self, fault: FaultHandle, node: NodeId, tail: TailChance) {
        let host = host_of(node);
        self.note_hit(host, Hit::PowerFailure);
        self.hosts[host].pause(false, self.now);
        note_unseen_stores(self, host);
        let taken_back = self.hosts[host].disk.cut_power(tail, self.now).unwrap_or_else(|error| {
            self.record.note_unmodelled(format!("a power failure has left a disk wrong: {error}"));
            Vec::new()
        });
        *self.net.touched.entry(fault).or_default() += taken_back.len() as u64;
        self.hosts[host].disk.watch(self.record.power_failures().len(), &taken_back);
        let failure = PowerFailure { ns: self.now, host: node, taken_back, spared: Vec::new() };
        self.record.note_power_failure(failure);
        self.net.power_off(host, self.now);
    }

    /// See [`Request::Timers`].
    fn timers_ns(&self) -> Vec<u64> {
        let timeouts = self
            .threads
            .alive()
            .filter(|thread| !thread.is_wrack)
            .filter_map(|thread| Some(self.hosts[thread.host].when(thread.wait.until??)));
        let due = timeouts.chain(self.timers.due_ns(&self.hosts));
        let mut left_ns = Vec::from_iter(due.filter_map(|ns| ns.checked_sub(self.now)));
        left_ns.sort_unstable();
        left_ns.dedup_by(|later, first| *later - *first <= *first / 10);
        left_ns
    }

    /// Threads that wait then compute their deadlines again.
    fn change_clock(&mut self, node: NodeId, change: impl FnOnce(&mut Host)) {
        change(&mut self.hosts[host_of(node)]);
        self.threads.wake_all(|thread| thread.host == host_of(node) && !thread.is_wrack);
    }
}
