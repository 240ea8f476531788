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
        "n1 and n2 were both leaders of term 1, at 0.007 s: election safety (Figure 3, §5.2) is \
         violated",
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
        "n3 voted for n1 and for n2 in term 4, at 0.004 s: one vote per term (§5.2) is violated",
    );
}

#[test]
fn leader_append_only_a_leader_truncates_its_log() {
    rejected(
        first_term_then([(N1, Fact::Truncated { from: 1 })]),
        "n1, the leader of term 1, truncated its own log at index 1, at 0.007 s: leader \
         append-only (Figure 3, §5.3) is violated",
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
        "n1 and n3 have different entries at index 1 of term 1, at 0.007 s: log matching (Figure \
         3, §5.3) is violated",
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
        "n1 and n2 have logs that differ before the same entry at index 2 of term 3, at 0.004 s: \
         log matching (Figure 3, §5.3) is violated",
    );
}

#[test]
fn leader_completeness_a_leader_without_a_committed_entry() {
    rejected(
        first_term_then([(N3, leader(2))]),
        "n3, the leader of term 2, was elected without the entry at index 1 that n1 recorded as \
         committed in term 1, at 0.007 s: leader completeness (Figure 3, §5.4) is violated",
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
        "n1, the leader of term 4, committed the entry at index 1, which is of term 2, before any \
         entry of its own term, at 0.007 s: commit of entries of the own term only (§5.4.2) is \
         violated",
    );
}

#[test]
fn leader_completeness_a_commit_that_becomes_known_late() {
    let mut recorded = first_term();
    let commit = recorded.pop().expect("it ends with the commit");
    recorded.extend([(N3, leader(2)), commit]);
    rejected(
        recorded,
        "n3, the leader of term 2, was elected without the entry at index 1 that n1 recorded as \
         committed in term 1, at 0.007 s: leader completeness (Figure 3, §5.4) is violated",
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
        "n1 and n2 applied different entries at index 5, at 0.003 s: state machine safety (Figure \
         3, §5.4.3) is violated",
    );
}

#[test]
fn a_commit_of_another_entry_is_an_anomaly() {
    rejected(
        first_term_then([(N3, appended(1, 2)), (N3, committed(1, 2))]),
        "n1 and n3 recorded different committed entries at index 1 or before, at 0.008 s: one \
         committed entry per index (§5.4.3) is violated",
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
        "n2 removed the entry at index 1 from its log, although n1 had recorded it as committed, \
         at 0.007 s: committed entries stay in the log (§5.3) is violated",
    );
    // An older snapshot replaces the log.
    rejected(
        first_term_then([
            (N1, appended(2, 1)),
            (N2, appended(2, 1)),
            (N1, committed(2, 1)),
            (N2, installed(1, 1, 9)),
        ]),
        "n2 removed the entry at index 2 from its log, although n1 had recorded it as committed, \
         at 0.010 s: committed entries stay in the log (§5.3) is violated",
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
        "n2 removed the entry at index 2 from its log, although n1 had recorded it as committed, \
         at 0.011 s: committed entries stay in the log (§5.3) is violated",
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
        "n2, the leader of term 2, committed the entry at index 1, which is of term 1, before any \
         entry of its own term, at 0.006 s: commit of entries of the own term only (§5.4.2) is \
         violated",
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
        "n3, the leader of term 2, was elected without the entry at index 2 that n1 recorded as \
         committed in term 1, at 0.010 s: leader completeness (Figure 3, §5.4) is violated",
    );
}

#[test]
fn state_machine_safety_two_snapshots_of_one_index() {
    rejected(
        first_term_then([(N1, compacted(1, 1, 8)), (N2, compacted(1, 1, 9))]),
        "n1 and n2 have different snapshots of the state at index 1, at 0.008 s: state machine \
         safety (Figure 3, §5.4.3) is violated",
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
    let explanation = "n2 and n1 know different members, and could both be elected: by two \
                       majorities that share no node, at 0.014 s: overlap of majorities \
                       (thesis §4.1) is violated";
    only_early(changed(false), explanation);
    early(changed(true)).accepts();
}

#[test]
fn a_leader_relies_on_its_lease_only_until_the_next_election() {
    let explanation = "n1, the leader of term 1, answered a read by its lease, although n2 was \
                       already elected in term 2, at 0.009 s: exclusive lease (thesis §6.4.1) is \
                       violated";
    only_early(first_term_then([(N1, leased()), (N2, leader(2)), (N1, leased())]), explanation);
    let in_time = first_term_then([(N1, leased()), (N2, leader(2)), (N2, leased())]);
    early(in_time).accepts();
}
