//! Final reads: the reads that show the state at the end of a run.

use std::collections::BTreeMap;
use std::ops::Range;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::may_change;
use wrack_history::{Moment, Operation, SmolStr};

use crate::Evidence;

/// The ok reads of each key by the final readers of a run.
///
/// Evidence that names no such readers has the reads after the quiet phase instead or, if it was
/// recorded elsewhere and has no phases, the last ok read of each key.
pub(crate) fn final_reads<'a>(
    evidence: &Evidence<'a>,
) -> BTreeMap<&'a SmolStr, Vec<&'a Operation>> {
    if let Some(recorded) = evidence.as_recorded() {
        return same_reads(evidence, &final_reads(&recorded));
    }
    let quiet_end_ns = evidence.phases.quiet_end_ns;
    let is_read_again = evidence.derived.is_black_box && evidence.derived.final_sessions.is_some();
    let mut reads = BTreeMap::<&SmolStr, Vec<&Operation>>::new();
    for operation in &evidence.history.operations {
        let is_load = |readers: &Range<u32>| !readers.contains(&operation.session);
        if evidence.derived.final_sessions.as_ref().is_some_and(is_load)
            || operation.function != "read"
        {
            continue;
        }
        // A reader of a running system reads again if changes are still under way.
        if let Some(earlier) = reads.get_mut(&operation.key).filter(|_| is_read_again) {
            earlier.retain(|read| read.session != operation.session);
        }
        if !operation.is_ok() {
            continue;
        }
        let is_final = match &evidence.derived.final_sessions {
            Some(sessions) => sessions.contains(&operation.session),
            None if quiet_end_ns == 0 => {
                reads.entry(&operation.key).or_default().clear();
                true
            }
            None => operation.invoke.ns >= quiet_end_ns,
        };
        if is_final {
            reads.entry(&operation.key).or_default().push(operation);
        }
    }
    reads.retain(|_, reads| !reads.is_empty());
    reads
}

/// The reads that show the settled state of each key: in a run with phases, the final reads.
///
/// For a history without phases, which was recorded elsewhere, each process contributes its last
/// read that was invoked after every change of the key had completed. A process whose last
/// operation is `info` contributes none. If several processes read after the longest pause since
/// the last change of any key, only their reads after this pause count: the recording clients
/// probably waited there for the design to settle.
pub(crate) fn settled_reads<'a>(
    evidence: &Evidence<'a>,
) -> BTreeMap<&'a SmolStr, Vec<&'a Operation>> {
    if evidence.phases.quiet_end_ns != 0 {
        return final_reads(evidence);
    }
    if let Some(recorded) = evidence.as_recorded() {
        let mut settled = same_reads(evidence, &settled_reads(&recorded));
        settled.retain(|key, reads| {
            let over = changes_over(&evidence.by_key()[key]);
            reads.retain(|read| over.is_none_or(|over| over.index < read.invoke.index));
            !reads.is_empty()
        });
        return settled;
    }
    let operations = &evidence.history.operations;
    let last_of_process: FxHashMap<u32, &Operation> =
        operations.iter().map(|operation| (operation.process, operation)).collect();
    let quiet = after_longest_pause(operations);
    let mut settled = BTreeMap::new();
    for (&key, operations) in evidence.by_key() {
        let over = changes_over(operations);
        let mut reads = BTreeMap::<u32, &Operation>::new();
        for &read in operations {
            let ends_well = !last_of_process[&read.process].is_info();
            let after = over.is_none_or(|over| over.index < read.invoke.index);
            if read.function == "read" && read.is_ok() && after && ends_well {
                reads.insert(read.process, read);
            }
        }
        let late = reads.values().filter(|read| quiet.is_some_and(|quiet| quiet <= read.invoke));
        let late: Vec<&Operation> = late.copied().collect();
        let reads = if late.len() > 1 { late } else { reads.into_values().collect() };
        if !reads.is_empty() {
            settled.insert(key, reads);
        }
    }
    settled
}

/// The reads of the evidence that have the ids of these.
fn same_reads<'a>(
    evidence: &Evidence<'a>,
    reads: &BTreeMap<&SmolStr, Vec<&Operation>>,
) -> BTreeMap<&'a SmolStr, Vec<&'a Operation>> {
    let ids: FxHashSet<u64> = reads.values().flatten().map(|read| read.id).collect();
    let mut same = BTreeMap::<&SmolStr, Vec<&Operation>>::new();
    for read in evidence.history.operations.iter().filter(|one| ids.contains(&one.id)) {
        same.entry(&read.key).or_default().push(read);
    }
    same
}

/// The first invocation after the longest pause since the last change of any key.
fn after_longest_pause(operations: &[Operation]) -> Option<Moment> {
    let over = changes_over(&operations.iter().collect::<Vec<_>>());
    let mut before = over.map_or(0, |over| over.ns);
    let mut longest: Option<(u64, Moment)> = None;
    let later = operations.iter().filter(|one| over.is_none_or(|over| over < one.invoke));
    for operation in later {
        let pause = operation.invoke.ns.saturating_sub(before);
        before = operation.invoke.ns;
        if longest.is_none_or(|(known, _)| known < pause) {
            longest = Some((pause, operation.invoke));
        }
    }
    longest.map(|(_, at)| at)
}

/// The completion of the last of these operations that may have changed something; a change without
/// a completion does not count.
pub(crate) fn changes_over(operations: &[&Operation]) -> Option<Moment> {
    let changes = operations.iter().filter(|operation| may_change(operation));
    changes.map(|change| change.complete).filter(|complete| *complete != Moment::NEVER).max()
}

#[cfg(test)]
mod tests {
    use super::settled_reads;
    use crate::Evidence;
    use crate::support::story::history;

    fn check(text: &str, processes: &[u32]) {
        let history = history(text);
        let evidence = Evidence::of_history(&history, "register");
        let settled = settled_reads(&evidence);
        let found: Vec<u32> = settled.values().flatten().map(|read| read.process).collect();
        assert_eq!(found, processes, "{text}");
    }

    #[test]
    fn the_last_read_of_each_process_counts_if_it_began_after_all_changes() {
        check("p1 write k 1 1..9\n p2 read k - 5..10 1\n p3 read k - 10..11 1", &[3]);
        check(
            "p1 write k 1 1..2\n p2 read k - 5..6 1\n p2 read k - 7..?\n p3 read k - 8..9 1",
            &[3],
        );
    }

    #[test]
    fn only_reads_after_the_longest_pause_count_if_several_processes_read_then() {
        let reads = "p1 write k 1 1..9\n p2 read k - 10..11\n p3 read k - 50..51 1";
        check(reads, &[2, 3]);
        check(&format!("{reads}\n p4 read k - 52..53 1"), &[3, 4]);
    }
}
