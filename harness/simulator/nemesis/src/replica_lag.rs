//! Replica lag: replicas receive changes late.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::{LinkAction, Messages, REPLICATION};

use crate::links::{DIRECTION, OnLinks, TARGET, TOWARDS};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::ReplicaLag.name(),
    code: "X18",
    doc: "\
Replicas fall behind their primary: each message that carries changes to a replica is delayed by \
`delay`. Causes are a loaded primary, a replica that computes a report, or a distant region. Links \
stay first in, first out, so a replica is outdated but consistent. Reads and writes are as fast as \
usual, so latency does not reveal the problem.

The fault needs a design that replicates by messages: one with messages of the kind `replication`. \
By default it affects all links; `target`, `towards` and `direction` select some.

A change waits at its sender, so it is lost if the sender crashes before the delay is over. After \
healing, new changes have the usual latency. Changes in flight stay late.",
    parameters: &[
        ParameterInfo::delay(
            "delay",
            (20 * MILLISECOND, 200 * MILLISECOND),
            "Additional delay of each change.",
        ),
        ParameterInfo::share("share", 1_000_000, "Share of changes that are delayed."),
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "changes delayed",
    lasts: Lasting::For,
    needs: Needs::Messages(REPLICATION),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let delay = settings.delay("delay").expect("`delay` has a default");
    let per_million = settings.per_million("share").expect("`share` has a default");
    let effect = LinkEffect::ReplicaLag { share: per_million, delay: delay.clone() };
    let action = LinkAction::Delay { delay, per_million };
    Box::new(OnLinks::new(settings, action, effect).only(Messages::Kind(REPLICATION.into())))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_history::setting::Delay;
    use wrack_sim::MessageClass;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn only_replication_is_delayed() {
        let delay = Setting::Delay(Delay::constant(40 * MS));
        let result = run(&[fault("replica-lag").at(0).with("delay", delay)]);
        let late = result.heard.iter().filter(|heard| heard.took_ns() >= 40 * MS);
        assert!(late.clone().all(|heard| heard.class == MessageClass::Peer("replication")));
        assert_eq!(result.faults[0].effect, late.count() as u64);
        assert_eq!(result.faults[0].unit, "changes delayed");
    }
}
