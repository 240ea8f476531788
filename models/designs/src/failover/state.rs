//! The state of a database: the committed entries of its log, applied in order.

use wrack_design_kit::{Recall, Sessions, Table};
use wrack_sim::{FlowContext, Reply, Request};

use super::message::Message;

/// The rows and the answers by session.
#[derive(Default)]
pub struct State {
    /// How many entries are applied.
    pub applied: usize,
    pub table: Table,
    sessions: Sessions,
}

impl State {
    /// Applies the next entry. There is no answer at the start of an epoch, or if the client has sent a later request.
    pub fn apply(&mut self, request: Option<&Request>, cx: &FlowContext<Message>) -> Option<Reply> {
        self.applied += 1;
        let request = request?;
        match self.sessions.recall(request.idempotency) {
            Recall::New => {}
            Recall::Answered(reply) => {
                cx.sometimes("a retried command is recognised");
                return Some(reply.clone());
            }
            Recall::Superseded => return None,
        }
        let applied = self.table.apply(&request.function, &request.key, &request.argument);
        self.sessions.remember(request.idempotency, &applied.reply);
        if let Some(change) = applied.change {
            cx.effect(request.tag, &request.key, &change, self.applied as u64);
        }
        Some(applied.reply)
    }
}
