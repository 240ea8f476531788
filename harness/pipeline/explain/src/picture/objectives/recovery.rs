//! Ends the reruns of a long run when the system has recovered from its last fault.
//!
//! A crash at 10 s can break the SLO of a whole day. A rerun without that crash then only has to show the first half minute,
//! and the samples of the original run stand in for the rest. This works for SLOs that weigh all requests alike.

use wrack_history::Run;
use wrack_history::duration::SECOND;
use wrack_history::gate::Measured;
use wrack_history::run::Slo;
use wrack_history::served::{Demand, Pacing};
use wrack_metrics::Fold;
use wrack_runner::Case;
use wrack_scenario::{Objective, Scenario};

use super::{Sampled, sampled};

/// A system has recovered if it has met every SLO for this long.
const STEADY_NS: u64 = 2 * SECOND;

/// The end of the load in shortened reruns, and what the original run measured after it.
pub(super) struct Recovery {
    pub end_ns: u64,
    rest: Vec<Sampled>,
    ok_in_rest: u64,
}

impl Recovery {
    /// `None` unless the run meets all its SLOs again within its first half, and from then on.
    pub fn find(case: Case<'_>, run: &Run) -> Option<Self> {
        let scenario = case.scenario;
        let has_fixed_faults = scenario.faults.iter().all(|one| one.when.condition().is_none());
        // An error budget would be one more SLO.
        let has_plain_slos = run.slos.len() == scenario.slos.len()
            && scenario.slos.iter().all(weighs_requests_alike);
        if !has_fixed_faults || !has_plain_slos || scenario.operations.is_some() || !is_open(run) {
            return None;
        }
        let mut last_heal_ns = 0;
        for fault in &run.faults {
            last_heal_ns = last_heal_ns.max(fault.healed_ns?);
        }
        let mut rest = sampled(run, case, &[]);
        let waits = std::iter::successors(Some(STEADY_NS), |ns| ns.checked_mul(2));
        let ends = waits.map(|ns| (last_heal_ns + ns).next_multiple_of(SECOND));
        let end_ns = ends.take_while(|ns| *ns <= run.phases.quiet_end_ns / 2).find(|ns| {
            rest.iter().all(|one| is_met(one, ns - STEADY_NS, *ns) && is_met(one, *ns, u64::MAX))
        })?;
        for samples in rest.iter_mut().filter_map(|one| one.samples.as_mut()) {
            samples.values.retain(|(ns, _)| *ns >= end_ns);
        }
        let is_in_rest = |ns| (end_ns..run.phases.quiet_end_ns).contains(&ns);
        let ok =
            run.history.operations.iter().filter(|one| one.is_ok() && is_in_rest(one.invoke.ns));
        Some(Self { end_ns, rest, ok_in_rest: ok.count() as u64 })
    }

    /// The scenario with a load that ends at the recovery. Its final reads follow as usual.
    pub fn shorten(&self, scenario: &Scenario) -> Scenario {
        let mut short = scenario.clone();
        short.phases.faults_ns = scenario.phases.faults_ns.min(self.end_ns - STEADY_NS / 2);
        short.phases.quiet_ns = self.end_ns - short.phases.faults_ns;
        short
    }

    /// Gives a shortened rerun the SLOs and the number of successes of a whole run. `None` if it had not recovered by its end.
    pub fn extend(&self, case: Case<'_>, mut short: Run) -> Option<Run> {
        let first = sampled(&short, case, &[]);
        let is_steady = |one| is_met(one, self.end_ns - STEADY_NS, self.end_ns);
        if first.len() != self.rest.len() || !is_open(&short) || !first.iter().all(is_steady) {
            return None;
        }
        let whole = first.into_iter().zip(&self.rest).map(|(first, rest)| joined(first, rest));
        short.slos = whole.collect::<Option<_>>()?;
        short.counts.ok += self.ok_in_rest;
        Some(short)
    }
}

fn weighs_requests_alike(slo: &Objective) -> bool {
    matches!(slo.metric.as_str(), "availability" | "latency" | "service-time")
        && slo.slices.is_none()
        && slo.selection.place.is_none()
        && !slo.selection.is_timed()
}

/// With a closed pace, what happens early changes how many requests follow.
fn is_open(run: &Run) -> bool {
    Demand::pacing_of(run) == Some(Pacing::Open)
}

/// Whether the samples between two times meet their SLO.
fn is_met(objective: &Sampled, from_ns: u64, to_ns: u64) -> bool {
    let Some(samples) = &objective.samples else { return false };
    let before = |ns| samples.values.partition_point(|(at_ns, _)| *at_ns < ns);
    let value = samples.figure_of(&samples.values[before(from_ns)..before(to_ns)]);
    matches!(samples.fold, Fold::Mean | Fold::Quantile(_))
        && objective.slo.measured.is_some()
        && value.is_some_and(|value| objective.excess(value) <= 0)
}

/// The SLO over the samples of a shortened rerun, followed by the rest. An SLO that was in doubt stays so.
fn joined(first: Sampled, rest: &Sampled) -> Option<Slo> {
    first.slo.met?;
    let mut samples = first.samples?;
    samples.append(rest.samples.as_ref()?);
    let number = samples.figure_of(&samples.values)?;
    let measured = Measured { number, events: samples.values.len() as u64, ..first.slo.measured? };
    Some(Slo { met: Some(rest.excess(number) <= 0), measured: Some(measured), ..first.slo })
}
