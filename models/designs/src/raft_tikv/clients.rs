//! Clients: commands that are proposed to the library, and reads that wait for their index.

use std::sync::Arc;

use ::raft::ReadState;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Cx, Reply, Request};

use super::info::Variant;
use super::{Server, node_id};

impl Server {
    pub(super) fn on_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        if !self.is_leader() {
            let leader = node_id(self.library.raft.leader_id);
            cx.respond(&request, Reply::Redirect(leader));
        } else if request.function == "read" {
            self.read(request, cx);
        } else {
            self.propose(request, cx);
        }
    }

    fn propose(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        match self.library.propose(Vec::new(), request.encode()) {
            Ok(()) => {
                let raft = &self.library.raft;
                self.waiting.push_back((raft.raft_log.last_index(), raft.term, request));
            }
            Err(_) => cx.respond(&request, Reply::Redirect(None)),
        }
    }

    fn read(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        if self.rules.variant == Variant::StaleLocalRead {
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
        self.last_read += 1;
        self.reads.insert(self.last_read, request);
        self.library.read_index(self.last_read.to_be_bytes().to_vec());
    }

    /// The library has determined the index that these reads must wait for.
    pub(super) fn confirm_reads(&mut self, states: Vec<ReadState>) {
        for state in states {
            let number = <[u8; 8]>::try_from(&state.request_ctx[..]).map(u64::from_be_bytes);
            if let Some(request) = number.ok().and_then(|number| self.reads.remove(&number)) {
                self.confirmed.push((state.index, request));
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
