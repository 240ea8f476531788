//! Clock uncertainty: a wall clock is wrong, within the bound that it states or beyond it.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::world::ClockUse;
use wrack_sim::{Control, NodeId};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Family, FaultProfile};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::ClockUncertainty.name(),
    code: "X12",
    doc: "\
A node loses contact with its time servers. Its wall clock is ahead or behind by a random amount \
between half of `error` and all of it, and its time service states `error` as the uncertainty. A \
design that waits out the stated uncertainty becomes slower and stays correct. With `breach`, the \
time service goes on stating its usual uncertainty, as with a faulty oscillator. No design that \
relies on the bound survives that.

The fault needs a design with the control `clock-uncertainty`. Healing corrects the clock.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes whose clock is wrong."),
        ParameterInfo::duration("error", 40 * MILLISECOND, "Largest error of the clock."),
        ParameterInfo::flag("breach", false, "Whether the node is not told about the error."),
    ],
    effect: "clock reads shifted",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::ClockUncertainty.name()),
};

const PROFILE: FaultProfile =
    FaultProfile { family: Family::Clock, clock: Some(ClockUse::Wall), ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let target = settings.target("target").expect("`target` is required");
    Box::new(Uncertainty { target, settings: settings.clone(), offsets: Vec::new() })
}

struct Uncertainty {
    target: Target,
    settings: Settings,
    offsets: Vec<(NodeId, i64)>,
}

impl FaultBehaviour for Uncertainty {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.target)?;
        let error_ns = self.settings.duration("error").expect("`error` has a default");
        let is_stated = self.settings.flag("breach") != Some(true);
        for &node in &nodes {
            // The node learns of the error before it has it.
            if is_stated {
                let control =
                    Control { name: INFO.name, settings: self.settings.clone(), is_over: false };
                context.world.control(context.handle, node, control);
            }
            let size_ns = context.stream.between(error_ns / 2, error_ns).cast_signed();
            let offset_ns = if context.stream.chance(500_000) { size_ns } else { -size_ns };
            context.world.step_clock(node, offset_ns);
            context.world.watch_clock(context.handle, node, ClockUse::Wall);
            self.offsets.push((node, offset_ns));
        }
        Ok(context.injected(NodeEffect::ClockUncertainty { error_ns, is_stated }, &nodes))
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        for (node, offset_ns) in self.offsets.drain(..) {
            context.world.step_clock(node, -offset_ns);
            context.world.forget_clock(context.handle, node);
            context.world.end_control(context.handle, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn a_node_is_told_about_its_error_unless_the_bound_is_breached() {
        let wrong = || fault("clock-uncertainty").at(200).lasts(100).on("n2");
        assert_eq!(run(&[wrong()]).times_of("clock-uncertainty"), [200]);
        let breached = run(&[wrong().with("breach", Setting::Flag(true))]);
        assert!(breached.times_of("clock-uncertainty").is_empty() && breached.faults[0].effect > 0);
    }
}
