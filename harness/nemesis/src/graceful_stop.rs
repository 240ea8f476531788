//! The stop of a member as a deployment makes it: SIGTERM, and SIGKILL after a bound.

use wrack_history::Settings;
use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;
use wrack_history::fault_detail::NodeEffect;

use crate::controls::OnControl;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = "graceful-stop";

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X49",
    doc: "\
The first process of a member gets SIGTERM, as from Docker, Kubernetes or systemd. If it has not \
exited after `grace`, all processes of the member are killed. The output says which of the two \
happened. It shows whether a worker finishes or returns the work that it has taken.

The member starts again when the fault is healed, or when it has stopped if that is later. The \
fault needs a running system whose members Wrack starts.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Members that stop."),
        ParameterInfo::duration("grace", 10 * SECOND, "Time from SIGTERM to SIGKILL."),
    ],
    effect: "members",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let grace_ns = settings.duration("grace").expect("`grace` has a default");
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::GracefulStop { grace_ns }))
}
