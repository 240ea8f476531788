//! Why the anomalies of a run happened, in a few sentences each.
//!
//! A cause has up to three parts, none of which knows a design or a variant by name:
//! 1. [`rules`] follow the operations of the anomaly through the messages and facts of the run.
//! 2. [`departure`] compares the run with that of the reference, to find the mistaken step.
//! 3. [`needed`] repeats the run without single faults. The rules tell only of faults that the anomaly needs.

mod bearing;
mod blame;
mod departure;
mod difference;
mod identity;
mod needed;
mod record;
mod rules;
mod runs;
mod scene;
mod steps;
mod term;
mod wording;

use std::cmp::Reverse;

use wrack_history::picture::Cause;
use wrack_history::{Run, TraceKind};
use wrack_plain_text::cause::NOT_FOUND;
use wrack_plain_text::summary;

use crate::VIRTUAL;
use crate::case::Case;
use departure::Comparison;
use needed::{Blame, Needed};
use record::Record;
use rules::Told;
use scene::Scene;
use wording::Wording;

/// Longer runs are not repeated with all their messages, which take about 200 bytes each.
const OPERATIONS_MAX: usize = 100_000;

/// The causes of a run of this case, whose scenario contains what its swarm drew. Anomalies of one guarantee have one cause
/// if the same rule explains them and they need the same faults.
pub(crate) fn of(run: &Run, case: Case<'_>) -> Vec<Cause> {
    if run.engine == VIRTUAL
        || run.anomalies().next().is_none()
        || run.history.operations.len() > OPERATIONS_MAX
    {
        return Vec::new();
    }
    let Some(recording) = runs::again(case, run) else { return Vec::new() };
    let record = Record::new(run, &recording.facts, &recording.trace);
    let references =
        if record.steps.is_empty() { Vec::new() } else { runs::references(case, run.seed) };
    let steps = Vec::from_iter(
        references
            .iter()
            .filter_map(|run| Some((run, steps::of(run, run.trace.as_ref()?, &run.facts)))),
    );
    let comparisons = Vec::from_iter(steps.iter().filter_map(|(run, steps)| {
        Some((run, Comparison::of(&record.steps, steps, &run.variant)?))
    }));
    let mut needed = Needed::new(case, run);
    let mut causes: Vec<(_, Cause)> = Vec::new();
    for anomaly in summary::anomalies(run) {
        let place = run.anomalies().take_while(|one| !std::ptr::eq(*one, anomaly)).count() as u32;
        let (code, anomaly) = (&anomaly.code, &identity::first_harm(anomaly, run));
        let blame = needed.blame(anomaly, record.time_of(anomaly));
        let scene = Scene::new(&record, anomaly, blame.faults());
        let (rule, told) = rules::tell(&scene);
        let key = (code, rule, blame.faults().to_vec());
        if let Some((_, cause)) = causes.iter_mut().find(|(other, _)| *other == key) {
            cause.anomalies.push(place);
            continue;
        }
        // A reference that breaks the guarantee, too, shows no better way.
        let holding = comparisons
            .iter()
            .filter(|(run, _)| run.anomalies().all(|one| one.code != anomaly.code));
        let nearest = holding.min_by_key(|(_, one)| Reverse(one.first_ns()));
        let step = nearest.map(|(_, one)| one.tell(&scene));
        let (text, faults) = text(&scene, told, step.unwrap_or_default(), &blame);
        causes.push((key, Cause { anomalies: vec![place], text, faults }));
    }
    causes.into_iter().map(|(_, cause)| cause).collect()
}

/// The text of a cause, and the numbers of the faults that it names.
fn text(scene: &Scene<'_>, told: Told, step: Vec<String>, blame: &Blame) -> (String, Vec<u32>) {
    let wording = Wording { scene, own: &scene.record.steps, reference: &[], name: "" };
    let seen = scene
        .witness()
        .map(|step| format!("The state first goes wrong in this step: {}", wording.step(step)));
    let step = if step.is_empty() { Vec::from_iter(seen) } else { step };
    let is_found = told.explains || !step.is_empty();
    let mut sentences = Vec::from_iter((!is_found).then(|| NOT_FOUND.to_owned()));
    sentences.extend(told.sentences);
    sentences.extend(failpoint(scene, &sentences).filter(|_| blame.faults().len() == 1));
    let (last, faults) = blame::sentence(scene, blame, &scene.mentioned(&sentences));
    let sentences = sentences.into_iter().chain(step).chain([last]);
    let text = sentences.map(|words| words + ".").collect::<Vec<_>>().join(" ");
    (text, faults.into_iter().map(|at| at as u32 + 1).collect())
}

/// The stop at a failpoint that the anomaly needs, if there was only one and its rule has not told it.
fn failpoint(scene: &Scene<'_>, told: &[String]) -> Option<String> {
    let record = scene.record;
    let hits = record.trace.failpoints.iter();
    let hits =
        hits.filter(|(ns, node, _)| *ns <= scene.at_ns && scene.stopper(*node, *ns).is_some());
    let [(ns, node, name)] = Vec::from_iter(hits)[..] else { return None };
    let has_crashed = record.first(TraceKind::Crash, *node, *ns..=*ns).is_some();
    let stopped = record.stopped(if has_crashed { "crashed" } else { "was paused" }, *node, *ns);
    let is_told = told.iter().any(|sentence| sentence.contains(name.as_str()));
    (!is_told).then(|| format!("{} {stopped}", record.name(*node)))
}
