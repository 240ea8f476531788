//! The cause of each broken variant of the four central designs, in the scenario that demonstrates it.

use std::collections::BTreeSet;

use wrack_history::Fact;
use wrack_history::slice::Finding;
use wrack_runner::{Catalogue, parallel};

use super::findings::{Failure, finds};
use super::{demonstration, first_shown};
use crate::manual::scenarios;

/// A design, a variant, the node whose step the cause blames, and the finding.
type Row = (&'static str, &'static str, Option<&'static str>, fn(&Failure) -> bool);

#[rustfmt::skip]
const ROWS: [Row; 30] = [
    ("crdt", "bad_merge", Some("region-3"), finds!(Finding::Miscounted { repeated: None, .. })),
    ("crdt", "naive_set_remove", Some("region-1"), finds!(Finding::Revived { .. })),
    ("crdt", "op_no_dedupe", Some("region-2"), finds!(Finding::Miscounted { repeated: Some(_), .. })),
    ("crdt", "place_not_name", Some("region-2"), finds!(Finding::OrderDependent { .. })),
    ("crdt", "scalar_version", Some("region-1"), finds!(Finding::OrderDependent { .. })),
    ("crdt", "tombstones_expire_early", Some("region-1"), finds!(Finding::Revived { .. })),
    ("outbox", "apply_as_it_comes", None, finds!(Finding::Overtook { .. })),
    ("outbox", "claimed_without_dedupe", Some("consumer"), finds!(Finding::Duplicated { .. })),
    ("outbox", "dead_relay", Some("orders"), finds!(Finding::PassedOver { .. })),
    ("outbox", "dual_write", Some("orders"), finds!(Finding::StoppedMidway { .. })),
    ("outbox", "mark_before_publish", Some("relay-2"), finds!(Finding::ReleasedEarly { .. })),
    ("outbox", "unclaimed_relays", Some("consumer"), finds!(Finding::Duplicated { .. })),
    ("raft", "ack_before_majority", Some("n4"), finds!(Finding::CommittedAlone { .. })),
    ("raft", "commit_prior_term", Some("n1"), finds!(Finding::CommittedOldTerm { .. })),
    ("raft", "install_older_snapshot", Some("n2"), finds!(Finding::Contradicted { fact: Fact::Installed { .. }, stale: Some(_), .. })),
    ("raft", "lease_no_guard", Some("n1"), finds!(Finding::Deposed { .. })),
    ("raft", "lease_outlives_transfer", Some("n3"), finds!(Finding::Deposed { .. })),
    ("raft", "no_client_dedupe", Some("n3"), finds!(Finding::Duplicated { .. })),
    ("raft", "read_before_own_commit", Some("n2"), finds!(Finding::Ignored { .. })),
    ("raft", "reconfigure_before_commit", None, finds!(Finding::DisjointMajorities { .. })),
    ("raft", "snapshot_without_sessions", None, finds!(Finding::Duplicated { .. })),
    ("raft", "stale_local_read", Some("n3"), finds!(Finding::Deposed { .. })),
    ("raft", "truncate_committed", Some("n2"), finds!(Finding::Contradicted { fact: Fact::Truncated { .. }, stale: Some(_), .. })),
    ("raft", "vote_volatile", Some("n2"), finds!(Finding::Contradicted { fact: Fact::Voted { .. }, has_restarted: true, .. })),
    ("single-writer", "ack_early", Some("owner-1"), finds!(Finding::AcknowledgedEarly { .. })),
    ("single-writer", "blind_writers", Some("owner-1"), finds!(Finding::BlindWrite { .. })),
    ("single-writer", "dual_owner", Some("lease"), finds!(Finding::SharedEpoch { .. })),
    ("single-writer", "no_fencing", Some("store"), finds!(Finding::NotFenced { has_restarted: false, .. })),
    ("single-writer", "token_volatile", Some("store"), finds!(Finding::NotFenced { has_restarted: true, .. })),
    ("single-writer", "unchecked_token", Some("store"), finds!(Finding::NotFenced { has_restarted: false, .. })),
];

#[test]
#[ignore = "slow"]
fn every_broken_variant_of_a_central_design_has_a_row() {
    let listed = BTreeSet::from_iter(ROWS.map(|(design, variant, ..)| (design, variant)));
    let names = Catalogue::builtin().names();
    for (design, _) in &listed {
        for variant in names.design(design).unwrap().variants.iter().filter(|one| one.broken) {
            assert!(listed.contains(&(design, variant.name)), "{design}/{}", variant.name);
        }
    }
}

#[test]
#[ignore = "slow"]
fn each_central_variant_has_its_finding_and_blames_the_node_with_the_bug() {
    let catalogue = Catalogue::builtin();
    let all = scenarios(&catalogue.names());
    let wrong = parallel::map(&ROWS, |(design, variant, faulty, is_expected)| {
        let (case, run) = first_shown(&catalogue, demonstration(&all, design, variant), variant);
        let failure = Failure::in_run(case, &run, None).unwrap();
        let is_right = is_expected(&failure) && failure.blamed.as_deref() == *faulty;
        (!is_right).then_some(failure.description)
    });
    let wrong = Vec::from_iter(wrong.into_iter().flatten());
    assert!(wrong.is_empty(), "{wrong:#?}");
}
