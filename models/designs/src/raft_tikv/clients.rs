//! Clients: commands that are proposed to the library, and reads that wait for their index.

use std::sync::Arc;

use ::raft::ReadState;
use ::raft::eraftpb::{Message, MessageType};
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Cx, NodeId, Reply, Request};

use super::info::Variant;
use super::{Server, node_id};
use crate::raft::forwarded::FollowerReads;

impl Server {
    pub(super) fn on_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let is_read = request.function == "read";
        let mode = self.rules.follower_reads;
        let leader = self.followed_leader();
        let serves = self.is_leader() || (leader.is_some() && mode != FollowerReads::Off);
        if self.stopping.is_some() {
            cx.respond(&request, Reply::Redirect(leader));
        } else if is_read && mode == FollowerReads::Local {
            // After a restart, this applies the entries that the disk shows as committed.
            self.process_ready(cx);
            cx.respond(&request, Reply::Ok(self.machine.read(&request.key)));
        } else if !serves {
            cx.respond(&request, Reply::Redirect(leader));
        } else if is_read {
            self.read(request, cx);
        } else {
            self.propose(request, cx);
        }
    }

    pub(super) fn followed_leader(&self) -> Option<NodeId> {
        node_id(self.library.raft.leader_id).filter(|_| !self.is_leader())
    }

    /// The library must see each read only once. It would queue a duplicate behind newer reads, and a late
    /// heartbeat response for the original would then confirm all of them.
    pub(super) fn is_repeated_read(&mut self, message: &Message) -> bool {
        message.get_msg_type() == MessageType::MsgReadIndex
            && self.is_leader()
            && !self.follower_read_ids.insert(message.entries[0].data.to_vec())
    }

    fn propose(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        match self.library.propose(Vec::new(), request.encode()) {
            Ok(()) if !self.is_leader() => self.forwarded.add_write(request),
            Ok(()) => {
                let raft = &self.library.raft;
                self.waiting.push_back((raft.raft_log.last_index(), raft.term, request));
            }
            Err(_) => cx.respond(&request, Reply::Redirect(None)),
        }
    }

    fn read(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        if self.rules.variant == Variant::StaleLocalRead && self.is_leader() {
            let value = self.machine.read(&request.key);
            cx.respond(&request, Reply::Ok(value));
            return;
        }
        // Before the first commit of a term the library drops reads without an error.
        let raft = &self.library.raft;
        if !raft.raft_log.term(raft.raft_log.committed).is_ok_and(|term| term == raft.term) {
            cx.sometimes("a read waits for the first commit of a term");
            cx.respond(&request, Reply::Redirect(None));
            return;
        }
        if !self.is_leader() {
            let id = self.forwarded.add_read(request, cx);
            self.library.read_index(id.to_be_bytes().to_vec());
            return;
        }
        self.last_read += 1;
        self.reads.insert(self.last_read, request);
        self.library.read_index(self.last_read.to_be_bytes().to_vec());
    }

    /// The library has determined the index that these reads must wait for.
    pub(super) fn confirm_reads(&mut self, states: Vec<ReadState>) {
        for state in states {
            let number = <[u8; 8]>::try_from(&state.request_ctx[..]).map(u64::from_be_bytes);
            let Ok(number) = number else { continue };
            match self.reads.remove(&number) {
                Some(request) => self.confirmed.push((state.index, request)),
                None => self.forwarded.confirm(number, state.index),
            }
        }
    }

    /// Answers the reads whose index is applied.
    pub(super) fn answer_reads(&mut self, cx: &mut Cx<'_, Self>) {
        let applied = self.machine.applied();
        let (ready, rest) = std::mem::take(&mut self.confirmed)
            .into_iter()
            .partition::<Vec<_>, _>(|(index, _)| *index <= applied);
        self.confirmed = rest;
        for (_, request) in ready {
            let value = self.machine.read(&request.key);
            if self.rules.variant == Variant::LeaseReads {
                cx.note(Fact::Custom { name: SmolStr::new_static("leased"), value: Value::Nil });
            }
            cx.failpoint("raft.read_confirmed");
            cx.respond(&request, Reply::Ok(value));
        }
    }

    /// The entry at this index and of this term was applied. Answers the client that waits for it, if any.
    pub(super) fn answer_waiting(
        &mut self,
        (index, term): (u64, u64),
        answer: Option<&Reply>,
        cx: &mut Cx<'_, Self>,
    ) {
        while self.waiting.front().is_some_and(|(waits_for, ..)| *waits_for <= index) {
            let (waits_for, of, request) =
                self.waiting.pop_front().expect("the queue is not empty");
            if (waits_for, of) == (index, term)
                && let Some(answer) = answer
            {
                cx.respond(&request, answer.clone());
            }
        }
    }

    /// After a leader has stepped down, the outcome of the commands in its log is unknown.
    pub(super) fn answer_waiting_clients(&mut self, cx: &mut Cx<'_, Self>) {
        for (.., request) in std::mem::take(&mut self.waiting) {
            cx.respond(&request, Reply::Unknown(SmolStr::new_static("the leader stepped down")));
        }
        let confirmed = std::mem::take(&mut self.confirmed).into_iter().map(|(_, request)| request);
        for request in std::mem::take(&mut self.reads).into_values().chain(confirmed) {
            cx.respond(&request, Reply::Redirect(None));
        }
    }
}
