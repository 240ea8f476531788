//! The faults that a generated day can have, and the actions that a responder might try against each.

use toml::{Table, Value};
use wrack_history::FaultKind;
use wrack_history::action::Part;
use wrack_history::digest::Digest;
use wrack_history::sort::OrderBy;
use wrack_reports::review::Failure;
use wrack_scenario::Scenario;

use crate::moves::Move;

/// A fault at one node, so that one repair ends it.
pub(super) struct Candidate {
    pub node: String,
    /// The position of the node's part in the architecture.
    part: usize,
    pub kind: FaultKind,
    /// The keys of its `[[fault]]`.
    pub keys: Table,
    /// What happened, as the rest of a sentence about the node.
    pub predicate: String,
}

/// One of several values, which depends only on the seed and the purpose.
pub(super) fn pick<T: Copy>(seed: u64, purpose: &str, values: &[T]) -> T {
    values[(Digest::of(&(seed, purpose)) % values.len() as u64) as usize]
}

/// The failures of a design review that one node can have, each at one node, in an order that depends on the seed.
pub(super) fn faults(scenario: &Scenario, seed: u64) -> Vec<Candidate> {
    let failures = wrack_review::plan::failures(scenario);
    let mut all = Vec::from_iter(failures.iter().filter_map(|one| candidate(scenario, one, seed)));
    all.order_by(|candidate| Digest::of(&(seed, &candidate.node, candidate.kind.name())));
    all.dedup_by(|one, other| (&one.node, one.kind) == (&other.node, other.kind));
    all
}

/// The seed picks the node, the start and the severity, so that a team cannot learn the days by heart.
fn candidate(scenario: &Scenario, failure: &Failure, seed: u64) -> Option<Candidate> {
    let architecture = scenario.architecture.as_ref()?;
    let id = architecture.part_named(failure.part()?)?;
    let part = architecture.part(id);
    let delay_ms = pick(seed, "delay", &[400, 800, 1_500, 3_000]);
    let percent = pick(seed, "share", &[30, 50, 80, 100]);
    let (kind, setting, predicate) = match failure {
        Failure::ReplicaLost { .. } | Failure::PrimaryLost { .. } => {
            (FaultKind::Crash, Some(("kills", "host".to_owned())), "lost its host".to_owned())
        }
        Failure::Hang { .. } => (FaultKind::Pause, None, "hung, and answered nothing".into()),
        Failure::Split { .. } => {
            (FaultKind::Partition, None, "was cut off from the network".into())
        }
        Failure::Slow { .. } => (
            FaultKind::SlowWorker,
            Some(("delay", format!("{delay_ms}ms"))),
            format!("took {delay_ms} ms longer for each request"),
        ),
        Failure::Errors { .. } => (
            FaultKind::DownstreamFailure,
            Some(("share", format!("{percent}%"))),
            format!("failed {percent}% of its requests"),
        ),
        _ => return None,
    };
    let running = Vec::from_iter(part.nodes.clone().filter(|node| !part.starts_as_spare(*node)));
    // Nobody notices a store's idle replica, and its first node is usually the primary.
    let index = match part.store() {
        Some(store) => store.entries.start,
        None => pick(seed, kind.name(), &running),
    };
    let node = architecture.nodes[usize::from(index)].to_string();
    let at = format!("{}s", pick(seed, "start", &[10, 11, 12, 13, 14, 15]));
    let common = [("kind", kind.name().into()), ("target", node.clone()), ("at", at)];
    let keys = common.into_iter().chain(setting);
    let keys = keys.map(|(key, value)| (key.to_owned(), Value::from(value))).collect();
    Some(Candidate { node, part: id.0, kind, keys, predicate })
}

impl Candidate {
    /// Whether a team that has seen the one fault would recognise the other.
    pub fn is_like(&self, other: &Self) -> bool {
        self.part == other.part || self.kind == other.kind
    }

    /// The actions of a responder who has found the node. The stage refuses those that do not fit it.
    pub fn remedies(&self, scenario: &Scenario) -> Vec<Move> {
        let node = || self.node.clone();
        let repair =
            Part::broken_by(self.kind.name()).map(|part| Move::Repair { part, node: Some(node()) });
        let mut moves = Vec::from_iter(repair);
        moves.extend([Move::Restart { node: node() }, Move::Drain { node: node() }]);
        let peers = scenario.architecture.iter().flat_map(|architecture| {
            let parts = architecture.parts.iter().map(|part| architecture.nodes_of(part));
            parts.filter(|nodes| nodes.iter().any(|name| *name == self.node)).flatten()
        });
        let mut peers = peers.filter(|name| **name != self.node);
        moves.extend(peers.next().map(|peer| Move::Promote { node: peer.to_string() }));
        moves
    }
}

/// The titles and the keys of actions for a responder who has not found the cause. They do not depend on the fault.
pub(super) fn shortcuts(scenario: &Scenario) -> [Table; 2] {
    let nodes = Vec::from_iter(scenario.nodes.iter().map(|node| node.as_str()));
    let mut restart = toml::toml! {
        title = "Restart everything"
        kind = "restart"
        takes = "3s"
        down = "8s"
    };
    restart.insert("target".into(), nodes.into());
    let maintenance = toml::toml! {
        title = "Show the maintenance page for 30 s"
        kind = "shed-load"
        share = "100%"
        takes = "2s"
        for = "30s"
    };
    [restart, maintenance]
}
