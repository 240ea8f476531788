//! The owner's journal: a write-ahead log on its own disk.
//!
//! A command is written here before any other node receives it. If an owner crashes between its journal
//! and the store, it finds the command again and finishes it under its next epoch. The store recognises
//! commands that it already has. One sync is pending at a time, and records that are appended meanwhile
//! share the next one (group commit).
//!
//! The journal outlives ownerships. It is never compacted: runs are short, and a recovery that contains
//! all commands is easy to check.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::own_key;
use wrack_history::Fact;
use wrack_sim::disk::DiskError;
use wrack_sim::{Cx, Request};

use super::message::Command;
use super::owner::Owner;

#[derive(Serialize, Deserialize)]
struct Record {
    command: Command,
    /// When it was written, on the owner's wall clock, for people who read the log.
    wall_ns: u64,
}

/// A command and its position in the log, from 1.
pub type Placed = (usize, Command);

/// The write-ahead log and its state.
#[derive(Default)]
pub struct Journal {
    /// Number of records, durable or not.
    len: usize,
    /// Number of records that survive a crash.
    durable: usize,
    syncing: bool,
    /// Commands that may or may not have reached the store, in order.
    unconfirmed: Vec<Placed>,
}

impl Journal {
    /// Reads the journal from the disk. Only the store knows which of its commands have taken effect.
    pub fn recover(cx: &mut Cx<'_, Owner>) -> Self {
        let log = cx.disk().recover::<Record>();
        let len = log.records.len();
        if log.torn {
            cx.truncate(len);
        }
        let commands = log.records.into_iter().map(|record| record.command);
        let unconfirmed: Vec<Placed> = (1..).zip(commands).collect();
        let operation = |(_, command): &Placed| command.request.tag.operation();
        let operations = unconfirmed.iter().map(operation).collect();
        cx.note(Fact::Recovered { operations });
        Self { len, durable: len, syncing: false, unconfirmed }
    }

    /// Appends a request to the log, and starts a sync unless one is pending.
    pub fn append(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Owner>) -> Placed {
        let place = self.len + 1;
        // Without a key of the client, this one keeps a command from taking effect twice if its owner finishes it
        // twice. It does not cover retries of the client.
        let own = || own_key(cx.id().0.into(), place as u64);
        let identity = request.idempotency.unwrap_or_else(own);
        let command = Command { identity, request };
        let wall_ns = cx.wall();
        let record = Record { command, wall_ns };
        cx.append(&record);
        cx.failpoint("owner.appended");
        self.len = place;
        self.sync(cx);
        (place, record.command)
    }

    /// The pending sync has ended. On an error the disk and the journal drop what was not durable.
    pub fn synced(&mut self, len: usize, result: Result<(), DiskError>, cx: &mut Cx<'_, Owner>) {
        self.syncing = false;
        match result {
            Ok(()) => self.durable = len,
            Err(_) => {
                // If a pause delayed this callback, records were appended since the error. They are dropped, too.
                cx.truncate(self.durable);
                self.len = self.durable;
                self.unconfirmed.retain(|(place, _)| *place <= self.durable);
            }
        }
    }

    /// Starts a sync if there are records to make durable and none is pending.
    pub fn sync(&mut self, cx: &mut Cx<'_, Owner>) {
        if !self.syncing && self.durable < self.len {
            self.syncing = true;
            cx.sync(self.len as u64);
        }
    }

    /// Number of records that survive a crash.
    pub fn durable(&self) -> usize {
        self.durable
    }

    /// Keeps commands whose outcome is unknown, to finish them later.
    pub fn keep_unconfirmed(&mut self, commands: impl IntoIterator<Item = Placed>) {
        self.unconfirmed.extend(commands);
    }

    /// Removes and returns the commands that an owner must finish, in order.
    pub fn take_unconfirmed(&mut self) -> Vec<Placed> {
        std::mem::take(&mut self.unconfirmed)
    }
}
