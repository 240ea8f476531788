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
//! reads and so explains their difference.
//!
//! Source: Vogels, "Eventually consistent", 2009; Shapiro et al., CRDTs, 2011.

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Judgement, Operation, Outcome, Settings, Value, duration};
use wrack_sequential::may_change;

use crate::explanation::PROOF;
use crate::phrase::binding;
use crate::profile::{End, Profile};
use crate::support::anomaly::named_key;
use crate::support::contrast::contrast;
use crate::support::final_reads::{changes_over, settled_reads};
use crate::support::tally::{KeepFirst, Sizes, Tally};
use crate::support::words::{done_at, of};
use crate::{Evidence, Guarantee, Judge};

pub const GUARANTEE: Guarantee = Guarantee {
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

pub const PROFILE: Profile = Profile {
    name: "convergence",
    synonyms: &["eventual-consistency", "eventually-consistent"],
    broken: "replicas do not converge",
    end: End::Still,
    applies: |all| all.call("read"),
    ..Profile::USUAL
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let mut settled = settled_reads(evidence);
    let (mut tally, mut sizes) = (Tally::default(), Sizes::new("time to converge", "ns"));
    let (mut compared, mut diverged) = (0, 0);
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
        let differs = |read: &&&Operation| state(evidence, &read.result) != value;
        let other = others.iter().find(differs).copied();
        let explained = other.is_some_and(|other| in_doubt(evidence, operations, [first, other]));
        for read in &reads {
            tally.look(read, other.is_some() && !explained);
        }
        match other {
            None => sizes.record(first, took(evidence, operations, &value)),
            Some(_) if explained => {
                let key = of(first);
                judgement.doubt(format!(
                    "final reads{key} differ, but an operation with unknown outcome may explain it"
                ));
            }
            Some(other) => {
                diverged += 1;
                judgement.keep_first(anomaly(first, other));
            }
        }
    }
    if compared == 0 {
        judgement.doubt("no key was read by two clients after all writes had finished");
    }
    judgement.observed = Some(match diverged {
        0 => format!("converged after {} at most", duration::short(sizes.max())),
        diverged => format!("{diverged} diverged"),
    });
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

/// Whether operations with unknown outcome may explain the difference between two reads.
fn in_doubt(evidence: &Evidence<'_>, operations: &[&Operation], reads: [&Operation; 2]) -> bool {
    let doubtful =
        || operations.iter().filter(|one| one.outcome == Outcome::Info && may_change(one));
    if !evidence.is_set() {
        return doubtful().next().is_some();
    }
    let [one, other] = reads.map(|read| state(evidence, &read.result));
    let explains = |element: &Value| doubtful().any(|change| change.argument == *element);
    let missing = |from: &[&Value], of: &[&Value]| {
        of.iter()
            .filter(|element| from.binary_search(element).is_err())
            .all(|element| explains(element))
    };
    missing(&one, &other) && missing(&other, &one)
}

/// The time from the last change to the last read that returned another value, in nanoseconds.
fn took(evidence: &Evidence<'_>, operations: &[&Operation], value: &[&Value]) -> u64 {
    let over = changes_over(operations);
    let begin = over.map_or(0, |over| over.ns).max(evidence.phases.heal_ns);
    let other = |read: &&&Operation| {
        read.is_ok()
            && read.function == "read"
            && over.is_none_or(|over| over.index < read.invoke.index)
            && state(evidence, &read.result) != value
    };
    let last = operations.iter().rev().find(other);
    last.map_or(0, |read| read.complete.ns.saturating_sub(begin))
}

fn anomaly(one: &Operation, other: &Operation) -> Anomaly {
    let mut operations = vec![one.id, other.id];
    operations.sort_unstable();
    let [value, other_value] = contrast(&one.result, &other.result);
    Anomaly {
        explanation: format!(
            "Replicas diverged: after all writes had finished, process {} read {}, but process {} \
             read {other_value}{PROOF}the reads ended at {} and {}",
            one.process,
            binding(&one.key, &value),
            other.process,
            done_at(one),
            done_at(other),
        ),
        operations,
        key: named_key(&one.key),
        at_ns: Some(one.complete.ns.max(other.complete.ns)),
        ..Anomaly::default()
    }
}

#[cfg(test)]
mod tests {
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
}
