//! What a result says about a running system beside the verdict: who answered, what was not tested, which levels hold.

use std::collections::{BTreeMap, BTreeSet};

use wrack_checkers::{Evidence, MemberEvent, phrase};
use wrack_driver::Doubt;
use wrack_history::fact::Observed;
use wrack_history::fault::ResolvedFault;
use wrack_history::{FactRecord, History, Judgement, Operation, SmolStr, Verdict};
use wrack_plain_text::text::first_few;
use wrack_runner::Record;

/// The number of operations of an anomaly for which its explanation names the member, and of places that a fault names.
const NAMED_MAX: usize = 3;

/// Names the functions that clients invoked, and that the system never executed.
pub(super) fn never_executed(history: &History) -> Vec<Doubt> {
    let mut functions = BTreeMap::<&str, (bool, Vec<&Operation>)>::new();
    for operation in &history.operations {
        let (is_executed, all) = functions.entry(&operation.function).or_default();
        *is_executed |= operation.is_ok() && operation.result != false.into();
        all.push(operation);
    }
    let doubt = |(function, (_, all)): (&str, (bool, Vec<&Operation>))| {
        let last = all.last().and_then(|last| last.details.as_ref()?.error.clone());
        let last = last.unwrap_or_else(|| "it was declined".into());
        let count = all.len();
        Doubt::Untested(format!(
            "none of {count} `{function}` operations succeeded; the last one: {last}"
        ))
    };
    functions.into_iter().filter(|(_, (is_executed, _))| !is_executed).map(doubt).collect()
}

/// Lets the description of bit rot say which files it has damaged, and where.
pub(super) fn name_damage(fault: &mut ResolvedFault, facts: &[FactRecord], names: &[SmolStr]) {
    let Some((from_ns, to_ns)) = fault.effect_span_ns else { return };
    let told = |record: &FactRecord| match (
        &names[usize::from(record.node)],
        MemberEvent::from_fact(&record.fact)?,
    ) {
        (name, MemberEvent::Damaged(words)) if fault.nodes.contains(name) => {
            Some(format!("{name} {words}"))
        }
        _ => None,
    };
    let told =
        facts.iter().filter(|record| (from_ns..=to_ns).contains(&record.ns)).filter_map(told);
    fault.detail = first_few(told, NAMED_MAX).join("; ").into();
}

/// Whether each isolation level holds.
pub(super) fn levels(history: &History, model: &str) -> Vec<Observed> {
    if !wrack_checkers::is_transactional(model) {
        return Vec::new();
    }
    let evidence =
        Evidence { states_max: wrack_runner::STATES_MAX, ..Evidence::of_history(history, model) };
    let judgements = wrack_checkers::levels(&evidence, None).judgements;
    let level = |(name, code): (&str, &str)| {
        let verdict = judgements.iter().find(|judgement| judgement.code == code)?.verdict;
        Some(Observed::Level {
            name: name.into(),
            holds: (verdict != Verdict::Unknown).then_some(verdict == Verdict::Valid),
        })
    };
    wrack_checkers::level_names().filter_map(level).collect()
}

/// Adds the members that answered to the explanations of anomalies. Forgets who answered other operations.
pub(crate) fn name_members(record: &mut Record, judgements: &mut [Judgement]) {
    let answer = |record: &FactRecord| match Observed::of(&record.fact)? {
        Observed::Answer { operation } => Some((operation, usize::from(record.node))),
        _ => None,
    };
    let (history, facts) = (&record.recording.history, &mut record.recording.facts);
    let anomalies = judgements.iter().flat_map(|judgement| &judgement.anomalies);
    let named: BTreeSet<u64> =
        anomalies.flat_map(|anomaly| anomaly.operations.iter().copied()).collect();
    facts.retain(|record| answer(record).is_none_or(|(operation, _)| named.contains(&operation)));
    let members: BTreeMap<u64, usize> = facts.iter().filter_map(answer).collect();
    let told = |id: &u64| {
        let (member, operation): (&SmolStr, _) =
            (&record.names[*members.get(id)?], history.operation(*id)?);
        let call = phrase::call(operation);
        Some(match (phrase::is_read(operation), operation.result.as_list()) {
            _ if !operation.is_ok() => format!("{member} received {call}"),
            (true, None) => format!("{member} returned {}", operation.result),
            (true, Some(_)) => format!("{member} served the read"),
            (false, _) => {
                let keyless = Operation { key: SmolStr::default(), ..operation.clone() };
                format!("{member} {}", phrase::answer(&keyless))
            }
        })
    };
    for anomaly in judgements.iter_mut().flat_map(|judgement| &mut judgement.anomalies) {
        let mut all: Vec<String> = anomaly.operations.iter().filter_map(told).collect();
        all.dedup();
        all.truncate(NAMED_MAX);
        if !all.is_empty() {
            anomaly.explanation += &format!(" ({})", all.join(", "));
        }
    }
}
