//! Measures the changes that could mend a finding.
//!
//! A change must pass two tests: users gain in the unchanged experiments, and no more calls fail without faults at a raised load.
//! Then the experiments that it can affect are repeated. Whatever gets worse in them makes it a trade-off.

mod candidates;
mod data;
mod origin;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{PartId, PartKind};
use wrack_history::SmolStr;
use wrack_history::sort::OrderBy;
use wrack_reports::review::{
    Failure, Finding, Fix, Harm, Remainder, Requests, SideEffect, Symptom, Weakness,
};

use crate::keys::Setting;
use crate::observation::{BAD_REQUESTS_MIN, Observation};
use crate::rules::{Results, Rules, SUFFERS};
use crate::subject::Subject;
use crate::{Reviewer, Stage, experiment};

/// A change is first tried in this many of a finding's experiments.
const PROBES_MAX: usize = 3;
/// It helps if it leaves at most this share of the harm in them.
const LEFT_PERCENT_MAX: u64 = 60;
/// The experiments are repeated for this many of the changes that help, in search of one without side effects.
const REPLAYS_MAX: usize = 2;
/// A share of requests has got worse if it has risen by this much, in millionths.
const WORSE: u64 = 200_000;

/// A change that has passed the first two tests.
struct Helpful {
    settings: Vec<Setting>,
    subject: Subject,
    /// The share of the harm that is left, in percent.
    left_percent: u64,
}

impl Reviewer<'_> {
    /// Looks for a fix, and returns its settings. `raised_rate` is a high load that the architecture serves well.
    pub(crate) fn fix(&mut self, finding: &mut Finding, raised_rate: u64) -> Option<Vec<Setting>> {
        let candidates =
            candidates::of(&self.subject, finding, &self.results[&Failure::None], self.timing);
        let mut helpful = Vec::new();
        let mut tried = 0;
        for settings in candidates {
            let Ok(subject) = self.subject.with(&settings) else { continue };
            tried += 1;
            let left_percent = self.harm_left(&subject, finding)?;
            if left_percent <= LEFT_PERCENT_MAX && self.is_harmless(&subject, raised_rate)? {
                helpful.push(Helpful { settings, subject, left_percent });
            }
        }
        // Among changes that help about as much, the simpler one comes first.
        helpful.order_by(|one| one.left_percent / 15);
        let mut fixes = Vec::new();
        for one in helpful.into_iter().take(REPLAYS_MAX) {
            let fix = self.replay(&one, finding)?;
            let is_clean = fix.side_effects.is_empty();
            fixes.push((fix, one.settings));
            if is_clean {
                break;
            }
        }
        finding.fixes_tried = Some(tried);
        let (fix, settings) = fixes.into_iter().min_by_key(|(fix, _)| fix.side_effects.len())?;
        finding.fix = Some(fix);
        Some(settings)
    }

    /// `None` if the budget ran out, as in the following functions.
    fn harm_left(&mut self, subject: &Subject, finding: &Finding) -> Option<u64> {
        let probes = probes(finding);
        let results = self.repeat(subject, probes.iter().map(|symptom| &symptom.failure))?;
        let rules = Rules { subject, ..self.rules() };
        let left = probes.iter().map(|symptom| {
            let Some(seen) = results.get(&symptom.failure) else { return 100 };
            let harm = rules.harm(&finding.weakness, symptom, seen);
            let percent = 100 * harm.size() / symptom.harm.size().max(1);
            // The requests that do need the failing part stay bad, whatever the change.
            let is_gone = self.is_gone(rules, finding, symptom, seen);
            if is_gone && percent <= 80 { percent / 4 } else { percent }
        });
        Some(left.sum::<u64>() / probes.len() as u64)
    }

    /// Whether a symptom is absent after a change, and has not merely got another cause.
    fn is_gone(
        &self,
        rules: Rules<'_>,
        finding: &Finding,
        symptom: &Symptom,
        seen: &Observation,
    ) -> bool {
        !rules.symptoms(&symptom.failure, seen).contains_key(&finding.weakness)
            && self.remainder(rules, symptom, seen).is_none()
    }

    /// A new reason for which the endpoints of a symptom have bad requests after a change.
    fn remainder(
        &self,
        rules: Rules<'_>,
        symptom: &Symptom,
        seen: &Observation,
    ) -> Option<Remainder> {
        let Symptom { failure, endpoints, harm: Harm::Requests(_), .. } = symptom else {
            return None;
        };
        if let Failure::ReplicaLost { part } = failure
            && rules.depends_on_users(part)
            && seen.requests().bad_per_million() >= SUFFERS
        {
            return Some(Remainder::UserFailover { part: part.clone() });
        }
        let before = self.rules().symptoms(failure, &self.results[failure]);
        let replaces_it = |(weakness, other): &(Weakness, Symptom)| {
            matches!(other.harm, Harm::Requests(_))
                && !before.contains_key(weakness)
                && other.endpoints.keys().any(|name| endpoints.contains_key(name))
        };
        let (weakness, symptom) = rules.symptoms(failure, seen).into_iter().find(replaces_it)?;
        Some(Remainder::Weakness { weakness, symptom })
    }

    /// Whether no more calls fail without faults, including optional calls, which a tiny timeout or limit would disable.
    fn is_harmless(&mut self, subject: &Subject, rate: u64) -> Option<bool> {
        let job = |subject: &Subject| {
            let mut settings = experiment::settings(subject, &Failure::None, self.timing);
            settings.extend(subject.additions.iter().cloned().chain([experiment::rate(rate)]));
            self.job_with(subject, &settings, self.timing)
        };
        let jobs = vec![job(&self.subject), job(subject)];
        let [before, after] = <[_; 2]>::try_from(self.run(Stage::Fixes, jobs)).ok()?;
        let [before, after] = [before?, after?];
        let is_no_worse = |before: u64, after: u64, all: u64| {
            after <= before + (before / 4).max(all / 200).max(1)
        };
        let mut calls = after.calls.iter();
        Some(
            after.refusal.is_none()
                && is_no_worse(
                    before.requests().bad(),
                    after.requests().bad(),
                    after.requests().all,
                )
                && calls.all(|calls| {
                    let failed = before
                        .calls_between(&calls.caller, &calls.callee)
                        .map_or(0, |it| it.failed);
                    is_no_worse(failed, calls.failed, calls.count)
                }),
        )
    }

    /// The results of experiments on another architecture, without those that it refuses.
    fn repeat<'f>(
        &mut self,
        subject: &Subject,
        failures: impl Iterator<Item = &'f Failure>,
    ) -> Option<Results> {
        let failures = Vec::from_iter(failures.cloned());
        let jobs = failures.iter().map(|failure| self.job(subject, failure)).collect();
        let observations = self.run(Stage::Fixes, jobs).into_iter().collect::<Option<Vec<_>>>()?;
        Some(
            failures
                .into_iter()
                .zip(observations)
                .filter(|(_, seen)| seen.refusal.is_none())
                .collect(),
        )
    }

    fn replay(&mut self, helpful: &Helpful, finding: &Finding) -> Option<Fix> {
        let Helpful { settings, subject, .. } = helpful;
        let mut failures = self.affected_by(settings);
        failures.extend(finding.symptoms.iter().map(|symptom| symptom.failure.clone()));
        // More replicas or a failover bring experiments of their own.
        let planned = crate::plan::failures(&subject.scenario).into_iter();
        failures.extend(planned.filter(|failure| !self.results.contains_key(failure)));
        let results = self.repeat(subject, failures.iter())?;
        let rules = Rules { subject, results: &results, ..self.rules() };

        let harm_after = |symptom: &Symptom| {
            let seen = results.get(&symptom.failure);
            seen.map_or(symptom.harm, |seen| rules.harm(&finding.weakness, symptom, seen))
        };
        let remains = |symptom: &&Symptom| {
            results
                .get(&symptom.failure)
                .is_none_or(|seen| !self.is_gone(rules, finding, symptom, seen))
        };
        let mut side_effects = Vec::new();
        for (failure, after) in &results {
            side_effects.extend(self.side_effects(failure, after, &rules.symptoms(failure, after)));
        }
        side_effects.order_by(severity);
        Some(Fix {
            changes: settings.iter().map(|setting| origin::change(self.written, setting)).collect(),
            after: finding.symptoms.iter().map(harm_after).collect(),
            remaining: finding.symptoms.iter().filter(remains).count(),
            remainder: finding
                .symptoms
                .iter()
                .find_map(|one| self.remainder(rules, one, results.get(&one.failure)?)),
            replayed: results.len(),
            side_effects,
        })
    }

    fn side_effects(
        &self,
        failure: &Failure,
        after: &Observation,
        symptoms: &BTreeMap<Weakness, Symptom>,
    ) -> Vec<SideEffect> {
        let before = self.results.get(failure);
        let known = before.map(|seen| self.rules().symptoms(failure, seen)).unwrap_or_default();
        let mut effects = Vec::new();
        for (weakness, symptom) in
            symptoms.iter().filter(|(weakness, _)| !known.contains_key(weakness))
        {
            let had_outage = known.keys().any(|other| matches!(other, Weakness::Outlasts { .. }));
            let is_new = match weakness {
                // A known race also shows up in other experiments now and then.
                Weakness::WrongData { .. } => match self.first_failures.get(weakness) {
                    None => true,
                    Some(Failure::None | Failure::HotKey) => false,
                    Some(_) => before.is_some() && symptom.harm.size() >= BAD_REQUESTS_MIN,
                },
                Weakness::Outlasts { .. } => !had_outage,
                Weakness::RetryStorm => true,
                _ => before.is_none(),
            };
            if is_new {
                effects.push(SideEffect::Weakness {
                    weakness: weakness.clone(),
                    symptom: symptom.clone(),
                });
            }
        }
        let Some(before) = before else { return effects };
        let pairs = after
            .endpoints
            .iter()
            .map(|(name, served)| (name, before.served(name).whole, served.whole));
        let worse = pairs.filter(|(_, before, after)| {
            let has_more_bad = after.bad_per_million() >= before.bad_per_million() + WORSE
                && after.bad() >= before.bad() + BAD_REQUESTS_MIN;
            let has_more_errors = after.failed_per_million() >= before.failed_per_million() + WORSE
                && after.failed >= before.failed + BAD_REQUESTS_MIN;
            has_more_bad || has_more_errors
        });
        let worst = worse.max_by_key(|(_, before, after)| rise(*before, *after));
        effects.extend(worst.map(|(endpoint, before, after)| SideEffect::Requests {
            failure: failure.clone(),
            endpoint: endpoint.clone(),
            before,
            after,
        }));
        effects
    }

    /// The experiments in which settings can matter: those on a part that they change or call, or on anything behind it; those
    /// that exhaust such a part; and those on no single part.
    fn affected_by(&self, settings: &[Setting]) -> BTreeSet<Failure> {
        let architecture = self.subject.architecture();
        let mut behind = Vec::new();
        let mut callers = BTreeSet::new();
        for setting in settings {
            match &setting.path[..] {
                [_, caller, to, callee, ..] if to == "to" => {
                    callers.insert(SmolStr::new(caller));
                    behind.extend(architecture.part_named(callee));
                }
                [_, part, ..] => behind.extend(architecture.part_named(part)),
                _ => {}
            }
        }
        let calls = architecture.calls();
        let mut parts = BTreeSet::<PartId>::new();
        while let Some(id) = behind.pop() {
            if !parts.insert(id) {
                continue;
            }
            // Events flow from a queue to its callers, and from a store to its relay.
            let feeds = |caller: PartId| match (
                &architecture.part(id).kind,
                &architecture.part(caller).kind,
            ) {
                (PartKind::Queue(queue), _) => {
                    queue.consumers.iter().any(|one| one.endpoint.part == caller)
                }
                (_, kind) => matches!(kind, PartKind::Relay(_)),
            };
            behind.extend(calls.iter().filter(|(from, _)| *from == id).map(|(_, to)| *to));
            behind.extend(
                calls.iter().filter(|(from, to)| *to == id && feeds(*from)).map(|(from, _)| *from),
            );
        }
        let names = BTreeSet::from_iter(parts.into_iter().map(|id| &architecture.part(id).name));
        let is_affected = |(failure, seen): &(&Failure, &Observation)| {
            failure.part().is_none_or(|part| names.contains(part) || callers.contains(part))
                || seen.exhausted.iter().any(|resource| names.contains(resource.owner()))
        };
        self.results.iter().filter(is_affected).map(|(failure, _)| failure.clone()).collect()
    }
}

/// The first symptom, and others that differ from it in their kind of failure or in their part.
fn probes(finding: &Finding) -> Vec<&Symptom> {
    let mut probes = Vec::<&Symptom>::new();
    let kind = |symptom: &Symptom| std::mem::discriminant(&symptom.failure);
    for needs_other_kind in [true, false] {
        for symptom in &finding.symptoms {
            let is_alike = |other: &&Symptom| match needs_other_kind {
                true => kind(other) == kind(symptom),
                false => other.failure.part() == symptom.failure.part(),
            };
            if probes.len() < PROBES_MAX && !probes.iter().any(is_alike) {
                probes.push(symptom);
            }
        }
    }
    probes
}

/// More bad requests are worse than errors in the place of slow answers.
fn rise(before: Requests, after: Requests) -> [u64; 2] {
    let bad = after.bad_per_million().saturating_sub(before.bad_per_million());
    [bad / WORSE, after.failed_per_million().saturating_sub(before.failed_per_million())]
}

fn severity(effect: &SideEffect) -> (u8, Reverse<[u64; 2]>) {
    match effect {
        SideEffect::Weakness { weakness, symptom } => {
            let rank = u8::from(!matches!(weakness, Weakness::WrongData { .. }));
            (rank, Reverse([symptom.harm.size(), 0]))
        }
        SideEffect::Requests { before, after, .. } => (2, Reverse(rise(*before, *after))),
    }
}
