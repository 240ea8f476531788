//! Actions on the load: shed it, or shift it away from some nodes. Clients stand in for the load balancer of a design.

use wrack_history::action::ActionEffect;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{Setting, Settings, Target, Value};
use wrack_sim::NodeId;
use wrack_sim::client::{DRAIN, SHED};

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};
use crate::controls::OnControl;

pub(super) fn shed(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` is required");
    let effect = NodeEffect::Action(ActionEffect::ShedLoad { share });
    Box::new(OnControl::new(SHED, settings, effect).for_clients())
}

pub(super) fn shift(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Shift {
        from: settings.target("from").expect("`from` is required"),
        clients: settings.target("target").expect("`target` has a default"),
        control: None,
        drained: Vec::new(),
    })
}

struct Shift {
    from: Target,
    clients: Target,
    control: Option<OnControl>,
    /// The nodes that the parts of an architecture avoid, each with the number of calls that had avoided it before.
    drained: Vec<(NodeId, u64)>,
}

impl FaultBehaviour for Shift {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.from)?;
        let indices = Value::list(nodes.iter().map(|node| Value::Integer(node.0.into())));
        let settings = Settings::default()
            .with("nodes", Setting::Value(indices))
            .with("target", Setting::Target(self.clients.clone()));
        let effect = NodeEffect::Action(ActionEffect::ShiftLoad);
        let control = OnControl::new(DRAIN, &settings, effect.clone()).for_clients();
        self.control.insert(control).inject(context)?;
        if let Some(platform) = context.platform.filter(|_| self.clients == Target::Clients) {
            for node in &nodes {
                platform.begin_drain(*node);
                self.drained.push((*node, platform.calls_moved(*node)));
            }
        }
        Ok(context.injected(effect, &nodes))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        if let Some(control) = &mut self.control {
            control.heal(context);
        }
        let Some(platform) = context.platform else { return };
        for (node, moved_before) in self.drained.drain(..) {
            platform.end_drain(node);
            context.world.touch(context.handle, platform.calls_moved(node) - moved_before);
        }
    }
}
