//! Names the load that a scenario asks for and its clients did not send, and withdraws the results that depend on it.

use wrack_history::account::{Entry, Subject};
use wrack_history::run::Slo;
use wrack_history::served::{Demand, Pacing};
use wrack_history::{Run, ScenarioKind};
use wrack_plain_text::text::{count, short_duration};
use wrack_plain_text::traffic::too_fast;
use wrack_scenario::Scenario;
use wrack_scenario::slo::selection::keys_of;

use crate::account::LOAD;
use crate::demand::load;

/// A run must send at least one in this many of the offered requests.
const ONE_IN: u64 = 2;
/// The same for clients that are meant to wait: with a closed pace, with a stated number of sessions, or of real programs.
const WAITING_ONE_IN: u64 = 10;
/// Below this number of offered requests, chance can explain a shortfall.
const OFFERED_MIN: u64 = 50;

/// Compares the load of a complete run with the load of its scenario.
pub(crate) fn judge(scenario: &Scenario, run: &mut Run) {
    // A search and a regression use the rate as an upper limit. An operator can lower it.
    let has_fixed_rate = scenario.kind == ScenarioKind::File
        && !scenario.is_drawn
        && scenario.operations.is_none()
        && scenario.highest_set_rate().is_none()
        && scenario.system().is_none_or(|system| system.tests.is_none());
    if has_fixed_rate {
        judge_rate(scenario, run);
        judge_limit(scenario, run);
    }
}

/// Clients that wait for their answers send less than the rate.
fn judge_rate(scenario: &Scenario, run: &mut Run) {
    let Some(pacing @ (Pacing::TooFast | Pacing::Closed)) = Demand::pacing_of(run) else { return };
    let offered = offered(scenario, run.phases.quiet_end_ns);
    let sent = load(scenario, run).count() as u64;
    if offered < OFFERED_MIN || sent * ONE_IN >= offered {
        return;
    }
    let is_closed = pacing == Pacing::Closed;
    let reason =
        if is_closed { "clients with a closed `pace` wait for each answer" } else { too_fast(run) };
    let why = format!(
        "only {} of the {} requests that `rate` asks for were sent, because {reason}",
        count(sent),
        count(offered)
    );
    let may_wait = is_closed || scenario.sessions.is_some() || scenario.subject.is_some();
    let is_too_little = !may_wait || sent * WAITING_ONE_IN < offered;
    if is_too_little && !is_closed && !follows_maelstrom(scenario) {
        run.account.entries.push(Entry::not_tested(Subject::Run, LOAD, why));
        return;
    }
    if is_too_little {
        run.slos.iter_mut().for_each(|slo| withdraw_met(slo, &why));
    }
    run.left_out.push(format!("most of the load: {why}"));
}

/// For Maelstrom, the rate is an upper limit, so `wrack maelstrom` states how many operations are enough.
fn follows_maelstrom(scenario: &Scenario) -> bool {
    scenario.system().is_some_and(|system| system.programs.is_some())
        && !scenario.is_default("minimum.ok_operations")
}

/// The number of requests that are due in this time, without load surges.
fn offered(scenario: &Scenario, length_ns: u64) -> u64 {
    let rate = scenario.workload.rate_per_kilosecond;
    let load_ns = scenario.rate_curve().load_ns(length_ns);
    let offered = u128::from(load_ns) * u128::from(rate) / 1_000_000_000_000;
    scenario.workload.operations_max.unwrap_or(u64::MAX).min(offered.try_into().unwrap_or(u64::MAX))
}

/// A limit on operations can end the load before the faults whose cost the SLOs should show.
fn judge_limit(scenario: &Scenario, run: &mut Run) {
    let Some(limit) = scenario.workload.operations_max else { return };
    if (load(scenario, run).count() as u64) < limit {
        return;
    }
    let end_ns = load(scenario, run).map(|one| one.invoke.ns).max().unwrap_or(0);
    let why = format!(
        "`operations = {limit}` ended the load after {} of {}",
        short_duration(end_ns),
        short_duration(run.phases.quiet_end_ns)
    );
    let misses_fault =
        run.faults.iter().any(|fault| fault.injected_ns.is_some_and(|ns| ns > end_ns));
    if misses_fault {
        // The error budget comes after the SLOs of the scenario.
        let is_of_requests = |index: usize| {
            scenario.slos.get(index).is_none_or(|slo| keys_of(slo.metric).contains(&"function"))
        };
        for (_, slo) in run.slos.iter_mut().enumerate().filter(|(index, _)| is_of_requests(*index))
        {
            withdraw_met(slo, &format!("{why}, before a fault began"));
        }
    }
    if misses_fault || end_ns < run.phases.quiet_end_ns / 2 {
        run.left_out.push(format!("the rest of the load: {why}"));
    }
}

/// An SLO that is met under less load may be missed under the full load.
fn withdraw_met(slo: &mut Slo, why: &str) {
    if slo.met == Some(true) {
        (slo.met, slo.measured) = (None, None);
        slo.observed += &format!("; {why}");
    }
}
