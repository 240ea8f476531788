//! How much of an error budget the failed requests of a run have spent.

use wrack_history::Run;
use wrack_history::served::{availability, due};
use wrack_scenario::Alerting;

use crate::text;

/// The requests that count against an error budget, and the time over which they arrived.
#[derive(Clone, Copy)]
pub(crate) struct Traffic {
    pub failed: u64,
    pub requests: u64,
    pub length_ns: u64,
}

impl Traffic {
    pub fn of(run: &Run) -> Self {
        let (served, requests) = availability(due(run));
        let length_ns = counted_ns(run, run.phases.quiet_end_ns);
        Self { failed: requests - served, requests, length_ns }
    }

    /// The share of the failures that the objective allows for these requests, in millionths.
    pub(crate) fn share_of_run(self, budget: Alerting) -> u128 {
        budget.share_of_allowed_failures(self.failed, self.requests)
    }

    /// The share of the whole period's budget at the same request rate, as a percentage.
    pub(crate) fn percent_of_period(self, budget: Alerting) -> String {
        text::share_used(budget.share_spent(self.failed, self.requests, self.length_ns).into())
    }
}

/// For how long requests were counted, up to `end_ns`. Requests during start-up are not counted, so including that time
/// would understate the request rate, and with it the budget.
pub fn counted_ns(run: &Run, end_ns: u64) -> u64 {
    let from_ns = run.demand.as_ref().map_or(0, |demand| demand.from_ns);
    end_ns.min(run.phases.quiet_end_ns).saturating_sub(from_ns)
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;
    use wrack_history::served::{Demand, Pacing};

    use super::*;

    /// Four nines allow 259.2 s of downtime in 30 days, and 129.6 s are half of that.
    #[test]
    fn an_outage_costs_the_same_however_long_the_start_took() {
        for start_s in [0, 1, 100] {
            let from_ns = start_s * SECOND;
            let demand =
                Demand { pacing: Pacing::Open, clients: Vec::new(), from_ns, backlog: None };
            let mut run = Run { demand: Some(demand), ..Run::default() };
            run.phases.quiet_end_ns = 1_000 * SECOND;
            for (end_s, load_end_s) in [(500, 500), (1_000, 1_000), (1_200, 1_000)] {
                let traffic = Traffic {
                    failed: 1_296,
                    requests: 10 * (load_end_s - start_s),
                    length_ns: counted_ns(&run, end_s * SECOND),
                };
                assert_eq!(traffic.percent_of_period(Alerting::new(999_900)), "50%");
            }
        }
    }

    #[test]
    fn one_failure_can_spend_the_budget_of_a_run_and_almost_none_of_a_month() {
        let traffic = Traffic { failed: 1, requests: 1_000, length_ns: 10 * SECOND };
        assert_eq!(traffic.share_of_run(Alerting::new(999_000)), 1_000_000);
        assert_eq!(traffic.percent_of_period(Alerting::new(999_000)), "less than 0.01%");
    }
}
