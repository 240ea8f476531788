//! Latency: messages are delayed.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT, TARGET, TOWARDS};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Latency.name(),
    code: "X02",
    doc: "\
Messages take longer than without faults. Each message on the affected links gets its own \
additional `delay`: constant, uniform, exponential or log-normal. A `share` below 100% produces \
spikes: most messages are on time, and a few are very late.

Links stay first in, first out, so a delayed message also delays those behind it. Use `reorder` \
for messages that overtake each other.

By default all links are slow. `target` selects nodes or clients whose links are slow. With \
`towards`, only the links between the two are. `direction` slows down one way only: a grey failure \
in which a node responds normally to all nodes but one.

After healing, new messages have the usual latency. Messages in flight stay late.",
    parameters: &[
        ParameterInfo::delay(
            "delay",
            (50 * MILLISECOND, 150 * MILLISECOND),
            "Additional delay of each message.",
        ),
        ParameterInfo::share("share", 1_000_000, "Share of messages that are delayed."),
        MESSAGES,
        PORT,
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "messages delayed",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    only_delays: true,
    is_transient: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let delay = settings.delay("delay").expect("`delay` has a default");
    let share = settings.per_million("share").expect("`share` has a default");
    let effect = LinkEffect::Latency { share, delay: delay.clone() };
    let action = LinkAction::Delay { delay, per_million: share };
    Box::new(OnLinks::new(settings, action, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::setting::Delay;
    use wrack_history::{Setting, Target};

    use crate::testbed::{MS, fault, run};

    #[test]
    fn messages_are_late_until_it_is_healed() {
        let delay = Setting::Delay(Delay::constant(40 * MS));
        let result = run(&[fault("latency").at(200).lasts(200).with("delay", delay)]);
        let took = |from, to| result.received_between(from, to, |heard| heard.took_ns() / MS);
        assert!(took(20, 200).iter().all(|ms| *ms < 5));
        assert!(took(250, 400).iter().all(|ms| *ms >= 41));
        assert!(took(450, 700).iter().all(|ms| *ms < 5));
        let late = result.heard.iter().filter(|heard| heard.took_ns() >= 41 * MS);
        assert_eq!(result.faults[0].effect, late.count() as u64);
        assert_eq!(result.faults[0].unit, "messages delayed");
        assert_eq!(result.words(0), "40ms more for 100% of messages on every link");
    }

    #[test]
    fn a_spike_hits_its_share_of_messages_one_way_of_one_link() {
        let target = |name: &str| Setting::Target(Target::Node(name.into()));
        let slow = fault("latency").at(0).with("target", target("n1"));
        let slow = slow.with("towards", target("n2"));
        let slow = slow.with("direction", Setting::Choice("out".into()));
        let result = run(&[slow.with("share", Setting::PerMillion(300_000))]);
        let spiked = result.heard.iter().filter(|heard| heard.took_ns() > 50 * MS);
        let spiked = spiked.map(|heard| (heard.from.0, heard.to.0)).collect::<Vec<_>>();
        assert!(!spiked.is_empty() && spiked.iter().all(|link| *link == (0, 1)));
        let share = result.faults[0].effect * 100 / result.sent(0, 1) as u64;
        assert!((15..=45).contains(&share), "{share}");
    }
}
