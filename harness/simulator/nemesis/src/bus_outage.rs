//! A bus outage: the message broker accepts and delivers nothing.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::BusOutage.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X23",
    doc: "\
The message bus is out of service: the broker neither accepts new messages nor delivers those that \
it holds. Data on its disk is kept. Publishers get timeouts, and consumers receive nothing. \
Undelivered work accumulates where the design stores it; if it stores it nowhere, the work is \
lost. With `retained`, the broker also has too little storage, or compacts too early: of the \
messages that are not yet acknowledged, it keeps only the newest. This affects consumers that lag, \
so combine it with a `crash` of a consumer.

The fault needs a design with a broker: one with the control `bus-outage`. `for` is the duration \
of the outage. After healing, the broker accepts and delivers messages again, and consumers have a \
backlog to process.",
    parameters: &[
        TARGET,
        ParameterInfo::optional(
            "retained",
            ParameterKind::Integer { min: 0, max: 1_000_000_000 },
            "Number of events that the broker keeps; all if absent.",
        ),
    ],
    effect: "messages ignored or discarded",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

const PROFILE: FaultProfile =
    FaultProfile { loses_messages: true, is_transient: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::BusOutage))
}
