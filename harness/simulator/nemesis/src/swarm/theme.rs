//! Themes: the incidents of running systems, which seeds take in turn.
//!
//! A run of real programs costs seconds, so a search has only tens of them, and chance would leave out whole kinds of
//! incidents.

mod script;

pub(super) use script::draw;
pub use script::{Action, OwnFault, PlannedOutage, last_restart};
use wrack_history::{FaultKind, Swarm};
use wrack_sim::client::SURGE;

use crate::failpoint::{POWER_FAILURE, STALL};

const CLOCK_STEP: &str = FaultKind::ClockStep.name();
const CONNECTION_RESET: &str = FaultKind::ConnectionReset.name();
pub(super) const CRASH: &str = FaultKind::Crash.name();
const DISK_ERROR: &str = FaultKind::DiskError.name();
const DISK_FULL: &str = FaultKind::DiskFull.name();
pub(super) const FAILPOINT: &str = FaultKind::Failpoint.name();
const GRACEFUL_STOP: &str = FaultKind::GracefulStop.name();
const IDLE_PERIOD: &str = FaultKind::IdlePeriod.name();
pub(super) const PARTITION: &str = FaultKind::Partition.name();
pub(super) const PAUSE: &str = FaultKind::Pause.name();

/// What the faults of a run are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Theme {
    /// One, most or all members fail right after an answer, often under slow syncs, and one of them may come back late.
    AfterAnswer,
    /// Many clients at full speed. Nothing fails.
    Races,
    /// A failpoint with this action at the next few known places.
    AtPlaces(&'static str),
    /// Only the faults of the swarm.
    Chance,
    /// The leader is cut off with some clients, and perhaps its successor, too.
    LeaderCutOff,
    /// Members fail again and again while they recover.
    InRecovery,
    /// Each new leader fails.
    LeadersFail,
    /// The leader stops for long, and then continues.
    LeaderPauses,
    /// A member misses many changes, and the leader fails while that catches up.
    MemberLags,
    /// Connections are reset again and again, but new ones work.
    ConnectionsBreak,
    /// One member after the other restarts under load, and threads stall where they are for the first time.
    Restarts,
    /// Clocks jump by milliseconds to days.
    ClockSteps,
    /// Clients rest for milliseconds to days.
    IdlePeriods,
    /// Thousands of changes, while a member is away if there are several. It then fails at each new place.
    Burst,
    /// A service is down, briefly and then for most of a long run, while many clients keep asking.
    Outage,
    /// Connections are reset while a response is in flight.
    LostResponses,
    /// The disk or one thread stalls, the other threads go on, and then the member fails.
    DuringStall,
    /// Writes or syncs fail briefly, the member carries on, and then it restarts.
    DiskErrors,
    /// Each failure hits the call at one of the next few known places. Restarts follow if crashes are allowed.
    DiskErrorsAtPlaces,
    /// An action that the description offers, with failures in it. Only the cycles of such systems get it.
    Operators,
}

/// The order in which seeds take the themes. A theme that more bugs need occurs twice.
const CYCLE: [Theme; 24] = [
    Theme::AfterAnswer,
    Theme::Races,
    Theme::LostResponses,
    Theme::Chance,
    Theme::DiskErrors,
    Theme::AtPlaces(POWER_FAILURE),
    Theme::LeaderCutOff,
    Theme::AtPlaces(CRASH),
    Theme::InRecovery,
    Theme::ConnectionsBreak,
    Theme::AfterAnswer,
    Theme::Races,
    Theme::LeadersFail,
    Theme::AtPlaces(STALL),
    Theme::Chance,
    Theme::LeaderPauses,
    Theme::MemberLags,
    Theme::DiskErrorsAtPlaces,
    Theme::Restarts,
    Theme::ClockSteps,
    Theme::IdlePeriods,
    Theme::Burst,
    Theme::DuringStall,
    Theme::Outage,
];

impl Theme {
    /// The themes that can act on a system with this number of members, in the order in which seeds take them.
    /// Transactions can overlap in so many ways that they get twice as many races.
    pub fn cycle(swarm: &Swarm, members: usize, has_transactions: bool) -> Vec<Self> {
        let has = |kind: &str| swarm.faults.iter().any(|name| name == kind);
        let can_fail = has(CRASH) || has(POWER_FAILURE);
        let has_disk_errors = has(DISK_FULL) || has(DISK_ERROR);
        let can_act = |theme: &Self| match *theme {
            Self::Races | Self::Chance | Self::Operators | Self::Outage => true,
            Self::LostResponses => has(CONNECTION_RESET),
            Self::DiskErrors => has_disk_errors && has(CRASH),
            Self::DiskErrorsAtPlaces => has_disk_errors && has(FAILPOINT),
            Self::DuringStall => can_fail && has(FAILPOINT),
            Self::AfterAnswer | Self::InRecovery => can_fail,
            Self::AtPlaces(action) => has(FAILPOINT) && (action == STALL || has(action)),
            Self::ConnectionsBreak => has(PARTITION),
            Self::Restarts => has(CRASH) || has(GRACEFUL_STOP),
            Self::ClockSteps => has(CLOCK_STEP),
            Self::IdlePeriods => has(IDLE_PERIOD),
            Self::Burst => has(SURGE),
            Self::LeaderCutOff => members > 1 && has(PARTITION),
            Self::LeaderPauses => members > 1 && has(PAUSE),
            Self::LeadersFail | Self::MemberLags => members > 1 && can_fail,
        };
        let times = |theme| 1 + usize::from(has_transactions && theme == Self::Races);
        let themes = CYCLE.into_iter().filter(can_act);
        themes.flat_map(|theme| std::iter::repeat_n(theme, times(theme))).collect()
    }

    /// Whether the theme only shifts the timing of threads.
    pub fn looks_for_races(self) -> bool {
        matches!(self, Self::Races | Self::AtPlaces(STALL))
    }

    /// The name of the theme in summaries. If Wrack does not know the leader, a theme about leaders hits any member.
    pub fn name(self, knows_leader: bool) -> &'static str {
        match self {
            Self::LeaderCutOff if !knows_leader => "a member cut off",
            Self::LeadersFail if !knows_leader => "failing members",
            Self::LeaderPauses if !knows_leader => "a paused member",
            Self::AfterAnswer => "failures after an answer",
            Self::Races => "races",
            Self::AtPlaces(_) => "failures at each call site",
            Self::Chance => "random faults",
            Self::LeaderCutOff => "a leader cut off",
            Self::InRecovery => "failures in a recovery",
            Self::LeadersFail => "failing leaders",
            Self::LeaderPauses => "a paused leader",
            Self::MemberLags => "a lagging member",
            Self::ConnectionsBreak => "broken connections",
            Self::Restarts => "restarts under load",
            Self::ClockSteps => "clock steps",
            Self::IdlePeriods => "idle periods",
            Self::Burst => "a burst of changes",
            Self::Outage => "outages",
            Self::LostResponses => "lost responses",
            Self::DuringStall => "failures during a stall",
            Self::DiskErrors => "disk errors before a restart",
            Self::DiskErrorsAtPlaces => "disk errors at each call site",
            Self::Operators => "actions of an operator",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use wrack_history::catalogue::{DesignInfo, NamedDoc};
    use wrack_history::fault::failpoints::is_aiming_pause;
    use wrack_history::{ScheduledFault, When};

    use super::*;
    use crate::swarm::Conditions;
    use crate::swarm::tests::{FAULTS_NS, with_conditions};

    const KINDS: [&str; 11] = [
        DISK_FULL,
        CONNECTION_RESET,
        CLOCK_STEP,
        IDLE_PERIOD,
        SURGE,
        CRASH,
        FAILPOINT,
        PARTITION,
        PAUSE,
        POWER_FAILURE,
        "slow-disk",
    ];
    const SYSTEM: DesignInfo = DesignInfo {
        roles: &["leader", "follower"],
        failpoints: &[NamedDoc::new("sent.peers", ""), NamedDoc::new("sent.clients", "")],
        ..DesignInfo::BLANK
    };

    fn drawn(kinds: &[&str], theme: Theme, turn: u64) -> Vec<ScheduledFault> {
        with_conditions(&SYSTEM, kinds, |swarm, conditions| {
            draw(theme, turn, swarm, &Conditions { seed: turn, ..conditions })
        })
    }

    #[test]
    fn a_theme_has_only_faults_of_its_swarm_and_they_end_within_the_phase() {
        for subset in 0..1 << KINDS.len() {
            let kinds = KINDS.iter().enumerate().filter(|(bit, _)| subset >> bit & 1 == 1);
            let kinds = Vec::from_iter(kinds.map(|(_, kind)| *kind));
            let themes = with_conditions(&SYSTEM, &kinds, |swarm, _| Theme::cycle(swarm, 3, false));
            for (theme, turn) in themes.into_iter().flat_map(|it| (0..8).map(move |n| (it, n))) {
                let faults = drawn(&kinds, theme, turn);
                assert!(
                    !faults.is_empty()
                        || matches!(theme, Theme::Chance | Theme::Outage | Theme::Races)
                );
                let ids = BTreeSet::from_iter(faults.iter().map(|one| one.id));
                assert_eq!(ids.len(), faults.len());
                for ScheduledFault { fault, when, lasts_ns, .. } in &faults {
                    let only_aims = is_aiming_pause(&fault.kind, &fault.settings);
                    let action = fault.settings.choice("action");
                    let action = action.filter(|name| name != STALL && !only_aims);
                    let mut needed = action.iter().chain([&fault.kind]);
                    assert!(needed.all(|kind| kinds.contains(&&**kind)), "{kinds:?}: {fault:?}");
                    if let When::At(ns) = when {
                        assert!(ns + lasts_ns.unwrap() <= FAULTS_NS, "{theme:?}: {fault:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn a_restart_follows_each_disk_error_and_a_stall_accompanies_each_clock_step() {
        let spans = |faults: &[ScheduledFault], kind: &str| {
            let span = |one: &ScheduledFault| match one.when {
                When::At(ns) => (ns, ns + one.lasts_ns.unwrap()),
                _ => panic!("{one:?} has no time"),
            };
            Vec::from_iter(faults.iter().filter(|one| one.fault.kind == kind).map(span))
        };
        for turn in 0..64 {
            let faults = drawn(&KINDS, Theme::DiskErrors, turn);
            let (errors, crashes) = (spans(&faults, DISK_FULL), spans(&faults, CRASH));
            assert!(!errors.is_empty() && errors.len() == crashes.len());
            assert!(errors.iter().zip(crashes).all(|(error, crash)| error.1 < crash.0));
            let faults = drawn(&KINDS, Theme::ClockSteps, turn);
            let (steps, traps) = (spans(&faults, CLOCK_STEP), spans(&faults, FAILPOINT));
            assert!(!steps.is_empty() && steps.len() == traps.len());
            assert!(
                steps.iter().zip(traps).all(|(step, trap)| trap.0 < step.0 && step.0 <= trap.1)
            );
        }
    }

    #[test]
    fn the_turns_of_a_theme_take_one_place_after_the_other() {
        let faults = (0..3).flat_map(|turn| drawn(&KINDS, Theme::AtPlaces(CRASH), turn));
        let points = faults.map(|one| one.fault.settings.choice("point").unwrap());
        assert!(points.eq((0..24).map(|number| format!("known-place:{number}"))));
    }
}
