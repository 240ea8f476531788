//! The faults that a system file defines. The nemesis sends them as controls, and the driver runs their commands.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::fault_kind::{UPGRADE, WITHHOLD};
use wrack_history::stack::Hit;
use wrack_history::{ScheduledFault, Setting, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::{Family, FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

/// The setting with the name of a fault that the description of a running system defines.
pub const DESCRIBED: &str = "described";

/// The entry of such a fault: a control with its name, which lasts if it has a duration. Its memory is never freed.
pub(crate) fn entry(entry: &ScheduledFault) -> &'static FaultEntry {
    let build = |settings: &Settings| -> Box<dyn FaultBehaviour> {
        let Some(Setting::Choice(name)) = settings.0.get(DESCRIBED) else {
            panic!("the reader of scenarios has checked the fault")
        };
        Box::new(OnControl::new(name.to_string().leak(), settings, NodeEffect::Described))
    };
    let info = FaultInfo {
        name: entry.fault.kind.to_string().leak(),
        code: "",
        doc: "",
        parameters: &[TARGET],
        effect: "members",
        lasts: if entry.lasts_ns.is_some() { Lasting::For } else { Lasting::Instant },
        needs: Needs::Nothing,
    };
    let profile = profile(info.name);
    Box::leak(Box::new(FaultEntry { info: Box::leak(Box::new(info)), profile, build }))
}

const UPGRADE_PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    stops: Some((Hit::Crash, StopTime::Rolling)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub(crate) fn profile(name: &str) -> FaultProfile {
    match name {
        UPGRADE => UPGRADE_PROFILE,
        WITHHOLD => FaultProfile { changes_load: true, ..FaultProfile::USUAL },
        // Wrack cannot know what a user's commands do, so it claims nothing about them.
        _ => FaultProfile::USUAL,
    }
}
