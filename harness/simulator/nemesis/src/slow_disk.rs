//! A slow disk: syncs take longer.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::world::DiskTrouble;

use crate::disks::{OnDisks, SHARE, TARGET};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::SlowDisk.name(),
    code: "X13",
    doc: "\
A disk is slow: each sync gets its own additional `delay`. A `share` below 100% slows down only \
some syncs, like a device that occasionally runs a garbage collection. Syncs complete in order, so \
a slow one also delays those behind it.

A node that responds only after its sync becomes slow. A node that responds before it still looks \
fast, but a crash during the longer sync reveals writes that it acknowledged too early.

After healing, new syncs have the usual speed. Those in flight stay slow.",
    parameters: &[
        TARGET,
        ParameterInfo::delay(
            "delay",
            (50 * MILLISECOND, 200 * MILLISECOND),
            "Additional duration of each sync.",
        ),
        SHARE,
    ],
    effect: "syncs slowed",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { finding: FindingName::Family, only_delays: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let delay = settings.delay("delay").expect("`delay` has a default");
    let effect = NodeEffect::SlowDisk { delay: delay.clone() };
    Box::new(OnDisks::new(settings, DiskTrouble::Slow(delay), effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_history::setting::Delay;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn syncs_take_longer_until_it_is_healed() {
        let slow = fault("slow-disk").at(200).lasts(200).on("n2");
        let result = run(&[slow.with("delay", Setting::Delay(Delay::constant(30 * MS)))]);
        let took = |node, from, to| result.syncs_between(node, from, to, |sync| sync.took_ns / MS);
        assert!(took(1, 0, 200).iter().all(|ms| *ms < 2));
        assert!(took(1, 240, 400).iter().all(|ms| *ms >= 31));
        assert!(took(1, 450, 900).iter().all(|ms| *ms < 2));
        assert!(took(0, 0, 900).iter().all(|ms| *ms < 2));
        let slow = result.syncs.iter().filter(|sync| sync.took_ns >= 31 * MS);
        assert_eq!(result.faults[0].effect, slow.count() as u64);
        assert_eq!(result.words(0), "syncs 30ms slower at n2");
    }
}
