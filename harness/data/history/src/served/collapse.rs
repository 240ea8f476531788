//! Collapses: stretches in which the success rate falls below a third of what it was before the first fault.

use std::ops::Range;

use super::service::{Grade, Request, Service, sent_in};
use super::stretch::{Tally, bad_prefix, good_rate, stretches};
use crate::duration::SECOND;
use crate::{Operation, Outcome};

/// The part of its earlier success rate below which a service has collapsed.
const REMAINING: f64 = 1.0 / 3.0;
/// The success rate of a collapse if the earlier rate is unknown, or if a permanent fault may have lowered it.
const REMAINING_WITHOUT_BASELINE: f64 = 0.02;
/// The number of requests from which a success rate is known.
const SAMPLES_MIN: usize = 10;

/// A stretch in which few requests succeeded, or none.
pub struct Collapse<'a> {
    /// When its first request was sent.
    pub from_ns: u64,
    /// When its last request was sent.
    pub to_ns: u64,
    /// The number of its requests.
    pub requests: usize,
    /// Those that were not served.
    pub failed: Vec<&'a Operation>,
    /// Whether the service was seen to return within the period.
    pub is_over: bool,
}

impl<'a> Service<'a> {
    /// The collapses among the requests that were sent in a period.
    pub fn collapses(&self, period: Range<u64>) -> Vec<Collapse<'a>> {
        let mut requests = sent_in(&self.requests, period.clone());
        if self.next_fault_ns(period.end) == Some(period.end) {
            let unaffected =
                requests.iter().take_while(|one| !one.may_be_hit_at(period.end)).count();
            requests = &requests[..unaffected];
        }
        if requests.iter().all(|one| one.grade != Grade::Failed) {
            return Vec::new();
        }
        let before = sent_in(self.before_faults(), 0..period.start);
        let baseline = Tally::of(before, Grade::Failed);
        let is_whole = self.faults.iter().all(|fault| fault.healed_ns < self.end_ns);
        let has_baseline = is_whole && baseline.all >= SAMPLES_MIN;
        let remaining = if has_baseline { REMAINING } else { REMAINING_WITHOUT_BASELINE };
        let tolerated = 1.0 - remaining * (1.0 - baseline.bad_share());
        // A service that sheds a growing load still serves as many requests per second as before.
        let usual_rate = good_rate(before, Grade::Failed);
        let keeps_goodput = |inside: &[Request<'_>]| {
            has_baseline && good_rate(inside, Grade::Failed) > usual_rate * 2.0 * REMAINING
        };
        // The goodput of such a stretch is an average, and may hide a time in which it was lost.
        let worst_parts = |stretch: Range<usize>| {
            let inside = &requests[stretch.clone()];
            let goodput = good_rate(inside, Grade::Failed);
            if !has_baseline || goodput <= usual_rate * REMAINING {
                return vec![stretch];
            }
            let arrival_rate = goodput / (1.0 - Tally::of(inside, Grade::Failed).bad_share());
            if arrival_rate < 2.0 * usual_rate {
                return vec![stretch];
            }
            let tolerated = 1.0 - REMAINING * usual_rate / arrival_rate;
            let could_show_goodput = |part: &Range<usize>| {
                let lasted_ns = inside[part.end - 1].sent_ns - inside[part.start].sent_ns;
                lasted_ns as f64 * usual_rate >= SAMPLES_MIN as f64
            };
            let parts = stretches(inside, Grade::Failed, tolerated).into_iter();
            let parts = parts.filter(could_show_goodput);
            parts.map(|part| stretch.start + part.start..stretch.start + part.end).collect()
        };
        let mut collapses = Vec::new();
        for stretch in
            stretches(requests, Grade::Failed, tolerated).into_iter().flat_map(worst_parts)
        {
            let served_later =
                requests[stretch.end..].iter().filter(|one| one.grade != Grade::Failed);
            let inside = &requests[stretch];
            let is_significant = Tally::of(inside, Grade::Failed).is_worse_than(baseline);
            if !is_significant || keeps_goodput(inside) || is_refusal_by_rule(inside) {
                continue;
            }
            let failed = inside.iter().filter(|one| one.grade == Grade::Failed);
            let failed = Vec::from_iter(failed.map(|one| one.operation));
            let proof_min = if failed.len() == inside.len() { 1 } else { SAMPLES_MIN };
            collapses.push(Collapse {
                from_ns: inside[0].sent_ns,
                to_ns: inside[inside.len() - 1].sent_ns,
                requests: inside.len(),
                failed,
                is_over: served_later.take(proof_min).count() == proof_min,
            });
        }
        collapses
    }

    /// Since when most requests had been failing, if the service was already down for a second before the first fault.
    pub fn down_before_faults_ns(&self) -> Option<u64> {
        let injected_ns = self.faults.first()?.injected_ns;
        let sent = sent_in(&self.requests, 0..injected_ns);
        let ended =
            &sent[..sent.iter().take_while(|request| request.ended_ns <= injected_ns).count()];
        let length = bad_prefix(ended.iter().rev(), Grade::Failed, 1.0 - REMAINING);
        let since_ns = ended.get(ended.len() - length)?.sent_ns;
        let is_long = length >= SAMPLES_MIN && ended.last()?.sent_ns - since_ns >= SECOND;
        is_long.then_some(since_ns)
    }
}

/// Whether the service refuses one function and serves another in full, as a shop does when it has sold out.
fn is_refusal_by_rule(requests: &[Request<'_>]) -> bool {
    let Some(served) = requests.iter().find(|one| one.grade != Grade::Failed) else { return false };
    let mut failed = requests.iter().filter(|one| one.grade == Grade::Failed);
    failed.all(|one| one.operation.outcome == Outcome::Fail && one.function != served.function)
}
