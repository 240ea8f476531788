//! Connections that are reset while a response is in flight.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::ConnectionReset.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X52",
    doc: "\
A TCP connection between the target and another member is reset while a response is in flight. \
The server has executed the request, but the caller only sees the reset. This finds retries that \
take effect twice, and state that goes wrong during a reconnect.

A response is any data from the side that accepted the connection, so the fault works with every \
protocol, including TLS. After a reset, Wrack leaves that caller's other connections to the same \
port alone until the caller has connected again. New connections always succeed.

The fault needs a running system in virtual time. It does not affect the connections of clients. \
It resets the connections of a test suite only if the system has a single member.",
    parameters: &[
        ParameterInfo::share(
            "share",
            100_000,
            "Probability that a response is replaced by a reset.",
        ),
        TARGET,
    ],
    effect: "connections reset",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    loses_messages: true,
    is_transient: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::ConnectionReset { share }))
}
