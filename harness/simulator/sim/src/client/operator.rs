//! What operators change at a client while it runs: its retry policy, its request rate, and where its requests go.

use wrack_history::load::RetryPolicy;
use wrack_history::{Setting, Settings, Value};

use super::{Client, RetryBudget};
use crate::chance::{Purpose, Stream};
use crate::node::{Control, Cx, NodeId, Payload, ROUTED_BY};

/// The control that changes keys of `[client]`, and the request rate (`rate`, per 1,000 seconds).
pub const RECONFIGURE: &str = "reconfigure";
/// The control during which a `share` of new requests is rejected.
pub const SHED: &str = "shed-load";
/// The control during which the servers with the indices in `nodes` get no requests.
pub const DRAIN: &str = "shift-load";

/// The attempt number that keys the decision to shed a request. No real attempt has it.
const SHED_ATTEMPT: u64 = 0xFFFE;

/// The active controls that shed or shift load. Several can overlap.
#[derive(Default)]
pub(super) struct Routing {
    controls: Vec<Control>,
}

/// Applies new values of keys of `[client]` to a policy.
pub fn reconfigure(policy: &mut RetryPolicy, settings: &Settings) {
    policy.timeout_ns = settings.duration("timeout").unwrap_or(policy.timeout_ns);
    policy.attempts_max = settings.integer("attempts").map_or(policy.attempts_max, |n| n as u32);
    policy.backoff_ns = settings.duration("backoff").unwrap_or(policy.backoff_ns);
    policy.backoff_max_ns = settings.duration("backoff_max").unwrap_or(policy.backoff_max_ns);
    policy.jitter_per_million = settings.per_million("jitter").unwrap_or(policy.jitter_per_million);
    policy.budget_per_million = settings.per_million("budget").or(policy.budget_per_million);
}

impl Routing {
    fn update(&mut self, control: &Control) {
        if !control.is_over {
            return self.controls.push(control.clone());
        }
        let is_it =
            |other: &Control| other.name == control.name && other.settings == control.settings;
        if let Some(index) = self.controls.iter().position(is_it) {
            self.controls.remove(index);
        }
    }

    /// The position and share of the control that sheds the most. Of equal shares, the first one counts.
    fn largest_shed(&self) -> Option<(usize, u32)> {
        let controls = self.controls.iter().enumerate();
        let shares = controls.filter_map(|(position, control)| {
            Some((position, control.settings.per_million("share")?))
        });
        shares.rev().max_by_key(|(_, share)| *share)
    }

    /// The position of the first control that drains this server.
    fn drained_by(&self, server: NodeId) -> Option<usize> {
        let index = Value::Integer(server.0.into());
        self.controls.iter().position(|control| match control.settings.0.get("nodes") {
            Some(Setting::Value(Value::List(nodes))) => nodes.contains(&index),
            _ => false,
        })
    }
}

impl<P: Payload> Client<P> {
    pub(super) fn obey_operator(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        match control.name {
            SHED | DRAIN => self.routing.get_or_insert_default().update(control),
            RECONFIGURE if !control.is_over => self.apply_settings(&control.settings, cx),
            _ => {}
        }
    }

    fn apply_settings(&mut self, settings: &Settings, cx: &mut Cx<'_, Self>) {
        reconfigure(&mut self.plan.policy, settings);
        let options = self.plan.operations.options();
        if let Some(share) = settings.per_million("budget") {
            let shared = options.dormant_budget.clone();
            let budget = self
                .budget
                .get_or_insert_with(|| shared.unwrap_or_else(|| RetryBudget::new(share)));
            budget.set_share(share);
        }
        if let Some(rate) = settings.integer("rate") {
            let surge = self.surge.take().unwrap_or_default();
            let planned = options.rate_per_kilosecond;
            self.surge = Some(surge.with_rate(cx.now(), rate.unsigned_abs(), planned));
            if self.sessions.have_room() {
                self.wait_for_next(cx);
            }
        }
    }

    /// Whether the operation with this number is rejected before it reaches a server.
    pub(super) fn is_shed(&self, number: u64, cx: &mut Cx<'_, Self>) -> bool {
        let Some(routing) = &self.routing else { return false };
        let Some((position, share)) = routing.largest_shed() else { return false };
        let client = u64::from(self.plan.client);
        let mut stream =
            Stream::new(cx.seed(), Purpose::Operation, client, number << 16 | SHED_ATTEMPT);
        let is_shed = stream.chance(share);
        if is_shed {
            cx.touched(ROUTED_BY, position as u64);
        }
        is_shed
    }

    /// Whether an operator has taken the server at this position in `entries` out of rotation.
    pub(super) fn is_drained(&self, server: usize) -> bool {
        let server = self.plan.entries[server];
        self.routing.as_ref().is_some_and(|routing| routing.drained_by(server).is_some())
    }

    /// Moves the next attempt of a session away from a drained server. Clients spread over the remaining servers.
    ///
    /// A request that one of those has redirected may return to the drained server, because only the leader can serve it.
    pub(super) fn avoid_drained(&mut self, session: usize, cx: &mut Cx<'_, Self>) {
        let Some(routing) = &self.routing else { return };
        let entries = &self.plan.entries;
        let open = &mut self.sessions[session];
        let Some(position) = routing.drained_by(entries[open.target]) else { return };
        if open.was_redirected {
            return;
        }
        let others = Vec::from_iter(
            (0..entries.len()).filter(|entry| routing.drained_by(entries[*entry]).is_none()),
        );
        if others.is_empty() {
            return;
        }
        let first = open.placement.pick(others.len()).unwrap_or(self.plan.client as usize);
        let turn = first + open.attempts as usize + open.refused_by.len();
        open.target = others[turn % others.len()];
        cx.touched(ROUTED_BY, position as u64);
    }
}
