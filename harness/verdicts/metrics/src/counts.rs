//! Metrics that count: what checkers found, and incidents that nodes reported.

use wrack_checkers::{AUDITED, LOST_WRITES, UNVERIFIED_WRITES};
use wrack_history::catalogue::NamedDoc;
use wrack_history::fact::{Incident, Reported};
use wrack_history::{Fact, FactRecord, Judgement, Run, Verdict};
use wrack_plain_text::text::counted;

use super::Observed;

const UNDECIDED: Observed =
    Observed::Nothing("the guarantee that counts it is not promised, or unknown");

fn decided<'a>(run: &'a Run, code: &str) -> Option<&'a Judgement> {
    run.judgements.iter().find(|one| one.code == code && one.verdict != Verdict::Unknown)
}

fn number(judgement: &Judgement, what: &str) -> u64 {
    judgement.examined.get(what).copied().unwrap_or(0)
}

/// The number of these items that the checker of a guarantee found.
pub(super) fn examined(run: &Run, code: &str, what: &str) -> Observed {
    decided(run, code).map_or(UNDECIDED, |judgement| Observed::Number(number(judgement, what)))
}

/// The number of acknowledged writes that were lost; a lower bound if the run could have hidden further losses.
pub(super) fn lost_writes(run: &Run) -> Observed {
    let Some(judgement) = decided(run, "LOST") else { return UNDECIDED };
    let count = number(judgement, LOST_WRITES);
    let unverified = number(judgement, UNVERIFIED_WRITES);
    if unverified == 0 {
        return Observed::Number(count);
    }
    let remedy = if run.call_graph.is_some() {
        "a store with `data = \"set\"`"
    } else {
        "the workload append-set"
    };
    let beside = format!(
        "other operations could hide the loss of {}; {remedy} gives an exact count",
        counted(unverified, "writes")
    );
    Observed::AtLeast { count, beside }
}

/// The name under which a judgement counts reverts, such as refunds.
pub const REVERTS: &str = "reverts";
/// The same for the reverts that had nothing left to undo.
pub const DUPLICATE_REVERTS: &str = "duplicate reverts";

/// The share of lasting effects and reverts that repeat one of the same request, as the judgement counted them.
pub(super) fn duplicates(run: &Run) -> Observed {
    let Some(judgement) = decided(run, "DUP") else {
        return Observed::Nothing("no request had an effect there and succeeded");
    };
    let effects = number(judgement, "effects");
    Observed::Share {
        part: effects - number(judgement, "operations") + number(judgement, DUPLICATE_REVERTS),
        whole: effects + number(judgement, REVERTS),
    }
}

/// The share of effects whose entry is in the audit trail.
pub(super) fn audited(run: &Run) -> Observed {
    decided(run, "AUD").map_or(UNDECIDED, |judgement| {
        let [whole, missing] = AUDITED.map(|what| number(judgement, what));
        Observed::Share { part: whole - missing, whole }
    })
}

/// The times of the incidents of this kind.
pub(super) fn times(facts: &[FactRecord], incident: Incident) -> impl Iterator<Item = u64> {
    facts.iter().filter_map(move |record| match record.fact {
        Fact::Reported(Reported::Counted(one)) if one == incident => Some(record.ns),
        _ => None,
    })
}

/// Their number.
pub(super) fn incidents(
    facts: &[FactRecord],
    declared: &[NamedDoc],
    incident: Incident,
) -> Observed {
    match times(facts, incident).count() as u64 {
        0 if declared.iter().all(|fact| fact.name != incident.metric()) => {
            Observed::Nothing("the design does not report them")
        }
        number => Observed::Number(number),
    }
}
