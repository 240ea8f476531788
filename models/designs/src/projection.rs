//! Event-driven projections: one owner writes, events update copies, and copies repair themselves.
//!
//! ```text
//!   client ── write ──▶ projection ── Command ──▶ owner ── log ── fsync
//!          ◀──────────────── ok ─────────────────   │
//!                                                Publish(8)
//!                                                   ▼
//!                       projection ◀── Event(8) ── bus ── Event(8) ──▶ projection …
//!   client ── read ───▶ projection                                     answered from its own copy
//!                       projection ── Compare(applied 7) ──▶ owner     at a gap, and periodically
//!                                  ◀── Missing(8, 9, 10) ──
//! ```
//! Most operations are reads, from distant clients, so each location has its own copy. The copy is
//! behind the owner by the delay of the events.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `owner` | publish each change immediately | `polling` |
//! | `view` | apply an event only if it is newer | `unordered_apply` |
//! | `view` | request the missing events of a gap before applying later ones | `no_resync` |
//! | `view` | compare with the owner periodically | a lost latest event stays missing |
//! | `owner` | publish only durable changes | copies contain changes that never took effect |
//!
//! # What it does not do
//! A session that moves from one projection to another may read older values there, and a client
//! may read a value from before its own write. Read-your-writes and monotonic reads are not
//! promised. The owner is a single point of failure for writes. The owner of `single-writer` could
//! take its place.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{
    GroupCommit, MILLISECOND, Machine, Node, Recall, SECOND, State, calls, crash_recovery, design,
    is_read, join, recover,
};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Reply, Request, Tag};

design! {
    /// Event-driven projections as a design.
    pub struct Projection = DesignInfo {
        name: "projection",
        codes: &["P04", "P26"],
        title: "Event-driven projections: copies that follow an owner and detect missed events",
        doc: "One owner executes all commands, logs them, and publishes each change as an event on a \
              bus without storage. Projections apply the events to their own copies and answer all \
              reads from them. Events have consecutive numbers. A projection ignores events that it \
              has already applied, holds back those after a gap, and requests the missing ones from \
              the owner. A reconciler in each projection also compares with the owner periodically, \
              because the loss of the latest event leaves no gap.\n\n\
              The promise: a read is never older than the bound (bounded staleness). Each copy equals \
              the result of the changes up to its offset (no drift). The changes of a key are applied \
              in order, and no durable version goes back. After all faults have ended, all copies \
              agree. Each acknowledged command takes effect exactly once. This holds for any loss, \
              duplication and reordering of events, and through crashes and restarts of any node. The \
              staleness depends on the delays of the network and the reconciler, so each scenario sets \
              its bound. There are no session guarantees. no-lost-writes is not promised, because \
              it checks the \
              final reads, which come from copies here. no-missing-effects and monotonic-versions \
              check the owner instead.",
        failpoints: &NamedDoc::all([
            ("owner.appended", "a command is on the log, not yet synced"),
            ("owner.committed", "the command is durable; no node has a response yet"),
            ("owner.answered", "the client has its response; the event is not published yet"),
            ("bus.received", "the bus has an event; no projection has it yet"),
            ("projection.received", "an event has arrived; it is not applied yet"),
            ("projection.appended", "events are applied; their records are not yet synced"),
        ]),
        messages: &NamedDoc::all([
            ("command", "a client's command for the owner"),
            ("publish", "an event for the bus"),
            ("event", "an event for a projection"),
            ("resync", "a request for missing events, and the response"),
        ]),
        facts: &NamedDoc::all([
            ("derived", "a projection applied an event"),
            ("durable", "a version is on a disk"),
            ("effect", "a command took effect at the owner"),
        ]),
        situations: &NamedDoc::all([
            ("a gap is noticed", "An event arrives before an earlier one."),
            ("a retried command is recognised", "The owner has already executed it."),
            ("an old event is ignored", "The projection has already applied it."),
        ]),
        functions: &["read", "write", "cas", "increment"],
        guarantees: &[
            "ASSERT", "CONV", "DRIFT", "DUP", "LIVE", "MISS", "MONO", "ORD", "PHANTOM", "STALE",
        ],
        tolerates: crash_recovery!(),
        sources: &[
            "Kleppmann: Designing Data-Intensive Applications, 2017, chapter 11",
            "Fowler: What do you mean by “Event-Driven”?, 2017 (event-carried state transfer)",
            "Helland: Immutability Changes Everything, CIDR 2015",
            "Kreps: The Log, 2013",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A projection applies each event that is newer than the last one, without checking for a
        /// gap. A lost event leaves a wrong value until its key changes again. The reconciler does
        /// not detect this, because it compares offsets. Search indexes miss documents in this way
        /// until they are rebuilt.
        NoResync = "no_resync",
        /// The owner publishes no events: each projection requests the new ones every `poll`. This
        /// is simple and correct, but slow to update, and the staleness grows when an operator
        /// raises the interval because the database is busy.
        Polling = "polling",
        /// A projection applies every event as if it were new. A delayed or duplicated event
        /// restores an old value: a webhook that was delivered again and reopened a closed order.
        UnorderedApply = "unordered_apply",
    }
    parameters {
        /// number of projections, named projection-1, projection-2 …
        projections: usize = integer((1, 50), 3).drawn_from(2, 3),
        /// interval between two comparisons with the owner
        reconcile: u64 = duration(500 * MILLISECOND)
            .drawn_from(200 * MILLISECOND as i64, 500 * MILLISECOND as i64),
        /// the same interval in the variant `polling`
        poll: u64 = duration(12 * SECOND),
    }
    nodes { VIEWS = "projection" * projections => view, OWNER = "owner" => owner, BUS = "bus" => bus }
    clients = VIEWS;
    call_timeout_ns = None;
    kinds { "resync" = [Compare, Missing] }
}

// All of these are notices.
calls! {
    /// The owner answers the client.
    Command { request: Arc<Request> } -> ();
    Publish { event: Event } -> ();
    /// A change, numbered from 1 without gaps. The value is the whole state of the key. The time is for dashboards.
    Event { sequence: u64, key: SmolStr, value: Value, tag: Tag, wall_ns: u64 } -> ();
    /// Requests the events after this one.
    Compare { applied: u64 } -> ();
    /// The next events, and the number of the latest one.
    Missing { head: u64, events: Vec<Event> } -> ();
}

const MISSING_EVENTS_MAX: usize = 200;
/// How many events a projection holds after a gap. The owner sends the others again.
const HELD_MAX: usize = 10_000;

#[derive(Default)]
struct Base {
    machine: Machine,
    events: Vec<Event>,
}

impl State for Base {
    /// A command, and the time on the wall clock.
    type Record = (Arc<Request>, u64);
    /// Its event, if it has changed something.
    type Outcome = Option<Event>;

    fn apply(&mut self, (request, wall_ns): Self::Record, node: &Node) -> Option<Event> {
        let value = self.machine.execute(&request)?.change?;
        let (sequence, key, tag) = (self.events.len() as u64 + 1, request.key.clone(), request.tag);
        node.effect(tag, &key, &value, sequence);
        self.events.push(Event { sequence, key, value, tag, wall_ns });
        self.events.last().cloned()
    }
}

/// It publishes each change once. The log is authoritative, and the bus only reduces the delay.
async fn owner(node: &Node, rules: Rules) {
    let base = GroupCommit::recover(node, Base::default()).with_failpoint("owner.appended");
    let head = || base.get().events.len() as u64;
    let note_durable = || node.note(Fact::Durable { resource: "log".into(), version: head() });
    note_durable();
    let execute = async |Command { request }, _| {
        let reply = || base.get().machine.sessions.recall(request.idempotency).reply();
        if base.get().machine.sessions.recall(request.idempotency) != Recall::New {
            node.respond(&request, reply()?);
            node.sometimes("a retried command is recognised");
            return None;
        }
        let event = base.write((Arc::clone(&request), node.wall())).await?;
        note_durable();
        node.failpoint("owner.committed");
        if let Some(reply) = reply() {
            node.respond(&request, reply);
        }
        node.failpoint("owner.answered");
        if rules.variant != Variant::Polling {
            node.tell(BUS, &Publish { event: event? });
        }
        None
    };
    let compare = async |Compare { applied }, view| {
        let later = base
            .get()
            .events
            .iter()
            .skip(applied as usize)
            .take(MISSING_EVENTS_MAX)
            .cloned()
            .collect();
        node.tell(view, &Missing { head: head(), events: later });
        None
    };
    join!(node.on(execute), node.on(compare));
}

/// It sends each event to every projection once, and stores nothing.
async fn bus(node: &Node, _: Rules) {
    node.on(async |Publish { event }, _| {
        node.failpoint("bus.received");
        node.all(VIEWS).into_iter().for_each(|view| node.tell(view, &event));
        None
    })
    .await;
}

/// A read-only copy of the owner's data.
///
/// ```text
///   applied = 7
///   event 7, 6 …   old      ignored
///   event 8        next     applied, and what was held with it
///   event 10       a gap    held; requests all after 7
///   periodically            requests all after 7, because the loss of the latest event leaves no gap
/// ```
#[derive(Default)]
struct View {
    values: BTreeMap<SmolStr, Value>,
    /// The number of the last applied event.
    applied: u64,
    /// The events after a gap.
    held: BTreeMap<u64, Event>,
    /// The applied events that are not on the disk yet. Reads do not wait for it: a projection may be behind anyway.
    unsynced: Vec<Event>,
    /// Whether a comparison has no answer yet.
    is_comparing: bool,
}

impl View {
    fn recover(node: &Node) -> Self {
        let (mut view, mut versions) = (Self::default(), BTreeMap::new());
        for event in recover::<Event>(node) {
            view.apply(node, &event);
            versions.insert(event.key, event.sequence);
        }
        for (resource, version) in versions {
            node.note(Fact::Durable { resource, version });
        }
        view
    }

    fn receive(&mut self, node: &Node, event: Event, variant: Variant) {
        if event.sequence <= self.applied && variant != Variant::UnorderedApply {
            return node.sometimes("an old event is ignored");
        }
        if event.sequence > self.applied + 1 && variant != Variant::NoResync {
            node.sometimes("a gap is noticed");
            if self.held.len() < HELD_MAX {
                self.held.insert(event.sequence, event);
            }
            return self.compare(node);
        }
        let mut next = Some(event);
        while let Some(event) = next {
            let lag_ns = node.wall().wrapping_sub(event.wall_ns).cast_signed();
            node.note(Fact::Processed { operation: event.tag.operation(), lag_ns });
            self.apply(node, &event);
            self.unsynced.push(event);
            next = self.held.remove(&(self.applied + 1));
        }
    }

    fn apply(&mut self, node: &Node, Event { sequence, key, value, .. }: &Event) {
        self.applied = self.applied.max(*sequence);
        self.values.insert(key.clone(), value.clone());
        node.note(Fact::Derived { offset: self.applied, key: key.clone(), value: value.clone() });
    }

    fn compare(&mut self, node: &Node) {
        if !std::mem::replace(&mut self.is_comparing, true) {
            node.tell(OWNER, &Compare { applied: self.applied });
        }
    }
}

async fn view(node: &Node, rules: Rules) {
    let view = RefCell::new(View::recover(node));
    let period_ns = if rules.variant == Variant::Polling { rules.poll } else { rules.reconcile };
    let reconcile = async {
        for wait_ns in node.periods(period_ns) {
            view.borrow_mut().is_comparing = false;
            view.borrow_mut().compare(node);
            node.sleep(wait_ns).await;
        }
    };
    join!(
        node.serve(async |request| {
            if is_read(&request.function) {
                return Some(Reply::Ok(
                    view.borrow().values.get(&request.key).cloned().unwrap_or_default(),
                ));
            }
            node.tell(OWNER, &Command { request });
            None
        }),
        node.on(async |event: Event, _| {
            node.failpoint("projection.received");
            view.borrow_mut().receive(node, event, rules.variant);
            None
        }),
        node.on(async |Missing { head, events }, _| {
            let (view, has_events) = (&mut *view.borrow_mut(), !events.is_empty());
            view.is_comparing = false;
            events.into_iter().for_each(|event| view.receive(node, event, rules.variant));
            if has_events && view.applied < head {
                view.compare(node);
            }
            None
        }),
        reconcile,
        store(node, &view, rules.reconcile),
    );
}

/// Logs the applied events, so that a restart need not begin with the first. After a disk error it writes them again.
async fn store(node: &Node, view: &RefCell<View>, retry_ns: u64) {
    loop {
        node.until(|| !view.borrow().unsynced.is_empty()).await;
        let count = view.borrow().unsynced.len();
        view.borrow().unsynced.iter().for_each(|event| node.append(event));
        node.failpoint("projection.appended");
        if node.sync().await.is_err() {
            node.sleep(retry_ns).await;
            continue;
        }
        for Event { key, sequence, .. } in view.borrow_mut().unsynced.drain(..count) {
            node.note(Fact::Durable { resource: key, version: sequence });
        }
    }
}

#[cfg(test)]
mod tests;
