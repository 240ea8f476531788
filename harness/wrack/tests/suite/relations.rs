//! Drawn outages of all reference designs, and relations between their runs that need no expected value.
//!
//! `WRACK_CASES=0..2000` chooses other cases, and `WRACK` another program. The files of a case that fails stay.

mod draw;

use std::path::Path;

use wrack_history::Verdict;
use wrack_history::duration::SECOND;
use wrack_history::gate::{Measured, Unit};
use wrack_history::run::Slo;
use wrack_runner::Catalogue;

use self::draw::{Case, Harm};
use crate::laws::check_law;
use crate::program::{inside, run, write};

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

/// The outcome of a run that has a figure and does not accuse its design.
fn sound(case: &Case, folder: &Path, name: &str) -> Result<Outcome, String> {
    match outcome(case, folder, name)? {
        Outcome { verdict: Verdict::Invalid, reasons, .. } => {
            Err(format!("accused: {name}: {reasons}"))
        }
        Outcome { failed_ns: None, reasons, .. } => Err(format!("no figure: {name}: {reasons}")),
        outcome => Ok(outcome),
    }
}

/// The first relation that does not hold.
fn check(case: &Case, folder: &Path) -> Result<(), String> {
    let base = sound(case, folder, "base")?;
    if case.harm == Harm::OfTheSearch {
        return Ok(());
    }
    let most_ns = base.failed_ns.unwrap() + case.deadline_ns() + case.arrival_spread_ns();
    if case.is_total() && most_ns < case.outage_ns {
        return Err(format!("too cheap: {}", base.slos[0].observed));
    }
    let relations: [(_, _, Relation); 3] = [
        (
            "clients",
            case.with_more_clients(),
            if case.depends_on_placement() { same_verdict } else { same_cost },
        ),
        ("quiet", case.with_longer_quiet(), same_cost),
        ("longer", case.with_longer_outage(), no_better),
    ];
    for (name, other, relation) in relations {
        if let Err(why) = relation(&base, &sound(&other, folder, name)?, &other) {
            if is_healthy(case, folder)? && is_healthy(&other, folder)? {
                return Err(format!("{name}: {why}"));
            }
            println!("not compared: {} fails or is unknown without a fault", case.design());
        }
    }
    Ok(())
}

/// Whether the design carries the load without any fault. Otherwise its failures grow with the length of the run.
fn is_healthy(case: &Case, folder: &Path) -> Result<bool, String> {
    let calm = sound(&case.without_outage(), folder, "calm")?;
    Ok(calm.verdict == Verdict::Valid && calm.slos[0].met == Some(true))
}

/// Compares the outcome of a case with that of a changed case.
type Relation = fn(&Outcome, &Outcome, &Case) -> Result<(), String>;

fn same_verdict(base: &Outcome, other: &Outcome, _: &Case) -> Result<(), String> {
    match base.verdict == other.verdict {
        true => Ok(()),
        false => Err(format!("other verdict: {} {}", base.reasons, other.reasons)),
    }
}

fn same_cost(base: &Outcome, other: &Outcome, case: &Case) -> Result<(), String> {
    let [base_ns, other_ns] = [base, other].map(|one| one.failed_ns.unwrap());
    match base_ns.abs_diff(other_ns) <= case.spread_ns() + base_ns / 10 {
        true => same_verdict(base, other, case),
        false => Err(format!("other cost: {} and {} s", base_ns / SECOND, other_ns / SECOND)),
    }
}

fn no_better(base: &Outcome, other: &Outcome, case: &Case) -> Result<(), String> {
    match base.slos.iter().zip(&other.slos).find(|(base, other)| is_better(other, base, case)) {
        Some((base, other)) => {
            Err(format!("better {}: {}, then {}", base.name, base.observed, other.observed))
        }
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
#[ignore = "slow"]
fn figures_and_verdicts_follow_the_system_and_not_the_clients() {
    let catalogue = Catalogue::builtin();
    check_law(0..12, |number, folder| {
        let case = Case::draw(number, &catalogue);
        check(&case, folder).map_err(|why| format!("{}, {:?}: {why}", case.design(), case.harm))
    });
}
