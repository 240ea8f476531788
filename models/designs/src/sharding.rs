//! Sharding: every key has one owner at a time, also while its data move to another shard.
//!
//! ```text
//!   client ── write ──▶ shard 3 ── Forward ──▶ shard 1 { command } fsync            the owner answers
//!          ◀────────────── ok ──────────────────
//!                       shard 1 ── Backfill ─▶ shard 2 { copied } fsync             still serves
//!                       shard 1 { leaving } fsync                                   stops serving
//!                               ── Hand ─────▶ shard 2 { taken } fsync              serves, epoch + 1
//!                                              shard 2 ── Moved ──▶ all shards
//! ```
//! A move of a slot takes a while, and clients continue to write. Only a shard that has received the handover owns
//! the slot, and the previous owner sends it only after it has stopped serving for good.
//!
//! | rule | without it |
//! |---|---|
//! | stop serving a slot before it is handed over | `old_owner_accepts` |
//! | check the own ownership, even if another shard forwarded the request | `stale_map` |
//! | move the answers by which retries are recognised with the data | `retries_left_behind` |
//! | a copy replaces older values, never newer ones | `backfill_overwrites` |
//! | log the end of an ownership durably before another shard can own the slot | a crash would restore it |
//!
//! # Limits
//! Each shard is one node with a disk, where a production system has a replicated group (`raft`). While a shard is
//! down, its slots are not served. A move cannot be cancelled after the old owner has stopped serving. Shards keep
//! their old data of slots that they gave away.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{
    Durable, MILLISECOND, Node, Recall, Sessions, Signal, State, calls, crash_recovery, design,
    is_read, join, recover,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::chance::Digest;
use wrack_sim::{NodeId, Reply, Request};

design! {
    /// The design of sharding with moves under load.
    pub struct Sharding = DesignInfo {
        name: "sharding",
        codes: &["P30"],
        title: "Sharding: every key has one owner at a time, while data move between shards",
        doc: "Keys are spread over slots, and slots over shards. Clients may send a request to \
              any shard, which forwards it to the owner. Every `pass` each shard moves one of its \
              slots to the next shard. It sends a copy and continues to serve. Then it stops, and \
              hands over what has changed since, and the next shard serves the slot under a new \
              epoch. The new owner notifies all shards. A former owner forwards requests of \
              shards that missed the notification.\n\n\
              The guarantees: clients see a single state machine (linearizability) during any \
              number of moves, no acknowledged command is lost in a move, no command takes effect \
              twice, and no shard accepts a write to a slot that it has given away (fencing, slot \
              by slot). They hold through crashes and restarts of any node, pauses of any length, \
              clocks that step or drift, and any network fault. Disks must keep what they synced. \
              While a shard is down, its slots are not served.",
        failpoints: &NamedDoc::all([
            ("shard.appended", "a record is in the log of a shard, not yet synced"),
            ("shard.accepted", "a command is durable; its client has no answer yet"),
            ("shard.copied", "a copy is durable; the owner has no confirmation yet"),
            ("shard.left", "the owner has stopped serving a slot; no other shard has it"),
            ("shard.taken", "the next shard owns the slot; no other shard knows that"),
        ]),
        messages: &NamedDoc::all([
            ("forward", "requests on their way to the owner of their slot"),
            ("copy", "copies of slots that are still served, and their confirmation"),
            ("hand", "slots that are handed over, and their confirmation"),
            ("map", "notifications of the new owner of a slot"),
        ]),
        facts: &NamedDoc::all([
            ("accepted", "a shard took a slot, or executed a command on it, under this epoch"),
            ("acknowledged", "a shard executed a command, durably"),
            ("effect", "a command took effect"),
            ("recovered", "a shard that restarted found these commands in its log"),
        ]),
        situations: &NamedDoc::all([
            ("a slot changes hands", "The next shard owns it."),
            (
                "a request follows its slot",
                "It was forwarded to a shard that does not own the slot any more.",
            ),
            (
                "a request waits for a slot that is on its way",
                "The old owner has stopped serving it, and the next one has not confirmed it yet.",
            ),
        ]),
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM", "SPLIT"],
        tolerates: crash_recovery!(),
        sources: &[
            "Redis Cluster specification (hash slots, configuration epochs)",
            "Corbett et al.: Spanner: Google's Globally-Distributed Database, OSDI 2012, section 2.2 (movedir)",
            "Das et al.: Albatross: Lightweight Elasticity in Shared Storage Databases, VLDB 2011",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A shard stores all values of a copy that it receives, even over newer ones. A copy that
        /// arrives twice or late restores values that have been overwritten since the slot arrived.
        BackfillOverwrites = "backfill_overwrites",
        /// A shard serves its slot until it learns that the next shard has it. What it accepts
        /// after the handover is acknowledged, but not on the shard that serves the later requests.
        OldOwnerAccepts = "old_owner_accepts",
        /// The data move, but the answers by which retries are recognised do not. A command that
        /// was executed before the move, and whose answer was lost, is executed again after it.
        RetriesLeftBehind = "retries_left_behind",
        /// A shard serves every request that another shard forwards, because it relies on the map
        /// of that shard. If the map is outdated, the request is served from outdated data.
        StaleMap = "stale_map",
    }
    parameters {
        /// number of shards, named shard-1, shard-2 …
        shards: usize = integer((1, 100), 4).drawn_from(2, 7),
        /// number of shards that have slots at first; the others are new and empty
        filled: usize = integer((1, 100), 100).drawn_from(1, 100),
        /// number of slots that the keys are spread over
        slots: usize = integer((1, 1_000), 16).drawn_from(4, 16),
        /// interval at which a shard moves one of its slots to the next shard
        pass: u64 = duration(500 * MILLISECOND)
            .drawn_from(50 * MILLISECOND as i64, 500 * MILLISECOND as i64),
    }
    nodes { SHARDS = "shard" * shards => shard }
    clients = SHARDS;
    call_timeout_ns = None;
    kinds { "copy" = [Backfill], "map" = [Moved] }
}

/// How long a shard waits for a confirmation before it repeats a step of a move.
const REPEAT_NS: u64 = 100 * MILLISECOND;

calls! {
    /// A request for the owner of its slot, according to the sender's map. The owner answers the client.
    Forward { request: Arc<Request> } -> ();
    /// A copy of a slot that the receiver will own later. The sender still serves it.
    Backfill { slot: usize, values: Values } -> ();
    /// The receiver owns the slot under this epoch. It gets the values that are newer than its copy.
    Hand { slot: usize, epoch: u64, data: Data } -> ();
    /// To all shards: the new owner of a slot.
    Moved { slot: usize, owner: Owner } -> ();
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Owner {
    node: NodeId,
    epoch: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Versioned {
    /// The position of its last change in the order of the slot.
    version: u64,
    cell: wrack_design_kit::Cell,
}

type Values = BTreeMap<SmolStr, Versioned>;

/// The content of a slot. What a former owner has of it may be outdated, but is never wrong: only newer versions
/// replace a value, so copies may arrive late, twice and in any order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Data {
    /// The number of changes so far.
    version: u64,
    values: Values,
    sessions: Sessions,
}

impl Data {
    fn merge(&mut self, mut values: Values) {
        values.retain(|key, new| self.values.get(key).is_none_or(|old| old.version < new.version));
        self.values.extend(values);
    }

    fn execute(&mut self, request: &Request, node: &Node) {
        self.version += 1;
        let value = self.values.entry(request.key.clone()).or_default();
        value.version = self.version;
        let applied = value.cell.apply(&request.function, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            node.effect(request.tag, &request.key, &change, self.version);
        }
    }

    /// The answer to a read, or to a command that was executed.
    fn reply(&self, request: &Request) -> Option<Reply> {
        if is_read(&request.function) {
            let value = self.values.get(&request.key).map(|value| value.cell.read());
            return Some(Reply::Ok(value.unwrap_or_default()));
        }
        self.sessions.recall(request.idempotency).reply()
    }
}

#[derive(Serialize, Deserialize)]
enum Record {
    Command {
        slot: usize,
        request: Arc<Request>,
    },
    Copied(Backfill),
    /// The slot is not served here any more, and the next shard has a copy of this version. The previous move is complete.
    Leaving {
        slot: usize,
        copied: u64,
    },
    Taken(Hand),
}

struct Slots {
    variant: Variant,
    /// The shard to which slots move from here.
    next: NodeId,
    data: Vec<Data>,
    /// The map. What other shards tell about it needs no record, because former owners forward requests.
    owners: Vec<Cell<Owner>>,
    last_handover: Option<Hand>,
}

impl Slots {
    /// Records an owner, unless a later one is known.
    fn learn(&self, slot: usize, owner: Owner) {
        self.owners[slot].update(|known| if owner.epoch > known.epoch { owner } else { known });
    }

    /// The handover that no other shard has confirmed yet.
    fn handover(&self) -> Option<&Hand> {
        self.last_handover.as_ref().filter(|hand| self.owners[hand.slot].get().epoch < hand.epoch)
    }

    fn confirm_handover(&self) {
        if let Some(hand) = self.handover() {
            self.learn(hand.slot, Owner { node: self.next, epoch: hand.epoch });
        }
    }

    fn leave(&mut self, slot: usize, copied: u64) {
        self.confirm_handover();
        let mut data = self.data[slot].clone();
        data.values.retain(|_, value| value.version > copied);
        if self.variant == Variant::RetriesLeftBehind {
            data.sessions = Sessions::default();
        }
        self.last_handover = Some(Hand { slot, epoch: self.owners[slot].get().epoch + 1, data });
    }
}

impl State for Slots {
    type Record = Record;
    type Outcome = ();

    fn apply(&mut self, record: Record, node: &Node) {
        match record {
            Record::Command { slot, request } => self.data[slot].execute(&request, node),
            Record::Copied(Backfill { slot, values }) => match self.variant {
                Variant::BackfillOverwrites => self.data[slot].values.extend(values),
                _ => self.data[slot].merge(values),
            },
            Record::Leaving { slot, copied } => self.leave(slot, copied),
            Record::Taken(Hand { slot, epoch, data: new }) => {
                let data = &mut self.data[slot];
                data.merge(new.values);
                (data.version, data.sessions) = (new.version, new.sessions);
                self.learn(slot, Owner { node: node.id(), epoch });
            }
        }
    }
}

struct Shard<'a> {
    node: &'a Node,
    rules: Rules,
    slots: Durable<'a, Slots>,
    /// Announces that a slot has a new owner.
    moved: Signal,
}

async fn shard(node: &Node, rules: Rules) {
    let this = Shard::recover(node, rules);
    join!(
        node.on(async |copy, _| {
            this.slots.write(Record::Copied(copy)).await?;
            node.failpoint("shard.copied");
            Some(())
        }),
        node.on(async |hand, _| this.take(hand).await),
        node.on(async |Moved { slot, owner }, _| {
            this.slots.get().learn(slot, owner);
            this.moved.notify_all();
            None
        }),
        node.on(async |Forward { request }, _| {
            node.respond(&request, this.serve(&request, true).await?);
            None
        }),
        node.serve(async |request| this.serve(&request, false).await),
        async {
            this.hand_over().await;
            node.sleep(node.phase(rules.pass)).await;
            loop {
                let due_ns = node.now() + rules.pass;
                join!(
                    async { _ = this.move_slot().await },
                    node.sleep(rules.pass.max(MILLISECOND))
                );
                // Moves without any pause between them would look like an operation that never ends.
                if node.now() > due_ns {
                    node.sleep(MILLISECOND).await;
                }
            }
        },
    );
}

impl<'a> Shard<'a> {
    fn recover(node: &'a Node, rules: Rules) -> Self {
        let log: Vec<Record> = recover(node);
        let operations = log.iter().filter_map(|record| match record {
            Record::Command { request, .. } => Some(request.tag.operation()),
            _ => None,
        });
        node.note(Fact::Recovered { operations: operations.collect() });
        let shards = node.all(SHARDS);
        let first_owners = shards.iter().take(rules.filled).cycle().take(rules.slots);
        let new = Slots {
            variant: rules.variant,
            next: shards[(node.id().index() + 1) % shards.len()],
            data: vec![Data::default(); rules.slots],
            owners: first_owners.map(|&node| Cell::new(Owner { node, epoch: 1 })).collect(),
            last_handover: None,
        };
        Self {
            node,
            rules,
            moved: Signal::default(),
            slots: Durable::of(node, new, log).with_failpoint("shard.appended"),
        }
    }

    /// Answers a request, or forwards it to the owner of its slot.
    async fn serve(&self, request: &Arc<Request>, is_forwarded: bool) -> Option<Reply> {
        let (node, variant) = (self.node, self.rules.variant);
        let slot = (Digest::of(&request.key) % self.rules.slots as u64) as usize;
        let turn = self.slots.turn_or_shed().await?;
        let is_leaving = || self.slots.get().handover().is_some_and(|hand| hand.slot == slot);
        let owner = self.owner(slot);
        if is_leaving() && variant != Variant::OldOwnerAccepts {
            drop(turn);
            node.sometimes("a request waits for a slot that is on its way");
            let asked_ns = node.now();
            self.moved.until(node, || !is_leaving()).await;
            (!node.is_abandoned(asked_ns)).then_some(())?;
            node.tell(self.slots.get().next, &Forward { request: Arc::clone(request) });
            return None;
        }
        if owner.node != node.id() && !(is_forwarded && variant == Variant::StaleMap) {
            if is_forwarded {
                node.sometimes("a request follows its slot");
            }
            node.tell(owner.node, &Forward { request: Arc::clone(request) });
            return None;
        }
        let is_new =
            self.slots.get().data[slot].sessions.recall(request.idempotency) == Recall::New;
        if is_new && !is_read(&request.function) {
            turn.write(Record::Command { slot, request: Arc::clone(request) }).await?;
            self.note_accepted(slot, owner.epoch);
            node.note(Fact::Acknowledged { operation: request.tag.operation() });
            node.failpoint("shard.accepted");
        }
        self.slots.get().data[slot].reply(request)
    }

    /// Moves the slot that has moved least to the next shard.
    async fn move_slot(&self) -> Option<()> {
        let (node, next) = (self.node, self.slots.get().next);
        let own = (0..self.rules.slots).filter(|slot| self.owner(*slot).node == node.id());
        let slot = own.min_by_key(|slot| self.owner(*slot).epoch).filter(|_| next != node.id())?;
        let Data { version: copied, values, .. } = self.slots.get().data[slot].clone();
        node.insist_every(REPEAT_NS, next, Backfill { slot, values }).await;
        self.slots.write(Record::Leaving { slot, copied }).await?;
        node.failpoint("shard.left");
        self.hand_over().await
    }

    /// Repeats an open handover until it is confirmed, because no other shard can complete the move.
    async fn hand_over(&self) -> Option<()> {
        let (hand, next) = (self.slots.get().handover()?.clone(), self.slots.get().next);
        self.node.insist_every(REPEAT_NS, next, hand).await;
        self.slots.get().confirm_handover();
        self.moved.notify_all();
        Some(())
    }

    /// Becomes the owner of a slot, unless this shard was that already under this epoch or a later one.
    async fn take(&self, hand: Hand) -> Option<()> {
        let (node, slot) = (self.node, hand.slot);
        let owner = Owner { node: node.id(), epoch: hand.epoch };
        let turn = self.slots.turn().await;
        if owner.epoch > self.owner(slot).epoch {
            turn.write(Record::Taken(hand)).await?;
            self.moved.notify_all();
            self.note_accepted(slot, owner.epoch);
            node.failpoint("shard.taken");
            node.sometimes("a slot changes hands");
            node.others(SHARDS).for_each(|other| node.tell(other, &Moved { slot, owner }));
        }
        Some(())
    }

    fn owner(&self, slot: usize) -> Owner {
        self.slots.get().owners[slot].get()
    }

    fn note_accepted(&self, slot: usize, epoch: u64) {
        let resource = format!("slot {slot}").into();
        self.node.note(Fact::Accepted { resource, epoch, writer: self.node.id().0 });
    }
}

#[cfg(test)]
mod tests {
    use crate::test_run::check_failpoints;

    #[test]
    fn each_command_takes_effect_once_through_crashes_at_every_failpoint() {
        check_failpoints::<super::Sharding>("increment", 391, |outcome, run| {
            assert!(outcome.reached("a slot changes hands"), "{run}");
        });
    }
}
