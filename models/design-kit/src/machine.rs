//! A table and the sessions of its clients, which change in one step.

use serde::{Deserialize, Serialize};
use wrack_history::Value;
use wrack_sim::{Reply, Request};

use crate::{Applied, Recall, Sessions, Table};

/// The answer to a command without a result.
pub const DONE: Reply = Reply::Ok(Value::Nil);

/// A state machine that executes each command once, however often it arrives.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Machine {
    /// The keys and their values.
    pub table: Table,
    /// The last answer of each session.
    pub sessions: Sessions,
}

impl Machine {
    /// Executes a new command. One that is known gets its earlier answer without a change, or `None` if its client has
    /// sent a later one since.
    pub fn execute(&mut self, request: &Request) -> Option<Applied> {
        match self.sessions.recall(request.idempotency) {
            Recall::New => {}
            Recall::Answered(reply) => return Some(Applied { reply: reply.clone(), change: None }),
            Recall::Superseded => return None,
        }
        let applied = self.table.apply(&request.function, &request.key, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        Some(applied)
    }
}
