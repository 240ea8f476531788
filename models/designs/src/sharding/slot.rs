//! A slot as one shard knows it: its owner, and its values when this shard last received them.
//!
//! A shard's data of a slot that it gave away may be outdated, but are never wrong. Each key has the version of its
//! last change, and only newer versions replace it. So copies may arrive late, twice and in any order.

use std::collections::BTreeMap;

use wrack_design_kit::{Applied, Cell, Recall, Sessions};
use wrack_history::{SmolStr, Value};
use wrack_sim::{NodeId, Request};

use super::message::{Handover, Versioned};

/// One shard's data of a slot.
pub struct Slot {
    /// The owner, as far as this shard knows.
    pub owner: NodeId,
    /// The epoch of that ownership.
    pub epoch: u64,
    /// The number of changes so far.
    pub version: u64,
    cells: BTreeMap<SmolStr, (u64, Cell)>,
    sessions: Sessions,
}

impl Slot {
    /// A slot without any changes.
    pub fn new(owner: NodeId) -> Self {
        let (cells, sessions) = (BTreeMap::new(), Sessions::default());
        Self { owner, epoch: 1, version: 0, cells, sessions }
    }

    /// The result of a read of the key.
    pub fn read(&self, key: &SmolStr) -> Value {
        self.cells.get(key).map_or(Value::Nil, |(_, cell)| cell.read())
    }

    /// Looks a command up in the sessions.
    pub fn recall(&self, request: &Request) -> Recall<'_> {
        self.sessions.recall(request.idempotency)
    }

    /// Executes a command, and records its answer.
    pub fn apply(&mut self, request: &Request) -> Applied {
        let (_, mut cell) = self.cells.remove(&request.key).unwrap_or_default();
        let applied = cell.apply(&request.function, &request.argument);
        self.version += 1;
        self.cells.insert(request.key.clone(), (self.version, cell));
        self.sessions.remember(request.idempotency, &applied.reply);
        applied
    }

    /// The values that have changed after this version; all values for version 0.
    pub fn since(&self, version: u64) -> Vec<Versioned> {
        let changed = self.cells.iter().filter(|(_, (changed, _))| *changed > version);
        let cell = |(key, (version, cell)): (&SmolStr, &(u64, Cell))| Versioned {
            key: key.clone(),
            version: *version,
            cell: cell.clone(),
        };
        changed.map(cell).collect()
    }

    /// Merges a copy: only newer values or, in the variant `backfill_overwrites`, all of them.
    pub fn merge(&mut self, cells: &[Versioned], overwrites: bool) {
        for Versioned { key, version, cell } in cells {
            let newer = self.cells.get(key).is_none_or(|(mine, _)| mine < version);
            if newer || overwrites {
                self.cells.insert(key.clone(), (*version, cell.clone()));
            }
        }
    }

    /// The data that another shard needs to own the slot. It already has a copy of the version `copied`.
    pub fn handover(&self, slot: u16, copied: u64) -> Handover {
        let (cells, sessions) = (self.since(copied), self.sessions.clone());
        Handover { slot, epoch: self.epoch + 1, version: self.version, cells, sessions }
    }

    /// Makes this shard the owner.
    pub fn take(&mut self, handover: &Handover, owner: NodeId) {
        self.merge(&handover.cells, false);
        (self.owner, self.epoch, self.version) = (owner, handover.epoch, handover.version);
        self.sessions = handover.sessions.clone();
    }

    /// Records another owner, unless this shard knows a later epoch.
    pub fn moved(&mut self, epoch: u64, owner: NodeId) {
        if epoch > self.epoch {
            (self.epoch, self.owner) = (epoch, owner);
        }
    }
}
