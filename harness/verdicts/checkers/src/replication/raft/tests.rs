//! Small clusters that keep or violate each property.

use wrack_history::{Fact, NodeIndex, Setting, Settings, Value};

use super::GUARANTEE;
use crate::support::story::{Case, facts};

const N1: NodeIndex = 0;
const N2: NodeIndex = 1;
const N3: NodeIndex = 2;
const N4: NodeIndex = 3;

fn role(name: &str, epoch: u64) -> Fact {
    Fact::Role { role: name.into(), epoch }
}

fn leader(term: u64) -> Fact {
    role("leader", term)
}

fn appended(index: u64, term: u64) -> Fact {
    other(index, term, 100 * index + term)
}

fn other(index: u64, term: u64, digest: u64) -> Fact {
    Fact::Appended { index, term, digest }
}

fn committed(index: u64, term: u64) -> Fact {
    Fact::Committed { index, term }
}

fn voted(term: u64, candidate: NodeIndex) -> Fact {
    Fact::Voted { term, candidate }
}

fn case(recorded: Vec<(NodeIndex, Fact)>) -> Case<'static> {
    let timed = (1..).zip(recorded).map(|(ms, (node, fact))| (node, ms, fact));
    GUARANTEE.on("register", "").facts(facts(timed))
}

fn accepted(recorded: Vec<(NodeIndex, Fact)>) {
    case(recorded).accepts();
}

fn rejected(recorded: Vec<(NodeIndex, Fact)>, explanation: &str) {
    case(recorded).rejects(explanation);
}

/// Term 1: n1 is leader, n2 has its entry, and the entry is committed.
fn first_term() -> Vec<(NodeIndex, Fact)> {
    vec![
        (N1, voted(1, N1)),
        (N2, voted(1, N1)),
        (N1, leader(1)),
        (N1, appended(1, 1)),
        (N2, appended(1, 1)),
        (N1, committed(1, 1)),
    ]
}

fn first_term_then(more: impl IntoIterator<Item = (NodeIndex, Fact)>) -> Vec<(NodeIndex, Fact)> {
    first_term().into_iter().chain(more).collect()
}

#[test]
fn a_change_of_leader_that_keeps_committed_entries_is_valid() {
    accepted(first_term_then([
        (N1, Fact::Crashed),
        (N2, voted(2, N2)),
        (N3, voted(2, N2)),
        (N2, leader(2)),
        (N2, appended(2, 2)),
        (N3, appended(1, 1)),
        (N3, appended(2, 2)),
        (N2, committed(2, 2)),
        (N2, Fact::Applied { index: 1, digest: 101 }),
        (N1, Fact::Booted { boot: 1 }),
        (N1, Fact::Truncated { from: 2 }),
        (N1, role("follower", 2)),
        (N1, appended(2, 2)),
        (N1, committed(2, 2)),
        (N1, Fact::Applied { index: 1, digest: 101 }),
    ]));
}

#[test]
fn election_safety_two_leaders_in_a_term() {
    rejected(
        first_term_then([(N2, leader(1))]),
        "Two leaders: n1 and n2 were both elected in term 1. Proof: at 0.007 s, this broke a rule \
         of Raft: election safety (Figure 3, §5.2)",
    );
}

#[test]
fn one_vote_per_term_even_after_a_crash() {
    rejected(
        vec![
            (N3, voted(4, N1)),
            (N3, Fact::Crashed),
            (N3, Fact::Booted { boot: 1 }),
            (N3, voted(4, N2)),
        ],
        "Double vote: n3 voted for both n1 and n2 in term 4. Proof: at 0.004 s, this broke a rule \
         of Raft: one vote per term (§5.2)",
    );
}

#[test]
fn leader_append_only_a_leader_truncates_its_log() {
    rejected(
        first_term_then([(N1, Fact::Truncated { from: 1 })]),
        "Leader rewrote its log: n1 truncated its own log at index 1 while leading term 1. Proof: \
         at 0.007 s, this broke a rule of Raft: leader append-only (Figure 3, §5.3)",
    );
}

#[test]
fn a_leader_that_crashed_and_lost_its_unsynced_entries_has_not_truncated_its_log() {
    accepted(vec![
        (N1, leader(1)),
        (N1, appended(1, 1)),
        (N1, appended(2, 1)),
        (N1, Fact::Crashed),
        (N1, Fact::Booted { boot: 1 }),
        (N1, Fact::Truncated { from: 2 }),
    ]);
}

#[test]
fn log_matching_one_index_and_term_with_two_entries() {
    rejected(
        first_term_then([(N3, other(1, 1, 7))]),
        "Logs diverged: n1 and n3 have different entries at index 1 of term 1. Proof: at 0.007 s, \
         this broke a rule of Raft: log matching (Figure 3, §5.3)",
    );
}

#[test]
fn log_matching_one_entry_after_different_ones() {
    rejected(
        vec![
            (N1, appended(1, 1)),
            (N1, appended(2, 3)),
            (N2, appended(1, 2)),
            (N2, appended(2, 3)),
        ],
        "Logs diverged: n1 and n2 have logs that differ before the same entry at index 2 of term \
         3. Proof: at 0.004 s, this broke a rule of Raft: log matching (Figure 3, §5.3)",
    );
}

#[test]
fn leader_completeness_a_leader_without_a_committed_entry() {
    rejected(
        first_term_then([(N3, leader(2))]),
        "Leader missing a committed entry: n3 won term 2 without entry 1, which n1 had committed \
         in term 1. Proof: at 0.007 s, this broke a rule of Raft: leader completeness (Figure 3, \
         §5.4)",
    );
}

/// Figure 8 of the paper: an entry of an earlier term is committed by counting replicas.
#[test]
fn leader_completeness_figure_8() {
    rejected(
        vec![
            (N1, leader(2)),
            (N1, appended(1, 2)),
            (N3, leader(3)),
            (N3, appended(1, 3)),
            (N1, leader(4)),
            (N2, appended(1, 2)),
            (N1, committed(1, 4)),
            (N3, leader(5)),
        ],
        "Unsafe commit: leader n1 committed entry 1 from the older term 2 before committing any \
         entry from its own term 4. Proof: at 0.007 s, this broke a rule of Raft: a leader \
         commits only entries from its own term (§5.4.2)",
    );
}

#[test]
fn leader_completeness_a_commit_that_becomes_known_late() {
    let mut recorded = first_term();
    let commit = recorded.pop().expect("it ends with the commit");
    recorded.extend([(N3, leader(2)), commit]);
    rejected(
        recorded,
        "Leader missing a committed entry: n3 won term 2 without entry 1, which n1 had committed \
         in term 1. Proof: at 0.007 s, this broke a rule of Raft: leader completeness (Figure 3, \
         §5.4)",
    );
    let mut recorded = first_term();
    let commit = recorded.pop().expect("it ends with the commit");
    recorded.extend([(N2, leader(2)), (N2, appended(2, 2)), commit]);
    accepted(recorded);
}

#[test]
fn state_machine_safety_two_entries_applied_at_one_index() {
    rejected(
        vec![
            (N1, leader(1)),
            (N1, Fact::Applied { index: 5, digest: 1 }),
            (N2, Fact::Applied { index: 5, digest: 2 }),
        ],
        "State machines diverged: n1 and n2 applied different entries at index 5. Proof: at 0.003 \
         s, this broke a rule of Raft: state machine safety (Figure 3, §5.4.3)",
    );
}

#[test]
fn a_commit_of_another_entry_is_an_anomaly() {
    rejected(
        first_term_then([(N3, appended(1, 2)), (N3, committed(1, 2))]),
        "Conflicting commits: n1 and n3 committed different entries at or before index 1. Proof: \
         at 0.008 s, this broke a rule of Raft: one committed entry per index (§5.4.3)",
    );
}

#[test]
fn a_log_with_two_possible_restored_states_is_no_anomaly() {
    accepted(vec![
        (N2, leader(1)),
        (N2, appended(1, 1)),
        (N3, appended(1, 1)),
        (N1, leader(2)),
        (N1, appended(1, 2)),
        (N3, Fact::Truncated { from: 1 }),
        (N3, appended(1, 2)),
        (N3, Fact::Crashed),
        (N3, Fact::Booted { boot: 1 }),
        (N3, Fact::Truncated { from: 2 }),
        (N3, committed(1, 2)),
        (N1, committed(1, 2)),
    ]);
}

#[test]
fn a_committed_entry_stays_in_the_log() {
    let removed = |more: Vec<(NodeIndex, Fact)>| {
        first_term_then([(N2, Fact::Truncated { from: 1 })].into_iter().chain(more))
    };
    rejected(
        removed(vec![(N2, appended(1, 1))]),
        "Committed entry removed: n2 dropped entry 1 from its log after n1 had committed it. \
         Proof: at 0.007 s, this broke a rule of Raft: committed entries stay in the log (§5.3)",
    );
    // An older snapshot replaces the log.
    rejected(
        first_term_then([
            (N1, appended(2, 1)),
            (N2, appended(2, 1)),
            (N1, committed(2, 1)),
            (N2, installed(1, 1, 9)),
        ]),
        "Committed entry removed: n2 dropped entry 2 from its log after n1 had committed it. \
         Proof: at 0.010 s, this broke a rule of Raft: committed entries stay in the log (§5.3)",
    );
    // The same after a snapshot of the node's own.
    rejected(
        first_term_then([
            (N1, appended(2, 1)),
            (N2, appended(2, 1)),
            (N1, committed(2, 1)),
            (N2, compacted(2, 1, 8)),
            (N2, installed(1, 1, 9)),
        ]),
        "Committed entry removed: n2 dropped entry 2 from its log after n1 had committed it. \
         Proof: at 0.011 s, this broke a rule of Raft: committed entries stay in the log (§5.3)",
    );
}

/// n3 wakes up in term 1 and follows the leader of term 2, while the entry is committed in term 3.
#[test]
fn a_node_that_missed_the_commit_can_remove_the_entry() {
    let follower = |term| role("follower", term);
    accepted(vec![
        (N1, leader(1)),
        (N1, appended(1, 1)),
        (N3, follower(1)),
        (N3, appended(1, 1)),
        (N2, leader(2)),
        (N2, appended(1, 2)),
        (N1, leader(3)),
        (N1, appended(2, 3)),
        (N1, committed(2, 3)),
        (N3, follower(2)),
        (N3, Fact::Truncated { from: 1 }),
        (N3, appended(1, 2)),
    ]);
}

/// All facts of one step have the same time.
fn at_once(recorded: Vec<(NodeIndex, Fact)>) -> Case<'static> {
    GUARANTEE
        .on("register", "")
        .facts(facts(recorded.into_iter().map(|(node, fact)| (node, 1, fact))))
}

#[test]
fn a_step_that_writes_a_committed_entry_again_has_not_removed_it() {
    let rewrites = [(N2, Fact::Truncated { from: 1 }), (N2, appended(1, 1))];
    at_once(first_term_then(rewrites)).accepts();
}

/// The leader of term 2 commits an entry of term 1 together with one of its own term.
#[test]
fn a_step_that_commits_an_entry_of_its_term_can_commit_earlier_ones_before() {
    let recorded = vec![
        (N1, leader(1)),
        (N1, appended(1, 1)),
        (N2, appended(1, 1)),
        (N2, leader(2)),
        (N2, appended(2, 2)),
        (N2, committed(1, 2)),
        (N2, committed(2, 2)),
    ];
    at_once(recorded.clone()).accepts();
    rejected(
        recorded,
        "Unsafe commit: leader n2 committed entry 1 from the older term 1 before committing any \
         entry from its own term 2. Proof: at 0.006 s, this broke a rule of Raft: a leader \
         commits only entries from its own term (§5.4.2)",
    );
}

#[test]
fn no_facts_of_raft_are_unknown() {
    case(vec![]).doubts("no node recorded an election or an entry");
}

fn compacted(index: u64, term: u64, digest: u64) -> Fact {
    Fact::Compacted { index, term, digest }
}

fn installed(index: u64, term: u64, digest: u64) -> Fact {
    Fact::Installed { index, term, digest }
}

#[test]
fn a_snapshot_contains_the_entries_that_a_leader_needs() {
    accepted(first_term_then([
        (N1, appended(2, 1)),
        (N2, appended(2, 1)),
        (N1, committed(2, 1)),
        (N1, compacted(2, 1, 9)),
        (N3, installed(2, 1, 9)),
        (N2, compacted(2, 1, 9)),
        (N3, voted(2, N3)),
        (N3, leader(2)),
        (N3, appended(3, 2)),
        (N2, appended(3, 2)),
        (N3, committed(3, 2)),
        (N3, Fact::Crashed),
        (N3, Fact::Booted { boot: 1 }),
        (N3, installed(2, 1, 9)),
        (N3, Fact::Truncated { from: 4 }),
        (N3, leader(3)),
    ]));
}

#[test]
fn leader_completeness_a_snapshot_that_ends_too_early() {
    rejected(
        first_term_then([
            (N1, appended(2, 1)),
            (N1, committed(2, 1)),
            (N3, installed(1, 1, 9)),
            (N3, leader(2)),
        ]),
        "Leader missing a committed entry: n3 won term 2 without entry 2, which n1 had committed \
         in term 1. Proof: at 0.010 s, this broke a rule of Raft: leader completeness (Figure 3, \
         §5.4)",
    );
}

#[test]
fn state_machine_safety_two_snapshots_of_one_index() {
    rejected(
        first_term_then([(N1, compacted(1, 1, 8)), (N2, compacted(1, 1, 9))]),
        "State machines diverged: n1 and n2 have different snapshots of the state at index 1. \
         Proof: at 0.008 s, this broke a rule of Raft: state machine safety (Figure 3, §5.4.3)",
    );
}

fn members(nodes: &[NodeIndex]) -> Fact {
    let list = Value::list(nodes.iter().map(|node| Value::Integer((*node).into())));
    Fact::Custom { name: "members".into(), value: list }
}

fn leased() -> Fact {
    Fact::Custom { name: "leased".into(), value: Value::Nil }
}

fn early(recorded: Vec<(NodeIndex, Fact)>) -> Case<'static> {
    case(recorded).settings(Settings::default().with("early", Setting::Flag(true)))
}

/// Judges `recorded` with and without the rules that can break without harm.
fn only_early(recorded: Vec<(NodeIndex, Fact)>, explanation: &str) {
    accepted(recorded.clone());
    early(recorded).rejects(explanation);
}

#[test]
fn majorities_that_could_elect_a_leader_share_a_node() {
    // n1 removes n2 from four members. n2 leads the next term and removes n1.
    let changed = |has_entry: bool| {
        let mut recorded = first_term_then([
            (N3, appended(1, 1)),
            (N4, appended(1, 1)),
            (N1, appended(2, 1)),
            (N1, members(&[N1, N3, N4])),
            (N2, leader(2)),
            (N2, appended(2, 2)),
        ]);
        if has_entry {
            recorded.extend([(N3, appended(2, 2)), (N4, appended(2, 2))]);
        }
        recorded.extend([(N2, appended(3, 2)), (N2, members(&[N2, N3, N4]))]);
        recorded
    };
    let explanation = "Disjoint majorities: n2 and n1 had member lists so different that both \
        could have been elected. Proof: at 0.014 s, this broke a rule of Raft: overlap of \
        majorities (thesis §4.1)";
    only_early(changed(false), explanation);
    early(changed(true)).accepts();
}

#[test]
fn a_leader_relies_on_its_lease_only_until_the_next_election() {
    let explanation = "Stale lease: n1 served a read under its lease from term 1 after n2 had \
        been elected in term 2. Proof: at 0.009 s, this broke a rule of Raft: exclusive lease \
        (thesis §6.4.1)";
    only_early(first_term_then([(N1, leased()), (N2, leader(2)), (N1, leased())]), explanation);
    let in_time = first_term_then([(N1, leased()), (N2, leader(2)), (N2, leased())]);
    early(in_time).accepts();
}
