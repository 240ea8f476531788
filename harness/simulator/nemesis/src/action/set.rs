//! The action `set`: clients change their settings at once, and nodes restart with theirs, one after the other.

use wrack_history::action::{ActionEffect, RATE, VARIANT, changes_in, needs_restart};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Setting, Settings};
use wrack_sim::Control;
use wrack_sim::client::RECONFIGURE;

use super::rolling::RollingRestart;
use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Set { settings: settings.clone(), restart: RollingRestart::new(settings) })
}

struct Set {
    settings: Settings,
    restart: RollingRestart,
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
        let mut nodes = Vec::new();
        if needs_restart(&self.settings) {
            let target = self.settings.target("target").expect("`target` has a default");
            nodes = context.resolve_servers(&target)?;
        }
        self.restart.begin(nodes.clone(), context.world.now_ns());
        self.reconfigure_clients(context);
        self.turn(context);
        let mut changes = self.settings.0.clone();
        changes.retain(|key, _| key.contains('.') || key == VARIANT);
        let effect = ActionEffect::Set { changes: changes.into_iter().collect() };
        Ok(context.injected(NodeEffect::Action(effect), &nodes))
    }

    fn length_ns(&self) -> u64 {
        self.restart.length_ns()
    }

    fn period_ns(&self) -> Option<u64> {
        self.restart.wait_ns()
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let settings = &self.settings;
        self.restart.advance(context, |node, context| context.reconfigurations.add(node, settings));
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.turn(context);
        self.restart.start_node(context);
    }
}
