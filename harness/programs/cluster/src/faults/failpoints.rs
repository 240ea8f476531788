//! Crashes and pauses at failpoints. The supervisor has paused a member there; this does the rest, as a fault would.

use std::collections::BTreeSet;

use wrack_sim::NodeId;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::{FailpointAction, TailChance, World};
use wrack_virtual_time::{Request, Trapped};

use crate::testbed::Testbed;

#[derive(Default)]
pub(crate) struct ArmedFailpoints {
    /// The faults that have set failpoints.
    pub set: BTreeSet<FaultHandle>,
    /// The members that failpoints keep down or paused, each with the time of its return.
    held: Vec<(FaultHandle, NodeId, u64)>,
}

impl ArmedFailpoints {
    /// When the next member returns.
    pub fn next_ns(&self) -> Option<u64> {
        self.held.iter().map(|(_, _, until_ns)| *until_ns).min()
    }
}

impl Testbed {
    /// Handles the members that have reached a trap, and lets those return whose time is over.
    pub(crate) fn handle_failpoint_hits(&mut self) {
        if self.failpoints.set.is_empty() {
            return;
        }
        for Trapped { fault, host, action, is_along } in self.net.trapped() {
            self.shared.activity.note_disturbance();
            self.shared.record(|recorder, now| recorder.touch(fault, (!is_along).into(), now));
            let Some(action) = action else { continue };
            let lasts_ns = match action {
                FailpointAction::Crash { down_ns } => {
                    self.crash(fault, host, TailChance::default());
                    down_ns
                }
                FailpointAction::Pause { pause_ns, clock_stops } => {
                    self.pause(fault, host, clock_stops);
                    // The effect of a trap is that it triggers, and not the length of the pause.
                    self.pauses.remove(&fault);
                    pause_ns
                }
            };
            self.failpoints.held.push((fault, host, self.now_ns() + lasts_ns));
        }
        let now_ns = self.now_ns();
        self.release_trapped(|_, until_ns| until_ns <= now_ns);
    }

    pub(crate) fn clear_failpoints(&mut self, fault: FaultHandle) {
        self.net.intervene(&Request::RemoveTraps(fault));
        self.handle_failpoint_hits();
        self.failpoints.set.remove(&fault);
        self.release_trapped(|by, _| by == fault);
    }

    fn release_trapped(&mut self, is_free: impl Fn(FaultHandle, u64) -> bool) {
        let free: Vec<_> = self
            .failpoints
            .held
            .extract_if(.., |(fault, _, until_ns)| is_free(*fault, *until_ns))
            .collect();
        free.into_iter().for_each(|(fault, host, _)| self.release(fault, host));
    }
}
