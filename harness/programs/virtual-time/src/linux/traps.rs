//! Failpoints without a line of code: right after a sync, right before and after a program sends to a kind of host, and at
//! places.

use std::collections::BTreeSet;
use std::net::IpAddr;

use wrack_history::fault::failpoints::{NEW_PLACE, PLACE, SENDING, SENT};
use wrack_history::stack::Hit;
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{FailpointAction, Impact, Stopping, TailChance, Trap};
use wrack_tracee::Tid;

use super::host::{host_of, node_of};
use super::machine::Machine;
use crate::Trapped;

#[derive(Default)]
pub struct Traps {
    set: Vec<Set>,
    /// The hosts that they have hit, until the director asks for them.
    pub triggered: Vec<Trapped>,
    /// The places that members have passed since the run began.
    passed: BTreeSet<u32>,
    /// Those that were passed before the first trap at one of them. Later ones would shift the numbers of the others.
    known: Vec<u32>,
}

struct Set {
    fault: FaultHandle,
    trap: Trap,
    impact: Impact,
    hits: u32,
    chance: Stream,
}

impl Traps {
    pub fn set(&mut self, fault: FaultHandle, (trap, impact): (Trap, Impact), seed: u64) {
        let chance = Stream::new(seed, Purpose::Fault, trap.id, 0);
        self.set.push(Set { fault, trap, impact, hits: 0, chance });
    }

    pub fn remove(&mut self, fault: FaultHandle) {
        self.set.retain(|set| set.fault != fault);
    }

    /// The run begins: the places of the start count as new when a member starts again.
    pub fn begin(&mut self) {
        self.passed.clear();
    }

    /// See [`Request::KnownPlace`](crate::Request::KnownPlace).
    pub fn known_place(&mut self, turn: u64) -> Option<u32> {
        if self.known.is_empty() {
            self.known.extend(&self.passed);
        }
        Some(self.known[turn.checked_rem(self.known.len() as u64)? as usize])
    }

    /// Counts that a member has reached a failpoint, and returns the first trap that triggers.
    fn hit(&mut self, host: NodeId, failpoint: &str) -> Option<&Set> {
        let here = self.set.iter_mut().filter(|set| {
            set.trap.failpoint == failpoint && set.trap.node.is_none_or(|node| node == host)
        });
        { here }.find_map(|set| {
            let Set { trap, hits, chance, .. } = set;
            *hits += 1;
            let triggers = trap.times > 0 && *hits >= trap.nth && chance.chance(trap.per_million);
            trap.times -= u32::from(triggers);
            triggers.then_some(&*set)
        })
    }
}

/// Each of these returns whether a trap has stopped the thread.
impl Machine {
    pub(super) fn reach(&mut self, tid: Tid, failpoint: &str) -> bool {
        let host = self.threads[tid].host;
        if self.threads[tid].is_wrack || !self.net.is_member(host) {
            return false;
        }
        let here = node_of(host);
        let Some(set) = self.traps.hit(here, failpoint) else { return false };
        let (fault, action, Impact { on, along }) =
            (set.fault, set.trap.action.clone(), set.impact.clone());
        self.note_trapped(tid);
        self.notify_director();
        if let (Stopping::Thread, FailpointAction::Pause { pause_ns, .. }) = (on, &action) {
            self.note_hit(host, Hit::Stall);
            self.threads[tid].stall_end_ns = self.now + pause_ns;
            self.traps.triggered.push(Trapped { fault, host: here, action: None, is_along: false });
            return true;
        }
        let clock_stops = matches!(action, FailpointAction::Pause { clock_stops: true, .. });
        // What the thread has sent in this turn still leaves its host.
        self.net.deliver(self.now);
        let others = along.into_iter().filter(|node| *node != here);
        let nodes = Vec::from_iter([here].into_iter().chain(others));
        let tail = TailChance::among(nodes.len());
        for node in nodes {
            match on {
                Stopping::Host => self.cut_power(fault, node, tail),
                _ => self.hosts[host_of(node)].pause(clock_stops, self.now),
            }
            let (action, is_along) = (Some(action.clone()), node != here);
            self.traps.triggered.push(Trapped { fault, host: node, action, is_along });
        }
        true
    }

    /// The current call is about to take effect at this place. Call this once for each call.
    pub(crate) fn try_trap_at_place(&mut self, tid: Tid, place: u32) -> bool {
        let is_new = self.traps.passed.insert(place);
        !self.traps.set.is_empty()
            && (self.reach(tid, &format!("{PLACE}{place:08x}"))
                || is_new && self.reach(tid, NEW_PLACE))
    }

    /// The current call of a thread reaches a failpoint. It gets past that at its next try.
    pub(crate) fn try_trap(&mut self, tid: Tid, failpoint: &str) -> bool {
        !std::mem::replace(&mut self.threads[tid].wait.has_passed, true)
            && self.reach(tid, failpoint)
    }

    /// The current call is about to send to this address.
    pub(crate) fn try_trap_before_send(&mut self, tid: Tid, to: IpAddr) -> bool {
        let from = self.threads[tid].host;
        let to = if self.traps.set.is_empty() { None } else { self.net.host_at(from, to).ok() };
        let Some(to) = to.filter(|to| *to != from) else { return false };
        let is_trapped = self.try_trap(tid, &format!("{SENDING}{}", self.net.kind_of(to)));
        self.threads[tid].has_sent_to = (!is_trapped).then_some(to);
        is_trapped
    }

    /// The thread is at its next call, so the kernel has done what the last one sent.
    pub(crate) fn try_trap_after_call(&mut self, tid: Tid) -> bool {
        let to = self.threads[tid].has_sent_to.take();
        to.is_some_and(|to| self.reach(tid, &format!("{SENT}{}", self.net.kind_of(to))))
    }
}
