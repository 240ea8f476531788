//! A metric dropout: the measurements of a node stop arriving.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::MetricDropout.name(),
    code: "X43",
    doc: "\
A node serves as before, but its metrics do not arrive: a series was renamed, or its exporter is \
down. A query for its errors then returns no data. Automation that takes no data for no errors \
promotes a broken release, and an alert on errors stays silent.

The fault needs a design with the control `metric-dropout`. After healing, the metrics arrive \
again.",
    parameters: &[TARGET],
    effect: "samples missing",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::MetricDropout.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnControl::new(INFO.name, settings, NodeEffect::MetricDropout))
}
