//! The action `set`: clients change their settings at once, and nodes restart with theirs, one after the other.

use wrack_history::action::{ActionEffect, RATE, VARIANT, changes_in, needs_restart};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Setting, Settings};
use wrack_sim::client::RECONFIGURE;
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Set {
        gap_ns: settings.duration("gap").expect("`gap` has a default"),
        settings: settings.clone(),
        nodes: Vec::new(),
        restarted: 0,
    })
}

struct Set {
    settings: Settings,
    gap_ns: u64,
    nodes: Vec<NodeId>,
    /// How many of the first nodes have the new settings.
    restarted: usize,
}

impl Set {
    fn reconfigure_clients(&self, context: &mut FaultContext<'_>) {
        let mut settings = changes_in("client", &self.settings);
        if let Some(rate) = self.settings.integer(RATE) {
            settings = settings.with("rate", Setting::Integer(rate));
        }
        if settings.0.is_empty() {
            return;
        }
        for client in context.clients() {
            if !context.is_final_reader(client) {
                let control =
                    Control { name: RECONFIGURE, settings: settings.clone(), is_over: false };
                context.world.control(context.handle, client, control);
            }
        }
    }
}

impl FaultBehaviour for Set {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        if needs_restart(&self.settings) {
            let target = self.settings.target("target").expect("`target` has a default");
            self.nodes = context.resolve_servers(&target)?;
        }
        self.reconfigure_clients(context);
        self.turn(context);
        let mut changes = self.settings.0.clone();
        changes.retain(|key, _| key.contains('.') || key == VARIANT);
        let effect = ActionEffect::Set { changes: changes.into_iter().collect() };
        Ok(context.injected(NodeEffect::Action(effect), &self.nodes))
    }

    fn length_ns(&self) -> u64 {
        self.gap_ns.saturating_mul(self.nodes.len().saturating_sub(1) as u64)
    }

    fn period_ns(&self) -> Option<u64> {
        Some(self.gap_ns).filter(|_| self.restarted < self.nodes.len())
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let Some(&node) = self.nodes.get(self.restarted) else { return };
        self.restarted += 1;
        context.reconfigurations.add(node, &self.settings);
        context.crash(node, TailChance::default());
        context.world.release(context.handle, node);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        while self.restarted < self.nodes.len() {
            self.turn(context);
        }
    }
}
