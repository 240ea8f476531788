//! A grey link: one link is slow and lossy, while all others work.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::GreyLink.name(),
    code: "X44",
    doc: "\
Messages between `target` and `towards` are delayed by `delay`, and some are lost. Causes are a \
cable with a bad contact, a full buffer in a switch, or a noisy neighbour on a host. The link is \
neither up nor down. Health checks are green, because all other nodes reach both ends. Only the \
two ends disagree with the rest about which nodes are up.

`share` is the share of messages that are lost, `delay` the delay of the others. Each may be 0, \
and they are drawn independently. `messages` and `direction` select some messages. The fault \
combines `latency` and `loss` on the same link.

After healing, further messages arrive as usual.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes at one end of the link."),
        ParameterInfo::required("towards", ParameterKind::Target, "Nodes at the other end."),
        ParameterInfo::delay(
            "delay",
            (50 * MILLISECOND, 500 * MILLISECOND),
            "Additional delay of each message.",
        ),
        ParameterInfo::share("share", 200_000, "Share of messages that are lost."),
        MESSAGES,
        PORT,
        DIRECTION,
    ],
    effect: "messages delayed or dropped",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    loses_messages: true,
    is_transient: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let delay = settings.delay("delay").expect("`delay` has a default");
    let share = settings.per_million("share").expect("`share` has a default");
    let effect = LinkEffect::GreyLink { delay: delay.clone(), lost_share: share };
    let late = LinkAction::Delay { delay, per_million: 1_000_000 };
    let lost = LinkAction::Lose { per_million: share };
    Box::new(OnLinks::new(settings, late, effect).and(lost))
}

#[cfg(test)]
mod tests {
    use wrack_history::setting::Delay;
    use wrack_history::{Setting, Target};

    use crate::testbed::{MS, fault, run};

    #[test]
    fn one_link_is_slow_and_lossy_and_the_others_work() {
        let grey = fault("grey-link").at(200).lasts(400).on("n1");
        let grey = grey.with("towards", Setting::Target(Target::Node("n2".into())));
        let grey = grey.with("delay", Setting::Delay(Delay::constant(40 * MS)));
        let result = run(&[grey.with("share", Setting::PerMillion(500_000))]);
        let is_grey = |from: u16, to: u16| [(0, 1), (1, 0)].contains(&(from, to));
        let late = result.heard.iter().filter(|heard| heard.took_ns() >= 40 * MS);
        assert!(late.clone().count() > 5);
        assert!(late.clone().all(|heard| is_grey(heard.from.0, heard.to.0)));
        let after = result.received_between(700, 900, |heard| heard.took_ns());
        assert!(after.iter().all(|took| *took < 40 * MS));
        let heard = |from, to| {
            result.heard.iter().filter(|heard| (heard.from.0, heard.to.0) == (from, to)).count()
        };
        let lost = |from, to| result.sent(from, to) - heard(from, to);
        assert!(lost(0, 1) > 5 && lost(1, 0) > 5);
        assert!(lost(0, 2) < 3 && lost(2, 1) < 3);
        assert_eq!(
            result.words(0),
            "40ms more for messages, 50% of them lost on links between n1 and n2",
        );
        assert_eq!(result.faults[0].unit, "messages delayed or dropped");
    }
}
