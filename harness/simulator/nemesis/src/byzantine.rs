//! A Byzantine node: it lies to its peers, or stays silent.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Byzantine.name(),
    code: "X38",
    doc: "\
A node deviates from its protocol. With `equivocate`, it tells different peers different things: \
as primary, it proposes two values for one position, and in any role it votes for the one that its \
peer was offered. All such nodes divide their peers in the same way, and give clients the same wrong \
answers. With `mute`, a node receives everything and sends nothing. It cannot forge the messages of \
other nodes.

The fault needs a design with the control `byzantine`, which decides what a lie is in its \
protocol. After healing, the node follows the protocol again. Its lies remain, so a node that \
equivocated counts towards what the design tolerates for the whole run.",
    parameters: &[
        ParameterInfo::choice(
            "behaviour",
            &["equivocate", "mute"],
            "equivocate",
            "What the node does.",
        ),
        TARGET,
    ],
    effect: "messages forged or withheld",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::Byzantine.name()),
};

const PROFILE: FaultProfile = FaultProfile { is_transient: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let effect =
        NodeEffect::Byzantine { is_mute: settings.choice("behaviour").as_deref() == Some("mute") };
    Box::new(OnControl::new(INFO.name, settings, effect))
}
