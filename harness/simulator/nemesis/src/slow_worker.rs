//! A slow worker: each piece of background work takes longer, or none is done.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::SlowWorker.name(),
    code: "X22",
    doc: "\
Each piece of work of a consumer, a reconciler or another worker takes `delay` longer, as under a \
limit of CPU time or with a slow dependency. With `stopped`, the worker finishes nothing, like a \
job that was disabled. Its node stays up and answers health checks, so only the backlog shows the \
problem.

The fault needs a design with the control `slow-worker`, or nodes with a `[[capacity]]`. In a design \
without that control, it adds `delay` to the service time of each message. After healing, work takes its usual time, \
and the backlog remains to be done.",
    parameters: &[
        ParameterInfo::duration(
            "delay",
            50 * MILLISECOND,
            "Additional time for each piece of work.",
        ),
        ParameterInfo::flag("stopped", false, "Whether the worker does nothing at all."),
        TARGET,
    ],
    effect: "pieces of work delayed",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::SlowWorker.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let delay_ns = settings.duration("delay").expect("`delay` has a default");
    let is_stopped = settings.flag("stopped") == Some(true);
    let effect = NodeEffect::SlowWorker { delay_ns: (!is_stopped).then_some(delay_ns) };
    Box::new(OnControl::new(INFO.name, settings, effect))
}
