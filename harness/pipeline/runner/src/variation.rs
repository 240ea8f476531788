//! The variations of a regression: its faults at other times, with its operations or with a load of their functions.
//!
//! A variation must stay within what the design tolerates. So faults keep their targets and their order, grow only if the
//! file allows it, and clients of a load wait for each answer.

use std::borrow::Cow;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::setting::Delay;
use wrack_history::{FaultKind, ScheduledFault, Setting, When};
use wrack_nemesis::swarm::stream;
use wrack_scenario::regression::point_in_code;
use wrack_scenario::{Minimum, Pace, Scenario};
use wrack_sim::Stream;

use crate::swarm::limits;

/// The factors by which a variation stretches time.
const FACTORS: [u64; 4] = [1, 1, 2, 4];
/// Stretching takes no fault beyond this length, and no delay beyond the next.
const STRETCHED_NS_MAX: u64 = 4 * SECOND;
const STRETCHED_DELAY_NS_MAX: u64 = SECOND;
/// How far a variation moves faults against operations.
const SPREADS_NS: [u64; 4] =
    [4 * MILLISECOND, 16 * MILLISECOND, 16 * MILLISECOND, 64 * MILLISECOND];
/// The numbers of operations of a load, unless the regression has more.
const OPERATIONS: [u64; 3] = [50, 100, 200];
/// The least time for a load without faults, in which threads and messages must meet by chance.
const RACE_NS: u64 = SECOND;
/// Such a load has this many times the operations.
const RACE_FACTOR: u64 = 4;
/// A regression that has more keys has used them one after the other.
const KEYS_MAX: u32 = 12;
/// Shrinking cuts the quiet period to what its own run needs.
const QUIET_NS_MIN: u64 = 10 * SECOND;
/// The rate of a load that lasts through the quiet period, per 1,000 seconds.
const STEADY_RATE: u64 = 50_000;

/// The scenario as its `regression.variation` changes it. Odd numbers replace its operations by a load.
pub(crate) fn apply(scenario: &Scenario) -> Cow<'_, Scenario> {
    let Some(variation) = &scenario.regression.variation else {
        return Cow::Borrowed(scenario);
    };
    let mut varied = scenario.clone();
    varied.regression.variation = None;
    let in_code = varied.faults.iter_mut().filter(|entry| point_in_code(entry).is_some());
    for (entry, point) in in_code.zip(&variation.points) {
        entry.fault.settings.0.insert("point".into(), Setting::Choice(point.clone()));
    }
    let Some(operations) = &scenario.operations else { return Cow::Owned(varied) };
    let stream = &mut stream(variation.number.into(), "variation", 0);
    relax(&mut varied);
    vary_failpoints(&mut varied, stream);
    if scenario.regression.stretches && !is_outage(scenario) {
        stretch(&mut varied, *stream.pick(&FACTORS).expect("there are some"));
    }
    match variation.number % 2 == 1 && !operations.is_empty() {
        true => draw_load(&mut varied, stream),
        false => move_times(&mut varied, stream),
    }
    Cow::Owned(varied)
}

/// Removes the demands that only the exact run meets, and restores the end of a whole run.
fn relax(scenario: &mut Scenario) {
    scenario.faults.iter_mut().for_each(|entry| entry.min_effect = 0);
    scenario.minimum =
        Minimum { ok_operations: 0, reads: 0, overlapping_pairs: 0, open_in_fault: 0 };
    (scenario.slos, scenario.alert) = (Vec::new(), None);
    scenario.final_reads = true;
    scenario.phases.quiet_ns = scenario.phases.quiet_ns.max(QUIET_NS_MIN);
}

fn is_failpoint(entry: &ScheduledFault) -> bool {
    entry.fault.kind == FaultKind::Failpoint
}

/// After an edit, a program can pass a failpoint more often, or less.
fn vary_failpoints(scenario: &mut Scenario, stream: &mut Stream) {
    for entry in scenario.faults.iter_mut().filter(|entry| is_failpoint(entry)) {
        let settings = &mut entry.fault.settings;
        if let Some(nth) = settings.integer("nth").filter(|_| stream.chance(500_000)) {
            let nth = stream.between(1, 2 * nth as u64 + 1).min(u32::MAX.into());
            settings.0.insert("nth".into(), Setting::Integer(nth as i64));
        }
    }
}

fn is_outage(scenario: &Scenario) -> bool {
    let anomaly = scenario.regression.anomaly.as_ref();
    anomaly.is_some_and(|code| wrack_checkers::profile(code).is_liveness)
}

/// A kept fault can be just long enough, for example for a timeout. All times grow alike, so no further faults overlap.
/// Liveness regressions are not stretched.
fn stretch(scenario: &mut Scenario, factor: u64) {
    let timed = scenario.faults.iter().filter(|entry| !is_failpoint(entry));
    let Some(longest_ns) = timed.filter_map(|entry| entry.lasts_ns).max() else { return };
    let factor = factor.min(STRETCHED_NS_MAX / longest_ns.max(1));
    if factor < 2 {
        return;
    }
    let bounds = scenario.system().map(|system| system.search.clone()).unwrap_or_default();
    for entry in &mut scenario.faults {
        stretch_fault(entry, factor);
        limits::bound(entry, &bounds);
    }
    for operation in scenario.operations.iter_mut().flatten() {
        operation.at_ns += operation.at_ns.min(scenario.phases.faults_ns) * (factor - 1);
    }
    scenario.phases.faults_ns *= factor;
}

fn stretch_fault(entry: &mut ScheduledFault, factor: u64) {
    if let When::At(ns) = &mut entry.when {
        *ns *= factor;
    }
    entry.lasts_ns.iter_mut().chain(&mut entry.every_ns).for_each(|ns| *ns *= factor);
    if let Some(Setting::Delay(Delay::Uniform { min_ns, max_ns })) =
        entry.fault.settings.0.get_mut("delay")
    {
        for ns in [min_ns, max_ns] {
            *ns = (*ns * factor).min(STRETCHED_DELAY_NS_MAX).max(*ns);
        }
    }
}

/// Faults come later more often than earlier, because most edits add work.
fn move_times(scenario: &mut Scenario, stream: &mut Stream) {
    let spread_ns = *stream.pick(&SPREADS_NS).expect("there are some");
    let jitter_ns = if stream.chance(500_000) { spread_ns / 4 } else { 0 };
    let mut latest_ns = 0;
    for operation in scenario.operations.iter_mut().flatten() {
        latest_ns = latest_ns.max(operation.at_ns + spread_ns / 4 + stream.between(0, jitter_ns));
        operation.at_ns = latest_ns;
    }
    scenario.phases.quiet_ns += spread_ns;
    delay_faults(scenario, stream.between(0, spread_ns));
}

fn delay_faults(scenario: &mut Scenario, delay_ns: u64) {
    for entry in &mut scenario.faults {
        if let When::At(ns) = &mut entry.when {
            *ns += delay_ns;
        }
    }
    scenario.phases.faults_ns += delay_ns;
}

/// With many operations, some are at the right step when a fault comes, however long their steps take now.
fn draw_load(scenario: &mut Scenario, stream: &mut Stream) {
    let kept = scenario.operations.take().unwrap_or_default();
    let mut count = *stream.pick(&OPERATIONS).expect("there are some");
    let delay_ns = stream.between(0, 200 * MILLISECOND);
    delay_faults(scenario, delay_ns);
    if scenario.faults.is_empty() {
        scenario.phases.faults_ns = scenario.phases.faults_ns.max(RACE_NS);
        count *= RACE_FACTOR;
    }
    let last_ns = kept.last().map_or(0, |last| last.at_ns + delay_ns);
    let count = count.max(kept.len() as u64);
    let rate = count * 1_000 * SECOND / scenario.phases.faults_ns.max(last_ns).max(MILLISECOND);
    let is_outage = is_outage(scenario);
    let workload = &mut scenario.workload;
    (workload.rate_per_kilosecond, workload.operations_max) = match is_outage {
        true if scenario.follows_recovery => (rate.max(STEADY_RATE), None),
        true => (STEADY_RATE, None),
        false => (rate.max(1), Some(count + count / 2)),
    };
    workload.keys = workload.keys.min(KEYS_MAX);
    (workload.pace, scenario.sessions) = (Pace::Closed, Some(1));
}
