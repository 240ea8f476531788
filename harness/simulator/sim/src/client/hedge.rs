//! Hedging: if the first attempt is slow, a copy of the request goes to a second server, and the first result wins.
//!
//! A server cannot tell a hedge from a retry after a short timeout. So a write is hedged only if it may be retried, and an
//! operation with a hedge never ends as `fail`: the other copy may still take effect.

use std::sync::Arc;

use wrack_history::load::RetryKey;

use super::Client;
use super::failover::REDIRECTS_MAX;
use crate::node::{Cx, NodeId, Payload};
use crate::wire::{Reply, Wire};

/// The state of an operation's hedge.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hedge {
    None,
    /// It is sent when the session's back-off alarm rings.
    Planned,
    /// It waits for the server at this position in `entries`.
    SentTo(usize),
}

impl<P: Payload> Client<P> {
    pub(super) fn plan_hedge(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        let Some(after_ns) = self.plan.operations.options().hedge_after_ns else { return };
        let policy = &self.plan.policy;
        let open = &mut self.sessions[session];
        if open.is_read || (policy.attempts_max > 1 && policy.key == RetryKey::Unique) {
            open.hedge = Hedge::Planned;
            self.backoffs.set(session, after_ns, cx);
        }
    }

    pub(super) fn hedge(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        self.sessions[session].hedge = Hedge::None;
        if self.pay_for_retry() {
            // If hedges always win, no timeout reveals that the home is dead.
            self.check_health(session, cx);
            let next = self.next_server(session, cx);
            let servers = self.plan.entries.len();
            let mut in_turn = (next..servers).chain(0..next);
            let in_rotation = in_turn.find(|server| !self.is_drained(*server));
            self.send_hedge(session, in_rotation.unwrap_or(next), cx);
        }
    }

    fn send_hedge(&mut self, session: usize, server: usize, cx: &mut Cx<'_, Self>) {
        let open = &mut self.sessions[session];
        open.hedge = Hedge::SentTo(server);
        open.was_hedged = true;
        open.doubt = true;
        cx.send(self.plan.entries[server], Wire::Request(Arc::clone(&open.request)));
    }

    /// Handles an error of one of two copies, and keeps waiting for the other one. Returns whether it did.
    pub(super) fn wait_for_other_copy(
        &mut self,
        session: usize,
        from: NodeId,
        reply: &Reply,
        cx: &mut Cx<'_, Self>,
    ) -> bool {
        let Hedge::SentTo(second) = self.sessions[session].hedge else { return false };
        let named = match reply {
            Reply::Ok(_) => return false,
            Reply::Fail(why) if !self.is_rejection(why) => return false,
            Reply::Redirect(Some(hint)) => self.entry(*hint),
            _ => None,
        };
        let open = &mut self.sessions[session];
        if from == self.plan.entries[open.target] {
            open.target = second;
        } else if from != self.plan.entries[second] {
            return false;
        }
        open.hedge = Hedge::None;
        open.was_redirected |= named.is_some();
        if let Some(named) =
            named.filter(|named| *named != open.target && open.redirects < REDIRECTS_MAX)
        {
            open.redirects += 1;
            self.send_hedge(session, named, cx);
        }
        true
    }
}
