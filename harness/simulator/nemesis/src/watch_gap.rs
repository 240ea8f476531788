//! A gap in a watch: changes are never announced to those who watch a store.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::WatchGap.name(),
    code: "X30",
    doc: "\
A store announces none of the changes that it commits during the fault, and cannot replay them \
afterwards. That happens when a watch reconnects after the store has compacted its history. Reads \
and writes work as usual. A watcher must notice the gap by the versions, and read the whole state \
again.

The fault needs a design with the control `watch-gap`. After healing, new changes are announced. \
Those in the gap never are.",
    parameters: &[TARGET],
    effect: "changes not announced",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::WatchGap.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(INFO.name, settings, NodeEffect::WatchGap))
}
