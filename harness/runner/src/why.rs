//! Why the anomalies of a run happened, in a few sentences each.
//!
//! The run is repeated with all its messages, and [`rules`] follow the operations of an anomaly through them. They know
//! nothing about a design but its facts. [`needed`] repeats the run without each kind of fault, so that a cause names only
//! faults that the anomaly needs.

mod needed;
mod record;
mod rules;
mod scene;

use std::collections::BTreeSet;

use wrack_history::picture::Cause;
use wrack_history::{Anomaly, NodeIndex, Run, SmolStr, TraceKind};
use wrack_plain_text::{human, text};

use crate::case::Case;
use crate::execute::{Frame, Order, TraceLevel};
use crate::{VIRTUAL, judge};
use needed::Needed;
use record::Record;

/// Longer runs are not repeated with all their messages, which take about 200 bytes each.
const OPERATIONS_MAX: usize = 100_000;

/// The causes of a run of this case, whose scenario contains what its swarm drew. Anomalies of one guarantee that the same
/// rule explains have one cause.
pub(crate) fn of(run: &Run, case: Case<'_>) -> Vec<Cause> {
    if run.engine == VIRTUAL
        || run.anomalies().next().is_none()
        || run.history.operations.len() > OPERATIONS_MAX
    {
        return Vec::new();
    }
    let Case { scenario, design, variant } = case;
    let codes: Vec<_> =
        judge::promises(scenario, design).into_iter().map(|(code, _)| code).collect();
    let frame = Frame { windows: vec![(0, u64::MAX)], step_ns: run.phases.end_ns };
    let order = Order::of(scenario, design, variant, run.seed, &codes);
    let order = Order { trace: TraceLevel::Events, frame: Some(&frame), ..order };
    let recording = (design.execute)(&order).recording;
    if format!("{:016x}", recording.trace_hash) != run.trace_hash {
        return Vec::new();
    }
    let (record, mut needed) =
        (Record::new(run, &recording.facts, &recording.trace), Needed::new(case, run.seed));
    let mut causes: Vec<(_, Cause)> = Vec::new();
    for (place, anomaly) in (0..).zip(run.anomalies()) {
        let all = faults(&record, anomaly, &anomaly.nodes, |_| true);
        let kinds = needed
            .kinds(&anomaly.code, all.iter().map(|number| &run.faults[*number as usize - 1].kind));
        let (rule, told) = rules::tell(&record, anomaly, &kinds);
        match causes.iter_mut().find(|(key, _)| *key == (&anomaly.code, rule)) {
            Some((_, cause)) => cause.anomalies.push(place),
            None => {
                let faults = faults(&record, anomaly, &told.nodes, |kind| kinds.contains(kind));
                let hit = failpoint(&record, anomaly, &faults, &told.sentences);
                let sentences = told.sentences.into_iter().chain(hit).chain([blame(run, &faults)]);
                let text = sentences.map(|words| words + ".").collect::<Vec<_>>().join(" ");
                causes
                    .push(((&anomaly.code, rule), Cause { anomalies: vec![place], text, faults }));
            }
        }
    }
    causes.into_iter().map(|(_, cause)| cause).collect()
}

/// For each of these kinds, the number of its fault that is nearest to the anomaly; the nearest of all comes last.
fn faults(
    record: &Record<'_>,
    anomaly: &Anomaly,
    nodes: &[NodeIndex],
    is_wanted: impl Fn(&SmolStr) -> bool,
) -> Vec<u32> {
    let (run, at_ns, named) = (record.run, record.time_of(anomaly), record.named(anomaly));
    let wanted = (1..).zip(&run.faults).filter(|(_, fault)| is_wanted(&fault.kind));
    let ranked = wanted.filter_map(|(number, fault)| {
        let from_ns = fault.injected_ns?;
        let to_ns = fault.healed_ns.unwrap_or(from_ns);
        let hits = nodes.iter().any(|node| fault.nodes.contains(&run.nodes[usize::from(*node)]));
        let meets = named.iter().any(|one| one.invoke.ns <= to_ns && from_ns <= one.complete.ns);
        Some(((from_ns <= at_ns, fault.effect > 0, hits, meets, from_ns), number, &fault.kind))
    });
    let ranked: BTreeSet<_> = ranked.collect();
    let mut kinds = BTreeSet::new();
    let mut nearest: Vec<u32> = ranked
        .into_iter()
        .rev()
        .filter(|(.., kind)| kinds.insert(*kind))
        .map(|(_, number, _)| number)
        .collect();
    nearest.reverse();
    nearest
}

/// The last stop at a failpoint, if the anomaly needs one that its rule has not told.
fn failpoint(
    record: &Record<'_>,
    anomaly: &Anomaly,
    faults: &[u32],
    told: &[String],
) -> Option<String> {
    faults.iter().find(|number| record.run.faults[**number as usize - 1].kind == "failpoint")?;
    let (ns, node, name) =
        record.trace.failpoints.iter().rfind(|(ns, ..)| *ns <= record.time_of(anomaly))?;
    let verb = if record.first(TraceKind::Crash, *node, *ns..=*ns).is_some() {
        "crashed"
    } else {
        "been paused"
    };
    let is_told = told.iter().any(|sentence| sentence.contains(name.as_str()));
    (!is_told).then(|| {
        format!(
            "Before the anomaly, {} had {}",
            record.name(*node),
            record.stopped(verb, *node, *ns)
        )
    })
}

/// The last sentence of a cause.
fn blame(run: &Run, faults: &[u32]) -> String {
    let described = |number: &u32| human::fault_in_time(&run.faults[*number as usize - 1]);
    match (faults, run.faults.is_empty()) {
        ([], true) => "No fault was needed".into(),
        ([], false) => "No fault is needed: it also happens without them".into(),
        _ => format!(
            "It needs the {}",
            text::list(&faults.iter().map(described).collect::<Vec<_>>())
        ),
    }
}
