//! AUD: the audit trail has one entry for each effect, and keeps it.
//!
//! Valid: the entry follows its effect.
//! ```text
//! store  write 7 ── write 8
//! trail     entry of 7 ── entry of 8
//! ```
//! Invalid, because one effect never got its entry:
//! ```text
//! store  write 7 ── write 8
//! trail                   entry of 8
//! ```

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::duration::{self, seconds};
use wrack_history::fact::Reported;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, Settings};

use crate::explanation::Wording;
use crate::phrase::request;
use crate::support::anomaly::fact_at;
use crate::support::effects::by_operation;
use crate::support::tally::KeepFirst;
use crate::support::words::times;
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "AUD",
        name: "complete audit trail",
        doc: "Each operation that took effect has exactly one entry in the audit trail, no other \
              operation has one, and each entry is kept for `retention`.\n\n\
              The design reports its effects, each entry when it is durable, and the deletion of \
              entries. They are compared when no work is pending.\n\n\
              Typical causes of a violation: the entry is sent after the commit, and a crash or a lost \
              message comes in between; a log is rotated by size or by a shorter retention.",
        parameters: &[ParameterInfo::duration(
            "retention",
            3_600 * duration::SECOND,
            "Time for which an entry must be kept.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The numbers in `examined` of the operations with an effect, and of those whose entry is missing or was deleted early.
pub const AUDITED: [&str; 2] = ["effects", "effects without an entry"];

/// An entry of the trail.
pub struct Entry {
    /// When it became durable.
    pub written_ns: u64,
    /// When it was deleted.
    pub purged_ns: Option<u64>,
    /// The fact that reported it.
    record: FactRecord,
}

/// The entries of each operation. Of repeated reports the first counts.
pub fn entries(facts: &[FactRecord]) -> BTreeMap<u64, Vec<Entry>> {
    let mut trail = BTreeMap::new();
    for record @ FactRecord { ns, fact, .. } in facts {
        match *fact {
            Fact::Reported(Reported::Audited { operation, entry }) => {
                trail.entry(entry).or_insert_with(|| {
                    (operation, Entry { written_ns: *ns, purged_ns: None, record: record.clone() })
                });
            }
            Fact::Reported(Reported::Purged(last)) => {
                trail
                    .range_mut(..=last)
                    .for_each(|(_, (_, one))| _ = one.purged_ns.get_or_insert(*ns));
            }
            _ => {}
        }
    }
    let mut entries = BTreeMap::<u64, Vec<Entry>>::new();
    trail
        .into_values()
        .for_each(|(operation, entry)| entries.entry(operation).or_default().push(entry));
    entries
}

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let retention_ns = settings.duration("retention").expect("it has a default");
    let entries = entries(evidence.facts);
    let took_effect = by_operation(evidence.lasting_effects());
    let mut missing = 0;
    for operation in &evidence.history.operations {
        let found = entries.get(&operation.id).map_or(&[][..], Vec::as_slice);
        let (kind, wrong, at_ns, conflict) = match (took_effect.get(&operation.id), found) {
            (Some(effects), []) => {
                missing += 1;
                (
                    "Missing audit entry",
                    "took effect, but the audit trail has no entry for it".into(),
                    operation.complete.ns,
                    Conflict::unmet(effects[0]),
                )
            }
            (Some(_), [Entry { written_ns, purged_ns: Some(ns), record }])
                if ns - written_ns < retention_ns =>
            {
                missing += 1;
                let (written, purged) = (seconds(*written_ns), seconds(*ns));
                let purge = fact_at(evidence.facts, *ns, |record| {
                    matches!(record.fact, Fact::Reported(Reported::Purged(_)))
                });
                (
                    "Audit entry deleted early",
                    format!("was logged at {written}, but its entry was deleted at {purged}"),
                    *ns,
                    Conflict { offending: purge, ..Conflict::unmet(record) },
                )
            }
            (Some(_), [_]) | (None, []) => continue,
            (Some(_), [first, .., last]) => (
                "Duplicate audit entry",
                format!("was logged {}", times(found.len())),
                last.written_ns,
                Conflict::between(&last.record, &first.record),
            ),
            (None, [first, ..]) => (
                "False audit entry",
                "was logged but never took effect".into(),
                first.written_ns,
                Conflict::between(&first.record, operation),
            ),
        };
        let explanation = Wording::new(kind, format!("{} {wrong}", request(operation)));
        let anomaly = Anomaly {
            operations: vec![operation.id],
            key: Some(operation.key.clone()),
            at_ns: Some(at_ns),
            ..explanation.into()
        };
        judgement.keep_first(anomaly, conflict);
    }
    judgement.examine(AUDITED[0], took_effect.len() as u64);
    if missing > 0 {
        judgement.examine(AUDITED[1], missing);
    }
    if took_effect.is_empty() {
        judgement.doubt("the design recorded no effects");
    }
    judgement.observed = Some(format!("{missing} missing of {}", took_effect.len()));
    judgement
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::story::{Case, effects, facts};

    /// One write that takes effect, one that fails, and these reports.
    fn case(reports: Vec<(u64, Reported)>) -> Case<'static> {
        let reports = facts(reports.into_iter().map(|(ms, reported)| (0, ms, reported.into())));
        let history = "p1 write k 7 10..20\np2 write k 8 30..40 fail";
        GUARANTEE.on("register", history).facts([effects("k", &[(0, 7, 1)]), reports].concat())
    }

    fn audited(operation: u64, entry: u64) -> (u64, Reported) {
        (50, Reported::Audited { operation, entry })
    }

    #[test]
    fn effects_and_entries_correspond() {
        case(vec![audited(0, 1), audited(0, 1)]).accepts();
        let rejected = |reports, why: &str| case(reports).rejects(why);
        rejected(
            vec![],
            "Missing audit entry: write(7) on k took effect, but the audit trail has no entry for \
             it",
        );
        rejected(
            vec![audited(0, 1), audited(0, 2)],
            "Duplicate audit entry: write(7) on k was logged twice",
        );
        rejected(
            vec![audited(0, 1), audited(1, 2)],
            "False audit entry: write(8) on k was logged but never took effect",
        );
    }

    #[test]
    fn an_entry_may_be_deleted_only_after_its_retention() {
        let purged = |ms| case(vec![audited(0, 1), (ms, Reported::Purged(1))]);
        purged(3_600_050).accepts();
        let why = "Audit entry deleted early: write(7) on k was logged at 0.050 s, but its entry \
            was deleted at 2.000 s";
        purged(2_000).rejects(why);
    }
}
