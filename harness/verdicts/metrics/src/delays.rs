//! The samples of all metrics of lag and backlog. A figure is a fold over them, and its chart draws the same ones.

use wrack_history::NodeIndex;
use wrack_history::duration::SECOND;

use super::{Observed, Wait};

/// Under load some events are always on their way. Those that take no longer than this are not left over.
const ON_ITS_WAY_NS: u64 = SECOND;

/// The time that a change or an event took to arrive. Times are true times since the run began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delay {
    /// When it began to wait.
    pub from_ns: u64,
    /// `None` if it had not arrived when the run ended.
    pub to_ns: Option<u64>,
    /// The copy that waited, if each one has samples of its own.
    pub node: Option<NodeIndex>,
}

impl Delay {
    pub(crate) fn new(from_ns: u64, to_ns: Option<u64>) -> Self {
        Self { from_ns, to_ns: to_ns.map(|to_ns| to_ns.max(from_ns)), node: None }
    }

    /// The delay until the last of several arrivals.
    pub(crate) fn until_all(from_ns: u64, mut arrivals: impl Iterator<Item = Option<u64>>) -> Self {
        Self::new(from_ns, arrivals.try_fold(from_ns, |last_ns, ns| Some(last_ns.max(ns?))))
    }

    pub(crate) fn is_within(&self, ns: u64) -> bool {
        self.to_ns.is_some_and(|to_ns| to_ns - self.from_ns <= ns)
    }
}

/// Each time at which the number of waiting events changed, and that number from then on.
pub(crate) fn waiting(delays: &[Delay]) -> Vec<(u64, u64)> {
    let ends = delays.iter().filter_map(|delay| Some((delay.to_ns?, -1)));
    let mut changes = Vec::from_iter(delays.iter().map(|delay| (delay.from_ns, 1)).chain(ends));
    // Both halves are nearly in order, which the stable sort exploits.
    changes.sort();
    let mut count = 0;
    let after = |instant: &[(u64, i64)]| {
        count += instant.iter().map(|(_, change)| change).sum::<i64>();
        (instant[0].0, count as u64)
    };
    changes.chunk_by(|one, next| one.0 == next.0).map(after).collect()
}

pub(super) fn at_quantile(delays: &[Delay], end_ns: u64, quantile: f64) -> Observed {
    let wait = |delay: &Delay| Wait::between(delay.from_ns, delay.to_ns, end_ns);
    Observed::of_waits(delays.iter().map(wait), quantile)
}

/// The share that arrived within the deadline, of those whose deadline was not after the end.
pub(super) fn in_time(delays: &[Delay], end_ns: u64, deadline_ns: u64) -> Observed {
    Observed::of_events(by_deadline(delays, end_ns, deadline_ns))
}

/// When each of these began, and whether it arrived in time.
pub(super) fn by_deadline(
    delays: &[Delay],
    end_ns: u64,
    deadline_ns: u64,
) -> impl Iterator<Item = (u64, bool)> {
    let due =
        delays.iter().filter(move |delay| delay.from_ns.saturating_add(deadline_ns) <= end_ns);
    due.map(move |delay| (delay.from_ns, delay.is_within(deadline_ns)))
}

/// The events that were left over when the load ended. The end of the run would show none: it waits for them.
pub(super) fn left_over(delays: &[Delay], load_end_ns: u64) -> Observed {
    let is_left = |delay: &&Delay| {
        let is_waiting =
            delay.from_ns <= load_end_ns && delay.to_ns.is_none_or(|to_ns| to_ns > load_end_ns);
        is_waiting && !delay.is_within(ON_ITS_WAY_NS)
    };
    Observed::Count {
        count: delays.iter().filter(is_left).count() as u64,
        beside: format!("at the end of the load; peak-backlog {}", most(delays)),
        events: delays.len() as u64,
    }
}

pub(super) fn peak(delays: &[Delay]) -> Observed {
    Observed::Number(most(delays))
}

fn most(delays: &[Delay]) -> u64 {
    waiting(delays).into_iter().map(|(_, count)| count).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delays(seconds: &[(u64, Option<u64>)]) -> Vec<Delay> {
        seconds
            .iter()
            .map(|(from, to)| Delay::new(from * SECOND, to.map(|to| to * SECOND)))
            .collect()
    }

    #[test]
    fn the_backlog_is_what_the_load_left_over_even_if_it_arrives_later() {
        let all = delays(&[(1, Some(4)), (2, None), (3, Some(30)), (4, Some(5)), (10, Some(11))]);
        let counts =
            Vec::from_iter(waiting(&all).into_iter().map(|(ns, count)| (ns / SECOND, count)));
        assert_eq!(counts, [(1, 1), (2, 2), (3, 3), (4, 3), (5, 2), (10, 3), (11, 2), (30, 1)]);
        let left = left_over(&all, 10 * SECOND).to_string();
        assert_eq!(left, "2 (at the end of the load; peak-backlog 3)");
    }

    #[test]
    fn an_event_counts_if_its_deadline_is_before_the_end() {
        let all = delays(&[(1, Some(4)), (2, Some(6)), (7, None), (8, None)]);
        assert_eq!(in_time(&all, 10 * SECOND, 3 * SECOND).to_string(), "33.3333% (1 of 3)");
        assert_eq!(in_time(&all, 10 * SECOND, u64::MAX).to_string(), "no events");
    }
}
