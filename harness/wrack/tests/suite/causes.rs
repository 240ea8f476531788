//! The cause of each broken variant, and whether the faults that a cause names are needed.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use wrack::Catalogue;
use wrack_history::{Run, SmolStr};
use wrack_plain_text::{cause, summary};
use wrack_runner::shrink::{Budget, Goal, shrink};
use wrack_runner::{Case, parallel};
use wrack_scenario::Scenario;

use crate::manual::{cell, is_current, scenarios};

const HEAD: &str = "# Causes

What Wrack tells about each broken variant, with the first seed of its scenario that shows the anomaly. The sentences come from
general rules, which serve your designs too: [Read a report](read-a-report.md#the-cause).
";

/// The first run that shows the expected anomaly, with its picture.
fn shown(catalogue: &Catalogue, scenario: &Scenario, variant: &str) -> Run {
    let variant = scenario.variants.iter().find(|one| one.variant == variant).unwrap();
    let case = Case { scenario, design: catalogue.of(scenario), variant };
    let mut run = scenario
        .seeds(0..100)
        .map(|seed| case.run(seed))
        .find(Run::found)
        .expect("a seed shows it");
    run.picture = case.picture(&run);
    run
}

#[test]
fn each_broken_variant_has_a_cause_on_the_page() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let all = scenarios(&names);
    let variants =
        names.designs.iter().flat_map(|info| info.variants.iter().map(|one| (info.name, one)));
    let broken: Vec<_> = variants.filter(|(_, variant)| variant.broken).collect();
    let rows = parallel::map(&broken, |(design, variant)| {
        let shows = |scenario: &&Scenario| {
            let expects = scenario
                .variants
                .iter()
                .any(|one| one.variant == variant.name && one.anomaly.is_some());
            scenario.design == *design && scenario.swarm.is_none() && expects
        };
        let scenario =
            all.iter().filter(shows).min_by_key(|one| one.name.starts_with("regressions"));
        let run = shown(
            &catalogue,
            scenario.unwrap_or_else(|| panic!("no scenario for {}", variant.name)),
            variant.name,
        );
        for why in &run.picture.why {
            assert!(
                why.text.contains(". "),
                "{design} {}: only the faults are told: {}",
                variant.name,
                why.text
            );
        }
        let first = summary::first_anomaly(&run).unwrap();
        let told = &cause::of(&run, first).expect("it has a cause").text;
        format!("| `{}`: {} | {} |\n", variant.name, cell(variant.doc), cell(told))
    });
    let (mut page, mut last) = (HEAD.to_owned(), "");
    for ((design, _), row) in broken.iter().zip(rows) {
        if std::mem::replace(&mut last, design) != *design {
            write!(page, "\n## {design}\n\n| variant | cause |\n|---|---|\n").unwrap();
        }
        page += &row;
    }
    is_current("causes.md", &page);
}

#[test]
fn the_faults_that_a_cause_names_survive_shrinking() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let all = scenarios(&names);
    for (name, variant, kinds) in [
        ("outbox/relay-down", "dual_write", &["failpoint"][..]),
        ("sessions/server-lost", "sticky_only", &["partition"]),
        ("audit/trail-down", "early_rotation", &["retention-cut"]),
        ("optimistic-lock/conflicting-writers", "blind_rmw", &[]),
    ] {
        let scenario = all.iter().find(|one| one.name == name).unwrap();
        let run = shown(&catalogue, scenario, variant);
        let named = |run: &Run| -> BTreeSet<SmolStr> {
            let why = cause::of(run, summary::first_anomaly(run).unwrap()).unwrap();
            why.faults.iter().map(|number| run.faults[*number as usize - 1].kind.clone()).collect()
        };
        assert_eq!(Vec::from_iter(named(&run)), kinds, "{name}");
        let goal =
            Goal { variant: variant.into(), seed: run.seed, code: run.expected.as_str().into() };
        let budget = Budget { runs_max: 60, is_over: &|| false };
        let shrunk = shrink(scenario, catalogue.of(scenario), &names, &goal, &budget).unwrap();
        assert_eq!(named(&shrunk.run), named(&run), "{name}");
        assert!(shrunk.story().tell().contains("\nCause: "), "{name}");
    }
}
