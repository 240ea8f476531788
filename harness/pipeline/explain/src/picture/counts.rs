//! Numbers over time that show a leak, a gap or an incident: orphans, effects without an audit entry, accesses.

use std::collections::BTreeMap;

use wrack_history::fact::{Incident, Reported};
use wrack_history::gate::Unit;
use wrack_history::picture::{Series, series};
use wrack_history::{Fact, FactRecord, Run};

const NEVER: u64 = u64::MAX;

/// The series that the run has data for, at these times.
pub(super) fn to_series(facts: &[FactRecord], run: &Run, samples: &[u64]) -> Vec<Series> {
    let judged = |code| run.judgements.iter().find(|judgement| judgement.code == code);
    let mut all = Vec::new();
    // The orphans of an architecture are only known at the end of the run.
    if judged("ORPH").is_some() && run.call_graph.is_none() {
        let orphans = wrack_checkers::orphans(facts).into_iter();
        all.push((series::ORPHANS, orphans.map(|one| (one.from_ns, one.until_ns)).collect()));
    }
    if judged("AUD").is_some() {
        all.push((series::UNAUDITED, unaudited(facts)));
    }
    if let Some(margin) = judged("AUTHZ").and_then(|judgement| judgement.margin) {
        let attempts = wrack_checkers::attempts_after_revocation(&run.history).into_iter();
        let late = attempts.filter(|one| one.allowed_after_ns() > Some(margin.bound));
        all.push((series::UNAUTHORISED, late.map(|one| (one.access.complete.ns, NEVER)).collect()));
    }
    for incident in Incident::ALL {
        let counted =
            facts.iter().filter(|one| one.fact == Fact::Reported(Reported::Counted(incident)));
        let spans: Vec<_> = counted.map(|record| (record.ns, NEVER)).collect();
        all.extend((!spans.is_empty()).then_some((incident.metric(), spans)));
    }
    all.into_iter().map(|(name, spans)| open_at(name, spans, samples)).collect()
}

/// The times in which effects had no entry: before it was written, and after it was deleted.
fn unaudited(facts: &[FactRecord]) -> Vec<(u64, u64)> {
    let entries = wrack_checkers::audit_entries(facts);
    let mut effects = BTreeMap::new();
    for record in facts {
        if let Fact::Effect { operation, .. } = record.fact {
            effects.entry(operation).or_insert(record.ns);
        }
    }
    let spans = effects.into_iter().flat_map(|(operation, effect_ns)| {
        let entry = entries.get(&operation).and_then(|entries| entries.first());
        let purged = entry.and_then(|entry| entry.purged_ns).map(|ns| (ns, NEVER));
        [(effect_ns, entry.map_or(NEVER, |entry| entry.written_ns.max(effect_ns)))]
            .into_iter()
            .chain(purged)
    });
    spans.collect()
}

/// The number of spans that have begun and not ended, at each of the times.
fn open_at(name: &str, spans: Vec<(u64, u64)>, samples: &[u64]) -> Series {
    let (mut since, mut until): (Vec<u64>, Vec<u64>) = spans.into_iter().unzip();
    since.sort_unstable();
    until.sort_unstable();
    let by = |times: &[u64], ns: u64| times.partition_point(|at| *at <= ns) as i64;
    let points = samples.iter().map(|ns| (*ns, by(&since, *ns) - by(&until, *ns))).collect();
    Series { name: name.into(), unit: Unit::Count, node: None, points }
}
