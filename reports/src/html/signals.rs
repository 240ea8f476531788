//! The signals that monitoring of errors, latency, outages and alerts would have shown, and when.
//!
//! An operation counts when it completes, as on a dashboard, so no signal comes before its cause.

use wrack_history::served::{Due, Outage, due};
use wrack_history::{Moment, Operation, Run};

use super::context::RunContext;
use crate::{alerts, text};

/// What an operator would have seen, and when.
pub(crate) struct Signal {
    pub(crate) ns: u64,
    pub(crate) words: String,
}

fn saw(ns: u64, words: String) -> Signal {
    Signal { ns, words }
}

/// The operations that completed in one bin of time.
#[derive(Clone, Default)]
struct Ended {
    all: u64,
    /// Completion times of operations that did not end ok.
    failed: Vec<u64>,
    /// Completion times of operations that ended ok but were slow.
    slow: Vec<u64>,
    /// The highest latency of an operation that ended ok.
    longest_ns: u64,
}

/// A sequence of bins in which more than 1% of all completed operations are of one kind.
struct Episode {
    /// When the share exceeded 1%.
    from_ns: u64,
    /// When the last operation of this kind completed.
    to_ns: u64,
    /// Operations of this kind.
    count: u64,
    all: u64,
    longest_ns: u64,
}

pub(crate) fn seen(context: &RunContext<'_>) -> Vec<Signal> {
    let slow_ns = context.blast.slow_ns.unwrap_or(u64::MAX);
    let ended = gather(context, slow_ns);
    let mut rows: Vec<Signal> =
        episodes(&ended, |ended| &ended.failed).iter().map(failing).collect();
    let slow = episodes(&ended, |ended| &ended.slow);
    rows.extend(slow.iter().map(|episode| late(episode, slow_ns)));
    rows.extend(context.blast.outages.iter().map(silent));
    rows.extend(alerts(context.run));
    rows
}

fn gather(context: &RunContext<'_>, slow_ns: u64) -> Vec<Ended> {
    let mut ended = vec![Ended::default(); context.bins.bins.len() + 1];
    for one in due(context.run) {
        let place = (one.until_ns / context.bins.width_ns) as usize;
        let has_ended = one.operation.is_some_and(|operation| operation.complete != Moment::NEVER);
        let of = ended.get_mut(place).filter(|_| has_ended);
        of.into_iter().for_each(|ended| ended.count(&one, slow_ns));
    }
    for ended in &mut ended {
        ended.failed.sort_unstable();
        ended.slow.sort_unstable();
    }
    ended
}

impl Ended {
    fn count(&mut self, due: &Due<'_>, slow_ns: u64) {
        let (at_ns, took_ns) = (due.until_ns, due.until_ns.saturating_sub(due.at_ns));
        self.all += 1;
        if !due.operation.is_some_and(Operation::is_ok) {
            self.failed.push(at_ns);
            return;
        }
        self.longest_ns = self.longest_ns.max(took_ns);
        if took_ns > slow_ns {
            self.slow.push(at_ns);
        }
    }
}

fn failing(episode: &Episode) -> Signal {
    let Episode { from_ns, to_ns, count, all, .. } = *episode;
    let words = format!(
        "the error rate exceeds 1% until {}: {} of {} requests fail ({})",
        text::moment(to_ns),
        text::count(count),
        text::count(all),
        text::percent(count * 1_000_000 / all.max(1))
    );
    saw(from_ns, words)
}

fn late(episode: &Episode, slow_ns: u64) -> Signal {
    let words = format!(
        "more than 1% of requests take longer than {} until {}; the slowest takes {}",
        text::short_duration(slow_ns),
        text::moment(episode.to_ns),
        text::short_duration(episode.longest_ns)
    );
    saw(episode.from_ns, words)
}

fn silent(outage: &Outage) -> Signal {
    let words = format!(
        "no client gets a response from {} to {}, which affects {}",
        text::moment(outage.from_ns),
        text::moment(outage.to_ns),
        text::counted(outage.operations, "requests")
    );
    saw(outage.noticed_ns, words)
}

/// Alerts that fire, and when they resolve.
fn alerts(run: &Run) -> Vec<Signal> {
    let described = |alert: alerts::Fired| {
        let over = alert.over_ns.map(|ns| saw(ns, format!("the {} alert resolves", alert.windows)));
        [Some(saw(alert.at_ns, format!("the {} alert {}", alert.windows, alert.verb))), over]
    };
    alerts::fired(run).into_iter().flat_map(described).flatten().collect()
}

/// Sequences of bins with more than 1% of operations of one kind. One lower bin does not end them.
fn episodes(ended: &[Ended], of: fn(&Ended) -> &Vec<u64>) -> Vec<Episode> {
    let mut stretches: Vec<(usize, usize)> = Vec::new();
    let holds = |place: &usize| of(&ended[*place]).len() as u64 * 100 > ended[*place].all;
    for place in (0..ended.len()).filter(holds) {
        match stretches.last_mut() {
            Some((_, to)) if place <= *to + 1 => *to = place + 1,
            _ => stretches.push((place, place + 1)),
        }
    }
    let episode = |(from, to): (usize, usize)| {
        let (first, stretch) = (&ended[from], &ended[from..to]);
        let last = stretch.last().and_then(|ended| of(ended).last());
        Episode {
            // Up to 1% is normal, so an episode begins with the first operation above it.
            from_ns: of(first)[(first.all / 100) as usize],
            to_ns: *last.expect("a sequence ends with a bin that contains one"),
            count: stretch.iter().map(|ended| of(ended).len() as u64).sum(),
            all: stretch.iter().map(|ended| ended.all).sum(),
            longest_ns: stretch.iter().map(|ended| ended.longest_ns).max().unwrap_or(0),
        }
    };
    stretches.into_iter().map(episode).collect()
}

#[cfg(test)]
mod tests {
    use super::{Ended, episodes};

    #[test]
    fn a_single_calm_bin_does_not_end_an_episode() {
        let bad = [false, true, true, false, true, false, false, true];
        let slice = |(place, bad): (u64, &bool)| Ended {
            all: 100,
            failed: if *bad { vec![place * 10 + 1, place * 10 + 3] } else { Vec::new() },
            ..Ended::default()
        };
        let ended: Vec<Ended> = (0..).zip(&bad).map(slice).collect();
        let found = episodes(&ended, |ended| &ended.failed);
        let spans: Vec<(u64, u64)> = found.iter().map(|one| (one.from_ns, one.to_ns)).collect();
        assert_eq!(spans, [(13, 43), (73, 73)]);
        assert_eq!((found[0].count, found[0].all), (6, 400));
        assert!(episodes(&[], |ended| &ended.failed).is_empty());
    }
}
