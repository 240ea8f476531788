//! What a metric measured, and whether that meets an objective.

use wrack_history::duration::{self, MICROSECOND, MILLISECOND, SECOND};
use wrack_history::gate::{Measured, Unit};
use wrack_history::setting::percent;
use wrack_plain_text::text::{count, counted, percent_beside, share_used};
use wrack_scenario::Bound;

/// The minimum number of events for judging a share or a quantile.
pub const EVENTS_MIN: u64 = 100;

/// The value of a metric, and the number of events that it is based on.
pub(super) enum Observed {
    Share {
        part: u64,
        whole: u64,
    },
    /// The time in which the service was good, and the time with operations.
    GoodTime {
        good_ms: u64,
        whole_ms: u64,
    },
    Time {
        ns: u64,
        events: u64,
    },
    /// A duration that is judged with any number of events.
    Span {
        ns: u64,
        beside: String,
    },
    /// A lower limit of a duration, such as one that was still growing when the run ended.
    Unfinished {
        ns: u64,
        beside: String,
        events: u64,
    },
    Number(u64),
    /// A lower bound of a count. It can miss an SLO, but cannot meet one.
    AtLeast {
        count: u64,
        beside: String,
    },
    Count {
        count: u64,
        beside: String,
        events: u64,
    },
    Backlog {
        pending: u64,
        rise: i64,
        samples: u64,
    },
    /// A share that does not count events, and can exceed 100%. Without `events`, it is always judged.
    Ratio {
        per_million: u64,
        beside: String,
        events: Option<u64>,
    },
    /// A number of requests in a time that is not zero.
    Rate {
        events: u64,
        ns: u64,
    },
    Nothing(&'static str),
    /// Why the SLO's selection cannot be measured, although the run has the metric.
    Unselected(&'static str),
}

impl Observed {
    /// The share of events for which something holds. Each comes with its time.
    pub(crate) fn of_events(events: impl Iterator<Item = (u64, bool)>) -> Self {
        let (part, whole) =
            events.fold((0, 0), |(part, whole), (_, holds)| (part + u64::from(holds), whole + 1));
        Self::Share { part, whole }
    }

    /// A quantile of durations.
    pub(crate) fn of_times(times: impl Iterator<Item = u64>, quantile: f64) -> Self {
        Self::of_waits(times.map(Wait::over), quantile)
    }

    /// A quantile of waits. Those that were not over rank above all others; if the quantile is among them, only a lower
    /// bound is known.
    pub(crate) fn of_waits(waits: impl Iterator<Item = Wait>, quantile: f64) -> Self {
        let mut waits = Vec::from_iter(waits);
        waits.sort_unstable_by_key(|wait| wait.ns);
        let events: u64 = waits.iter().map(|wait| wait.count).sum();
        let rank = ((quantile.min(1.0) * events as f64).ceil() as u64).max(1);
        let over = waits.iter().filter(|wait| wait.is_over);
        let never = events - over.clone().map(|wait| wait.count).sum::<u64>();
        if never == 0 || rank <= events - never {
            return Self::Time { ns: duration_at_rank(over, rank), events };
        }
        let beside = format!("{never} of {events} still waited at the end");
        Self::Unfinished { ns: duration_at_rank(waits.iter(), rank), beside, events }
    }

    /// Whether it is within the bound; `None` if there are too few events, or if the run ended too soon to tell.
    pub fn meets(&self, bound: Bound) -> Option<bool> {
        self.meets_with(bound, EVENTS_MIN)
    }

    /// The same with another minimum number of events.
    pub(crate) fn meets_with(&self, bound: Bound, events_min: u64) -> Option<bool> {
        match (bound, self) {
            (Bound::AtLeast(least), Self::Share { part, whole }) if *whole >= events_min => {
                Some(part * 1_000_000 >= whole * u64::from(least))
            }
            // It would be missed even if all the events that are lacking were good.
            (Bound::AtLeast(least), Self::Share { part, whole }) => {
                ((part + events_min - whole) * 1_000_000 < events_min * u64::from(least))
                    .then_some(false)
            }
            (Bound::AtMostShare(most), Self::Share { part, whole }) if *whole >= events_min => {
                Some(part * 1_000_000 <= whole * u64::from(most))
            }
            (Bound::AtMostShare(most), Self::Share { part, .. }) => {
                (part * 1_000_000 > events_min * u64::from(most)).then_some(false)
            }
            (Bound::AtLeast(least), Self::GoodTime { good_ms, whole_ms }) if *whole_ms > 0 => {
                Some(good_ms * 1_000_000 >= whole_ms * u64::from(least))
            }
            (Bound::AtMost(most), Self::Time { ns, events }) if *events >= events_min => {
                Some(*ns <= most)
            }
            (Bound::AtMost(most), Self::Span { ns, .. }) => Some(*ns <= most),
            (Bound::AtMost(most), Self::Unfinished { ns, .. }) if *ns > most => Some(false),
            (Bound::AtMostCount(most), Self::Number(count)) => Some(*count <= most),
            (Bound::AtMostCount(most), Self::AtLeast { count, .. }) if *count > most => Some(false),
            (Bound::AtMostCount(most), Self::Count { count, events, .. })
                if *events >= events_min =>
            {
                Some(*count <= most)
            }
            (Bound::AtMostCount(most), Self::Backlog { pending, rise, samples })
                if *samples >= events_min =>
            {
                Some(*pending <= most && *rise <= (most / 10).max(1) as i64)
            }
            (Bound::AtMostShare(most), Self::Ratio { per_million, events, .. })
                if events.is_none_or(|events| events >= events_min) =>
            {
                Some(*per_million <= u64::from(most))
            }
            (Bound::AtLeastRate(least), Self::Rate { events, ns }) => {
                Some(events * SECOND / ns >= least)
            }
            _ => None,
        }
    }

    /// The number that is compared with the limit.
    pub fn measured(&self, higher_is_better: bool) -> Option<Measured> {
        let (number, unit, events) = match self {
            Self::Share { part, whole } if *whole > 0 => {
                (part * 1_000_000 / whole, Unit::PerMillion, *whole)
            }
            Self::GoodTime { good_ms, whole_ms } if *whole_ms > 0 => {
                (good_ms * 1_000_000 / whole_ms, Unit::PerMillion, *whole_ms)
            }
            Self::Time { ns, events } | Self::Unfinished { ns, events, .. } => {
                (*ns, Unit::Ns, *events)
            }
            Self::Span { ns, .. } => (*ns, Unit::Ns, 1),
            Self::Number(count) | Self::AtLeast { count, .. } => (*count, Unit::Count, 1),
            Self::Count { count, events, .. } => (*count, Unit::Count, *events),
            Self::Backlog { pending, samples, .. } => (*pending, Unit::Count, *samples),
            // The gate takes one event as the smallest possible change.
            Self::Ratio { per_million, events, .. } => {
                (*per_million, Unit::PerMillion, events.unwrap_or(1_000_000))
            }
            Self::Rate { events, ns } => (events * SECOND / ns, Unit::Count, (*events).max(1)),
            Self::Share { .. } | Self::GoodTime { .. } | Self::Nothing(_) | Self::Unselected(_) => {
                return None;
            }
        };
        (events > 0).then_some(Measured { number, unit, higher_is_better, events })
    }

    /// The figure of an objective in words, with durations as people read them beside this bound.
    pub fn beside(&self, bound: Bound) -> String {
        match bound {
            // A histogram counts 0 as 1 ns.
            Bound::AtMost(2..) if matches!(self, Self::Time { ns: 1, .. }) => {
                self.words(&|_| duration::short(0))
            }
            Bound::AtMost(limit_ns) => self.words(&|ns| duration::beside(ns, limit_ns)),
            Bound::AtMostShare(most) => match self {
                Self::Ratio { per_million, beside, .. } => {
                    format!("{} ({beside})", percent_beside(*per_million, most.into()))
                }
                _ => self.to_string(),
            },
            Bound::AtLeast(least) => {
                let share =
                    |part: u64, whole: u64| percent_beside(part * 1_000_000 / whole, least.into());
                match *self {
                    Self::Share { part, whole: whole @ 1.. } => {
                        format!("{} ({} of {})", share(part, whole), count(part), count(whole))
                    }
                    Self::GoodTime { good_ms, whole_ms: whole_ms @ 1.. } => {
                        let good = duration::beside(good_ms * MILLISECOND, whole_ms * MILLISECOND);
                        let whole = duration::beside(whole_ms * MILLISECOND, good_ms * MILLISECOND);
                        format!("{} ({good} of {whole})", share(good_ms, whole_ms))
                    }
                    _ => self.to_string(),
                }
            }
            _ => self.to_string(),
        }
    }

    /// The value in words, rounded as people read it where there is no limit.
    pub(crate) fn rounded(&self) -> String {
        match self {
            Self::Share { .. } | Self::GoodTime { .. } => self.beside(Bound::AtLeast(1_000_000)),
            _ => self.words(&duration::short),
        }
    }

    fn words(&self, time: &dyn Fn(u64) -> String) -> String {
        match self {
            Self::Share { whole: 0, .. }
            | Self::GoodTime { whole_ms: 0, .. }
            | Self::Time { events: 0, .. }
            | Self::Count { events: 0, .. } => "no events".into(),
            Self::Share { part, whole } => {
                let share = part * 1_000_000 / whole;
                format!("{} ({part} of {whole})", percent(share as u32))
            }
            Self::GoodTime { good_ms, whole_ms } => {
                let share = percent((good_ms * 1_000_000 / whole_ms) as u32);
                let [good, whole] = [good_ms, whole_ms].map(|ms| time(ms * MILLISECOND));
                format!("{share} ({good} of {whole})")
            }
            Self::Time { ns, events } => format!("{} ({events} events)", time(*ns)),
            Self::Span { ns, beside } => format!("{} ({beside})", time(*ns)),
            Self::Unfinished { ns, beside, .. } => format!("at least {} ({beside})", time(*ns)),
            Self::Number(count) => count.to_string(),
            Self::AtLeast { count, beside } => format!("at least {count} ({beside})"),
            Self::Count { count, beside, .. } => format!("{count} ({beside})"),
            Self::Backlog { pending, rise, samples } => {
                format!("{pending} pending, {rise:+} in the last quarter ({samples} samples)")
            }
            Self::Ratio { per_million, beside, .. } => {
                format!("{} ({beside})", share_used((*per_million).into()))
            }
            Self::Rate { events, ns } => {
                let tenths = events * SECOND * 10 / ns;
                let served = counted(*events, "requests");
                format!("{}.{}/s ({served} in {})", tenths / 10, tenths % 10, duration::short(*ns))
            }
            Self::Nothing(why) | Self::Unselected(why) => (*why).into(),
        }
    }
}

/// To the microsecond.
impl std::fmt::Display for Observed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.words(&|ns| duration::format(ns / MICROSECOND * MICROSECOND)))
    }
}

/// The time that `count` events waited for something.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub ns: u64,
    /// Whether it came before the end of the run.
    pub is_over: bool,
    pub count: u64,
}

impl Wait {
    /// The wait from one time to another, or else to the end of the run.
    pub fn between(from_ns: u64, to_ns: Option<u64>, end_ns: u64) -> Self {
        Self {
            ns: to_ns.unwrap_or(end_ns).saturating_sub(from_ns),
            is_over: to_ns.is_some(),
            count: 1,
        }
    }

    pub fn over(ns: u64) -> Self {
        Self { ns, is_over: true, count: 1 }
    }
}

/// The duration at a rank, counted from 1, among sorted waits; 0 if there are fewer.
///
/// It is rounded up as in an HDR histogram with three digits, like the values in stored baselines.
fn duration_at_rank<'a>(sorted: impl Iterator<Item = &'a Wait>, rank: u64) -> u64 {
    const SIGNIFICANT_BITS: u32 = 11;
    let mut seen = 0;
    for wait in sorted {
        seen += wait.count;
        if seen >= rank {
            let ns = wait.ns.max(1);
            return ns | (u64::MAX >> ns.leading_zeros() >> SIGNIFICANT_BITS);
        }
    }
    0
}

#[cfg(test)]
mod tests {
    use hdrhistogram::Histogram;
    use proptest::prelude::*;

    use super::{Bound, Observed, Wait};

    proptest! {
        #[test]
        fn quantiles_agree_with_an_hdr_histogram(
            drawn in prop::collection::vec((any::<u32>(), 0..32, 0..4_u64), 0..20),
            percent in 1..=100,
        ) {
            let waits = drawn.iter().map(|&(bits, shift, count)| {
                Wait { ns: u64::from(bits) >> shift, is_over: true, count }
            });
            let mut histogram = Histogram::<u64>::new(3).unwrap();
            for wait in waits.clone() {
                histogram.record_n(wait.ns.max(1), wait.count).unwrap();
            }
            let quantile = f64::from(percent) / 100.0;
            let Observed::Time { ns, .. } = Observed::of_waits(waits, quantile) else {
                panic!("all waits are over");
            };
            prop_assert_eq!(ns, histogram.value_at_quantile(quantile));
        }
    }

    #[test]
    fn a_rounded_share_stays_on_its_side_of_the_limit() {
        let ratio = Observed::Ratio { per_million: 200_480, beside: "n1".into(), events: None };
        let texts = [100_000, 200_000, 205_000].map(|most| ratio.beside(Bound::AtMostShare(most)));
        assert_eq!(texts, ["20% (n1)", "20.05% (n1)", "20% (n1)"]);
    }

    #[test]
    fn few_events_can_miss_a_share_but_not_meet_it() {
        let meets = |part| Observed::Share { part, whole: 50 }.meets(Bound::AtLeast(900_000));
        assert_eq!([39, 40, 50].map(meets), [Some(false), None, None]);
    }

    #[test]
    fn a_wait_that_is_not_over_can_miss_an_objective_but_not_meet_it() {
        let waits =
            || (1..=190).map(Wait::over).chain([Wait { ns: 500, is_over: false, count: 10 }]);
        let meets =
            |quantile, most| Observed::of_waits(waits(), quantile).meets(Bound::AtMost(most));
        assert_eq!([meets(0.95, 189), meets(0.95, 190)], [Some(false), Some(true)]);
        assert_eq!([meets(0.96, 499), meets(0.96, 9_999)], [Some(false), None]);
    }
}
