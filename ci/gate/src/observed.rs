//! The results of a group over all its seeds, which are the input of the decision.

use std::collections::{BTreeMap, BTreeSet};

use hdrhistogram::Histogram;
use wrack_history::alert::Alert;
use wrack_history::catalogue::{MetricInfo, ParameterKind};
use wrack_history::gameday::Standing;
use wrack_history::gate::{Level, Measured, Unit};
use wrack_history::served::{Demand, Pacing, availability, due};
use wrack_history::{Anomaly, Catalogue, Judgement, Outcome, Run, Verdict};
use wrack_scenario::{Expectation, Objective, Scenario};

use crate::meaning::Meaning;
use crate::problem::Problem;

/// Metrics of all groups that are expected to be valid beside the declared objectives.
pub const METRICS: &[&MetricInfo] = &[
    &count("attempts", "Attempts of clients per 1,000 operations over all seeds, rounded up."),
    &share(
        "invoked-ok-share",
        "Share of the operations that clients invoked that ended ok, however late, over all seeds.",
    ),
    &time("latency-p50", "Median latency of operations from when they were due, over all seeds."),
    &time(
        "latency-p99",
        "99th percentile of the latency of operations from when they were due, over all seeds.",
    ),
    &count("messages", "Messages per 1,000 operations over all seeds, rounded up."),
    &share(
        "ok-share",
        "Share of the operations that were due that ended ok within their deadline, over all seeds.",
    ),
    &count(
        "pages",
        "Seeds in which an alert would have paged the on-call engineer, if the scenario has alerts.",
    ),
    &time(
        "service-time-p50",
        "Median time from invocation to completion of operations that ended ok, over all seeds.",
    ),
    &time(
        "service-time-p99",
        "99th percentile of the time from invocation to completion of operations that ended ok, over all seeds.",
    ),
];

const fn time(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { name, doc, higher_is_better: false, kind: ParameterKind::Duration }
}

const fn count(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { kind: ParameterKind::Integer { min: 0, max: i64::MAX }, ..time(name, doc) }
}

const fn share(name: &'static str, doc: &'static str) -> MetricInfo {
    MetricInfo { name, doc, higher_is_better: true, kind: ParameterKind::PerMillion }
}

/// An unexpected finding with its seeds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    /// The seeds that show it, in the order in which they ran.
    pub seeds: Vec<u64>,
    /// The explanation from the first of them.
    pub text: String,
    /// The command that replays the first of them.
    pub replay: Option<String>,
    /// For an anomaly: when it first became visible in the first of them.
    pub at_ns: Option<u64>,
}

impl Seen {
    /// Adds a seed. Returns whether it is the first one.
    fn note(&mut self, seed: u64, text: String, replay: &str) -> bool {
        let is_first = self.seeds.is_empty();
        if is_first {
            (self.text, self.replay) = (text, Some(replay.into()));
        }
        self.seeds.push(seed);
        is_first
    }
}

/// The results of a group: one scenario with one variant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observed {
    /// The scenario's name.
    pub scenario: String,
    /// A digest of the scenario file.
    pub scenario_hash: String,
    /// What the file means for runs and figures.
    pub meaning: Meaning,
    /// The path of the scenario file, as it was given.
    pub path: String,
    /// The line in the scenario file with the expected result of the variant.
    pub line: usize,
    /// The variant's name.
    pub variant: String,
    /// `valid`, or the code of the anomaly that is expected.
    pub expected: String,
    /// Number of seeds that ran.
    pub seeds: u64,
    /// Seeds with the expected result.
    pub found: u64,
    /// Whether enough seeds showed the expected anomaly: `Note` if so, `Unknown` if there were too few
    /// seeds to expect it, else `Failure`.
    pub share: Level,
    /// Operations that ended ok.
    pub ok_operations: u64,
    /// Whether the scenario lists its operations. It then defines its own minimum of successful ones.
    pub names_operations: bool,
    /// Whether the scenario has a fixed seed, so that only one seed runs.
    pub pins_seed: bool,
    /// What became of that seed, if another revision of the engine chose it.
    pub notice: Option<String>,
    /// Unexpected findings by name: codes of anomalies, or `slo NAME`.
    pub seen: BTreeMap<String, Seen>,
    /// Runs with an unknown verdict, with the reason of the first one.
    pub unknown: Option<Seen>,
    /// Objectives that cannot be judged, each with the reason.
    pub undecided: BTreeMap<String, String>,
    /// The names of objectives that need more than their short name to differ, each with that short name.
    pub short_names: BTreeMap<String, String>,
    /// Whether two runs of one seed may differ, so that none runs twice.
    pub may_differ: bool,
    /// Whether missed and unknown objectives are only warnings.
    pub excuses_objectives: bool,
    /// Whether worse metrics and stalls of the machine are only warnings.
    pub excuses_times: bool,
    /// Runs in which only LIVE is unknown, because the machine stalled, with the reason of the first one.
    pub stalled: Option<Seen>,
    /// Whether the clients cannot keep the rate even without faults, so that nothing is measured from due times.
    pub is_too_fast: bool,
    /// How many seeds ran twice.
    pub twice: u64,
    /// Seeds with two different runs, with the first difference.
    pub different: Option<Seen>,
    /// Metrics over all seeds.
    pub metrics: BTreeMap<String, Measured>,
}

/// Collects the runs of one group.
pub struct Tally {
    observed: Observed,
    operations: u64,
    messages: u64,
    attempts: u64,
    latency_ns: Histogram<u64>,
    service_ns: Histogram<u64>,
    /// Operations that were served in time, and all that were due.
    served: (u64, u64),
    /// Runs of scenarios with alerts, and those in which an alert would have paged.
    alerted: (u64, u64),
    /// The names of the objectives that must be missed.
    misses: BTreeSet<String>,
    /// By objective, the seeds that show it if it is not as expected.
    against: BTreeMap<String, Seen>,
}

impl Tally {
    /// Starts without runs.
    pub fn new(scenario: &Scenario, variant: &Expectation, catalogue: &Catalogue) -> Self {
        let may_differ = scenario.system().is_some_and(|system| !system.abilities().must_repeat);
        let names = scenario
            .objective_names()
            .into_iter()
            .zip(scenario.slos.iter().map(Objective::short_name));
        let observed = Observed {
            short_names: names.filter(|(name, short)| name != short).collect(),
            scenario: scenario.name.clone(),
            names_operations: scenario.operations.is_some(),
            pins_seed: scenario.seed.is_some(),
            notice: scenario.notice.clone(),
            scenario_hash: scenario.hash.clone(),
            meaning: Meaning::of(scenario, variant, catalogue),
            path: scenario.path.clone(),
            line: scenario.line_of(&variant.variant),
            variant: variant.variant.to_string(),
            expected: variant.expected().into(),
            may_differ,
            excuses_times: may_differ,
            excuses_objectives: scenario
                .system()
                .is_some_and(|system| !system.abilities().objectives_decide),
            ..Observed::default()
        };
        Self { misses: variant.misses.clone(), ..Self::of(observed) }
    }

    /// Makes missed objectives, worse metrics and stalls of the machine as severe as for simulated runs.
    pub fn judge_times(&mut self) {
        self.observed.excuses_times = false;
        self.observed.excuses_objectives = false;
    }

    fn of(observed: Observed) -> Self {
        Self {
            observed,
            operations: 0,
            messages: 0,
            attempts: 0,
            latency_ns: Histogram::new(3).expect("three digits are allowed"),
            service_ns: Histogram::new(3).expect("three digits are allowed"),
            served: (0, 0),
            alerted: (0, 0),
            misses: BTreeSet::new(),
            against: BTreeMap::new(),
        }
    }

    /// Adds a run. Returns whether it is the first one to show a finding, so that the caller keeps it.
    pub fn add(&mut self, run: &Run) -> bool {
        self.observed.seeds += 1;
        self.observed.ok_operations += run.counts.ok;
        let mut first = false;
        for (name, text) in problems(run) {
            let at_ns = first_of(run, &name).and_then(|anomaly| anomaly.at_ns);
            let seen = self.observed.seen.entry(name).or_default();
            if seen.note(run.seed, text, &run.replay) {
                (first, seen.at_ns) = (true, at_ns);
            }
        }
        let must_be_valid = run.expected == "valid";
        if must_be_valid && run.verdict == Verdict::Unknown {
            let doubt = run.doubts.first().map_or("no reason given", String::as_str);
            let is_excused = self.observed.excuses_times && only_liveness_is_unknown(run);
            let seen = match is_excused {
                true => &mut self.observed.stalled,
                false => &mut self.observed.unknown,
            };
            first |= seen.get_or_insert_default().note(run.seed, doubt.into(), &run.replay);
        }
        if must_be_valid {
            self.measure_operations(run);
            self.measure_objectives(run);
            first |= self.note_objectives(run);
        }
        first
    }

    /// Records that the second run of a seed differed from the first one.
    pub fn differs(&mut self, seed: u64, text: String, replay: String) {
        self.observed.different.get_or_insert_default().note(seed, text, &replay);
    }

    /// Records how many seeds ran twice.
    pub fn ran_twice(&mut self, seeds: u64) {
        self.observed.twice = seeds;
    }

    /// Records the result of an objective over all seeds.
    pub fn judge_objective(&mut self, name: String, standing: Standing, reason: String) {
        match standing {
            Standing::AsExpected | Standing::Open => {}
            Standing::Unknown => drop(self.observed.undecided.insert(name, reason)),
            Standing::NotAsExpected => {
                let mut seen = self.against.remove(&name).unwrap_or_default();
                if seen.text.is_empty() {
                    seen.text = reason;
                }
                self.observed.seen.insert(Problem::Objective(&name).name(), seen);
            }
        }
    }

    /// The results of all runs. The caller provides what it judges over all seeds: the number of seeds with
    /// the expected result, and whether that is enough.
    pub fn finish(mut self, found: u64, share: Level) -> Observed {
        self.observed.found = found;
        self.observed.share = share;
        let is_too_fast = self.observed.is_too_fast;
        let mut metric = |name: &str, number: u64, unit: Unit, events: u64| {
            let higher_is_better = unit == Unit::PerMillion;
            let measured = Measured { number, unit, higher_is_better, events };
            if events > 0 {
                self.observed.metrics.insert(name.into(), measured);
            }
        };
        let operations = self.operations;
        let for_every_thousand = |count: u64| (count * 1_000).div_ceil(operations.max(1));
        let share = |part: u64, whole: u64| part * 1_000_000 / whole.max(1);
        let (ok, (served, due)) = (self.service_ns.len(), self.served);
        metric("attempts", for_every_thousand(self.attempts), Unit::Count, operations);
        metric("invoked-ok-share", share(ok, operations), Unit::PerMillion, operations);
        metric("messages", for_every_thousand(self.messages), Unit::Count, operations);
        let (judged, paged) = self.alerted;
        metric("pages", paged, Unit::Count, judged);
        metric("service-time-p50", self.service_ns.value_at_quantile(0.5), Unit::Ns, ok);
        metric("service-time-p99", self.service_ns.value_at_quantile(0.99), Unit::Ns, ok);
        if !is_too_fast {
            let latency = &self.latency_ns;
            metric("latency-p50", latency.value_at_quantile(0.5), Unit::Ns, latency.len());
            metric("latency-p99", latency.value_at_quantile(0.99), Unit::Ns, latency.len());
            metric("ok-share", share(served, due), Unit::PerMillion, due);
        }
        self.observed
    }

    /// Returns whether the run is the first that speaks against an objective.
    fn note_objectives(&mut self, run: &Run) -> bool {
        let mut first = false;
        for slo in &run.slos {
            let text = match (slo.met, slo.pooled, self.misses.contains(&slo.name)) {
                (Some(false), None, false) => {
                    format!("objective {}, observed {}", slo.objective, slo.observed)
                }
                // Only all seeds together give the reason for these.
                (Some(true), None, true) | (_, Some(_), true) => String::new(),
                (_, Some(pooled), false) if pooled.duplicates > 0 => String::new(),
                _ => continue,
            };
            first |=
                self.against.entry(slo.name.clone()).or_default().note(run.seed, text, &run.replay);
        }
        first
    }

    fn measure_operations(&mut self, run: &Run) {
        self.operations += run.counts.total();
        self.messages += run.messages;
        for operation in &run.history.operations {
            let tried = operation.details.as_ref().and_then(|details| details.attempts);
            self.attempts += u64::from(tried.unwrap_or(1));
            if operation.outcome == Outcome::Ok {
                let ns = operation.complete.ns - operation.invoke.ns;
                self.service_ns.record(ns.max(1)).expect("the histogram grows");
            }
        }
        for (ns, count) in due(run).filter_map(|one| Some((one.latency_ns?, one.count))) {
            self.latency_ns.record_n(ns.max(1), count).expect("the histogram grows");
        }
        let (served, all) = availability(due(run));
        self.served = (self.served.0 + served, self.served.1 + all);
        self.observed.is_too_fast |= Demand::pacing_of(run) == Some(Pacing::TooFast);
    }

    fn measure_objectives(&mut self, run: &Run) {
        let pages = |alert: &Alert| alert.severity == "page" && alert.fired_ns.is_some();
        self.alerted.0 += u64::from(!run.alerts.is_empty());
        self.alerted.1 += u64::from(run.alerts.iter().any(pages));
        for slo in &run.slos {
            if let Some(measured) = slo.measured {
                let worst = self.observed.metrics.entry(slo.name.clone()).or_insert(measured);
                let is_worse = match measured.higher_is_better {
                    true => measured.number < worst.number,
                    false => measured.number > worst.number,
                };
                if is_worse {
                    *worst = measured;
                }
            }
        }
    }
}

/// Each guarantee with an unknown verdict is one doubt of the run.
fn only_liveness_is_unknown(run: &Run) -> bool {
    let is_it = |one: &Judgement| one.code == "LIVE" && one.verdict == Verdict::Unknown;
    run.doubts.len() == 1 && run.judgements.iter().any(is_it)
}

/// The unexpected anomalies of a run, each with its explanation.
fn problems(run: &Run) -> Vec<(String, String)> {
    let explain =
        |code: &str| first_of(run, code).map(|one| one.explanation.clone()).unwrap_or_default();
    let mut problems: Vec<_> =
        run.foreign.iter().map(|code| (Problem::Anomaly(code).name(), explain(code))).collect();
    // Any other unexpected result has no name of its own, but must not pass.
    if problems.is_empty() && !run.as_expected && run.verdict == Verdict::Invalid {
        problems.push((
            Problem::Invalid.name(),
            "a checker reports a violation without an anomaly".into(),
        ));
    }
    problems
}

/// The first anomaly of a guarantee.
fn first_of<'a>(run: &'a Run, code: &str) -> Option<&'a Anomaly> {
    run.anomalies().find(|anomaly| anomaly.code == code)
}
