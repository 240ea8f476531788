//! Losses in causal order: a write is lost only if its replica had applied the kept write before.
//!
//! ```text
//! n1  applies 1 ─ accepts 2 ─ ok        final read = 1     invalid: n1 knew 1 when it accepted 2
//! n2  accepts 2 ─ ok ─ applies 1        final read = 1     valid: 2 is a silent drop, if 1 was done before
//! ```

use wrack_history::{Judgement, Operation};

use super::{Losses, Lost, lost_writes, replaced};
use crate::Evidence;
use crate::replication::deliveries::{Deliveries, Object};
use crate::support::final_reads::final_reads;
use crate::support::tally::KeepFirst;

/// Judges every key by its final reads.
pub(super) fn judge<'a>(
    evidence: &Evidence<'a>,
    judgement: &mut Judgement,
    losses: &mut Losses<'a>,
) {
    let deliveries = Deliveries::of(evidence.facts);
    let by_key = evidence.by_key();
    let nothing = Object::default();
    judgement.examine("silent drops", 0);
    for (key, reads) in final_reads(evidence) {
        judgement.examine("final reads", reads.len() as u64);
        let object = deliveries.0.get(key).unwrap_or(&nothing);
        let (mut dropped, mut worst) = (0, None::<Lost<'_>>);
        for read in &reads {
            let in_real_time = lost_writes(&by_key[key], read, evidence.initial);
            dropped = dropped.max(in_real_time.map_or(0, |found| found.writes.len()));
            let found = lost_causally(&by_key[key], read, evidence, object);
            found.iter().for_each(|found| losses.add(&found.writes));
            worst = worst.or(found);
        }
        let causally = worst.as_ref().map_or(0, |found| found.writes.len());
        judgement.examine("silent drops", dropped.saturating_sub(causally) as u64);
        if let Some(found) = worst {
            judgement.keep_first(found.anomaly(), found.conflict());
        }
    }
    if deliveries.0.is_empty() {
        judgement.doubt("no replica recorded the writes that it had applied");
    }
}

/// The writes that this read proves to be lost in causal order.
fn lost_causally<'a>(
    operations: &[&'a Operation],
    read: &'a Operation,
    evidence: &Evidence<'_>,
    object: &Object,
) -> Option<Lost<'a>> {
    let mut found = replaced(operations, read, evidence.initial)?;
    found.causally = true;
    if let Some(instead) = found.instead {
        let kept: Vec<usize> = object.of_operation(instead.id).collect();
        let knew = |write: usize| kept.iter().any(|kept| object.has_seen(write, *kept));
        found.writes.retain(|write| {
            let mut updates = object.of_operation(write.id).peekable();
            updates.peek().is_some() && updates.all(knew)
        });
    }
    (!found.writes.is_empty()).then_some(found)
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use crate::effects::lost::GUARANTEE;
    use crate::replication::deliveries::testing::{Delivery, delivered};
    use crate::support::story::Case;

    fn case(deliveries: &[Delivery<'_>]) -> Case<'static> {
        let order = Setting::Choice("causal".into());
        let history = "p1 write k 1 10..20
                       p2 write k 2 25..35
                       p4 read  k - 100..110 1";
        GUARANTEE
            .on("register", history)
            .phases(50, 90, 120)
            .settings(Settings::default().with("order", order))
            .facts(delivered(deliveries))
    }

    #[test]
    fn a_write_whose_replica_had_applied_the_kept_one_is_lost() {
        case(&[(0, 11, &[(0, 0)], 0), (1, 24, &[(0, 0)], 0), (1, 26, &[(1, 1)], 0)]).rejects(
            "Lost write: write(2) on k was acknowledged, but the final read returned the older \
             value 1, which its replica had already applied. Proof: the last acknowledgement was \
             at 0.035 s, and the final read at 0.110 s",
        );
    }

    #[test]
    fn a_write_that_is_later_in_real_time_alone_is_a_silent_drop() {
        let case = case(&[(0, 11, &[(0, 0)], 0), (1, 26, &[(1, 1)], 0), (1, 40, &[(0, 0)], 0)]);
        case.accepts();
        assert_eq!(case.judge().examined["silent drops"], 1);
    }

    #[test]
    fn a_run_without_recorded_deliveries_is_unknown() {
        case(&[]).doubts("no replica recorded the writes that it had applied");
    }
}
