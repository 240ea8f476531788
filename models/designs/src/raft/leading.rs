//! The duties of a leader: it steps down if no majority follows it (check-quorum: thesis §6.2), and
//! transfers its leadership when that is due (leadership transfer: thesis §3.10).

use wrack_history::duration::MILLISECOND;
use wrack_sim::{Cx, NodeId};

use super::info::Variant;
use super::message::{Rpc, VoteKind};
use super::{Raft, Role, Timer};

/// How long a promoted node waits for the leader to bring its log up to date and hand over.
const HANDOVER_NS: u64 = 100 * MILLISECOND;

impl Raft {
    /// Starts the timers of a leader after its election.
    pub(super) fn begin_leading(&mut self, cx: &mut Cx<'_, Self>) {
        self.transferring = None;
        self.await_quorum(cx);
        if self.rules.transfer_every > 0 {
            cx.arm(Timer::Transfer, self.rules.transfer_every);
        }
        if self.rules.reconfigure_every > 0 {
            cx.arm(Timer::Reconfigure, self.rules.reconfigure_every);
        }
    }

    /// Gives the timers of the first leader their phases. The timers of later leaders start with their election.
    pub(super) fn pick_phases(&self, cx: &mut Cx<'_, Self>) {
        let periods = [
            (Timer::Heartbeat, self.rules.heartbeat),
            (Timer::Transfer, self.rules.transfer_every),
            (Timer::Reconfigure, self.rules.reconfigure_every),
        ];
        for (timer, period_ns) in periods {
            if period_ns > 0 {
                let phase_ns = cx.phase(period_ns);
                cx.arm(timer, phase_ns);
            }
        }
        if self.checks_regularly() {
            // The followers still get a whole period to answer.
            let phase_ns = cx.phase(self.longest_election_ns);
            cx.arm(Timer::Election, self.longest_election_ns + phase_ns);
        }
    }

    fn checks_regularly(&self) -> bool {
        self.rules.check_quorum || self.rules.transfer_every > 0
    }

    /// Starts the timer of the next check: by then a majority must have answered.
    fn await_quorum(&mut self, cx: &mut Cx<'_, Self>) {
        if self.checks_regularly() {
            cx.arm(Timer::Election, self.longest_election_ns);
        } else {
            cx.disarm(Timer::Election);
        }
    }

    /// Thesis §6.2: a leader steps down if no majority answers it, so that its clients do not wait for
    /// it. It also gives up on a successor that has not taken over by now (thesis §3.10).
    pub(super) fn check_quorum(&mut self, cx: &mut Cx<'_, Self>) {
        let others = self.majority - 1;
        let Role::Leader { progress } = &mut self.role else {
            return;
        };
        let answered =
            progress.iter().filter(|follower| follower.member && follower.answered).count();
        progress.iter_mut().for_each(|follower| follower.answered = false);
        if self.rules.check_quorum && answered < others {
            cx.sometimes("a leader notices that nobody follows it");
            self.become_follower(None, cx);
            return;
        }
        self.transferring = None;
        self.await_quorum(cx);
    }

    /// Thesis §3.10: transfers the leadership to the follower with the longest log.
    pub(super) fn transfer(&mut self, cx: &mut Cx<'_, Self>) {
        cx.arm(Timer::Transfer, self.rules.transfer_every);
        let Role::Leader { progress } = &self.role else {
            return;
        };
        let answering = progress.iter().filter(|follower| follower.member && follower.answered);
        let successor = answering.max_by_key(|follower| follower.matched);
        self.transferring = successor.map(|follower| follower.peer);
        self.hand_over(cx);
    }

    /// Carries out an operator's failover. A working leader hands over; without one, the successor starts an election itself.
    pub(super) fn promote(&mut self, successor: NodeId, cx: &mut Cx<'_, Self>) {
        if successor == cx.id() {
            self.promoted_in_term = self.hard.term;
            cx.arm(Timer::Promote, HANDOVER_NS);
        } else if self.is_leader() {
            self.transferring = Some(successor);
            cx.arm(Timer::Election, self.longest_election_ns);
            self.hand_over(cx);
        }
    }

    /// Asks the successor to start an election, once it has the whole log.
    pub(super) fn hand_over(&mut self, cx: &mut Cx<'_, Self>) {
        let (Some(successor), Role::Leader { progress }) = (self.transferring, &self.role) else {
            return;
        };
        let last = self.log.last_index();
        if progress.iter().any(|follower| follower.peer == successor && follower.matched == last) {
            cx.sometimes("a leader hands over");
            if self.rules.variant != Variant::LeaseOutlivesTransfer {
                self.reads.end_lease();
            }
            self.send_now(successor, Rpc::TimeoutNow { term: self.hard.term }, cx);
        }
    }

    /// The leader has asked this node to become its successor.
    pub(super) fn on_timeout_now(&mut self, term: u64, cx: &mut Cx<'_, Self>) {
        if term == self.hard.term
            && self.stopping.is_none()
            && matches!(self.role, Role::Follower { .. })
        {
            self.stand_for_election(VoteKind::Transfer, cx);
        }
    }
}
