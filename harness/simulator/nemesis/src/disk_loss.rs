//! Disk loss: a node crashes and boots with an empty disk.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};

use crate::crash::{Crash, Loss};
use crate::profile::{Data, Family, FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::DiskLoss.name(),
    code: "X08",
    doc: "\
A node crashes, and its disk is replaced while it is down. It boots with its old name and an empty \
disk. This happens when a pod with an ephemeral volume is moved, or when an operator wipes a data \
directory so that the node \"resynchronises\".

It is worse than a crash, because the node has made promises that it no longer knows of: a vote, \
an acknowledged record, the highest token. A replicated design survives this only if the node \
returns under a new identity, or recovers its former state before it makes new promises. Most \
designs do neither. A scenario that loses a disk must then say `beyond_model = true`.

`for` is the downtime. Healing boots the node; the data stays lost. The member of a running \
system starts with its `command`, and with only the `files` of its system file.",
    parameters: &[ParameterInfo::required(
        "target",
        ParameterKind::Target,
        "Nodes that lose their disk.",
    )],
    effect: "records, cells and messages lost",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    stops: Some((Hit::Crash, StopTime::AtInjection)),
    data: Data::Damaged,
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Crash::of(settings, Some(Loss::Disk)))
}

#[cfg(test)]
mod tests {
    use crate::testbed::{Outcome, fault, run};

    /// Number of durable records of n2 at the end, if this fault occurs at 400 ms.
    fn after(kind: &str) -> (usize, Outcome) {
        let result = run(&[fault(kind).at(400).lasts(100).on("n2")]);
        (result.engine_disk_durable(1), result)
    }

    #[test]
    fn a_lost_disk_loses_old_records_and_keeps_new_ones() {
        let (crashed, _) = after("crash");
        let (lost, result) = after("disk-loss");
        let before = result.syncs_between(1, 0, 390, |sync| sync.ok).len();
        assert!(before > 10 && lost + before <= crashed, "{lost} {before} {crashed}");
        assert!(lost >= result.syncs_between(1, 510, 900, |sync| sync.ok).len());
        assert_eq!(result.times_of("crashed"), [400]);
        assert_eq!(result.times_of("booted").last(), Some(&500));
        assert!(result.faults[0].effect >= before as u64);
        assert_eq!(result.words(0), "n2");
    }
}
