//! Failpoints without a line of code: right after a sync, and right before and after a program
//! sends to a kind of host.

use std::net::IpAddr;

use wrack_history::fault::failpoints::{SENDING, SENT};
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{FailpointAction, Trap};
use wrack_tracee::Tid;

use super::host::node_of;
use super::machine::Machine;
use crate::Trapped;

#[derive(Default)]
pub struct Traps {
    set: Vec<Set>,
    /// Those that have triggered, until the director asks for them.
    pub triggered: Vec<Trapped>,
}

struct Set {
    fault: FaultHandle,
    trap: Trap,
    hits: u32,
    chance: Stream,
}

impl Traps {
    pub fn set(&mut self, fault: FaultHandle, trap: Trap, seed: u64) {
        let chance = Stream::new(seed, Purpose::Fault, trap.id, 0);
        self.set.push(Set { fault, trap, hits: 0, chance });
    }

    pub fn remove(&mut self, fault: FaultHandle) {
        self.set.retain(|set| set.fault != fault);
    }

    /// Counts that a member has reached a failpoint, and returns the first trap that triggers.
    fn hit(&mut self, host: NodeId, failpoint: &str) -> Option<Trapped> {
        let mut here = self.set.iter_mut().filter(|set| {
            set.trap.failpoint == failpoint && set.trap.node.is_none_or(|node| node == host)
        });
        here.find_map(|Set { fault, trap, hits, chance }| {
            *hits += 1;
            let triggers = trap.times > 0 && *hits >= trap.nth && chance.chance(trap.per_million);
            trap.times -= u32::from(triggers);
            triggers.then(|| Trapped { fault: *fault, host, action: trap.action.clone() })
        })
    }
}

/// Each of these returns whether a trap has paused the thread's host.
impl Machine {
    fn reach(&mut self, tid: Tid, failpoint: &str) -> bool {
        let host = self.threads[tid].host;
        if self.threads[tid].is_wrack || !self.net.is_member(host) {
            return false;
        }
        let Some(trapped) = self.traps.hit(node_of(host), failpoint) else { return false };
        let stops = matches!(trapped.action, FailpointAction::Pause { clock_stops: true, .. });
        self.hosts[host].pause(stops, self.now);
        self.traps.triggered.push(trapped);
        true
    }

    /// The current call of a thread reaches a failpoint. It gets past that at its next try.
    pub fn try_trap(&mut self, tid: Tid, failpoint: &str) -> bool {
        !std::mem::replace(&mut self.threads[tid].wait.has_passed, true)
            && self.reach(tid, failpoint)
    }

    /// The current call is about to send to this address.
    pub fn try_trap_before_send(&mut self, tid: Tid, to: IpAddr) -> bool {
        let from = self.threads[tid].host;
        let to = if self.traps.set.is_empty() { None } else { self.net.host_at(from, to).ok() };
        let Some(to) = to.filter(|to| *to != from) else { return false };
        let is_trapped = self.try_trap(tid, &format!("{SENDING}{}", self.net.kind_of(to)));
        self.threads[tid].has_sent_to = (!is_trapped).then_some(to);
        is_trapped
    }

    /// The thread is at its next call, so the kernel has done what the last one sent.
    pub fn try_trap_after_call(&mut self, tid: Tid) -> bool {
        let to = self.threads[tid].has_sent_to.take();
        to.is_some_and(|to| self.reach(tid, &format!("{SENT}{}", self.net.kind_of(to))))
    }
}
