//! Judges the promises of an architecture, and combines those of one guarantee into one judgement.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Architecture, Part};
use wrack_checkers::profile::End;
use wrack_checkers::{ANOMALIES_MAX, Evidence, extent};
use wrack_history::account::{Entry, Subject};
use wrack_history::{Exhibit, Judgement, ScenarioKind, Verdict};
use wrack_scenario::Scenario;

use super::outcomes;
use super::view::{View, all_views, outside, views};
use crate::judge::{OVERLAPPED, PENDING, undecided};
use crate::record::{Observed, Record};
use crate::vacuity;

/// Judges every promise of this guarantee; `None` if the guarantee is about the architecture as a whole.
pub(crate) fn judge(scenario: &Scenario, code: &str, record: &Record) -> Option<Judgement> {
    let mut views = views(scenario);
    views.retain(|view| view.code == code);
    if views.is_empty() {
        return None;
    }
    let observed = record.observed();
    let judge = |view: &View<'_>| (view.name(), view.judge(&observed, record.is_settled));
    Some(merge(code, views.iter().map(judge).collect()))
}

impl View<'_> {
    /// Judges this promise alone. `is_settled` says whether all work was done when the final reads began.
    pub fn judge(&self, observed: &Observed<'_>, is_settled: bool) -> Judgement {
        let is_pending = self.needs_the_end() && !is_settled;
        if self.is_about_outcome() && !is_pending {
            return outcomes::judge(self, observed);
        }
        let check = || {
            if is_pending && !self.is_broken_for_good() {
                return undecided(self.code, PENDING);
            }
            let judgement = self.examine(observed, |evidence| judge_view(self, observed, evidence));
            if is_pending && judgement.verdict != Verdict::Invalid {
                return undecided(self.code, PENDING);
            }
            judgement
        };
        let kind = if self.is_about_reads() { "the endpoint " } else { "" };
        let place = format!("{kind}`{}`", self.name());
        let judgement = judge_part(self.architecture, self.subject(), &place, check);
        if is_pending { judgement } else { outcomes::extend(self, observed, judgement) }
    }

    /// The endpoint whose reads the promise is about, or else its table or part.
    pub(super) fn name(&self) -> String {
        if self.is_about_reads() {
            return self.endpoints[0].name.to_string();
        }
        self.data_name().to_string()
    }
}

/// Adds the promises about leases to the judgement of an invariant, which stores may have as well.
pub(crate) fn with_lease_promises(
    scenario: &Scenario,
    of_stores: Judgement,
    record: &Record,
) -> Judgement {
    let mut views = views(scenario);
    views.retain(|view| view.code == of_stores.code);
    let (of_leases, invariants): (Vec<_>, Vec<_>) =
        views.iter().partition(|view| view.leased.is_some());
    if of_leases.is_empty() {
        return of_stores;
    }
    let observed = record.observed();
    let judge = |view: &View<'_>| (view.name(), view.judge(&observed, record.is_settled));
    let mut judgements = Vec::from_iter(of_leases.into_iter().map(judge));
    let code = of_stores.code.clone();
    judgements.extend(invariants.first().map(|view| (view.subject().name.to_string(), of_stores)));
    merge(&code, judgements)
}

/// The promises that the load cannot test. A regression keeps only the requests that show its bug.
pub(crate) fn untested_promises(scenario: &Scenario) -> Vec<Entry> {
    if scenario.kind == ScenarioKind::Regression {
        return Vec::new();
    }
    let entry = |view: View<'_>| {
        let guarantee = wrack_checkers::profile(view.code).name;
        let endpoint = &view.endpoints.first()?.name;
        let reason = match view.missing_load() {
            Some(lack) => format!(
                "{guarantee} of `{endpoint}` was not tested, because {lack}: change `workload.mix`, or set \
                 `promises.{guarantee} = false` for this scenario"
            ),
            None => format!(
                "{guarantee} of `{endpoint}` was not tested against the writes of `{writer}`: add `{writer}` to \
                 `workload.mix`, with the weight 0 if it is meant to be left out",
                writer = view.forgotten_writer()?.name
            ),
        };
        let name = format!("{guarantee} of {endpoint}");
        // A swarm can pick another mix for each seed.
        Some(Entry { depends_on_seed: true, ..Entry::not_tested(Subject::Promise, name, reason) })
    };
    let mut entries = Vec::from_iter(all_views(scenario).into_iter().filter_map(entry));
    entries.extend(
        scenario.architecture.iter().flat_map(|architecture| unclear_promises(architecture)),
    );
    entries.dedup_by(|one, other| one.name == other.name);
    entries
}

fn unclear_promises(architecture: &Architecture) -> Vec<Entry> {
    let mut entries = Vec::new();
    for endpoint in &architecture.endpoints {
        for promise in &endpoint.unclear_promises {
            let guarantee = wrack_checkers::profile(promise.code).name;
            let external = &architecture.part(promise.data.part).name;
            let name = format!("{guarantee} of {} at {external}", endpoint.name);
            let reason = format!(
                "{guarantee} of `{}` was not tested at `{external}`: set `external.{external}.effects` to true or false",
                endpoint.name
            );
            entries.push(Entry {
                depends_on_seed: true,
                ..Entry::not_tested(Subject::Promise, name, reason)
            });
        }
    }
    entries
}

pub(super) fn judge_view(
    view: &View<'_>,
    observed: &Observed<'_>,
    evidence: &Evidence<'_>,
) -> Judgement {
    let must_be_still = wrack_checkers::profile(view.code).end == End::Still;
    if must_be_still && !vacuity::is_still(evidence.history, &observed.final_sessions()) {
        return undecided(view.code, OVERLAPPED);
    }
    let guarantee = wrack_checkers::by_code(view.code).expect("promises are built-in guarantees");
    let mut judgement = extent::counted(evidence, guarantee.judge(evidence, &view.settings));
    if let Some(lack) = too_little(view, evidence) {
        // The checker's own reason would only be a consequence.
        judgement.reason = None;
        judgement.doubt(lack);
    }
    judgement
}

/// Why a valid verdict of this promise would be vacuous, if it would.
fn too_little(view: &View<'_>, evidence: &Evidence<'_>) -> Option<String> {
    if view.endpoints.is_empty() {
        return None;
    }
    let operations = &evidence.history.operations;
    let is_read = |function: &str| function == "read";
    let mut written = BTreeMap::new();
    for write in operations.iter().filter(|one| !is_read(&one.function) && one.is_ok()) {
        written.entry(&write.key).or_insert(write.complete);
    }
    if !view.is_about_reads() {
        return written.is_empty().then(|| "no request succeeded".to_owned());
    }
    let has_write = |key, before| written.get(key).is_some_and(|complete| *complete < before);
    let reads =
        operations.iter().filter(|one| is_read(&one.function) && has_write(&one.key, one.invoke));
    let reads = reads.count() as u64;
    let least = view.scenario.minimum.reads;
    (reads < least).then(|| {
        format!(
            "only {reads} reads followed an acknowledged write of their key, and at least {least} are needed (`reads` in \
             `[minimum]`): lower `keys`, or raise the share of writes"
        )
    })
}

/// Runs a checker that sees only one part. Says where its findings are, and numbers their nodes as the run does.
pub(super) fn judge_part(
    architecture: &Architecture,
    part: &Part,
    place: &str,
    check: impl FnOnce() -> Judgement,
) -> Judgement {
    let mut judgement = check();
    for anomaly in &mut judgement.anomalies {
        let conflict = anomaly.conflict.get_or_insert_default();
        anomaly.explanation += &format!(", at {place}");
        conflict.part.get_or_insert_with(|| part.name.clone());
        anomaly.nodes.iter_mut().for_each(|node| *node += part.nodes.start);
        for exhibit in conflict.offending.iter_mut().chain(&mut conflict.contradicted) {
            if let Exhibit::Fact(record) = exhibit {
                outside(architecture, part, record);
            }
        }
    }
    if let Some(reason) = &mut judgement.reason {
        *reason = format!("at {place}, {reason}");
    }
    judgement
}

/// Combines the judgements of several endpoints or parts, each with its name. The worst one provides the bound and the
/// distributions.
pub(super) fn merge(code: &str, mut judgements: Vec<(String, Judgement)>) -> Judgement {
    if judgements.len() == 1 {
        return judgements.remove(0).1;
    }
    let used_share = |judgement: &Judgement| {
        judgement.margin.map_or(0, |margin| {
            u128::from(margin.observed) * 1_000_000 / u128::from(margin.bound.max(1))
        })
    };
    let worst = judgements
        .iter()
        .map(|(_, one)| one)
        .rev()
        .max_by_key(|one| (one.verdict, used_share(one)));
    let worst = worst.expect("a guarantee has a promise");
    let mut merged = Judgement {
        verdict: worst.verdict,
        margin: worst.margin,
        algorithm: worst.algorithm.clone(),
        distributions: worst.distributions.clone(),
        shares: worst.shares.clone(),
        bound: each(&judgements, |one| one.bound.as_ref()),
        observed: each(&judgements, |one| one.observed.as_ref()),
        ..Judgement::new(code)
    };
    let counted = judgements.iter().filter(|(_, one)| !one.examined.is_empty());
    let names = Vec::from_iter(counted.map(|(name, _)| name.into()));
    if names.len() > 1 {
        merged.summed_over = names;
    }
    for (_, judgement) in judgements {
        judgement.anomalies.into_iter().for_each(|anomaly| merged.contradict(anomaly));
        merged.reason = merged.reason.or(judgement.reason);
        for (what, count) in judgement.examined {
            *merged.examined.entry(what).or_default() += count;
        }
        for (key, verdict) in judgement.keys {
            let known = merged.keys.entry(key).or_insert(Verdict::Valid);
            *known = verdict.max(*known);
        }
    }
    merged.anomalies.truncate(ANOMALIES_MAX);
    merged
}

/// The text that all judgements share, or else each one's text after its name.
fn each(
    judgements: &[(String, Judgement)],
    text: fn(&Judgement) -> Option<&String>,
) -> Option<String> {
    let distinct = BTreeSet::from_iter(judgements.iter().map(|(_, one)| text(one)));
    if distinct.len() == 1 {
        return distinct.into_iter().next()?.cloned();
    }
    let named = judgements.iter().filter_map(|(name, one)| Some(format!("{name}: {}", text(one)?)));
    Some(Vec::from_iter(named).join("; "))
}
