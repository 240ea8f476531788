//! The state of a key on which the nodes agree, including its idempotency keys.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Cell, Recall, Sessions, is_read};
use wrack_history::{SmolStr, Value};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Tag};

use super::message::Message;

/// The state of a key after some number of changes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct State {
    version: u64,
    cell: Cell,
    sessions: Sessions,
    /// The last change of each client: version, tag and resulting value.
    changes: BTreeMap<NodeId, (u64, Tag, Value)>,
}

impl State {
    /// Applies a request. Returns the new state, and the reply unless a later request came.
    pub fn after(&self, request: &Request) -> (Self, Option<Reply>) {
        if is_read(&request.function) {
            return (self.clone(), Some(Reply::Ok(self.cell.read())));
        }
        match self.sessions.recall(request.idempotency) {
            Recall::Answered(reply) => return (self.clone(), Some(reply.clone())),
            Recall::Superseded => return (self.clone(), None),
            Recall::New => {}
        }
        let mut next = self.clone();
        let applied = next.cell.apply(&request.function, &request.argument);
        next.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            next.version += 1;
            next.changes.insert(request.client, (next.version, request.tag, change));
        }
        (next, Some(applied.reply))
    }

    /// Records the effects of a chosen state: all changes after the version `noted`. Returns the
    /// version of the last one. A client has one operation open at a time, so its last change is
    /// enough to record every answered one.
    pub fn note(&self, key: &SmolStr, noted: u64, cx: &FlowContext<Message>) -> u64 {
        for (version, tag, value) in self.changes.values().filter(|(version, ..)| *version > noted)
        {
            cx.effect(*tag, key, value, *version);
        }
        self.version
    }
}
