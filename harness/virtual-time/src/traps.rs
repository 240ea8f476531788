//! Failpoints without a line of code: right after a sync, and right before and after a program sends to a kind of host.

use std::net::IpAddr;

use wrack_history::fault::failpoints::{SENDING, SENT, SYNCED};
use wrack_sim::NodeId;
use wrack_sim::chance::{Purpose, Stream};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{FailpointAction, Trap};
use wrack_tracee::Tid;

use crate::Trapped;
use crate::machine::Machine;
use crate::net::node_of;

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
        self.set.push(Set {
            fault,
            hits: 0,
            chance: Stream::new(seed, Purpose::Fault, trap.id, 0),
            trap,
        });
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

impl Machine {
    /// Returns whether a trap has paused the thread's host.
    fn reaches(&mut self, tid: Tid, failpoint: &str) -> bool {
        let host = self.threads[tid].host;
        let is_member = !self.threads[tid].is_wrack && self.net.is_member(host);
        let Some(trapped) = is_member.then(|| self.traps.hit(node_of(host), failpoint)).flatten()
        else {
            return false;
        };
        let clock_stops =
            matches!(trapped.action, FailpointAction::Pause { clock_stops: true, .. });
        self.hosts[host].pause(clock_stops, self.now);
        self.traps.triggered.push(trapped);
        true
    }

    /// Whether the current call of a thread gets past a failpoint. It does at its next try.
    pub fn passes(&mut self, tid: Tid, failpoint: &str) -> bool {
        std::mem::replace(&mut self.threads[tid].wait.has_passed, true)
            || !self.reaches(tid, failpoint)
    }

    /// Returns whether a trap keeps the thread from sending to this address.
    pub fn before_send(&mut self, tid: Tid, to: IpAddr) -> bool {
        let from = self.threads[tid].host;
        let to = if self.traps.set.is_empty() { None } else { self.net.host_at(from, to).ok() };
        let Some(to) = to.filter(|to| *to != from) else { return false };
        let passes = self.passes(tid, &format!("{SENDING}{}", self.net.kind_of(to)));
        self.threads[tid].has_sent_to = passes.then_some(to);
        !passes
    }

    /// At the next call of a thread: returns whether its last one has triggered a trap.
    pub fn after_call(&mut self, tid: Tid) -> bool {
        let thread = &mut self.threads[tid];
        match (thread.has_sent_to.take(), std::mem::take(&mut thread.has_synced)) {
            (Some(to), _) => self.reaches(tid, &format!("{SENT}{}", self.net.kind_of(to))),
            (None, has_synced) => has_synced && self.reaches(tid, SYNCED),
        }
    }
}
