//! Counts the effects of full disks: the milliseconds in which one had no free page, or refused a write.

use wrack_history::duration::MILLISECOND;
use wrack_isolated_hosts::Disk;

use crate::testbed::Testbed;

/// How far the effects of a fault on one disk are counted.
pub(crate) struct Counted {
    pub until_ns: u64,
    /// The writes that the fault has failed or shortened. Only virtual time shows them.
    pub refusals: u64,
}

impl Testbed {
    pub fn count_full_disks(&mut self, was_busy: bool) {
        for ((fault, member), counted) in &mut self.full {
            let is_full = self.members.disk(*member).is_some_and(Disk::is_full);
            let refusals = self.net.touched(*fault);
            let has_refused = std::mem::replace(&mut counted.refusals, refusals) < refusals;
            self.shared.record(|recorder, now| {
                let passed_ms = (now - counted.until_ns) / MILLISECOND;
                let full_ms = if is_full { passed_ms } else { 0 };
                // What a write has left out stays missing, so it counts even if no operation is open now.
                if has_refused {
                    recorder.touch_span(*fault, full_ms.max(1), (counted.until_ns, now));
                } else if was_busy || recorder.effect(*fault).count > 0 {
                    recorder.touch(*fault, full_ms, now);
                } else if is_full {
                    // This time counts as soon as an operation overlaps the fault.
                    return;
                }
                counted.until_ns += passed_ms * MILLISECOND;
            });
        }
    }
}
