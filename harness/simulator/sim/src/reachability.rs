//! What the health check of a client would find.
//!
//! Real clients reconnect in the background. Simulated clients look the result up here, so that health checks add no
//! messages to a run, and designs need not answer them.

use crate::network::{FaultHandle, LinkAction, LinkRule, RuleId};
use crate::node::{MessageClass, NodeId};

/// The faults that keep clients from connecting. Outside of the simulator it stays empty.
#[derive(Default)]
pub(crate) struct Reachability {
    /// The members that are down or paused.
    stopped: Vec<NodeId>,
    /// The servers that refuse connections, each with the fault that causes it.
    closed_ports: Vec<(FaultHandle, NodeId)>,
    /// The rules that let no message pass.
    cuts: Vec<(RuleId, LinkRule)>,
}

impl Reachability {
    pub fn stop(&mut self, node: NodeId) {
        self.stopped.push(node);
    }

    pub fn start(&mut self, node: NodeId) {
        self.stopped.retain(|stopped| *stopped != node);
    }

    pub(crate) fn set_closed_ports(&mut self, closed_ports: &[(FaultHandle, NodeId)]) {
        self.closed_ports = closed_ports.to_vec();
    }

    pub fn add_rule(&mut self, id: RuleId, rule: LinkRule) {
        if matches!(
            rule.action,
            LinkAction::Cut | LinkAction::Hold | LinkAction::Lose { per_million: 1_000_000 }
        ) {
            self.cuts.push((id, rule));
        }
    }

    pub fn remove_rule(&mut self, id: RuleId) {
        self.cuts.retain(|(other, _)| *other != id);
    }

    pub(crate) fn can_connect(&self, client: NodeId, server: NodeId) -> bool {
        !self.stopped.contains(&server)
            && self.closed_ports.iter().all(|(_, closed)| *closed != server)
            && !self.is_cut(client, server, MessageClass::Request)
            && !self.is_cut(server, client, MessageClass::Response)
    }

    fn is_cut(&self, from: NodeId, to: NodeId, class: MessageClass) -> bool {
        self.cuts.iter().any(|(_, rule)| {
            rule.from.contains(from) && rule.to.contains(to) && rule.messages.cover(class)
        })
    }
}
