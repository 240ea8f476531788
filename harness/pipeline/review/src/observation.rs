//! What a review keeps of one run. The rules see nothing else, so they give the same result for a run from a journal.

mod pressure;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::call_graph::CallLog;
use wrack_history::duration::SECOND;
use wrack_history::served::{Due, due};
use wrack_history::service_map::ServiceMap;
use wrack_history::{Run, SmolStr, Verdict};
use wrack_reports::review::{Course, Requests, Resource};
use wrack_runner::architecture::{View, views};
use wrack_runner::judge::JudgedRecord;
use wrack_scenario::Scenario;

use crate::experiment::Timing;
pub(crate) use pressure::SATURATED_PER_MILLION;

/// Fewer bad requests than this can be chance.
pub(crate) const BAD_REQUESTS_MIN: u64 = 3;
/// An outage lasts for as long as the share of bad requests is this much above the usual share, in millionths.
const OUTAGE_PER_MILLION: u64 = 250_000;
/// A pool, a limit or a breaker is exhausted if it holds up this share of its calls.
const EXHAUSTED_PERCENT: u64 = 5;

/// How each endpoint behaves without faults.
pub type Yardsticks = BTreeMap<SmolStr, Yardstick>;

#[derive(Clone, Copy, Debug, Hash)]
pub struct Yardstick {
    /// A request that takes longer is bad.
    pub slow_ns: u64,
    /// The share of requests that fail anyway.
    pub failed_per_million: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Observation {
    /// Why the scenario did not run to its end. Everything else is then empty.
    pub(crate) refusal: Option<String>,
    pub(crate) endpoints: BTreeMap<SmolStr, Served>,
    pub(crate) calls: Vec<Calls>,
    pub(crate) course: Course,
    /// What had run out during the failure, and in the outage after it.
    pub(crate) exhausted: BTreeSet<Resource>,
    pub(crate) exhausted_after: BTreeSet<Resource>,
    /// What has held up at least a few calls during the failure.
    pub(crate) strained: BTreeSet<Resource>,
    /// The utilisation of each part's busiest node during the failure, in millionths.
    pub(crate) utilisation: BTreeMap<SmolStr, u32>,
    /// The same for the CPU limits of services.
    pub(crate) cpu: BTreeMap<SmolStr, u32>,
    /// The queues of the parts that were saturated in its last third.
    pub(crate) backlogs: BTreeMap<SmolStr, u64>,
    pub(crate) promises: Vec<JudgedPromise>,
    pub(crate) slos: Vec<JudgedSlo>,
    /// The anomaly that a job was to explain, and its cause.
    pub(crate) example: Option<String>,
    pub(crate) cause: Option<String>,
    pub(crate) guess: Option<String>,
    /// Only the run without faults has it.
    pub(crate) map: Option<Arc<ServiceMap>>,
}

/// The requests to one endpoint, in the times that [`Timing`] names.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Served {
    pub whole: Requests,
    pub during: Requests,
    pub late: Requests,
    pub p99_ns: u64,
    /// For how long after the failure its requests stayed bad, and whether they did until the load ended.
    pub outage_ns: u64,
    pub is_endless: bool,
}

/// The calls of one part to another that began during the whole failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Calls {
    pub caller: SmolStr,
    pub callee: SmolStr,
    pub count: u64,
    pub failed: u64,
    pub attempts: u64,
    /// The number of calls without the repetitions that earlier callers caused.
    pub distinct: u64,
    /// The sum and the maximum of their latencies.
    pub total_ns: u64,
    pub longest_ns: u64,
}

/// One promise about one table or part.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct JudgedPromise {
    pub code: SmolStr,
    /// The data that it is about, and then the data that it is compared with.
    pub data: Vec<SmolStr>,
    /// The endpoints that make it, and those of them whose requests broke it.
    pub endpoints: Vec<SmolStr>,
    pub culprits: BTreeSet<SmolStr>,
    pub has_verdict: bool,
    pub violations: u64,
    /// The headline of the first anomaly.
    pub example: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct JudgedSlo {
    pub name: String,
    pub met: Option<bool>,
    pub observed: String,
    pub objective: String,
}

impl Observation {
    pub(crate) fn refused(reason: String) -> Self {
        Self { refusal: Some(reason), ..Self::default() }
    }

    /// Without yardsticks, no request is slow.
    pub(crate) fn of(
        scenario: &Scenario,
        run: &Run,
        timing: Timing,
        yardsticks: &Yardsticks,
    ) -> Self {
        let mut requests = BTreeMap::<SmolStr, Vec<Due<'_>>>::new();
        for request in due(run).filter(|request| request.is_counted) {
            requests.entry(request.function.clone()).or_default().push(request);
        }
        let unmeasured = Yardstick { slow_ns: u64::MAX, failed_per_million: 0 };
        let mut seconds =
            vec![Requests::default(); run.phases.quiet_end_ns.div_ceil(SECOND) as usize];
        let endpoints = BTreeMap::from_iter(requests.into_iter().map(|(name, requests)| {
            let yardstick = yardsticks.get(&name).copied().unwrap_or(unmeasured);
            for request in &requests {
                if let Some(second) = seconds.get_mut((request.at_ns / SECOND) as usize) {
                    *second = [*second, yardstick.judge(request)].into_iter().sum();
                }
            }
            (name, Served::of(&requests, timing, yardstick))
        }));
        let graph = run.call_graph.as_ref().expect("a run of an architecture has one");
        let name = |part: usize| graph.parts[part].name.clone();
        let calls = |log: &CallLog| Calls::of([name(log.from), name(log.to)], log, timing.whole());
        let outage_ns = endpoints.values().map(|served| served.outage_ns).max().unwrap_or(0);
        let slo = |slo: &wrack_history::run::Slo| JudgedSlo {
            name: slo.name.clone(),
            met: slo.met,
            observed: slo.observed.clone(),
            objective: slo.objective.clone(),
        };
        Self {
            endpoints,
            calls: graph.calls.iter().map(calls).collect(),
            exhausted: pressure::exhausted(scenario, run, timing.during(), EXHAUSTED_PERCENT),
            strained: pressure::exhausted(scenario, run, timing.whole(), 0),
            exhausted_after: pressure::exhausted(
                scenario,
                run,
                timing.to_ns..timing.to_ns + outage_ns,
                EXHAUSTED_PERCENT,
            ),
            utilisation: pressure::utilisation(run, timing.during()),
            cpu: pressure::cpu(run, &timing.during()),
            backlogs: pressure::backlogs(run, timing.late()),
            slos: run.slos.iter().map(slo).collect(),
            course: Course {
                failure_ns: timing.whole(),
                bad_per_million: seconds
                    .iter()
                    .map(|second| (second.all > 0).then(|| second.bad_per_million() as u32))
                    .collect(),
            },
            map: run.service_map.clone().filter(|_| yardsticks.is_empty()),
            ..Self::default()
        }
    }

    pub(crate) fn served(&self, endpoint: &str) -> Served {
        self.endpoints.get(endpoint).copied().unwrap_or_default()
    }

    /// All requests during the whole failure.
    pub(crate) fn requests(&self) -> Requests {
        self.endpoints.values().map(|served| served.whole).sum()
    }

    pub(crate) fn calls_between(&self, caller: &str, callee: &str) -> Option<&Calls> {
        self.calls
            .iter()
            .find(|calls| calls.caller == caller && calls.callee == callee && calls.count > 0)
    }

    /// The calls to a part, without the repetitions that earlier callers caused.
    pub(crate) fn distinct_calls(&self, part: &str) -> u64 {
        self.calls_to(part).map(|calls| calls.distinct).sum()
    }

    pub(crate) fn attempts(&self, part: &str) -> u64 {
        self.calls_to(part).map(|calls| calls.attempts).sum()
    }

    /// The attempts that reached a part, for each hundred distinct calls.
    pub(crate) fn attempts_per_hundred(&self, part: &str) -> u64 {
        100 * self.attempts(part) / self.distinct_calls(part).max(1)
    }

    /// The caller whose attempts multiply its calls to a part the most.
    pub(crate) fn most_retrying(&self, part: &str) -> Option<&str> {
        let per_hundred = |calls: &&Calls| 100 * calls.attempts / calls.distinct.max(1);
        self.calls_to(part).max_by_key(per_hundred).map(|calls| calls.caller.as_str())
    }

    fn calls_to(&self, part: &str) -> impl Iterator<Item = &Calls> {
        self.calls.iter().filter(move |calls| calls.callee == part)
    }
}

impl Yardstick {
    fn judge(self, request: &Due<'_>) -> Requests {
        Requests {
            all: 1,
            failed: u64::from(!request.is_served),
            slow: u64::from(request.is_served && request.until_ns - request.at_ns > self.slow_ns),
        }
    }
}

impl Served {
    fn of(requests: &[Due<'_>], timing: Timing, yardstick: Yardstick) -> Self {
        let count = |request: &Due<'_>| yardstick.judge(request);
        let within =
            |time: Range<u64>| requests.iter().filter(move |one| time.contains(&one.at_ns));
        let served = within(timing.from_ns..u64::MAX).filter(|request| request.is_served);
        let latencies = wrack_history::served::Latencies::of(served.cloned());
        // The outage ends where the bad requests so far exceed the accepted share by most.
        let accepted = (yardstick.failed_per_million + OUTAGE_PER_MILLION) as i64;
        let mut so_far = Requests::default();
        let mut worst_excess = 0;
        let mut outage_ns = 0;
        let mut is_endless = false;
        for request in within(timing.to_ns..u64::MAX) {
            so_far = [so_far, count(request)].into_iter().sum();
            let excess = so_far.bad() as i64 * 1_000_000 - so_far.all as i64 * accepted;
            if excess > worst_excess && so_far.bad() >= BAD_REQUESTS_MIN {
                worst_excess = excess;
                outage_ns = request.at_ns - timing.to_ns;
            }
            let last_tenth_ns = timing.end_ns - (timing.end_ns - timing.to_ns) / 10;
            is_endless = outage_ns > 0
                && (timing.to_ns + outage_ns >= last_tenth_ns
                    || timing.to_ns + outage_ns == request.at_ns);
        }
        Self {
            whole: within(timing.whole()).map(count).sum(),
            during: within(timing.during()).map(count).sum(),
            late: within(timing.late()).map(count).sum(),
            p99_ns: latencies.map_or(0, |latencies| latencies.at(99)),
            outage_ns,
            is_endless,
        }
    }
}

impl Calls {
    fn of([caller, callee]: [SmolStr; 2], log: &CallLog, time: Range<u64>) -> Self {
        let samples = || log.samples.iter().filter(|sample| time.contains(&sample.start_ns));
        let latencies = || samples().map(|sample| sample.end_ns - sample.start_ns);
        Self {
            caller,
            callee,
            count: samples().count() as u64,
            failed: samples().filter(|sample| sample.error.is_some()).count() as u64,
            attempts: samples().map(|sample| u64::from(sample.attempts)).sum(),
            distinct: BTreeSet::from_iter(samples().map(|sample| sample.origin)).len() as u64,
            total_ns: latencies().sum(),
            longest_ns: latencies().max().unwrap_or(0),
        }
    }
}

/// The result of each promise. A run has only one judgement for all promises of a guarantee, so those that did not hold are
/// judged again one by one.
pub(crate) fn promises(scenario: &Scenario, judged: &JudgedRecord) -> Vec<JudgedPromise> {
    let architecture = scenario.architecture.as_ref().expect("it is reviewed");
    let record = &judged.record;
    let views = views(scenario);
    let judge = |view: &View<'_>| {
        let of_all = judged.judgements.iter().find(|one| one.code == view.code)?;
        let is_alone = views.iter().filter(|other| other.code == view.code).count() == 1;
        let broken_part =
            of_all.anomalies.first().and_then(|one| one.conflict.as_ref()?.part.as_ref());
        if view.is_invariant() && broken_part.is_some_and(|part| *part != view.subject().name) {
            return None;
        }
        let judgement = match is_alone || view.is_invariant() || of_all.verdict == Verdict::Valid {
            true => of_all,
            false => &view.judge(&record.observed(), record.is_settled),
        };
        let endpoints = Vec::from_iter(view.endpoints.iter().map(|one| one.name.clone()));
        let operations = judgement.anomalies.iter().flat_map(|anomaly| &anomaly.operations);
        let operations = BTreeSet::from_iter(operations);
        let involved =
            record.recording.history.operations.iter().filter(|one| operations.contains(&one.id));
        let mut culprits = BTreeSet::from_iter(involved.map(|one| one.function.clone()));
        culprits.retain(|name| endpoints.contains(name));
        if culprits.is_empty() {
            culprits.extend(endpoints.clone());
        }
        let is_broken = judgement.verdict == Verdict::Invalid;
        let data = [&view.data].into_iter().chain(view.related);
        Some(JudgedPromise {
            code: view.code.into(),
            data: data.map(|data| architecture.data_name(*data)).collect(),
            endpoints,
            culprits,
            has_verdict: judgement.verdict != Verdict::Unknown,
            violations: wrack_guarantees::extent::violations(judgement).max(is_broken.into()),
            example: judgement.anomalies.first().map(|anomaly| anomaly.headline()),
        })
    };
    views.iter().filter_map(judge).collect()
}
