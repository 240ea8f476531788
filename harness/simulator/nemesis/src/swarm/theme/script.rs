//! Draws the faults of each theme. A run pays for the start of its system, so it repeats its incident while it lasts.

mod burst;
mod disk_errors;
mod moments;
mod operators;
mod outage;
mod restarts;
mod times;

use std::ops::RangeInclusive;

pub use operators::{Action, OwnFault};
pub use outage::PlannedOutage;
pub use restarts::last_restart;
use wrack_history::duration::{MILLISECOND as MS, SECOND};
use wrack_history::fault::failpoints::{KNOWN_PLACE, NEW_PLACE, SENT};
use wrack_history::setting::Delay;
use wrack_history::{FaultKind, ScheduledFault, Setting, SmolStr, Swarm, Target, When};
use wrack_sim::Stream;
use wrack_sim::world::TailChance;

use super::{CRASH, FAILPOINT, PARTITION, PAUSE, Theme};
use crate::failpoint::{ALONG, POWER_FAILURE, STALL};
use crate::partition::REFUSE;
use crate::swarm::incident::{cut_off, ordinary, successor};
use crate::swarm::{Conditions, SHORTEST_NS, log_uniform, probability, stream};

const SLOW_DISK: &str = FaultKind::SlowDisk.name();
/// The most repetitions of an incident in a run.
const EPISODES_MAX: u64 = 8;
/// The number of places at which a run fails while members recover.
const IN_RECOVERY: u64 = 6;
/// The most sends for which a failpoint waits.
const SENDS_MAX: u64 = 6;
/// The most new places for which a failpoint waits, outside of recoveries.
const NEW_PLACES_MAX: u64 = 12;
/// How often connections break in a run.
const BREAKS: u32 = 40;

/// Draws the faults of a theme. `turn` counts the seeds that have it.
pub(in crate::swarm) fn draw(
    theme: Theme,
    turn: u64,
    swarm: &Swarm,
    conditions: &Conditions<'_>,
) -> Vec<ScheduledFault> {
    let stream = stream(conditions.seed, "theme", 0);
    let phase_ns = conditions.length_ns();
    let mut script = Script { swarm, conditions, stream, phase_ns, faults: Vec::new() };
    match theme {
        _ if phase_ns < 8 * SHORTEST_NS => {}
        Theme::Chance => {}
        Theme::Races => script.races(),
        Theme::AfterAnswer => script.after_answers(),
        Theme::AtPlaces(action) => script.at_places(action, turn),
        Theme::InRecovery => script.in_recovery(turn),
        Theme::LeaderCutOff => script.leader_cut_off(),
        Theme::LeadersFail => script.leaders_fail(),
        Theme::LeaderPauses => script.leader_pauses(),
        Theme::MemberLags => script.member_lags(),
        Theme::ConnectionsBreak => script.connections_break(),
        Theme::Restarts => script.restarts(turn),
        Theme::ClockSteps if turn % 2 == 1 => script.lasting_clock_step(),
        Theme::ClockSteps => script.clock_steps(),
        Theme::Outage => script.outage(),
        Theme::LostResponses => script.lost_responses(),
        Theme::DuringStall => script.during_stalls(turn),
        Theme::DiskErrors => script.disk_errors(),
        Theme::DiskErrorsAtPlaces => script.disk_errors_at_places(turn),
        Theme::IdlePeriods => script.idle_periods(),
        Theme::Burst => script.burst(turn),
        Theme::Operators => script.operators(turn),
    }
    if theme == Theme::ClockSteps {
        script.stall_across_clock_steps();
    }
    if matches!(theme, Theme::LeaderCutOff | Theme::LeadersFail | Theme::MemberLags) {
        script.at_new_place();
    }
    script.faults
}

/// The faults of a theme while they are drawn.
struct Script<'a> {
    swarm: &'a Swarm,
    conditions: &'a Conditions<'a>,
    stream: Stream,
    phase_ns: u64,
    faults: Vec<ScheduledFault>,
}

/// When a fault begins in the phase, and how long it lasts.
#[derive(Clone, Copy)]
struct Span {
    at_ns: u64,
    lasts_ns: u64,
}

/// The `nth` time that a member gets to a failpoint.
struct Trigger {
    point: SmolStr,
    nth: u64,
}

/// A crash, power failure or stall, and the members that it hits.
struct Failure {
    kind: &'static str,
    victims: Target,
}

impl Script<'_> {
    /// Slow syncs keep operations open together.
    fn races(&mut self) {
        if self.stream.chance(probability::SLOW_SYNCS_IN_RACES) {
            let delay_ns = self.duration(MS, 16 * MS);
            self.slow_syncs(Span { at_ns: 0, lasts_ns: self.phase_ns }, delay_ns);
        }
    }

    fn after_answers(&mut self) {
        let episodes = self.episodes();
        let length_ns = self.phase_ns / episodes / MS * MS;
        for begin_ns in (0..episodes).map(|number| number * length_ns) {
            let at_ns = begin_ns + self.share(length_ns, 50..=80);
            let kind = self.failure_kind();
            let victims = self.victims();
            if self.stream.chance(probability::SLOW_SYNCS_AROUND_FAILURE) {
                let delay_ns = self.duration(20 * MS, 200 * MS);
                let lead_ns = delay_ns.min(length_ns / 4);
                let span = Span { at_ns: at_ns - lead_ns, lasts_ns: lead_ns + length_ns / 4 };
                self.slow_syncs(span, delay_ns);
            }
            let is_late =
                victims != Target::Count(1) && self.stream.chance(probability::LATE_RETURN);
            if self.has(FAILPOINT) && self.stream.chance(probability::FAILURE_AT_FAILPOINT) {
                let trigger = Trigger {
                    point: self.send_failpoint(),
                    nth: self.stream.between(1, SENDS_MAX),
                };
                let span = Span { at_ns, lasts_ns: length_ns / 2 };
                self.arm_failpoint(span, trigger, Failure { kind, victims });
            } else {
                let down_ns = self.down_ns();
                self.fail(Span { at_ns, lasts_ns: down_ns }, Failure { kind, victims });
            }
            if is_late && self.has(CRASH) {
                let one = Setting::Target(Target::Count(1));
                let span = Span { at_ns: at_ns + length_ns / 8, lasts_ns: length_ns * 3 / 4 };
                self.add(CRASH, span, [("target", one)]);
            }
        }
    }

    /// Arms a failpoint at each of the next known places. They stay, because the system may need
    /// long to get to their places again.
    fn at_places(&mut self, action: &'static str, turn: u64) {
        let count = if action == STALL { 2 * EPISODES_MAX } else { EPISODES_MAX };
        let first_ns = self.phase_ns / 4;
        for number in 0..count {
            let at_ns = first_ns + number * (self.phase_ns - first_ns) / count / MS * MS;
            let point = format!("{KNOWN_PLACE}{}", turn.wrapping_mul(count).wrapping_add(number));
            let victims = if action == STALL { Target::Count(1) } else { self.victims() };
            let trigger = Trigger { point: point.into(), nth: 1 };
            let span = Span { at_ns, lasts_ns: self.phase_ns - at_ns };
            self.arm_failpoint(span, trigger, Failure { kind: action, victims });
        }
    }

    /// Each failpoint lets the recovery get one place further. Some turns let the first places pass.
    fn in_recovery(&mut self, turn: u64) {
        let mut at_ns = self.share(self.phase_ns, 15..=30);
        let down_ns = self.down_ns();
        let kind = self.failure_kind();
        let victims = self.victims();
        self.fail(Span { at_ns, lasts_ns: down_ns }, Failure { kind, victims: victims.clone() });
        let spared = IN_RECOVERY * (turn % 4);
        let span = Span { at_ns: at_ns + down_ns / 2, lasts_ns: self.phase_ns };
        for _ in 0..IN_RECOVERY {
            let kind = self.failure_kind();
            if self.has(FAILPOINT) {
                let trigger = Trigger { point: NEW_PLACE.into(), nth: spared + 1 };
                self.arm_failpoint(span, trigger, Failure { kind, victims: Target::Count(1) });
            } else {
                at_ns += down_ns + self.duration(SHORTEST_NS, self.phase_ns / 4);
                self.fail(
                    Span { at_ns, lasts_ns: down_ns },
                    Failure { kind, victims: victims.clone() },
                );
            }
        }
    }

    /// Some places are only passed in an election, or while a member catches up.
    fn at_new_place(&mut self) {
        let Some(When::At(at_ns)) = self.faults.first().map(|first| &first.when) else { return };
        let span = Span { at_ns: at_ns - self.conditions.from_ns, lasts_ns: self.phase_ns };
        let kind = self.failure_kind();
        let nth = log_uniform(&mut self.stream, 1, NEW_PLACES_MAX);
        if self.has(FAILPOINT)
            && self.has(kind)
            && self.stream.chance(probability::FAILURE_AT_NEW_PLACE)
        {
            let trigger = Trigger { point: NEW_PLACE.into(), nth };
            self.arm_failpoint(span, trigger, Failure { kind, victims: Target::Count(1) });
        }
    }

    fn leader_cut_off(&mut self) {
        let span = self.most_of(self.phase_ns);
        let leader = self.with_role(Target::Role, 0);
        let settings = cut_off(leader, self.conditions, &mut self.stream);
        self.add(PARTITION, span, settings);
        if let Some(role) = self.conditions.design.roles.first()
            && self.stream.chance(probability::SUCCESSOR_CUT_OFF)
        {
            self.faults.push(successor(&self.faults[0], role));
        }
    }

    fn leaders_fail(&mut self) {
        let episodes = (self.episodes() / 2).max(2);
        let length_ns = self.phase_ns / episodes / MS * MS;
        for begin_ns in (0..episodes).map(|number| number * length_ns) {
            let at_ns = begin_ns + self.share(length_ns, 20..=40);
            let down_ns = self.duration(length_ns / 16, length_ns);
            let kind = self.failure_kind();
            let leader = self.with_role(Target::Role, 0);
            let span = Span { at_ns, lasts_ns: down_ns };
            self.add(kind, span, [("target", Setting::Target(leader))]);
        }
    }

    /// Pauses the leader. A failpoint stops it in the middle of its work.
    fn leader_pauses(&mut self) {
        let episodes = self.stream.between(1, (self.phase_ns / (3 * SECOND)).clamp(1, 4));
        let length_ns = self.phase_ns / episodes / MS * MS;
        for begin_ns in (0..episodes).map(|number| number * length_ns) {
            let Span { at_ns, lasts_ns } = self.most_of(length_ns);
            let leader = Setting::Target(self.with_role(Target::Role, 0));
            let mut settings = vec![("target", leader), ("clock", self.choice(&["runs", "stops"]))];
            if self.has(FAILPOINT) && self.stream.chance(probability::PAUSE_AT_FAILPOINT) {
                settings.extend([
                    ("point", Setting::Choice(self.send_failpoint())),
                    ("nth", Setting::Integer(self.stream.between(1, SENDS_MAX) as i64)),
                    ("action", Setting::Choice(PAUSE.into())),
                    ("down", Setting::Duration(lasts_ns)),
                ]);
                let span = Span { at_ns: begin_ns + at_ns, lasts_ns: length_ns - at_ns };
                self.add(FAILPOINT, span, settings);
            } else {
                let span = Span { at_ns: begin_ns + at_ns, lasts_ns };
                self.add(PAUSE, span, settings);
            }
        }
    }

    fn member_lags(&mut self) {
        let at_ns = self.share(self.phase_ns, 5..=15);
        let lasts_ns = self.share(self.phase_ns, 40..=60);
        let is_cut_off = self.has(PARTITION) && self.stream.chance(probability::LAG_BY_PARTITION);
        let kind = if is_cut_off { PARTITION } else { self.failure_kind() };
        let follower = Setting::Target(self.with_role(Target::Random, 1));
        let span = Span { at_ns, lasts_ns };
        self.add(kind, span, [("target", follower)]);
        let at_ns = at_ns + lasts_ns + self.duration(MS, self.phase_ns / 8);
        let kind = self.failure_kind();
        let leader = self.with_role(Target::Role, 0);
        let span = Span { at_ns, lasts_ns: self.phase_ns };
        self.add(kind, span, [("target", Setting::Target(leader))]);
    }

    /// Each cut is about as short as the way of a message.
    fn connections_break(&mut self) {
        let at_ns = self.share(self.phase_ns, 2..=10);
        let lasts_ns = self.duration(MS, 8 * MS);
        let settings =
            [("target", Setting::Target(Target::Count(1))), ("mode", self.choice(&[REFUSE]))];
        self.add(PARTITION, Span { at_ns, lasts_ns }, settings);
        let every_ns = (self.phase_ns - at_ns) / u64::from(BREAKS) / MS * MS;
        let cut = self.faults.last_mut().expect("it begins within the phase");
        (cut.every_ns, cut.times) = (Some(every_ns.max(2 * lasts_ns)), BREAKS);
    }

    fn has(&self, kind: &str) -> bool {
        self.swarm.faults.iter().any(|name| name == kind)
    }

    fn choice(&mut self, names: &[&'static str]) -> Setting {
        Setting::Choice(SmolStr::new_static(self.stream.pick(names).expect("there are some")))
    }

    /// A part of a time, between two percentages.
    fn share(&mut self, ns: u64, percent: RangeInclusive<u64>) -> u64 {
        self.stream.between(ns / 100 * percent.start(), ns / 100 * percent.end()) / MS * MS
    }

    /// Draws whole milliseconds, because people read them. Each order of magnitude is equally likely.
    fn duration(&mut self, least_ns: u64, most_ns: u64) -> u64 {
        log_uniform(&mut self.stream, least_ns / MS, most_ns / MS) * MS
    }

    /// Draws a span within a time, long enough for a slow system to choose another leader.
    fn most_of(&mut self, ns: u64) -> Span {
        Span { at_ns: self.share(ns, 5..=20), lasts_ns: self.share(ns, 50..=80) }
    }

    fn episodes(&mut self) -> u64 {
        let most = (self.phase_ns / SECOND).clamp(1, EPISODES_MAX);
        self.stream.between(most.div_ceil(2), most)
    }

    fn down_ns(&mut self) -> u64 {
        self.duration(SHORTEST_NS, 200 * MS)
    }

    /// Draws a crash or, more often, a power failure, which loses more data.
    fn failure_kind(&mut self) -> &'static str {
        let prefers_power = self.stream.chance(probability::POWER_FAILURE) || !self.has(CRASH);
        if prefers_power && self.has(POWER_FAILURE) { POWER_FAILURE } else { CRASH }
    }

    /// One, most or all members.
    fn victims(&mut self) -> Target {
        match self.stream.below(4) {
            _ if self.conditions.nodes.len() == 1 => Target::Count(1),
            0 => Target::Count(1),
            1 => Target::Majority,
            _ => Target::All,
        }
    }

    /// A member with the role at this position, or any member of a system without roles.
    fn with_role(&self, target: fn(SmolStr) -> Target, position: usize) -> Target {
        let role = self.conditions.design.roles.get(position);
        role.map_or(Target::Count(1), |role| target(SmolStr::new_static(role)))
    }

    /// A failpoint right after a member has sent something, most often to a client. Clients are the last kind of hosts.
    fn send_failpoint(&mut self) -> SmolStr {
        let points = self.conditions.design.failpoints.iter().map(|point| point.name);
        let points = Vec::from_iter(points.filter(|name| name.starts_with(SENT)));
        let to_members =
            self.stream.pick(&points).filter(|_| self.stream.chance(probability::ANY_RECEIVER));
        SmolStr::new_static(to_members.or(points.last()).expect("members send to clients"))
    }

    fn slow_syncs(&mut self, span: Span, delay_ns: u64) {
        let delay = Setting::Delay(Delay::uniform(delay_ns / 2, delay_ns));
        if self.has(SLOW_DISK) {
            self.add(SLOW_DISK, span, [("target", Setting::Target(Target::All)), ("delay", delay)]);
        }
    }

    fn fail(&mut self, span: Span, Failure { kind, victims }: Failure) {
        let is_single = matches!(victims, Target::Count(1) | Target::Node(_));
        let count = if is_single { 1 } else { self.conditions.nodes.len() };
        let lucky = Setting::PerMillion(TailChance::among(count).lucky_per_million);
        let lucky = (kind == POWER_FAILURE).then_some(("lucky", lucky));
        self.add(kind, span, [("target", Setting::Target(victims))].into_iter().chain(lucky));
    }

    /// Arms a failpoint at each of the next places that no member has passed yet.
    fn at_new_places(
        &mut self,
        span: Span,
        count: u64,
        (kind, down_ns): (&'static str, u64),
        target: Target,
    ) {
        let settings = [
            ("point", Setting::Choice(NEW_PLACE.into())),
            ("action", Setting::Choice(kind.into())),
            ("count", Setting::Integer(count as i64)),
            ("down", Setting::Duration(down_ns)),
            ("target", Setting::Target(target)),
        ];
        if self.has(FAILPOINT) {
            self.add(FAILPOINT, span, settings);
        }
    }

    /// Arms a failpoint for the first member that gets to the trigger. Further victims fail with it.
    fn arm_failpoint(
        &mut self,
        span: Span,
        Trigger { point, nth }: Trigger,
        Failure { kind, victims }: Failure,
    ) {
        let down_ns = match kind {
            STALL => self.duration(10 * MS, (self.phase_ns / 4).min(4 * SECOND)),
            _ => self.down_ns(),
        };
        let settings = [
            ("point", Setting::Choice(point)),
            ("nth", Setting::Integer(nth as i64)),
            ("action", Setting::Choice(kind.into())),
            ("down", Setting::Duration(down_ns)),
        ];
        let along = (victims != Target::Count(1)).then_some((ALONG, Setting::Target(victims)));
        self.add(FAILPOINT, span, settings.into_iter().chain(along));
    }

    fn add(
        &mut self,
        kind: &str,
        Span { at_ns, lasts_ns }: Span,
        settings: impl IntoIterator<Item = (&'static str, Setting)>,
    ) {
        let Some(left_ns) = self.phase_ns.checked_sub(at_ns).filter(|ns| *ns > 0) else { return };
        let when = When::At(self.conditions.from_ns + at_ns);
        let mut fault = ordinary(kind, when, lasts_ns.min(left_ns), settings);
        fault.id += self.faults.len() as u32;
        self.faults.push(fault);
    }
}
