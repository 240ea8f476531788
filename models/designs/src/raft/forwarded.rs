//! Requests that a follower has passed on to its leader, and will answer itself, as in etcd.
//!
//! It answers a write when it applies the write's entry, and a read when it has applied the index that
//! the leader named (thesis §6.4). Both implementations of Raft use this module.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::declare::Parameter;
use wrack_history::{Setting, SmolStr};
use wrack_sim::{Context, NodeId, Reply, Request, Wire};

use super::machine::Machine;

/// The parameter `follower_reads`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerReads {
    /// Followers redirect clients to the leader.
    Off,
    /// Followers ask the leader for a read index.
    Index,
    /// Every node answers from its own state, however old that is.
    Local,
}

impl Parameter for FollowerReads {
    fn of(setting: Setting) -> Option<Self> {
        let Setting::Choice(choice) = setting else { return None };
        match choice.as_str() {
            "off" => Some(Self::Off),
            "index" => Some(Self::Index),
            "local" => Some(Self::Local),
            _ => None,
        }
    }
}

#[derive(Debug, Default)]
pub struct Forwarded {
    /// The leader that received these requests.
    leader: Option<NodeId>,
    /// Writes, by client and request number.
    writes: BTreeMap<(NodeId, u64), Arc<Request>>,
    /// Reads that wait for their index, by id.
    unconfirmed: BTreeMap<u64, Arc<Request>>,
    /// Reads that wait until their index is applied, by index and id.
    confirmed: BTreeMap<(u64, u64), Arc<Request>>,
}

impl Forwarded {
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty() && self.unconfirmed.is_empty() && self.confirmed.is_empty()
    }

    pub(crate) fn add_write(&mut self, request: Arc<Request>) {
        self.writes.insert((request.client, request.number), request);
    }

    /// Removes a write, and returns whether its client waits for this node's answer.
    pub(crate) fn take_write(&mut self, request: &Request) -> bool {
        self.writes.remove(&(request.client, request.number)).is_some()
    }

    /// Returns the id of the read. It is random, so that no answer from before a restart can match it.
    pub fn add_read<M, T>(&mut self, request: Arc<Request>, cx: &mut Context<'_, M, T>) -> u64 {
        let id = cx.random().word();
        self.unconfirmed.insert(id, request);
        id
    }

    /// The leader has named the index of a read.
    pub fn confirm(&mut self, id: u64, index: u64) {
        if let Some(request) = self.unconfirmed.remove(&id) {
            self.confirmed.insert((index, id), request);
        }
    }

    /// Answers the reads whose index is applied. If the leader has changed, tells all other clients to retry.
    pub fn answer<P, T>(
        &mut self,
        leader: Option<NodeId>,
        machine: &Machine,
        cx: &mut Context<'_, Wire<P>, T>,
    ) {
        while let Some(first) = self.confirmed.first_entry()
            && first.key().0 <= machine.applied()
        {
            let request = first.remove();
            cx.failpoint("raft.read_confirmed");
            cx.respond(&request, Reply::Ok(machine.read(&request.key)));
        }
        if leader == self.leader {
            return;
        }
        let old = std::mem::replace(self, Self { leader, ..Self::default() });
        let reads = old.unconfirmed.into_values().chain(old.confirmed.into_values());
        for request in reads.chain(old.writes.into_values()) {
            cx.respond(&request, Reply::Unknown(SmolStr::new_static("the leader changed")));
        }
    }
}
