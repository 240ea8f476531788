//! Lost invalidation: a cache is not informed that an entry is outdated.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::Control;
use wrack_sim::network::{LinkAction, Messages};

use crate::links::{DIRECTION, OnLinks, TARGET, TOWARDS};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const KIND: &str = "invalidation";

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::LostInvalidation.name(),
    code: "X16",
    doc: "\
Messages that tell a cache about a change are lost, each with the probability `share`. If the \
fault has a `delay`, they arrive late instead. The cache continues to serve the old value, and \
neither side notices: the writer's commit has succeeded, and the reader gets a response.

The fault needs a design that invalidates by messages: one with messages of the kind \
`invalidation`. By default it affects all links; `target`, `towards` and `direction` select some.

After healing, all further invalidations arrive. Lost ones stay lost.",
    parameters: &[
        ParameterInfo::share("share", 10_000, "Share of invalidations that are affected."),
        ParameterInfo::optional(
            "delay",
            ParameterKind::Delay,
            "Additional delay of such an invalidation; if absent, it is lost.",
        ),
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "invalidations lost or late",
    lasts: Lasting::For,
    needs: Needs::Messages(KIND),
};

const PROFILE: FaultProfile = FaultProfile { loses_messages: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let per_million = settings.per_million("share").expect("`share` has a default");
    let delay = settings.delay("delay");
    let effect = LinkEffect::LostInvalidation { share: per_million, delay: delay.clone() };
    let action = match delay {
        Some(delay) => LinkAction::Delay { delay, per_million },
        None => LinkAction::Lose { per_million },
    };
    // An architecture's deletes are calls, whose callers would notice a lost message.
    let control = Control { name: INFO.name, settings: settings.clone(), is_over: false };
    let fault = OnLinks::new(settings, action, effect).only(Messages::Kind(KIND.into()));
    Box::new(fault.in_architectures(control))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_history::setting::Delay;
    use wrack_sim::MessageClass;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn only_invalidations_are_lost_or_late() {
        let all = fault("lost-invalidation").at(0).with("share", Setting::PerMillion(1_000_000));
        let lost = run(std::slice::from_ref(&all));
        let invalidation = MessageClass::Peer("invalidation");
        let classes = lost.received_between(0, 1_000, |heard| heard.class);
        assert!(!classes.contains(&invalidation) && classes.contains(&MessageClass::Request));
        assert!(lost.faults[0].effect > 0);
        let late = run(&[all.with("delay", Setting::Delay(Delay::constant(40 * MS)))]);
        let late_ones = late.heard.iter().filter(|heard| heard.took_ns() >= 40 * MS);
        assert!(late_ones.clone().all(|heard| heard.class == invalidation));
        assert!(late_ones.count() > 0);
        assert_eq!(late.faults[0].unit, "invalidations lost or late");
        assert_eq!(late.words(0), "100% of invalidations 40ms late on every link");
    }
}
