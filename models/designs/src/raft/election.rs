//! Leader election (§5.2, §5.4.1), with a pre-vote before it (thesis §9.6).
//!
//! ```text
//!   follower ── no leader ──▶ would you vote for me? ── majority ──▶ candidate ── majority ──▶ leader
//!                             (no term changes)                      (term + 1)
//! ```
//! A node that was cut off gets no pre-votes. So it does not return with a higher term, which would depose a
//! working leader. No node votes or pre-votes while the leader is active (§6; thesis §4.2.3, §6.2).

use std::sync::Arc;

use wrack_history::{Fact, SmolStr};
use wrack_sim::{Cx, NodeId, Wire};

use super::message::{Entry, RequestVote, Rpc, VoteKind, VoteResponse};
use super::replication::Progress;
use super::storage::HardState;
use super::{Raft, Role};

impl Raft {
    /// There has been no leader for an election timeout.
    pub(super) fn on_election_timeout(&mut self, cx: &mut Cx<'_, Self>) {
        if !self.is_member || self.stopping.is_some() {
            self.await_leader(cx);
        } else if self.rules.pre_vote && self.majority > 1 {
            self.ask_votes(VoteKind::PreVote, self.hard.term + 1, cx);
        } else {
            self.stand_for_election(VoteKind::Vote, cx);
        }
    }

    /// §5.2: increments its term, votes for itself, and requests the votes of all members.
    pub(super) fn stand_for_election(&mut self, kind: VoteKind, cx: &mut Cx<'_, Self>) {
        let term = self.hard.term + 1;
        self.set_hard_state(HardState { term, vote: Some(self.id) }, cx);
        cx.note(Fact::Role { role: SmolStr::new_static("candidate"), epoch: term });
        cx.log(|| format!("WARN starting an election for term {term}"));
        self.vote_durably(self.id, cx);
        self.ask_votes(kind, term, cx);
    }

    fn ask_votes(&mut self, kind: VoteKind, term: u64, cx: &mut Cx<'_, Self>) {
        self.role = Role::Candidate { votes: [self.id].into(), kind };
        let (last_index, last_term) = (self.log.last_index(), self.log.last_term());
        let request = RequestVote { kind, term, last_index, last_term };
        let (id, members) = (self.id, Arc::clone(self.membership.current()));
        for peer in members.iter().copied().filter(|member| *member != id) {
            self.send_durably(peer, Rpc::RequestVote(request), cx);
        }
        self.draw_election_timeout(cx);
        self.await_leader(cx);
    }

    /// §5.2: one vote per term; §5.4.1: only for a log that is at least as up to date.
    pub(super) fn on_request_vote(
        &mut self,
        candidate: NodeId,
        request: RequestVote,
        cx: &mut Cx<'_, Self>,
    ) {
        let ours = (self.log.last_term(), self.log.last_index());
        let up_to_date = (request.last_term, request.last_index) >= ours;
        let (kind, mut term) = (request.kind, self.hard.term);
        if kind == VoteKind::PreVote {
            let granted = request.term > term && up_to_date;
            if granted {
                term = request.term;
            }
            self.send_now(candidate, Rpc::VoteResponse(VoteResponse { kind, term, granted }), cx);
            return;
        }
        let free = self.hard.vote.is_none_or(|vote| vote == candidate);
        let may = request.term == term && free;
        if may && !up_to_date {
            cx.sometimes("a vote is refused for an old log");
        }
        let granted = may && up_to_date;
        if granted && self.hard.vote.is_none() {
            self.set_hard_state(HardState { vote: Some(candidate), ..self.hard }, cx);
            self.vote_durably(candidate, cx);
            self.await_leader(cx);
        }
        self.send_durably(candidate, Rpc::VoteResponse(VoteResponse { kind, term, granted }), cx);
    }

    /// Whether to ignore a request for a vote: the leader was active less than the shortest election timeout ago,
    /// and has not asked for a successor itself (thesis §4.2.3).
    pub(super) fn has_active_leader(&self, request: &RequestVote, cx: &Cx<'_, Self>) -> bool {
        let is_active = match &self.role {
            // A removed member that does not know of its removal would depose one leader after the other.
            Role::Leader { .. } => true,
            Role::Follower { .. } => cx.now() < self.leader_active_until_ns,
            Role::Candidate { .. } => false,
        };
        is_active && request.kind != VoteKind::Transfer && request.term > self.hard.term
    }

    /// §5.2: a majority of votes makes a leader, and a majority of pre-votes makes a candidate.
    pub(super) fn on_vote(&mut self, voter: NodeId, vote: VoteResponse, cx: &mut Cx<'_, Self>) {
        let majority = self.majority;
        if !self.membership.current().contains(&voter) {
            return;
        }
        let asked_in = self.hard.term + u64::from(vote.kind == VoteKind::PreVote);
        let Role::Candidate { votes, kind } = &mut self.role else {
            return;
        };
        if !vote.granted || vote.kind != *kind || vote.term != asked_in {
            return;
        }
        votes.insert(voter);
        if votes.len() < majority {
            return;
        }
        match vote.kind {
            VoteKind::PreVote => self.stand_for_election(VoteKind::Vote, cx),
            VoteKind::Vote | VoteKind::Transfer => self.become_leader(cx),
        }
    }

    /// The only member of a cluster is elected as soon as its own vote is durable.
    pub(super) fn elected_alone(&mut self, cx: &mut Cx<'_, Self>) {
        if self.majority == 1 && matches!(self.role, Role::Candidate { .. }) {
            self.become_leader(cx);
        }
    }

    /// §5.2, §8: starts to lead, with an entry of its own term. That commits all earlier ones.
    fn become_leader(&mut self, cx: &mut Cx<'_, Self>) {
        let next = self.log.last_index() + 1;
        let progress = self
            .peers
            .iter()
            .map(|peer| Progress::new(*peer, next, self.rules.in_flight_max()))
            .collect();
        self.role = Role::Leader { progress };
        self.count_members(cx);
        cx.note(Fact::Role { role: SmolStr::new_static("leader"), epoch: self.hard.term });
        cx.failpoint("raft.leader_elected");
        self.begin_leading(cx);
        self.reads.reset();
        self.append_as_leader(Entry::empty(self.hard.term), cx);
        if self.hard.term == 1 {
            self.pick_phases(cx);
        }
    }

    /// Sends without waiting for the disk, which is safe for a leader because its term is durable already.
    #[inline(always)]
    pub(super) fn send_now(&self, to: NodeId, rpc: Rpc, cx: &mut Cx<'_, Self>) {
        cx.send(to, Wire::Peer(rpc));
    }
}
