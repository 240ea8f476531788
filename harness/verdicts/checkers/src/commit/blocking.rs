//! BLOCK: no participant of a transaction stays in doubt forever.
//!
//! Valid: the coordinator crashes, restarts, and sends its decision to the shards.
//! ```text
//! shard   prepared 7 ──────────────────────────── committed 7
//!            coordinator ✗ ………………… back
//! ```
//! Invalid, because the restarted coordinator has lost its decision:
//! ```text
//! shard   prepared 7 ──────────────────────────────────────────▶
//!            coordinator ✗ ………………… back               │ bound
//! ```
//! The bound counts from the heal of the faults, or from the prepare if that is later. A part that
//! the node has forgotten is not in doubt: see [`crate::commit::atomicity`].
//!
//! Source: Bernstein, Hadzilacos, Goodman 1987, §7.3 (AC5: once all failures are repaired, all
//! processes reach a decision); Skeen 1981 (blocking).

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::gate::Unit;
use wrack_history::{
    Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, Settings, duration,
};

use crate::commit::promised::{Part, transactions};
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::tally::KeepFirst;
use crate::support::words::{self};
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "BLOCK",
        name: "bounded in-doubt time",
        doc: "A node that has prepared its part of a transaction learns the outcome within the \
              bound, once the faults are healed.\n\n\
              Each node records when it prepares its part, and when it commits or aborts it. \
              Between the two the node can decide nothing, and its locks stay held. While a fault \
              lasts, this may take any time: that is the price of the protocol. After the heal it \
              must take no longer than `within`.\n\n\
              Typical causes of a violation: a coordinator keeps its decisions only in memory; it \
              sends a decision once and never repeats it; participants in doubt do not ask for the \
              outcome; the owner of a lock has crashed.",
        parameters: &[ParameterInfo::duration(
            "within",
            3 * duration::SECOND,
            "Longest time that a node may stay in doubt after the faults end.",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let within = settings.duration("within").expect("it has a default");
    judgement.bound = Some(duration::format(within));
    let transactions = transactions(evidence.facts);
    if transactions.is_empty() {
        judgement.doubt("no node recorded a prepared transaction");
    }
    let (mut longest, mut early) = (0, 0_u64);
    for (number, transaction) in &transactions {
        for (node, part) in &transaction.parts {
            judgement.examine("parts", 1);
            let Some((from, until)) = doubt(part, evidence.phases.end_ns) else {
                continue;
            };
            longest = longest.max(until - from);
            let counted = from.max(evidence.phases.heal_ns);
            let open = part.settled.is_none();
            if until.saturating_sub(counted) <= within {
                // It could still have been settled in time in a longer run.
                early += u64::from(open && until < counted.saturating_add(within));
                continue;
            }
            let place = (*number, *node);
            let fact = Fact::Prepared { operation: transaction.operation, transaction: *number };
            let conflict = Conflict::unmet(FactRecord { ns: from, node: *node, fact });
            judgement.keep_first(
                anomaly(evidence, place, transaction.operation, (from, until)),
                conflict,
            );
        }
    }
    judgement.observed =
        Some(format!("in doubt for {} at most", duration::beside(longest, within)));
    judgement.compare(within, longest, Unit::Ns);
    if early > 0 && evidence.phases.end_ns < evidence.phases.heal_ns.saturating_add(within) {
        judgement.doubt("the run ended before the time limit was up");
    }
    judgement
}

/// The start and the end of the time in which a node could not decide.
fn doubt(part: &Part, end_ns: u64) -> Option<(u64, u64)> {
    let (from, _) = part.prepared?;
    let settled = part.settled.map(|(ns, _)| ns);
    let until = part.forgotten.into_iter().chain(settled).min().unwrap_or(end_ns);
    Some((from, until.max(from)))
}

fn anomaly(
    evidence: &Evidence<'_>,
    (number, node): (u64, NodeIndex),
    operation: u64,
    (from, until): (u64, u64),
) -> Anomaly {
    let participant = words::node(evidence.nodes, node);
    let what = match evidence.history.operation(operation) {
        Some(operation) => request(operation),
        None => format!("transaction {number}"),
    };
    let settled = if until == evidence.phases.end_ns { "the run ended at " } else { "" };
    let explanation = Wording::new(
        "Blocked transaction",
        format!(
            "{participant} prepared {what} at {} and was left in doubt until {settled}{}",
            duration::seconds(from),
            duration::seconds(until)
        ),
    )
    .with_proof(format!("the faults had ended at {}", duration::seconds(evidence.phases.heal_ns)));
    Anomaly { operations: vec![operation], at_ns: Some(until), ..explanation.into() }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;
    use wrack_history::{Setting, Settings};

    use super::GUARANTEE;
    use crate::commit::promised::testing::facts;
    use crate::support::story::Case;

    /// Faults are healed at 100 ms, the bound is 50 ms.
    fn case(text: &str, end_ms: u64) -> Case<'static> {
        let settings = Settings::default().with("within", Setting::Duration(50 * MILLISECOND));
        let case = GUARANTEE.on("bank", "p1 transfer - [1,2,3] 1..?").facts(facts(text));
        case.phases(100, end_ms, end_ms).settings(settings)
    }

    #[test]
    fn a_part_may_stay_in_doubt_until_the_bound_after_the_heal() {
        case("1 n1 prepared 0\n140 n1 committed 0", 300).accepts();
        case("260 n1 prepared 0", 300).accepts();
        case("1 n1 prepared 0\n2 n1 booted", 300).accepts();
        case("1 n1 prepared 0", 120).doubts("the run ended before the time limit was up");
        case("", 300).doubts("no node recorded a prepared transaction");
    }

    #[test]
    fn a_part_in_doubt_after_the_bound_is_an_anomaly() {
        let blocked = "Blocked transaction: n2 prepared transfer(3 from 1 to 2) at 0.001 s and \
            was left in doubt until";
        let proof = "Proof: the faults had ended at 0.100 s";
        case("1 n1 prepared 0\n50 n1 booted\n51 n1 prepared 0", 300)
            .rejects(&format!("{blocked} the run ended at 0.300 s. {proof}"));
        case("1 n1 prepared 0\n200 n1 aborted 0", 300)
            .rejects(&format!("{blocked} 0.200 s. {proof}"));
    }
}
