//! Reordering: messages overtake each other.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT, TARGET, TOWARDS};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Reorder.name(),
    code: "X05",
    doc: "\
Messages overtake each other. Without this fault a link is first in, first out, like a single \
connection. With it, each message is delayed with the probability `share`, by up to `window`, and \
later messages do not wait for it.

This happens when nodes use several connections, or a queue has several consumers. A design that \
relies on the order of sending, instead of a version in the message, overwrites a new value with \
an old one.

By default the fault affects all links. `target`, `towards` and `direction` select some.

After healing, new messages arrive in order. Messages in flight are not affected.",
    parameters: &[
        ParameterInfo::share("share", 200_000, "Share of messages that are delayed."),
        ParameterInfo::duration("window", 50 * MILLISECOND, "Maximum delay of such a message."),
        MESSAGES,
        PORT,
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "messages moved",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { finding: FindingName::Family, is_transient: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let window_ns = settings.duration("window").expect("`window` has a default");
    let effect = LinkEffect::Reorder { share, window_ns };
    let action = LinkAction::Reorder { per_million: share, window_ns };
    Box::new(OnLinks::new(settings, action, effect))
}

#[cfg(test)]
mod tests {
    use crate::testbed::{MS, fault, run};

    #[test]
    fn messages_overtake_each_other_until_it_is_healed() {
        let result = run(&[fault("reorder").at(200).lasts(300)]);
        let in_order = |from_ms: u64, to_ms: u64| {
            let sent = from_ms * MS..to_ms * MS;
            let link = result.heard.iter().filter(|h| (h.from.0, h.to.0) == (0, 1));
            link.filter(|heard| sent.contains(&heard.sent_ns)).map(|heard| heard.number).is_sorted()
        };
        assert!(in_order(0, 200) && !in_order(201, 500) && in_order(501, 900));
        let moved = result.heard.iter().filter(|heard| heard.took_ns() > 5 * MS);
        assert!(moved.clone().all(|heard| heard.took_ns() <= 55 * MS));
        assert!(result.faults[0].effect >= moved.count() as u64);
    }
}
