//! A limit of bandwidth: links carry only so many messages a second.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::SECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT, TARGET, TOWARDS};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Bandwidth.name(),
    code: "X45",
    doc: "\
Each affected link carries at most `rate` messages a second. Further ones wait in a queue, and are \
dropped if `queue` messages wait already. Below the limit nothing changes. Above it, latency grows \
with the load, and retries make it worse. All messages count alike, whatever their size.

By default all links are limited; `target`, `towards` and `direction` select some. After healing, \
the messages in the queues still arrive late.",
    parameters: &[
        ParameterInfo::integer("rate", (1, 1_000_000_000), 50, "Messages a second on each link.")
            .drawn_from(10, 500),
        ParameterInfo::integer("queue", (0, 1_000_000), 10, "Number of messages that can wait."),
        MESSAGES,
        PORT,
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "messages queued or dropped",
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
    let [rate, queue] =
        ["rate", "queue"].map(|name| settings.integer(name).expect("it has a default"));
    let effect = LinkEffect::Bandwidth { per_second: rate };
    let action = LinkAction::Limit { each_ns: SECOND / rate as u64, queue: queue as u32 };
    Box::new(OnLinks::new(settings, action, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn a_link_carries_no_more_than_its_rate_and_drops_what_its_queue_cannot_hold() {
        let limit = fault("bandwidth").at(100).lasts(600).with("rate", Setting::Integer(20));
        let limited = run(&[limit.with("queue", Setting::Integer(1))]);
        let from_n1 = |result: &crate::testbed::Outcome, from_ms, to_ms| {
            result.received_by(1, from_ms, to_ms).iter().filter(|one| one.from.0 == 0).count()
        };
        assert!((5..=10).contains(&from_n1(&limited, 200, 700)));
        assert!(from_n1(&limited, 0, 1_000) < from_n1(&run(&[]), 0, 1_000));
    }
}
