//! A retention cut: old entries of a log are to be deleted earlier than planned.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::SECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::RetentionCut.name(),
    code: "X40",
    doc: "\
An operator shortens the retention of a log to `retention`, usually to free a full disk. A log \
that must keep its entries for longer, such as an audit trail under a legal hold, has to refuse \
that.

The fault needs a design with the control `retention-cut`. Healing restores the setting. Deleted \
entries stay deleted.",
    parameters: &[
        ParameterInfo::duration("retention", SECOND, "Age from which entries are to be deleted."),
        TARGET,
    ],
    effect: "attempts to delete entries",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::RetentionCut.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let retention_ns = settings.duration("retention").expect("`retention` has a default");
    let effect = NodeEffect::RetentionCut { retention_ns };
    Box::new(OnControl::new(INFO.name, settings, effect))
}
