//! Finds two kinds of nodes that each report effects of their own for the same operations, such as a database and a mail service.
//!
//! Nothing says which of the two is the operation's effect. Counting both would make every operation a duplicate, and
//! accepting either would let a commit hide a lost mail.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use wrack_history::fact::Reported;
use wrack_history::{Fact, NodeIndex};

use crate::Evidence;

/// Replicas report the same position for an operation, except for the few operations that are retried during a failover.
const DISAGREEMENTS_MAX: usize = 10;

/// The positions at which the nodes of one kind reported the effects of each operation.
type Positions = FxHashMap<u64, SmallVec<u64, 1>>;

/// The name of a node without its number: `relay` for `relay-2`.
pub(super) fn kind<'a>(evidence: &Evidence<'a>, node: NodeIndex) -> &'a str {
    let name = evidence.nodes.get(usize::from(node)).map_or("", |name| name.as_str());
    name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '-')
}

/// Why the effects of this run are ambiguous, if they are.
pub(super) fn ambiguity(evidence: &Evidence<'_>) -> Option<String> {
    let mut reporters = BTreeSet::new();
    let mut external = BTreeSet::new();
    for record in evidence.facts {
        if matches!(record.fact, Fact::Effect { .. }) {
            reporters.insert(record.node);
        } else if record.fact == Fact::Reported(Reported::External) {
            reporters.insert(record.node);
            external.insert(kind(evidence, record.node));
        }
    }
    let kinds = reporters.into_iter().map(|node| (kind(evidence, node), Positions::default()));
    let mut by_kind = BTreeMap::from_iter(kinds);
    if by_kind.len() < 2 {
        return None;
    }
    for record in evidence.facts {
        if let Fact::Effect { operation, position, .. } = record.fact {
            let positions = by_kind.entry(kind(evidence, record.node)).or_default();
            positions.entry(operation).or_default().push(position);
        }
    }
    for (one, ones) in &by_kind {
        for (other, others) in by_kind.iter().filter(|(other, _)| one < *other) {
            let are_separate = match (external.contains(one), external.contains(other)) {
                (false, false) => count_separately(ones, others),
                (true, false) => can_hide(others, ones),
                (false, true) => can_hide(ones, others),
                (true, true) => ones.keys().any(|operation| others.contains_key(operation)),
            };
            if are_separate {
                return Some(format!(
                    "{one} and {other} both report effects, so an effect at one can hide a missing effect at the other: \
                     let only one of them report effects, and start a database whose commits lead to effects elsewhere \
                     with `Commits::AreQueued`"
                ));
            }
        }
    }
    None
}

/// Whether a node's effects can stand in for an external service's effects. They cannot if each handles its own operations.
fn can_hide(internal: &Positions, external: &Positions) -> bool {
    external.is_empty() || external.keys().any(|operation| internal.contains_key(operation))
}

/// Whether two kinds of nodes mostly report the same operations, but do not agree on their positions as replicas would.
fn count_separately(one: &Positions, other: &Positions) -> bool {
    let mut shared = 0;
    let mut disagreements = 0;
    for (operation, ones) in one {
        let Some(others) = other.get(operation) else { continue };
        shared += 1;
        disagreements += usize::from(!ones.iter().any(|position| others.contains(position)));
    }
    2 * shared > one.len().min(other.len()) && disagreements > DISAGREEMENTS_MAX
}
