//! A replay of events: a node processes again what it has processed before.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Replay.name(),
    code: "X26",
    doc: "\
An operator makes a node process its events again: a view is rebuilt from the first event, or a \
repair job is started a second time. That is routine after a bug in a handler, and safe only if \
handlers are deterministic and have no effects outside of their own state.

The fault needs a design with the control `replay`. It is an instant, so there is nothing to heal, \
and a node that is down misses it.",
    parameters: &[TARGET],
    effect: "events processed again",
    lasts: Lasting::Instant,
    needs: Needs::Control(FaultKind::Replay.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(INFO.name, settings, NodeEffect::Replay))
}
