//! DUP: each operation takes effect at most once, and a failed one never.
//!
//! Valid: the response was lost, the client retried, and the design recognised the retry.
//! ```text
//! client  charge 7 ──x        charge 7 (again) ── ok
//! effects     7 at 41                  (the same)
//! ```
//! Invalid, because the retry took effect again:
//! ```text
//! client  charge 7 ──x        charge 7 (again) ── ok
//! effects     7 at 41              7 at 52
//! ```
//! [`crate::effects::missing`] is the other half of exactly-once.

use wrack_guarantees::sequential::may_change;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings};

use super::reporters;
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::anomaly_of;
use crate::support::effects::{Effect, by_operation};
use crate::support::tally::KeepFirst;
use crate::support::words::{list, times};
use crate::{Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "DUP",
        name: "no duplicate effects",
        doc: "An operation takes effect at most once, even if it is retried, redelivered or \
              replayed. An operation that the client knows to have failed takes no effect.\n\n\
              The harness gives each operation an opaque identity that the design passes on. The \
              design records every effect with its position in the order of the authority. The \
              same position recorded by several replicas is one effect; two positions are two \
              effects.\n\n\
              Typical causes of a violation: a retry without an idempotency key; a relay that \
              crashes between publishing a message and marking it as sent; two relays that process \
              the same message without a claim; a request that the network duplicates.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    if evidence.effects().is_empty() {
        judgement.doubt("the design recorded no effects");
    }
    let lasting = evidence.lasting_effects().count();
    let of_operation = by_operation(evidence.lasting_effects());
    judgement.examine("effects", lasting as u64);
    judgement.examine("operations", of_operation.len() as u64);
    let ambiguity = reporters::ambiguity(evidence);
    let mut extra = 0;
    for operation in &evidence.history.operations {
        let Some(effects) = of_operation.get(&operation.id) else {
            continue;
        };
        let allowed = u64::from(operation.outcome != Outcome::Fail && may_change(operation));
        let of_one_kind = ambiguity.as_ref().map(|_| most_of_one_kind(evidence, effects));
        let effects = of_one_kind.as_deref().unwrap_or(&effects[..]);
        let surplus = (effects.len() as u64).saturating_sub(allowed);
        extra += surplus;
        if surplus > 0 {
            let conflict = match effects[..] {
                [first, second, ..] if allowed > 0 => Conflict::between(second, first),
                _ => Conflict::between(effects[0], operation),
            };
            judgement.keep_first(anomaly(evidence.names(), operation, effects), conflict);
        }
    }
    judgement.observed = Some(format!("{extra} duplicate effects in {lasting}"));
    if let Some(reason) = ambiguity.filter(|_| extra == 0) {
        judgement.doubt(reason);
    }
    judgement
}

/// The effects at the kind of node that has the most of them.
fn most_of_one_kind<'e>(evidence: &Evidence<'_>, effects: &[&'e Effect]) -> Vec<&'e Effect> {
    let kind = |effect: &Effect| reporters::kind(evidence, effect.node);
    let alike = |one: &&Effect| {
        Vec::from_iter(effects.iter().copied().filter(|other| kind(other) == kind(one)))
    };
    effects.iter().map(alike).max_by_key(Vec::len).unwrap_or_default()
}

fn anomaly(names: Names<'_>, operation: &Operation, effects: &[&Effect]) -> Anomaly {
    let when =
        |effect: &&Effect| format!("at {} (position {})", seconds(effect.ns), effect.position);
    let applied: Vec<String> = effects.iter().map(when).collect();
    let what = request(operation);
    let headline = match operation.outcome {
        Outcome::Fail => Wording::new(
            "Unexpected effect",
            format!("{what} was reported as failed but was applied anyway"),
        ),
        _ if !may_change(operation) => {
            Wording::new("Unexpected effect", format!("{what} was refused but was applied anyway"))
        }
        _ => {
            Wording::new("Duplicate effect", format!("{what} was applied {}", times(effects.len())))
        }
    };
    let explanation =
        headline.with_proof(format!("{} took effect {}", names.noun(operation), list(&applied)));
    let at_ns = effects.iter().map(|effect| effect.ns).max();
    Anomaly { at_ns, ..anomaly_of(operation, explanation) }
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::support::story::effects;

    #[test]
    fn records_of_several_replicas_for_one_position_are_one_effect() {
        GUARANTEE
            .on("counter", "p1 add k 7 10..20 7")
            .facts(effects("k", &[(0, 7, 1), (0, 7, 1), (0, 7, 1)]))
            .accepts();
    }

    #[test]
    fn an_effect_at_a_second_position_is_a_second_effect() {
        GUARANTEE
            .on("counter", "p1 add k 7 10..20 7")
            .facts(effects("k", &[(0, 7, 1), (0, 14, 3)]))
            .rejects(
                "Duplicate effect: add(7) on k was applied twice. Proof: add(7) by process 1 took \
                 effect at 0.000 s (position 1) and at 0.000 s (position 3)",
            );
    }

    #[test]
    fn a_failed_or_refused_operation_takes_no_effect() {
        GUARANTEE
            .on("counter", "p1 add k 7 10..20 fail")
            .facts(effects("k", &[(0, 7, 1)]))
            .rejects(
                "Unexpected effect: add(7) on k was reported as failed but was applied anyway. \
                 Proof: add(7) by process 1 took effect at 0.000 s (position 1)",
            );
        GUARANTEE
            .on("cas-register", "p1 cas k [1,2] 10..20 false")
            .facts(effects("k", &[(0, 2, 5)]))
            .rejects(
                "Unexpected effect: cas(1, 2) on k was refused but was applied anyway. Proof: \
                 cas(1, 2) by process 1 took effect at 0.000 s (position 5)",
            );
    }

    #[test]
    fn a_design_that_records_no_effects_is_unknown() {
        GUARANTEE.on("counter", "p1 add k 7 10..20").doubts("the design recorded no effects");
    }
}
