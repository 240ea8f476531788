//! UNIQ: all generated identifiers of a key are unique.
//!
//! Valid: `generate = 1`, `generate = 2`, and one operation with unknown outcome, whose identifier
//! no client knows.
//! Invalid, because two clients got the same identifier:
//! ```text
//! p1  |- generate = 7 -|
//! p2      |- generate = 7 -|
//! ```
//! Source: the unique-ids workload of Jepsen and Maelstrom.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Settings, SmolStr, Value};

use crate::explanation::Wording;
use crate::support::anomaly::named_key;
use crate::support::tally::{KeepFirst, Tally, some_ids};
use crate::support::words::{done_at, list, of, short, times};
use crate::{Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "UNIQ",
        name: "unique identifiers",
        doc: "All generated identifiers are unique.\n\n\
              No two ok `generate` operations return the same value. Gaps and any order are \
              allowed. An operation with unknown outcome proves nothing.\n\n\
              Typical causes of a violation: every node has its own counter; after a crash a node \
              restarts from an earlier number; a clock moves backward.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let mut first = FxHashMap::<(&SmolStr, &Value), &Operation>::default();
    let mut doubled = FxHashMap::<u64, Vec<&Operation>>::default();
    let mut tally = Tally::default();
    let ok = |one: &&Operation| one.is_ok() && one.function == "generate";
    for operation in evidence.history.operations.iter().filter(ok) {
        judgement.examine("identifiers", 1);
        let known = *first.entry((&operation.key, &operation.result)).or_insert(operation);
        let again = known.id != operation.id;
        tally.look(operation, again);
        if again {
            doubled.entry(known.id).or_insert_with(|| vec![known]).push(operation);
        }
    }
    if first.is_empty() {
        judgement.doubt("no identifier was generated");
    }
    let mut doubled: Vec<Vec<&Operation>> = doubled.into_values().collect();
    doubled.sort_unstable_by_key(|operations| operations[0].invoke.index);
    for operations in &doubled {
        operations[1..].iter().for_each(|again| judgement.census.note_operation(again.id));
        judgement.keep_first(
            anomaly(evidence.names(), operations),
            Conflict::of_rivals(operations[0], operations[1]),
        );
    }
    judgement.observed = Some(format!("{} returned more than once", doubled.len()));
    tally.tell(&mut judgement);
    judgement
}

fn anomaly(names: Names<'_>, operations: &[&Operation]) -> Anomaly {
    let first = operations[0];
    let told: Vec<String> = operations
        .iter()
        .map(|one| format!("to {} at {}", names.client(one), done_at(one)))
        .collect();

    let explanation = Wording::new(
        "Duplicate ID",
        format!("{}{} was handed out {}", short(&first.result), of(first), times(operations.len())),
    )
    .with_proof(format!("it was returned {}", list(&told)));
    Anomaly {
        operations: some_ids(operations.iter().copied()),
        key: named_key(&first.key),
        at_ns: operations.iter().map(|one| one.complete.ns).max(),
        ..explanation.into()
    }
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;

    #[test]
    fn identifiers_that_differ_are_valid_in_any_order() {
        let history = "p1 generate ids - 10..20 7
                       p2 generate ids - 11..21 3
                       p3 generate ids - 12..?";
        GUARANTEE.on("unique-ids", history).accepts();
    }

    #[test]
    fn an_identifier_that_two_clients_got_is_an_anomaly() {
        let case = GUARANTEE.on(
            "unique-ids",
            "p1 generate ids - 10..20 7
             p2 generate ids - 11..21 7
             p2 generate ids - 22..23 8",
        );
        case.rejects(
            "Duplicate ID: 7 of ids was handed out twice. Proof: it was returned to process 1 at \
             0.020 s and to process 2 at 0.021 s",
        );
    }

    #[test]
    fn a_history_without_identifiers_is_unknown() {
        GUARANTEE.on("unique-ids", "p1 generate ids - 10..?").doubts("no identifier was generated");
    }
}
