//! Recovery: the time from the end of a fault until the service is back, and stays back.
//!
//! ```text
//! fault      ████████│ heal
//! requests   x  x  x │ x  x  ok ok ok ok ok x  ok ok ok    recovered; one error is not a relapse
//! requests   x  x  x │ ok ok x  x  x  x  x  ok ok ok ok    recovered after the relapse
//! requests   x  x  x │ ok x  x  x  ok x  x  x  x  ok x     not recovered
//! ```
//! Only requests that are sent after the fault has ended can show that the service is back. They are compared with the requests
//! before the first fault: first all together, and then by function and by client, so that reads cannot hide failing
//! writes. The comparison ends when another fault begins or ends.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use super::service::{
    Fault, Grade, MEDIAN_SAMPLES_MIN, Request, Service, first_success_ns, sent_in,
};
use super::stretch::{Tally, bad_prefix, dispersion, good_rate, stretches};
use crate::Run;
use crate::duration::{SECOND, seconds, short};

/// A relapse exceeds the earlier share of bad requests by at least this much.
const MARGIN: f64 = 0.05;
/// Such margins, each with the time for which it must be exceeded. A busy service sheds a few requests now and then, so
/// a mild relapse must last longer than a severe one.
const RELAPSES: [(f64, u64); 3] =
    [(MARGIN, 3 * SECOND), (0.2, SECOND), (SEVERE_MARGIN, SECOND / 10)];
/// From this margin on, a relapse is an outage rather than a burst of shed requests.
const SEVERE_MARGIN: f64 = 0.5;
/// Errors that vary more than this come from a flapping service rather than from a full queue.
const DISPERSION_MAX: f64 = 6.0;
/// Errors come in bursts under load, so a relapse has this many times the errors of the worst earlier burst.
const BURST_FACTOR: usize = 3;
/// If requests were already being shed, a relapse lasts at least this many times their median latency.
const BURST_LATENCIES: u64 = 4;
/// Random arrivals make a service at its capacity shed at most this much more than before.
const SATURATION_MARGIN: f64 = 0.3;
/// After a relapse, the service must be seen to stay up for at least this long.
const HOLD_NS: u64 = SECOND;
/// Trouble that begins after the service has been up for this long is a new incident, and no relapse.
const RELAPSE_WITHIN_NS: u64 = 120 * SECOND;
/// So is trouble that begins after a shorter calm, if the load has grown by this factor since the fault.
const SURGE_FACTOR: f64 = 1.5;
const CALM_BEFORE_SURGE_NS: u64 = 10 * SECOND;
/// Latency has not returned if the share of slow requests stays this much higher than before.
const SLOW_MARGIN: f64 = 0.25;
/// The service has not recovered while the share of degraded requests stays this much higher than before.
const DEGRADED_MARGIN: f64 = 0.1;
/// A service that had no bad request before the fault has relapsed if it has this many afterwards, and this share.
const OBVIOUS_MIN: usize = 8;
const OBVIOUS_SHARE: f64 = 0.25;

/// The recovery from one fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// When the fault was healed.
    pub healed_ns: u64,
    /// For how long after that clients still failed or waited. It is a lower bound unless the service recovered.
    pub took_ns: u64,
    /// The time after which a new request proved that the service was back, if one did.
    pub proven_ns: Option<u64>,
    /// How it ended.
    pub ending: Ending,
    /// Whether the disturbance was an operator's action.
    pub follows_action: bool,
}

/// How a recovery ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The service was up when the fault ended, and stayed up.
    NotNeeded,
    /// The service came back, and stayed back.
    Recovered,
    /// Another fault began first.
    Interrupted,
    /// The load ended first.
    NotRecovered,
}

impl Recovery {
    /// Whether the run shows its end.
    pub fn is_over(&self) -> bool {
        matches!(self.ending, Ending::NotNeeded | Ending::Recovered)
    }

    /// Whether clients failed or waited when the fault ended, or afterwards.
    pub fn was_needed(&self) -> bool {
        self.ending != Ending::NotNeeded
    }
}

impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let took = short(self.took_ns);
        let cause = if self.follows_action { "action" } else { "fault" };
        let fault = format!("the {cause} ended at {}", seconds(self.healed_ns));
        match self.ending {
            Ending::NotNeeded => write!(f, "0 s: the service was up when {fault}"),
            Ending::Recovered => write!(f, "{took} after {fault}"),
            Ending::Interrupted => {
                write!(f, "at least {took} after {fault}; then the next fault or action began")
            }
            Ending::NotRecovered => {
                write!(
                    f,
                    "at least {took}: {fault}, and the service had not recovered by the end of the load"
                )
            }
        }
    }
}

/// The recovery that stands for a run.
pub fn longest_recovery(run: &Run) -> Option<Recovery> {
    Service::of_run(run, |_| true).longest_recovery()
}

/// The end of a time in which clients failed or waited.
#[derive(Clone, Copy)]
struct Trouble {
    until_ns: u64,
    /// When the next request succeeded; `None` if the service was not seen to stay up.
    proven_ns: Option<u64>,
}

impl<'a> Service<'a> {
    /// A recovery that never ended, or else the longest one.
    pub fn longest_recovery(&self) -> Option<Recovery> {
        let rank =
            |one: &Recovery| (one.ending == Ending::NotRecovered, one.took_ns, one.was_needed());
        self.recoveries().into_iter().rev().max_by_key(rank)
    }

    /// The recovery from each fault that ended during the load, in order of time. If an outage lasts through
    /// overlapping faults, only the last of them has a recovery.
    pub fn recoveries(&self) -> Vec<Recovery> {
        let mut healed =
            Vec::from_iter(self.faults.iter().filter(|one| one.healed_ns < self.end_ns));
        healed.sort_by_key(|fault| fault.healed_ns);
        let before = self.before_faults();
        let mut all = Vec::<Recovery>::new();
        for fault in healed.into_iter().rev() {
            let Some(mut recovery) = self.recovery(*fault, before) else { continue };
            if recovery.ending == Ending::Interrupted {
                let next = all.iter().rfind(|next| next.healed_ns > fault.healed_ns);
                recovery.proven_ns =
                    next.and_then(|next| Some(next.healed_ns + next.proven_ns? - fault.healed_ns));
            }
            all.push(recovery);
        }
        all.reverse();
        all
    }

    fn recovery(&self, fault: Fault, before: &[Request<'a>]) -> Option<Recovery> {
        let healed_ns = fault.healed_ns;
        let next_ns = self.next_fault_ns(healed_ns.max(fault.injected_ns + 1));
        let next_ns = next_ns.filter(|ns| *ns < self.end_ns);
        let until_ns = next_ns.unwrap_or(self.end_ns);
        let active = self.faults.iter().filter(|other| {
            other.injected_ns <= healed_ns
                && (healed_ns + 1..self.end_ns).contains(&other.healed_ns)
        });
        let active = Vec::from_iter(active.filter(|other| other.injected_ns < until_ns));
        let change_ns = active.iter().map(|other| other.healed_ns).fold(until_ns, u64::min);
        let mut trouble = self.trouble(fault, change_ns, before);
        // A request that succeeds only after another fault has ended proves nothing about this fault.
        let outlasts_others = |one: Trouble| one.proven_ns.is_none_or(|ns| ns >= change_ns);
        if !active.is_empty() && trouble.is_some_and(outlasts_others) {
            if !self.began_outage(fault, &active) {
                return None;
            }
            trouble = self.trouble(fault, until_ns, before);
        }
        if let Some(surge_ns) = trouble.and_then(|one| self.surge_ns(healed_ns..one.until_ns)) {
            let earlier = self.trouble(fault, surge_ns, before);
            let is_long_over = |one: Trouble| {
                one.proven_ns.is_some() && one.until_ns + CALM_BEFORE_SURGE_NS <= surge_ns
            };
            if earlier.is_none_or(is_long_over) {
                trouble = earlier;
            }
        }
        let Some(trouble) = trouble else {
            // Without any later request, nothing shows that the service was up.
            let next = sent_in(&self.requests, healed_ns..self.end_ns).first()?;
            let was_idle = sent_in(&self.requests, fault.injected_ns..healed_ns).is_empty();
            return Some(Recovery {
                healed_ns,
                took_ns: 0,
                proven_ns: Some(if was_idle { next.sent_ns - healed_ns } else { 0 }),
                ending: Ending::NotNeeded,
                follows_action: fault.is_action,
            });
        };
        let ending = match (trouble.proven_ns, next_ns) {
            (Some(_), _) => Ending::Recovered,
            (None, Some(_)) => Ending::Interrupted,
            (None, None) => Ending::NotRecovered,
        };
        Some(Recovery {
            healed_ns,
            took_ns: trouble.until_ns.saturating_sub(healed_ns),
            proven_ns: trouble.proven_ns.map(|ns| ns - healed_ns),
            ending,
            follows_action: fault.is_action,
        })
    }

    /// The first second of a period in which the service handled far more requests than it had before. Failed requests do not
    /// count, because clients that wait for each answer send more while they are refused.
    fn surge_ns(&self, period: Range<u64>) -> Option<u64> {
        let requests = sent_in(&self.requests, period.clone());
        let usual = good_rate(self.before_faults(), Grade::Stalled) * SECOND as f64;
        let mut sent = 0;
        for second in requests.chunk_by(|one, next| one.sent_ns / SECOND == next.sent_ns / SECOND) {
            let elapsed_ns = second[0].sent_ns - period.start;
            let expected = usual.max(sent as f64 * SECOND as f64 / elapsed_ns.max(1) as f64);
            let tally = Tally::of(second, Grade::Stalled);
            let handled = (tally.all - tally.bad) as f64;
            // Arrivals are random, so the surge must also exceed four standard deviations.
            let is_surge = handled > SURGE_FACTOR * expected + 4.0 * expected.sqrt();
            if is_surge && elapsed_ns >= CALM_BEFORE_SURGE_NS {
                return Some(second[0].sent_ns);
            }
            sent += second.len();
        }
        None
    }

    /// Whether the service coped with the other faults, and went down with this one.
    fn began_outage(&self, fault: Fault, others: &[&Fault]) -> bool {
        let earlier = sent_in(&self.requests, 0..fault.healed_ns);
        let length = bad_prefix(earlier.iter().rev(), Grade::Stalled, MARGIN);
        let Some(first) = earlier.get(earlier.len() - length) else { return false };
        others.iter().all(|other| {
            other.injected_ns < fault.injected_ns
                && first.sent_ns > other.injected_ns.midpoint(fault.injected_ns)
        })
    }

    /// The last trouble between the end of a fault and a later time; `None` if there was none.
    fn trouble(&self, fault: Fault, until_ns: u64, before: &[Request<'a>]) -> Option<Trouble> {
        let mut after = sent_in(&self.requests, fault.healed_ns..until_ns).to_vec();
        let mut watched_ns = until_ns;
        if self.next_fault_ns(until_ns) == Some(until_ns) {
            let first_hit = after.iter().find(|one| one.may_be_hit_at(until_ns));
            watched_ns = first_hit.map_or(until_ns, |one| one.sent_ns);
            after.retain(|one| !one.may_be_hit_at(until_ns));
        }
        let whole = Comparison {
            before,
            all_before: before,
            others: None,
            after: &after,
            until_ns,
            watched_ns,
        };
        let mut trouble = whole.trouble(self.waited_until_ns(fault), false);
        let groupings: [fn(&Request<'_>) -> u32; 2] = [|one| one.function, |one| one.client];
        for group_of in groupings {
            if trouble.is_some_and(|one| one.proven_ns.is_none()) {
                break;
            }
            let rest = sent_in(&after, trouble.map_or(0, |one| one.until_ns)..until_ns);
            if rest.iter().all(|one| one.grade == Grade::Prompt) {
                break;
            }
            let groups_before = grouped(before, group_of);
            let everyone = Tally::of(rest, Grade::Stalled);
            for (group, after) in grouped(rest, group_of) {
                let before = groups_before.get(&group).map_or(&[][..], Vec::as_slice);
                let tally = Tally::of(&after, Grade::Stalled);
                let others = Tally { bad: everyone.bad - tally.bad, all: everyone.all - tally.all };
                let others = (others.bad > 0).then_some(others);
                let own = Comparison { before, after: &after, others, ..whole }.trouble(None, true);
                let both = trouble.into_iter().chain(own);
                trouble = both.max_by_key(|one| (one.proven_ns.is_none(), one.until_ns));
            }
        }
        trouble
    }

    /// If the last requests before the end of a fault failed or waited: when the last of them ended.
    fn waited_until_ns(&self, fault: Fault) -> Option<u64> {
        let earlier = sent_in(&self.requests, 0..fault.healed_ns).iter().rev();
        // A request from the last moment of a pause is answered promptly, but only because the pause has ended.
        let earlier =
            earlier.filter(|one| one.grade != Grade::Prompt || one.ended_ns < fault.healed_ns);
        let bad = earlier.take_while(|one| one.grade != Grade::Prompt);
        let unserved =
            bad.filter(|one| one.grade == Grade::Failed || one.ended_ns >= fault.healed_ns);
        unserved.map(|one| one.ended_ns).max().filter(|ns| *ns >= fault.injected_ns)
    }
}

/// The median latency of the requests that were served without a stall.
fn median_latency_ns(requests: &[Request<'_>]) -> Option<u64> {
    let served = requests.iter().filter(|one| one.grade < Grade::Stalled);
    let mut latencies = Vec::from_iter(served.map(Request::took_ns));
    latencies.sort_unstable();
    latencies.get(latencies.len() / 2).copied()
}

fn grouped<'a>(
    requests: &[Request<'a>],
    group_of: fn(&Request<'_>) -> u32,
) -> BTreeMap<u32, Vec<Request<'a>>> {
    let mut groups = BTreeMap::<u32, Vec<_>>::new();
    for request in requests {
        groups.entry(group_of(request)).or_default().push(*request);
    }
    groups
}

/// Some requests after a fault, and the same kind of requests before the first fault.
#[derive(Clone, Copy)]
struct Comparison<'a> {
    before: &'a [Request<'a>],
    /// All requests before the first fault. A single client may have been lucky with its few.
    all_before: &'a [Request<'a>],
    after: &'a [Request<'a>],
    /// The requests of the other clients or functions after the fault, if some failed. When everyone sees a few errors,
    /// some client will be unlucky, so a relapse must stand out from these too.
    others: Option<Tally>,
    until_ns: u64,
    /// From then on, `after` lacks the requests that the next fault may have hit.
    watched_ns: u64,
}

impl<'a> Comparison<'a> {
    /// `waited_ns` is until when earlier requests waited. One of many groups can start with an error by chance, so it
    /// `needs_evidence`.
    fn trouble(&self, waited_ns: Option<u64>, needs_evidence: bool) -> Option<Trouble> {
        let outage = self.outage_length(needs_evidence);
        let relapse_end = self.relapse_end(outage);
        let degraded = self.degraded_length();
        let (bad, good) = self.after.split_at(relapse_end.unwrap_or(outage).max(degraded));
        let last_ns = bad.iter().map(|one| one.ended_ns).max().max(waited_ns)?;
        let success_ns = first_success_ns(good);
        // The wait for the next arrival does not count, and neither does a timeout that a later request has overtaken.
        let until_ns = last_ns.min(success_ns.unwrap_or(self.until_ns));
        let stays_up =
            self.stays_up(bad, relapse_end.is_some()) && self.stays_fast(&self.after[..degraded]);
        Some(Trouble { until_ns, proven_ns: success_ns.filter(|_| stays_up) })
    }

    /// The number of requests at the start of which most are bad.
    fn outage_length(&self, needs_evidence: bool) -> usize {
        if self.after.iter().all(|one| one.grade == Grade::Prompt) {
            return 0;
        }
        let length = |bad| {
            let tolerated = self.baseline(bad).bad_share().midpoint(1.0);
            let length = bad_prefix(self.after.iter(), bad, tolerated);
            if needs_evidence && !self.is_worse(&self.after[..length], bad) { 0 } else { length }
        };
        // A small rise in latency that never ends is the new normal, for example with a leader in another zone.
        let slow = length(Grade::Slow);
        let rest = &self.after[slow..];
        let stays_slow = rest.len() * 10 < self.after.len()
            || Tally::of(rest, Grade::Slow).bad_share()
                > self.baseline(Grade::Slow).bad_share() + SLOW_MARGIN;
        length(Grade::Stalled).max(if stays_slow { 0 } else { slow })
    }

    /// The number of requests at the start among which clearly more are degraded than before the fault, as with a cold cache.
    fn degraded_length(&self) -> usize {
        let has_degraded = self.after.iter().any(|one| one.grade == Grade::Degraded);
        if !has_degraded || self.all_before.len() < MEDIAN_SAMPLES_MIN {
            return 0;
        }
        // Errors have rules of their own.
        let is_served = |one: &&Request<'_>| one.grade != Grade::Failed;
        let served = |all: &[Request<'a>]| Vec::from_iter(all.iter().filter(is_served).copied());
        let (before, all_before) = (served(self.before), served(self.all_before));
        let baseline = Comparison { before: &before, all_before: &all_before, ..*self }
            .baseline(Grade::Degraded);
        let share = baseline.bad_share();
        let tolerated = (share + DEGRADED_MARGIN).min(share.midpoint(1.0));
        let after = served(self.after);
        let start = &after[..bad_prefix(after.iter(), Grade::Degraded, tolerated)];
        // The queue of a busy service grows and shrinks by chance, which slows requests in bursts.
        let burstiness = dispersion(start, Grade::Degraded);
        let is_worse = Tally::of(start, Grade::Degraded).is_worse_in_bursts(baseline, burstiness);
        let Some(last) = start.last().filter(|_| is_worse) else { return 0 };
        self.after.partition_point(|one| one.sent_ns <= last.sent_ns)
    }

    /// Whether the run went on for long enough after these degraded requests to show that they were the last.
    fn stays_fast(&self, degraded: &[Request<'_>]) -> bool {
        let [first, .., last] = degraded else { return true };
        self.watched_ns.saturating_sub(last.sent_ns) >= HOLD_NS.min(last.sent_ns - first.sent_ns)
    }

    /// The index after the last stretch in which more requests failed or stalled than background errors explain.
    fn relapse_end(&self, from: usize) -> Option<usize> {
        let rest = &self.after[from..];
        if rest.iter().all(|one| one.grade < Grade::Stalled) {
            return None;
        }
        let baseline = self.baseline(Grade::Stalled);
        let share = baseline.bad_share();
        let deviation = (share * (1.0 - share) / baseline.all.max(1) as f64).sqrt();
        // A service that was already shedding requests before the fault does so in bursts.
        let burstiness = if baseline.bad > 0 {
            dispersion(rest, Grade::Stalled).min(DISPERSION_MAX)
        } else {
            1.0
        };
        // A full queue can refuse most arrivals for about as long as its requests wait.
        let queue_ns = median_latency_ns(self.all_before).filter(|_| baseline.bad > 0).unwrap_or(0);
        let burst_ns = queue_ns.saturating_mul(BURST_LATENCIES).min(SECOND);
        // A short run has too few requests for the statistics, but this many cannot be background errors.
        let stalled = Tally::of(rest, Grade::Stalled);
        let is_obvious = baseline.bad == 0
            && self.others.is_none()
            && stalled.bad >= OBVIOUS_MIN
            && stalled.bad_share() > OBVIOUS_SHARE;
        let mut relapses = Vec::new();
        for (margin, least_ns) in RELAPSES {
            let least_ns = least_ns.max(burst_ns);
            let tolerated = (share + margin + 2.0 * deviation).min(share.midpoint(1.0));
            let bursts = stretches(self.before, Grade::Stalled, tolerated).into_iter();
            let burst = bursts.map(|one| Tally::of(&self.before[one], Grade::Stalled).bad).max();
            for stretch in stretches(rest, Grade::Stalled, tolerated) {
                let inside = &rest[stretch.clone()];
                let is_long = inside[inside.len() - 1].sent_ns - inside[0].sent_ns >= least_ns;
                // A few separate bursts can add up to the smallest margin.
                let is_raised =
                    |part: &[Request<'_>]| Tally::of(part, Grade::Stalled).bad_share() > share;
                let is_steady =
                    margin > MARGIN || inside.chunks(inside.len().div_ceil(4)).all(is_raised);
                let tally = Tally::of(inside, Grade::Stalled);
                let is_large = tally.bad > BURST_FACTOR * burst.unwrap_or(0);
                let burstiness = if margin < SEVERE_MARGIN { burstiness } else { 1.0 };
                if is_long
                    && is_steady
                    && is_large
                    && (is_obvious || tally.is_worse_in_bursts(baseline, burstiness))
                    && self.others.is_none_or(|others| tally.is_worse_than(others))
                    && !self.is_only_saturated(inside)
                {
                    relapses.push(stretch);
                }
            }
        }
        relapses.sort_by_key(|stretch| stretch.start);
        let mut end = 0;
        for stretch in relapses {
            let up_since_ns = rest[end.min(stretch.start)].sent_ns;
            if rest[stretch.start].sent_ns - up_since_ns > RELAPSE_WITHIN_NS {
                break;
            }
            end = end.max(stretch.end);
        }
        (end > 0).then_some(from + end)
    }

    /// Whether more arrivals explain the errors among these requests: the others waited in a longer queue, and the
    /// service completed as many per second as before. A short baseline can have a lighter load by chance.
    fn is_only_saturated(&self, requests: &[Request<'_>]) -> bool {
        let share = Tally::of(requests, Grade::Stalled).bad_share();
        let latencies = median_latency_ns(self.before).zip(median_latency_ns(requests));
        let has_longer_queue =
            latencies.is_some_and(|(then_ns, now_ns)| now_ns > then_ns + then_ns / 10);
        has_longer_queue
            && share < self.baseline(Grade::Stalled).bad_share() + SATURATION_MARGIN
            && good_rate(requests, Grade::Stalled)
                >= good_rate(self.before, Grade::Stalled) * (1.0 - MARGIN)
    }

    /// Whether the service stayed up after these requests for long enough to rule out flapping: twice as long as it
    /// ever did among them. The first time that it was up does not count, because a single relapse is not a pattern.
    fn stays_up(&self, requests: &[Request<'_>], has_relapsed: bool) -> bool {
        let is_bad = |one: &Request<'_>| one.grade >= Grade::Stalled;
        let Some(last) = requests.iter().rposition(is_bad) else { return true };
        let streaks = requests[..last].chunk_by(|one, next| is_bad(one) == is_bad(next));
        let up = streaks.filter(|streak| !is_bad(&streak[0])).skip(1);
        let longest_ns =
            up.map(|streak| streak[streak.len() - 1].sent_ns - streak[0].sent_ns).max();
        if !has_relapsed && longest_ns.is_none() {
            return true;
        }
        let last_ns = requests[last].sent_ns;
        let hold_ns =
            if has_relapsed { HOLD_NS } else { HOLD_NS.min(last_ns - requests[0].sent_ns) };
        self.watched_ns.saturating_sub(last_ns) >= hold_ns.max(2 * longest_ns.unwrap_or(0))
    }

    fn baseline(&self, bad: Grade) -> Tally {
        let own = Tally::of(self.before, bad);
        let all = Tally::of(self.all_before, bad);
        if own.bad_share() > all.bad_share() { own } else { all }
    }

    fn is_worse(&self, requests: &[Request<'_>], bad: Grade) -> bool {
        Tally::of(requests, bad).is_worse_than(self.baseline(bad))
    }
}
