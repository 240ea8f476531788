//! A clock step: the wall clock of a node jumps.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::world::ClockUse;

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Family, FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

/// The parameter with which a fault follows the timers of programs.
pub(crate) const TO_TIMER: &str = "to_timer";

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::ClockStep.name(),
    code: "X10",
    doc: "\
The node's wall clock jumps by `offset`, forwards or backwards, as when an operator sets it or a \
time server is wrong. Monotonic clock and timers are not affected, so a design that measures \
durations on the monotonic clock does not notice.

It breaks designs that compare wall clocks: timestamps of different nodes that decide which write \
is the last, a lease whose end is stored as a date, a token that expires.

With `strobe` the clock alternates: it is wrong for the given duration, then correct for the same \
duration, and so on.

Healing steps the clock back, which is a jump in the other direction.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes whose clock jumps."),
        ParameterInfo::required("offset", ParameterKind::Offset, "Size and direction of the jump."),
        ParameterInfo::optional(
            "strobe",
            ParameterKind::Duration,
            "Interval at which the clock jumps there and back; if absent, it jumps once.",
        ),
        ParameterInfo::optional(
            TO_TIMER,
            ParameterKind::Flag,
            "For programs in virtual time: shortens the jump, to a sixteenth at most, so that it just exceeds a timer that one has set.",
        ),
    ],
    effect: "clock reads shifted",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Clock,
    finding: FindingName::Family,
    clock: Some(ClockUse::Wall),
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(ClockStep {
        target: settings.target("target").expect("`target` is required"),
        offset_ns: settings.offset("offset").expect("`offset` is required"),
        strobe_ns: settings.duration("strobe"),
        meets_timer: settings.flag(TO_TIMER) == Some(true),
        nodes: Vec::new(),
        is_off: false,
    })
}

struct ClockStep {
    target: Target,
    offset_ns: i64,
    strobe_ns: Option<u64>,
    meets_timer: bool,
    nodes: Vec<NodeId>,
    /// Whether the clocks are currently wrong.
    is_off: bool,
}

impl ClockStep {
    /// Steps the clocks by the offset, or back.
    fn step(&mut self, context: &mut FaultContext<'_>) {
        for node in &self.nodes {
            if self.is_off {
                context.world.step_clock(*node, -self.offset_ns);
                context.world.forget_clock(context.handle, *node);
            } else {
                context.world.step_clock(*node, self.offset_ns);
                context.world.watch_clock(context.handle, *node, ClockUse::Wall);
            }
        }
        self.is_off = !self.is_off;
    }
}

impl FaultBehaviour for ClockStep {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve(&self.target)?;
        let size_ns = self.offset_ns.unsigned_abs();
        if self.meets_timer
            && let Some(timer_ns) = context.timer_within(size_ns)
        {
            let size_ns = size_ns.min(timer_ns.next_multiple_of(MILLISECOND));
            self.offset_ns = self.offset_ns.signum() * size_ns.cast_signed();
        }
        self.step(context);
        Ok(context.injected(NodeEffect::ClockStep { offset_ns: self.offset_ns }, &self.nodes))
    }

    fn period_ns(&self) -> Option<u64> {
        self.strobe_ns
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        self.step(context);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        if self.is_off {
            self.step(context);
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{MS, Outcome, fault, run};

    /// Offsets between the wall clock and the monotonic clock of n2, in milliseconds.
    fn offsets(result: &Outcome, from_ms: u64, to_ms: u64) -> Vec<i64> {
        let heard = result.received_by(1, from_ms, to_ms);
        let mut offsets = heard.iter().map(|h| h.wall_offset_ns() / MS as i64).collect::<Vec<_>>();
        offsets.dedup();
        offsets
    }

    #[test]
    fn the_wall_clock_jumps_and_jumps_back_at_the_heal() {
        let step = fault("clock-step").at(200).lasts(300).on("n2");
        let result = run(&[step.with("offset", Setting::Offset(-2_000 * MS as i64))]);
        assert_eq!(offsets(&result, 0, 200), [0]);
        assert_eq!(offsets(&result, 201, 500), [-2_000]);
        assert_eq!(offsets(&result, 501, 900), [0]);
        let reads = result.received_by(1, 200, 500).len() as u64;
        assert_eq!(result.faults[0].effect, reads);
        assert_eq!(result.faults[0].unit, "clock reads shifted");
        assert_eq!(result.words(0), "-2s at n2");
    }

    #[test]
    fn a_strobing_clock_alternates_and_is_correct_in_the_end() {
        let step = fault("clock-step").at(200).lasts(250).on("n2");
        let step = step.with("offset", Setting::Offset(50 * MS as i64));
        let result = run(&[step.with("strobe", Setting::Duration(100 * MS))]);
        assert_eq!(offsets(&result, 0, 900), [0, 50, 0, 50, 0]);
        assert_eq!(offsets(&result, 301, 400), [0]);
        assert_eq!(offsets(&result, 401, 450), [50]);
        assert_eq!(offsets(&result, 451, 900), [0]);
        let off = result.received_by(1, 200, 300).len() + result.received_by(1, 400, 450).len();
        assert_eq!(result.faults[0].effect, off as u64);
    }
}
