//! Failover time: the longest time after a fault began in which clients sent requests and none succeeded.
//!
//! ```text
//! fault          │████████████████████████
//! writes   ok ok │ x  x  ━━━━━ok  ok        ok  x  ok
//!                └── failover ─┘    no request  └ one client's error
//! ```

use super::service::{Fault, Grade, Request, Service, first_success_ns, sent_in};
use super::stretch::Tally;
use crate::duration::SECOND;

/// A streak of bad requests is an outage if the other errors would produce it with less than this probability.
const CHANCE_MAX: f64 = 0.01;
/// It is also an outage if it lasts for this many mean intervals between requests, which a random gap does not.
const INTERVALS_MIN: u64 = 15;
/// The service has recovered if this many requests in a row succeed, over at least this time. A trickle does not do that.
const RECOVERY_REQUESTS_MIN: usize = 10;
const RECOVERY_NS_MIN: u64 = SECOND / 2;

/// The longest outage that followed the start of a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Failover {
    /// When the fault began.
    pub injected_ns: u64,
    /// For how long clients failed or waited; 0 if they did not.
    pub took_ns: u64,
    /// The time after which a request proved that the service was back; `None` if none did.
    pub proven_ns: Option<u64>,
    /// Whether the disturbance was an operator's action.
    pub follows_action: bool,
}

impl Failover {
    fn include(&mut self, took_ns: u64, proven_ns: Option<u64>) {
        self.took_ns = self.took_ns.max(took_ns);
        self.proven_ns = self.proven_ns.zip(proven_ns).map(|(one, other)| one.max(other));
    }
}

impl Service<'_> {
    /// The failover after each fault that a request followed, in order of time.
    pub fn failovers(&self) -> Vec<Failover> {
        self.faults.iter().filter_map(|fault| self.failover(*fault)).collect()
    }

    fn failover(&self, Fault { injected_ns, healed_ns, is_action }: Fault) -> Option<Failover> {
        // Harm can come late, when a lease expires or a node returns. It belongs to the most recent fault.
        let next_ns = self.next_fault_ns(healed_ns.max(injected_ns + 1)).unwrap_or(u64::MAX);
        let earlier = sent_in(&self.requests, 0..injected_ns);
        let is_hit = |one: &&Request<'_>| one.grade != Grade::Prompt && one.ended_ns > injected_ns;
        let later =
            &self.requests[earlier.len() - earlier.iter().rev().take_while(is_hit).count()..];
        let own = sent_in(later, 0..next_ns);
        let tally = Tally::of(own, Grade::Slow);
        let interval_ns = self.end_ns.saturating_sub(injected_ns).checked_div(later.len() as u64)?;
        // Until the first request, the service may have been down without anybody noticing.
        let unobserved_ns = later[0].sent_ns.saturating_sub(injected_ns);
        let mut failover = Failover {
            injected_ns,
            took_ns: 0,
            proven_ns: Some(unobserved_ns),
            follows_action: is_action,
        };
        let mut end = 0;
        for streak in later.chunk_by(|one, next| one.grade.min(next.grade) != Grade::Prompt) {
            let is_first = end == 0;
            end += streak.len();
            if streak[0].sent_ns >= next_ns {
                break;
            }
            if streak[0].grade == Grade::Prompt || !is_first && streak[0].may_be_hit_at(next_ns) {
                continue;
            }
            let gap = self.longest_gap(streak, &later[end..], injected_ns, next_ns);
            let others = Tally {
                bad: tally.bad.saturating_sub(streak.len()),
                all: tally.all.saturating_sub(streak.len()),
            };
            let chance = own.len() as f64 * libm::pow(others.bad_share(), streak.len() as f64);
            if is_first || chance < CHANCE_MAX || gap.took_ns > INTERVALS_MIN * interval_ns {
                failover.include(gap.took_ns, gap.proven_ns);
            } else {
                // Probably one client's trouble and a pause between arrivals, but the run cannot prove that.
                failover.include(0, Some(gap.took_ns));
            }
        }
        // A trickle of successes does not complete a failover.
        for collapse in self.collapses(injected_ns..next_ns) {
            let is_over = collapse.is_over || next_ns < self.end_ns;
            let took_ns = self.longest_without_recovery_ns(collapse.from_ns, collapse.to_ns);
            failover.include(took_ns, is_over.then_some(took_ns));
        }
        Some(failover)
    }

    /// The longest part of a collapse. A full recovery, as between two steps of a rolling restart, divides it.
    fn longest_without_recovery_ns(&self, from_ns: u64, to_ns: u64) -> u64 {
        let requests = sent_in(&self.requests, from_ns..to_ns.saturating_add(1));
        let is_served = |request: &Request<'_>| request.grade != Grade::Failed;
        let mut longest_ns = 0;
        let mut since_ns = None;
        for streak in requests.chunk_by(|one, next| is_served(one) == is_served(next)) {
            let first_ns = streak[0].sent_ns;
            let last_ns = streak[streak.len() - 1].sent_ns;
            if !is_served(&streak[0]) {
                longest_ns = longest_ns.max(last_ns - *since_ns.get_or_insert(first_ns));
            } else if streak.len() >= RECOVERY_REQUESTS_MIN && last_ns - first_ns >= RECOVERY_NS_MIN
            {
                since_ns = None;
            }
        }
        longest_ns
    }

    /// The longest time from a request in a streak of bad ones until it or a later one succeeded.
    fn longest_gap(
        &self,
        streak: &[Request<'_>],
        later: &[Request<'_>],
        injected_ns: u64,
        next_fault_ns: u64,
    ) -> Failover {
        let first_ns =
            sent_in(&self.requests, injected_ns..u64::MAX).first().map(|one| one.sent_ns);
        let mut longest = Failover { injected_ns, proven_ns: Some(0), ..Failover::default() };
        let mut success_ns = first_success_ns(later);
        let mut waited_ns = 0;
        for request in streak.iter().rev() {
            if request.grade != Grade::Failed {
                success_ns = Some(request.ended_ns.min(success_ns.unwrap_or(u64::MAX)));
            }
            waited_ns = waited_ns.max(request.ended_ns);
            if request.sent_ns >= next_fault_ns {
                continue;
            }
            let until_ns = waited_ns.min(success_ns.unwrap_or(self.end_ns));
            let mut from_ns = request.sent_ns.max(injected_ns);
            // The outage began with the fault, unless the first request came too late to show that.
            if Some(from_ns) == first_ns && from_ns < injected_ns.midpoint(until_ns) {
                from_ns = injected_ns;
            }
            longest.include(until_ns.saturating_sub(from_ns), success_ns.map(|ns| ns - from_ns));
        }
        longest
    }
}
