//! Counts the effects of full disks in real time: the milliseconds in which one had no free page. Only virtual time shows
//! which calls have failed, and the supervisor counts those.

use wrack_history::duration::MILLISECOND;
use wrack_isolated_hosts::Disk;

use crate::testbed::Testbed;

impl Testbed {
    pub(crate) fn count_full_disks(&mut self, was_busy: bool) {
        if self.context.system.is_supervised {
            return;
        }
        for ((fault, member), until_ns) in &mut self.full {
            let is_full = self.members.disk(*member).is_some_and(Disk::is_full);
            self.shared.record(|recorder, now| {
                let passed_ms = (now - *until_ns) / MILLISECOND;
                if was_busy || recorder.effect(*fault).count > 0 {
                    recorder.touch(*fault, if is_full { passed_ms } else { 0 }, now);
                } else if is_full {
                    // This time counts as soon as an operation overlaps the fault.
                    return;
                }
                *until_ns += passed_ms * MILLISECOND;
            });
        }
    }
}
