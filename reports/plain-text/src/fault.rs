//! Faults in words.

mod action;
mod condition;
mod effects;
pub mod outcome;
pub mod stored;
mod wording;

use wrack_history::FaultKind;
use wrack_history::action::ActionKind;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, Partition, PartitionSides};

use crate::text;
pub use action::setting as action_setting;
pub use wording::Wording;

const DETAIL_CHARS_MAX: usize = 120;

/// What a fault did, and where: `19% of requests duplicated on every link`.
pub fn detail(fault: &ResolvedFault) -> String {
    Wording::Rounded.detail(&fault.detail)
}

/// A fault as a noun, with its time: `the partition that isolates n3 (5.000 s to 12.000 s)`.
pub fn in_time(fault: &ResolvedFault) -> String {
    let (kind, span) = (fault.kind.as_str(), span(fault));
    let detail = text::clip(&Wording::Brief.detail(&fault.detail), DETAIL_CHARS_MAX);
    if let Some(action) = ActionKind::of(kind).filter(|_| fault.injected_ns.is_some()) {
        return format!("{} ({span})", action::noun(action, fault, &detail));
    }
    match (&fault.detail, FaultKind::from_name(kind)) {
        _ if detail.is_empty() => format!("the {kind} ({span})"),
        (
            FaultDetail::Partition(
                partition @ Partition { sides: PartitionSides::Isolated(side), .. },
            ),
            _,
        ) => {
            let side = text::clip(&Wording::Brief.members(side), DETAIL_CHARS_MAX);
            let manner = text::clip(&Wording::Brief.manner(partition), DETAIL_CHARS_MAX);
            format!("the partition that isolates {side} ({span}{manner})")
        }
        (FaultDetail::Partition(Partition { sides: PartitionSides::Two { .. }, .. }), _) => {
            format!("the partition that separates {detail} ({span})")
        }
        (
            _,
            Some(
                FaultKind::Backup
                | FaultKind::Crash
                | FaultKind::DiskLoss
                | FaultKind::Pause
                | FaultKind::PowerFailure
                | FaultKind::Restore,
            ),
        ) => {
            format!("the {} of {detail} ({span})", kind.replace('-', " "))
        }
        (_, Some(FaultKind::Failpoint | FaultKind::Partition)) => {
            format!("the {kind} ({detail}; {span})")
        }
        _ => format!("the {kind} fault ({detail}; {span})"),
    }
}

/// Whether the [`detail`] of a fault names each of its nodes.
pub fn names_its_nodes(fault: &ResolvedFault) -> bool {
    let named = wording::member_sets(&fault.detail);
    fault.nodes.iter().all(|node| match &fault.detail {
        FaultDetail::DamagedFiles(damages) => damages.iter().any(|(member, _)| member == node),
        FaultDetail::Stored(words) => words.contains(node.as_str()),
        _ => named.iter().any(|members| wording::names(members, node)),
    })
}

/// When a fault was active.
pub(crate) fn span(fault: &ResolvedFault) -> String {
    match (fault.injected_ns, fault.healed_ns) {
        (None, _) => "never injected".to_owned(),
        (Some(from), None) => format!("at {}", text::moment(from)),
        (Some(from), _) if fault.is_instant_action() => format!("at {}", text::moment(from)),
        (Some(from), Some(to)) => text::span(from, to),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::fault_detail::{Direction, LinkEffect, LinkSet, MemberSet, MessageFilter};
    use wrack_history::setting::Delay;

    use super::*;

    #[test]
    fn drawn_values_are_rounded_unless_they_are_near_the_ends() {
        let duplicate = |share| FaultDetail::Links {
            effect: LinkEffect::Duplicate { share, copies: 1 },
            messages: MessageFilter::Kind("hand".into()),
            links: LinkSet { target: None, towards: None, direction: Direction::Both },
        };
        let words = Wording::Rounded.detail(&duplicate(191_030));
        assert_eq!(words, "19% of `hand` messages duplicated on every link");
        let shares = [1, 12_345, 12_500, 999_990].map(|share| Wording::Rounded.share(share));
        assert_eq!(shares, ["0.0001%", "1.2%", "1.25%", "99.999%"]);
        let delay = Delay::uniform(115_985_415, 1_509_168_450);
        assert_eq!(Wording::Rounded.delay(&delay), "116 ms to 1.51 s");
        assert_eq!(Wording::Exact.delay(&delay), "115.985415ms..1.50916845s");
        assert_eq!(Wording::Rounded.duration(1_234_000_000), "1.234 s");
    }

    #[test]
    fn many_clients_are_counted_in_a_sentence() {
        let members = |clients: &[&str]| MemberSet {
            servers: vec!["n1".into()],
            clients: clients.iter().copied().map(Into::into).collect(),
            has_all_clients: false,
        };
        assert_eq!(Wording::Brief.members(&members(&["client-3"])), "n1 and client-3");
        let many = members(&["client-1", "client-2", "client-3", "reader"]);
        assert_eq!(Wording::Brief.members(&many), "n1, 3 clients and reader");
        assert_eq!(Wording::Rounded.members(&many), "n1, client-1, client-2, client-3 and reader");
    }
}
