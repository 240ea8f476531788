//! ATOM: a transaction commits on every participant or on none.
//!
//! Valid: both shards prepare, and both commit.
//! ```text
//! shard 1   prepared 7 ─────── committed 7
//! shard 2     prepared 7 ──────────── committed 7
//! ```
//! Invalid, because the second shard aborted after a timeout:
//! ```text
//! shard 1   prepared 7 ─────── committed 7
//! shard 2     prepared 7 ─ aborted 7
//! ```
//! Only transactions of operations that change something count. A part in doubt is no violation
//! here: see [`crate::commit::blocking`].
//!
//! Source: Gray 1978; Bernstein, Hadzilacos, Goodman 1987, §7.3 (AC1 to AC5).

use std::collections::BTreeMap;

use wrack_guarantees::sequential::may_change;
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::duration::seconds;
use wrack_history::{
    Anomaly, Conflict, Exhibit, Fact, Judgement, NodeIndex, Operation, Settings, Value,
};

use crate::commit::promised::{Transaction, transactions};
use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::fact_at;
use crate::support::tally::KeepFirst;
use crate::support::words::{done_at, node};
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "ATOM",
        name: "atomic commitment",
        doc: "A transaction with several participants commits on all of them or on none.\n\n\
              Each node records when it prepares its part, and when it has finally committed or \
              aborted it. A violation is: one node commits while another aborts, or has forgotten \
              a part that it had prepared; one node both commits and aborts the same part; an \
              operation completes with ok, but no node committed. A part that is still in doubt is \
              no violation.\n\n\
              Typical causes of a violation: a node decides alone after a timeout (heuristic \
              abort); a prepare record was not on disk when the node crashed; the coordinator sent \
              a decision before it was durable; a dual write without a commit protocol.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let transactions = transactions(evidence.facts);
    if transactions.is_empty() {
        judgement.doubt("no node recorded a prepared transaction");
    }
    let operations: BTreeMap<u64, &Operation> =
        evidence.history.operations.iter().map(|one| (one.id, one)).collect();
    let mut broken = 0;
    let mut tell = |judgement: &mut Judgement, found: Option<(Anomaly, Conflict)>| {
        if let Some((anomaly, conflict)) = found {
            broken += 1;
            judgement.keep_first(anomaly, conflict);
        }
    };
    let mut of_operation = BTreeMap::<u64, Vec<&Transaction>>::new();
    for transaction in transactions.values() {
        judgement.examine("transactions", 1);
        judgement.examine("parts", transaction.parts.len() as u64);
        let Some(operation) = operations.get(&transaction.operation) else {
            continue;
        };
        if may_change(operation) {
            of_operation.entry(operation.id).or_default().push(transaction);
            tell(&mut judgement, torn(evidence, operation, transaction));
        }
    }
    for (operation, transactions) in of_operation {
        tell(&mut judgement, missing(operations[&operation], &transactions));
    }
    judgement.observed =
        Some(format!("{broken} of {} transactions not atomic", transactions.len()));
    judgement
}

/// A transaction that committed on one node, but not on another.
fn torn(
    evidence: &Evidence<'_>,
    operation: &Operation,
    transaction: &Transaction,
) -> Option<(Anomaly, Conflict)> {
    let name = |index| node(evidence.nodes, index);
    let what = request(operation);
    let settled = |node, ns, committed| outcome(evidence, operation, node, ns, committed);
    let both = transaction
        .parts
        .iter()
        .find_map(|(node, part)| Some((*node, part.settled?, part.contradicted?)));
    if let Some((node, (first_ns, committed), ns)) = both {
        let explanation = Wording::new(
            "Conflicting outcomes",
            format!("{} both committed and aborted its part of {what}", name(node)),
        )
        .with_proof(format!("it changed the outcome at {}", seconds(ns)));
        let conflict = Conflict {
            offending: settled(node, ns, !committed),
            contradicted: settled(node, first_ns, committed),
            ..Conflict::default()
        };
        return Some((anomaly(operation, ns, explanation), conflict));
    }
    let (done, done_ns) = transaction.done()?;
    let (other, ns, why) =
        transaction.parts.iter().find_map(|(node, part)| match (part.settled, part.forgotten) {
            (Some((ns, false)), _) => Some((*node, ns, "aborted its part")),
            (None, Some(ns)) => Some((*node, ns, "forgot the part that it had prepared")),
            _ => None,
        })?;
    let explanation = Wording::new(
        "Partial commit",
        format!(
            "{} committed its part of {what} at {}, but {} {why} at {}",
            name(done),
            seconds(done_ns),
            name(other),
            seconds(ns)
        ),
    );
    let commit = settled(done, done_ns, true);
    let restart = || {
        fact_at(evidence.facts, ns, |record| {
            record.node == other && matches!(record.fact, Fact::Booted { .. })
        })
    };
    let conflict = match settled(other, ns, false) {
        Some(abort) if ns < done_ns => {
            Conflict { offending: commit, ..Conflict::unmet(abort) }.mutual()
        }
        None => Conflict { offending: restart(), contradicted: commit, ..Conflict::default() },
        abort => {
            Conflict { offending: abort, contradicted: commit, ..Conflict::default() }.mutual()
        }
    };
    Some((anomaly(operation, ns.max(done_ns), explanation), conflict))
}

/// The fact with which a node committed or aborted its part of an operation at this time.
fn outcome(
    evidence: &Evidence<'_>,
    of: &Operation,
    node: NodeIndex,
    ns: u64,
    is_commit: bool,
) -> Option<Exhibit> {
    fact_at(evidence.facts, ns, |record| {
        let Fact::Settled { operation, committed, .. } = record.fact else { return false };
        record.node == node && operation == of.id && committed == is_commit
    })
}

/// An operation that completed with ok, although no node committed it or still can.
fn missing(operation: &Operation, transactions: &[&Transaction]) -> Option<(Anomaly, Conflict)> {
    let refused = operation.result == Value::Bool(false);
    let open = transactions.iter().any(|transaction| {
        transaction.parts.values().any(|part| match part.settled {
            Some((_, done)) => done || part.contradicted.is_some(),
            None => part.forgotten.is_none(),
        })
    });
    if !operation.is_ok() || refused || open {
        return None;
    }
    let explanation = Wording::new(
        "Lost transaction",
        format!(
            "{} was acknowledged at {}, but every node aborted or forgot its part",
            request(operation),
            done_at(operation)
        ),
    );
    Some((anomaly(operation, operation.complete.ns, explanation), Conflict::unmet(operation)))
}

fn anomaly(operation: &Operation, ns: u64, explanation: Wording) -> Anomaly {
    Anomaly { operations: vec![operation.id], at_ns: Some(ns), ..explanation.into() }
}

#[cfg(test)]
mod tests {
    use super::GUARANTEE;
    use crate::commit::promised::testing::facts;
    use crate::support::story::Case;

    /// A transfer that completed with ok (id 0), and one that was refused (id 1).
    const STORY: &str = "p1 transfer - [1,2,3] 1..20\np2 transfer - [1,2,9] 30..40 false";

    fn case(text: &str) -> Case<'static> {
        GUARANTEE.on("bank", STORY).facts(facts(text))
    }

    #[test]
    fn all_parts_commit_or_none() {
        for text in [
            "1 n1 prepared 0\n2 n2 prepared 0\n8 n1 committed 0\n9 n2 committed 0
             30 n1 prepared 1\n31 n1 aborted 1",
            // The first transaction met a lock and aborted, the second committed.
            "1 n1 prepared 0\n2 n1 aborted 0\n3 n1 prepared 100\n4 n1 committed 100",
            // In doubt, also across a restart.
            "1 n1 prepared 0\n2 n2 prepared 0\n8 n1 committed 0\n9 n2 booted\n9 n2 prepared 0",
        ] {
            case(text).accepts();
        }
    }

    #[test]
    fn a_part_that_is_aborted_or_forgotten_breaks_atomicity() {
        case("1 n1 prepared 0\n2 n2 prepared 0\n5 n2 aborted 0\n8 n1 committed 0").rejects(
            "Partial commit: n2 committed its part of transfer(3 from 1 to 2) at 0.008 s, but n3 \
             aborted its part at 0.005 s",
        );
        // Facts count nodes from 0, and the fourth has no name.
        case("1 n1 prepared 0\n2 n3 prepared 0\n5 n3 booted\n8 n1 committed 0").rejects(
            "Partial commit: n2 committed its part of transfer(3 from 1 to 2) at 0.008 s, but \
             node 3 forgot the part that it had prepared at 0.005 s",
        );
        case("1 n1 prepared 0\n5 n1 aborted 0\n8 n1 committed 0").rejects(
            "Conflicting outcomes: n2 both committed and aborted its part of transfer(3 from 1 to \
             2). Proof: it changed the outcome at 0.008 s",
        );
    }

    #[test]
    fn an_acknowledged_operation_commits_on_some_node() {
        case("1 n1 prepared 0\n5 n1 booted").rejects(
            "Lost transaction: transfer(3 from 1 to 2) was acknowledged at 0.020 s, but every \
             node aborted or forgot its part",
        );
    }
}
