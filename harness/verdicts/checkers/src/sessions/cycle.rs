//! Explains obligations that no order of versions can meet.
//!
//! Such a cycle proves that one of its operations is too old, but not always which. The headline blames one operation only if
//! the order of the writes is known: from the effects that nodes recorded, or because one write ended before the other began.

use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Judgement};

use super::some::{Cycle, Obligation};
use super::{Knowledge, Open, Rule, kind};
use crate::explanation::Wording;
use crate::phrase::{call, is_read, place};
use crate::profile;
use crate::support::anomaly::{conflict_among, named_key};
use crate::support::tally::KeepFirst;
use crate::support::words::{brief_list, list, short};

impl Open<'_, '_> {
    /// Adds the anomaly of a cycle among the obligations of these guarantees.
    pub(super) fn contradict(&self, judgement: &mut Judgement, cycle: &Cycle, rules: &[Rule]) {
        let timeline = self.timeline;
        let names = self.evidence.names();
        let culprits = self.culprits(cycle);
        let mut obligations = cycle.obligations.clone();
        obligations.order_by(|obligation| timeline.operation(obligation.access).complete);
        let broken = self.broken(&obligations);
        let conflict = match broken.or(obligations.last().copied()) {
            Some(Obligation { access, origin, .. }) => {
                let conflict =
                    Conflict::between(timeline.operation(access), timeline.operation(origin));
                Conflict { is_mutual: broken.is_none(), ..conflict }
            }
            None => conflict_among(&culprits),
        };
        let mut dated_by = culprits.clone();
        let headline = match (broken, rules) {
            (Some(Obligation { access, origin, read }), [rule]) => {
                let operation = timeline.operation(access);
                let followed = read.and_then(|read| timeline.followed(read));
                let why =
                    (rule.known)(Knowledge { names, origin: timeline.operation(origin), followed });
                if operation.is_ok() {
                    dated_by = vec![operation];
                }
                Wording::new(kind(rule.code), format!("{}{why}", names.sentence(operation)))
            }
            _ => self.undecided(&obligations, &culprits[0].key, rules),
        };
        let mut operations = Vec::from_iter(culprits.iter().map(|operation| operation.id));
        operations.sort_unstable();
        let told = Vec::from_iter(culprits.iter().map(|operation| names.told(operation)));
        let explanation = headline
            .with_proof(format!("no order of versions explains these operations: {}", list(&told)));
        let anomaly = Anomaly {
            operations,
            key: named_key(&culprits[0].key),
            at_ns: dated_by.iter().map(|operation| operation.complete.ns).max(),
            ..explanation.into()
        };
        judgement.keep_first(anomaly, conflict);
    }

    /// The first obligation that is known to be broken.
    fn broken(&self, obligations: &[Obligation]) -> Option<Obligation> {
        if let [only] = obligations {
            return Some(*only);
        }
        let timeline = self.timeline;
        let applied = self.evidence.applied();
        let writes = |obligation: &Obligation| {
            timeline.writer(obligation.access).zip(timeline.writer(obligation.origin))
        };
        let by_effects = |obligation: &&Obligation| {
            timeline.is_initial(obligation.access)
                || writes(obligation).is_some_and(|(found, owed)| applied.is_before(found, owed))
        };
        let by_time = |obligation: &&Obligation| {
            writes(obligation).is_some_and(|(found, owed)| {
                timeline.clocks.precedes(found, owed) && !applied.is_before(owed, found)
            })
        };
        obligations.iter().find(by_effects).or_else(|| obligations.iter().find(by_time)).copied()
    }

    /// The headline of a cycle in which any of the operations may be the wrong one.
    fn undecided(&self, obligations: &[Obligation], key: &str, rules: &[Rule]) -> Wording {
        let key = place("to", key);
        if obligations.is_empty() {
            return Wording::new(
                "Impossible order",
                format!("no order of the writes{key} explains their results"),
            );
        }
        let names = self.evidence.names();
        let clause = |obligation: &Obligation| {
            let origin = self.timeline.operation(obligation.origin);
            let after = match obligation.read {
                Some(_) => format!("seeing a write that followed the {}", names.noun(origin)),
                None if is_read(origin) => format!("reading {}", short(&origin.result)),
                None => format!("its own {}", call(origin)),
            };
            format!("{} after {after}", names.sentence(self.timeline.operation(obligation.access)))
        };
        let clauses = brief_list(&Vec::from_iter(obligations.iter().map(clause)));
        let all = if obligations.len() == 2 { "both" } else { "that" };
        let [rule] = rules else {
            let guarantees =
                list(&Vec::from_iter(rules.iter().map(|rule| profile(rule.code).name)));
            return Wording::new(
                "Impossible order",
                format!(
                    "{clauses}, and no order of the writes{key} satisfies {guarantees} together"
                ),
            );
        };
        Wording::new(
            kind(rule.code),
            format!("{clauses}, but no order of the writes{key} allows {all}"),
        )
    }
}
