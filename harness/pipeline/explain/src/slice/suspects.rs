//! Which findings are causes in any design.
//!
//! A node that confirms a write before it has synced it is at fault, whatever the design. A copy that is behind is not: it may be
//! the writer's job to wait, the reader's job to ask, or a third node's job to repair the copy. Only the design's author knows.

use wrack_history::NodeIndex;
use wrack_history::slice::{Act, Event, Finding};

/// The nodes among which the bug must be, if this finding is a cause. Empty if that depends on the design.
pub(super) fn suspects(finding: &Finding, events: &[Event]) -> Vec<NodeIndex> {
    let all = match *finding {
        // The node may have relied on a confirmation that another node gave too early.
        Finding::AcknowledgedEarly { node, change, .. }
        | Finding::AcknowledgedInVain { node, change } => {
            let consulted = events.iter().flat_map(|event| match &event.act {
                Act::Answered { operation, consulted, .. } if *operation == change => {
                    &consulted[..]
                }
                _ => &[],
            });
            [node].into_iter().chain(consulted.copied()).collect()
        }

        // The node contradicted what it had itself received, stored or promised.
        Finding::CommittedOldTerm { node, .. }
        | Finding::Contradicted { node, .. }
        | Finding::Deposed { node, .. }
        | Finding::FailureIgnored { node, .. }
        | Finding::HalfDone { node, .. }
        | Finding::IgnoredDiskError { node, .. }
        | Finding::LogsDiffer { node, .. }
        | Finding::Miscounted { node, .. }
        | Finding::NoQuorum { node, .. }
        | Finding::NotDurable { node, .. }
        | Finding::NotRecovered { node, .. }
        | Finding::NotReplayed { node, .. }
        | Finding::NotResumed { node, .. }
        | Finding::Premature { node, .. }
        | Finding::Refilled { node, .. }
        | Finding::ReleasedEarly { node, .. }
        | Finding::Reloading { node, .. }
        | Finding::Reordered { node, .. }
        | Finding::StoppedMidway { node, .. }
        | Finding::Unrecognised { node, .. }
        | Finding::Unresumed { node, .. } => vec![node],

        // Two nodes exchanged the data directly, and either of them could have prevented the outcome.
        Finding::BlindWrite { node, store: other, .. }
        | Finding::FailedTooSoon { node, applier: other, .. }
        | Finding::LoadedWithout { node, store: other, .. }
        | Finding::NewToken { node, receiver: other, .. }
        | Finding::NotFenced { node, former: other, .. }
        | Finding::NotRetried { node, receiver: other, .. }
        | Finding::OrderDependent { node, rival: other, .. }
        | Finding::Overwritten { node, sender: other, .. }
        | Finding::PassedOver { node, receiver: other, .. }
        | Finding::SkippedGap { node, sender: other, .. }
        | Finding::WrongClock { node, skewed: other, .. } => vec![node, other],

        Finding::Duplicated { node, first, sender, repeat: Some(_), .. } => {
            [node, first].into_iter().chain(sender).collect()
        }
        _ => Vec::new(),
    };
    let mut distinct = Vec::new();
    for node in all {
        if !distinct.contains(&node) {
            distinct.push(node);
        }
    }
    distinct
}

#[cfg(test)]
mod tests {
    use wrack_history::slice::{Act, Event, Finding};

    use super::suspects;

    #[test]
    fn a_node_that_acknowledges_too_early_shares_the_suspicion_with_those_that_it_heard_from() {
        let answer = |operation, consulted| Event {
            ns: 0,
            node: 0,
            act: Act::Answered { operation, consulted, is_cached: false, request: None },
            is_mistake: false,
            is_aside: false,
        };
        let early = Finding::AcknowledgedEarly { node: 0, change: 7, copy: 3, role: None };
        assert_eq!(suspects(&early, &[answer(7, vec![1]), answer(8, vec![2])]), [0, 1]);
        assert_eq!(suspects(&early, &[answer(7, Vec::new())]), [0]);
    }
}
