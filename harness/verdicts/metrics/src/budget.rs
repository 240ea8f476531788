//! The share of a period's error budget that a run spent, assuming the run's average request rate for the whole period.

use wrack_history::Run;
use wrack_history::served::due;
use wrack_history::setting::percent;
use wrack_scenario::{Alerting, Objective};

use super::{Fold, Observed, Samples, Spans};

pub(super) const NO_TARGET: Observed = Observed::Nothing("there is no availability target");

/// The failed requests of a run, and what they cost.
pub(super) struct Spending {
    budget: Alerting,
    /// When each failed request was due.
    failed_ns: Vec<u64>,
    requests: u64,
    load_ns: u64,
}

impl Spending {
    /// Counts the failures in the SLO's time span. Errors: why the run has no such time.
    pub fn of(run: &Run, objective: &Objective, budget: Alerting) -> Result<Self, &'static str> {
        let load_ns = Spans::of(run, None)?.length_ns();
        let spans = Spans::of(run, objective.selection.span.as_ref())?;
        let counted = || due(run).filter(|one| one.is_counted);
        let failed = counted().filter(|one| !one.is_served).map(|one| one.at_ns);
        let failed_ns = failed.filter(|ns| spans.contain(*ns)).collect();
        Ok(Self { budget, failed_ns, requests: counted().count() as u64, load_ns })
    }

    /// The share of the budget, in millionths.
    pub fn per_million(&self) -> u64 {
        self.budget.share_spent(self.failed_ns.len() as u64, self.requests, self.load_ns)
    }

    pub fn samples(&self) -> Samples {
        let so_far = |(ns, failed): (&u64, u64)| {
            (*ns, self.budget.share_spent(failed, self.requests, self.load_ns))
        };
        Samples::new(Fold::Total, self.failed_ns.iter().zip(1..).map(so_far))
    }
}

pub(super) fn observe(run: &Run, objective: &Objective) -> Observed {
    let Some(budget) = objective.budget else { return NO_TARGET };
    let spending = match Spending::of(run, objective, budget) {
        Ok(spending) => spending,
        Err(why) => return Observed::Unselected(why),
    };
    let target = percent(budget.objective_per_million);
    let failed = spending.failed_ns.len();
    Observed::Ratio {
        per_million: spending.per_million(),
        beside: format!(
            "{failed} of {} requests were unsuccessful; availability target {target}",
            spending.requests
        ),
        events: Some(spending.requests),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;

    use super::Alerting;

    /// Three nines allow 604.8 s of downtime in a week.
    #[test]
    fn a_minute_of_downtime_spends_a_tenth_of_a_week_at_three_nines() {
        let week = Alerting { period_days: Some(7), ..Alerting::new(999_000) };
        assert_eq!(week.share_spent(6_048, 10_000, 100 * SECOND), 100_000);
    }
}
