//! One test for each row of the table in [`decide`], and tests of common properties.

mod calls;
mod figures;

use std::collections::BTreeMap;

use wrack_history::account::{Entry, Outcome, Subject, Waiver};
use wrack_history::gate::{Class, Gate, Level, Measured, Unit};
use wrack_scenario::{Allowance, Date, Policy};

use super::{Known, decide};
use crate::gate::baseline::Baseline;
use crate::gate::checks::Checks;
use crate::gate::observed::{Gap, Observed, Seen};

const TODAY: Date = Date { year: 2026, month: 11, day: 20 };

/// A group of 20 seeds without findings.
fn good() -> Observed {
    let latency = Measured { number: 1_000, unit: Unit::Ns, higher_is_better: false, events: 100 };
    let ok =
        Measured { number: 990_000, unit: Unit::PerMillion, higher_is_better: true, events: 100 };
    Observed {
        scenario: "raft/a".into(),
        scenario_hash: "0123".into(),
        path: "scenarios/raft/a.toml".into(),
        line: 7,
        checks: Some(Checks::default()),
        variant: "reference".into(),
        expected: "valid".into(),
        seeds: 20,
        found: 20,
        twice: 1,
        ok_operations: 1_000,
        metrics: BTreeMap::from([("latency-p99".into(), latency), ("ok-share".into(), ok)]),
        ..Observed::default()
    }
}

fn seen(seeds: &[u64]) -> Seen {
    let (text, replay) = ("n1 read 4".into(), Some("wrack run".into()));
    Seen { seeds: seeds.to_vec(), text, replay, ..Seen::default() }
}

/// A group in which these seeds show an unexpected LIN.
fn bad(seeds: &[u64]) -> Observed {
    let found = 20 - seeds.len() as u64;
    Observed { seen: BTreeMap::from([("LIN".into(), seen(seeds))]), found, ..good() }
}

fn allowing() -> Policy {
    let allowance = Allowance {
        scenario: "raft/a".into(),
        variant: "reference".into(),
        finding: "LIN".into(),
        because: "issue 12".into(),
        until: TODAY,
    };
    Policy { allowed: vec![allowance], ..Policy::default() }
}

pub(crate) fn known<'a>(policy: &'a Policy, baseline: Option<&'a Baseline>) -> Known<'a> {
    Known { policy, baseline, seeds: (0, 20), today: TODAY, revision: 20 }
}

pub(crate) fn baseline(groups: &[Observed]) -> Baseline {
    Baseline::after(&known(&default(), None), groups)
}

fn gate(policy: &Policy, baseline: Option<&Baseline>, observed: &[Observed]) -> Gate {
    decide(&known(policy, baseline), observed)
}

/// Checks level and class of the worst finding, and a part of its text.
#[track_caller]
fn check(gate: &Gate, level: Level, class: Class, contains: &str) {
    let all = gate.all();
    let (_, worst) = all.first().expect("there is a finding");
    assert_eq!((gate.level, worst.level, worst.class), (level, level, class), "{worst:?}");
    assert!(worst.text.contains(contains), "{worst:?}");
}

fn default() -> Policy {
    Policy::default()
}

/// The decision about one group under the default policy.
fn against(before: &Baseline, now: Observed) -> Gate {
    gate(&default(), Some(before), &[now])
}

#[test]
fn a_good_group_passes_without_findings() {
    let gate = gate(&default(), Some(&baseline(&[good()])), &[good()]);
    assert_eq!((gate.level, gate.all().len()), (Level::Note, 0));
}

#[test]
fn a_finding_that_is_not_in_the_baseline_is_new_and_fails() {
    check(&gate(&default(), None, &[bad(&[3])]), Level::Failure, Class::New, "n1 read 4");
    let before = baseline(&[good()]);
    let now = gate(&default(), Some(&before), &[bad(&[3, 4])]);
    check(&now, Level::Failure, Class::New, "n1 read 4");
    let finding = &now.cases[0].findings[0];
    assert_eq!((finding.name.as_str(), finding.seeds, finding.first_seed), ("LIN", 2, Some(3)));
    assert_eq!(finding.result.as_deref(), Some("raft/a/reference/3"));
}

#[test]
fn the_text_explains_how_to_declare_a_consequence_of_the_expected_anomaly() {
    let beside = Observed { expected: "LOST".into(), found: 20, ..bad(&[3]) };
    let follows =
        "if it follows from the expected one, name it in `follows` of [variants.reference]";
    check(&gate(&default(), None, &[beside]), Level::Failure, Class::New, follows);
}

#[test]
fn one_seed_is_enough_for_a_scenario_with_a_fixed_seed() {
    let policy = Policy { seeds_min: 10, ..default() };
    let one = Observed { seeds: 1, found: 1, ..good() };
    let pinned = Observed { pins_seed: true, ..one.clone() };
    assert_eq!(gate(&policy, None, &[pinned]).level, Level::Note);
    check(&gate(&policy, None, &[one]), Level::Unknown, Class::Unknown, "at least 10 are needed");
}

#[test]
fn an_allowed_finding_fails_if_it_is_new() {
    let text = "the policy allows only findings that are in the baseline";
    check(&gate(&allowing(), None, &[bad(&[3])]), Level::Failure, Class::New, text);
}

#[test]
fn an_ongoing_finding_fails_unless_the_policy_allows_it() {
    let before = baseline(&[bad(&[3])]);
    let now = [bad(&[5])];
    let not_allowed = gate(&default(), Some(&before), &now);
    check(&not_allowed, Level::Failure, Class::Ongoing, "(not allowed)");
    let allowed = gate(&allowing(), Some(&before), &now);
    check(&allowed, Level::Warning, Class::Ongoing, "allowed until 2026-11-20: issue 12");
}

/// A group whose first seeds show LIN with these numbers of violations.
fn damaged(violations: &[u64]) -> Observed {
    let mut group = bad(&Vec::from_iter(0..violations.len() as u64));
    group.seen.get_mut("LIN").unwrap().violations = violations.to_vec();
    group
}

#[test]
fn an_allowed_finding_fails_again_if_it_grows_beyond_chance() {
    let mut before = baseline(&[damaged(&[2, 5, 6, 8])]);
    let now = |before: &Baseline, group| gate(&allowing(), Some(before), &[group]);
    for (violations, level, text) in [
        (&[5; 20][..], Level::Regression, "was 4 of 20 seeds, now 20 of 20: n1 read 4"),
        (&[5; 8], Level::Warning, "was 4 of 20 seeds, now 8 of 20"),
        (&[40, 90, 70, 150], Level::Regression, "had 5 violations, now 70"),
        (&[1, 10, 12, 30], Level::Warning, "had 5 violations, now 10"),
    ] {
        check(&now(&before, damaged(violations)), level, Class::Ongoing, text);
    }
    let guided = Observed { is_guided: true, ..damaged(&[5; 20]) };
    assert_eq!(now(&before, guided).level, Level::Warning);
    before.wrack_version = "0.4.0".into();
    assert_eq!(now(&before, damaged(&[50; 20])).level, Level::Regression);
    before.revision -= 1;
    assert_eq!(now(&before, damaged(&[50; 20])).level, Level::Unknown);
    assert_eq!(now(&before, damaged(&[2, 5, 6, 8])).level, Level::Warning);
}

#[test]
fn an_allowance_ends() {
    let mut policy = allowing();
    policy.allowed[0].until.day -= 1;
    let gate = gate(&policy, Some(&baseline(&[bad(&[3])])), &[bad(&[3])]);
    check(&gate, Level::Failure, Class::Ongoing, "was allowed until 2026-11-19");
}

#[test]
fn another_anomaly_beside_an_allowed_one_is_new() {
    let mut now = bad(&[3]);
    now.seen.insert("LOST".into(), seen(&[3]));
    let gate = gate(&allowing(), Some(&baseline(&[bad(&[3])])), &[now]);
    check(&gate, Level::Failure, Class::New, "n1 read 4");
    assert_eq!(gate.cases[0].findings.len(), 2);
}

#[test]
fn anomalies_are_listed_in_the_order_in_which_they_happened() {
    let at = |seed, ns| Seen { at_ns: Some(ns), ..seen(&[seed]) };
    let seen = [("DUP", at(4, 1)), ("LIN", at(3, 9)), ("STALE", at(3, 5))];
    let now = Observed { seen: seen.map(|(code, seen)| (code.into(), seen)).into(), ..good() };
    let findings = &gate(&default(), None, &[now]).cases[0].findings;
    assert_eq!(Vec::from_iter(findings.iter().map(|one| &one.name)), ["STALE", "LIN", "DUP"]);
}

#[test]
fn few_other_seeds_do_not_resolve_a_finding() {
    let (policy, before) = (default(), baseline(&[Observed { seeds: 1, ..bad(&[0]) }]));
    let with = |seeds| {
        decide(
            &Known { seeds, ..known(&policy, Some(&before)) },
            &[Observed { seeds: 1, found: 1, ..good() }],
        )
    };
    check(&with((0, 1)), Level::Note, Class::Resolved, "in none of 1 now");
    check(&with((1, 2)), Level::Unknown, Class::Rare, "this may be chance");
}

#[test]
fn an_absent_finding_that_enough_seeds_would_show_is_resolved() {
    let often: Vec<u64> = (0..10).collect();
    let gate = gate(&default(), Some(&baseline(&[bad(&often)])), &[good()]);
    check(
        &gate,
        Level::Note,
        Class::Resolved,
        "was found in 10 of 20 seeds of the baseline, and in none of 20 now",
    );
}

#[test]
fn a_finding_that_may_be_absent_by_chance_is_rare_and_unknown_unless_allowed() {
    let before = baseline(&[bad(&[3])]);
    let unlisted = gate(&default(), Some(&before), &[good()]);
    check(&unlisted, Level::Unknown, Class::Rare, "may be chance");
    check(&gate(&allowing(), Some(&before), &[good()]), Level::Warning, Class::Rare, "chance");
    let after = Baseline::after(&known(&default(), Some(&before)), &[good()]);
    assert_eq!(after.groups[0].findings["LIN"], 1, "it stays in the baseline");
}

#[test]
fn two_different_runs_of_one_seed_always_fail() {
    let now = Observed { different: Some(seen(&[0])), ..bad(&[3]) };
    let gate = gate(&allowing(), Some(&baseline(&[bad(&[3])])), &[now]);
    check(&gate, Level::Failure, Class::Nondeterminism, "n1 read 4");
}

#[test]
fn a_broken_variant_that_is_not_found_fails() {
    let missed = Observed {
        expected: "LIN".into(),
        found: 3,
        share: Level::Failure,
        metrics: BTreeMap::new(),
        ..good()
    };
    let now = gate(&default(), None, std::slice::from_ref(&missed));
    check(
        &now,
        Level::Failure,
        Class::New,
        "the anomaly is expected, but only 3 of 20 seeds showed it",
    );
    assert_eq!(now.cases[0].findings[0].name, "missed LIN");
    let too_few = Observed { share: Level::Unknown, ..missed };
    check(&gate(&default(), None, &[too_few]), Level::Unknown, Class::Unknown, "too few to expect");
}

#[test]
fn a_moved_scenario_keeps_its_findings_and_allowances() {
    let before = baseline(&[bad(&[3])]);
    let moved = Observed { scenario: "ci/b".into(), scenario_hash: "4567".into(), ..bad(&[3]) };
    let now = gate(&allowing(), Some(&before), std::slice::from_ref(&moved));
    check(&now, Level::Warning, Class::Ongoing, "allowed until");
    assert_eq!(now.findings[0].text, "the scenario raft/a of the baseline is now ci/b");
    let copied = gate(&allowing(), Some(&before), &[moved, bad(&[3])]);
    check(&copied, Level::Failure, Class::New, "n1 read 4");
}

#[test]
fn an_allowed_objective_stays_allowed_when_its_name_becomes_longer() {
    let missing = |name: &str| Observed { seen: [(name.into(), seen(&[3]))].into(), ..good() };
    let short_names = [("event-lag p50".into(), "event-lag".into())].into();
    let now = [Observed { short_names, ..missing("slo event-lag p50") }];
    let mut policy = allowing();
    policy.allowed[0].finding = "slo event-lag".into();
    for before in [baseline(&[missing("slo event-lag")]), baseline(&now)] {
        let gate = gate(&policy, Some(&before), &now);
        check(&gate, Level::Warning, Class::Ongoing, "allowed until");
        assert_eq!(gate.all().len(), 1);
    }
}

#[test]
fn insufficient_data_never_passes() {
    let unknown = |observed: Observed, contains: &str| {
        check(&gate(&default(), None, &[observed]), Level::Unknown, Class::Unknown, contains);
    };
    unknown(Observed { unknown: Some(seen(&[0])), ..good() }, "n1 read 4");
    unknown(Observed { seeds: 0, found: 0, twice: 0, ..good() }, "0 seeds ran");
    unknown(Observed { twice: 0, ..good() }, "too few to check determinism");
    let undecided = BTreeMap::from([("duplicate-effects".into(), "0 of 12".into())]);
    unknown(Observed { undecided, ..good() }, "0 of 12");
    let strict = Policy { seeds_min: 21, ok_operations_min: 1_001, ..Policy::default() };
    let gate = gate(&strict, None, &[good()]);
    check(&gate, Level::Unknown, Class::Unknown, "20 seeds ran: at least 21");
    assert!(gate.cases[0].findings[1].text.contains("at least 1001"));
}

#[test]
fn the_minimum_of_operations_does_not_apply_to_scenarios_that_list_them() {
    let policy = Policy { ok_operations_min: 1_001, ..Policy::default() };
    let story = Observed { names_operations: true, ok_operations: 5, ..good() };
    assert_eq!(gate(&policy, None, &[story]).level, Level::Note);
}

#[test]
fn missing_groups_are_unknown() {
    check(&gate(&default(), None, &[]), Level::Unknown, Class::Unknown, "no scenario ran");
    let another = Observed { variant: "another".into(), ..good() };
    let gate = gate(&default(), Some(&baseline(&[good(), another])), &[good()]);
    check(&gate, Level::Unknown, Class::Baseline, "raft/a another is in the baseline");
}

#[test]
fn a_group_that_is_not_in_the_baseline_is_judged_without_it() {
    let another = Observed { variant: "another".into(), ..good() };
    let gate = gate(&default(), Some(&baseline(&[good()])), &[good(), another]);
    check(&gate, Level::Note, Class::Baseline, "not in the baseline yet");
}

#[test]
fn an_allowed_finding_that_does_not_exist_is_a_note() {
    let gate = gate(&allowing(), Some(&baseline(&[good()])), &[good()]);
    check(&gate, Level::Note, Class::Policy, "LIN of raft/a reference is allowed");
}

#[test]
fn the_most_severe_finding_comes_first_and_decides() {
    let mut worse = good();
    worse.metrics.get_mut("latency-p99").unwrap().number = 2_000;
    let observed = [worse, Observed { variant: "b".into(), unknown: Some(seen(&[0])), ..good() }];
    let before = baseline(&[good()]);
    let now = gate(&default(), Some(&before), &observed);
    let levels: Vec<_> = now.all().iter().map(|(_, finding)| finding.level).collect();
    assert_eq!(levels, [Level::Regression, Level::Unknown, Level::Note]);
    assert_eq!(now.level, Level::Regression);
}

#[test]
fn a_gap_is_unknown_unless_the_policy_names_it() {
    for gap in [Gap::Coverage, Gap::ExactRun, Gap::Provenance, Gap::Stalled] {
        let group = [Observed { gaps: [(gap, seen(&[3]))].into(), ..good() }];
        let with = |scenario: &str, finding: &str, day| {
            let mut policy = allowing();
            policy.allowed[0].scenario = scenario.into();
            policy.allowed[0].finding = finding.into();
            policy.allowed[0].until.day = day;
            gate(&policy, None, &group)
        };
        check(&gate(&default(), None, &group), Level::Unknown, Class::Untested, gap.name());
        check(&with("raft/a", gap.name(), 20), Level::Warning, Class::Untested, "allowed until");
        assert_eq!(with("*", gap.name(), 20).all().len(), 1);
        assert_eq!(with("raft/*", gap.name(), 20).level, Level::Warning);
        assert_eq!(with("raft/a", gap.name(), 19).level, Level::Unknown);
        assert_eq!(with("raft/b", gap.name(), 20).level, Level::Unknown);
        assert_eq!(with("raft/a", "*", 20).level, Level::Unknown);
    }
}

#[test]
fn a_check_that_is_gone_is_unknown_and_a_new_one_is_not() {
    let with = |names: &[&str]| {
        let names = names.iter().map(|name| (*name).to_owned());
        Observed { checks: Some(Checks(names.collect())), ..good() }
    };
    let before = baseline(&[with(&["fault crash", "fault crash"])]);
    let fewer = against(&before, with(&["SLO availability", "fault crash"]));
    check(&fewer, Level::Unknown, Class::Baseline, "no longer tested: fault crash");
    assert_eq!(against(&before, with(&["fault crash"; 3])).all().len(), 0);
}

#[test]
fn an_edit_is_unknown_if_the_baseline_has_no_checks() {
    let before = baseline(&[Observed { checks: None, ..good() }]);
    assert_eq!(against(&before, good()).level, Level::Note);
    let edited = Observed { scenario_hash: "4567".into(), ..good() };
    check(&against(&before, edited.clone()), Level::Unknown, Class::Baseline, "may be gone");
    assert_eq!(against(&before, Observed { is_built_in: true, ..edited }).level, Level::Note);
}

/// Whatever is wrong with a group or its baseline, only the policy or the scenario can turn it into a warning.
#[test]
fn nothing_is_a_warning_unless_it_was_accepted() {
    let changes: [fn(&mut Observed, &mut Baseline); 12] = [
        |now, _| now.seen = bad(&[3]).seen,
        |now, _| now.seen = [("slo availability".into(), seen(&[3]))].into(),
        |now, _| now.undecided = [("recovery".into(), "no outage".into())].into(),
        |now, _| now.gaps = [(Gap::Stalled, seen(&[3]))].into(),
        |now, _| now.metrics.get_mut("latency-p99").unwrap().number *= 3,
        |now, _| now.metrics.retain(|name, _| name != "ok-share"),
        |now, _| now.scenario_hash = "4567".into(),
        |now, _| now.pins_seed = true,
        |now, _| now.depends_on_machine = true,
        |_, before| before.definitions -= 1,
        |_, before| before.groups[0].findings = [("DUP".into(), 1)].into(),
        |_, before| before.groups[0].variant = "another".into(),
    ];
    for chosen in 0..1_u32 << changes.len() {
        let mut now = good();
        let mut before = baseline(&[good()]);
        for (index, change) in changes.iter().enumerate() {
            if chosen >> index & 1 == 1 {
                change(&mut now, &mut before);
            }
        }
        let gate = against(&before, now);
        assert!(gate.all().iter().all(|(_, one)| one.level != Level::Warning), "{gate:?}");
        let has_problem = chosen & 0b1111 != 0;
        assert_eq!(gate.level, gate.whole_account().conclusion().into(), "{gate:?}");
        let worst = gate.all().first().map_or(Level::Note, |(_, finding)| finding.level);
        assert_eq!(gate.level, worst, "{gate:?}");
        assert!(!has_problem || !gate.level.passes(), "{gate:?}");
    }
}

#[test]
fn no_entry_of_the_runs_is_dropped() {
    for kind in [Subject::Promise, Subject::Slo, Subject::Fault, Subject::Action, Subject::Test] {
        for (outcome, level) in
            [(Outcome::NotTested, Level::Unknown), (Outcome::Broken, Level::Failure)]
        {
            let entry = Entry { reason: Some("why".into()), ..Entry::new(kind, "one", outcome) };
            let group = Observed { account: [entry].into_iter().collect(), ..bad(&[3]) };
            let gate = gate(&allowing(), Some(&baseline(&[bad(&[3])])), &[group]);
            assert_eq!((gate.level, gate.cases[0].findings[0].text.as_str()), (level, "why"));
        }
    }
}

#[test]
fn the_account_shows_what_the_policy_allows_and_each_metric_of_the_baseline() {
    let broken = Entry::new(Subject::Promise, "linearizable", Outcome::Broken);
    let group = Observed { account: [broken.clone()].into_iter().collect(), ..bad(&[3]) };
    let gate = gate(&allowing(), Some(&baseline(&[bad(&[3])])), &[group]);
    let held = |name| Entry::new(Subject::Metric, name, Outcome::Held);
    let expected = [broken.accepted(Some(Waiver::Policy)), held("latency-p99"), held("ok-share")];
    assert_eq!(gate.cases[0].account.entries, expected);
    assert_eq!(gate.level, Level::Warning);
}

fn with_excess(mut group: Observed) -> Observed {
    group.seen.insert("LIN (too many)".into(), seen(&[5]));
    group
}

#[test]
fn an_allowed_loss_does_not_hide_a_duplicate() {
    let before = baseline(&[bad(&[3])]);
    for finding in ["LIN", "LIN*"] {
        let mut policy = allowing();
        policy.allowed[0].finding = finding.into();
        let now = gate(&policy, Some(&before), &[with_excess(bad(&[3]))]);
        check(&now, Level::Failure, Class::New, "n1 read 4");
    }
}

#[test]
fn a_duplicate_that_was_allowed_under_its_earlier_name_stays_allowed() {
    let mut earlier = baseline(&[bad(&[3])]);
    earlier.groups[0].separates_too_many = false;
    let rewritten = baseline(&[with_excess(good())]);
    for (before, group) in [(&earlier, good()), (&earlier, bad(&[3])), (&rewritten, good())] {
        let group = with_excess(group);
        let count = group.seen.len();
        let now = gate(&allowing(), Some(before), &[group]);
        check(&now, Level::Warning, Class::Ongoing, "allowed until");
        assert_eq!(now.all().len(), count);
    }
}

#[test]
fn an_exit_that_was_allowed_under_another_error_stays_allowed_after_the_upgrade() {
    let name = |exit: &str| format!("EXIT '{exit}' after a restart");
    let exits = |exit: &str| Observed { seen: [(name(exit), seen(&[3]))].into(), ..bad(&[3]) };
    let former = "web exits with code 1, Error: lost the cache";
    let mut policy = allowing();
    policy.allowed[0].finding = name(former);
    let mut before = baseline(&[exits(former)]);
    let level = |before: &Baseline, exit| gate(&policy, Some(before), &[exits(exit)]).level;
    assert_eq!(level(&before, "web exits with code 1, TypeError"), Level::Warning);
    assert_eq!(level(&before, "db exits with code 1, TypeError"), Level::Failure);
    before.revision = 23;
    assert_eq!(level(&before, "web exits with code 1, TypeError"), Level::Failure);
}
