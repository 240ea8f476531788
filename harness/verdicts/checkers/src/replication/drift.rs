//! DRIFT: derived data equals an earlier state of its source.
//!
//! Valid: the copy is two changes behind, and equals the base at that point.
//! ```text
//! base   1: a = 5   2: b = 7   3: a = 6   4: b = 8
//! copy   up to 2: a = 5, b = 7
//! ```
//! Invalid: the copy reports everything up to 4, but it missed change 3:
//! ```text
//! base   1: a = 5   2: b = 7   3: a = 6   4: b = 8
//! copy   up to 4: a = 5, b = 8
//! ```
//! The checker knows the content of a copy from its own facts: a key holds the last value recorded
//! since the node booted. At each step it compares only the keys that changed in the copy or in the
//! base since the last step. A test compares this with a check of all keys.
//!
//! Source: Helland, "Immutability changes everything", 2015; Kleppmann, "Designing data-intensive
//! applications", 2017, chapter 11 (derived data).

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::sort::OrderBy;
use wrack_history::{
    Anomaly, Conflict, Fact, FactRecord, Judgement, NodeIndex, Settings, SmolStr, Value, duration,
};

use crate::explanation::Wording;
use crate::support::effects::{Effect, by_key};
use crate::support::tally::KeepFirst;
use crate::support::tally::Sizes;
use crate::support::words::{node, short};
use crate::{Evidence, Guarantee, Judge};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "DRIFT",
        name: "derived state matches its source",
        doc: "A copy may lag behind, but its content equals an earlier state of its source.\n\n\
              Each projection, index or read model reports the last change of the base up to which \
              it has applied everything. At each of its steps it must hold, under every key, the \
              value that the base had after that change. Lag is no drift: the report separately \
              counts the changes that were applied later than `lag`.\n\n\
              Typical causes of a violation: an event is lost, and the gap is not detected; an old \
              event is applied over a newer one; an event handler is not deterministic; a rebuild \
              was interrupted.",
        parameters: &[ParameterInfo::duration(
            "lag",
            5 * duration::SECOND,
            "Changes applied later than this are counted as late.",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let base = Base::new(evidence.effects());
    let mut copies = BTreeMap::<NodeIndex, Copy<'_>>::new();
    for record in evidence.facts {
        match &record.fact {
            Fact::Derived { offset, key, value } => {
                judgement.examine("derived values", 1);
                let copy = copies.entry(record.node).or_default();
                copy.derive(&base, (*offset, key, value), record.ns);
                if let Some(drift) = copy.drift(&base, record) {
                    let conflict = Conflict::new(record, drift.right.as_ref());
                    judgement.keep_first(drift.anomaly(evidence.nodes), conflict);
                }
            }
            Fact::Booted { .. } => {
                if let Some(copy) = copies.get_mut(&record.node) {
                    copy.forget();
                }
            }
            _ => {}
        }
    }
    judgement.examine("changes", base.changes.len() as u64);
    judgement.examine("copies", copies.len() as u64);
    if copies.is_empty() {
        judgement.doubt("no node recorded derived data");
    }
    let last_ns = evidence.facts.last().map_or(0, |record| record.ns);
    report_lag(&mut judgement, (&base, &copies), last_ns, settings);
    judgement
}

/// Reports the lag of copies. Changes that were never applied count until `last_ns`.
fn report_lag(
    judgement: &mut Judgement,
    (base, copies): (&Base<'_>, &BTreeMap<NodeIndex, Copy<'_>>),
    last_ns: u64,
    settings: &Settings,
) {
    let bound = settings.duration("lag").expect("it has a default");
    let mut sizes = Sizes::new("lag", "ns");
    let (mut late, mut all) = (0, 0);
    for copy in copies.values() {
        let missing =
            base.changes[copy.reached..].iter().map(|change| last_ns.saturating_sub(change.ns));
        for lag in copy.lags.iter().copied().chain(missing) {
            sizes.record_alone(lag);
            all += 1;
            late += u64::from(lag > bound);
        }
    }
    let drifted = copies.values().filter(|copy| copy.drifted).count();
    judgement.observed = Some(format!(
        "{drifted} of {} copies drifted; {late} of {all} changes applied later than {}, {} at most",
        copies.len(),
        duration::format(bound),
        duration::beside(sizes.max(), bound),
    ));
    sizes.tell(judgement);
}

/// All changes of the base, and the versions of each key.
struct Base<'a> {
    /// In order of their positions.
    changes: Vec<&'a Effect>,
    keys: BTreeMap<&'a SmolStr, Vec<&'a Effect>>,
}

impl<'a> Base<'a> {
    fn new(effects: &'a [Effect]) -> Self {
        let mut changes: Vec<&Effect> = effects.iter().filter(|effect| !effect.undone).collect();
        changes.order_by(|change| change.position);
        let mut keys = by_key(effects);
        for versions in keys.values_mut() {
            versions.retain(|version| !version.undone);
        }
        Self { changes, keys }
    }

    /// The number of changes up to an offset.
    fn up_to(&self, offset: u64) -> usize {
        self.changes.partition_point(|change| change.position <= offset)
    }

    fn last(&self, key: &SmolStr, offset: u64) -> Option<&'a Effect> {
        let versions = self.keys.get(key)?;
        let later = versions.partition_point(|version| version.position <= offset);
        Some(versions[later.checked_sub(1)?])
    }
}

/// The derived data of one node.
#[derive(Default)]
struct Copy<'a> {
    offset: u64,
    values: BTreeMap<&'a SmolStr, &'a Value>,
    /// Keys whose value differs from that of the base.
    wrong: BTreeSet<&'a SmolStr>,
    drifted: bool,
    /// The number of changes that it has ever applied, and the delay of each in nanoseconds.
    reached: usize,
    lags: Vec<u64>,
}

impl<'a> Copy<'a> {
    /// The node restarts: its content is empty until it records values again.
    fn forget(&mut self) {
        (self.offset, self.values, self.wrong) = Default::default();
    }

    fn derive(
        &mut self,
        base: &Base<'a>,
        (offset, key, value): (u64, &'a SmolStr, &'a Value),
        ns: u64,
    ) {
        self.values.insert(key, value);
        let before = std::mem::replace(&mut self.offset, offset);
        let (from, to) = (base.up_to(before.min(offset)), base.up_to(before.max(offset)));
        self.compare(base, key);
        for change in &base.changes[from..to] {
            self.compare(base, &change.key);
        }
        let reached = base.up_to(offset).max(self.reached);
        let applied = &base.changes[self.reached..reached];
        self.lags.extend(applied.iter().map(|change| ns.saturating_sub(change.ns)));
        self.reached = reached;
    }

    fn compare(&mut self, base: &Base<'a>, key: &'a SmolStr) {
        let right = base.last(key, self.offset).map(|change| &change.value);
        if self.values.get(key).copied() == right {
            self.wrong.remove(key);
        } else {
            self.wrong.insert(key);
        }
    }

    /// The first difference from the base; later ones are not reported.
    fn drift(&mut self, base: &Base<'a>, record: &FactRecord) -> Option<Drift<'a>> {
        let known = base.changes.last().map_or(0, |change| change.position);
        let key = match self.wrong.first() {
            Some(key) => Some(*key),
            None if self.offset > known => None,
            None => return None,
        };
        if std::mem::replace(&mut self.drifted, true) {
            return None;
        }
        Some(Drift {
            node: record.node,
            ns: record.ns,
            offset: self.offset,
            known,
            key,
            held: key.and_then(|key| self.values.get(key).copied()),
            right: key.and_then(|key| base.last(key, self.offset)).cloned(),
        })
    }
}

/// A difference between a copy and the base.
struct Drift<'a> {
    node: NodeIndex,
    ns: u64,
    offset: u64,
    /// The position of the last change in the whole run.
    known: u64,
    /// `None` if all keys are right and only the offset is too large.
    key: Option<&'a SmolStr>,
    held: Option<&'a Value>,
    right: Option<Effect>,
}

impl Drift<'_> {
    fn anomaly(self, nodes: &[SmolStr]) -> Anomaly {
        let Self { offset, known, key, held, right, .. } = &self;
        let copy = node(nodes, self.node);
        let at = duration::seconds(self.ns);
        let explanation = match key {
            None => Wording::new(
                "Copy ahead of its source",
                format!(
                    "{copy} claimed at {at} to have applied change {offset}, but the source \
                     never got past change {known}"
                ),
            ),
            Some(key) => {
                let held = held.map_or_else(|| "nothing".to_owned(), short);
                let right = right
                    .as_ref()
                    .map_or_else(|| "no such key".to_owned(), |change| short(&change.value));
                Wording::new(
                    "Copy drifted",
                    format!("{copy} had {key} = {held} where its source had {right}"),
                )
                .with_proof(format!(
                    "it reported at {at} that it had applied everything up to change {offset}"
                ))
            }
        };
        Anomaly {
            operations: right.iter().map(|change| change.operation).collect(),
            key: key.cloned(),
            at_ns: Some(self.ns),
            nodes: vec![self.node],
            ..explanation.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Fact, FactRecord, Judgement, NodeIndex, Value};

    use super::GUARANTEE;
    use crate::support::story::{Case, effects_of, facts};

    fn base() -> Vec<FactRecord> {
        effects_of(&[(0, "a", 5, 1), (1, "b", 7, 2), (2, "a", 6, 3), (3, "b", 8, 4)])
    }

    fn derived(offset: u64, key: &str, value: i64) -> Fact {
        Fact::Derived { offset, key: key.into(), value: value.into() }
    }

    fn case(copy: &[(NodeIndex, u64, Fact)]) -> Case<'static> {
        let mut all = base();
        all.extend(facts(copy.iter().cloned()));
        GUARANTEE.on("register", "").facts(all)
    }

    #[test]
    fn a_copy_that_is_behind_has_not_drifted() {
        let copy = [(1, 1_000, derived(1, "a", 5)), (1, 6_000, derived(2, "b", 7))];
        case(&copy).accepts();
        let judgement = case(&copy).judge();
        assert_eq!(
            judgement.observed.as_deref(),
            Some("0 of 1 copies drifted; 3 of 4 changes applied later than 5s, 6 s at most"),
        );
    }

    #[test]
    fn a_change_that_was_missed_is_an_anomaly() {
        let copy =
            [(1, 10, derived(1, "a", 5)), (1, 20, derived(2, "b", 7)), (1, 40, derived(4, "b", 8))];
        case(&copy).rejects(
            "Copy drifted: n2 had a = 5 where its source had 6. Proof: it reported at 0.040 s \
             that it had applied everything up to change 4",
        );
    }

    #[test]
    fn an_old_change_that_is_applied_again_is_an_anomaly() {
        let copy = [
            (1, 10, derived(1, "a", 5)),
            (1, 20, derived(2, "b", 7)),
            (1, 30, derived(3, "a", 6)),
            (1, 40, derived(3, "a", 5)),
        ];
        case(&copy).rejects(
            "Copy drifted: n2 had a = 5 where its source had 6. Proof: it reported at 0.040 s \
             that it had applied everything up to change 3",
        );
    }

    #[test]
    fn what_the_base_never_had_is_an_anomaly() {
        let copy = [(1, 10, derived(1, "a", 5)), (1, 20, derived(1, "c", 9))];
        case(&copy).rejects(
            "Copy drifted: n2 had c = 9 where its source had no such key. Proof: it reported at \
             0.020 s that it had applied everything up to change 1",
        );
        let all = [(0, 5), (1, 7), (2, 6), (3, 8)].map(|(change, value)| {
            let key = if change % 2 == 0 { "a" } else { "b" };
            (1, 10 + change, derived(change + 1, key, value))
        });
        let beyond = [&all[..], &[(1, 20, derived(5, "b", 8))]].concat();
        case(&beyond).rejects(
            "Copy ahead of its source: n2 claimed at 0.020 s to have applied change 5, but the \
             source never got past change 4",
        );
    }

    #[test]
    fn a_copy_is_empty_after_a_restart() {
        let first = [(1, 10, derived(1, "a", 5)), (1, 20, derived(2, "b", 7))];
        let again = [(1, 30, Fact::Booted { boot: 1 }), (1, 40, derived(1, "a", 5))];
        case(&[first, again].concat()).accepts();
    }

    #[test]
    fn no_copy_is_unknown() {
        case(&[]).doubts("no node recorded derived data");
    }

    /// Compares the whole copy with the whole base at each step.
    fn drifted(facts: &[FactRecord]) -> Vec<NodeIndex> {
        let mut base = std::collections::BTreeMap::new();
        for record in facts {
            if let Fact::Effect { key, value, position, .. } = &record.fact {
                base.insert(*position, (key.clone(), value.clone()));
            }
        }
        let mut drifted = std::collections::BTreeSet::new();
        for (place, record) in facts.iter().enumerate() {
            let Fact::Derived { offset, .. } = &record.fact else {
                continue;
            };
            let mut held = std::collections::BTreeMap::new();
            for earlier in facts[..=place].iter().filter(|one| one.node == record.node) {
                match &earlier.fact {
                    Fact::Booted { .. } => held.clear(),
                    Fact::Derived { key, value, .. } => {
                        drop(held.insert(key.clone(), value.clone()))
                    }
                    _ => {}
                }
            }
            let right: std::collections::BTreeMap<_, Value> =
                base.range(..=*offset).map(|(_, change)| change.clone()).collect();
            let known = base.last_key_value().map_or(0, |(position, _)| *position);
            if held != right || *offset > known {
                drifted.insert(record.node);
            }
        }
        drifted.into_iter().collect()
    }

    fn found(judgement: &Judgement) -> Vec<NodeIndex> {
        let mut nodes: Vec<_> =
            judgement.anomalies.iter().flat_map(|one| one.nodes.clone()).collect();
        nodes.sort_unstable();
        nodes
    }

    proptest! {
        #![proptest_config(crate::cases(3_000))]

        /// Most steps apply the next change correctly; some are wrong, and some nodes restart.
        #[test]
        fn the_sweep_finds_what_comparing_everything_finds(
            changes in prop::collection::vec((0..3usize, 0..3i64), 1..8),
            steps in prop::collection::vec((1..3u16, 0..12u32, 0..9u64, 0..3usize, 0..3i64), 0..14),
        ) {
            const KEYS: [&str; 3] = ["a", "b", "c"];
            let recorded: Vec<_> = (1..)
                .zip(&changes)
                .map(|(position, (key, value))| (position, KEYS[*key], *value, position))
                .collect();
            let mut all = effects_of(&recorded);
            let mut next = [0; 3];
            let copies = steps.iter().map(|(node, kind, offset, key, value)| {
                let place = &mut next[usize::from(*node)];
                let fact = match kind {
                    0 => {
                        *place = 0;
                        Fact::Booted { boot: 1 }
                    }
                    1 => derived(*offset, KEYS[*key], *value),
                    _ => {
                        let (key, value) = changes[*place % changes.len()];
                        *place += 1;
                        derived((*place).min(changes.len()) as u64, KEYS[key], value)
                    }
                };
                (*node, 10, fact)
            });
            all.extend(facts(copies.collect::<Vec<_>>()));
            let judgement = GUARANTEE.on("register", "").facts(all.clone()).judge();
            prop_assert_eq!(found(&judgement), drifted(&all));
        }
    }
}
