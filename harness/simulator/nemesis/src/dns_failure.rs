//! Names of a running system that do not resolve.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::DnsFailure.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X48",
    doc: "\
Other members cannot look up the names of the target: their name server answers with a temporary \
failure. Its address, open connections and answers in the cache of a program still work. So the \
fault shows when a program connects anew, for example beside a crash.

The fault needs a running system on isolated hosts whose members use names, and not only \
addresses. Clients still find the target.",
    parameters: &[TARGET],
    effect: "queries failed",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(CONTROL, settings, NodeEffect::DnsFailure))
}
