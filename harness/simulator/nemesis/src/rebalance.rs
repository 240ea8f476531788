//! A rebalance: the consumers of a group stop, and resume at their committed offsets.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Rebalance.name(),
    code: "X21",
    doc: "\
A consumer joins or leaves its group, and the broker assigns the partitions again. All consumers \
stop for the duration of the fault. Then each continues at the last offset that was committed, so \
it receives again what it had processed since. A consumer that does not recognise these events \
applies them twice.

The fault needs a design with the control `rebalance`. Healing ends the pause.",
    parameters: &[TARGET],
    effect: "polls skipped",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::Rebalance.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(INFO.name, settings, NodeEffect::Rebalance))
}
