//! The links of Maelstrom's network, as rules that last for the whole run.

use wrack_scenario::system::Programs;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};
use wrack_sim::{Controller, EngineConfig, NodeId, World};

use crate::maelstrom::SERVICES;

/// A share of messages, in millionths.
const ALL: u32 = 1_000_000;

/// Adds its rules at the start of the run.
pub(crate) struct Links(Vec<LinkRule>);

impl Links {
    /// `None` if the links are those of the simulator.
    pub fn of(programs: &Programs, config: &EngineConfig) -> Option<Self> {
        let members = config.names.len() as u16;
        let nodes: NodeSet = (0..config.servers as u16).map(NodeId).collect();
        let services: NodeSet = (members - SERVICES.len() as u16..members).map(NodeId).collect();
        let links = [(&nodes, &services), (&services, &nodes), (&nodes, &nodes)];
        let mut rules = Vec::new();
        let mut add = |links: &[(&NodeSet, &NodeSet)], action: LinkAction| {
            for (from, to) in links {
                let (from, to, action) = ((*from).clone(), (*to).clone(), action.clone());
                // Faults have the low numbers.
                let id = u64::MAX / 2 + rules.len() as u64;
                rules.push(LinkRule { id, from, to, messages: Messages::All, action });
            }
        };
        if programs.like_maelstrom {
            // For the simulator, services are clients, so this adds to the latency of clients.
            let delay = config.environment.peer_latency.clone();
            add(&links[..2], LinkAction::Delay { delay, per_million: ALL });
        }
        if !programs.in_order {
            add(&links, LinkAction::Reorder { per_million: ALL, window_ns: 0 });
        }
        (!rules.is_empty()).then_some(Self(rules))
    }
}

impl Controller for Links {
    fn next_ns(&self) -> Option<u64> {
        (!self.0.is_empty()).then_some(0)
    }

    fn act(&mut self, world: &mut dyn World) {
        let cause = world.open_fault();
        for rule in self.0.drain(..) {
            world.add_rule(cause, rule);
        }
    }
}
