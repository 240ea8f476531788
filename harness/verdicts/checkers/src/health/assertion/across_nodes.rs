//! The assertions that no single node can check: a thing has one holder at a time, or one value for ever.

use std::collections::BTreeMap;

use wrack_history::duration::seconds;
use wrack_history::extent::Census;
use wrack_history::fact::Reported;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, SmolStr, Value};

use crate::explanation::Wording;
use crate::support::words::{node, short};

#[derive(Default)]
pub(super) struct AcrossNodes {
    /// The claims that have not ended, by what they hold.
    claims: BTreeMap<SmolStr, FactRecord>,
    /// The first decision on each thing.
    decisions: BTreeMap<SmolStr, (Value, FactRecord)>,
    /// The first clash of each kind. Later ones mostly have the same cause.
    two_holders: Option<Clash>,
    two_values: Option<(Clash, Value, Value)>,
}

struct Clash {
    what: SmolStr,
    earlier: FactRecord,
    later: FactRecord,
}

impl AcrossNodes {
    pub fn observe(&mut self, record: &FactRecord, census: &mut Census) {
        if matches!(record.fact, Fact::Crashed) {
            self.claims.retain(|_, claim| claim.node != record.node);
        }
        let mut clash = |what: &SmolStr, earlier: &FactRecord| {
            census.note_at(record.ns);
            Clash { what: what.clone(), earlier: earlier.clone(), later: record.clone() }
        };
        match &record.fact {
            Fact::Reported(Reported::Claimed(what)) => {
                let earlier = self.claims.entry(what.clone()).or_insert_with(|| record.clone());
                if earlier.node != record.node {
                    self.two_holders.get_or_insert(clash(what, earlier));
                }
            }
            Fact::Reported(Reported::Unclaimed(what))
                if self.claims.get(what).is_some_and(|claim| claim.node == record.node) =>
            {
                self.claims.remove(what);
            }
            Fact::Reported(Reported::Decided(what, value)) => {
                let (first, earlier) = self
                    .decisions
                    .entry(what.clone())
                    .or_insert_with(|| (value.clone(), record.clone()));
                if first != value {
                    self.two_values.get_or_insert((
                        clash(what, earlier),
                        first.clone(),
                        value.clone(),
                    ));
                }
            }
            _ => {}
        }
    }

    pub fn judge(&self, judgement: &mut Judgement, nodes: &[SmolStr]) {
        let who = |record: &FactRecord| node(nodes, record.node);
        if let Some(clash @ Clash { what, earlier, later }) = &self.two_holders {
            let explanation = Wording::new(
                "Two holders",
                format!(
                    "{} claimed {what} at {}, while {} had held it since {}",
                    who(later),
                    seconds(later.ns),
                    who(earlier),
                    seconds(earlier.ns)
                ),
            );
            clash.contradict(judgement, explanation);
        }
        if let Some((clash @ Clash { what, earlier, later }, first, second)) = &self.two_values {
            let explanation = Wording::new(
                "Disagreement",
                format!(
                    "{} decided on {} for {what} at {}, but {} had decided on {} at {}",
                    who(later),
                    short(second),
                    seconds(later.ns),
                    who(earlier),
                    short(first),
                    seconds(earlier.ns)
                ),
            );
            clash.contradict(judgement, explanation);
        }
    }
}

impl Clash {
    fn contradict(&self, judgement: &mut Judgement, explanation: Wording) {
        let mut nodes = vec![self.earlier.node, self.later.node];
        nodes.dedup();
        let anomaly = Anomaly { at_ns: Some(self.later.ns), nodes, ..explanation.into() };
        judgement.contradict_with(anomaly, Conflict::between(&self.later, &self.earlier).mutual());
    }
}

#[cfg(test)]
mod tests {
    use super::super::GUARANTEE;
    use super::*;
    use crate::support::story::facts;

    #[test]
    fn a_thing_has_one_holder_until_that_gives_it_up_or_crashes() {
        let claim = || Fact::from(Reported::Claimed("job 7".into()));
        let unclaim = Fact::from(Reported::Unclaimed("job 7".into()));
        let with = |node, between| {
            GUARANTEE.on("register", "").facts(facts([
                (0, 1, claim()),
                (node, 2, between),
                (1, 3, claim()),
            ]))
        };
        with(0, unclaim.clone()).accepts();
        with(0, Fact::Crashed).accepts();
        for (node, between) in [(0, claim()), (0, Fact::Paused), (1, unclaim), (1, Fact::Crashed)] {
            with(node, between).rejects(
                "Two holders: n2 claimed job 7 at 0.003 s, while n1 had held it since 0.001 s",
            );
        }
    }

    #[test]
    fn a_decision_outlasts_a_crash() {
        let decide =
            |what: &str, value: i64| Fact::from(Reported::Decided(what.into(), value.into()));
        let with = |last| {
            GUARANTEE.on("register", "").facts(facts([
                (0, 1, decide("slot 1", 5)),
                (0, 2, Fact::Crashed),
                (1, 3, last),
            ]))
        };
        with(decide("slot 1", 5)).accepts();
        with(decide("slot 2", 6)).accepts();
        with(decide("slot 1", 6)).rejects("Disagreement: n2 decided on 6 for slot 1 at 0.003 s, but n1 had decided on 5 at 0.001 s");
    }
}
