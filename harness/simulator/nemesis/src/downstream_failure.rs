//! Downstream failure: a downstream system fails after the request was already confirmed.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::DownstreamFailure.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X41",
    doc: "\
The last step of a decided operation fails: the payment gateway has charged the customer, but the \
ledger rejects the entry; an order is accepted, but the warehouse does not process it. With the \
probability `share`, the downstream system ignores a request and reports no error. A part of an \
architecture answers with an error instead.

The earlier steps cannot be undone, and the customer has received a confirmation. The design must \
retry, or find the difference later. If it does neither, the two systems diverge more and more.

The fault needs a design with such a step: one with the control `downstream-failure`. After \
healing, further requests succeed. Failed ones stay undone until the design sends them again.",
    parameters: &[
        ParameterInfo::share("share", 50_000, "Probability that a request fails."),
        TARGET,
    ],
    effect: "requests failed",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::DownstreamFailure { share }))
}
