//! Relay scale: the number of active relays changes.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::RelayScale.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X20",
    doc: "\
A deployment is scaled out or in: from now on exactly `count` relays (or consumers) are active, if \
the design has that many. The time between two polls of each relay varies by up to `jitter` in \
either direction. The relays therefore poll in changing phases; with fixed phases, a race could \
stay hidden for weeks.

A design may be correct with one instance and wrong with two, because both read the same rows and \
do the same work. Scaling in stops instances that may still hold claims.

The fault needs a design with the control `relay-scale`. Healing restores the number of relays \
with which the design is deployed.",
    parameters: &[
        ParameterInfo::required(
            "count",
            ParameterKind::Integer { min: 0, max: 100 },
            "Number of active relays.",
        )
        .drawn_from(0, 4),
        ParameterInfo::share("jitter", 500_000, "Maximum variation of the time between two polls."),
        TARGET,
    ],
    effect: "rows relayed",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let count = settings.integer("count").expect("`count` is required");
    let jitter_share = settings.per_million("jitter").expect("`jitter` has a default");
    let effect = NodeEffect::RelayScale { count, jitter_share };
    Box::new(OnControl::new(CONTROL, settings, effect))
}
