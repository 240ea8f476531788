//! The action `scale`, which adds replicas to a service of an architecture, or removes some.

use wrack_history::action::ActionEffect;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Settings, Target};
use wrack_sim::platform::Platform;
use wrack_sim::{NodeId, World};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Scale(settings.clone()))
}

struct Scale(Settings);

/// The replicas that the action with these settings would add or remove now.
pub(crate) fn replicas(
    settings: &Settings,
    world: &dyn World,
    platform: Option<&dyn Platform>,
) -> Vec<NodeId> {
    let (Some(platform), Some(Target::Nodes(names))) = (platform, settings.target("target")) else {
        return Vec::new();
    };
    let by = settings.integer("by").expect("`by` is required");
    let node = world.names().iter().position(|name| names.contains(name));
    node.map_or_else(Vec::new, |node| platform.replicas_to_scale(NodeId(node as u16), by))
}

impl FaultBehaviour for Scale {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let by = self.0.integer("by").expect("`by` is required");
        let nodes = replicas(&self.0, context.world, context.platform);
        if let Some((platform, node)) = context.platform.zip(nodes.first()) {
            platform.scale(*node, by, context.world);
        }
        Ok(context.injected(NodeEffect::Action(ActionEffect::Scale { by }), &nodes))
    }

    fn heal(&mut self, _: &mut FaultContext<'_>) {}
}
