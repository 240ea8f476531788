//! CONV: after the last change, all replicas return the same state.
//!
//! Valid: after the last write both processes read 2.
//! ```text
//! p1  |- write 2 -|   |- read 2 -|
//! p2                |- read 1 -|   |- read 2 -|
//! ```
//! Invalid, because they read different values:
//! ```text
//! p1  |- write 2 -|   |- read 2 -|
//! p2                |- read 1 -|   |- read 1 -|
//! ```
//! The checker observes replicas through the settled reads: the final reads of a run or, in a
//! history without phases, the last read of each process, if it began after all changes had
//! completed and after a pause.
//!
//! The result is unknown if an operation with unknown outcome may have taken effect between two
//! reads and so explains their difference. That does not apply to replicas that have stopped changing.
//!
//! Source: Vogels, "Eventually consistent", 2009; Shapiro et al., CRDTs, 2011.

mod in_flight;

use std::cell::LazyCell;

use rustc_hash::FxHashSet;
use wrack_guarantees::sequential::is_removal;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::event::EventKind;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Settings, Value, Verdict, duration};

use self::in_flight::{InFlight, first_applied};
use crate::explanation::Wording;
use crate::phrase::binding;
use crate::support::anomaly::named_key;
use crate::support::applied::only_writer;
use crate::support::contrast::contrast;
use crate::support::final_reads::{changes_over, settled_reads};
use crate::support::register::is_ok_read;
use crate::support::tally::{KeepFirst, Sizes, Tally};
use crate::support::words::{done_at, of};
use crate::{Evidence, Guarantee, Judge, Names};

/// In a recorded history, replicas are stuck if they return the same different states for this long without a fault.
const STUCK_NS: u64 = 30 * duration::SECOND;
/// The number of final reads of a key that are compared with all the others.
const COMPARED_MAX: usize = 8;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "CONV",
        name: "convergence",
        doc: "Once clients stop changing the data, all replicas return the same state.\n\n\
              The final reads of all clients return equal values for each key. For a set they \
              return the same elements, in any order. The report states how long after the last \
              change some read still returned another value.\n\n\
              Typical causes of a violation: a message is sent once and lost; a merge depends on \
              the order of updates; last-writer-wins with equal timestamps; a cache is never \
              invalidated.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let mut settled = settled_reads(evidence);
    let (mut tally, mut sizes) = (Tally::default(), Sizes::new("time to converge", "ns"));
    let mut compared = 0;
    let mut diverged = 0;
    let applied = LazyCell::new(|| first_applied(evidence));
    let stuck =
        FxHashSet::from_iter(evidence.derived.events.iter().filter_map(|event| match event.kind {
            EventKind::Stuck { operation } => Some(operation),
            _ => None,
        }));
    let awaited_until_ns = awaited_until_ns(evidence);
    for (&key, operations) in evidence.by_key() {
        let mut reads = settled.remove(key).unwrap_or_default();
        // A read of a log from an offset returns only a part of it.
        reads.retain(|read| evidence.model != "log" || read.argument.is_nil());
        let Some((first, others)) = reads.split_first() else {
            continue;
        };
        judgement.examine("keys", 1);
        judgement.examine("final reads", reads.len() as u64);
        let several = reads.iter().any(|read| read.process != first.process);
        compared += u64::from(several);
        let value = state(evidence, &first.result);
        if others.iter().all(|read| state(evidence, &read.result) == value) {
            reads.iter().for_each(|read| tally.look(read, false));
            sizes.record(first, took(evidence, operations, &value, awaited_until_ns));
            continue;
        }
        let in_flight = InFlight::new(evidence, operations, &applied);
        let is_stuck = |pair: [&Operation; 2]| {
            pair.iter().all(|read| stuck.contains(&read.id))
                || stayed_apart(evidence, operations, pair)
        };
        let violation = differing_pairs(evidence, &reads)
            .find(|pair| !in_flight.may_explain(*pair) || is_stuck(*pair));
        reads.iter().for_each(|read| tally.look(read, violation.is_some()));
        if let Some(pair) = violation {
            diverged += 1;
            judgement.keep_first(
                anomaly(evidence.names(), pair, is_stuck(pair)),
                conflict(evidence, operations, pair),
            );
        } else {
            let key = of(first);
            judgement.doubt(format!(
                "final reads{key} differ, but an operation with unknown outcome may explain it"
            ));
        }
    }
    if compared == 0 {
        judgement.doubt("no key was read by two clients after all writes had finished");
    }
    judgement.observed = match judgement.verdict {
        Verdict::Valid => Some(format!("converged after {} at most", duration::short(sizes.max()))),
        Verdict::Invalid => Some(format!("{diverged} diverged")),
        Verdict::Unknown => None,
    };
    sizes.tell(&mut judgement);
    tally.tell(&mut judgement);
    judgement
}

/// The result of a read in a normal form, so that equal states compare equal: for most objects nil
/// means empty, and only lists and logs have an order.
fn state<'a>(evidence: &Evidence<'_>, value: &'a Value) -> Vec<&'a Value> {
    let has_order = matches!(evidence.model, "list" | "log");
    match value {
        _ if matches!(evidence.model, "register" | "cas-register") => vec![value],
        Value::Nil => Vec::new(),
        Value::Integer(0) if evidence.model == "counter" => Vec::new(),
        Value::List(elements) if has_order => elements.iter().collect(),
        // The count and the elements.
        Value::List(parts) if evidence.model == "cart" => parts.iter().flat_map(sorted).collect(),
        _ => sorted(value),
    }
}

fn sorted(value: &Value) -> Vec<&Value> {
    let mut elements: Vec<&Value> =
        value.as_list().unwrap_or(std::slice::from_ref(value)).iter().collect();
    elements.sort_unstable();
    elements.dedup();
    elements
}

fn differing_pairs<'a>(
    evidence: &Evidence<'_>,
    reads: &[&'a Operation],
) -> impl Iterator<Item = [&'a Operation; 2]> {
    let firsts = reads.iter().enumerate().take(COMPARED_MAX);
    let pairs =
        firsts.flat_map(|(index, one)| reads[index + 1..].iter().map(|other| [*one, *other]));
    pairs.filter(|[one, other]| state(evidence, &one.result) != state(evidence, &other.result))
}

/// Whether the processes of two reads in a recorded history kept reading these results for [`STUCK_NS`].
fn stayed_apart(evidence: &Evidence<'_>, operations: &[&Operation], pair: [&Operation; 2]) -> bool {
    let Evidence { phases, history, .. } = evidence;
    let has_active_fault = phases.heal_ns == 0 && !history.nemesis.is_empty();
    if phases.quiet_end_ns != 0 || has_active_fault {
        return false;
    }
    let [one_ns, other_ns] = pair.map(|last| {
        let value = state(evidence, &last.result);
        let own =
            operations.iter().rev().filter(|read| read.process == last.process && is_ok_read(read));
        let unchanged = own.take_while(|read| state(evidence, &read.result) == value);
        unchanged.last().unwrap_or(&last).complete.ns
    });
    let since_ns = one_ns.max(other_ns).max(phases.heal_ns);
    pair.iter().all(|read| read.invoke.ns.saturating_sub(since_ns) >= STUCK_NS)
}

/// When a running system's wait for late changes ended, if there was one. The history lacks the reads of that wait.
fn awaited_until_ns(evidence: &Evidence<'_>) -> Option<u64> {
    evidence.derived.events.iter().find_map(|event| match event.kind {
        EventKind::Settling(settling) => settling.unfinished_ns.and(Some(event.ns)),
        _ => None,
    })
}

/// The time from the last change to the last read that returned another value, or to the end of that wait, in nanoseconds.
fn took(
    evidence: &Evidence<'_>,
    operations: &[&Operation],
    value: &[&Value],
    awaited_until_ns: Option<u64>,
) -> u64 {
    let over = changes_over(operations);
    let begin = over.map_or(0, |over| over.ns).max(evidence.phases.heal_ns);
    let other = |read: &&&Operation| {
        read.is_ok()
            && read.function == "read"
            && over.is_none_or(|over| over.index < read.invoke.index)
            && state(evidence, &read.result) != value
    };
    let last = operations.iter().rev().find(other);
    let end_ns = last.map(|read| read.complete.ns).max(awaited_until_ns);
    end_ns.map_or(0, |ns| ns.saturating_sub(begin))
}

/// The read that is behind, and a change that only the other read has. If neither is known to be behind, just the two reads.
fn conflict(
    evidence: &Evidence<'_>,
    operations: &[&Operation],
    [one, other]: [&Operation; 2],
) -> Conflict {
    let behind =
        |(read, ahead)| Some(Conflict::between(read, missed(evidence, operations, read, ahead)?));
    [(one, other), (other, one)]
        .into_iter()
        .find_map(behind)
        .unwrap_or_else(|| Conflict::of_rivals(one, other))
}

/// A change that `ahead` reflects, and that `read` should reflect as well.
fn missed<'a>(
    evidence: &Evidence<'_>,
    operations: &[&'a Operation],
    read: &Operation,
    ahead: &Operation,
) -> Option<&'a Operation> {
    if let Some(newer) = only_writer(operations, &ahead.result) {
        let older = only_writer(operations, &read.result);
        let is_behind = older.map_or(read.result == *evidence.initial, |older| {
            evidence.applied().is_before(older, newer)
        });
        return is_behind.then_some(newer);
    }
    let mut lacking = FxHashSet::from_iter(ahead.result.as_list()?);
    let removed =
        operations.iter().filter(|remove| is_removal(remove)).map(|remove| &remove.argument);
    for element in read.result.as_list().unwrap_or_default().iter().chain(removed) {
        lacking.remove(element);
    }
    operations.iter().copied().find(|add| {
        matches!(add.function.as_str(), "add" | "append")
            && add.is_ok()
            && lacking.contains(&add.argument)
    })
}

fn anomaly(names: Names<'_>, [one, other]: [&Operation; 2], is_stuck: bool) -> Anomaly {
    let mut operations = vec![one.id, other.id];
    operations.sort_unstable();
    let [value, other_value] = contrast(&one.result, &other.result);
    let lasting = if is_stuck { ", and both replicas had stopped changing" } else { "" };
    let explanation = Wording::new(
        "Replicas diverged",
        format!(
            "after all writes had finished, {} read {}, but {} read {other_value}",
            names.client(one),
            binding(&one.key, &value),
            names.client(other)
        ),
    )
    .with_proof(format!("the reads ended at {} and {}{lasting}", done_at(one), done_at(other)));
    Anomaly {
        operations,
        key: named_key(&one.key),
        at_ns: Some(one.complete.ns.max(other.complete.ns)),
        ..explanation.into()
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;

    use super::GUARANTEE;

    #[test]
    fn replicas_that_end_up_equal_have_converged() {
        let history = "p1 write k 1 1..9
                       p1 write k 2 10..20
                       p1 read  k - 21..22 2
                       p2 read  k - 25..29 1
                       p2 read  k - 40..49 2";
        let case = GUARANTEE.on("register", history);
        case.accepts();
        let judgement = case.judge();
        assert_eq!(judgement.observed.as_deref(), Some("converged after 9 ms at most"));
        GUARANTEE.on("set", "p1 read k - 1..2 [1,2]\n p2 read k - 1..2 [2,1]").accepts();
    }

    #[test]
    fn equal_states_may_have_different_representations() {
        let accepted = |model, one, other| {
            let history = format!("p1 read k - 1..2 {one}\n p2 read k - 3..4 {other}");
            GUARANTEE.on(model, &history).accepts();
        };
        accepted("counter", "", "0");
        accepted("list", "", "[]");
        accepted("bank", "[[a,0],[b,0]]", "[[b,0],[a,0]]");
        accepted("cart", "[0,[1,2]]", "[0,[2,1]]");
        let whole_and_part = "p1 append k 7 1..2 0
                              p1 read k - 5..6 [7,8]
                              p2 read k - 5..6 [7,8]
                              p3 read k 1 7..8 [8]";
        GUARANTEE.on("log", whole_and_part).accepts();
        GUARANTEE.on("list", "p1 read k - 1..2 [1,2]\n p2 read k - 1..2 [2,1]").rejects(
            "Replicas diverged: after all writes had finished, process 1 read k = [1, 2], but \
             process 2 read [2, 1]. Proof: the reads ended at 0.002 s and 0.002 s",
        );
    }

    #[test]
    fn replicas_that_end_up_different_are_an_anomaly() {
        let explanation = "Replicas diverged: after all writes had finished, process 1 read k = \
            2, but process 2 read 1. Proof: the reads ended at 0.022 s and 0.049 s";
        let history = "p1 write k 2 10..20
                       p1 read  k - 21..22 2
                       p2 read  k - 40..49 1";
        GUARANTEE.on("register", history).rejects(explanation);
        GUARANTEE.on("register", history).phases(1, 20, 50).rejects(explanation);
    }

    #[test]
    fn a_difference_that_an_operation_with_unknown_outcome_explains_is_unknown() {
        let why = "final reads of k differ, but an operation with unknown outcome may explain it";
        let history = "p3 write k 2 10..?
                       p1 read  k - 21..22 2
                       p2 read  k - 40..49 1";
        GUARANTEE.on("register", history).doubts(why);
        let sets = |other: &str| {
            format!("p3 add k 2 10..?\n p1 read k - 21..22 [1]\n p2 read k - 40..49 {other}")
        };
        GUARANTEE.on("set", &sets("[1,2]")).doubts(why);
        GUARANTEE.on("set", &sets("[1,2,3]")).rejects(
            "Replicas diverged: after all writes had finished, process 1 read k = [1], but \
             process 2 read [1, 2, 3]. Proof: the reads ended at 0.022 s and 0.049 s",
        );
    }

    #[test]
    fn reads_of_a_single_process_are_unknown() {
        GUARANTEE
            .on("register", "p1 write k 2 10..20\n p1 read  k - 21..22 2")
            .doubts("no key was read by two clients after all writes had finished");
    }

    /// A model, a change, and the state without it and with it.
    const CHANGES: [[&str; 4]; 4] = [
        ["register", "write", "1", "2"],
        ["set", "add", "[1]", "[1,2]"],
        ["list", "append", "[1]", "[1,2]"],
        ["counter", "add", "1", "3"],
    ];

    #[test]
    fn an_unknown_outcome_does_not_excuse_replicas_that_stay_apart() {
        for [model, change, old, new] in CHANGES {
            let judge = |earlier: &str| {
                let history = format!(
                    "p3 {change} k 2 10..?
                     p1 read k - 20..21 {old}
                     p2 read k - 22..23 {earlier}
                     p1 read k - 40000..40001 {old}
                     p2 read k - 40002..40003 {new}"
                );
                GUARANTEE.on(model, &history).judge()
            };
            assert_eq!(judge(new).verdict, Verdict::Invalid, "{model}");
            let landed_late = judge(old);
            assert_eq!(
                (landed_late.verdict, landed_late.observed),
                (Verdict::Unknown, None),
                "{model}"
            );
        }
    }

    #[test]
    fn a_change_that_was_read_during_the_load_must_reach_all_replicas() {
        for [model, change, old, new] in &CHANGES[..3] {
            let history = format!(
                "p3 {change} k 2 10..?
                 p2 read k - 22..23 {new}
                 p1 read k - 60..61 {old}
                 p2 read k - 62..63 {new}"
            );
            let judgement = GUARANTEE.on(model, &history).phases(1, 50, 70).judge();
            assert_eq!(judgement.verdict, Verdict::Invalid, "{model}");
        }
    }

    #[test]
    fn an_explained_difference_does_not_hide_a_third_replica() {
        let history = "p4 add k 2 10..?
                       p1 read k - 60..61 [1]
                       p2 read k - 60..61 [1,2]
                       p3 read k - 60..61 []";
        assert_eq!(GUARANTEE.on("set", history).judge().verdict, Verdict::Invalid);
    }
}
