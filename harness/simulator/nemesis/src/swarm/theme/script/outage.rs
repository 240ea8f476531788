//! The outage of a service: timeouts expire, pools and queues fill, and retries reach their limits.
//!
//! ```text
//! tick       0 2     7                        31      40 42 44
//! target       ▇     ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇
//! others                                      ▏   ▏   ▏        late crashes
//! ```

use wrack_history::duration::MILLISECOND as MS;
use wrack_history::outage_matrix::OutageKind;
use wrack_history::{FaultKind, Setting, SmolStr, Target};

use super::{Script, Span};
use crate::partition::REFUSE;
use crate::swarm::incident::cut_off;
use crate::swarm::theme::CRASH;

/// The length of the fault phase. In the general search, a tick is a second.
const TICKS: u64 = 44;
/// The length of the scenario's own fault phase, which is too short to outlast a timeout of 30 s.
const SCENARIO_TICKS: u64 = 32;

/// The outage that one seed tests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedOutage {
    /// The members that are out of service.
    pub target: Target,
    /// How the outage looks to their callers.
    pub kind: OutageKind,
    /// The fault that causes it.
    pub fault: FaultKind,
    /// Other members, which crash one after the other near its end.
    pub late_crashes: Vec<SmolStr>,
}

impl PlannedOutage {
    /// The fault phase that an outage needs, given the fault phase of the scenario.
    pub fn phase_ns(scenario_ns: u64) -> u64 {
        scenario_ns / SCENARIO_TICKS * TICKS
    }
}

impl Script<'_> {
    /// The long outage comes last, so that no later fault can free a caller that it has left stuck.
    pub(super) fn outage(&mut self) {
        let Some(outage) = self.conditions.outage else { return };
        let tick_ns = self.phase_ns / TICKS / MS * MS;
        let mut settings = vec![("target", Setting::Target(outage.target.clone()))];
        // A leader that is cut off can only serve stale data if some clients still reach it.
        if outage.fault == FaultKind::Partition && matches!(outage.target, Target::Role(_)) {
            settings = cut_off(outage.target.clone(), self.conditions, &mut self.stream);
        }
        if outage.fault == FaultKind::Partition && outage.kind == OutageKind::Refusing {
            settings.push(("mode", Setting::Choice(REFUSE.into())));
        }
        if outage.late_crashes.is_empty() {
            let at_ns = self.share(tick_ns, 100..=200);
            let lasts_ns = self.share(tick_ns, 50..=200);
            self.add(outage.fault.name(), Span { at_ns, lasts_ns }, settings.clone());
        }
        let at_ns = self.share(tick_ns, 600..=700);
        self.add(outage.fault.name(), Span { at_ns, lasts_ns: 35 * tick_ns }, settings);
        for (number, member) in (0..).zip(&outage.late_crashes) {
            let offset_ns = 9 * tick_ns * number / outage.late_crashes.len() as u64 / MS * MS;
            let span = Span { at_ns: 31 * tick_ns + offset_ns, lasts_ns: self.down_ns() };
            self.add(CRASH, span, [("target", Setting::Target(Target::Node(member.clone())))]);
        }
    }
}
