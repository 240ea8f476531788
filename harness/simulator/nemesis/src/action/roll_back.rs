//! The action `roll-back`: the nodes of a deploy restart with their previous version, one after the other.

use wrack_history::Settings;
use wrack_history::action::ActionEffect;
use wrack_history::fault_detail::NodeEffect;
use wrack_sim::network::FaultHandle;

use super::rolling::RollingRestart;
use super::rollout;
use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};
use crate::deploy::Deployed;

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(RollBack {
        settings: settings.clone(),
        restart: RollingRestart::new(settings),
        deploy: None,
    })
}

struct RollBack {
    settings: Settings,
    restart: RollingRestart,
    /// The fault whose control selects the new version.
    deploy: Option<FaultHandle>,
}

impl FaultBehaviour for RollBack {
    /// Outside of an architecture, the schedule then finds the deploy, and calls [`Self::roll_back`].
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let terms = rollout::terms(&self.settings, context);
        let nodes = context.platform.map(|platform| platform.roll_back(terms, context.world));
        Ok(context.injected(NodeEffect::Action(ActionEffect::RollBack), &nodes.unwrap_or_default()))
    }

    fn wind_down(&mut self, context: &mut FaultContext<'_>) -> Option<u64> {
        rollout::next_look_ns(context)
    }

    fn roll_back(&mut self, deployed: Deployed, context: &mut FaultContext<'_>) {
        self.deploy = Some(deployed.fault);
        self.restart.begin(deployed.nodes, context.world.now_ns());
        self.turn(context);
    }

    fn length_ns(&self) -> u64 {
        self.restart.length_ns()
    }

    fn period_ns(&self) -> Option<u64> {
        self.restart.wait_ns()
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let Some(deploy) = self.deploy else { return };
        self.restart.advance(context, |node, context| context.world.end_control(deploy, node));
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.turn(context);
        self.restart.start_node(context);
        rollout::halt(context);
    }
}
