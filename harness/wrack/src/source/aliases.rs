//! Names of released scenarios that stand for the general search of a design, with the variant `reference` only.

use std::path::Path;

use wrack_history::Catalogue;
use wrack_history::catalogue::DesignInfo;
use wrack_scenario::search;

use super::Source;

/// Each name, and its design.
const ALIASES: &[(&str, &str)] = &[
    ("crdt/swarm", "crdt"),
    ("crdt/swarm-counters", "crdt"),
    ("crdt/swarm-crdts", "crdts"),
    ("crdt/swarm-last-writer-wins", "last-writer-wins"),
    ("crdt/swarm-sets", "crdt"),
    ("crdt/swarm-text", "crdt"),
    ("crdt/swarm-yrs", "yrs"),
    ("failover/swarm", "failover"),
    ("inventory/swarm", "inventory"),
    ("ledger/swarm", "payments"),
    ("locks/swarm", "locks"),
    ("log/swarm", "partitioned-log"),
    ("optimistic-lock/swarm", "optimistic-lock"),
    ("outbox/swarm", "outbox"),
    ("paxos/swarm", "paxos"),
    ("projection/swarm", "projection"),
    ("quorum/swarm", "quorum"),
    ("replicas/swarm", "replicas"),
    ("retries/swarm", "retries"),
    ("saga/swarm", "saga"),
    ("sharding/swarm", "sharding"),
    ("single-writer/swarm", "single-writer"),
    ("snapshot-store/swarm", "snapshot-store"),
    ("two-phase-commit/swarm", "two-phase-commit"),
];

/// The search that a name stands for, or the path of its file in a folder `scenarios`.
pub fn find(word: &Path, catalogue: &Catalogue) -> Option<Source> {
    let is_meant =
        |name: &str| word == Path::new(name) || word.ends_with(format!("scenarios/{name}.toml"));
    let (name, design) = ALIASES.iter().find(|(name, _)| is_meant(name))?;
    let design = catalogue.design(design)?;
    let reference = DesignInfo { variants: &design.variants[..1], ..*design };
    Some(Source::Search { path: name.into(), text: search(&reference, catalogue) })
}
