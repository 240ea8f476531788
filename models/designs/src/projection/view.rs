//! A projection: a read-only copy of the owner's data, which events keep up to date.
//!
//! ```text
//!   applied = 7
//!   event 7, 6 …   old       already applied: ignored          without it: `unordered_apply`
//!   event 8        next      applied, and what was held with it
//!   event 10       a gap     held; requests all after 7        without it: `no_resync`
//!   periodically             requests all after 7              without it: a lost latest event stays missing
//! ```
//! The last line is the reconciler. A gap becomes visible with the next event, but after the latest
//! event there is none, and a bus that has crashed sends nothing. So the projection periodically
//! requests the events after the last one that it has applied, and processes them by the rules
//! above. Events that arrived through the bus meanwhile stay applied.
//!
//! The projection also logs the applied events to its own disk, so that after a restart it need not
//! start at 1. A read does not wait for the sync, because a projection may be behind anyway.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::disk::DiskError;
use wrack_sim::{Cx, Node, NodeId, Reply, Request, Wire};

use super::message::{Event, Message, Peer};
use super::{Rules, Variant};

/// The maximum number of events after a gap; the owner sends others again.
const HELD_MAX: usize = 10_000;

wrack_sim::timers! {
    /// The timers of a projection.
    pub enum ViewTimer {
        /// Compare with the owner.
        Reconcile,
    }
}

/// A projection.
pub struct View {
    variant: Variant,
    owner: NodeId,
    /// The interval between two comparisons with the owner.
    reconcile_ns: u64,
    values: BTreeMap<SmolStr, Value>,
    /// The number of the last applied event.
    applied: u64,
    /// Events after a gap.
    held: BTreeMap<u64, Event>,
    /// When the projection last sent a request to the owner; none after the response.
    asked_ns: Option<u64>,
    /// The number of synced records on the disk.
    durable: usize,
    /// The applied events that are not synced yet, in order.
    unsynced: Vec<Event>,
    syncing: bool,
}

impl Node for View {
    type Message = Message;
    type Timer = ViewTimer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        self.recover(cx);
        self.compare(cx);
        cx.arm(ViewTimer::Reconcile, self.reconcile_ns);
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => self.on_request(request, cx),
            Wire::Peer(Peer::Event(event)) => {
                cx.failpoint("projection.received");
                self.receive(event, cx);
            }
            Wire::Peer(Peer::Missing { head, events }) => {
                self.asked_ns = None;
                for event in events.iter() {
                    self.receive(event.clone(), cx);
                }
                if self.applied < head && !events.is_empty() {
                    self.compare(cx);
                }
            }
            _ => {}
        }
        self.sync(cx);
    }

    fn on_timer(&mut self, _: ViewTimer, cx: &mut Cx<'_, Self>) {
        self.asked_ns = None;
        self.compare(cx);
        self.sync(cx);
        cx.arm(ViewTimer::Reconcile, self.reconcile_ns);
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        self.syncing = false;
        if result.is_err() {
            // The disk has dropped unsynced records; the next sync writes them again.
            cx.truncate(self.durable);
            return;
        }
        let synced = tag as usize - self.durable;
        self.durable = tag as usize;
        for Event { key: resource, sequence: version, .. } in self.unsynced.drain(..synced) {
            cx.note(Fact::Durable { resource, version });
        }
        self.sync(cx);
    }
}

impl View {
    /// An empty projection.
    pub(super) fn new(rules: Rules, owner: NodeId) -> Self {
        Self {
            variant: rules.variant,
            owner,
            reconcile_ns: if rules.variant == Variant::Polling {
                rules.poll
            } else {
                rules.reconcile
            },
            values: BTreeMap::new(),
            applied: 0,
            held: BTreeMap::new(),
            asked_ns: None,
            durable: 0,
            unsynced: Vec::new(),
            syncing: false,
        }
    }

    /// Applies the events on the disk, in their original order.
    fn recover(&mut self, cx: &mut Cx<'_, Self>) {
        let log = cx.disk().recover::<Event>();
        if log.torn {
            cx.truncate(log.records.len());
        }
        self.durable = log.records.len();
        let mut versions = BTreeMap::new();
        for event in log.records {
            versions.insert(event.key.clone(), event.sequence);
            self.apply(event, cx);
        }
        self.unsynced.clear();
        for (resource, version) in versions {
            cx.note(Fact::Durable { resource, version });
        }
    }

    fn on_request(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        if !is_read(&request.function) {
            let request = keyed(request, || own_key(cx.random().word(), 0));
            cx.send(self.owner, Wire::Peer(Peer::Command(request)));
            return;
        }
        let value = self.values.get(&request.key).cloned();
        cx.respond(&request, Reply::Ok(value.unwrap_or_default()));
    }

    /// Processes an event from the bus or the owner.
    fn receive(&mut self, event: Event, cx: &mut Cx<'_, Self>) {
        if event.sequence <= self.applied && self.variant != Variant::UnorderedApply {
            cx.sometimes("an old event is ignored");
            return;
        }
        if event.sequence > self.applied + 1 && self.variant != Variant::NoResync {
            cx.sometimes("a gap is noticed");
            if self.held.len() < HELD_MAX {
                self.held.insert(event.sequence, event);
            }
            self.compare(cx);
            return;
        }
        self.process(event, cx);
        while let Some(next) = self.held.remove(&(self.applied + 1)) {
            self.process(next, cx);
        }
        // Drops held events that were applied meanwhile.
        self.held = self.held.split_off(&(self.applied + 1));
    }

    /// Applies a received event, and records its apparent lag.
    fn process(&mut self, event: Event, cx: &mut Cx<'_, Self>) {
        let lag_ns = cx.wall().wrapping_sub(event.wall_ns) as i64;
        cx.note(Fact::Processed { operation: event.tag.operation(), lag_ns });
        self.apply(event, cx);
    }

    fn apply(&mut self, event: Event, cx: &mut Cx<'_, Self>) {
        self.applied = self.applied.max(event.sequence);
        self.values.insert(event.key.clone(), event.value.clone());
        let (offset, key, value) = (self.applied, event.key.clone(), event.value.clone());
        cx.note(Fact::Derived { offset, key, value });
        self.unsynced.push(event);
    }

    /// Requests missing events from the owner, unless a recent request is pending.
    fn compare(&mut self, cx: &mut Cx<'_, Self>) {
        let asked = self.asked_ns.is_some_and(|asked| cx.now() < asked + self.reconcile_ns);
        if !asked {
            self.asked_ns = Some(cx.now());
            let applied = self.applied;
            cx.send(self.owner, Wire::Peer(Peer::Compare { applied }));
        }
    }

    /// Logs the applied events; those that are applied during a sync share the next one.
    fn sync(&mut self, cx: &mut Cx<'_, Self>) {
        if self.syncing || self.unsynced.is_empty() {
            return;
        }
        self.syncing = true;
        for event in &self.unsynced {
            cx.append(event);
        }
        cx.failpoint("projection.appended");
        cx.sync((self.durable + self.unsynced.len()) as u64);
    }
}
