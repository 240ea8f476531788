//! The actions `rolling-restart` and `roll-back` in an architecture. Its platform carries them out, and they last until it is done.

use wrack_history::Settings;
use wrack_history::action::{ActionEffect, RollingPace};
use wrack_history::fault_detail::NodeEffect;
use wrack_sim::platform::Rollout;

use crate::FaultBehaviour;
use crate::context::{FaultContext, Injected, NoTarget};

pub(super) fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(RollingRestart(settings.clone()))
}

struct RollingRestart(Settings);

impl FaultBehaviour for RollingRestart {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes =
            context.resolve_servers(&self.0.target("target").expect("`target` is required"))?;
        if let Some(platform) = context.platform {
            let version = self.0.choice("version");
            platform.roll_out(&nodes, version.as_deref(), terms(&self.0, context), context.world);
        }
        Ok(context.injected(NodeEffect::Action(ActionEffect::RollingRestart), &nodes))
    }

    fn wind_down(&mut self, context: &mut FaultContext<'_>) -> Option<u64> {
        next_look_ns(context)
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        halt(context);
    }
}

pub(super) fn terms(settings: &Settings, context: &FaultContext<'_>) -> Rollout {
    let RollingPace { down_ns, gap_ns } = RollingPace::from_settings(settings);
    Rollout { action: context.handle, drain_ns: settings.duration("drain"), down_ns, gap_ns }
}

/// When the rollout of an action can be over next; `None` if it is, or if the fault phase is.
pub(super) fn next_look_ns(context: &FaultContext<'_>) -> Option<u64> {
    let platform = context.platform.filter(|platform| platform.is_rolling_out(context.handle))?;
    let next_ns = platform.next_ns()?.min(context.faults_end_ns);
    (next_ns > context.world.now_ns()).then_some(next_ns)
}

pub(super) fn halt(context: &FaultContext<'_>) {
    if let Some(platform) = context.platform {
        platform.halt(context.handle);
    }
}
