//! Reads that returned malformed data. No client wrote such data, so they violate PHANTOM in every workload.
//!
//! Such a read has no result that a model could judge. Its error begins with [`DAMAGED`], and shows the data.

use std::collections::BTreeSet;

use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Conflict, History, Judgement, Operation, Outcome, Value};

use crate::Names;
use crate::consistency::phantom::GUARANTEE;
use crate::explanation::Wording;
use crate::support::anomaly::anomaly_of;
use crate::support::register::is_refused;
use crate::support::tally::KeepFirst;
use crate::support::words::{done_at, of};

/// The beginning of the error of a read whose answer was complete, successful and malformed.
pub const DAMAGED: &str = "the answer is damaged: ";
/// The functions of workloads that store data, apart from transactions.
const CHANGES: [&str; 11] = [
    "add",
    "append",
    "buy",
    "cas",
    "charge",
    "delete",
    "increment",
    "publish",
    "remove",
    "transfer",
    "write",
];

/// Adds the damaged reads of a history to the judgement of PHANTOM, also if that was not asked for.
pub fn judge_damage(names: Names<'_>, history: &History, judgements: &mut Vec<Judgement>) {
    let code = GUARANTEE.info.code;
    let damaged = history.operations.iter().filter_map(|read| {
        Some((read, read.details.as_ref()?.error.as_ref()?.strip_prefix(DAMAGED)?))
    });
    for (read, data) in damaged {
        let place = judgements.iter().position(|one| one.code == code).unwrap_or_else(|| {
            let place = judgements.partition_point(|one| one.code.as_str() < code);
            judgements.insert(place, Judgement::new(code));
            place
        });
        judgements[place].examine("damaged reads", 1);
        let change = last_change(history, read);
        judgements[place]
            .keep_first(anomaly(names, read, data, change), Conflict::new(read, change));
    }
}

/// Of the operations that may have changed what a read reads, the last one that was invoked before it completed.
pub fn last_change<'a>(history: &'a History, read: &Operation) -> Option<&'a Operation> {
    let wanted = objects(read, |kind| kind == "r");
    let changes = |one: &Operation| match one.function.as_str() {
        "txn" => !objects(one, |kind| kind != "r").is_disjoint(&wanted),
        function => CHANGES.contains(&function),
    };
    let is_earlier = |one: &Operation| one.id != read.id && one.invoke.index < read.complete.index;
    let had_effect = |one: &Operation| one.outcome != Outcome::Fail && !is_refused(one);
    let mut latest_first = history.operations.iter().rev();
    latest_first
        .find(|one| one.key == read.key && is_earlier(one) && had_effect(one) && changes(one))
}

/// The objects of the micro-operations of some kinds.
fn objects(transaction: &Operation, is_kind: fn(&str) -> bool) -> BTreeSet<&Value> {
    let all = transaction.argument.as_list().unwrap_or_default().iter();
    all.filter_map(|micro| match micro.as_list()? {
        [Value::Text(kind), object, _] if is_kind(kind) => Some(object),
        _ => None,
    })
    .collect()
}

fn anomaly(names: Names<'_>, read: &Operation, data: &str, change: Option<&Operation>) -> Anomaly {
    let last = change.map_or(String::new(), |change| {
        let end = match change.is_ok() {
            true => format!("acknowledged at {}", done_at(change)),
            false => format!("invoked at {} with unknown outcome", seconds(change.invoke.ns)),
        };
        format!("the last change was {}, {end}", names.noun(change))
    });
    let client = names.client(read);
    let key = of(read);
    let at = done_at(read);
    let explanation =
        Wording::new("Corrupt read", format!("{client} read damaged data{key} at {at}: {data}"))
            .with_proof(last);
    let operations = change.into_iter().chain([read]).map(|operation| operation.id).collect();
    Anomaly { operations, ..anomaly_of(read, explanation) }
}

#[cfg(test)]
mod tests {
    use super::{DAMAGED, judge_damage};
    use crate::support::story::history;

    /// The operation of process 2 has this error.
    fn check(text: &str, error: &str, expected: &[&str]) {
        let (mut history, mut judgements) = (history(text), Vec::new());
        let read = history.operations.iter_mut().find(|one| one.process == 2).unwrap();
        read.details.get_or_insert_default().error = Some(error.into());
        judge_damage(crate::Names::Processes, &history, &mut judgements);
        let anomalies = judgements.iter().flat_map(|judgement| &judgement.anomalies);
        assert_eq!(Vec::from_iter(anomalies.map(ToString::to_string)), expected);
    }

    #[test]
    fn a_damaged_read_is_told_with_the_last_change_of_its_data() {
        let (error, start) =
            (format!("{DAMAGED}\"\""), "Corrupt read: process 2 read damaged data");
        let counter = "p1 increment k 1 10..11
                       p1 increment k 2 12..13 fail
                       p1 increment j 3 14..15
                       p3 increment k 4 31..32
                       p2 read k - 20..30 fail";
        let last = "increment(1) by process 1, acknowledged at 0.011 s";
        let told = format!("{start} of k at 0.030 s: \"\". Proof: the last change was {last}");
        check(counter, &error, &[&told]);
        check(counter, "timeout", &[]);
        let lists = "p1 txn - [[append,1,7]] 10..?
                     p3 txn - [[append,2,8],[r,1,-]] 12..13
                     p2 txn - [[r,1,-]] 20..30 info";
        let last = "T0 by process 1, invoked at 0.010 s with unknown outcome";
        check(
            lists,
            &error,
            &[&format!("{start} at 0.030 s: \"\". Proof: the last change was {last}")],
        );
    }
}
