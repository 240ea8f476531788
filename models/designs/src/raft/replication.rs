//! Log replication and the commit rule (§5.3, §5.4.2).

use std::sync::Arc;

use wrack_history::Fact;
use wrack_sim::{Cx, NodeId, Request};

use super::forwarded::FollowerReads;
use super::info::{Rules, Variant};
use super::log::{Log, Record};
use super::message::{AppendEntries, Command, Content, Entry, Rpc};
use super::{Raft, Role, Timer};

impl Rules {
    /// The maximum number of entries in flight to a follower.
    pub(super) fn in_flight_max(&self) -> u64 {
        (self.window * self.batch) as u64
    }
}

/// How a leader brings a follower up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgressState {
    /// Each entry is sent once, without waiting for answers.
    Replicate,
    /// The follower has refused a message, so the leader searches for the last entry that both logs share, one
    /// message at a time. The follower refuses all other messages in flight, too, and the leader ignores that. If it
    /// answered each refusal with entries, the number of messages would grow each time.
    Probe,
    /// A snapshot is in flight, until it counts as lost.
    Snapshot { lost_ns: u64 },
}

/// The leader's view of a follower (Figure 2: nextIndex, matchIndex).
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    pub peer: NodeId,
    pub state: ProgressState,
    /// The next entry to send. It runs ahead of what has arrived (thesis §10.2.2).
    pub next: u64,
    /// Entries are sent only while `next` is not beyond this index.
    limit: u64,
    /// Up to which index the follower has the leader's log on disk.
    pub matched: u64,
    /// The last round that the follower answered.
    pub round: u64,
    /// Whether it has answered since the last check for a quorum.
    pub answered: bool,
    /// Whether it has answered since the last check of the members.
    pub alive: bool,
    /// Whether it is a member. Other nodes receive no messages, and do not count.
    pub member: bool,
}

impl Progress {
    /// A follower that is assumed to have all entries before `next`, until it refuses a message.
    pub fn new(peer: NodeId, next: u64, in_flight_max: u64) -> Self {
        let (state, matched, round) = (ProgressState::Replicate, 0, 0);
        let limit = next + in_flight_max;
        Self {
            peer,
            state,
            next,
            limit,
            matched,
            round,
            answered: false,
            alive: false,
            member: true,
        }
    }

    /// The follower has the leader's log up to `index`.
    fn on_match(&mut self, index: u64, in_flight_max: u64) {
        self.matched = self.matched.max(index);
        // An answer about earlier entries does not show that the follower has the probed one.
        if index + 1 >= self.next {
            self.state = ProgressState::Replicate;
        }
        self.next = self.next.max(self.matched + 1);
        self.limit = self.limit.max(self.matched + in_flight_max);
    }

    /// The follower lacks the entry at `prev_log_index`, and proposes another one. Returns whether the leader should
    /// send a message for it at once.
    fn on_reject(&mut self, prev_log_index: u64, hint_index: u64, now_ns: u64) -> bool {
        let is_old = match self.state {
            ProgressState::Replicate => prev_log_index <= self.matched,
            ProgressState::Probe => prev_log_index + 1 != self.next,
            ProgressState::Snapshot { lost_ns } => now_ns < lost_ns,
        };
        if is_old {
            return false;
        }
        let before = (self.state, self.next);
        (self.state, self.next) = (ProgressState::Probe, (hint_index + 1).max(self.matched + 1));
        // A follower that has lost entries refuses the same place again. Then the next heartbeat probes it again.
        before != (self.state, self.next)
    }
}

/// The entries of one message, from `next` on; `None` if there are none.
fn batch(log: &Log, next: u64, count: usize) -> Option<Arc<[Entry]>> {
    let entries = log.from(next, count);
    (!entries.is_empty()).then(|| entries.into())
}

impl Raft {
    pub(super) fn propose(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let command = Command::new(request);
        let entry = Entry { term: self.hard.term, content: Content::Command(Arc::new(command)) };
        self.append_as_leader(entry, cx);
    }

    pub(super) fn append_as_leader(&mut self, entry: Entry, cx: &mut Cx<'_, Self>) {
        self.append(entry, cx);
        cx.failpoint("raft.entry_appended");
        self.broadcast(cx);
        cx.failpoint("raft.entry_sent");
    }

    fn append(&mut self, entry: Entry, cx: &mut Cx<'_, Self>) {
        let (term, digest) = (entry.term, entry.digest());
        let index = self.log.last_index() + 1;
        let record = Record::Entry { index, entry };
        self.write(&record, cx);
        let Record::Entry { entry, .. } = record else { unreachable!("it was made above") };
        let members = match &entry.content {
            Content::Members(members) => Some(Arc::clone(members)),
            _ => None,
        };
        self.log.push(entry);
        cx.note(Fact::Appended { index, term, digest });
        if let Some(members) = members {
            self.membership.change(index, members);
            self.count_members(cx);
        }
    }

    /// Sends all members the entries that they lack, or a heartbeat. Both show that the leader is active, so the
    /// next heartbeat is due only after a full interval without messages (§5.2: during idle periods).
    pub(super) fn broadcast(&mut self, cx: &mut Cx<'_, Self>) {
        cx.arm(Timer::Heartbeat, self.rules.heartbeat);
        let mut last = None;
        for place in 0..self.peers.len() {
            self.send_append(place, &mut last, cx);
        }
    }

    /// Sends a follower the entries that it lacks. `last` has the entries that were just sent to another follower,
    /// with their first index, so that both can share them.
    fn send_append(
        &mut self,
        place: usize,
        last: &mut Option<(u64, Option<Arc<[Entry]>>)>,
        cx: &mut Cx<'_, Self>,
    ) {
        let Role::Leader { progress } = &mut self.role else {
            return;
        };
        let follower = &mut progress[place];
        if !follower.member {
            return;
        }
        let next = follower.next;
        if next <= self.log.base() {
            return self.send_snapshot(place, cx);
        }
        let replicates = follower.state == ProgressState::Replicate && next <= follower.limit;
        let entries = match last {
            _ if !replicates => None,
            Some(same) if same.0 == next => same.1.clone(),
            _ => last.insert((next, batch(&self.log, next, self.rules.batch))).1.clone(),
        };
        follower.next += entries.as_ref().map_or(0, |entries| entries.len() as u64);
        let peer = follower.peer;
        self.send_entries(peer, (next, entries), cx);
    }

    fn send_entries(
        &self,
        peer: NodeId,
        (next, entries): (u64, Option<Arc<[Entry]>>),
        cx: &mut Cx<'_, Self>,
    ) {
        let prev_log_index = next - 1;
        let append = AppendEntries {
            term: self.hard.term,
            prev_log_index,
            prev_log_term: self.log.term(prev_log_index).expect("the leader has what it sent"),
            entries,
            commit: self.commit,
            round: self.reads.round(),
        };
        self.send_now(peer, Rpc::AppendEntries(append), cx);
    }

    /// A follower appends entries if it has the entry before them (§5.3).
    pub(super) fn on_append(
        &mut self,
        leader: NodeId,
        append: AppendEntries,
        cx: &mut Cx<'_, Self>,
    ) {
        let AppendEntries { term, prev_log_index, prev_log_term, entries, commit, round } = append;
        if !self.accept_leader(leader, term, cx) {
            return;
        }
        // Entries that a snapshot has replaced are committed, so the leader has the same ones.
        let known = self.log.base().saturating_sub(prev_log_index) as usize;
        let fits = known > 0 || self.log.term(prev_log_index) == Some(prev_log_term);
        if !fits {
            let index = self.log.conflict(prev_log_index).min(prev_log_index.saturating_sub(1));
            let refusal = Rpc::AppendEntriesRejected { term, prev_log_index, index, round };
            self.send_now(leader, refusal, cx);
            return;
        }
        let entries = entries.as_deref().unwrap_or_default();
        let last = prev_log_index + entries.len() as u64;
        let new = entries.get(known..).unwrap_or_default();
        self.append_from(prev_log_index + 1 + known as u64, new, cx);
        if self.rules.variant == Variant::TruncateCommitted {
            self.cut_behind(last.max(self.log.base()), cx);
        }
        self.learn_commit(commit.min(last), cx);
        self.send_durably(leader, Rpc::AppendEntriesOk { term, index: last, round }, cx);
    }

    /// Follows the leader of this term. If the message is of an older term, refuses it and returns `false`.
    pub(super) fn accept_leader(
        &mut self,
        leader: NodeId,
        term: u64,
        cx: &mut Cx<'_, Self>,
    ) -> bool {
        if term < self.hard.term {
            let term = self.hard.term;
            // Without the round: the leader may now lead in the new term, and have begun to count again after a crash.
            // Such an answer would confirm a read that no majority has confirmed.
            let refusal =
                Rpc::AppendEntriesRejected { term, prev_log_index: 0, index: 0, round: 0 };
            self.send_now(leader, refusal, cx);
            return false;
        }
        match &self.role {
            Role::Follower { leader: Some(known) } if *known == leader => self.await_leader(cx),
            _ => self.become_follower(Some(leader), cx),
        }
        if self.sticky {
            self.leader_active_until_ns = cx.now() + self.shortest_election_ns;
        }
        true
    }

    /// Appends the missing entries from `index` on. Removes a conflicting entry and all later ones first.
    fn append_from(&mut self, index: u64, entries: &[Entry], cx: &mut Cx<'_, Self>) {
        for (index, entry) in (index..).zip(entries) {
            match self.log.term(index) {
                Some(term) if term == entry.term => continue,
                Some(_) => {
                    cx.sometimes("a conflicting entry is cut off");
                    cx.note(Fact::Truncated { from: index });
                    self.truncate(index, cx);
                }
                None => {}
            }
            self.append(entry.clone(), cx);
        }
    }

    /// Truncates the log after `last`.
    fn cut_behind(&mut self, last: u64, cx: &mut Cx<'_, Self>) {
        if last < self.log.last_index() {
            cx.note(Fact::Truncated { from: last + 1 });
            self.truncate(last + 1, cx);
        }
    }

    /// Truncates the log. Pending syncs do not cover the entries that will replace the removed ones.
    fn truncate(&mut self, index: u64, cx: &mut Cx<'_, Self>) {
        self.log.truncate(index);
        self.membership.truncate(index);
        self.count_members(cx);
        self.storage.limit_pending_syncs(index - 1);
    }

    /// The progress of a follower that answers a round, and its position in the list.
    fn answering(&mut self, from: NodeId, round: u64) -> Option<(usize, &mut Progress)> {
        let Role::Leader { progress } = &mut self.role else {
            return None;
        };
        let place = progress.iter().position(|follower| follower.peer == from);
        let place = place.expect("only members answer");
        let follower = &mut progress[place];
        follower.round = follower.round.max(round);
        follower.answered = true;
        follower.alive = true;
        Some((place, follower))
    }

    /// A follower has stored more of the log.
    pub(super) fn on_appended(
        &mut self,
        from: NodeId,
        (index, round): (u64, u64),
        cx: &mut Cx<'_, Self>,
    ) {
        let (last_index, in_flight_max) = (self.log.last_index(), self.rules.in_flight_max());
        let Some((place, follower)) = self.answering(from, round) else {
            return;
        };
        let advanced = index > follower.matched;
        follower.on_match(index, in_flight_max);
        if follower.state == ProgressState::Replicate
            && follower.next <= last_index.min(follower.limit)
        {
            self.send_append(place, &mut None, cx);
        }
        if advanced && index > self.commit {
            self.advance_commit(cx);
        }
        if advanced && self.transferring == Some(from) {
            self.hand_over(cx);
        }
        self.confirm_reads(cx);
    }

    /// A follower lacks the previous entry. The leader continues from the one that it proposes.
    pub(super) fn on_refused(
        &mut self,
        from: NodeId,
        (prev_log_index, hint_index): (u64, u64),
        round: u64,
        cx: &mut Cx<'_, Self>,
    ) {
        let (now_ns, base) = (cx.now(), self.log.base());
        let Some((position, follower)) = self.answering(from, round) else {
            return;
        };
        let next = follower.on_reject(prev_log_index, hint_index, now_ns).then_some(follower.next);
        match next {
            Some(next) if next <= base => self.send_snapshot(position, cx),
            Some(next) => {
                let entries = batch(&self.log, next, self.rules.batch);
                self.send_entries(from, (next, entries), cx);
            }
            None => {}
        }
        self.confirm_reads(cx);
    }

    /// §5.3, §5.4.2: an entry of the leader's own term is committed once a majority has it on disk, and all
    /// earlier entries with it.
    pub(super) fn advance_commit(&mut self, cx: &mut Cx<'_, Self>) {
        let alone = self.rules.variant == Variant::AckBeforeMajority;
        let quorum = if alone { 1 } else { self.majority };
        let Role::Leader { progress } = &self.role else {
            return;
        };
        let followers = progress.iter().filter(|follower| follower.member).map(|f| f.matched);
        let ahead = followers.chain([self.log.durable()]).filter(|index| *index > self.commit);
        let mut ahead: smallvec::SmallVec<u64, 9> = ahead.collect();
        if ahead.len() < quorum {
            return;
        }
        ahead.sort_unstable_by(|a, b| b.cmp(a));
        let candidate = ahead[quorum - 1];
        let own_term = self.log.term(candidate) == Some(self.hard.term);
        if own_term || self.rules.variant == Variant::CommitPriorTerm {
            self.learn_commit(candidate, cx);
            // Followers that serve clients cannot wait for the next heartbeat to learn of the commit.
            if self.rules.follower_reads != FollowerReads::Off {
                self.broadcast(cx);
            }
        }
    }

    /// Applies committed entries in order, and answers the clients that wait for them.
    pub(super) fn learn_commit(&mut self, commit: u64, cx: &mut Cx<'_, Self>) {
        if commit <= self.commit {
            return;
        }
        self.commit = commit;
        self.has_replayed_log = true;
        cx.always("what is committed is in the log", commit <= self.log.last_index());
        if self.is_leader() {
            cx.note(Fact::Committed { index: commit, term: self.hard.term });
            cx.failpoint("raft.committed");
        }
        while self.machine.applied() < commit {
            self.apply_next(cx);
        }
        self.answer_reads(cx);
    }

    fn apply_next(&mut self, cx: &mut Cx<'_, Self>) {
        let index = self.machine.applied() + 1;
        let entry = self.log.entry(index);
        cx.note(Fact::Applied { index, digest: entry.digest() });
        let is_leader = matches!(self.role, Role::Leader { .. });
        let answer = match &entry.content {
            Content::Command(command) => self.machine.apply(index, &command.request, is_leader, cx),
            Content::Nothing | Content::Members(_) => Some(self.machine.pass(index)),
        };
        if let Content::Command(command) = &entry.content
            && self.forwarded.take_write(&command.request)
            && let Some(answer) = &answer
        {
            cx.respond(&command.request, answer.clone());
        }
        while self.waiting.front().is_some_and(|(waits_for, _)| *waits_for <= index) {
            let (waits_for, request) = self.waiting.pop_front().expect("the queue is not empty");
            if waits_for == index
                && let Some(answer) = &answer
            {
                cx.respond(&request, answer.clone());
            }
        }
        self.snapshot_if_due(cx);
    }
}
