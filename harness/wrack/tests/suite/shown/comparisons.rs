//! The answer that a comparison leads with, and the links of a gate's index.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use wrack_history::comparison::{ComparedKey, Comparison, GuaranteeCounts, Point};
use wrack_history::figure::{Attainment, MetricSummary};
use wrack_history::gameday::Standing;
use wrack_plain_text::cause::NOT_FOUND;
use wrack_sim::chance::Digest;

use crate::program::{BLIND, TWO_SERVICES, run_in, write};

/// A comparison of axes such as `design.lease=1s,2s`. Each configuration passes (`+`), misses its SLO (`-`),
/// violates a guarantee (`!`) or is unknown (`?`).
fn grid(axes: &[&str], results: &str) -> Comparison {
    let axes = Vec::from_iter(axes.iter().map(|text| axis(text)));
    let mut combinations = vec![Vec::new()];
    for axis in &axes {
        let extended = |start: Vec<String>| {
            axis.values.iter().map(move |value| [start.clone(), vec![value.clone()]].concat())
        };
        combinations = combinations.into_iter().flat_map(extended).collect();
    }
    let results = results.chars().filter(|result| *result != ' ');
    let points =
        combinations.into_iter().zip(results).map(|(values, result)| point(values, result));
    Comparison {
        title: String::new(),
        story: String::new(),
        axes,
        points: points.collect(),
        boundaries: Vec::new(),
        rankings: Vec::new(),
        seeds_needed: 1,
        notes: Vec::new(),
        standing: Standing::AsExpected,
    }
}

fn axis(text: &str) -> ComparedKey {
    let (key, list) = text.split_once('=').unwrap();
    let values = Vec::from_iter(list.split(',').map(String::from));
    let magnitudes = list.starts_with(char::is_numeric).then(|| (0..).take(values.len()).collect());
    ComparedKey { key: key.into(), values, magnitudes, subject: None }
}

fn point(values: Vec<String>, result: char) -> Point {
    let missed = u64::from(result == '-');
    let slo = Attainment {
        bound: String::new(),
        limit: None,
        met: 0,
        missed,
        unknown: 0,
        share: 0.0,
        over_seeds: None,
    };
    let counts = GuaranteeCounts { broken: u64::from(result == '!'), ..GuaranteeCounts::default() };
    Point {
        scenario: values.join(","),
        values,
        title: None,
        is_real: false,
        seeds: 1,
        meets_everything: (result != '?').then_some(result == '+'),
        doubts: Vec::new(),
        guarantees: BTreeMap::from([("LIN".into(), counts)]),
        metrics: vec![MetricSummary {
            name: "availability".into(),
            objective: Some(slo),
            distribution: None,
            worst_seed: 0.into(),
            command: None,
        }],
        caveats: Vec::new(),
        same_runs_as: None,
        command: None,
    }
}

fn answer(comparison: &Comparison) -> String {
    let text = wrack_reports::comparison_human(comparison).to_string();
    text.lines().next().unwrap().trim_start_matches("PASS ").into()
}

#[test]
fn the_answer_is_one_sentence() {
    let check =
        |axes: &[&str], results, expected: &str| assert_eq!(answer(&grid(axes, results)), expected);
    let lease = "design.lease=1s,2s,4s,8s";
    let designs = "alternative=raft,crdt";
    check(&[lease], "++++", "All 4 tested configurations meet every SLO.");
    check(&[lease], "----", "No tested configuration meets every SLO.");
    check(&[lease], "+++-", "Every SLO is met with a lease of 1s to 4s, but not with 8s.");
    check(
        &[designs, lease],
        "+--- +++-",
        "The highest tested lease that meets every SLO is 4s for crdt, and 1s for raft.",
    );
    check(
        &[lease],
        "+?+-",
        "Every SLO is met with a lease of 1s or 4s; 1 configuration is inconclusive.",
    );
    check(&[designs], "+!", "Only raft meets every SLO and guarantee.");
    check(&[designs, lease], "++++ ----", "Only raft meets every SLO, regardless of lease.");
    check(
        &["design.nodes=3,5", designs],
        "-- +-",
        "Only raft meets every SLO, and only with 5 nodes.",
    );
}

/// The configurations that a sentence names, as a reader understands it: a range includes the values between its
/// ends, and a clause that does not mention an axis holds for all of its values.
fn named_in(sentence: &str, comparison: &Comparison) -> BTreeSet<usize> {
    if sentence.starts_with("No") {
        return BTreeSet::new();
    }
    if let Some((passing, failing)) = sentence.split_once(", but not ") {
        let named = named_in(passing, comparison);
        assert!(named.is_disjoint(&named_in(failing, comparison)), "{sentence}");
        return named;
    }
    if sentence.starts_with("The ") {
        return within_thresholds(sentence, comparison);
    }
    let separators = [", and by ", ", by ", ", or with ", ", with "];
    let clauses = separators.iter().fold(sentence.to_owned(), |text, word| text.replace(word, "|"));
    let mut named = BTreeSet::new();
    for clause in clauses.split('|') {
        let words = Vec::from_iter(clause.split([' ', ',', '.', ';']));
        let allows = |(axis, value): (&ComparedKey, &String)| {
            let is_own = |word: &str| axis.values.iter().any(|value| value == word);
            let is_in_range = |range: &[&str]| {
                is_own(range[0])
                    && range[1] == "to"
                    && (range[0]..=range[2]).contains(&value.as_str())
            };
            !words.iter().any(|word| is_own(word))
                || words.contains(&value.as_str())
                || words.windows(3).any(is_in_range)
        };
        for (index, point) in comparison.points.iter().enumerate() {
            if comparison.axes.iter().zip(&point.values).all(allows) {
                named.insert(index);
            }
        }
    }
    named
}

/// Reads "The highest … is 4s for a1, and 1s for a2 and a3".
fn within_thresholds(sentence: &str, comparison: &Comparison) -> BTreeSet<usize> {
    let numeric = usize::from(comparison.axes[0].magnitudes.is_none());
    let is_within = |index: &usize| {
        let values = &comparison.points[*index].values;
        let (before, _) = sentence.split_once(&values[1 - numeric]).unwrap();
        let limit = before.rsplit(' ').find(|word| word.starts_with(char::is_numeric)).unwrap();
        let value = values[numeric].as_str();
        if sentence.contains("highest") { value <= limit } else { value >= limit }
    };
    (0..comparison.points.len()).filter(is_within).collect()
}

#[test]
fn the_answer_names_exactly_the_passing_configurations_of_any_grid() {
    let kinds = [
        "design.lease=1s,2s,3s,4s,5s",
        "design.nodes=101,102,103",
        "alternative=a1,a2,a3",
        "variant=v1,v2",
        "design.mode=m1,m2,m3,m4",
    ];
    let mut described = 0;
    for seed in 0..1_500_u64 {
        let pick = |draw: u64, count: usize| (Digest::of(&(seed, draw)) >> 16) as usize % count;
        let mut axes = vec![kinds[pick(100, 5)], kinds[pick(101, 5)]];
        axes.dedup();
        let mix = ["+-", "+++++++-", "+-------", "++-!?", "-?"][pick(102, 5)].as_bytes();
        let results = String::from_iter((0..20).map(|draw| char::from(mix[pick(draw, mix.len())])));
        let comparison = grid(&axes, &results);
        let results = &results[..comparison.points.len()];
        let sentence = answer(&comparison);
        let context = format!("{axes:?} {results}: {sentence}");
        let passing = BTreeSet::from_iter(results.match_indices('+').map(|(index, _)| index));
        let named = named_in(&sentence, &comparison);
        if sentence.contains("for example") {
            assert!(named.len() == 1 && named.is_subset(&passing), "{context}");
            assert!(sentence.contains(&format!(" {} of ", passing.len())), "{context}");
        } else {
            assert_eq!(named, passing, "{context}");
            described += usize::from(!passing.is_empty());
        }
        assert_eq!(sentence.contains("conclusive"), results.contains('?'), "{context}");
        assert!(!(results.contains('?') && sentence.to_lowercase().contains("only")), "{context}");
    }
    assert!(described > 500, "{described}");
}

#[test]
fn a_study_names_its_columns() {
    let folder = tempfile::tempdir().unwrap();
    let words = ["sweep", "studies/designs", "--set", "alternative=outbox,raft", "--seeds", "0..1"];
    let expected = "Only raft meets every SLO, and only when the partition is limited to node-to-node traffic.";
    let ran = run_in(&folder, &words);
    assert!(ran.exits(0).out.starts_with(&format!("PASS {expected}\n")), "{}", ran.out);
    ran.prints("design  partition scope");
    let page = fs::read_to_string(folder.path().join("wrack-sweep/report.html")).unwrap();
    let (unfolded, _) = page.split_once("<details class=\"panel fold").unwrap();
    assert!(unfolded.contains(expected) && !unfolded.contains("fault.0"));
}

#[test]
fn the_index_links_to_the_run_in_which_a_merged_sweep_missed_an_slo() {
    let folder = tempfile::tempdir().unwrap();
    let slo = "[[slo]]\nmetric = 'latency'\nquantile = 'p50'\nat_most = '1us'";
    write(&folder, "slow.toml", format!("{TWO_SERVICES}{slo}"));
    run_in(&folder, &["sweep", "slow.toml", "--seeds", "0..2"]).exits(1);
    assert!(!folder.path().join("wrack-sweep/slow/reference/1").exists());
    run_in(&folder, &["merge", "wrack-sweep", "--out", "merged"]).exits(1);
    run_in(&folder, &["gate", "merged"])
        .exits(1)
        .prints("FAIL slow: latency p50")
        .prints("(2 of 2 seeds)");
    let report = "slow/reference/0/report.html";
    let out = folder.path().join("wrack-gate");
    assert!(fs::read_to_string(out.join("index.html")).unwrap().contains(report));
    assert!(out.join(report).is_file());
}

#[test]
fn a_sample_report_does_not_claim_that_a_search_for_its_cause_failed() {
    let folder = tempfile::tempdir().unwrap();
    let fault = "[[fault]]\nkind = 'latency'\ndelay = '1ms'\ntarget = { some = 'all' }\nat = '0s'";
    write(&folder, "two.toml", format!("{TWO_SERVICES}{BLIND}{fault}"));
    run_in(&folder, &["gate", "two.toml", "--seeds", "0..1"]).exits(0);
    let page =
        fs::read_to_string(folder.path().join("wrack-gate/samples/two/blind_rmw.html")).unwrap();
    assert!(page.contains("not analysed") && !page.contains(NOT_FOUND));
}
