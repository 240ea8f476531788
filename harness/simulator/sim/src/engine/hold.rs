//! The faults that keep a node down or paused. The node returns when the last of them ends.

use super::NodeId;
use super::state::{State, Timed};
use crate::network::FaultHandle;
use crate::queue::Due;

pub(super) struct Hold {
    pub fault: FaultHandle,
    /// When the hold of a failpoint trap ends. Such a trap counts only how often it triggers.
    pub until_ns: Option<u64>,
    /// For a pause: whether the node's clocks stop.
    pub clock_stops: bool,
    /// When it began.
    pub since_ns: u64,
}

impl Hold {
    /// The fault for which effects of the hold are counted, if they are.
    pub(crate) fn counts_for(&self) -> Option<FaultHandle> {
        self.until_ns.is_none().then_some(self.fault)
    }
}

impl State {
    pub fn hold(&self, fault: FaultHandle, until_ns: Option<u64>, clock_stops: bool) -> Hold {
        Hold { fault, until_ns, clock_stops, since_ns: self.now }
    }

    /// Adds a hold to a node that is down or paused, unless the same fault holds it already.
    pub fn join(&mut self, id: NodeId, hold: Hold) {
        let member = &mut self.members[id.index()];
        let holds = match &mut member.pause {
            Some(pause) => &mut pause.holds,
            None if !member.is_up => &mut member.down,
            None => return,
        };
        if holds.iter().all(|other| other.fault != hold.fault) {
            if hold.clock_stops {
                member.clock.stop(self.now);
            }
            holds.push(hold);
        }
    }

    /// Ends the fault's hold on a node. If no other hold remains, the node returns at the same
    /// instant, but in a separate event: a panic of the design must not unwind through the
    /// controller that ends the fault.
    pub(crate) fn let_go(&mut self, id: NodeId, fault: FaultHandle) {
        if self.drop_holds(id, |hold| hold.fault == fault) {
            self.plan_return(id, self.now);
        }
    }

    /// Schedules a check at the given time whether the node can return.
    pub(crate) fn plan_return(&mut self, id: NodeId, at_ns: u64) {
        let due = Due::new(at_ns, 0, self.next_sequence());
        let life = self.members[id.index()].life;
        self.timed.push(due, Timed::Return(id, life));
    }

    /// Removes the holds that have ended, and returns whether there were any.
    pub(crate) fn drop_holds(&mut self, id: NodeId, over: impl Fn(&Hold) -> bool) -> bool {
        let member = &mut self.members[id.index()];
        let before = member.down.len();
        member.down.retain(|hold| !over(hold));
        let Some(pause) = &mut member.pause else {
            return member.down.len() < before;
        };
        let (gone, kept) =
            std::mem::take(&mut pause.holds).into_iter().partition::<Vec<_>, _>(over);
        let stops = |holds: &[Hold]| holds.iter().any(|hold| hold.clock_stops);
        let clock_goes_on = stops(&gone) && !stops(&kept);
        pause.holds = kept;
        self.count_pauses(&gone);
        if clock_goes_on {
            self.members[id.index()].clock.go_on(self.now);
            self.remap_timers(id);
        }
        !gone.is_empty()
    }

    /// Counts, for each fault that paused the node, the milliseconds of the pause.
    pub fn count_pauses(&mut self, holds: &[Hold]) {
        for hold in holds {
            let paused_ms = (self.now - hold.since_ns).div_ceil(1_000_000);
            if let Some(fault) = hold.counts_for() {
                self.record.touch_span(fault, paused_ms, (hold.since_ns, self.now));
            }
        }
    }
}
