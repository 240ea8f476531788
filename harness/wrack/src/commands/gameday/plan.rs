//! Runs the seeds of a check or step, and selects the one that the pages show.

use std::ops::Range;

use wrack_explain::picture::observation;
use wrack_history::Run;
use wrack_history::gameday::Standing;
use wrack_history::run::Slo;
use wrack_runner::{Case, Catalogue, Purpose};
use wrack_runs::gameday::shown;
use wrack_runs::group::Group;
use wrack_runs::pipeline::{self, Executed, PlannedGroup};
use wrack_runs::tally::RunRecord;
use wrack_scenario::{Plan, Signal};

use crate::commands::work::{self, Work};
use crate::exit::Failure;

pub struct PlanRuns {
    pub group: Group,
    /// All runs, reduced to what signals and stop conditions need.
    pub runs: Vec<Run>,
    /// The index of the example in `runs`.
    pub example: usize,
    /// The complete example, which the reports describe.
    pub example_run: Run,
}

/// Runs all seeds of a check or step. The example is the first run with the expected anomaly, otherwise the first that
/// is not as expected, otherwise the first with an expected miss, otherwise the first. Among equals, it is the one
/// that shows most signals.
///
/// Errors: a running system did not start.
pub fn run(
    work: &mut Work,
    designs: &Catalogue,
    plan: &Plan,
    signals: &[Signal],
) -> Result<PlanRuns, Failure> {
    let Plan { scenario, variant, seeds } = plan;
    let case = Case { scenario, design: designs.of(scenario), variant };
    let mut announced = scenario.objective_names();
    announced.retain(|name| {
        !variant.misses.contains(name) && signals.iter().any(|it| it.allows_miss(name))
    });
    let mut planned = PlannedGroup::of(case);
    // The tally does not see announced misses, so it cannot estimate their share.
    for target in planned.slo_terms.iter_mut().flat_map(|terms| &mut terms.targets) {
        target.share_per_million.take_if(|_| announced.contains(&target.name));
    }
    let mut tally = planned.tally();
    let mut tolerant = variant.clone();
    tolerant.misses.extend(announced.iter().cloned());
    let case = Case { variant: &tolerant, ..case };
    let (mut runs, mut best) = (Vec::new(), None::<((u8, usize), usize, Run)>);
    for executed in work.execute(&observing(case, seeds.clone())) {
        let Executed { record, mut run, .. } = executed?;
        let standing = tally.add(&without_misses(record, &mut run, &announced));
        let is_missed = |slo: &Slo| slo.met == Some(false) && variant.misses.contains(&slo.name);
        let rank = match (run.found(), standing) {
            (true, _) => 3,
            (false, Standing::AsExpected) => u8::from(run.slos.iter().any(is_missed)),
            (false, _) => 2,
        };
        let seen = signals.iter().filter_map(|it| shown(&it.sign, it.within_ns, &run));
        let rank = (rank, seen.count());
        let reduced = reduced(&run);
        if best.as_ref().is_none_or(|(before, ..)| rank > *before) {
            best = Some((rank, runs.len(), run));
        }
        runs.push(reduced);
    }
    let (_, example, mut example_run) = best.expect("a range of seeds is never empty");
    draw(case, &mut example_run);
    Ok(PlanRuns { group: tally.conclusion(), runs, example, example_run })
}

/// Adds its picture to a run. A game day evaluates alerts even if the scenario has none.
pub fn draw(case: Case<'_>, run: &mut Run) {
    work::draw(case, run);
    if run.picture.budget.is_none() {
        run.picture.budget = observation::budget(case.scenario, run);
    }
}

/// A game day shows the SLOs and alerts of broken variants, too.
pub fn observing(case: Case<'_>, seeds: Range<u64>) -> pipeline::Plan {
    pipeline::Plan { purpose: Purpose::Observation, ..pipeline::Plan::new(case, seeds) }
}

/// The record without the misses that signals announce: the signals judge those. A signal can stand for several
/// objectives, so the run expects only those misses that it has.
fn without_misses(mut record: RunRecord, run: &mut Run, announced: &[String]) -> RunRecord {
    record.slos.retain(|slo| slo.met != Some(false) || !announced.contains(&slo.name));
    let is_judged = |name: &String| record.slos.iter().any(|slo| slo.name == *name);
    run.expected_misses.retain(|name| !(announced.contains(name) && is_judged(name)));
    RunRecord { missed: None, pooled: None, ..record }
}

/// The part of a run that signals and stop conditions need.
fn reduced(run: &Run) -> Run {
    let (judgements, slos) = (run.judgements.clone(), run.slos.clone());
    Run {
        judgements,
        slos,
        faults: run.faults.clone(),
        alerts: run.alerts.clone(),
        ..Run::default()
    }
}
