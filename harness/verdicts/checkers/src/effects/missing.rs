//! MISS: each acknowledged operation takes effect.
//!
//! Valid: at the end of the quiet phase each ok write has a position in the order of the authority.
//! Invalid, because the order was stored, but its event was never published:
//! ```text
//! client  order 7 ── ok
//! effects   (none)
//! ```
//! [`crate::effects::duplicate`] is the other half of exactly-once.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::is_acknowledged_change;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::fact::Reported;
use wrack_history::{
    Anomaly, Conflict, Exhibit, Fact, FactRecord, Judgement, Operation, Settings, SmolStr, Value,
};

use super::reporters;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::anomaly_of;
use crate::support::tally::KeepFirst;
use crate::support::words::done_at;
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "MISS",
        name: "no missing effects",
        doc: "After the quiet phase every acknowledged operation has taken effect.\n\n\
              The harness gives each operation an opaque identity that the design passes on, and \
              the design records every effect. An ok write, add, append or successful cas without \
              an effect is missing. Operations that need not change anything are not judged: a \
              read, a refused cas, the removal of an element that may be absent, an element that \
              another operation also added.\n\n\
              Typical causes of a violation: a crash between two writes that should have been one \
              transaction; a consumer that commits its offset before it has done the work; two \
              different operations with the same idempotency key.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let effects = evidence.effects();
    let took_effect: FxHashSet<u64> = effects.iter().map(|effect| effect.operation).collect();
    let dead_letters = LazyCell::new(|| dead_letters(evidence));
    let (mut expected, mut missing) = (0, 0);
    for operation in owing_an_effect(evidence) {
        expected += 1;
        if took_effect.contains(&operation.id) || effects.is_empty() {
            continue;
        }
        missing += 1;
        let dead_letter = dead_letters.get(&operation.id).copied();
        let conflict =
            Conflict { offending: dead_letter.map(Exhibit::from), ..Conflict::unmet(operation) };
        judgement.keep_first(anomaly(operation, dead_letter.is_some()), conflict);
    }
    judgement.examine("effects", effects.len() as u64);
    judgement.examine("operations", expected);
    if effects.is_empty() {
        judgement.doubt("the design recorded no effects");
        return judgement;
    }
    if missing == 0
        && let Some(reason) = reporters::ambiguity(evidence)
    {
        judgement.doubt(reason);
        return judgement;
    }
    judgement.observed = Some(format!("{missing} missing of {expected}"));
    judgement
}

/// The operations that must take effect.
pub fn owing_an_effect<'a>(
    evidence: &Evidence<'a>,
) -> impl Iterator<Item = &'a Operation> + use<'a> {
    let operations = &evidence.history.operations;
    let doubled = if evidence.is_set() { added_by_several(operations) } else { BTreeSet::new() };
    operations.iter().filter(move |operation| {
        must_take_effect(operation) && !doubled.contains(&element(operation))
    })
}

fn must_take_effect(operation: &Operation) -> bool {
    let function = operation.function.as_str();
    let must = ["write", "add", "append", "cas", "increment", "enqueue", "push", "charge", "buy"];
    is_acknowledged_change(operation) && must.contains(&function)
}

fn element(operation: &Operation) -> (&SmolStr, &Value) {
    (&operation.key, &operation.argument)
}

/// Elements that several operations add to a set; only one of these operations needs an effect.
fn added_by_several(operations: &[Operation]) -> BTreeSet<(&SmolStr, &Value)> {
    let mut once = FxHashSet::default();
    let adds = operations.iter().filter(|operation| operation.function == "add");
    adds.map(element).filter(|element| !once.insert(*element)).collect()
}

/// The operations whose events became dead letters, each with the fact that says so.
fn dead_letters<'a>(evidence: &Evidence<'a>) -> FxHashMap<u64, &'a FactRecord> {
    let operations = evidence.facts.iter().filter_map(|record| match record.fact {
        Fact::Reported(Reported::DeadLettered(operation)) => Some((operation, record)),
        _ => None,
    });
    operations.collect()
}

fn anomaly(operation: &Operation, is_dead_letter: bool) -> Anomaly {
    let why = if is_dead_letter { ", because its event became a dead letter" } else { "" };
    let (what, at) = (request(operation), done_at(operation));
    anomaly_of(
        operation,
        Wording::new(
            "Missing effect",
            format!("{what} was acknowledged at {at} but never took effect{why}"),
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::effects;

    const HISTORY: &str = "p1 write k 7     10..20
                           p2 write k 8     11..21 fail
                           p3 write k 9     12..?
                           p4 cas   k [1,2] 13..23 false
                           p5 read  k -     30..31 7";

    #[test]
    fn only_acknowledged_operations_must_take_effect() {
        GUARANTEE.on("cas-register", HISTORY).facts(effects("k", &[(0, 7, 1)])).accepts();
    }

    #[test]
    fn an_ok_write_without_an_effect_is_missing() {
        GUARANTEE.on("cas-register", HISTORY).facts(effects("k", &[(2, 9, 1)])).rejects(
            "Missing effect: write(7) on k was acknowledged at 0.020 s but never took effect",
        );
    }

    #[test]
    fn a_design_that_records_no_effects_is_unknown() {
        GUARANTEE.on("register", HISTORY).doubts("the design recorded no effects");
    }
}
