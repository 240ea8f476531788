//! The cause of each broken variant, and whether the faults that a cause names are needed.

mod architectures;
mod built_in;
mod central;
mod findings;
mod handover;
mod outcomes;
mod pipeline;
mod register;
mod untagged;
mod wrong_nodes;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use wrack_explain::picture;
use wrack_explain::resolve;
use wrack_history::fault::ResolvedFault;
use wrack_history::picture::Necessity;
use wrack_history::{Run, SmolStr};
use wrack_plain_text::{cause, summary};
use wrack_runner::{Case, Catalogue, parallel, swarm};
use wrack_runs::search::shrink::{Budget, Goal, shrink};
use wrack_scenario::{Expectation, Scenario};

use crate::manual::{cell, matches_file, scenarios};
use crate::program::{read_json, run};

const HEAD: &str = "# Causes

The cause that Wrack gives for each broken variant, with the first seed of its scenario that shows the anomaly.
";

/// The scenario that demonstrates a broken variant.
fn demonstration<'a>(all: &'a [Scenario], design: &str, variant: &str) -> &'a Scenario {
    let expects = |one: &Expectation| one.variant == variant && one.anomaly.is_some();
    let shows = |scenario: &&Scenario| {
        scenario.design == design
            && scenario.swarm.is_none()
            && scenario.variants.iter().any(expects)
    };
    let scenario = all.iter().filter(shows).min_by_key(|one| one.name.starts_with("regressions"));
    scenario.unwrap_or_else(|| panic!("no scenario for {design}/{variant}"))
}

/// The first run that shows the expected anomaly.
fn first_shown<'a>(
    catalogue: &'a Catalogue,
    scenario: &'a Scenario,
    variant: &str,
) -> (Case<'a>, Run) {
    let variant = scenario.variants.iter().find(|one| one.variant == variant).unwrap();
    let case = Case { scenario, design: catalogue.of(scenario), variant };
    let run = scenario.seeds(0..100).map(|seed| case.run(seed)).find(Run::found);
    (case, run.expect("a seed shows it"))
}

/// The same run with its picture.
fn shown(catalogue: &Catalogue, scenario: &Scenario, variant: &str) -> Run {
    let (case, mut run) = first_shown(catalogue, scenario, variant);
    run.picture = picture::draw(case, &run);
    run
}

#[test]
#[ignore = "slow"]
fn tier_all_each_broken_variant_has_a_cause_on_the_page() {
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let all = scenarios(&names);
    let variants =
        names.designs.iter().flat_map(|info| info.variants.iter().map(|one| (info.name, one)));
    let broken: Vec<_> = variants.filter(|(_, variant)| variant.broken).collect();
    let rows = parallel::map(&broken, |(design, variant)| {
        let run = shown(&catalogue, demonstration(&all, design, variant.name), variant.name);
        for why in &run.picture.why {
            let marked = why.diagram.rows.iter().filter(|row| row.expected.is_some());
            assert_eq!(marked.count(), 1, "the diagram of {design} {}", variant.name);
            assert!(
                !["reference", "correct design", "{"]
                    .iter()
                    .any(|word| why.account.summary.contains(word)),
                "{design} {}: {}",
                variant.name,
                cause::in_lines(&why.account)
            );
        }
        let first = summary::first_anomaly(&run).unwrap();
        let mut account = cause::of(&run, first).expect("it has a cause").account.clone();
        // The first column has it.
        account.documented_bug = None;
        let told = cause::in_lines(&account);
        let told = Vec::from_iter(told.lines().map(|line| cell(line.trim()))).join("<br>");
        format!("| `{}`: {} | {told} |\n", variant.name, cell(variant.doc))
    });
    let (mut page, mut last) = (HEAD.to_owned(), "");
    for ((design, _), row) in broken.iter().zip(rows) {
        if std::mem::replace(&mut last, design) != *design {
            write!(page, "\n## {design}\n\n| variant | cause |\n|---|---|\n").unwrap();
        }
        page += &row;
    }
    matches_file("harness/wrack/tests/golden/causes.md", &page);
}

#[test]
#[ignore = "slow"]
fn tier_all_the_faults_that_a_cause_names_survive_shrinking() {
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
        let budget = Budget { runs_max: 60, is_over: &|| false, tell: &|_, _| () };
        let shrunk = shrink(scenario, catalogue.of(scenario), &names, &goal, &budget).unwrap();
        assert_eq!(named(&shrunk.run), named(&run), "{name}");
        assert!(shrunk.story().tell().contains("\nCause: "), "{name}");
    }
}

/// A scenario of the general search.
fn search(catalogue: &Catalogue, design: &str) -> Scenario {
    let names = catalogue.names();
    let text = wrack_scenario::search(names.design(design).unwrap(), &names).unwrap();
    wrack_scenario::read(&format!("search/{design}"), &text, &names).unwrap()
}

/// The run with only those occurrences of faults that `stays` accepts, by their results in `run`.
fn with_only(case: Case<'_>, run: &Run, stays: impl Fn(&ResolvedFault) -> bool) -> Run {
    let mut scenario = swarm::draw(case.scenario, case.design, run.seed).into_owned();
    let surges = scenario.faults.iter().filter(|one| one.fault.kind == "load-surge").cloned();
    scenario.faults = resolve::occurrences(&scenario).into_iter().chain(surges).collect();
    scenario.faults.retain(|one| {
        resolve::result_of(one, run).is_some_and(|one| one.injected_ns.is_some() && stays(one))
    });
    Case { scenario: &scenario, ..case }.run(run.seed)
}

/// Checks what the cause of the first anomaly says about faults, with runs of its own. Returns how many it names.
fn check_faults(case: Case<'_>, run: &Run) -> usize {
    let first = summary::first_anomaly(run).unwrap();
    let why = cause::of(run, first).expect("it has a cause");
    let text = cause::paragraph(&why.account);
    let said = format!("{}\n{text}", run.replay);
    let has_it = |other: &Run| other.anomalies().any(|one| one == first);
    let named = Vec::from_iter(why.faults.iter().map(|number| &run.faults[*number as usize - 1]));
    for fault in &named {
        assert!(
            text.contains(&wrack_plain_text::fault::in_time(fault)) || why.has_spared_nodes,
            "{said}"
        );
        if why.necessity == Necessity::NeededForViolation && !why.has_spared_nodes {
            let without = with_only(case, run, |other| other != *fault);
            assert!(without.anomalies().all(|one| one.code != first.code), "{said}");
        }
        let earlier = with_only(case, run, |other| other.injected_ns < fault.injected_ns);
        assert!(!has_it(&earlier), "the harm was done before {fault:?}: {said}");
        if why.necessity != Necessity::NoSingleFault {
            assert!(
                !has_it(&with_only(case, run, |other| other != *fault)),
                "it does not need {fault:?}: {said}"
            );
        }
    }
    if why.necessity == Necessity::ViolatedWithoutFaults {
        let calm = with_only(case, run, |_| false);
        assert!(calm.anomalies().any(|one| one.code == first.code), "{said}");
    }
    named.len()
}

/// Every twelfth broken variant, or each with `WRACK_ALL_CASES`.
#[test]
#[ignore = "slow"]
fn under_the_general_search_a_cause_names_only_faults_that_its_anomaly_needs() {
    let (each, seeds) =
        if std::env::var_os("WRACK_ALL_CASES").is_some() { (1, 40) } else { (12, 4) };
    let catalogue = Catalogue::builtin();
    let names = catalogue.names();
    let variants =
        names.designs.iter().flat_map(|info| info.variants.iter().map(|one| (info.name, one)));
    let broken = Vec::from_iter(variants.filter(|(_, variant)| variant.broken).step_by(each));
    let named = parallel::map(&broken, |(design, variant)| {
        let scenario = search(&catalogue, design);
        let variant = Expectation { variant: variant.name.into(), ..scenario.variants[0].clone() };
        let case = Case { scenario: &scenario, design: catalogue.of(&scenario), variant: &variant };
        let mut run =
            (0..seeds).map(|seed| case.run(seed)).find(|run| run.anomalies().next().is_some())?;
        run.picture = picture::draw(case, &run);
        Some(check_faults(case, &run))
    });
    let named = Vec::from_iter(named.into_iter().flatten());
    assert!(named.len() * 3 > broken.len() && named.iter().sum::<usize>() > 2, "{named:?}");
}

/// The cause that the program prints for a scenario.
fn printed(scenario: &str, flags: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let (path, out) = (folder.path().join("own.toml"), folder.path().join("out"));
    let head = "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n";
    std::fs::write(&path, format!("{head}{scenario}")).unwrap();
    let ran =
        run(&[&["run", path.to_str().unwrap(), "--out", out.to_str().unwrap()], flags].concat());
    cause_in(&ran.out)
}

/// The lines of the first cause in an output, without their indentation.
#[track_caller]
pub(crate) fn cause_in(out: &str) -> String {
    let (_, rest) = out.split_once("\n  cause: ").unwrap_or_else(|| panic!("no cause: {out}"));
    let details = rest.lines().skip(1).take_while(|line| line.starts_with("    "));
    Vec::from_iter(rest.lines().take(1).chain(details).map(str::trim)).join("\n")
}

#[test]
#[ignore = "slow"]
fn of_a_repeated_crash_the_cause_names_the_one_that_lost_the_write() {
    // The trail is down three times. The first entry that it lacks is of a write during the first time.
    let scenario = r#"
        design = { name = "audit" }
        workload = { name = "register", rate = "50/s" }
        phases = { faults = "4s", quiet = "1s" }
        fault = [
            { kind = "clock-step", target = "trail", offset = "1ms", at = "100ms", for = "100ms", min_effect = 0 },
            { kind = "crash", target = "trail", at = "1s", for = "300ms", every = "1s", times = 3 },
        ]
        variants.async_audit = { expect = "AUD" }
    "#;
    let cause = printed(scenario, &["--variant", "async_audit"]);
    assert!(
        cause.contains("This instance needs the crash of trail (1.000 s to 1.300 s)."),
        "{cause}"
    );
    assert_eq!(printed(scenario, &["--variant", "async_audit", "--keep", "none"]), cause);
}

#[test]
#[ignore = "slow"]
fn the_request_of_a_client_is_shown_as_its_operation() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    run(&["run", "raft/leader-isolated", "--variant", "stale_local_read", "--out", out]).exits(0);
    let picture = read_json(format!("{out}/raft/leader-isolated/stale_local_read/0/picture.json"));
    let messages = picture["space_time"]["messages"].as_array().unwrap();
    let requests = messages.iter().filter(|one| one["kind"] == "Request");
    let functions = requests.map(|one| one["text"].as_str().unwrap().split('(').next().unwrap());
    let expected = ["Request cas", "Request read", "Request write"];
    assert_eq!(BTreeSet::from_iter(functions), expected.into());
}
