//! Which effects the final state descends from, according to the nodes' records.
//!
//! ```text
//! position       1  2  3  4  5
//! old primary    a  b  c  d          c and d are lost, whatever e, f and g overwrite
//! new primary    a  b  e  f  g
//! ```
//! A *branch* is a series of effects that one node applied to one state. It ends when the node restarts or replaces its
//! state. Starting from a key's final value, an effect has survived if it precedes
//! a survivor on some branch. Nodes need not record the effects that they inherit, so any other effect is lost only if
//! the records prove that.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::SmallVec;
use wrack_history::fact::Reported;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, NodeIndex, Operation, SmolStr};

use crate::Evidence;
use crate::support::effects::Effect;

/// What became of an effect. An operation with several effects has the best of their fates.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Lost,
    Unknown,
    Survived,
}

#[derive(Default)]
struct Branch<'a> {
    node: NodeIndex,
    /// Whether it began with [`Reported::Reset`], so that the state has no other effects.
    is_complete: bool,
    /// The index of the effect at each position of each sequence.
    effects: BTreeMap<(Sequence<'a>, u64), usize>,
}

/// What positions count: the versions of one key, or with `None` the entries of a log of all keys.
type Sequence<'a> = Option<&'a SmolStr>;

struct Lineage<'a> {
    effects: &'a [Effect],
    is_log: bool,
    /// Whether no branch has two effects at one position. Otherwise a shared position proves nothing.
    has_unique_positions: bool,
    branches: Vec<Branch<'a>>,
    /// For each effect, the branches that have it.
    holders: Vec<SmallVec<usize, 4>>,
}

/// The fate of each operation that has an effect.
pub(super) fn fates(
    evidence: &Evidence<'_>,
    final_reads: &BTreeMap<&SmolStr, Vec<&Operation>>,
) -> FxHashMap<u64, Fate> {
    let effects = evidence.effects();
    if is_one_straight_log(evidence) {
        return effects.iter().map(|effect| (effect.operation, Fate::Survived)).collect();
    }
    let lineage = Lineage::new(evidence);
    let mut keys = BTreeMap::<&SmolStr, Vec<usize>>::new();
    for (index, effect) in effects.iter().enumerate() {
        keys.entry(&effect.key).or_default().push(index);
    }
    let overtaken = lineage.overtaken();
    let mut forks = FxHashMap::default();
    let mut fates = FxHashMap::default();
    for (key, mut indexes) in keys {
        let read = final_reads.get(key).and_then(|reads| reads.last());
        let is_read = |index: &usize| read.is_some_and(|read| read.result == effects[*index].value);
        let last = indexes.iter().copied().rfind(is_read).unwrap_or(indexes[indexes.len() - 1]);
        indexes.order_by(|index| Reverse((effects[*index].position, *index)));
        let mut survivor = last;
        let mut surviving = BTreeSet::from_iter(lineage.holders[last].iter().copied());
        for index in indexes {
            let holders = &lineage.holders[index];
            let has_forked = |own: &usize| {
                surviving.iter().any(|other| {
                    let sequence = lineage.sequence(index);
                    let fork = forks.entry((*own, *other, sequence));
                    let fork = *fork.or_insert_with(|| lineage.fork(*own, *other, sequence));
                    fork.is_some_and(|position| position <= effects[index].position)
                })
            };
            let is_earlier = effects[index].position <= effects[survivor].position;
            let fate = if holders.iter().any(|branch| surviving.contains(branch)) {
                if is_earlier { Fate::Survived } else { Fate::Unknown }
            } else if effects[index].undone
                || lineage.holders[survivor].iter().any(|one| lineage.branches[*one].is_complete)
                || holders.iter().all(has_forked)
            {
                Fate::Lost
            } else if is_earlier && !overtaken[index] && lineage.is_handover(index, survivor) {
                Fate::Survived
            } else {
                Fate::Unknown
            };
            if fate == Fate::Survived {
                survivor = index;
                surviving.extend(holders);
            }
            let best = fates.entry(effects[index].operation).or_insert(fate);
            *best = fate.max(*best);
        }
    }
    fates
}

/// The usual case, which needs no branches: positions only grew, and no node can have skipped an effect unnoticed.
fn is_one_straight_log(evidence: &Evidence<'_>) -> bool {
    let effects = evidence.effects();
    if !effects.is_sorted_by(|one, next| one.position < next.position)
        || effects.iter().any(|one| one.undone)
    {
        return false;
    }
    let mut writer = None;
    for record in evidence.facts {
        match &record.fact {
            // A design that reports truncations would have undone the effect.
            Fact::Truncated { .. } => return true,
            Fact::Effect { .. } if *writer.get_or_insert(record.node) != record.node => {
                return false;
            }
            Fact::Reported(Reported::Reset) => {
                return false;
            }
            _ => {}
        }
    }
    effects.windows(2).all(|pair| pair[0].position + 1 == pair[1].position)
}

/// Whether all keys share one sequence of positions. Separate sequences begin at the same position.
fn is_log(effects: &[Effect]) -> bool {
    let mut keys = FxHashSet::default();
    let mut starts = FxHashSet::default();
    effects.iter().all(|effect| !keys.insert(&effect.key) || starts.insert(effect.position))
}

impl<'a> Lineage<'a> {
    fn new(evidence: &'a Evidence<'_>) -> Self {
        let effects = evidence.effects();
        let names = effects.iter().map(|one| (one.operation, one.position, &one.key));
        let indexes = FxHashMap::from_iter(names.zip(0..));
        let mut lineage = Self {
            effects,
            is_log: is_log(effects),
            has_unique_positions: true,
            branches: Vec::new(),
            holders: vec![SmallVec::new(); effects.len()],
        };
        let mut current = FxHashMap::default();
        for record in evidence.facts {
            let node = record.node;
            match &record.fact {
                Fact::Effect { operation, key, position, .. } => {
                    let branch = current.entry(node).or_insert_with(|| lineage.begin(node, false));
                    lineage.append(*branch, indexes[&(*operation, *position, key)]);
                }
                Fact::Booted { .. } | Fact::Installed { .. } | Fact::Truncated { .. } => {
                    current.remove(&node);
                }
                Fact::Reported(Reported::Reset) => {
                    current.insert(node, lineage.begin(node, true));
                }
                _ => {}
            }
        }
        lineage
    }

    fn begin(&mut self, node: NodeIndex, is_complete: bool) -> usize {
        self.branches.push(Branch { node, is_complete, ..Branch::default() });
        self.branches.len() - 1
    }

    fn append(&mut self, branch: usize, index: usize) {
        let slot = (self.sequence(index), self.effects[index].position);
        let replaced = self.branches[branch].effects.insert(slot, index);
        if !self.branches[branch].is_complete && replaced.is_some_and(|other| other != index) {
            self.has_unique_positions = false;
        }
        self.holders[index].push(branch);
    }

    fn sequence(&self, index: usize) -> Sequence<'a> {
        (!self.is_log).then_some(&self.effects[index].key)
    }

    /// The first position at which two branches have different effects.
    fn fork(&self, one: usize, other: usize, sequence: Sequence<'a>) -> Option<u64> {
        if !self.has_unique_positions {
            return None;
        }
        let others = &self.branches[other].effects;
        let mut own = self.branches[one].effects.range((sequence, 0)..=(sequence, u64::MAX));
        // Two nodes can have separate logs, as shards do. Effects on different keys conflict only within one log.
        let mut is_same_log = self.branches[one].node == self.branches[other].node;
        let differing = own.find(|(slot, index)| {
            let Some(&theirs) = others.get(slot) else { return false };
            is_same_log |= theirs == **index;
            theirs != **index
                && (is_same_log || self.effects[theirs].key == self.effects[**index].key)
        });
        differing.map(|((_, position), _)| *position)
    }

    /// For each effect, whether a more recent effect has the same position or a lower one.
    fn overtaken(&self) -> Vec<bool> {
        let mut overtaken = vec![false; self.effects.len()];
        let mut lowest_later = FxHashMap::default();
        for (index, effect) in self.effects.iter().enumerate().rev() {
            let lowest = lowest_later.entry(self.sequence(index)).or_insert(u64::MAX);
            overtaken[index] = *lowest <= effect.position;
            *lowest = effect.position.min(*lowest);
        }
        overtaken
    }

    /// Whether the nodes of a survivor seem to have inherited an earlier effect, which they did not record.
    fn is_handover(&self, index: usize, survivor: usize) -> bool {
        let sequence = self.sequence(index);
        let position = self.effects[index].position;
        // With an epoch in the upper half of the position, a new leader's positions are higher whatever it has lost.
        let is_same_epoch = position >> 32 == self.effects[survivor].position >> 32;
        // A replica that records the same effects as other nodes would have recorded this one, too.
        let has_skipped = |branch: &usize| {
            let mut earlier =
                self.branches[*branch].effects.range((sequence, 0)..=(sequence, position));
            earlier.next_back().is_some_and(|(_, before)| {
                self.holders[*before]
                    .iter()
                    .any(|other| self.branches[*other].node != self.branches[*branch].node)
            })
        };
        is_same_epoch && !self.holders[survivor].iter().any(has_skipped)
    }
}
