//! What an operator does to a system, and failures that are aimed into it.
//!
//! A run has three parts: load alone, the action with its failures, and time in which the system works with the result.

use wrack_history::duration::{MILLISECOND as MS, SECOND};
use wrack_history::fault::failpoints::{SENT, SYNCED};
use wrack_history::{Fault, ScheduledFault, Setting, SmolStr, Target, When};

use super::{Failure, Script, Span};
use crate::failpoint::STALL;
use crate::swarm::incident::ordinary;
use crate::swarm::theme::{CRASH, FAILPOINT, PARTITION, PAUSE};
use crate::swarm::{SHORTEST_NS, first_id, log_uniform, probability};

/// Something that the description of a system offers.
#[derive(Clone, Debug)]
pub enum Action {
    /// A fault that can be repeated at any member.
    Command(OwnFault),
    /// Faults that happen once and in this order: an upgrade, or joins and leaves.
    Sequence(Vec<(OwnFault, Target)>),
    /// An operation of the clients, by the fault that withholds it. Its places are new when that ends.
    Operation(OwnFault),
}

/// A fault that a description defines.
#[derive(Clone, Debug)]
pub struct OwnFault {
    /// Its kind and settings, without a target.
    pub fault: Fault,
    /// Whether it has a duration.
    pub lasts: bool,
}

/// What else happens during an action.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Disturbance {
    Nothing,
    FailuresAtNewPlaces,
    MemberAway,
    RepeatedCrashes,
    FailureSoonAfter,
    StallsAtNewPlaces,
}

/// The order in which the turns of an action take them. The first shows whether its commands work at all.
const DISTURBANCES: [Disturbance; 10] = [
    Disturbance::Nothing,
    Disturbance::FailuresAtNewPlaces,
    Disturbance::MemberAway,
    Disturbance::RepeatedCrashes,
    Disturbance::FailureSoonAfter,
    Disturbance::StallsAtNewPlaces,
    Disturbance::FailuresAtNewPlaces,
    Disturbance::MemberAway,
    Disturbance::RepeatedCrashes,
    Disturbance::FailureSoonAfter,
];
/// The most hits of a failpoint in a run, and the number of times that a command runs into it.
const HITS_MAX: u64 = 16;
/// The most new places that the first failure lets pass.
const PASSED_MAX: u64 = 24;
/// The most members that crash repeatedly in a run.
const CRASHING_MAX: usize = 3;

impl Script<'_> {
    /// The first of the actions is the subject of the run; `turn` counts the runs that had it. The others accompany it.
    pub(super) fn operators(&mut self, turn: u64) {
        let Some((action, others)) = self.conditions.actions.split_first() else { return };
        let span = Span {
            at_ns: self.share(self.phase_ns, 25..=35),
            lasts_ns: self.phase_ns / 2 / MS * MS,
        };
        let disturbance = Some(action.disturbance(turn)).filter(|one| self.can_inject(*one));
        let disturbance = disturbance.unwrap_or(Disturbance::FailureSoonAfter);
        let mut present = self.conditions.nodes.to_vec();
        self.stream.shuffle(&mut present);
        if disturbance == Disturbance::MemberAway {
            self.keep_away(present.remove(0), span);
        }
        let begins = match action {
            Action::Command(own) => self.commands(own, span, disturbance, &present),
            Action::Sequence(steps) => self.sequence(steps, span),
            Action::Operation(own) => {
                self.add_own(own, Span { at_ns: 0, lasts_ns: span.at_ns }, Target::All);
                vec![(span.at_ns, Target::All)]
            }
        };
        self.disturb((disturbance, turn), span, &begins);
        for other in others {
            if let Action::Command(own) = other
                && turn > 0
                && self.stream.chance(probability::FURTHER_COMMAND)
            {
                let at_ns = self.share(self.phase_ns, 15..=60);
                self.add_own(
                    own,
                    Span { at_ns, lasts_ns: span.lasts_ns / 4 },
                    own.widest(&present),
                );
            }
        }
    }

    fn can_inject(&self, disturbance: Disturbance) -> bool {
        match disturbance {
            Disturbance::FailuresAtNewPlaces | Disturbance::RepeatedCrashes => {
                self.has(FAILPOINT) && self.has(CRASH)
            }
            Disturbance::StallsAtNewPlaces => self.has(FAILPOINT),
            Disturbance::MemberAway => self.conditions.nodes.len() > 1,
            Disturbance::Nothing | Disturbance::FailureSoonAfter => true,
        }
    }

    /// Repeats a command, and returns when and where.
    fn commands(
        &mut self,
        own: &OwnFault,
        span: Span,
        disturbance: Disturbance,
        present: &[SmolStr],
    ) -> Vec<(u64, Target)> {
        let each = || present.iter().cloned().map(Target::Node);
        let targets = match disturbance {
            Disturbance::MemberAway => vec![own.widest(present); 4],
            Disturbance::FailuresAtNewPlaces | Disturbance::RepeatedCrashes => {
                vec![Target::Node(present[0].clone()); HITS_MAX as usize]
            }
            _ => each().cycle().take(present.len().max(3)).collect(),
        };
        let every_ns = span.lasts_ns / targets.len() as u64 / MS * MS;
        let begins =
            Vec::from_iter((0..).map(|number| span.at_ns + number * every_ns).zip(targets));
        // The last one meets what the failures have left behind.
        let last = (span.at_ns + span.lasts_ns + self.phase_ns / 10 / MS * MS, begins[0].1.clone());
        for (at_ns, target) in begins.iter().cloned().chain([last]) {
            let lasts_ns = self.share(every_ns, 20..=80).max(MS);
            self.add_own(own, Span { at_ns, lasts_ns }, target);
        }
        begins
    }

    /// Steps follow each other at once or after seconds. Returns when and where they are due.
    fn sequence(&mut self, steps: &[(OwnFault, Target)], span: Span) -> Vec<(u64, Target)> {
        let every_ns = self.share(span.lasts_ns / steps.len().max(1) as u64, 1..=100).max(MS);
        let begin = |(number, (own, target)): (u64, &(OwnFault, Target))| {
            let at_ns = span.at_ns + number * every_ns;
            self.add_own(own, Span { at_ns, lasts_ns: self.phase_ns }, target.clone());
            (at_ns, target.clone())
        };
        (0..).zip(steps).map(begin).collect()
    }

    fn disturb(
        &mut self,
        (disturbance, turn): (Disturbance, u64),
        span: Span,
        begins: &[(u64, Target)],
    ) {
        let Some((at_ns, subject)) = self.stream.pick(begins).cloned() else { return };
        // A failpoint must be armed before the action begins.
        let span = Span { at_ns: span.at_ns - MS, ..span };
        match disturbance {
            Disturbance::Nothing | Disturbance::MemberAway => {}
            Disturbance::FailuresAtNewPlaces => self.fail_at_new_places(span, subject, turn < 2),
            Disturbance::RepeatedCrashes => {
                let mut begins = begins.to_vec();
                begins.dedup_by_key(|(_, member)| member.clone());
                for (at_ns, member) in begins.into_iter().take(CRASHING_MAX) {
                    let lasts_ns = (span.at_ns + span.lasts_ns).saturating_sub(at_ns).max(MS);
                    self.crash_repeatedly(Span { at_ns: at_ns - MS, lasts_ns }, &member);
                }
            }
            Disturbance::FailureSoonAfter => self.fail_soon_after(at_ns, subject),
            Disturbance::StallsAtNewPlaces => {
                let stall = (STALL, self.duration(20 * MS, SECOND));
                self.at_new_places(span, HITS_MAX, stall, Target::All);
            }
        }
    }

    /// An early restart makes the places of a start known. Then each failure lets the action get one place further, or a
    /// single one leaves its damage to the rest of the run.
    fn fail_at_new_places(&mut self, span: Span, subject: Target, is_first: bool) {
        let early = Span { at_ns: span.at_ns / 8 / MS * MS, lasts_ns: SHORTEST_NS };
        self.fail(early, Failure { kind: CRASH, victims: Target::All });
        let kind = self.crash_or_power_failure();
        let (count, nth) = match self.stream.below(3) {
            _ if is_first => (HITS_MAX, 1),
            0 => (HITS_MAX, self.stream.between(1, PASSED_MAX)),
            1 => (self.stream.between(2, HITS_MAX), 1),
            _ => (1, log_uniform(&mut self.stream, 2, PASSED_MAX)),
        };
        let target = if self.stream.chance(probability::ONLY_MEMBER_OF_ACTION) {
            subject
        } else {
            Target::All
        };
        self.at_new_places(span, count, (kind, SHORTEST_NS), target);
        let failpoint = &mut self.faults.last_mut().expect("it begins within the phase").fault;
        failpoint.settings.0.insert("nth".into(), Setting::Integer(nth as i64));
    }

    /// One place can store many states in a row, and the member must be able to start from each. Not all of them are synced.
    fn crash_repeatedly(&mut self, span: Span, member: &Target) {
        let sends = self.conditions.design.failpoints.iter().map(|point| point.name);
        let mut sends = Vec::from_iter(sends.filter(|name| name.starts_with(SENT)));
        // Clients are the last kind of hosts.
        sends.pop();
        for point in self.stream.pick(&sends).into_iter().chain([&SYNCED]) {
            let settings = [
                ("point", Setting::Choice((*point).into())),
                ("action", Setting::Choice(CRASH.into())),
                ("chance", Setting::PerMillion(250_000 >> self.stream.below(2))),
                ("count", Setting::Integer(HITS_MAX as i64)),
                ("down", Setting::Duration(SHORTEST_NS)),
                ("target", Setting::Target(member.clone())),
            ];
            self.add(FAILPOINT, span, settings);
        }
    }

    /// Hits the member of a step, the leader, or several members.
    fn fail_soon_after(&mut self, begin_ns: u64, subject: Target) {
        let at_ns = begin_ns + self.duration(2 * MS, SECOND);
        let span = Span { at_ns, lasts_ns: self.duration(self.phase_ns / 32, self.phase_ns / 3) };
        let (kind, victims) = (self.failure_kind(), self.victims());
        match self.stream.below(3) {
            0 if self.has(kind) => self.fail(span, Failure { kind, victims }),
            1 => self.take_out(subject, span),
            _ => self.take_out(self.with_role(Target::Role, 0), span),
        }
    }

    /// The member misses changes before the action, and most of the action.
    fn keep_away(&mut self, member: SmolStr, action: Span) {
        let at_ns = self.share(action.at_ns, 20..=90);
        let lasts_ns = action.at_ns - at_ns + self.share(action.lasts_ns, 40..=100);
        self.take_out(Target::Node(member), Span { at_ns, lasts_ns });
    }

    fn take_out(&mut self, target: Target, span: Span) {
        let mut kinds = vec![self.crash_or_power_failure(), CRASH, PARTITION, PARTITION, PAUSE];
        kinds.retain(|kind| self.has(kind));
        if let Some(kind) = self.stream.pick(&kinds) {
            self.add(kind, span, [("target", Setting::Target(target))]);
        }
    }

    /// Most are crashes, which leave the unfinished files of an action behind.
    fn crash_or_power_failure(&mut self) -> &'static str {
        if self.stream.chance(probability::CRASH_IN_ACTION) { CRASH } else { self.failure_kind() }
    }

    fn add_own(&mut self, own: &OwnFault, Span { at_ns, lasts_ns }: Span, target: Target) {
        let Some(left_ns) = self.phase_ns.checked_sub(at_ns).filter(|ns| *ns > 0) else { return };
        let Fault { kind, settings } = own.fault.clone();
        self.faults.push(ScheduledFault {
            id: first_id(&kind) + self.faults.len() as u32,
            lasts_ns: own.lasts.then_some(lasts_ns.min(left_ns)),
            fault: Fault { kind, settings: settings.with("target", Setting::Target(target)) },
            ..ordinary(CRASH, When::At(self.conditions.from_ns + at_ns), 0, [])
        });
    }
}

impl Action {
    /// Whether this turn has many restarts in a row, for which a run needs more time.
    pub fn has_many_restarts(&self, turn: u64) -> bool {
        matches!(
            self.disturbance(turn),
            Disturbance::FailuresAtNewPlaces | Disturbance::RepeatedCrashes
        )
    }

    fn disturbance(&self, turn: u64) -> Disturbance {
        match self {
            // Other themes meet the operations of clients with everything else.
            Self::Operation(_) if turn % 3 == 1 => Disturbance::StallsAtNewPlaces,
            Self::Operation(_) => Disturbance::FailuresAtNewPlaces,
            _ => DISTURBANCES[(turn % DISTURBANCES.len() as u64) as usize],
        }
    }
}

impl OwnFault {
    /// All of these members, or one if the fault lasts.
    fn widest(&self, members: &[SmolStr]) -> Target {
        if self.lasts { Target::Node(members[0].clone()) } else { Target::Nodes(members.to_vec()) }
    }
}
