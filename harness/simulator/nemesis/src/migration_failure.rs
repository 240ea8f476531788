//! A migration failure: steps of a schema migration end with an error.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::MigrationFailure.name(),
    code: "X28",
    doc: "\
Each step of a migration fails with the probability `share`, as when a statement hits a lock \
timeout. The step has done none or a part of its work. A migration that goes on with the next step \
leaves rows behind. To crash it instead, use `failpoint`.

The fault needs a design with the control `migration-failure`. After healing, all steps succeed. \
The metric `failed-migrations` counts the failures.",
    parameters: &[ParameterInfo::share("share", 300_000, "Probability that a step fails."), TARGET],
    effect: "steps failed",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::MigrationFailure.name()),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let effect = NodeEffect::MigrationFailure { share };
    Box::new(OnControl::new(INFO.name, settings, effect))
}
