//! The database: it executes one change after the other, and lists the rows that have changed.
//!
//! A change is applied and answered only after the disk has synced it. Its idempotency key is in the same record.

use std::sync::Arc;

use wrack_design_kit::{Recall, Sessions, Table};
use wrack_history::SmolStr;
use wrack_sim::{FlowContext, Reply, Request, Wire};

use super::message::{Message, Peer, Row};
use crate::recover;

struct Database {
    cx: FlowContext<Message>,
    table: Table,
    sessions: Sessions,
    /// The key of each change, in order.
    changes: Vec<SmolStr>,
}

/// The database as a flow.
pub async fn database(cx: FlowContext<Message>) {
    let (table, sessions) = (Table::default(), Sessions::default());
    let mut database = Database { cx, table, sessions, changes: Vec::new() };
    for request in recover::<Arc<Request>>(&database.cx) {
        database.apply(&request);
    }
    loop {
        let (from, message) = database.cx.recv().await;
        if let Wire::Peer(peer) = message
            && let Some(answer) = database.serve(peer).await
        {
            database.cx.send(from, Wire::Peer(answer));
        }
    }
}

impl Database {
    async fn serve(&mut self, peer: Peer) -> Option<Peer> {
        match peer {
            Peer::Commit(request) => {
                let reply = self.commit(&request).await?;
                let row = self.row(&request.key);
                Some(Peer::Committed(request, reply, row))
            }
            Peer::Fetch(request) => {
                let row = self.row(&request.key);
                Some(Peer::Fetched(request, row))
            }
            Peer::Watch { after, asked_ns } => {
                let upto = self.changes.len() as u64;
                let mut keys = self.changes[after.unwrap_or(upto) as usize..].to_vec();
                keys.sort_unstable();
                keys.dedup();
                let rows = keys.iter().map(|key| self.row(key)).collect();
                Some(Peer::Changed { after, asked_ns, rows, upto })
            }
            _ => None,
        }
    }

    fn row(&self, key: &SmolStr) -> Row {
        let cell = self.table.cell(key).cloned().unwrap_or_default();
        Row { key: key.clone(), cell, as_of: self.changes.len() as u64 }
    }

    /// The answer to a change. There is none if its client has sent a later one, or after a disk error.
    async fn commit(&mut self, request: &Arc<Request>) -> Option<Reply> {
        match self.sessions.recall(request.idempotency) {
            Recall::New => {}
            Recall::Answered(reply) => {
                self.cx.sometimes("a retried change is recognised");
                return Some(reply.clone());
            }
            Recall::Superseded => return None,
        }
        self.cx.append(request);
        self.cx.sync().await.ok()?;
        self.cx.failpoint("database.committed");
        Some(self.apply(request))
    }

    fn apply(&mut self, request: &Request) -> Reply {
        let applied = self.table.apply(&request.function, &request.key, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            self.changes.push(request.key.clone());
            let position = self.changes.len() as u64;
            self.cx.effect(request.tag, &request.key, &change, position);
        }
        applied.reply
    }
}
