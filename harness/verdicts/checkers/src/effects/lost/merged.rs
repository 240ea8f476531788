//! LOST for carts and for registers with concurrent values: a final read lacks an acknowledged
//! change, and the rules of the type do not explain that.

use wrack_history::{Anomaly, Conflict, Judgement};

use super::Losses;
use crate::Evidence;
use crate::consistency::staleness::told;
use crate::consistency::timing::Clocks;
use crate::explanation::Wording;
use crate::support::anomaly::anomaly_of;
use crate::support::changes::{Kind, Object, Objects, Seen, Sight, Unplaced};
use crate::support::final_reads::final_reads;
use crate::support::tally::{KeepFirst, some_ids};
use crate::support::words::{done_at, reading};

pub(super) fn judge<'a>(
    evidence: &Evidence<'a>,
    kind: Kind,
    judgement: &mut Judgement,
    losses: &mut Losses<'a>,
) {
    let objects = Objects::of(evidence, kind);
    let keys = match objects.by_key(Sight::new(Clocks::default(), Seen::Acknowledged)) {
        Ok(keys) => keys,
        Err(reason) => return judgement.doubt(reason),
    };
    let finals = final_reads(evidence);
    for ((key, operations), parts) in evidence.by_key().iter().zip(keys) {
        let Some(finals) = finals.get(key) else { continue };
        judgement.examine("final reads", finals.len() as u64);
        for mut part in parts {
            part.reads.retain(|read| finals.iter().any(|one| one.id == read.operation.id));
            let acknowledged = part.changes.iter().filter(|change| change.is_acknowledged());
            judgement.examine("acknowledged writes", acknowledged.count() as u64);
            let lost = lost(&part, judgement);
            let lost = operations.iter().copied().filter(|one| lost.contains(&one.id));
            losses.add(&lost.collect::<Vec<_>>());
        }
    }
}

/// The ids of the lost changes, of which the first one becomes an anomaly. A sum shows only that
/// one is lost, not which.
fn lost(object: &Object<'_>, judgement: &mut Judgement) -> Vec<u64> {
    let (rules, mut lost) = (object.rules(), Vec::new());
    let mut known_ns: Vec<Option<u64>> = (object.changes.iter())
        .map(|one| one.acknowledged_ns().filter(|_| one.operation.function != "remove"))
        .collect();
    while lost.is_empty() || object.kind != Kind::Counter {
        let mut first = None;
        for (read, behind) in object.reads.iter().zip(rules.behind(&known_ns)) {
            if let Some(Unplaced::Impossible(why) | Unplaced::Undecided(why)) = behind.unplaced {
                judgement.doubt(told(object.names, read.operation, &why));
            }
            first = first.or(behind.missed.map(|missed| (read.operation, missed.change)));
        }
        let Some((read, position)) = first else { break };
        let change = &object.changes[position];
        if lost.is_empty() {
            let lack = object.lack(change);
            let at = done_at(change.operation);
            let why = Wording::new(
                "Lost write",
                format!("the final value {} {lack}, which was acknowledged at {at}", reading(read)),
            );
            let operations = some_ids([change.operation, read]);
            let conflict = Conflict::between(read, change.operation);
            judgement.keep_first(Anomaly { operations, ..anomaly_of(read, why) }, conflict);
        }
        lost.push(change.operation.id);
        known_ns[position] = None;
    }
    lost
}

#[cfg(test)]
mod tests {
    use crate::effects::lost::GUARANTEE;

    #[test]
    fn a_final_read_of_a_cart_or_of_siblings_has_every_acknowledged_change() {
        let cart =
            |found| format!("p1 add k 7 0..1\n p1 increment k 2 2..3\n p2 read k - 8..9 {found}");
        GUARANTEE.on("cart", &cart("[2,[7]]")).accepts();
        GUARANTEE.on("cart", &cart("[2,[]]")).rejects(
            "Lost write: the final value k = [2, []] lacks add(7) by process 1, which was \
             acknowledged at 0.001 s",
        );
        let observed = |model, history: &str| GUARANTEE.on(model, history).judge().observed;
        assert_eq!(observed("cart", &cart("[0,[]]")).unwrap(), "2 lost");
        let writes = "p1 write k 1 0..1\n p1 write k 2 2..3\n p1 write k 3 4..5\n p2 read k - 8..9";
        assert_eq!(observed("register", &format!("{writes} [3]")).unwrap(), "0 lost");
        assert_eq!(observed("register", &format!("{writes} [1]")).unwrap(), "2 lost");
    }
}
