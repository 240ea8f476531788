//! Withdraws the results that depend on a latency above the highest percentile that a file gives.
//!
//! A run uses the kindest tail, in which no request is slower than that percentile, so what it misses is missed. What it meets
//! counts only if a second run with a heavy tail meets it, too.

use std::collections::BTreeSet;
use std::sync::Arc;

use wrack_architecture::{Architecture, UnmeasuredTail};
use wrack_history::setting::percent;
use wrack_history::{Run, ScenarioKind, Verdict};
use wrack_plain_text::text::list;
use wrack_scenario::Scenario;

use crate::account::withdraw_promise;
use crate::request::RunRequest;
use crate::{Case, result};

/// What a run has shown to hold, by position.
#[derive(Clone, Copy)]
enum Held {
    Slo(usize),
    Promise(usize),
}

/// Makes the SLOs and promises of a complete run unknown if a heavy tail would break them.
pub(crate) fn withdraw_results(request: &RunRequest<'_>, run: &mut Run) {
    let Some(architecture) = &request.scenario.architecture else { return };
    let tails = unmeasured(architecture);
    let held = held(request, run);
    if tails.is_empty() || held.is_empty() {
        return;
    }
    let heavy = with_heavy(request, architecture, &tails);
    let lost = Vec::from_iter(held.into_iter().filter(|one| is_lost(*one, run, &heavy)));
    if lost.is_empty() {
        return;
    }
    let deciding = narrow(&tails, |some| {
        let heavy = with_heavy(request, architecture, some);
        lost.iter().all(|one| is_lost(*one, run, &heavy))
    });
    let why = reason(deciding);
    for one in lost {
        match one {
            Held::Slo(index) => {
                let slo = &mut run.slos[index];
                slo.observed = format!("{} at best; {why}", slo.observed);
                (slo.met, slo.pooled) = (None, None);
            }
            Held::Promise(index) => withdraw_promise(run, index, &why),
        }
    }
}

fn unmeasured(architecture: &Architecture) -> Vec<UnmeasuredTail> {
    let mut tails = BTreeSet::new();
    architecture
        .clone()
        .for_each_latency_mut(&mut |latency| tails.extend(latency.unmeasured_tail().cloned()));
    tails.into_iter().collect()
}

/// The SLOs that are met, and the promises that hold. Random faults make parts slow anyway, so their promises need no second run.
fn held(request: &RunRequest<'_>, run: &Run) -> Vec<Held> {
    let slos = (0..run.slos.len()).filter(|index| run.slos[*index].met == Some(true));
    let is_as_written = !request.scenario.is_drawn && request.scenario.kind == ScenarioKind::File;
    let must_be_valid = is_as_written && request.variant.anomaly.is_none();
    let promises = (0..run.judgements.len())
        .filter(|index| must_be_valid && run.judgements[*index].verdict == Verdict::Valid);
    slos.map(Held::Slo).chain(promises.map(Held::Promise)).collect()
}

fn is_lost(held: Held, run: &Run, heavy: &Run) -> bool {
    match held {
        Held::Slo(index) => heavy.slos.get(index).is_none_or(|slo| slo.met != Some(true)),
        Held::Promise(index) => {
            heavy.anomalies().any(|anomaly| anomaly.code == run.judgements[index].code)
        }
    }
}

/// Repeats the run with these tails made heavy.
fn with_heavy(
    request: &RunRequest<'_>,
    architecture: &Architecture,
    tails: &[UnmeasuredTail],
) -> Run {
    let mut architecture = architecture.clone();
    architecture.for_each_latency_mut(&mut |latency| {
        if latency.unmeasured_tail().is_some_and(|tail| tails.contains(tail)) {
            latency.make_tail_heavy();
        }
    });
    let scenario =
        &Scenario { architecture: Some(Arc::new(architecture)), ..request.scenario.clone() };
    let case = Case { scenario, design: request.design, variant: request.variant };
    let trial = RunRequest { observed: request.observed, ..RunRequest::new(case, request.seed) };
    result::describe(&trial, trial.execute_and_judge())
}

/// Halves the tails for as long as one half is enough to change the result.
fn narrow(
    mut tails: &[UnmeasuredTail],
    is_enough: impl Fn(&[UnmeasuredTail]) -> bool,
) -> &[UnmeasuredTail] {
    while tails.len() > 1 {
        let halves: [_; 2] = tails.split_at(tails.len() / 2).into();
        let Some(half) = halves.into_iter().find(|half| is_enough(half)) else { break };
        tails = half;
    }
    tails
}

fn reason(tails: &[UnmeasuredTail]) -> String {
    let name = |tail: &UnmeasuredTail| {
        format!("`{}` above p{}", tail.key, percent(tail.from_share).trim_end_matches('%'))
    };
    let names = list(&Vec::from_iter(tails.iter().map(name)));
    format!("it depends on {names}, which the file does not give: add a higher percentile or `max`")
}
