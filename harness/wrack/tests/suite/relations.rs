//! Drawn outages of all reference designs, and relations between their runs that need no expected value.
//!
//! `WRACK_CASES=0..2000` chooses other cases, and `WRACK` another program. The files of a case that fails stay.

mod draw;

use std::ops::Range;
use std::path::Path;

use wrack::Catalogue;
use wrack::history::Verdict;
use wrack::history::duration::SECOND;
use wrack::history::gate::{Measured, Unit};
use wrack::history::run::Slo;

use self::draw::{Case, Harm};
use crate::program::{inside, run, write};

const CASES: Range<u64> = 0..12;

/// What the program says about a case.
struct Outcome {
    verdict: Verdict,
    /// Its anomalies and doubts.
    reasons: String,
    /// Availability is the first.
    slos: Vec<Slo>,
    /// The time in which as many operations are due as were not served.
    failed_ns: Option<u64>,
}

fn outcome(case: &Case, folder: &Path, name: &str) -> Result<Outcome, String> {
    let (path, out) = (write(folder, &format!("{name}.toml"), case.text()), inside(folder, "out"));
    let ran =
        run(&["run", &path, "--jobs", "1", "--keep", "none", "--format", "json", "--out", &out]);
    if ran.code > 2 || ran.out.is_empty() {
        return Err(format!("no result: {}", ran.err.lines().next().unwrap_or_default()));
    }
    let run = &ran.json()["runs"][0];
    let slos: Vec<Slo> = serde_json::from_value(run["slos"].clone()).unwrap_or_default();
    let failed = |one: Measured| (1_000_000 - one.number) * one.events / 1_000_000;
    Ok(Outcome {
        verdict: serde_json::from_value(run["verdict"].clone()).unwrap(),
        reasons: format!("{} {}", run["anomalies"][0], run["doubts"]),
        failed_ns: slos.first().and_then(|slo| Some(failed(slo.measured?) * case.interval_ns())),
        slos,
    })
}

/// The first relation that does not hold.
fn check(case: &Case, folder: &Path) -> Result<(), String> {
    let of = |case: &Case, name| match outcome(case, folder, name)? {
        Outcome { verdict: Verdict::Invalid, reasons, .. } => {
            Err(format!("accused: {name}: {reasons}"))
        }
        Outcome { failed_ns: None, reasons, .. } => Err(format!("no figure: {name}: {reasons}")),
        outcome => Ok(outcome),
    };
    let base = of(case, "base")?;
    let failed_ns = base.failed_ns.unwrap();
    if case.harm == Harm::OfTheSearch {
        return Ok(());
    }
    if case.is_total() && failed_ns + case.deadline_ns() + case.arrival_spread_ns() < case.outage_ns
    {
        return Err(format!("too cheap: {} of {} s", failed_ns / SECOND, case.outage_ns / SECOND));
    }
    for (other, name) in
        [(case.with_more_clients(), "clients"), (case.with_longer_quiet(), "quiet")]
    {
        let outcome = of(&other, name)?;
        if outcome.verdict != base.verdict {
            return Err(format!("other verdict: {name}: {} {}", base.reasons, outcome.reasons));
        }
        let other_ns = outcome.failed_ns.unwrap();
        if failed_ns.abs_diff(other_ns) > other.spread_ns() + failed_ns / 10 {
            return Err(format!(
                "other cost: {name}: {} and {} s",
                failed_ns / SECOND,
                other_ns / SECOND
            ));
        }
    }
    let longer = of(&case.with_longer_outage(), "longer")?;
    match base.slos.iter().zip(&longer.slos).find(|(base, longer)| is_better(longer, base, case)) {
        Some((base, longer)) => Err(format!(
            "better figure: {}: {}, then {}",
            base.name, base.observed, longer.observed
        )),
        None => Ok(()),
    }
}

/// Whether a figure is better than another by more than chance. One that is not judged makes no claim.
fn is_better(one: &Slo, other: &Slo, case: &Case) -> bool {
    let (Some(_), Some(one), Some(other)) = (one.met, one.measured, other.measured) else {
        return false;
    };
    let spread = case.spread_ns() / case.interval_ns();
    match one.unit {
        Unit::PerMillion => one.number > other.number + spread * 1_000_000 / one.events,
        Unit::Ns => one.number + case.spread_ns() < other.number * 9 / 10,
        _ => one.number + spread < other.number * 9 / 10,
    }
}

#[test]
fn figures_and_verdicts_follow_the_system_and_not_the_clients() {
    let cases = std::env::var("WRACK_CASES").map_or(CASES, |range| {
        let (from, to) = range.split_once("..").expect("a range such as 0..2000");
        from.parse().unwrap()..to.parse().unwrap()
    });
    let catalogue = Catalogue::builtin();
    let fails = |number: &u64| {
        let (case, folder) = (Case::draw(*number, &catalogue), tempfile::tempdir().unwrap());
        let Err(why) = check(&case, folder.path()) else { return false };
        println!(
            "case {number}, {}, {:?}, in {}: {why}",
            case.design(),
            case.harm,
            folder.keep().display()
        );
        true
    };
    let failed = cases.clone().filter(fails).count();
    assert!(failed == 0, "{failed} of {} cases fail", cases.count());
}
