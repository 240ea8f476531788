//! A restore: a node crashes, and boots with the disk of its last backup.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};

use crate::crash::{Crash, Loss};
use crate::profile::{Data, Family, FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Restore.name(),
    code: "X42",
    doc: "\
A node loses its disk, and gets the copy from its last `backup`; without one, an empty disk. The \
data looks sound, but is old: the node has forgotten the writes, the answers to retries and the \
epochs since then. It must fetch them from elsewhere before it serves.

`for` is the downtime. Healing boots the node. The metric `failover-time` measures the time until \
writes succeed again, and `lost-writes` the data that did not return.",
    parameters: &[ParameterInfo::required(
        "target",
        ParameterKind::Target,
        "Nodes that are restored.",
    )],
    effect: "records and messages lost",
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
    Box::new(Crash::of(settings, Some(Loss::SinceBackup)))
}

#[cfg(test)]
mod tests {
    use crate::testbed::{fault, run};

    #[test]
    fn a_restored_disk_lacks_what_was_written_after_the_backup() {
        let at_the_end = |backup_ms: Option<u64>, kind| {
            let backup = backup_ms.map(|ms| fault("backup").id(2).at(ms).on("n2"));
            let faults = [fault(kind).at(400).lasts(100).on("n2")].into_iter().chain(backup);
            run(&faults.collect::<Vec<_>>()).engine_disk_durable(1)
        };
        assert_eq!(at_the_end(None, "restore"), at_the_end(None, "disk-loss"));
        let records = [None, Some(100), Some(300)].map(|ms| at_the_end(ms, "restore"));
        assert!(records[0] < records[1] && records[1] < records[2], "{records:?}");
        assert!(records[2] < at_the_end(Some(300), "crash"));
    }
}
