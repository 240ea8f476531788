//! Which findings are causes in any design.
//!
//! A node that confirms a write before it has synced it is at fault, whatever the design. A copy that is behind is not: it may be
//! the writer's job to wait, the reader's job to ask, or a third node's job to repair the copy. Only the design's author knows.

use wrack_history::NodeIndex;
use wrack_history::slice::Finding;

/// The nodes among which the bug must be, if this finding is a cause. Empty if that depends on the design.
pub(super) fn suspects(finding: &Finding) -> Vec<NodeIndex> {
    let mut nodes = match *finding {
        // The node contradicted what it had itself received, stored or promised.
        Finding::AcknowledgedEarly { node, .. }
        | Finding::AcknowledgedInVain { node, .. }
        | Finding::Admitted { node, rival: None, .. }
        | Finding::BothCommitted { node, .. }
        | Finding::CommittedOldTerm { node, .. }
        | Finding::Contradicted { node, .. }
        | Finding::DecidedAlone { node, .. }
        | Finding::Deposed { node, .. }
        | Finding::Disregarded { node, .. }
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
        | Finding::RefusedTooLate { node, .. }
        | Finding::ReleasedEarly { node, .. }
        | Finding::Reloading { node, .. }
        | Finding::Reordered { node, .. }
        | Finding::StoppedMidway { node, .. }
        | Finding::Unrecognised { node, .. }
        | Finding::Unrecorded { node, .. }
        | Finding::Unresumed { node, .. } => vec![node],

        // Two nodes exchanged the data directly, and either of them could have prevented the outcome.
        Finding::BlindWrite { node, store: other, .. }
        | Finding::FailedTooSoon { node, applier: other, .. }
        | Finding::LeftBehind { node, successor: other, .. }
        | Finding::LoadedWithout { node, store: other, .. }
        | Finding::NewToken { node, receiver: other, .. }
        | Finding::NotFenced { node, former: other, .. }
        | Finding::NotRetried { node, receiver: other, .. }
        | Finding::NotUndone { node, done: other, .. }
        | Finding::OrderDependent { node, rival: other, .. }
        | Finding::Overwritten { node, sender: other, .. }
        | Finding::PassedOver { node, receiver: other, .. }
        | Finding::SkippedGap { node, sender: other, .. }
        | Finding::WrongClock { node, skewed: other, .. } => vec![node, other],

        Finding::Duplicated { node, first, sender, repeat: Some(_), .. } => {
            [node, first].into_iter().chain(sender.filter(|sender| *sender != node)).collect()
        }
        _ => Vec::new(),
    };
    nodes.dedup();
    nodes
}
