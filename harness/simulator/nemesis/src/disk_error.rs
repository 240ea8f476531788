//! A disk error: syncs fail.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::world::DiskTrouble;

use crate::disks::{OnDisks, SHARE, TARGET};
use crate::profile::{Data, Family, FaultProfile};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::DiskError.name(),
    code: "X13",
    doc: "\
Syncs fail with an input/output error, with the probability `share`. A failed sync discards all \
data that was not durable, and all syncs in flight fail with it. File systems behave like this \
because they mark pages clean that could not be written.

A node must not repeat the sync: the second one succeeds, but does not restore what the first one \
lost. A correct node stops, or writes all the data again (Rebello et al., \"Can Applications \
Recover from fsync Failures?\", 2020).

After healing, further syncs succeed. Lost data stays lost.",
    parameters: &[TARGET, SHARE],
    effect: "syncs failed",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { family: Family::Restart, data: Data::WritesLost, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let effect = NodeEffect::DiskError { share };
    Box::new(OnDisks::new(settings, DiskTrouble::Error, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn its_share_of_syncs_fails_until_it_is_healed() {
        let failing = fault("disk-error").at(200).lasts(600).on("n2");
        let result = run(&[failing.with("share", Setting::PerMillion(500_000))]);
        let ok = |from, to| result.syncs_between(1, from, to, |sync| sync.ok);
        assert!(ok(0, 200).iter().all(|ok| *ok) && ok(803, 1_000).iter().all(|ok| *ok));
        let (all, failed) = (ok(200, 803), ok(200, 803).iter().filter(|ok| !**ok).count());
        assert!((all.len() / 4..all.len() * 4 / 5).contains(&failed), "{failed}");
        // An error also fails the syncs in flight, and is counted once.
        assert!(result.faults[0].effect > 0 && result.faults[0].effect <= failed as u64);
        assert_eq!(result.words(0), "50% of syncs fail at n2");
    }
}
