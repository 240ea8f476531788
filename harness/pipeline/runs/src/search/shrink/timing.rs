//! Less time: shorter waits between events, and rounder times.

use wrack_explain::resolve;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::sort::OrderBy;
use wrack_history::{ScheduledFault, When};
use wrack_scenario::Scenario;

use super::Shrinker;

/// The lengths to which waits are shortened.
const WAITS_NS: &[u64] = &[
    MILLISECOND,
    10 * MILLISECOND,
    50 * MILLISECOND,
    100 * MILLISECOND,
    200 * MILLISECOND,
    500 * MILLISECOND,
    SECOND,
    2 * SECOND,
    5 * SECOND,
    10 * SECOND,
];

/// Waits shorter than this are not shortened.
const SHORT_NS: u64 = 100 * MILLISECOND;

/// The units to which times are rounded.
const UNITS_NS: &[u64] = &[SECOND, 100 * MILLISECOND, 10 * MILLISECOND, MILLISECOND];

impl Shrinker<'_> {
    /// Ends the run earlier, and shortens waits.
    pub(super) fn less_time(&mut self) {
        self.end_earlier();
        let shorter = |wait_ns: &u64| self.with_waits(*wait_ns);
        let candidates: Vec<Scenario> = WAITS_NS.iter().filter_map(shorter).collect();
        self.first(candidates);
        // The longest wait first, because every cut makes the following runs faster.
        let mut gaps = self.gaps();
        gaps.order_by(|gap| std::cmp::Reverse(gap.1 - gap.0));
        let mut place = 0;
        while place < gaps.len() && !self.is_over() {
            let gap = gaps[place];
            let length_ns = gap.1 - gap.0;
            let waits = WAITS_NS.iter().copied().chain([length_ns / 2]);
            let waits = waits.filter(|wait_ns| *wait_ns <= length_ns / 10 * 8);
            let mut cuts: Vec<u64> = waits.map(|wait_ns| length_ns - wait_ns).collect();
            cuts.order_by(|cut_ns| std::cmp::Reverse(*cut_ns));
            let candidates: Vec<Scenario> =
                cuts.iter().map(|cut_ns| self.moved(gap.1, *cut_ns)).collect();
            if let Some(winner) = self.first(candidates) {
                let cut_ns = cuts[winner];
                for other in &mut gaps {
                    if other.0 >= gap.1 {
                        (other.0, other.1) = (other.0 - cut_ns, other.1 - cut_ns);
                    }
                }
            }
            place += 1;
        }
        self.end_earlier();
    }

    /// Shortens the phases as far as possible.
    fn end_earlier(&mut self) {
        let last_ns = self.event_times().into_iter().max().unwrap_or(0);
        let started =
            self.best.faults.iter().filter_map(|fault| resolve::result_of(fault, &self.run));
        let started = started.filter_map(|fault| fault.injected_ns).max().unwrap_or(0);
        let now = self.best.phases;
        let mut candidates = Vec::new();
        for after_ns in [MILLISECOND, 100 * MILLISECOND, SECOND, 5 * SECOND] {
            for faults_ns in [started, last_ns] {
                let faults_ns = round_up(faults_ns + 1).min(now.faults_ns);
                let mut candidate = self.best.clone();
                candidate.phases.faults_ns = faults_ns;
                candidate.phases.quiet_ns = now.faults_ns + now.quiet_ns - faults_ns;
                self.end_at(&mut candidate, round_up(faults_ns.max(last_ns) + after_ns));
                let shorter = lasts_ns(&candidate) < lasts_ns(&self.best);
                let healed = candidate.phases.faults_ns < now.faults_ns;
                if shorter || (healed && lasts_ns(&candidate) == lasts_ns(&self.best)) {
                    candidates.push(candidate);
                }
            }
        }
        self.first(candidates);
    }

    /// `best` without waits longer than `wait_ns`; `None` if there are none.
    pub(super) fn with_waits(&self, wait_ns: u64) -> Option<Scenario> {
        let mut candidate = self.best.clone();
        let mut changed = false;
        // From the last to the first, so that earlier cuts do not change the times of later ones.
        for (from_ns, to_ns) in self.gaps().into_iter().rev() {
            if to_ns - from_ns > wait_ns {
                self.move_back(&mut candidate, to_ns, to_ns - from_ns - wait_ns);
                changed = true;
            }
        }
        changed.then_some(candidate)
    }

    /// `best` with everything from `from_ns` on moved earlier by `by_ns`.
    fn moved(&self, from_ns: u64, by_ns: u64) -> Scenario {
        let mut candidate = self.best.clone();
        self.move_back(&mut candidate, from_ns, by_ns);
        candidate
    }

    pub(super) fn move_back(&self, scenario: &mut Scenario, from_ns: u64, by_ns: u64) {
        for operation in scenario.operations.iter_mut().flatten() {
            if operation.at_ns >= from_ns {
                operation.at_ns -= by_ns;
            }
        }
        for fault in &mut scenario.faults {
            self.move_fault(fault, from_ns, by_ns);
        }
        let phases = &mut scenario.phases;
        match phases.faults_ns >= from_ns {
            true => phases.faults_ns -= by_ns,
            false => {
                phases.quiet_ns = phases.quiet_ns.saturating_sub(by_ns).max(self.quiet_min_ns())
            }
        }
    }

    /// Moves a fault. A fault with a trigger moves together with its fact; if the fact does not
    /// move, its delay is reduced.
    fn move_fault(&self, fault: &mut ScheduledFault, from_ns: u64, by_ns: u64) {
        let Some((start_ns, end_ns)) = self.window(fault) else { return };
        if start_ns < from_ns {
            if end_ns.is_some_and(|end_ns| end_ns >= from_ns) {
                fault.lasts_ns = fault.lasts_ns.map(|ns| ns.saturating_sub(by_ns).max(1));
            }
            return;
        }
        match &mut fault.when {
            When::At(ns) => *ns = ns.saturating_sub(by_ns),
            When::OnFact { delay_ns, .. } if start_ns.saturating_sub(*delay_ns) < from_ns => {
                *delay_ns = delay_ns.saturating_sub(by_ns);
            }
            When::OnFact { .. } | When::OnCondition { .. } => (),
        }
    }

    /// The start and end of a fault in the run of `best`; no end if the phase heals it.
    fn window(&self, fault: &ScheduledFault) -> Option<(u64, Option<u64>)> {
        let start_ns = resolve::result_of(fault, &self.run)?.injected_ns?;
        Some((start_ns, fault.lasts_ns.map(|ns| start_ns.saturating_add(ns))))
    }

    /// The times at which something happens in the run of `best`.
    fn event_times(&self) -> Vec<u64> {
        let operations = self.best.operations.iter().flatten().map(|one| one.at_ns);
        let faults = self.best.faults.iter().filter_map(|fault| self.window(fault));
        let faults = faults.flat_map(|(start_ns, end_ns)| [Some(start_ns), end_ns]).flatten();
        let mut all: Vec<u64> = operations.chain(faults).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The long waits between two events.
    fn gaps(&self) -> Vec<(u64, u64)> {
        let times = self.event_times();
        let from = [0].into_iter().chain(times.iter().copied());
        let gaps = from.zip(times.iter().copied());
        gaps.filter(|(from_ns, to_ns)| to_ns - from_ns > SHORT_NS).collect()
    }

    /// Tries rounded times: all at once, or else one by one.
    pub(super) fn round_times(&mut self) {
        let all = |unit_ns: &u64| {
            let mut candidate = self.best.clone();
            candidate
                .operations
                .iter_mut()
                .flatten()
                .for_each(|one| round(&mut one.at_ns, *unit_ns));
            candidate.faults.iter_mut().for_each(|fault| round_fault(fault, *unit_ns));
            candidate
        };
        let candidates: Vec<Scenario> = UNITS_NS.iter().map(all).collect();
        self.first(candidates);
        for place in 0..self.count() {
            for unit_ns in UNITS_NS {
                if self.edit_operations(|operations| round(&mut operations[place].at_ns, *unit_ns))
                {
                    break;
                }
            }
        }
        for place in 0..self.best.faults.len() {
            for unit_ns in UNITS_NS {
                let mut candidate = self.best.clone();
                round_fault(&mut candidate.faults[place], *unit_ns);
                if candidate.faults == self.best.faults || self.first([candidate]).is_some() {
                    break;
                }
            }
        }
        self.end_earlier();
    }
}

fn lasts_ns(scenario: &Scenario) -> u64 {
    scenario.phases.faults_ns + scenario.phases.quiet_ns
}

fn round(ns: &mut u64, unit_ns: u64) {
    *ns -= *ns % unit_ns;
}

fn round_fault(fault: &mut ScheduledFault, unit_ns: u64) {
    round(fault.when.offset_ns_mut(), unit_ns);
    fault.lasts_ns = fault.lasts_ns.map(|ns| ns.div_ceil(unit_ns.min(ns)) * unit_ns.min(ns));
}

/// Rounds up to a multiple of 10 ms.
fn round_up(ns: u64) -> u64 {
    ns.div_ceil(10 * MILLISECOND) * 10 * MILLISECOND
}
