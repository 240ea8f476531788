//! Finds one unit for all times of a file.
//!
//! The option or the name of a field can state it. Otherwise numbers between the years 2001 and 2065
//! count from 1970, other numbers are seconds if one of them has a fraction, and nanoseconds if none
//! has. If the durations of the operations are usual in another unit, too, an assumption says so.

use wrack_history::check::{DOUBT, OTHER_UNIT};
use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};
use wrack_history::history::History;
use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::{NEVER, Written, moments, multiply, usual_duration};
use crate::Assumption;

/// The units of times from large to small: symbol, name and nanoseconds.
pub const UNITS: [(&str, &str, u64); 4] = [
    ("s", "seconds", SECOND),
    ("ms", "milliseconds", MILLISECOND),
    ("us", "microseconds", MICROSECOND),
    ("ns", "nanoseconds", 1),
];
/// The years 2001 to 2065, in seconds since 1970.
const EPOCH_SECONDS: std::ops::Range<u64> = 1_000_000_000..3_000_000_000;
/// Most operations of a history are shorter than this.
const USUAL_NS_MAX: u64 = 10 * SECOND;
/// Operations that are longer than this in the documented unit leave no doubt about it. In the next
/// larger unit, they would last longer than [`SLOW_NS`].
const FAST_NS: u64 = SLOW_NS / 1_000;
const SLOW_NS: u64 = 100 * MILLISECOND;
/// An operation over a network is longer than this.
const NETWORK_NS_MIN: u64 = 10 * MICROSECOND;

const DECIDE: &str = "set the unit with --time-unit s, ms, us or ns";

/// Converts the times of one file to ticks, which keep their order, and at its end to nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clock {
    /// The unit of `--time-unit`.
    given: Option<u64>,
    /// The unit in the name of a field.
    named: Option<u64>,
    /// The ticks per unit, once a number has a fraction. Until then, a tick is one unit.
    scale: Option<u64>,
    /// The range of the numbers without a stated unit, in whole units.
    numbers: Option<(u64, u64)>,
    has_nanoseconds: bool,
    has_marks: bool,
    is_rounded: bool,
    /// Whether the dates have zones, if there are dates.
    has_zones: Option<bool>,
    /// The unit of the numbers, and whether only the guess relates them to those of other files.
    settled: Option<(u64, bool)>,
}

impl Clock {
    /// A clock whose numbers have this unit, if it is known.
    pub fn new(given: Option<u64>) -> Self {
        Self { given, ..Self::default() }
    }

    /// Applies the unit in the name of a field, unless the option overrides it.
    pub fn named(&mut self, time: Written, unit_ns: u64) -> Result<Written, String> {
        if self.given.is_some() || matches!(time, Written::Date(..)) {
            return Ok(time);
        }
        self.named.get_or_insert(unit_ns);
        self.is_rounded |= matches!(time, Written::Rounded(_));
        time.in_unit(unit_ns).map(Written::Ns).ok_or_else(|| too_large(unit_ns))
    }

    /// Notes a time. Returns the factor for all earlier ticks if this is the first fraction.
    ///
    /// Errors: the time has another notation than earlier ones.
    #[inline]
    pub fn note(&mut self, time: Written) -> Result<Option<u64>, String> {
        match time {
            Written::Ns(_) => self.has_nanoseconds = true,
            Written::Date(_, has_zone) => {
                if *self.has_zones.get_or_insert(has_zone) != has_zone {
                    return Err("some dates have a zone, and others do not: add it to all".into());
                }
                self.has_nanoseconds = true;
            }
            Written::Count(number) | Written::Rounded(number) | Written::Decimal(number, _) => {
                let (first, last) = self.numbers.unwrap_or((number, number));
                self.numbers = Some((first.min(number), last.max(number)));
                self.is_rounded |= matches!(time, Written::Rounded(_));
                self.has_marks |= matches!(time, Written::Decimal(..));
            }
        }
        let (None, Some((_, last))) = (self.given, self.numbers) else { return Ok(None) };
        if self.has_nanoseconds {
            return Err(format!("only some times of this file are dates or have a unit: {DECIDE}"));
        }
        if self.scale.is_some() || !matches!(time, Written::Decimal(_, 1..)) {
            return Ok(None);
        }
        self.scale = Some(largest_unit(|unit| last < NEVER / unit));
        Ok(self.scale)
    }

    /// The ticks of a time that was noted.
    #[inline]
    pub fn ticks(&self, time: Written) -> Result<u64, String> {
        match self.given.or(self.scale) {
            None => Ok(time.number()),
            Some(unit_ns) => time.in_unit(unit_ns).ok_or_else(|| too_large(unit_ns)),
        }
    }

    /// Converts the ticks of a history to nanoseconds, and says how.
    ///
    /// Errors: the times count from 1970 in different units.
    pub fn settle(&mut self, history: &mut History) -> Result<Vec<Assumption>, String> {
        let said = |value: &str, words| Assumption { name: "unit", value: value.into(), words };
        let stated = |unit: u64, by: &str| {
            vec![said(name(unit), format!("the times are {}, according to {by}", name(unit)))]
        };
        let (first, last) = match (self.numbers, self.given, self.named) {
            (Some(numbers), None, _) => numbers,
            (Some(_), Some(unit), _) => return Ok(stated(unit, "--time-unit")),
            (None, _, Some(unit)) => {
                self.settled = Some((unit, false));
                return Ok(stated(unit, "the name of their field"));
            }
            (None, _, None) => {
                let zones = |has| if has { "with zones" } else { "without zones, read as UTC" };
                let words = self.has_zones.map(|has| format!("the times are dates {}", zones(has)));
                return Ok(Vec::from_iter(words.map(|words| said("dates", words))));
            }
        };
        let scale = self.scale.unwrap_or(1);
        let epochs = (epoch_unit(first), epoch_unit(last));
        if let (Some(one), Some(other)) = epochs
            && one != other
            && (first * one).abs_diff(last * other) < 86_400 * SECOND
            && moments(history).all(|moment| epoch_unit(moment.ns / scale).is_some())
        {
            let (one, other) = (name(one), name(other));
            return Err(format!(
                "some times are {one} since 1970, and others {other}: use one unit"
            ));
        }
        let epoch = epochs.0.filter(|_| epochs.0 == epochs.1);
        let (unit, other) = self.guess(epoch, last, usual_duration(&history.operations));
        if unit != scale {
            multiply(history, unit / scale);
        }
        self.settled = Some((unit, epoch != Some(unit)));
        let since = if epoch == Some(unit) { " since 1970" } else { "" };
        let words =
            format!("the times are read as {}{since} (--time-unit overrides this)", name(unit));
        let other = other.map(|other| Assumption {
            name: OTHER_UNIT,
            value: Value::pair((unit as i64).into(), (other as i64).into()),
            words: format!("the times could also be {}", name(other)),
        });
        Ok([said(name(unit), words)].into_iter().chain(other).collect())
    }

    /// The most probable unit, and the most distant other one that is possible. `usual` is the
    /// duration of an operation in ticks.
    fn guess(&self, epoch: Option<u64>, last: u64, usual: u64) -> (u64, Option<u64>) {
        let is_usual = |unit: u64| usual <= USUAL_NS_MAX / unit && last < NEVER / unit;
        match (self.scale, epoch) {
            (Some(scale), Some(unit)) if scale == unit => (unit, None),
            (Some(SECOND), _) => (SECOND, (usual > SLOW_NS).then_some(MILLISECOND)),
            (Some(scale), _) => (scale, (scale > 1).then_some(1)),
            (None, Some(1)) => (1, None),
            // A monotonic clock in nanoseconds passes through the same numbers.
            (None, Some(unit)) if is_usual(unit) => (unit, (usual >= NETWORK_NS_MIN).then_some(1)),
            (None, _) if self.has_marks && is_usual(SECOND) => (SECOND, Some(1)),
            (None, _) if usual >= FAST_NS => (1, None),
            (None, _) => (1, Some(largest_unit(is_usual)).filter(|unit| *unit > 1)),
        }
    }

    /// Adds the clock of another file of the same history.
    ///
    /// Errors: the guesses for the files contradict each other.
    pub fn join(&mut self, other: Self) -> Result<(), String> {
        if let (Some((one, is_guess)), Some((unit, is_other_guess))) = (self.settled, other.settled)
            && one != unit
            && (is_guess || is_other_guess)
        {
            let (unit, one) = (name(unit), name(one));
            return Err(format!(
                "the times look like {unit} here, but like {one} in another file: {DECIDE}"
            ));
        }
        if self.has_zones.zip(other.has_zones).is_some_and(|(one, other)| one != other) {
            return Err("the dates of some files have a zone, and others do not".into());
        }
        self.settled = self.settled.or(other.settled);
        self.has_zones = self.has_zones.or(other.has_zones);
        self.numbers = self.numbers.or(other.numbers);
        self.is_rounded |= other.is_rounded;
        Ok(())
    }

    /// Why the times neither order nor measure these operations, if they do not. The operations are
    /// sorted: by these times, or else by the lines of the file, whose order remains.
    pub fn doubt(&self, operations: &[Operation], is_by_time: bool) -> Option<Assumption> {
        let is_written = self.numbers.is_some() || self.named.is_some() || self.has_zones.is_some();
        let words = if !is_written || operations.len() < 2 {
            return None;
        } else if self.is_rounded && usual_duration(operations) == 0 {
            "the times were rounded, as a spreadsheet does it, and do not order the operations: save \
             them with all digits"
        } else if are_simultaneous(operations) {
            "most operations begin and end at the same time, so the times order nothing: record them \
             with a finer clock"
        } else if is_by_time && all_overlap(operations) {
            "all operations overlap, even those of one client, so the times order nothing: record when \
             each one began and ended"
        } else {
            return None;
        };
        let value = if is_by_time { "order" } else { "durations" };
        Some(Assumption { name: DOUBT, value: value.into(), words: words.into() })
    }
}

/// Whether all operations, or half of many, have the same single time and belong to several clients.
fn are_simultaneous(operations: &[Operation]) -> bool {
    const MANY: usize = 8;
    let enough = operations.len().div_ceil(2).max(MANY).min(operations.len());
    // Half of the operations include one of the two in the middle.
    [operations.len() / 2, (operations.len() - 1) / 2].into_iter().any(|middle| {
        let ns = operations[middle].invoke.ns;
        let tick = &operations[operations.partition_point(|one| one.invoke.ns < ns)..];
        let tick = &tick[..tick.partition_point(|one| one.invoke.ns == ns)];
        let lasts = tick.iter().filter(|one| one.is_ok() && one.complete.ns > ns).count();
        tick.len() - lasts >= enough && tick.iter().any(|one| one.session != tick[0].session)
    })
}

/// Whether no operation ends before another one begins, although a client waits for each result.
fn all_overlap(operations: &[Operation]) -> bool {
    let last = operations.last().map_or(0, |last| last.invoke.ns);
    let done = || operations.iter().filter(|one| one.is_ok());
    let mut sessions = rustc_hash::FxHashSet::default();
    done().all(|one| one.complete.ns > last) && done().any(|one| !sessions.insert(one.session))
}

/// The unit in which this number is a time of this century.
fn epoch_unit(number: u64) -> Option<u64> {
    let mut units = UNITS.iter().map(|(.., ns)| *ns);
    units.find(|unit| EPOCH_SECONDS.contains(&(number / (SECOND / unit))))
}

fn largest_unit(fits: impl Fn(u64) -> bool) -> u64 {
    UNITS.iter().map(|(.., ns)| *ns).find(|unit| fits(*unit)).unwrap_or(1)
}

fn name(unit_ns: u64) -> &'static str {
    UNITS.iter().find(|(.., ns)| *ns == unit_ns).expect("it is one of the units").1
}

fn too_large(unit_ns: u64) -> String {
    format!("this time is too large for {}: {DECIDE}", name(unit_ns))
}
