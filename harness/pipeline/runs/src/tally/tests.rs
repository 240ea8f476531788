use wrack_history::Verdict;

use super::*;

fn record(seed: u64, verdict: Verdict) -> RunRecord {
    let invalid = verdict == Verdict::Invalid;
    let signature = Signature { code: "LIN".into(), shape: "write read".into() };
    RunRecord {
        seed: seed.into(),
        verdict,
        as_expected: !invalid,
        signatures: invalid.then_some(signature).into_iter().collect(),
        foreign: if invalid { vec!["LIN".into()] } else { Vec::new() },
        sometimes: seed.is_multiple_of(2).then_some("even".into()).into_iter().collect(),
        simulated_ns: 10,
        ..RunRecord::default()
    }
}

fn tally(records: &[RunRecord]) -> Report {
    let group = Group::new("a/b", "reference", "valid", 1_000_000);
    let mut tally = Tally::new(group, BTreeSet::new(), Coverage::default());
    for record in records {
        tally.add(record);
    }
    report(&[tally])
}

#[test]
fn the_order_of_records_determines_only_the_examples() {
    let mut records: Vec<RunRecord> = (0..10).map(|seed| record(seed, Verdict::Valid)).collect();
    records[3] = record(3, Verdict::Invalid);
    records[7] = record(7, Verdict::Invalid);
    records[8] = record(8, Verdict::Unknown);
    let there = tally(&records);
    records.reverse();
    let mut back = tally(&records);
    assert_eq!(back.signatures[0].example, "a/b/reference/7");
    back.signatures[0].example.clone_from(&there.signatures[0].example);
    let json = |report: &Report| serde_json::to_string(report).unwrap();
    assert_eq!(json(&there), json(&back));
    let group = &there.groups[0];
    assert_eq!((group.summary.seeds, group.summary.found, group.at_most), (10, 7, None));
    let seeds = |seeds: &[u64]| seeds.iter().copied().map(Seed::from).collect::<Vec<_>>();
    assert_eq!((&group.failures, &group.unknown), (&seeds(&[3, 7]), &seeds(&[8])));
    assert_eq!(group.sometimes["even"], 5);
    assert_eq!(there.signatures[0].seeds, seeds(&[3, 7]));
    assert_eq!(there.signatures[0].example, "a/b/reference/3");
    assert_eq!(there.standing, Standing::NotAsExpected);
}

#[test]
fn a_group_with_missing_seeds_is_unknown() {
    let mut tally =
        Tally::new(Group::new("a/b", "weak", "LIN", 0), BTreeSet::new(), Coverage::default());
    tally.add(&record(0, Verdict::Valid));
    assert_eq!(tally.compare_with(1), 0);
    assert_eq!(report(&[tally.clone()]).standing, Standing::AsExpected);
    assert_eq!(tally.compare_with(10), 9);
    let report = report(&[tally]);
    assert_eq!(report.standing, Standing::Unknown);
    assert!(!report.groups[0].summary.as_expected);
    assert_eq!(report.groups[0].missing, ["9 of 10 seeds did not run"]);
}

#[test]
fn seeds_without_a_failure_limit_the_share_of_failing_seeds() {
    let report = tally(&(0..10_000).map(|seed| record(seed, Verdict::Valid)).collect::<Vec<_>>());
    let at_most = report.groups[0].at_most.unwrap();
    assert!((0.000_29..0.000_31).contains(&at_most), "{at_most}");
    assert_eq!(report.standing, Standing::AsExpected);
    assert!(tally(&[]).standing == Standing::Unknown);
}
