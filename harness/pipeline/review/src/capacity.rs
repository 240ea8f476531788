//! Finds the highest load that an architecture serves well, by bisection with short runs.

use std::collections::BTreeMap;

use toml::Value;
use wrack_architecture::PartKind;
use wrack_history::SmolStr;
use wrack_history::duration::SECOND;
use wrack_reports::review::{Capacity, Failure, LoadLimit, RecoveryLimit, Requests, Resource};

use crate::experiment::{self, Timing};
use crate::keys::{Setting, table};
use crate::observation::{BAD_REQUESTS_MIN, Observation, SATURATED_PER_MILLION};
use crate::subject::section;
use crate::{Job, Reviewer, Stage, plan, rules};

/// The search goes up to this multiple of the file's load. Above the next rate, it stops at the smaller multiple.
const FACTOR_MAX: u64 = 20;
const COSTLY_RATE: u64 = 5_000_000;
const COSTLY_FACTOR_MAX: u64 = 3;
/// It ends when a good and a bad load differ by less than a tenth, or after this many runs.
const RUNS_MAX: u32 = 8;
/// A run has about this many requests, within the next bounds.
const REQUESTS: u64 = 3_000;
const LENGTH_NS_MIN: u64 = 3 * SECOND;
const LENGTH_NS_MAX: u64 = 30 * SECOND;
/// The share of bad requests that a good load may add, in millionths.
const BAD_MAX: u64 = 10_000;
/// The same for the requests of any one endpoint.
const ENDPOINT_BAD_MAX: u64 = 50_000;
/// Consumers keep up if 99% of the events take effect within this time.
const EVENT_LAG: &str = "1s";
/// A lag needs this long to reach that limit under a slight overload.
const LAG_LENGTH_NS_MIN: u64 = 8 * SECOND;
/// A part stalls for this time, and the system then has the next time to recover.
const STALL_NS: u64 = 2 * SECOND;
const RECOVERY_NS: u64 = 5 * STALL_NS;

/// How much of each part's workers and rate limit a run has used, in millionths.
type Usage = BTreeMap<Resource, u64>;

/// One search. Its failure is the condition under which the load must be served.
struct Search {
    failure: Failure,
    /// The highest good load so far, and what ran out at the lowest bad load.
    limit: LoadLimit,
    /// That bad load.
    bad_rate: Option<u64>,
    /// The next load to try; `None` at the end.
    next_rate: Option<u64>,
    highest_rate: u64,
    runs: u32,
}

/// An SLO that a good load meets.
struct Criterion {
    keys: Value,
    /// The queue whose lag it limits, unless it is from the file.
    queue: Option<SmolStr>,
}

impl Reviewer<'_> {
    /// `None` if the budget ran out.
    pub(crate) fn capacity(&mut self) -> Option<Capacity> {
        let own_rate = self.subject.rate_per_kilosecond();
        let highest = (FACTOR_MAX * own_rate).min(COSTLY_RATE).max(COSTLY_FACTOR_MAX * own_rate);
        let criteria = self.criteria()?;
        let usage = self.usage(&self.results[&Failure::None], self.timing);
        let first = next_guess(own_rate, &usage).min(highest);
        let mut all_up = [Search::new(Failure::None, first, highest)];
        let utilisation = self.search(&mut all_up, &criteria)?;
        let [Search { limit: all_up, .. }] = all_up;
        let highest = all_up.rate_per_kilosecond;
        let mut searches = Vec::new();
        if highest > 0 {
            let losses = self.losses(&utilisation).into_iter();
            searches.extend(losses.map(|loss| Search::new(loss, highest, highest)));
        }
        let stalled = all_up.bottleneck.as_ref().and_then(|resource| match resource {
            Resource::Workers { part }
            | Resource::Cpu { part }
            | Resource::RateLimit { part }
            | Resource::Pool { callee: part, .. } => Some(part.clone()),
            _ => None,
        });
        let stall = stalled.clone().filter(|_| highest > 0).map(|part| Failure::Hang { part });
        searches.extend(stall.map(|stall| Search::new(stall, rounded(highest * 3 / 4), highest)));
        self.search(&mut searches, &criteria)?;
        let recovery = searches.pop_if(|search| matches!(search.failure, Failure::Hang { .. }));
        let recovery = recovery.zip(stalled).map(|(search, part)| RecoveryLimit {
            part,
            stall_ns: STALL_NS,
            within_ns: RECOVERY_NS,
            limit: LoadLimit { bottleneck: None, ..search.limit },
        });
        let worst = searches.into_iter().min_by_key(|search| search.limit.rate_per_kilosecond);
        let degraded = worst.map(|search| match search.limit.is_reached {
            true => (search.failure, search.limit),
            false => (search.failure, all_up.clone()),
        });
        let slos = self.results[&Failure::None].slos.iter().map(|slo| slo.name.clone()).collect();
        Some(Capacity { slos, all_up, degraded, recovery })
    }

    /// The file's SLOs, and a limit on the lag of each queue that keeps it at the file's load.
    fn criteria(&mut self) -> Option<Vec<Criterion>> {
        let queues = self.subject.parts().filter(|part| matches!(part.kind, PartKind::Queue(_)));
        let lags = queues.map(|queue| {
            let name = queue.name.as_str();
            let keys = [("metric", "event-lag"), ("service", name), ("at_most", EVENT_LAG)];
            let keys = table(keys.map(|(key, value)| (key, value.into()))).into();
            Criterion { keys, queue: Some(queue.name.clone()) }
        });
        let mut lags = Vec::from_iter(lags);
        lags.retain(|lag| {
            self.subject.with(&[Setting::new("slo", vec![lag.keys.clone()])]).is_ok()
        });
        if !lags.is_empty() {
            let job = self.job_at(&Failure::None, self.subject.rate_per_kilosecond(), &lags);
            let seen = self.run(Stage::Capacity, vec![job]).pop()??;
            let mut slos = seen.slos.iter();
            lags.retain(|_| slos.next().is_some_and(|slo| slo.met != Some(false)));
        }
        let own =
            self.subject.slos.iter().map(|keys| Criterion { keys: keys.clone(), queue: None });
        Some(own.chain(lags).collect())
    }

    /// Each region, or else a replica of the service that would then be busiest.
    fn losses(&self, utilisation: &BTreeMap<SmolStr, u32>) -> Vec<Failure> {
        let regions = self.results.keys().filter(|one| matches!(one, Failure::RegionLost { .. }));
        let regions = Vec::from_iter(regions.cloned());
        if !regions.is_empty() {
            return regions;
        }
        let replicated =
            self.subject.parts().filter(|part| part.service().is_some() && most_replicas(part) > 1);
        let busiest = replicated.map(|part| {
            let count = most_replicas(part) as u64;
            (
                u64::from(utilisation.get(&part.name).copied().unwrap_or(0)) * count / (count - 1),
                &part.name,
            )
        });
        Vec::from_iter(busiest.max().map(|(_, part)| Failure::ReplicaLost { part: part.clone() }))
    }

    /// Runs the searches side by side, and returns the utilisation of each part in the last good run.
    fn search(
        &mut self,
        searches: &mut [Search],
        criteria: &[Criterion],
    ) -> Option<BTreeMap<SmolStr, u32>> {
        let mut utilisation = self.results[&Failure::None].utilisation.clone();
        loop {
            let mut open =
                Vec::from_iter(searches.iter_mut().filter(|search| search.next_rate.is_some()));
            if open.is_empty() {
                return Some(utilisation);
            }
            let jobs = open
                .iter()
                .filter_map(|one| Some(self.job_at(&one.failure, one.next_rate?, criteria)));
            let jobs = jobs.collect();
            for (search, seen) in open.iter_mut().zip(self.run(Stage::Capacity, jobs)) {
                let seen = seen?;
                if let Some(reason) = &seen.refusal {
                    self.refuse(&search.failure, format!("at a higher load, {reason}"));
                    return None;
                }
                let rate = search.next_rate.expect("it has just been tried");
                let usage = self.usage(&seen, timing(&search.failure, rate, criteria));
                let shortage = self.shortage(&search.failure, rate, &seen, &usage, criteria);
                if shortage.is_none() {
                    utilisation.clone_from(&seen.utilisation);
                }
                search.advance(&usage, shortage);
            }
        }
    }

    fn job_at(&self, failure: &Failure, rate: u64, criteria: &[Criterion]) -> Job {
        let subject = &self.subject;
        let is_stall = matches!(failure, Failure::Hang { .. });
        let timing = timing(failure, rate, criteria);
        // Promises are not judged here, but they would make the run wait for its backlog.
        let is_promise = |setting: &&Setting| setting.path.iter().any(|name| name == "promises");
        let mut settings =
            Vec::from_iter(subject.additions.iter().filter(|one| !is_promise(one)).cloned());
        settings.extend(experiment::settings(
            subject,
            if is_stall { failure } else { &Failure::None },
            timing,
        ));
        settings.push(experiment::rate(rate));
        if !is_stall && !criteria.is_empty() {
            settings.push(Setting::new(
                "slo",
                Vec::from_iter(criteria.iter().map(|one| one.keys.clone())),
            ));
        }
        for part in subject.parts().filter(|part| part.service().is_some()) {
            // An autoscaler would have added all replicas by then.
            let is_lost = *failure == Failure::ReplicaLost { part: part.name.clone() };
            let replicas = (most_replicas(part) - usize::from(is_lost)) as i64;
            if replicas != plan::replicas(part) as i64 {
                let keys = ["replicas", "min_replicas"].into_iter();
                settings.extend(keys.map(|key| Setting::at(&section(part), key, replicas)));
                settings.push(Setting::at(&section(part), "autoscale", false));
            }
        }
        if let Failure::RegionLost { region } = failure {
            let action = table([("kind", "shift-load".into()), ("from", region.as_str().into())]);
            settings.push(experiment::with_action(subject, action, 0));
        }
        self.job_with(subject, &settings, timing)
    }

    fn usage(&self, seen: &Observation, timing: Timing) -> Usage {
        let workers = seen
            .utilisation
            .iter()
            .map(|(part, share)| (Resource::Workers { part: part.clone() }, u64::from(*share)));
        let rate_limits = self.subject.parts().filter_map(|part| {
            let allowed = part.admission.rate_per_kilosecond?
                * most_replicas(part) as u64
                * (timing.failure_ns() / SECOND);
            Some((
                Resource::RateLimit { part: part.name.clone() },
                seen.attempts(&part.name) * 1_000 * 1_000_000 / allowed,
            ))
        });
        let cpu = seen
            .cpu
            .iter()
            .map(|(part, share)| (Resource::Cpu { part: part.clone() }, u64::from(*share)));
        workers.chain(cpu).chain(rate_limits).collect()
    }

    /// What was lacking in a run; `None` if the load was served well.
    fn shortage(
        &self,
        failure: &Failure,
        rate: u64,
        seen: &Observation,
        usage: &Usage,
        criteria: &[Criterion],
    ) -> Option<LoadLimit> {
        if matches!(failure, Failure::Hang { .. }) {
            let is_late = seen.endpoints.values().any(|served| served.outage_ns > RECOVERY_NS);
            return is_late.then(LoadLimit::default);
        }
        let healthy = &self.results[&Failure::None];
        let is_worse = |requests: Requests, usual: Requests, most: u64| {
            let usual = usual.failed_per_million().min(rules::LINGERING);
            requests.bad() >= BAD_REQUESTS_MIN && requests.bad_per_million() > 2 * usual + most
        };
        let has_bad_requests = is_worse(seen.requests(), healthy.requests(), BAD_MAX)
            || seen.endpoints.iter().any(|(name, served)| {
                is_worse(served.whole, healthy.served(name).whole, ENDPOINT_BAD_MAX)
            });
        let missed = criteria.iter().zip(&seen.slos).find(|(_, slo)| slo.met == Some(false));
        // A short run can get fewer requests than its rate by chance, which must not hide a saturated part.
        let during = timing(failure, rate, criteria).during();
        let expected = rate * (during.end - during.start) / 1_000 / SECOND;
        let arrived: u64 = seen.endpoints.values().map(|served| served.during.all).sum();
        let is_saturated = usage.values().any(|share| {
            share * expected.max(arrived) >= u64::from(SATURATED_PER_MILLION) * arrived.max(1)
        });
        if !has_bad_requests && missed.is_none() && !is_saturated {
            return None;
        }
        let exhausted = || seen.strained.iter().filter(|resource| resource.is_capacity());
        let queue = missed.and_then(|(criterion, _)| criterion.queue.clone());
        let busiest =
            usage.iter().max_by_key(|(_, share)| **share).filter(|(_, share)| **share >= 700_000);
        let bottleneck = rules::deepest_of(self.subject.routes.values(), exhausted())
            .or(exhausted().next().cloned())
            .or(queue.map(|queue| Resource::Consumers { queue }))
            .or(busiest.map(|(resource, _)| resource.clone()));
        Some(LoadLimit {
            bottleneck,
            missed_slo: missed.map(|(_, slo)| slo.name.clone()),
            ..LoadLimit::default()
        })
    }
}

impl Search {
    fn new(failure: Failure, first_rate: u64, highest_rate: u64) -> Self {
        let limit = LoadLimit::default();
        Self { failure, limit, bad_rate: None, next_rate: Some(first_rate), highest_rate, runs: 0 }
    }

    fn advance(&mut self, usage: &Usage, shortage: Option<LoadLimit>) {
        let rate = self.next_rate.take().expect("it has just been tried");
        self.runs += 1;
        match shortage {
            None => self.limit.rate_per_kilosecond = rate,
            Some(shortage) => {
                self.bad_rate = Some(rate);
                let rate_per_kilosecond = self.limit.rate_per_kilosecond;
                self.limit = LoadLimit { rate_per_kilosecond, is_reached: true, ..shortage };
            }
        }
        let good = self.limit.rate_per_kilosecond;
        let next = match self.bad_rate {
            None if matches!(self.failure, Failure::Hang { .. }) => self.highest_rate,
            None => next_guess(rate, usage).max(rounded(rate + rate / 8)).min(self.highest_rate),
            Some(bad) if 10 * bad <= 11 * good => return,
            Some(bad) if good == 0 => rounded(if self.runs == 1 { bad * 2 / 3 } else { bad / 3 }),
            Some(bad) => rounded((good * bad).isqrt()),
        };
        let is_new = next > good && self.bad_rate.is_none_or(|bad| next < bad);
        self.next_rate = (is_new && self.runs < RUNS_MAX).then_some(next);
    }
}

fn timing(failure: &Failure, rate: u64, criteria: &[Criterion]) -> Timing {
    if matches!(failure, Failure::Hang { .. }) {
        return Timing::quick(STALL_NS, RECOVERY_NS + SECOND);
    }
    let has_lags = criteria.iter().any(|criterion| criterion.queue.is_some());
    let least_ns = if has_lags { LAG_LENGTH_NS_MIN } else { LENGTH_NS_MIN };
    let length_ns = (REQUESTS * 1_000 * SECOND / rate).clamp(least_ns, LENGTH_NS_MAX);
    Timing::quick(length_ns.next_multiple_of(SECOND), SECOND / 2)
}

/// A little less than the load at which the busiest part of a run would be saturated.
fn next_guess(rate: u64, usage: &Usage) -> u64 {
    let busiest = usage.values().max().copied().unwrap_or(0);
    rounded(rate * 900_000 / busiest.max(1_000))
}

/// Keeps two significant digits.
fn rounded(rate: u64) -> u64 {
    let unit = 10_u64.pow(rate.max(10).ilog10() - 1);
    (rate / unit * unit).max(1)
}

/// The number of a part's nodes, without those that only a rollout uses.
fn most_replicas(part: &wrack_architecture::Part) -> usize {
    part.service().map_or(part.nodes.len(), |service| service.replicas.max)
}
