//! The rules of the paper, each tested on one node without the engine: messages in, effects out.

use std::ops::{Deref, DerefMut};

use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, Setting, Value};

use super::message::{
    AppendEntries, Command, Content, Entry, InstallSnapshot, RequestVote, VoteKind, VoteResponse,
};
use super::snapshot::State;
use super::*;
use crate::bench::{peers, read, request};

/// One node with its disk. Its functions return only the messages to other nodes.
struct Bench(crate::bench::Bench<RaftDesign>);

impl Deref for Bench {
    type Target = crate::bench::Bench<RaftDesign>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Bench {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Bench {
    fn new(variant: &str) -> Self {
        Self::with(variant, &[])
    }

    fn with(variant: &str, parameters: &[(&str, Setting)]) -> Self {
        let usual = [("pre_vote", Setting::Flag(false)), ("snapshot_every", Setting::Integer(4))];
        Self(crate::bench::Bench::with(variant, 0, &[&usual, parameters].concat()))
    }

    fn call(&mut self, act: impl FnOnce(&mut Raft, &mut Cx<'_, Raft>)) -> Vec<(NodeId, Rpc)> {
        peers(self.0.call(act))
    }

    fn receive(&mut self, from: u16, rpc: Rpc) -> Vec<(NodeId, Rpc)> {
        peers(self.0.receive(from, rpc))
    }

    fn synced(&mut self) -> Vec<(NodeId, Rpc)> {
        peers(self.0.synced())
    }

    fn receive_and_sync(&mut self, from: u16, rpc: Rpc) -> Vec<(NodeId, Rpc)> {
        peers(self.0.receive_and_sync(from, rpc))
    }

    /// Two followers report that they have the log up to this index.
    fn stored_by_two(&mut self, index: u64) {
        let term = self.node.hard.term;
        for follower in [1, 2] {
            self.receive(follower, Rpc::AppendEntriesOk { term, index, round: 0 });
        }
    }

    /// A leader of the last term appends entries of these terms to the log, from index 1 on.
    fn fill(&mut self, terms: &[u64]) {
        let last = *terms.last().expect("there is an entry");
        let entries = terms.iter().map(|term| Entry::empty(*term)).collect();
        self.receive_and_sync(1, append(last, (0, 0), entries, 0));
    }

    fn terms(&self) -> Vec<u64> {
        let log = &self.node.log;
        (log.base() + 1..=log.last_index()).map(|index| log.entry(index).term).collect()
    }
}

fn append(
    term: u64,
    (prev_log_index, prev_log_term): (u64, u64),
    entries: Vec<Entry>,
    commit: u64,
) -> Rpc {
    let entries = (!entries.is_empty()).then(|| entries.into());
    Rpc::AppendEntries(AppendEntries {
        term,
        prev_log_index,
        prev_log_term,
        entries,
        commit,
        round: 1,
    })
}

fn ask(term: u64, last_index: u64, last_term: u64) -> Rpc {
    Rpc::RequestVote(RequestVote { kind: VoteKind::Vote, term, last_index, last_term })
}

fn granted(answer: &[(NodeId, Rpc)]) -> bool {
    matches!(answer, [(_, Rpc::VoteResponse(VoteResponse { granted: true, .. }))])
}

/// Figure 2, RequestVote: a vote is on stable storage before it is answered.
#[test]
fn a_vote_is_answered_only_once_it_is_durable() {
    let mut bench = Bench::new("reference");
    assert!(bench.receive(1, ask(1, 0, 0)).is_empty());
    assert!(granted(&bench.synced()));
}

/// §5.2: at most one candidate gets the vote of a term, even if the voter restarts in between.
#[test]
fn a_restarted_node_does_not_vote_twice_in_a_term() {
    for (variant, twice) in [("reference", false), ("vote_volatile", true)] {
        let mut bench = Bench::new(variant);
        bench.receive(1, ask(1, 0, 0));
        assert!(granted(&bench.synced()));
        bench.restart();
        let answer = bench.receive_and_sync(2, ask(1, 0, 0));
        assert_eq!(granted(&answer), twice, "{variant}");
    }
}

/// §5.4.1: a candidate whose log is behind gets no vote. Logs are compared by the last term, then by length.
#[test]
fn a_candidate_with_an_older_log_gets_no_vote() {
    for (last_index, last_term, expected) in
        [(3, 2, true), (2, 2, false), (9, 1, false), (1, 3, true)]
    {
        let mut bench = Bench::new("reference");
        bench.fill(&[1, 1, 2]);
        let answer = bench.receive_and_sync(2, ask(5, last_index, last_term));
        assert_eq!(granted(&answer), expected, "{last_index} {last_term}");
    }
}

/// §5.2: a vote restarts the election timeout, and a higher term alone does not. Otherwise candidates with old logs
/// could keep the node that can win from becoming a candidate.
#[test]
fn the_election_timeout_restarts_only_with_a_vote() {
    for (last_index, restarts) in [(1, false), (3, true)] {
        let mut bench = Bench::new("reference");
        bench.fill(&[1, 1, 1]);
        bench.armed = 0;
        bench.receive(2, ask(5, last_index, 1));
        assert_eq!(bench.armed > 0, restarts, "{last_index}");
    }
}

/// Figure 7: a leader makes the log of any follower equal to its own.
///
/// ```text
/// leader 1 1 1 4 4 5 5 6 6 6
///   (a)  1 1 1 4 4 5 5 6 6            (d)  1 1 1 4 4 5 5 6 6 6 7 7
///   (b)  1 1 1 4                      (e)  1 1 1 4 4 4 4
///   (c)  1 1 1 4 4 5 5 6 6 6 6        (f)  1 1 1 2 2 2 3 3 3 3 3
/// ```
#[test]
fn figure_7_a_leader_repairs_every_follower() {
    let leader = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    let followers: [&[u64]; 6] = [
        &[1, 1, 1, 4, 4, 5, 5, 6, 6],
        &[1, 1, 1, 4],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
        &[1, 1, 1, 4, 4, 4, 4],
        &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ];
    for log in followers {
        let mut bench = Bench::new("reference");
        bench.fill(log);
        let mut next = leader.len() + 1;
        for step in 0.. {
            assert!(step < 10, "{log:?} is repaired in a few steps");
            let previous = next - 1;
            let prev_log_term = if previous == 0 { 0 } else { leader[previous - 1] };
            let mut entries = leader[previous..].to_vec();
            entries.push(8);
            let entries = entries.iter().map(|term| Entry::empty(*term)).collect();
            let message = append(8, (previous as u64, prev_log_term), entries, 0);
            let answers = bench.receive_and_sync(2, message);
            match answers.last() {
                Some((_, Rpc::AppendEntriesOk { index, .. })) => {
                    assert_eq!(*index, 11);
                    break;
                }
                Some((_, Rpc::AppendEntriesRejected { index, .. })) => {
                    assert!((*index as usize) < previous);
                    next = *index as usize + 1;
                }
                other => panic!("{other:?}"),
            }
        }
        assert_eq!(bench.terms(), [&leader[..], &[8]].concat());
    }
}

/// §5.3: an old message of the same leader never shortens the log.
#[test]
fn a_delayed_append_does_not_remove_newer_entries() {
    for (variant, expected) in [("reference", 3), ("truncate_committed", 1)] {
        let mut bench = Bench::new(variant);
        bench.fill(&[1, 1, 1]);
        bench.receive(1, append(1, (0, 0), vec![Entry::empty(1)], 0));
        assert_eq!(bench.terms().len(), expected, "{variant}");
    }
}

fn vote(kind: VoteKind, term: u64) -> Rpc {
    Rpc::VoteResponse(VoteResponse { kind, term, granted: true })
}

fn elected(variant: &str, log: &[u64]) -> Bench {
    let mut bench = Bench::new(variant);
    if !log.is_empty() {
        bench.fill(log);
    }
    elect(bench)
}

fn elect(mut bench: Bench) -> Bench {
    bench.fire(Timer::Election);
    bench.synced();
    let term = bench.node.hard.term;
    bench.receive(2, vote(VoteKind::Vote, term));
    bench.receive(3, vote(VoteKind::Vote, term));
    assert!(bench.node.is_leader());
    bench.synced();
    bench
}

/// Figure 8: an entry of an earlier term is not committed by counting replicas, only by a later entry of
/// the leader's own term (§5.4.2). The columns show the terms of log entries; a star marks the leader:
///
/// ```text
///          (a)       (b)       (c)         (d)       (e)
///   S1   * 1 2       1 2     * 1 2 4       1 3     * 1 2 4
///   S2     1 2       1 2       1 2         1 3       1 2 4
///   S3     1         1         1 2         1 3       1 2 4
///   S4     1         1         1           1 3       1
///   S5     1       * 1 3       1 3       * 1 3       1 3
/// ```
/// (a) S1 leads term 2 and reaches only S2. (b) S5 is elected for term 3 by S3 and S4. (c) S1 is elected for
/// term 4, and copies its entry of term 2 to S3. A majority has it now, but it is not committed: if S1 crashes,
/// S2, S3 and S4 may elect S5, which overwrites it (d). Once a majority has the entry of term 4 from S1 (e), no
/// node of it votes for S5, and both entries are committed.
#[test]
fn figure_8_an_entry_of_an_earlier_term_is_not_committed_by_counting() {
    for (variant, expected) in [("reference", 0), ("commit_prior_term", 2)] {
        let mut bench = Bench::new(variant);
        bench.fill(&[1, 2]);
        bench.receive(4, ask(3, 1, 1));
        let mut bench = elect(bench);
        assert_eq!(bench.terms(), [1, 2, 4]);
        bench.stored_by_two(2);
        assert_eq!(bench.node.commit, expected, "(c), {variant}");
        bench.stored_by_two(3);
        assert_eq!(bench.node.commit, 3, "(e), {variant}");
    }
    for (log, votes_for_s5) in [(&[1, 2][..], true), (&[1, 2, 4], false)] {
        let mut s3 = Bench::new("reference");
        s3.fill(log);
        let answer = s3.receive_and_sync(4, ask(5, 2, 3));
        assert_eq!(granted(&answer), votes_for_s5, "{log:?}");
    }
}

/// The index before the entries of an append, and their number.
fn carried(rpc: &Rpc) -> (u64, usize) {
    match rpc {
        Rpc::AppendEntries(append) => {
            (append.prev_log_index, append.entries.as_ref().map_or(0, |entries| entries.len()))
        }
        other => panic!("{other:?}"),
    }
}

/// Thesis §10.2.2, pipelining: a leader sends the next entry without waiting for the answer to the last one.
#[test]
fn a_leader_sends_the_second_command_before_the_first_is_answered() {
    let mut bench = elected("reference", &[]);
    let mut sent = Vec::new();
    for number in [1, 2] {
        sent.extend(peers(bench.ask(&request(number, "add", Value::Nil))));
    }
    for follower in (1..5).map(NodeId) {
        let to_it = sent.iter().filter(|(to, _)| *to == follower);
        let appends: Vec<_> = to_it.map(|(_, rpc)| carried(rpc)).collect();
        assert_eq!(appends, [(1, 1), (2, 1)], "{follower:?}");
    }
}

/// Thesis §10.2.2, batching: a follower that lags receives up to `batch` entries in one message, and the
/// next ones when it has those.
#[test]
fn a_follower_that_lags_receives_batches() {
    for (batch, expected) in [(1, &[1, 1, 1][..]), (2, &[2, 1]), (64, &[3])] {
        let mut bench = Bench::with("reference", &[("batch", Setting::Integer(batch))]);
        bench.fill(&[1, 1]);
        let mut bench = elect(bench);
        let term = bench.node.hard.term;
        let mut answer = Rpc::AppendEntriesRejected { term, prev_log_index: 2, index: 0, round: 0 };
        let mut batches = Vec::new();
        while let [(NodeId(1), rpc)] = &bench.receive(1, answer)[..] {
            let (previous, entries) = carried(rpc);
            batches.push(entries);
            let index = previous + entries as u64;
            answer = Rpc::AppendEntriesOk { term, index, round: 0 };
        }
        assert_eq!(batches, expected, "batches of {batch}");
    }
}

/// A follower refuses every message after a gap. The leader answers the first refusal with the entries after the gap.
/// If it answered all of them, there would be more refusals each time.
#[test]
fn refusals_of_messages_in_flight_are_answered_once() {
    let mut bench = elected("reference", &[1, 1]);
    let term = bench.node.hard.term;
    for _ in 0..10 {
        bench.call(|node, cx| node.append_as_leader(Entry::empty(term), cx));
    }
    let refused =
        |prev_log_index| Rpc::AppendEntriesRejected { term, prev_log_index, index: 2, round: 0 };
    let sent: Vec<_> = (3..13).flat_map(|previous| bench.receive(1, refused(previous))).collect();
    assert_eq!(sent.iter().map(|(_, rpc)| carried(rpc)).collect::<Vec<_>>(), [(2, 11)]);
    // Until it answers, it receives only heartbeats.
    let sent = bench.call(|node, cx| node.append_as_leader(Entry::empty(term), cx));
    assert_eq!(carried(&sent[0].1), (2, 0));
    let rest = bench.receive(1, Rpc::AppendEntriesOk { term, index: 13, round: 0 });
    assert_eq!(rest.iter().map(|(_, rpc)| carried(rpc)).collect::<Vec<_>>(), [(13, 1)]);
}

/// Thesis §10.2.1: a leader that has sent an entry counts its own copy only once that is on disk.
#[test]
fn a_leader_counts_itself_only_once_its_disk_has_the_entry() {
    let mut bench = elected("reference", &[]);
    let term = bench.node.hard.term;
    bench.call(|node, cx| node.append_as_leader(Entry::empty(term), cx));
    bench.call(|node, cx| node.flush(cx));
    bench.stored_by_two(2);
    assert_eq!(bench.node.commit, 1, "two of five have it on disk, and the leader's first entry");
    bench.synced();
    assert_eq!(bench.node.commit, 2);
}

/// Thesis §6.4: a read is answered once a majority has answered a round that began after it arrived.
#[test]
fn a_read_waits_for_a_majority_that_still_follows() {
    let mut bench = elected("reference", &[]);
    let term = bench.node.hard.term;
    bench.stored_by_two(1);
    let sent = peers(bench.ask(&read(1)));
    let Some((_, Rpc::AppendEntries(AppendEntries { round, .. }))) = sent.first() else {
        panic!("{sent:?}")
    };
    let answer = |round| Rpc::AppendEntriesOk { term, index: 1, round };
    bench.receive(1, answer(*round));
    assert_eq!(bench.node.reads.waiting(), 1);
    bench.receive(2, answer(*round - 1));
    assert_eq!(bench.node.reads.waiting(), 1);
    bench.receive(2, answer(*round));
    assert_eq!(bench.node.reads.waiting(), 0);
}

/// §8: a new leader does not know which entries are committed before it has committed one of its own term.
#[test]
fn a_new_leader_accepts_no_read_before_its_first_commit() {
    for (variant, waiting) in [("reference", 0), ("read_before_own_commit", 1)] {
        let mut bench = elected(variant, &[]);
        bench.ask(&read(1));
        assert_eq!(bench.node.reads.waiting(), waiting, "{variant}");
    }
}

/// §5.1: a deposed leader steps down as soon as it sees a higher term.
#[test]
fn a_higher_term_makes_a_follower_of_a_leader() {
    let mut bench = elected("reference", &[]);
    let term = bench.node.hard.term;
    bench.receive(1, append(term + 1, (0, 0), vec![], 0));
    assert!(!bench.node.is_leader());
    assert_eq!(bench.node.hard.term, term + 1);
    assert!(bench.facts.contains(&Fact::Role { role: "follower".into(), epoch: term + 1 }));
}

/// A truncated log that has grown again is not durable when an older sync ends.
#[test]
fn a_sync_does_not_cover_entries_that_came_after_it() {
    let mut bench = Bench::new("reference");
    bench.receive(1, append(1, (0, 0), vec![Entry::empty(1)], 0));
    let first = bench.tags.len();
    bench.receive(2, append(2, (0, 0), vec![Entry::empty(2)], 0));
    let tags = bench.tags.clone();
    for tag in &tags[..first] {
        bench.call(|node, cx| node.on_synced(*tag, Ok(()), cx));
    }
    assert_eq!(bench.node.log.durable(), 0);
    bench.synced();
    assert_eq!(bench.node.log.durable(), 1);
}

/// Thesis §5.1: a durable snapshot replaces the log before it, in memory and on disk. A node that
/// restarts continues from there.
#[test]
fn a_snapshot_replaces_the_log_before_it() {
    let mut bench = Bench::new("reference");
    let entries = || vec![Entry::empty(1); 6];
    bench.receive(1, append(1, (0, 0), entries(), 5));
    assert_eq!(bench.node.log.base(), 0, "the snapshot of four entries is not durable yet");
    bench.synced();
    assert_eq!((bench.node.log.base(), bench.node.log.last_index()), (4, 6));
    assert_eq!(bench.disk.len(), 0, "the checkpoint holds the end of the log, too");
    bench.receive_and_sync(1, append(1, (6, 1), vec![Entry::empty(1)], 5));
    bench.restart();
    assert_eq!((bench.node.hard.term, bench.node.commit), (1, 4));
    assert_eq!((bench.node.log.base(), bench.node.log.last_index()), (4, 7));
    bench.receive(1, append(1, (0, 0), entries(), 7));
    assert_eq!(bench.node.commit, 6, "entries that the snapshot contains are not compared again");
}

fn install(term: u64, (index, of): (u64, u64)) -> Rpc {
    let state = State(Machine::new(true).encode(true).into());
    let members = (0..5).map(NodeId).collect();
    let snapshot = Snapshot { index, term: of, members, state };
    Rpc::InstallSnapshot(InstallSnapshot { term, snapshot, round: 1 })
}

/// Figure 13: a snapshot replaces a log that lacks its last entry. In a log that has this entry, the later
/// entries stay. An old snapshot has no effect.
#[test]
fn figure_13_a_snapshot_replaces_what_a_follower_lacks() {
    for (log, snapshot, base, last) in
        [(&[1, 1][..], (7, 2), 7, 7), (&[1, 1, 1, 1, 1], (3, 2), 3, 3), (&[1, 1, 2], (2, 1), 0, 3)]
    {
        let mut bench = Bench::new("reference");
        bench.fill(log);
        assert!(bench.receive(1, install(3, snapshot)).is_empty(), "it is not durable yet");
        let answer = bench.synced();
        let index = snapshot.0;
        assert!(matches!(answer[..], [(_, Rpc::AppendEntriesOk { index: i, .. })] if i == index));
        assert_eq!((bench.node.log.base(), bench.node.log.last_index()), (base, last), "{log:?}");
        assert_eq!((bench.node.commit, bench.node.machine.applied()), (index, index));
        bench.receive(1, install(3, (1, 1)));
        assert_eq!(bench.node.commit, index);
    }
}

/// §7: a leader sends its snapshot if its log no longer has the entries that a follower needs.
#[test]
fn a_leader_sends_its_snapshot_to_a_follower_that_needs_removed_entries() {
    let mut bench = elected("reference", &[1, 1, 1, 1, 1]);
    let term = bench.node.hard.term;
    bench.stored_by_two(6);
    bench.call(|node, cx| node.flush(cx));
    bench.synced();
    assert_eq!(bench.node.log.base(), 4);
    let refused = Rpc::AppendEntriesRejected { term, prev_log_index: 5, index: 2, round: 0 };
    let sent = bench.receive(3, refused);
    let [(_, Rpc::InstallSnapshot(InstallSnapshot { snapshot, .. }))] = &sent[..] else {
        panic!("{sent:?}")
    };
    assert_eq!((snapshot.index, snapshot.term), (4, 1));
}

/// Thesis §9.6: only the pre-votes of a majority start an election and a term.
#[test]
fn a_node_asks_for_pre_votes_before_an_election() {
    let mut bench = Bench::with("reference", &[("pre_vote", Setting::Flag(true))]);
    for _ in 0..3 {
        let sent = peers(bench.fire(Timer::Election));
        let before = |rpc: &Rpc| matches!(rpc, Rpc::RequestVote(r) if r.kind == VoteKind::PreVote);
        assert!(sent.len() == 4 && sent.iter().all(|(_, rpc)| before(rpc)), "{sent:?}");
        assert_eq!(bench.node.hard.term, 0);
    }
    bench.receive(1, vote(VoteKind::PreVote, 1));
    assert_eq!(bench.node.hard.term, 0);
    bench.receive(2, vote(VoteKind::PreVote, 1));
    assert_eq!(bench.node.hard.term, 1);
    let sent = bench.synced();
    assert!(matches!(sent[0].1, Rpc::RequestVote(r) if r.kind == VoteKind::Vote && r.term == 1));
    bench.receive(3, vote(VoteKind::PreVote, 1));
    bench.receive(4, vote(VoteKind::PreVote, 1));
    assert!(!bench.node.is_leader(), "a pre-vote is not a vote");
}

/// Thesis §4.2.3: a node with an active leader ignores requests with a higher term, except those of a successor that
/// the leader has chosen (§3.10).
#[test]
fn a_node_does_not_vote_while_its_leader_is_active() {
    let request =
        |kind| Rpc::RequestVote(RequestVote { kind, term: 5, last_index: 9, last_term: 2 });
    let mut bench = Bench::with("reference", &[("pre_vote", Setting::Flag(true))]);
    bench.fill(&[1, 1]);
    for kind in [VoteKind::PreVote, VoteKind::Vote] {
        assert!(bench.receive(2, request(kind)).is_empty());
    }
    assert_eq!(bench.node.hard.term, 1);
    bench.now_ns += 151 * MILLISECOND;
    let pre_vote = bench.receive(2, request(VoteKind::PreVote));
    assert!(granted(&pre_vote));
    assert_eq!(bench.node.hard.term, 1);
    bench.now_ns = 1;
    bench.receive(2, request(VoteKind::Transfer));
    assert!(granted(&bench.synced()));
}

/// Thesis §6.2: a leader steps down if no majority answers it for an election timeout.
#[test]
fn a_leader_without_followers_steps_down() {
    let mut bench = elected("reference", &[]);
    let term = bench.node.hard.term;
    for _ in 0..2 {
        bench.stored_by_two(1);
        bench.fire(Timer::Election);
        assert!(bench.node.is_leader());
    }
    bench.receive(1, Rpc::AppendEntriesOk { term, index: 1, round: 0 });
    bench.fire(Timer::Election);
    assert!(!bench.node.is_leader());
    assert_eq!(bench.node.hard.term, term);
}

/// Thesis §3.10: a leader transfers its leadership once the successor has the whole log, and accepts no commands
/// until then. The successor starts an election at once.
#[test]
fn a_leader_transfers_its_leadership_to_a_follower_with_the_whole_log() {
    let every = Setting::Duration(1_000 * MILLISECOND);
    let mut bench = elect(Bench::with("reference", &[("transfer_every", every)]));
    let term = bench.node.hard.term;
    let stored = |index| Rpc::AppendEntriesOk { term, index, round: 0 };
    bench.receive(3, stored(0));
    let sent = peers(bench.fire(Timer::Transfer));
    assert!(sent.is_empty(), "n4 lacks the first entry of the term");
    let sent = bench.receive(3, stored(1));
    assert!(matches!(sent[..], [(NodeId(3), Rpc::TimeoutNow { term: 1 })]), "{sent:?}");

    let mut successor = Bench::with("reference", &[("pre_vote", Setting::Flag(true))]);
    successor.receive_and_sync(1, append(term, (0, 0), vec![Entry::empty(term)], 0));
    successor.receive(1, Rpc::TimeoutNow { term });
    let sent = successor.synced();
    assert!(
        matches!(sent[0].1, Rpc::RequestVote(r) if r.kind == VoteKind::Transfer && r.term == term + 1)
    );
}

/// The successor may be slower than the majority that commits the last entry.
#[test]
fn a_leader_also_hands_over_after_the_last_entry_is_committed() {
    let every = Setting::Duration(1_000 * MILLISECOND);
    let mut bench = elect(Bench::with("reference", &[("transfer_every", every)]));
    let term = bench.node.hard.term;
    let stored = |index| Rpc::AppendEntriesOk { term, index, round: 0 };
    bench.receive(3, stored(0));
    bench.fire(Timer::Transfer);
    bench.receive(1, stored(1));
    bench.receive(2, stored(1));
    assert_eq!(bench.node.commit, 1);
    let sent = bench.receive(3, stored(1));
    assert!(matches!(sent[..], [(NodeId(3), Rpc::TimeoutNow { .. })]), "{sent:?}");
}

/// A leader whose lease counts from 0 ms, as the answers at 40 ms confirm.
fn under_lease(variant: &str) -> Bench {
    let lease = ("reads", Setting::Choice("lease".into()));
    let every = ("transfer_every", Setting::Duration(1_000 * MILLISECOND));
    let mut bench = elect(Bench::with(variant, &[lease, every]));
    bench.now_ns = 0;
    let term = bench.node.hard.term;
    let stored = |round| Rpc::AppendEntriesOk { term, index: 1, round };
    bench.receive(1, stored(0));
    bench.receive(2, stored(0));
    bench.fire(Timer::Heartbeat);
    bench.now_ns = 40 * MILLISECOND;
    let round = bench.node.reads.round();
    bench.receive(1, stored(round));
    bench.receive(2, stored(round));
    bench
}

/// A leader that crashed counts its rounds from 0 again, and a delayed answer to an old one must not confirm a read.
#[test]
fn the_refusal_of_an_older_term_answers_no_round() {
    let mut bench = Bench::new("reference");
    bench.receive(1, append(4, (0, 0), vec![], 0));
    let Rpc::AppendEntries(mut old) = append(3, (0, 0), vec![], 0) else {
        unreachable!("it is one")
    };
    old.round = 15;
    let answer = bench.receive(1, Rpc::AppendEntries(old));
    assert!(
        matches!(answer[..], [(_, Rpc::AppendEntriesRejected { term: 4, round: 0, .. })]),
        "{answer:?}"
    );
}

/// Thesis §6.4.1: the successor does not wait for the end of the lease, so the leader gives it up first.
#[test]
fn a_leader_that_hands_over_has_no_lease() {
    for (variant, waiting) in [("reference", 1), ("lease_outlives_transfer", 0)] {
        let mut bench = under_lease(variant);
        let sent = peers(bench.fire(Timer::Transfer));
        assert!(matches!(sent[..], [(_, Rpc::TimeoutNow { .. })]), "{sent:?}");
        bench.ask(&read(1));
        assert_eq!(bench.node.reads.waiting(), waiting, "{variant}");
    }
}

/// Thesis §6.4.1: a lease lasts for the shortest election timeout after its round began, less the guard. In the
/// variant without a guard it is measured on the wall clock, from the arrival of the answers.
#[test]
fn a_lease_ends_before_another_node_can_lead() {
    for (variant, at_ms, wall_ms, answered) in [
        ("reference", 100, 100, true),
        ("reference", 134, 134, true),
        ("reference", 135, 0, false),
        ("lease_no_guard", 189, 189, true),
        ("lease_no_guard", 1_000, 0, true),
    ] {
        let mut bench = under_lease(variant);
        bench.now_ns = at_ms * MILLISECOND;
        bench.wall_ns = Some(wall_ms * MILLISECOND);
        bench.ask(&read(1));
        assert_eq!(bench.node.reads.waiting() == 0, answered, "{variant} at {at_ms} ms");
    }
}

/// §7: a delayed snapshot reaches a follower that has later entries, and has no effect.
#[test]
fn a_delayed_snapshot_does_not_set_a_follower_back() {
    for (variant, last) in [("reference", 9), ("install_older_snapshot", 3)] {
        let mut bench = Bench::new(variant);
        bench.receive(1, install(2, (7, 2)));
        bench.receive(1, append(2, (7, 2), vec![Entry::empty(2); 2], 9));
        bench.synced();
        bench.receive(1, install(2, (3, 2)));
        assert_eq!(bench.node.log.last_index(), last, "{variant}");
    }
}

/// Thesis §6.3: a node that starts from a snapshot recognises a retry like all other nodes.
#[test]
fn a_snapshot_contains_the_sessions_of_clients() {
    for (variant, adds) in [("reference", 1), ("snapshot_without_sessions", 2)] {
        let command = Command::new(request(1, "add", Value::Nil));
        let content = Content::Command(std::sync::Arc::new(command));
        let entry = Entry { term: 1, content };
        let mut bench = Bench::new(variant);
        bench.receive(1, append(1, (0, 0), vec![entry.clone(); 4], 4));
        bench.synced();
        bench.restart();
        assert_eq!(bench.node.commit, 4, "it starts from a snapshot");
        bench.receive(1, append(1, (4, 1), vec![entry], 5));
        let set = bench.node.machine.read(&"k".into());
        assert_eq!(set, Value::list(vec![Value::Nil; adds]));
    }
}

/// Thesis §6.3: a retry gets the same answer as the command. A delayed duplicate gets none if its client has sent a
/// later command, because its answer is not stored any more.
#[test]
fn a_command_of_a_session_takes_effect_once() {
    let mut bench = Bench::new("reference");
    let mut answers = Vec::new();
    for (index, sequence) in (1..).zip([1, 3, 3, 2]) {
        let request = request(sequence, "increment", 1.into());
        bench.call(|node, cx| answers.push(node.machine.apply(index, &request, true, cx)));
    }
    let [one, two] = [1, 2].map(|sum| Some(wrack_sim::Reply::Ok(sum.into())));
    assert_eq!(answers, [one, two.clone(), two, None]);
}

/// The bug in single-server membership changes (Ongaro, raft-dev, 2015): two leaders have different changes to the
/// configuration C = {1, 2, 3, 4}, and the majorities of the two results share no node.
///
/// ```text
///   term 1   n1 leads C, and cannot reach n2:   D = {1, 3, 4}   in the log of n1 alone
///   term 2   n2 leads C (votes of n2 n3 n4),
///            and cannot reach n1, n4:           E = {2, 3, 4}   on n2 n3: a majority of E
///   term 3   n1 leads D (votes of n1 n4), and overwrites what n2 and n3 committed
/// ```
/// The fix: n2 must first commit an entry of term 2 under C, for which it needs n4. Then n4 does not vote for n1. The
/// scenario `raft/two-memberships` runs the whole sequence.
#[test]
fn the_single_server_bug_a_change_waits_for_a_commit_of_the_leaders_own_term() {
    for (variant, changes_at_once) in [("reference", false), ("reconfigure_before_commit", true)] {
        let every = Setting::Duration(150 * MILLISECOND);
        let parameters = [("nodes", Setting::Integer(4)), ("reconfigure_every", every)];
        let mut bench = elect(Bench::with(variant, &parameters));
        let term = bench.node.hard.term;
        let stored = |index| Rpc::AppendEntriesOk { term, index, round: 0 };
        let members = |bench: &Bench| bench.node.membership.current().to_vec();
        bench.receive(2, stored(1));
        bench.fire(Timer::Reconfigure);
        let (all, without_n2) = ([0, 1, 2, 3].map(NodeId), [0, 2, 3].map(NodeId));
        let expected = if changes_at_once { &without_n2[..] } else { &all };
        assert_eq!(members(&bench), expected, "{variant}: two are no majority of four");

        bench.receive(2, stored(1));
        bench.receive(3, stored(1));
        bench.fire(Timer::Reconfigure);
        assert_eq!(members(&bench), without_n2, "{variant}: its first entry is committed");
    }
}

/// Thesis §4.1: a node uses a configuration as soon as it has the entry. If the entry is removed, the previous
/// configuration returns; if a snapshot replaces the entry, the configuration stays.
#[test]
fn a_configuration_is_a_part_of_the_log() {
    let members = |ids: &[u16]| ids.iter().copied().map(NodeId).collect::<Members>();
    let change = |term, ids| Entry { term, content: Content::Members(members(ids)) };
    let mut bench = Bench::new("reference");
    bench.receive(1, append(1, (0, 0), vec![change(1, &[0, 1, 2, 3]), change(1, &[0, 1, 2])], 1));
    assert_eq!((bench.node.membership.current().len(), bench.node.majority), (3, 2));
    bench.receive(2, append(2, (1, 1), vec![Entry::empty(2)], 1));
    assert_eq!((bench.node.membership.current().len(), bench.node.majority), (4, 3));
    bench.receive_and_sync(2, append(2, (2, 2), vec![Entry::empty(2), Entry::empty(2)], 4));
    bench.restart();
    assert_eq!((bench.node.log.base(), bench.node.log.last_index()), (4, 4));
    assert_eq!((bench.node.membership.current().len(), bench.node.majority), (4, 3));
}
