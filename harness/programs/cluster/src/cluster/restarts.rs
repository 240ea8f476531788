//! Restarts members that exit by themselves, as the supervisor of a service would, and gives up those that keep exiting.

use wrack_history::Fact;
use wrack_history::duration::{MILLISECOND, SECOND, seconds};
use wrack_history::event::{EventKind, ExitPolicy, MemberEvent, is_damaged};
use wrack_sim::world::World;

use crate::Patience;
use crate::cluster::members::Ended;
use crate::testbed::Testbed;

/// The delay before a restart, as systemd has it. It doubles with each exit, as in Docker, up to a limit.
const DELAY_NS_FIRST: u64 = 100 * MILLISECOND;
const DELAY_NS_MAX: u64 = 2 * SECOND;
/// The number of exits after the heal before a member can be given up.
const EXITS_MIN: usize = 3;
/// A member that exits by design may do so regularly. Whether it serves in between is a matter of LIVE.
const ACCEPTED_TRIAL_NS: u64 = SECOND;

/// The restarts of all members.
pub(crate) struct Restarts {
    pub patience: Patience,
    members: Vec<RestartState>,
    /// When Wrack last saw which members run.
    looked_ns: u64,
    /// Whether the supervisor would have reported a later exit.
    pub knows_exits: bool,
}

/// The restarts of one member.
#[derive(Clone, Default)]
struct RestartState {
    stage: Stage,
    policy: ExitPolicy,
    /// The last delay before a restart; 0 if the next one is the first.
    delay_ns: u64,
    /// The times of its exits after the heal.
    late_exits_ns: Vec<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    /// It runs, unless a fault keeps it down.
    #[default]
    Steady,
    /// It is started at this time, or when faults let it.
    Waits { until_ns: u64 },
    /// It was started again, and may exit again.
    OnTrial { since_ns: u64 },
    /// It is never started again.
    Down,
    /// It is a service that has done its work, or an optional one that did not start. Nothing waits for it.
    Finished,
    /// It is outside of the system, or a join or a leave decides when it starts.
    Unsupervised,
}

impl Restarts {
    pub fn new(patience: Patience, policies: impl IntoIterator<Item = ExitPolicy>) -> Self {
        let members =
            policies.into_iter().map(|policy| RestartState { policy, ..RestartState::default() });
        Self { patience, members: members.collect(), looked_ns: 0, knows_exits: false }
    }

    /// The time for which a member must run to count as up.
    fn trial_ns(&self, member: usize) -> u64 {
        match self.members[member].policy {
            ExitPolicy::Accepted => self.patience.stays_up_ns.min(ACCEPTED_TRIAL_NS),
            _ => self.patience.stays_up_ns,
        }
    }

    /// Plans the restart after an exit. Returns false if the member is given up instead.
    /// One with a damaged disk is not expected to recover.
    fn plan(&mut self, member: usize, ns: u64, is_damaged: bool) -> bool {
        let had_recovered = !matches!(self.members[member].stage, Stage::OnTrial { since_ns } if ns < since_ns + self.trial_ns(member));
        let (Patience { heal_ns, stays_up_ns, exits_ns, .. }, state) =
            (self.patience, &mut self.members[member]);
        if had_recovered && state.policy == ExitPolicy::Accepted {
            state.late_exits_ns.clear();
        }
        state.late_exits_ns.extend((ns >= heal_ns).then_some(ns));
        let exiting_ns = state.late_exits_ns.first().map_or(0, |first_ns| ns - first_ns);
        if state.late_exits_ns.len() >= EXITS_MIN
            && exiting_ns >= if is_damaged { stays_up_ns } else { exits_ns }
        {
            return false;
        }
        let doubled_ns = if had_recovered { 0 } else { 2 * state.delay_ns };
        // A long wait needs few starts.
        let delay_ns_max =
            if exiting_ns > stays_up_ns { DELAY_NS_MAX.max(exiting_ns / 5) } else { DELAY_NS_MAX };
        state.delay_ns = doubled_ns.clamp(DELAY_NS_FIRST, delay_ns_max);
        state.stage = Stage::Waits { until_ns: ns + state.delay_ns };
        true
    }

    /// Lets a member that Wrack has killed start again as soon as faults let it.
    pub(crate) fn start_soon(&mut self, member: usize) {
        if !self.has_finished(member) && self.is_supervised(member) {
            self.members[member].stage = Stage::Waits { until_ns: 0 };
        }
    }

    /// Notes that a member is about to start. Returns false if it must stay down.
    pub(crate) fn may_start(&mut self, member: usize, now_ns: u64) -> bool {
        let RestartState { stage, policy, .. } = &mut self.members[member];
        let is_strict = *stage == Stage::Steady && *policy == ExitPolicy::Forbidden;
        if is_strict || matches!(stage, Stage::Waits { .. } | Stage::OnTrial { .. }) {
            *stage = Stage::OnTrial { since_ns: now_ns };
        }
        !matches!(stage, Stage::Down | Stage::Finished | Stage::Unsupervised)
    }

    /// Begins or ends the restarts of a member, and the records of its exits.
    pub fn supervise(&mut self, member: usize, is_supervised: bool) {
        self.knows_exits = false;
        self.members[member].stage =
            if is_supervised { Stage::Steady } else { Stage::Unsupervised };
    }

    pub fn is_supervised(&self, member: usize) -> bool {
        self.members[member].stage != Stage::Unsupervised
    }

    /// Ends all delays, so that those which a fault has caused do not count against the recovery from it.
    pub(crate) fn hurry(&mut self) {
        for state in &mut self.members {
            state.delay_ns = 0;
            if let Stage::Waits { until_ns } = &mut state.stage {
                *until_ns = 0;
            }
        }
    }

    /// Whether a member has no process, and is not down only because of a crash.
    pub fn has_exited(&self, member: usize) -> bool {
        matches!(self.members[member].stage, Stage::Waits { .. } | Stage::Down | Stage::Finished)
    }

    pub fn has_finished(&self, member: usize) -> bool {
        self.members[member].stage == Stage::Finished
    }

    pub fn stays_down(&self, member: usize) -> bool {
        self.members[member].stage == Stage::Down
    }

    /// Whether a member is down for good, so that no recovery can be expected.
    pub(crate) fn has_lost_member(&self) -> bool {
        self.members.iter().any(|state| state.stage == Stage::Down)
    }

    /// Whether it is still open if this member stays up.
    fn is_undecided(&self, member: usize, now_ns: u64) -> bool {
        match self.members[member].stage {
            Stage::Waits { .. } => true,
            Stage::Steady | Stage::Down | Stage::Finished | Stage::Unsupervised => false,
            Stage::OnTrial { since_ns } => now_ns < since_ns + self.trial_ns(member),
        }
    }
}

impl Testbed {
    /// Takes over what has happened to members during the start.
    pub(crate) fn record_start(&mut self) {
        for member in (0..self.members.count()).filter(|it| self.members.start.has_ended(*it)) {
            self.restarts.members[member].stage = Stage::Finished;
            self.shared.observe_at(0, member, EventKind::Finished);
        }
        for spare in (0..self.members.count()).filter(|it| self.context.system.is_spare(*it)) {
            self.restarts.supervise(spare, false);
        }
        for (member, note) in &self.members.start.notes {
            self.shared.observe_at(0, *member, EventKind::Note(note.into()));
        }
    }

    fn finish(&mut self, member: usize, ns: u64) {
        (self.restarts.members[member].stage, self.claims[member]) = (Stage::Finished, None);
        self.shared.observe_at(ns, member, EventKind::Finished);
        let note = format!("{} finished with code 0 at {}", self.names[member], seconds(ns));
        self.shared.observe_at(ns, member, EventKind::Note(note.into()));
    }

    /// Records the exits since the last call, and starts the members that are due.
    pub(crate) fn attend_exits(&mut self) {
        let now_ns = self.now_ns();
        let Restarts { looked_ns, knows_exits, .. } = self.restarts;
        (self.restarts.looked_ns, self.restarts.knows_exits) =
            (now_ns, self.context.system.is_supervised);
        for member in 0..self.members.count() {
            if self.is_stopping(member) || !self.restarts.is_supervised(member) {
                continue;
            }
            if !knows_exits
                && let Some(Ended { exit, status, ns }) = self.members.take_ended(member)
            {
                // A program can close its output long before it exits.
                let ns = ns.filter(|ns| (looked_ns..now_ns).contains(ns)).unwrap_or(now_ns);
                if status.success() && self.context.system.can_finish(member) {
                    self.finish(member, ns);
                    continue;
                }
                self.note_failed_syncs(member, ns);
                self.shared.observe_at(ns, member, EventKind::Member(MemberEvent::Exited(exit)));
                self.note_at(ns, member, Fact::Crashed);
                self.claims[member] = None;
                self.plan_restart(member, ns, status.success());
            }
            let stage = self.restarts.members[member].stage;
            if matches!(stage, Stage::Waits { until_ns } if until_ns <= now_ns)
                && self.is_free(member)
            {
                self.start(member);
            }
        }
    }

    fn plan_restart(&mut self, member: usize, ns: u64, has_succeeded: bool) {
        let kind = self.context.system.kind_of(member);
        if kind.exits != ExitPolicy::of(member as u16, &self.shared.events()) {
            self.shared.observe_at(ns, member, EventKind::ExitPolicy(kind.exits));
        }
        let is_damaged = is_damaged(member as u16, ns, &self.shared.events());
        let is_wanted = kind.start.policy.is_none_or(|policy| policy.restarts(has_succeeded));
        let event = if !(kind.is_restarted() && is_wanted) {
            MemberEvent::NotRestarted
        } else if !self.restarts.plan(member, ns, is_damaged) {
            MemberEvent::GivenUp
        } else {
            return;
        };
        self.restarts.members[member].stage = Stage::Down;
        self.shared.observe_at(ns, member, EventKind::Member(event));
    }

    /// Whether the end of the run must wait, to see if a restarted member stays up.
    pub(crate) fn awaits_restarts(&self) -> bool {
        let now_ns = self.now_ns();
        let is_open = |member| self.is_free(member) && self.restarts.is_undecided(member, now_ns);
        !self.stops.is_empty() || (0..self.members.count()).any(is_open)
    }

    /// Whether a wait for the recovery of the system would prove nothing.
    pub fn cannot_recover(&self) -> bool {
        self.restarts.has_lost_member() || self.shared.unfinished.get().is_some()
    }

    /// Whether no fault keeps a member down or paused.
    pub fn is_free(&self, member: usize) -> bool {
        self.down[member].is_empty() && self.paused[member].is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::{MILLISECOND, Patience, Restarts, SECOND, Stage};

    /// The times of the exits of a member that always runs this long, in a run that heals at 5 s. It has at most 50.
    fn exits_ms(runs_ms: u64) -> Vec<u64> {
        let mut restarts = Restarts::new(
            Patience {
                heal_ns: 5 * SECOND,
                stays_up_ns: 3 * SECOND,
                exits_ns: 3 * SECOND,
                ..Patience::default()
            },
            [Default::default()],
        );
        let mut exits_ns = vec![runs_ms * MILLISECOND];
        while exits_ns.len() < 50 && restarts.plan(0, exits_ns[exits_ns.len() - 1], false) {
            let Stage::Waits { until_ns } = restarts.members[0].stage else { panic!("it waits") };
            assert!(restarts.may_start(0, until_ns) && restarts.is_undecided(0, until_ns));
            assert!(!restarts.is_undecided(0, until_ns + 3 * SECOND));
            exits_ns.push(until_ns + runs_ms * MILLISECOND);
        }
        exits_ns.iter().map(|ns| ns / MILLISECOND).collect()
    }

    #[test]
    fn a_member_is_given_up_only_after_the_heal_and_the_bound() {
        assert_eq!(exits_ms(0), [0, 100, 300, 700, 1_500, 3_100, 5_100, 7_100, 9_100]);
    }

    #[test]
    fn a_member_that_exits_slowly_is_restarted_at_once_and_given_up_too() {
        assert_eq!(exits_ms(4_000), [4_000, 8_100, 12_200, 16_300]);
    }
}
