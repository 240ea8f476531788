//! A full disk: writes that do not fit are lost.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::world::DiskTrouble;

use crate::disks::{OnDisks, TARGET};
use crate::profile::{Data, Family, FaultProfile};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::DiskFull.name(),
    code: "X13",
    doc: "\
A disk is full or nearly full: it accepts only `spare` more bytes than it holds when the fault \
begins. Data that does not fit is not written, and the next sync fails with the error that the \
disk is full.

The node can still read, and can serve requests that need no write. If it applies a change in \
memory before it learns that the write failed, it serves data that will not survive a restart.

Healing removes the limit. Data that did not fit stays lost.",
    parameters: &[
        TARGET,
        ParameterInfo::integer("spare", (0, 1 << 40), 0, "Number of bytes that still fit.")
            .drawn_from(0, 65_536),
    ],
    effect: "syncs failed",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { family: Family::Restart, data: Data::WritesLost, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let spare = settings.integer("spare").expect("`spare` has a default");
    let spare_bytes = usize::try_from(spare).unwrap_or(usize::MAX);
    let effect = NodeEffect::DiskFull { spare_bytes };
    Box::new(OnDisks::new(settings, DiskTrouble::Full { spare_bytes }, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn nothing_fits_until_it_is_healed() {
        let full = fault("disk-full").at(200).lasts(300).on("n2");
        let result = run(&[full.with("spare", Setting::Integer(20))]);
        let ok = |from, to| result.syncs_between(1, from, to, |sync| sync.ok);
        assert!(ok(0, 200).iter().all(|ok| *ok));
        // A record of the test's nodes takes from five to seven bytes.
        assert!((2..=4).contains(&ok(200, 500).iter().filter(|ok| **ok).count()));
        assert!(ok(505, 900).iter().all(|ok| *ok) && ok(505, 900).len() > 20);
        // A sync that fails right before the heal also fails the syncs in flight.
        let failed = result.syncs.iter().filter(|sync| !sync.ok).count() as u64;
        assert!((failed - 5..=failed).contains(&result.faults[0].effect));
        assert_eq!(result.words(0), "20 bytes fit at n2");
    }
}
