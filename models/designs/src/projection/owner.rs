//! The owner of the data, and the bus that distributes its changes.
//!
//! The owner executes one command at a time: it logs the command, syncs, answers, and then
//! publishes the change once. It does not check whether the event arrives. A projection that has
//! missed an event requests it, and the owner sends it from the log. The log is authoritative, and
//! the bus only reduces the delay.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Recall, Sessions, Table};
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::message::{Event, Message, Peer};
use crate::recover;

/// The maximum number of events in one response to a projection that is behind.
const EVENTS_MAX: usize = 200;

/// The resource in the fact `durable`.
const LOG: SmolStr = SmolStr::new_static("log");

#[derive(Serialize, Deserialize)]
struct Record {
    request: Arc<Request>,
    /// When it was logged, on the owner's wall clock.
    wall_ns: u64,
}

struct Owner {
    cx: FlowContext<Message>,
    table: Table,
    sessions: Sessions,
    /// All changes, in order.
    events: Vec<Event>,
}

/// The flow of the owner. It publishes to `bus`, if there is one.
pub async fn owner(cx: FlowContext<Message>, bus: Option<NodeId>) {
    let mut owner =
        Owner { cx, table: Table::default(), sessions: Sessions::default(), events: Vec::new() };
    owner.recover();
    loop {
        let (from, message) = owner.cx.recv().await;
        match message {
            Wire::Peer(Peer::Command(request)) => {
                if let Some(event) = owner.serve(&request).await
                    && let Some(bus) = bus
                {
                    owner.cx.send(bus, Wire::Peer(Peer::Publish(event)));
                }
            }
            Wire::Peer(Peer::Compare { applied }) => owner.compare(from, applied),
            _ => {}
        }
    }
}

impl Owner {
    fn recover(&mut self) {
        let log = recover::<Record>(&self.cx);
        for record in &log {
            self.apply(record);
        }
        self.note_durable();
    }

    /// Executes a command and answers its client. Returns the event of the change, if any.
    async fn serve(&mut self, request: &Arc<Request>) -> Option<Event> {
        let known = self.sessions.recall(request.idempotency);
        match known {
            Recall::New => {}
            Recall::Superseded => return None,
            Recall::Answered(reply) => {
                self.cx.sometimes("a retried command is recognised");
                self.cx.respond(request, reply.clone());
                return None;
            }
        }
        let record = Record { request: Arc::clone(request), wall_ns: self.cx.wall() };
        self.cx.append(&record);
        self.cx.failpoint("owner.appended");
        // After a disk error the command is discarded, and the client retries.
        self.cx.sync().await.ok()?;
        let (reply, event) = self.apply(&record);
        self.note_durable();
        self.cx.failpoint("owner.committed");
        self.cx.respond(request, reply);
        self.cx.failpoint("owner.answered");
        event
    }

    /// Applies a durable command, and records its effect.
    fn apply(&mut self, Record { request, wall_ns }: &Record) -> (Reply, Option<Event>) {
        let Request { function, key, argument, tag, .. } = &**request;
        let applied = self.table.apply(function, key, argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        let Some(value) = applied.change else {
            return (applied.reply, None);
        };
        let sequence = self.events.len() as u64 + 1;
        self.cx.effect(*tag, key, &value, sequence);
        let event = Event { sequence, key: key.clone(), value, tag: *tag, wall_ns: *wall_ns };
        self.events.push(event.clone());
        (applied.reply, Some(event))
    }

    /// Sends a projection the events after `applied`.
    fn compare(&self, projection: NodeId, applied: u64) {
        let events = self.events.iter().skip(applied as usize).take(EVENTS_MAX);
        let (head, events) = (self.events.len() as u64, events.cloned().collect());
        self.cx.send(projection, Wire::Peer(Peer::Missing { head, events }));
    }

    fn note_durable(&self) {
        let version = self.events.len() as u64;
        self.cx.note(Fact::Durable { resource: LOG, version });
    }
}

/// The flow of the bus: it sends each event to every projection once, and stores nothing.
pub async fn bus(cx: FlowContext<Message>, projections: Vec<NodeId>) {
    loop {
        let (_, message) = cx.recv().await;
        if let Wire::Peer(Peer::Publish(event)) = message {
            cx.failpoint("bus.received");
            for projection in &projections {
                cx.send(*projection, Wire::Peer(Peer::Event(event.clone())));
            }
        }
    }
}
