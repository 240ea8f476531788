//! What sweeps, the gate and the search for causes need to know about a fault.
//!
//! Each fault's file states how its profile differs from [`FaultProfile::USUAL`].

use wrack_history::action::ActionKind;
pub use wrack_history::fault_kind::Family;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};
use wrack_sim::world::ClockUse;

use crate::{action, described, failpoint};

/// How a fault affects a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultProfile {
    /// The faults with which a sweep groups it.
    pub family: Family,
    /// What the gate calls it in a finding. Baselines store these names, so the answer of a released fault cannot change.
    pub finding: FindingName,
    /// How and when it stops its targets, if it does.
    pub stops: Option<(Hit, StopTime)>,
    /// What it does to stored data.
    pub data: Data,
    /// The clock that it changes, if any.
    pub clock: Option<ClockUse>,
    /// Whether it can explain a lost message, for example because the receiver was down.
    pub loses_messages: bool,
    /// Whether it only makes something slower. An anomaly that needs no other fault is a race.
    pub only_delays: bool,
    /// Whether it only disturbs traffic while it lasts, so that it is an unlikely cause of a much later anomaly.
    pub is_transient: bool,
    /// Whether it changes what clients send, and so cannot be aimed at a member.
    pub changes_load: bool,
}

/// What the gate calls a fault in a finding such as `LOST after a restart`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FindingName {
    /// The name of its family, so a baseline that accepts the bug also accepts it after similar faults.
    Family,
    /// Its own name, because it exposes bugs that the rest of its family does not.
    Own,
    /// Like `Own`, but with these words.
    Phrase(&'static str),
}

/// When a fault stops its targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopTime {
    /// As soon as it is injected.
    AtInjection,
    /// Before its setting `grace` has passed.
    WithinGrace,
    /// One after the other, until it is healed.
    Rolling,
    /// When a target reaches a failpoint.
    AtFailpoint,
}

/// What a fault does to stored data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Data {
    /// The files of a real program keep everything that it wrote.
    Intact,
    /// Writes fail, or recent writes are undone.
    WritesLost,
    /// Data that was already durable is changed or removed.
    Damaged,
}

impl FaultProfile {
    /// A disruption that stops no node, and affects neither data, clocks, messages nor the load.
    pub const USUAL: Self = Self {
        family: Family::Disruption,
        finding: FindingName::Own,
        stops: None,
        data: Data::Intact,
        clock: None,
        loses_messages: false,
        only_delays: false,
        is_transient: false,
        changes_load: false,
    };

    /// The profile of the faults with this name, whether they are built in or defined by a system file.
    pub fn of_kind(kind: &str) -> Self {
        if let Some(action) = ActionKind::of(kind) {
            return action::entry(action).profile;
        }
        crate::find(kind).map_or_else(|| described::profile(kind), |entry| entry.profile)
    }

    /// The profile of one fault. A failpoint's profile depends on its action.
    pub fn of(kind: &str, settings: &Settings) -> Self {
        if kind == FaultKind::Failpoint.name() {
            return failpoint::profile(settings);
        }
        ActionKind::of(kind)
            .map_or_else(|| Self::of_kind(kind), |kind| action::profile(kind, settings))
    }

    /// How it stops its targets, if it does.
    pub fn hit(self) -> Option<Hit> {
        self.stops.map(|(hit, _)| hit)
    }

    /// When it stops its targets, if it does.
    pub fn stop_time(self) -> Option<StopTime> {
        self.stops.map(|(_, time)| time)
    }
}

/// Whether a fault with these settings is defined by a system file.
pub fn is_described(settings: &Settings) -> bool {
    settings.0.contains_key(described::DESCRIBED)
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_history::fault_kind::{UPGRADE, WITHHOLD};

    use super::{Data, Family, FaultKind, FaultProfile, FindingName, Hit, Settings};

    #[test]
    fn the_answers_of_each_profile_agree() {
        for name in FaultKind::ALL.iter().map(|kind| kind.name()).chain([UPGRADE, WITHHOLD]) {
            let profile = FaultProfile::of_kind(name);
            let restarts = matches!(profile.hit(), Some(Hit::Crash | Hit::PowerFailure));
            let loses_state = restarts || profile.data != Data::Intact;
            assert_eq!(profile.family == Family::Restart, loses_state, "{name}");
            assert_eq!(profile.family == Family::Clock, profile.clock.is_some(), "{name}");
            assert!(!restarts || profile.loses_messages, "{name}");
            assert!(!loses_state || !profile.is_transient, "{name}");
            assert!(!profile.only_delays || !profile.loses_messages, "{name}");
        }
    }

    #[test]
    fn only_a_failpoint_is_classified_by_its_action() {
        let check = |kind: &str, action: &str, family: Family, hit: Option<Hit>| {
            let settings = Settings::default().with("action", Setting::Choice(action.into()));
            let profile = FaultProfile::of(kind, &settings);
            assert_eq!((profile.family, profile.hit()), (family, hit), "{kind} {action}");
        };
        check("failpoint", "crash", Family::Restart, Some(Hit::Crash));
        check("failpoint", "power-failure", Family::Restart, Some(Hit::PowerFailure));
        check("failpoint", "pause", Family::Disruption, Some(Hit::Pause));
        check("failpoint", "stall", Family::Disruption, Some(Hit::Stall));
        check("compact", "crash", Family::Disruption, None);
    }

    #[test]
    fn a_users_fault_named_stall_is_not_the_stall_of_a_failpoint() {
        let profile = FaultProfile::of_kind("stall");
        assert_eq!((profile.finding, profile.stops), (FindingName::Own, None));
    }
}
