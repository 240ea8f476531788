//! The time that a running system needs for its work in the background, after its clients have stopped.

use wrack_history::event::{Event, EventKind};
use wrack_scenario::Bound;

use super::Observed;

/// The longest of all waits. It is known to lie between two looks, so a bound between them is not judged.
pub(super) fn longest(events: &[Event], bound: Bound) -> Observed {
    let waits = Vec::from_iter(events.iter().filter_map(|event| match &event.kind {
        EventKind::Settling(settling) => Some(*settling),
        EventKind::Sampled(sampled) => sampled.settling,
        _ => None,
    }));
    if waits.is_empty() {
        return Observed::Nothing("no final read and no invariant waited for work");
    }
    let least_ns = waits.iter().filter_map(|wait| wait.unfinished_ns).max();
    let most_ns = waits.iter().try_fold(0, |most_ns, wait| Some(wait.finished_ns?.max(most_ns)));
    let is_between =
        |ns| matches!(bound, Bound::AtMost(bound) if (least_ns.unwrap_or(0)..ns).contains(&bound));
    match most_ns {
        Some(ns) if is_between(ns) => {
            Observed::Nothing("no look was close enough to the objective to tell")
        }
        Some(ns) if least_ns.is_none() => Observed::Span { ns, beside: "the first look".into() },
        Some(ns) => Observed::Span { ns, beside: "after the clients had stopped".into() },
        None => {
            let beside = "the work was never finished".into();
            Observed::Unfinished { ns: least_ns.unwrap_or(0), beside, events: 1 }
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::event::Settling;

    use super::*;

    #[test]
    fn a_bound_between_two_looks_is_neither_met_nor_missed() {
        let meets = |unfinished_ns, finished_ns| {
            let kind = EventKind::Settling(Settling { unfinished_ns, finished_ns });
            let events = [Event { ns: 0, node: 0, kind }];
            [4, 6, 8].map(Bound::AtMost).map(|bound| longest(&events, bound).meets(bound))
        };
        assert_eq!(meets(Some(5), Some(7)), [Some(false), None, Some(true)]);
        assert_eq!(meets(None, Some(7)), [None, None, Some(true)]);
        assert_eq!(meets(Some(5), None), [Some(false), None, None]);
    }
}
