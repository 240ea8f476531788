//! An idle period: clients send nothing, and hours pass for the programs in a moment of the run.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::Control;

use crate::clock_step::TO_TIMER;
use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::IdlePeriod.name();

/// The time in which programs handle the timers of one skip.
const TURN_NS: u64 = 20 * MILLISECOND;
/// Each skip is twice the one before. The first ones are too short to disturb open requests.
const FIRST_SKIP_NS: u64 = 10 * MILLISECOND;
/// The longest time by which requests precede the timer that they are to meet.
const LEAD_NS_MAX: u64 = 4 * MILLISECOND;

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X51",
    doc: "\
Clients begin no operation, as in a night or a weekend. Meanwhile `length` passes for all programs: \
their clocks skip ahead every 20 ms, each time twice as far, and by the rest at the heal. So `for = \
\"500ms\"` is enough for days. Idle connections, sessions, leases and cached entries expire, and \
periodic jobs come due. A short periodic timer is late after each skip, as if all machines had been \
suspended together.

The times of the history, the timers of TCP and the writeback of disks do not skip. Operations that \
were due meanwhile begin at the heal; at an open pace, their latency includes that wait. The fault \
needs a running system in virtual time.",
    parameters: &[
        ParameterInfo::required("length", ParameterKind::Duration, "The time that passes for the programs."),
        ParameterInfo::optional(
            TO_TIMER,
            ParameterKind::Flag,
            "Shortens `length`, to a sixteenth at most, so that the next requests meet a timer that a program has set.",
        ),
    ],
    effect: "ms skipped",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

const PROFILE: FaultProfile = FaultProfile { changes_load: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(IdlePeriod {
        length_ns: settings.duration("length").expect("`length` is required"),
        meets_timer: settings.flag(TO_TIMER) == Some(true),
        began_ns: 0,
        skipped_ns: 0,
    })
}

struct IdlePeriod {
    length_ns: u64,
    meets_timer: bool,
    began_ns: u64,
    skipped_ns: u64,
}

impl IdlePeriod {
    fn left_ns(&self, context: &FaultContext<'_>) -> u64 {
        self.length_ns.saturating_sub(context.world.now_ns() - self.began_ns + self.skipped_ns)
    }
}

impl FaultBehaviour for IdlePeriod {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.began_ns = context.world.now_ns();
        if self.meets_timer
            && let Some(timer_ns) = context.timer_within(self.length_ns)
        {
            let length_ns = timer_ns.saturating_sub(context.stream.below(LEAD_NS_MAX));
            self.length_ns = length_ns.next_multiple_of(MILLISECOND);
        }
        for client in context.clients() {
            let control = Control { name: CONTROL, settings: Settings::default(), is_over: false };
            context.world.control(context.handle, client, control);
        }
        Ok(context
            .injected(NodeEffect::IdlePeriod { length_ns: self.length_ns }, &context.servers()))
    }

    fn period_ns(&self) -> Option<u64> {
        Some(TURN_NS)
    }

    /// Leaves the second half for the time that the fault itself lasts, and for the heal.
    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let room_ns = self.left_ns(context).saturating_sub(self.length_ns / 2);
        let ns = room_ns.min(self.skipped_ns + FIRST_SKIP_NS);
        self.skipped_ns += ns;
        context.world.skip_time(context.handle, ns);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        context.world.skip_time(context.handle, self.left_ns(context));
        for client in context.clients() {
            context.world.end_control(context.handle, client);
        }
    }
}
