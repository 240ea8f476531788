//! Copies of a base: the delay until changes reach them, and the number of missing changes.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::MILLISECOND;
use wrack_history::quantile::at_quantile;
use wrack_history::{Fact, FactRecord, NodeIndex, Run, Value};

use super::{Delay, Observed};

/// The time between two samples of the backlog, unless a run would have more than [`SAMPLES_MAX`].
const SAMPLE_NS: u64 = 100 * MILLISECOND;
/// The slope compares all pairs of samples in a quarter of the run.
const SAMPLES_MAX: u64 = 6_000;

/// The changes of a base and the progress of its copies, from the facts of a run.
pub(super) struct Copies {
    /// The position and time of each change, in order of positions.
    changes: Vec<(u64, u64)>,
    /// For each copy, times and the number of changes that it had applied since.
    copies: BTreeMap<NodeIndex, Vec<(u64, usize)>>,
    /// In a replicated log, who made each change and who follows it. Empty if all copies follow all changes.
    origins: Vec<Origin>,
}

/// The state of a cluster when an entry of its log was first applied.
struct Origin {
    leader: NodeIndex,
    /// The list of members that the leader had reported; all nodes if it had reported none.
    members: Option<Value>,
}

/// How the names of copies begin in the reference designs, and whether their state is derived. Facts cannot
/// identify them if all of them are down from the start.
const COPY_NAMES: &[(&str, &str, bool)] = &[
    ("failover", "db-", false),
    ("flags", "app-", false),
    ("fleet", "device-", false),
    ("projection", "projection-", true),
    ("replicas", "replica-", false),
    ("tiers", "replica", false),
];

/// The copies that a reference design is known to have, if `reached` accepts their kind of report.
fn known_copies(run: &Run, reached: fn(&Fact) -> Option<u64>) -> Vec<NodeIndex> {
    let accepts_replicas = reached(&Fact::Replicated { position: 0 }).is_some();
    let known = COPY_NAMES
        .iter()
        .find(|(design, _, is_derived)| *design == run.design && (*is_derived || accepts_replicas));
    let Some((_, prefix, _)) = known else { return Vec::new() };
    let nodes = (0..=NodeIndex::MAX).zip(&run.nodes);
    nodes.filter(|(_, name)| name.starts_with(prefix)).map(|(node, _)| node).collect()
}

/// The position that a copy with derived state has reached, if the fact reports one.
pub(super) fn derived(fact: &Fact) -> Option<u64> {
    if let Fact::Derived { offset, .. } = fact { Some(*offset) } else { None }
}

/// The position that such a copy or a read replica has reached.
fn followed(fact: &Fact) -> Option<u64> {
    if let Fact::Replicated { position } = fact { Some(*position) } else { derived(fact) }
}

/// These nodes, and those whose names differ only in their number. A replica that gets nothing reports nothing.
pub(super) fn with_their_like(mut nodes: BTreeSet<NodeIndex>, run: &Run) -> BTreeSet<NodeIndex> {
    let parts = run.call_graph.iter().flat_map(|graph| &graph.parts);
    let part = parts.map(|part| &part.nodes).find(|part| nodes.iter().any(|it| part.contains(it)));
    let stems =
        run.nodes.iter().map(|name| name.trim_end_matches(|one: char| one.is_ascii_digit()));
    // Another part of an architecture can have similar names.
    let all =
        (0..=NodeIndex::MAX).zip(stems).filter(|(node, _)| part.is_none_or(|it| it.contains(node)));
    let wanted = BTreeSet::from_iter(
        all.clone().filter(|(node, _)| nodes.contains(node)).map(|(_, stem)| stem),
    );
    nodes.extend(all.filter(|(_, stem)| wanted.contains(stem)).map(|(node, _)| node));
    nodes
}

impl Copies {
    /// Empty if no node reports a position that `reached` accepts.
    pub fn from_facts(run: &Run, facts: &[FactRecord], reached: fn(&Fact) -> Option<u64>) -> Self {
        let has_positions = facts.iter().any(|record| reached(&record.fact).is_some());
        if !has_positions && BTreeSet::from_iter(known_copies(run, reached)).is_empty() {
            return Self::new(Vec::new(), BTreeMap::new());
        }
        let (mut first, mut bases) = (BTreeMap::new(), BTreeSet::new());
        let mut offsets = BTreeMap::<NodeIndex, Vec<(u64, u64)>>::new();
        for FactRecord { ns, node, fact } in facts {
            if let Fact::Effect { position, .. } = fact {
                first.entry(*position).or_insert((*ns, *node));
                bases.insert(*node);
            } else if let Some(offset) = reached(fact) {
                offsets.entry(*node).or_default().push((*ns, offset));
            }
        }
        let copies = offsets.keys().copied().chain(known_copies(run, reached)).collect();
        for node in with_their_like(copies, run).difference(&bases) {
            offsets.entry(*node).or_default();
        }
        let changes = first.iter().map(|(position, (ns, _))| (*position, *ns));
        let mut copies = Self::new(changes.collect(), offsets);
        // In an architecture, the primary reports its position too, but it is no copy of its own changes.
        if run.call_graph.is_some() {
            let origin = |(_, leader): &(u64, NodeIndex)| Origin { leader: *leader, members: None };
            copies.origins = first.values().map(origin).collect();
        }
        copies
    }

    /// Copies and read replicas or, if there are none, the followers of a replicated log.
    pub(crate) fn of_followers(run: &Run, facts: &[FactRecord]) -> Self {
        let replicas = Self::from_facts(run, facts, followed);
        if replicas.is_empty() { Self::of_log(run, facts) } else { replicas }
    }

    /// Each entry is a change from when the first node applied it. All other members are its copies.
    fn of_log(run: &Run, facts: &[FactRecord]) -> Self {
        let mut changes: Vec<(u64, u64)> = Vec::new();
        let mut origins = Vec::new();
        let mut members = BTreeMap::new();
        let mut offsets = BTreeMap::<NodeIndex, Vec<(u64, u64)>>::new();
        for FactRecord { ns, node, fact } in facts {
            match fact {
                Fact::Applied { index, .. } => {
                    if changes.last().is_none_or(|(last, _)| last < index) {
                        changes.push((*index, *ns));
                        origins.push(Origin { leader: *node, members: members.get(node).cloned() });
                    }
                    offsets.entry(*node).or_default().push((*ns, *index));
                }
                // Without changes, the run has not kept the facts about single entries.
                Fact::Installed { index, .. } if !changes.is_empty() => {
                    offsets.entry(*node).or_default().push((*ns, *index));
                }
                Fact::Custom { name, value } if name == "members" => {
                    members.insert(*node, value.clone());
                }
                _ => {}
            }
        }
        for node in with_their_like(offsets.keys().copied().collect(), run) {
            offsets.entry(node).or_default();
        }
        Self { origins, ..Self::new(changes, offsets) }
    }

    /// `offsets` has, for each copy, times and the position that it had reached.
    fn new(changes: Vec<(u64, u64)>, offsets: BTreeMap<NodeIndex, Vec<(u64, u64)>>) -> Self {
        let up_to = |offset| changes.partition_point(|(position, _)| *position <= offset);
        let copies = offsets.into_iter().map(|(node, offsets)| {
            let mut steps = vec![(0, 0)];
            for (ns, offset) in offsets {
                let (_, before) = *steps.last().expect("there is a first one");
                if up_to(offset) > before {
                    steps.push((ns, up_to(offset)));
                }
            }
            (node, steps)
        });
        Self { copies: copies.collect(), changes, origins: Vec::new() }
    }

    /// Whether the change at this place has to reach the node.
    fn follows(&self, node: NodeIndex, place: usize) -> bool {
        let Some(origin) = self.origins.get(place) else { return true };
        let members = origin.members.as_ref().and_then(Value::as_list);
        node != origin.leader
            && members.is_none_or(|all| all.contains(&Value::Integer(node.into())))
    }

    /// Whether no node is a copy.
    pub fn is_empty(&self) -> bool {
        self.copies.is_empty()
    }

    /// The time until each change reached each copy.
    pub(crate) fn to_each(&self) -> Vec<Delay> {
        self.sampled(|steps, place, ns| Delay::new(ns, arrived_ns(steps, place)))
    }

    /// The time until each change reached the last copy.
    pub(crate) fn to_all(&self) -> Vec<Delay> {
        let delay = |(place, (_, ns)): (usize, &(u64, u64))| {
            let mut copies =
                self.copies.iter().filter(|(node, _)| self.follows(**node, place)).peekable();
            copies.peek()?;
            Some(Delay::until_all(*ns, copies.map(|(_, steps)| arrived_ns(steps, place))))
        };
        self.changes.iter().enumerate().filter_map(delay).collect()
    }

    /// At every change, the age of the oldest change that a copy has not applied. One that never arrives goes on ageing.
    pub fn ages(&self) -> Vec<Delay> {
        self.sampled(|steps, place, ns| match arrived_ns(steps, place) {
            Some(_) => Delay::new(self.changes[applied(steps, ns).min(place)].1, Some(ns)),
            None => Delay::new(ns, None),
        })
    }

    /// A sample for each copy and change, from the steps of the copy, and the place and time of the change.
    fn sampled(&self, sample: impl Fn(&[(u64, usize)], usize, u64) -> Delay) -> Vec<Delay> {
        let mut all = Vec::with_capacity(self.copies.len() * self.changes.len());
        for (node, steps) in &self.copies {
            for (place, (_, ns)) in self.changes.iter().enumerate() {
                if self.follows(*node, place) {
                    all.push(Delay { node: Some(*node), ..sample(steps, place, *ns) });
                }
            }
        }
        all
    }

    /// At every change, the number of earlier changes that a copy has not applied.
    pub fn missing(&self) -> impl Iterator<Item = (u64, u64)> {
        self.copies.iter().flat_map(move |(node, steps)| {
            let changes = self
                .changes
                .iter()
                .enumerate()
                .filter(move |(place, _)| self.follows(*node, *place));
            changes.map(|(place, (_, ns))| (*ns, place.saturating_sub(applied(steps, *ns)) as u64))
        })
    }

    /// A quantile of these numbers.
    pub fn behind(&self, quantile_per_million: u32) -> Observed {
        let mut missing = Vec::from_iter(self.missing().map(|(_, count)| count));
        missing.sort_unstable();
        let events = missing.len() as u64;
        at_quantile(&missing, quantile_per_million).map_or(NO_COPY, |count| Observed::Count {
            count,
            beside: format!("{events} positions"),
            events,
        })
    }

    /// The pending changes when the load ends, and their increase in the last quarter.
    pub fn backlog(&self, end_ns: u64) -> Observed {
        if self.is_empty() || self.changes.is_empty() {
            return NO_COPY;
        }
        let step_ns = SAMPLE_NS.max(end_ns / SAMPLES_MAX);
        let samples: Vec<i64> = (0..end_ns / step_ns)
            .rev()
            .map(|before| self.pending(end_ns - before * step_ns) as i64)
            .collect();
        let quarter = &samples[samples.len() - samples.len() / 4..];
        Observed::Backlog {
            pending: samples.last().map_or(0, |pending| *pending as u64),
            rise: rise(quarter),
            samples: samples.len() as u64,
        }
    }

    /// The number of changes that copies have not applied, summed over all copies.
    fn pending(&self, ns: u64) -> usize {
        let there = self.changes.partition_point(|(_, at)| *at <= ns);
        let missing = |steps: &Vec<(u64, usize)>| there.saturating_sub(applied(steps, ns));
        self.copies.values().map(missing).sum()
    }
}

pub(super) const NO_COPY: Observed = Observed::Nothing("no copy or replica reported a change");

/// When a copy applied the change at this place.
fn arrived_ns(steps: &[(u64, usize)], place: usize) -> Option<u64> {
    steps.get(steps.partition_point(|(_, applied)| *applied <= place)).map(|(ns, _)| *ns)
}

/// The number of changes that a copy had applied at a time.
fn applied(steps: &[(u64, usize)], ns: u64) -> usize {
    let later = steps.partition_point(|(at, _)| *at <= ns);
    steps[later.saturating_sub(1)].1
}

/// The increase from the first to the last sample, from the median slope of all pairs (Theil 1950,
/// Sen 1968), rounded towards zero.
fn rise(samples: &[i64]) -> i64 {
    // Slopes are whole numbers, in millionths per step.
    let mut slopes = Vec::with_capacity(samples.len() * samples.len() / 2);
    for (place, one) in samples.iter().enumerate() {
        for (distance, other) in (1..).zip(&samples[place + 1..]) {
            slopes.push((other - one) * 1_000_000 / distance);
        }
    }
    slopes.sort_unstable();
    let median = slopes.get(slopes.len() / 2).copied().unwrap_or(0);
    median * (samples.len() as i64 - 1).max(0) / 1_000_000
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;
    use wrack_history::{Fact, FactRecord, Run, Value};

    use super::{Copies, Delay, rise};
    use crate::Observed;

    /// Four changes, one a second. The copy applies two half a second later, and two at 7 s.
    fn copies() -> Copies {
        among(&["db-1", "db-2", "monitor"])
    }

    fn among(nodes: &[&str]) -> Copies {
        let at = |ns, node, fact| FactRecord { ns, node, fact };
        let change = |position| Fact::Effect {
            operation: position,
            key: "k".into(),
            value: Value::Integer(1),
            position,
        };
        let derived = |offset| Fact::Derived { offset, key: "k".into(), value: Value::Integer(1) };
        let facts = [
            at(SECOND, 0, change(1)),
            at(SECOND + SECOND / 2, 1, derived(1)),
            at(2 * SECOND, 0, change(2)),
            at(2 * SECOND + SECOND / 2, 1, derived(2)),
            at(3 * SECOND, 0, change(3)),
            at(4 * SECOND, 0, change(4)),
            at(7 * SECOND, 1, derived(4)),
        ];
        let run =
            Run { nodes: nodes.iter().map(|name| (*name).into()).collect(), ..Run::default() };
        Copies::from_facts(&run, &facts, super::derived)
    }

    fn ms(delays: &[Delay]) -> Vec<Option<u64>> {
        delays.iter().map(|delay| Some((delay.to_ns? - delay.from_ns) / 1_000_000)).collect()
    }

    #[test]
    fn a_change_is_late_until_the_copy_has_applied_it() {
        assert_eq!(ms(&copies().to_each()), [500, 500, 4_000, 3_000].map(Some));
        assert_eq!(ms(&copies().to_all()), ms(&copies().to_each()));
    }

    #[test]
    fn a_copy_that_never_reports_lacks_every_change() {
        let copies = among(&["db-1", "db-2", "db-3"]);
        assert_eq!(ms(&copies.to_each()[4..]), [None; 4]);
        assert_eq!(ms(&copies.ages()[4..]), [None; 4]);
        assert_eq!(ms(&copies.to_all()), [None; 4]);
        assert!(matches!(copies.backlog(6 * SECOND), Observed::Backlog { pending: 6, .. }));
    }

    #[test]
    fn an_entry_is_late_at_each_member_but_the_one_that_applied_it_first() {
        let at = |seconds, node, fact| FactRecord { ns: seconds * SECOND, node, fact };
        let applied = |index| Fact::Applied { index, digest: 0 };
        let members = Fact::Custom {
            name: "members".into(),
            value: Value::list([0, 1, 2].map(Value::Integer)),
        };
        let facts = [
            at(0, 0, members.clone()),
            at(0, 1, members),
            at(1, 0, applied(1)),
            at(2, 1, applied(1)),
            at(3, 1, applied(2)),
            at(9, 2, Fact::Installed { index: 2, term: 2, digest: 0 }),
        ];
        let run = Run { nodes: ["n1", "n2", "n3", "n4"].map(Into::into).into(), ..Run::default() };
        let followers = Copies::of_followers(&run, &facts);
        assert_eq!(ms(&followers.to_each()), [None, Some(1_000), Some(8_000), Some(6_000)]);
        assert_eq!(ms(&followers.to_all()), [Some(8_000), None]);
        assert!(Copies::of_followers(&run, &facts[5..]).is_empty());
    }

    #[test]
    fn a_copy_is_as_old_as_the_first_change_that_it_lacks() {
        assert_eq!(ms(&copies().ages()), [0, 0, 0, 1_000].map(Some));
    }

    #[test]
    fn a_copy_is_behind_by_the_changes_before_one_that_it_lacks() {
        let behind = |quantile| copies().behind(quantile).to_string();
        assert_eq!(behind(1_000_000), "1 (4 positions)");
        assert_eq!(behind(500_000), "0 (4 positions)");
    }

    #[test]
    fn pending_changes_are_counted_at_the_end_of_the_quiet_phase() {
        let backlog = copies().backlog(6 * SECOND);
        assert!(matches!(backlog, Observed::Backlog { pending: 2, rise: 0, samples: 60 }));
    }

    #[test]
    fn a_rise_is_the_median_slope_over_the_length() {
        assert_eq!(rise(&[0, 1, 2, 3, 4]), 4);
        assert_eq!(rise(&[4, 3, 90, 1, 0]), -4);
        assert_eq!(rise(&[5]), 0);
        assert_eq!(rise(&[]), 0);
    }
}
