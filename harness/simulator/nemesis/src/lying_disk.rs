//! A lying disk: syncs succeed without making data durable.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::world::DiskTrouble;

use crate::disks::{OnDisks, SHARE, TARGET};
use crate::profile::{Data, Family, FaultProfile};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::LyingDisk.name(),
    code: "X13",
    doc: "\
A disk confirms a sync, but has made nothing durable. Drives with a volatile write cache do this, \
and containers whose volume was mounted without write barriers.

The node does not notice, and can read what it wrote until it crashes. Then it loses everything \
since the last real sync, although later syncs were confirmed. The fault therefore has no effect \
by itself: combine it with a `crash`.

No design survives this fault on too many nodes; a replicated design may survive it on one. \
`share` is the share of syncs that are affected.

After healing, syncs work again. The next real sync also makes the data durable that earlier ones \
only confirmed.",
    parameters: &[TARGET, SHARE],
    effect: "syncs falsely confirmed",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { family: Family::Restart, data: Data::WritesLost, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(OnDisks::new(settings, DiskTrouble::Lying, NodeEffect::LyingDisk))
}

#[cfg(test)]
mod tests {
    use crate::testbed::{MS, fault, run};

    #[test]
    fn data_of_falsely_confirmed_syncs_is_lost_in_a_crash() {
        let lies = fault("lying-disk").id(0).at(200).lasts(300).on("n2");
        let crash = fault("crash").id(1).at(400).lasts(50).on("n2");
        let result = run(&[lies, crash]);
        let ok = result.syncs_between(1, 210, 400, |sync| sync.ok);
        assert!(ok.len() > 10 && ok.iter().all(|ok| *ok));
        assert!(result.faults[1].effect >= ok.len() as u64);
        assert!(result.faults[0].effect >= ok.len() as u64);
        let honest = result.engine_disk_durable(1);
        assert!(honest >= result.syncs_between(1, 510, 900, |sync| sync.ok).len());
        assert_eq!(result.faults[0].healed_ns, Some(500 * MS));
    }
}
