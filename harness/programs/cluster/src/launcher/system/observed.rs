//! What a result says about a running system beside the verdict: who answered, what was not tested, which levels hold.

use std::collections::{BTreeMap, BTreeSet};

use wrack_checkers::{Evidence, phrase};
use wrack_guarantees::Code;
use wrack_history::event::{Event, EventKind};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::sort::OrderBy;
use wrack_history::{History, Judgement, Operation, SmolStr, Verdict, answer};
use wrack_runner::Record;
use wrack_sim::driver::Doubt;

/// The number of operations of an anomaly for which its explanation names the member.
const NAMED_MAX: usize = 3;
/// The number of operations around the first anomaly for which a result stores the member.
const NEARBY_MAX: usize = 500;
const FEW: usize = 10;

/// Names the functions that clients invoked, and that the system never executed.
pub(super) fn never_executed(history: &History) -> Vec<Doubt> {
    let mut functions = BTreeMap::<&str, (bool, Vec<&Operation>)>::new();
    for operation in &history.operations {
        let (is_executed, all) = functions.entry(&operation.function).or_default();
        *is_executed |= operation.is_ok() && operation.result != false.into();
        // The smoke test has shown what a delete does if it finds something.
        *is_executed |= wrack_guarantees::sequential::is_declined_delete(operation);
        all.push(operation);
    }
    if let Some((is_executed, deletes)) = functions.get_mut("delete") {
        // Faults can fail all of a few deletes.
        *is_executed |= deletes.len() < FEW && !history.nemesis.is_empty();
    }
    // A declined cas is a result that the model checks. Beside writes, the smoke test has also seen a cas succeed.
    let has_writes = functions.contains_key("write");
    if let Some((is_executed, all)) = functions.get_mut("cas").filter(|_| has_writes) {
        let sent = Vec::from_iter(all.iter().filter(|cas| answer::was_tried(cas)));
        let have_few_failed = sent.len() < FEW && (sent.is_empty() || !history.nemesis.is_empty());
        *is_executed |= have_few_failed || sent.iter().any(|cas| cas.is_ok());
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

/// Lets the detail of bit rot say which files it has damaged, and where.
pub(super) fn name_damage(fault: &mut ResolvedFault, events: &[Event], names: &[SmolStr]) {
    let Some((from_ns, to_ns)) = fault.effect_span_ns else { return };
    let of_fault = |event: &Event| {
        let name = &names[usize::from(event.node)];
        let is_its = (from_ns..=to_ns).contains(&event.ns) && fault.nodes.contains(name);
        Some((name.clone(), event.damage().filter(|_| is_its)?.clone()))
    };
    fault.detail = FaultDetail::DamagedFiles(events.iter().filter_map(of_fault).collect());
}

/// The number of targets of a fault, without the services that had finished before it.
pub(super) fn unfinished_targets(
    fault: &ResolvedFault,
    events: &[Event],
    names: &[SmolStr],
) -> u64 {
    let finished = events
        .iter()
        .filter(|event| event.kind == EventKind::Finished && Some(event.ns) <= fault.injected_ns);
    let finished = Vec::from_iter(finished.map(|event| &names[usize::from(event.node)]));
    fault.nodes.iter().filter(|name| !finished.contains(name)).count() as u64
}

/// Whether each isolation level holds.
pub(super) fn levels(history: &History, model: &str) -> Vec<EventKind> {
    if !wrack_checkers::is_transactional(model) {
        return Vec::new();
    }
    let evidence =
        Evidence { states_max: wrack_runner::STATES_MAX, ..Evidence::of_history(history, model) };
    let judgements = wrack_checkers::levels(&evidence, None).judgements;
    let level = |(name, code): (&str, &str)| {
        let verdict = judgements.iter().find(|judgement| judgement.code == code)?.verdict;
        Some(EventKind::Level {
            name: name.into(),
            holds: (verdict != Verdict::Unknown).then_some(verdict == Verdict::Valid),
        })
    };
    wrack_checkers::level_names().filter_map(level).collect()
}

/// The operations of all anomalies, and those nearest to the first anomaly, beginning with the operations on its key.
fn relevant_operations(history: &History, judgements: &[Judgement]) -> BTreeSet<u64> {
    let anomalies = judgements.iter().flat_map(|judgement| &judgement.anomalies);
    let mut ids =
        BTreeSet::from_iter(anomalies.clone().flat_map(|anomaly| &anomaly.operations).copied());
    let first = anomalies.min_by_key(|anomaly| anomaly.at_ns.unwrap_or(u64::MAX));
    if let Some(first) = first.filter(|first| !first.operations.is_empty()) {
        let at_ns = first.at_ns.unwrap_or(u64::MAX);
        let mut nearby = Vec::from_iter(&history.operations);
        nearby.order_by(|operation| {
            (first.key.as_ref() != Some(&operation.key), operation.invoke.ns.abs_diff(at_ns))
        });
        ids.extend(nearby.iter().take(NEARBY_MAX).map(|operation| operation.id));
    }
    ids
}

/// Adds the members that answered to the explanations of anomalies. Forgets who answered unrelated operations.
pub(crate) fn name_members(record: &mut Record, judgements: &mut [Judgement]) {
    let answer = |event: &Event| Some((event.answered()?, usize::from(event.node)));
    let history = &record.recording.history;
    let relevant = relevant_operations(history, judgements);
    record
        .events
        .retain(|event| event.answered().is_none_or(|operation| relevant.contains(&operation)));
    let members: BTreeMap<u64, usize> = record.events.iter().filter_map(answer).collect();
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
        // The member that answered a retry is not the one that hangs.
        if anomaly.code == Code::Live && !anomaly.nodes.is_empty() {
            continue;
        }
        let mut all: Vec<String> = anomaly.operations.iter().filter_map(told).collect();
        all.dedup();
        all.truncate(NAMED_MAX);
        if !all.is_empty() {
            anomaly.extend_proof(&all.join(", "));
        }
    }
}
