//! Clock steps and idle periods. A run that climbs through all orders of magnitude has its first anomaly at the smallest size.

use wrack_history::duration::{MILLISECOND as MS, SECOND};
use wrack_history::fault::failpoints::KNOWN_PLACE;
use wrack_history::{Setting, Target, When};

use super::{Script, Span};
use crate::clock_step::TO_TIMER;
use crate::failpoint::STALL;
use crate::swarm::probability;
use crate::swarm::theme::{CLOCK_STEP, FAILPOINT, IDLE_PERIOD};

const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
/// An episode draws its size between two neighbours of these.
const SIZES_NS: [u64; 6] = [20 * MS, 2 * SECOND, 20 * SECOND, 4 * MINUTE, HOUR, 48 * HOUR];
const EPISODES: u64 = SIZES_NS.len() as u64 - 1;
/// The longest time of the run that an idle period takes.
const IDLE_NS_MAX: u64 = 500 * MS;
/// A thread can stall from this long before a clock step, and then stalls for twice as long.
const STALL_LEAD_NS: u64 = 100 * MS;

impl Script<'_> {
    pub(super) fn clock_steps(&mut self) {
        let length_ns = self.phase_ns / (EPISODES + 1) / MS * MS;
        let mut sum_ns = 0;
        for episode in 0..EPISODES {
            let size_ns = self.size(episode);
            sum_ns += size_ns;
            let at_ns = episode * length_ns + self.share(length_ns, 30..=50);
            self.clock_step(Span { at_ns, lasts_ns: length_ns / 2 }, size_ns);
        }
        self.let_pass(sum_ns, self.phase_ns - length_ns / 2);
    }

    /// The step and its heal go in opposite directions, and each has seconds to show its effect.
    pub(super) fn lasting_clock_step(&mut self) {
        let span = Span { at_ns: self.phase_ns / 16, lasts_ns: self.phase_ns / 2 };
        let episode = self.stream.between(2, EPISODES - 1);
        let size_ns = self.size(episode);
        self.clock_step(span, size_ns);
        self.let_pass(size_ns, self.phase_ns - self.phase_ns / 32);
    }

    /// Holds a thread at one of its call sites while the clock jumps, so that it continues with a time from before the jump.
    pub(super) fn stall_across_clock_steps(&mut self) {
        let steps = self.faults.iter().filter(|one| one.fault.kind == CLOCK_STEP);
        let times =
            steps.filter_map(|one| if let When::At(ns) = one.when { Some(ns) } else { None });
        for step_ns in Vec::from_iter(times.filter(|_| self.has(FAILPOINT))) {
            let at_ns = (step_ns - self.conditions.from_ns).saturating_sub(STALL_LEAD_NS);
            let point = format!("{KNOWN_PLACE}{}", self.stream.below(1_000));
            let settings = [
                ("point", Setting::Choice(point.into())),
                ("action", Setting::Choice(STALL.into())),
                ("down", Setting::Duration(2 * STALL_LEAD_NS)),
            ];
            self.add(FAILPOINT, Span { at_ns, lasts_ns: STALL_LEAD_NS }, settings);
        }
    }

    fn clock_step(&mut self, span: Span, size_ns: u64) {
        let sign = if self.stream.chance(probability::POSITIVE_OFFSET) { 1 } else { -1 };
        let target = match self.stream.below(3) {
            0 => Target::All,
            1 => Target::Count(1),
            _ => self.with_role(Target::Role, 0),
        };
        let settings = [
            ("target", Setting::Target(target)),
            ("offset", Setting::Offset(sign * size_ns.cast_signed())),
            self.follows_timer(),
        ];
        self.add(CLOCK_STEP, span, settings);
    }

    /// A clock that goes back leaves dates in the future, such as the end of a lease. An idle period lets them pass.
    fn let_pass(&mut self, length_ns: u64, at_ns: u64) {
        let span = Span { at_ns, lasts_ns: IDLE_NS_MAX };
        if self.has(IDLE_PERIOD) {
            self.add(IDLE_PERIOD, span, [("length", Setting::Duration(rounded_up(length_ns)))]);
        }
    }

    pub(super) fn idle_periods(&mut self) {
        let length_ns = self.phase_ns / EPISODES / MS * MS;
        for episode in 0..EPISODES {
            let at_ns = episode * length_ns + self.share(length_ns, 30..=50);
            self.idle_period(Span { at_ns, lasts_ns: length_ns / 2 }, episode);
        }
    }

    /// An idle period within a span, with the size of this episode.
    pub(super) fn idle_period(&mut self, span: Span, episode: u64) {
        let length_ns = self.size(episode);
        let span = Span { lasts_ns: span.lasts_ns.min(length_ns / 2).min(IDLE_NS_MAX), ..span };
        let settings = [("length", Setting::Duration(length_ns)), self.follows_timer()];
        self.add(IDLE_PERIOD, span, settings);
    }

    fn size(&mut self, episode: u64) -> u64 {
        rounded_up(self.duration(SIZES_NS[episode as usize], SIZES_NS[episode as usize + 1]))
    }

    fn follows_timer(&mut self) -> (&'static str, Setting) {
        (TO_TIMER, Setting::Flag(self.stream.chance(probability::TO_TIMER)))
    }
}

/// A time that is easy to read.
fn rounded_up(ns: u64) -> u64 {
    ns.next_multiple_of([HOUR, MINUTE, SECOND].into_iter().find(|unit| ns > 2 * unit).unwrap_or(MS))
}
