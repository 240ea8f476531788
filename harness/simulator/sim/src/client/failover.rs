//! Which server gets an attempt: at first, and after a timeout, a refusal or a redirect.
//!
//! A pool with a [`Home`](super::Home) prefers near servers. Any other pool stays with the server that answered last.

use wrack_history::SmolStr;

use super::home::Choice;
use super::pools::Placement;
use super::{Client, PlannedOperation};
use crate::node::{Cx, NodeId, Payload};

/// How many redirects of an operation are followed immediately before one counts as an attempt.
pub(super) const REDIRECTS_MAX: u32 = 8;

impl<P: Payload> Client<P> {
    /// The position of a server in `entries`.
    pub(super) fn entry(&self, server: NodeId) -> Option<usize> {
        self.plan.entries.iter().position(|entry| *entry == server)
    }

    /// Picks the server for a new operation, unless the plan names one.
    pub(super) fn pick_target(
        &self,
        placement: Placement,
        planned: &PlannedOperation,
        cx: &Cx<'_, Self>,
    ) -> Choice {
        let mut pool = self.pools.lock(placement);
        let mut choice = Choice { server: pool.target, rank: 0 };
        if let Some(home) = &mut pool.home {
            let can_connect = |server| Self::can_connect(self.plan.entries[server], cx);
            choice = home.choose(
                placement,
                self.plan.operations.options().is_read(&planned.function),
                cx.now(),
                can_connect,
            );
        }
        choice.server = planned.to.and_then(|named| self.entry(named)).unwrap_or(choice.server);
        pool.target = choice.server;
        choice
    }

    fn can_connect(server: NodeId, cx: &Cx<'_, Self>) -> bool {
        cx.effects.messages.reachability.can_connect(cx.id(), server)
    }

    /// Avoids all servers that do not accept connections, so that a dead region costs one timeout and not one per server.
    pub(super) fn check_health(&self, session: usize, cx: &Cx<'_, Self>) {
        let mut pool = self.pools.lock(self.sessions[session].placement);
        let Some(home) = &mut pool.home else { return };
        for (server, id) in self.plan.entries.iter().enumerate() {
            if !Self::can_connect(*id, cx) {
                home.avoid(server, cx.now());
            }
        }
    }

    /// Remembers the server that has served the operation of a session.
    pub(super) fn note_success(&mut self, session: usize, server: usize) {
        self.turn_to(session, server);
        let open = &self.sessions[session];
        let mut pool = self.pools.lock(open.placement);
        pool.note_served(server, open.is_read, open.last_attempt);
        let Some(home) = &mut pool.home else { return };
        home.trust(server);
        if open.was_redirected {
            home.begin_detour(server, open.is_read);
        } else {
            home.end_detour(server, open.is_read);
        }
    }

    /// Chooses the server for the next attempt of a session, and for new operations.
    fn turn_to(&mut self, session: usize, target: usize) {
        let open = &mut self.sessions[session];
        open.target = target;
        let mut pool = self.pools.lock(open.placement);
        if open.last_attempt >= pool.target_attempt {
            pool.target = target;
            pool.target_attempt = open.last_attempt;
        }
    }

    /// The best server after the current one of a session. It has not refused this attempt, unless all servers have.
    pub(super) fn next_server(&self, session: usize, cx: &Cx<'_, Self>) -> usize {
        let open = &self.sessions[session];
        let servers = self.plan.entries.len();
        let in_turn = (1..=servers).map(|step| (open.target + step) % servers);
        let mut untried = in_turn.filter(|server| !open.refused_by.contains(server));
        let pool = self.pools.lock(open.placement);
        let preferred = pool.home.as_ref().and_then(|home| {
            home.alternative_for(open.placement, open.target, open.is_read)
                .filter(|server| !open.refused_by.contains(server))
                .or_else(|| {
                    untried.clone().find(|server| Self::can_connect(self.plan.entries[*server], cx))
                })
        });
        preferred.or_else(|| untried.next()).unwrap_or((open.target + 1) % servers)
    }

    /// Leaves the server of a session, which has failed.
    pub(super) fn fail_over(&mut self, session: usize, cx: &Cx<'_, Self>) {
        let open = &self.sessions[session];
        let mut pool = self.pools.lock(open.placement);
        if !pool.has_served_since(open.target, open.is_read, open.last_attempt)
            && let Some(home) = &mut pool.home
        {
            home.avoid(open.target, cx.now());
        }
        drop(pool);
        self.check_health(session, cx);
        self.turn_to(session, self.next_server(session, cx));
    }

    /// Handles a refused connection. The attempt moves on at once, and fails only when every server has refused it.
    pub(super) fn on_refusal(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        let open = &mut self.sessions[session];
        open.refused_by.push(open.target);
        let has_tried_all = open.refused_by.len() >= self.plan.entries.len();
        self.fail_over(session, cx);
        if has_tried_all {
            return self.retry(session, cx);
        }
        self.sessions[session].attempts -= 1;
        self.attempt(session, cx);
    }

    /// Handles a redirect: tries the named server at once, or the next one after a back-off.
    ///
    /// Under an open load, the last attempt goes on to the other servers. Otherwise each client would lose an operation
    /// to finding the right one, and availability would depend on their number.
    pub(super) fn redirect(&mut self, session: usize, hint: Option<NodeId>, cx: &mut Cx<'_, Self>) {
        let mut named = hint.and_then(|hint| self.entry(hint));
        let may_overlap = self.sessions.may_overlap();
        let open = &mut self.sessions[session];
        open.why = SmolStr::new_static("no server accepts it");
        open.was_redirected = true;
        if let Some(home) = &mut self.pools.lock(open.placement).home {
            if named.is_some() {
                home.trust(open.target);
            }
            named = named.or(home.detour(open.is_read));
        }
        let is_last = open.attempts >= self.plan.policy.attempts_max;
        let goes_on =
            may_overlap && is_last && open.redirects as usize + 1 < self.plan.entries.len();
        let other = named.filter(|place| {
            *place != open.target
                && open.redirects < REDIRECTS_MAX
                && !open.refused_by.contains(place)
        });
        match other {
            Some(place) => self.turn_to(session, place),
            None => self.fail_over(session, cx),
        }
        if other.is_none() && !goes_on {
            return self.retry(session, cx);
        }
        let open = &mut self.sessions[session];
        open.redirects += 1;
        open.attempts -= 1;
        self.attempt(session, cx);
    }
}
