//! Merges symptoms into findings, confirms each on further seeds, and ranks them by their harm to users.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use wrack_history::sort::OrderBy;
use wrack_plain_text::text;
use wrack_reports::review::{Failure, Finding, Harm, Promise, Symptom, Weakness};

use crate::observation::JudgedPromise;
use crate::rules::weakness_of;
use crate::{Reviewer, Stage};

/// The seeds that repeat the experiment of seed 0.
const FURTHER_SEEDS: [u64; 2] = [1, 2];

impl Reviewer<'_> {
    pub(crate) fn merge(&self) -> Vec<Finding> {
        let mut merged = BTreeMap::<Weakness, Vec<Symptom>>::new();
        for (failure, seen) in &self.results {
            for (weakness, symptom) in self.rules().symptoms(failure, seen) {
                merged.entry(weakness).or_default().push(symptom);
            }
        }
        let mut findings =
            Vec::from_iter(merged.into_iter().map(|(weakness, all)| self.finding(weakness, all)));
        findings.order_by(|finding| {
            let reach: u64 = finding.symptoms.iter().map(|symptom| weight(symptom.harm)).sum();
            (rank(finding), Reverse(reach))
        });
        findings
    }

    fn finding(&self, weakness: Weakness, mut symptoms: Vec<Symptom>) -> Finding {
        // What happens without a fault happens in most other experiments, too.
        let is_enough = |failure: &Failure| matches!(failure, Failure::None | Failure::HotKey);
        // A spread is clearest in an endpoint that never calls the failing part.
        let is_needed = |symptom: &Symptom| {
            let mut routes = symptom.endpoints.keys().map(|name| &self.subject.routes[name]);
            matches!(weakness, Weakness::Spreads { .. })
                && symptom.failure.part().is_some_and(|part| routes.all(|route| route.needs(part)))
        };
        symptoms.order_by(|symptom| {
            let Symptom { failure, harm, .. } = symptom;
            (
                *failure != Failure::None,
                !is_enough(failure),
                is_needed(symptom),
                Reverse(weight(*harm)),
            )
        });
        if symptoms[0].failure == Failure::None {
            let first = symptoms[0].clone();
            let adds_something = |other: &Symptom| {
                other.failure == Failure::None
                    || !other.data.is_subset(&first.data)
                    || other.endpoints.keys().any(|name| !first.endpoints.contains_key(name))
            };
            symptoms.retain(adds_something);
        }
        let broken = |symptom| self.broken_promises(&weakness, symptom);
        let promises =
            BTreeSet::from_iter(symptoms.iter().flat_map(broken).map(|one| self.promise(one)));
        let example = match weakness {
            Weakness::Unhealthy => self.shortcomings(),
            _ => broken(&symptoms[0]).find_map(|promise| promise.example.clone()),
        };
        Finding {
            name: weakness.name(),
            promises: promises.into_iter().collect(),
            example,
            weakness,
            symptoms,
            seeds: [1, 1],
            further_harms: Vec::new(),
            cause: None,
            guess: None,
            fixes_tried: None,
            fix: None,
            command: String::new(),
        }
    }

    fn broken_promises<'s>(
        &'s self,
        weakness: &'s Weakness,
        symptom: &'s Symptom,
    ) -> impl Iterator<Item = &'s JudgedPromise> {
        self.results[&symptom.failure].promises.iter().filter(move |promise| {
            promise.violations > 0
                && weakness_of(&self.subject, &symptom.failure, promise).as_ref() == Some(weakness)
        })
    }

    /// A promise as a review shows it.
    pub(crate) fn promise(&self, judged: &JudgedPromise) -> Promise {
        let written = self.written.architecture.as_ref().expect("it is reviewed");
        let is_it =
            |code: &str, data| code == judged.code && written.data_name(data) == judged.data[0];
        let mut of_endpoints = judged.endpoints.iter().filter_map(|name| written.endpoint(name));
        let is_written = of_endpoints
            .any(|one| one.promises.iter().any(|it| is_it(it.code, it.data)))
            || written.lease_promises.iter().any(|promise| is_it("SPLIT", promise.data));
        Promise {
            name: text::name_of(&judged.code),
            endpoints: judged.endpoints.clone(),
            data: judged.data.clone(),
            is_implied: !is_written,
        }
    }

    /// The overloaded parts and the missed SLOs of the run without faults.
    fn shortcomings(&self) -> Option<String> {
        let seen = &self.results[&Failure::None];
        let exhausted =
            seen.exhausted.iter().map(|resource| format!("the load exhausts {resource}"));
        let missed = seen.slos.iter().filter(|slo| slo.met == Some(false));
        let missed =
            missed.map(|slo| format!("{} is {}, SLO {}", slo.name, slo.observed, slo.objective));
        Some(Vec::from_iter(exhausted.chain(missed)).join("; ")).filter(|text| !text.is_empty())
    }

    /// Repeats each finding's experiment with further seeds, and returns the findings that no other seed has shown. One violation
    /// of a promise is proof enough.
    pub(crate) fn confirm(&mut self, findings: &mut Vec<Finding>) -> Vec<Finding> {
        let failures =
            BTreeSet::from_iter(findings.iter().map(|one| one.symptoms[0].failure.clone()));
        let pairs =
            Vec::from_iter(failures.iter().flat_map(|one| FURTHER_SEEDS.map(|seed| (one, seed))));
        let jobs =
            pairs.iter().map(|(failure, seed)| self.job(&self.subject, failure).with_seed(*seed));
        let observations = self.run(Stage::Confirmation, jobs.collect());
        for ((failure, _), seen) in pairs.into_iter().zip(observations) {
            let Some(seen) = seen.filter(|seen| seen.refusal.is_none()) else { continue };
            let symptoms = self.rules().symptoms(failure, &seen);
            for finding in findings.iter_mut().filter(|one| one.symptoms[0].failure == *failure) {
                let again = symptoms.get(&finding.weakness);
                finding.further_harms.extend(again.map(|symptom| symptom.harm));
                finding.seeds[0] += u64::from(again.is_some());
                finding.seeds[1] += 1;
            }
        }
        let is_chance = |finding: &mut Finding| {
            finding.seeds == [1, 1 + FURTHER_SEEDS.len() as u64]
                && !matches!(finding.weakness, Weakness::WrongData { .. })
        };
        findings.extract_if(.., is_chance).collect()
    }

    /// Runs each finding's own scenario, to find the cause of an anomaly and the guesses that decide the result.
    pub(crate) fn explain(&mut self, findings: &mut [Finding]) {
        let job = |finding: &Finding| {
            let broken = self.broken_promises(&finding.weakness, &finding.symptoms[0]);
            let broken = broken.flat_map(|promise| {
                promise
                    .data
                    .iter()
                    .map(|data| [promise.code.clone(), self.subject.owner_of(data).name.clone()])
            });
            self.job_with(&self.subject, &self.settings_of(finding), self.timing)
                .explaining(broken.collect())
        };
        let jobs = findings.iter().map(job).collect();
        for (finding, seen) in findings.iter_mut().zip(self.run(Stage::Confirmation, jobs)) {
            let Some(seen) = seen else { continue };
            finding.example = seen.example.or(finding.example.take());
            finding.cause = seen.cause;
            finding.guess = seen.guess;
        }
    }
}

/// Orders the symptoms of one finding. Many bad requests weigh more than a large share of few.
fn weight(harm: Harm) -> u64 {
    match harm {
        Harm::Requests(requests) => requests.bad(),
        harm => harm.size(),
    }
}

/// Wrong data stays wrong, and an outage that does not end needs an operator. The rest ends with its failure.
fn rank(finding: &Finding) -> u8 {
    match finding.weakness {
        Weakness::Unhealthy => 0,
        Weakness::WrongData { .. } => 1,
        Weakness::Outlasts { .. } if finding.is_endless() => 2,
        Weakness::Spreads { .. } | Weakness::RequiredCache { .. } => 3,
        Weakness::RegionLoss { .. }
        | Weakness::NoFailover { .. }
        | Weakness::NeedsReplica { .. } => 4,
        Weakness::NoHeadroom { .. } | Weakness::DeadReplicaKept => 5,
        Weakness::SingleReplica => 6,
        Weakness::Outlasts { .. } => 7,
        Weakness::RetryStorm => 8,
        Weakness::DeadReplicaNoticedLate | Weakness::Rollout { .. } => 9,
        Weakness::RepeatedCalls { .. } => 10,
    }
}
