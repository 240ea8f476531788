//! Large values. Clients send the number 17 as the text `17-kQzHw…`, and the history has only the number.
//!
//! The letters follow from the number, and the length from the number and the seed. So each client can verify each value, a cas
//! can name the one that it expects, and a shrunk run has the same sizes.

use std::sync::LazyLock;

use serde::{Deserialize, Serialize};
use wrack_history::Value;
use wrack_scenario::system::{ACKNOWLEDGE, Shape};
use wrack_sim::chance::{Purpose, Stream, finish};

use crate::clients::ask::Gap;
use crate::clients::malformed::{Malformed, shown};
use crate::clients::response::Ending;
use crate::context::SystemContext;

/// The numbers of smoke tests and probes begin here. Their values are small, except for [`LARGEST`].
pub(crate) const UNPLANNED: i64 = 99_000_000;
/// The number whose value has the largest size.
pub(crate) const LARGEST: i64 = 130_000_000;
const SMALL_BYTES: u64 = 16;
/// Large values get rarer as the numbers grow: the first [`EARLY`] operations together write at most about so many bytes, and so
/// does each doubling of their number.
const BUDGET_BYTES: u64 = 16 << 20;
/// Each read of a set returns all elements, so this is for the whole run.
const BUDGET_OF_SETS_BYTES: u64 = 256 << 10;
const EARLY: u64 = 200;
/// Without digits, so that no number of another value occurs in a text.
const LETTERS: &[u8; 52] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// A prime, so that a misplaced block differs from the right one.
const PERIOD: u64 = 65_521;
/// Each value repeats these letters from a place of its own.
static FILLER: LazyLock<String> = LazyLock::new(|| {
    (0..PERIOD).map(|at| char::from(LETTERS[finish(at) as usize % LETTERS.len()])).collect()
});

/// What determines the sizes of the values of a run.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Padding {
    /// The limit of the description, in bytes.
    pub largest: u64,
    pub seed: u64,
    /// Whether the values are elements of sets.
    pub is_of_sets: bool,
}

impl Padding {
    fn stream(self, number: u64) -> Stream {
        Stream::new(self.seed, Purpose::Workload, number, u64::MAX)
    }

    /// The size that no value of this run exceeds by more than a few bytes; `None` if all are small.
    pub(crate) fn scale(self) -> Option<u64> {
        let stream = &mut self.stream(u64::MAX);
        let steps = u64::from((self.largest / SMALL_BYTES).ilog2());
        // The largest size passes all thresholds of a program at once.
        let halvings = if stream.chance(500_000) { 0 } else { stream.below(steps) };
        stream.chance(500_000).then_some(self.largest >> halvings)
    }

    fn size(self, number: i64) -> u64 {
        let Some(scale) = self.scale().filter(|_| (0..UNPLANNED).contains(&number)) else {
            return if number == LARGEST { self.largest } else { SMALL_BYTES };
        };
        let stream = &mut self.stream(number as u64);
        let power = 1 << stream.between(SMALL_BYTES.ilog2().into(), scale.ilog2().into());
        let size = match stream.below(8) {
            0 => scale,
            1 => stream.between(power - 1, power + 1),
            // With a header, it may just fill a page or a buffer.
            2 => power - stream.below(power.min(64)),
            3 => stream.between(power / 2, power),
            _ => stream.between(scale / 2, scale),
        };
        let age = number as u64 + EARLY;
        let budget = match self.is_of_sets {
            true => BUDGET_OF_SETS_BYTES.max(2 * scale) * EARLY / age,
            false => BUDGET_BYTES.max(4 * scale),
        };
        let is_affordable = stream.below(size * age) < budget;
        if is_affordable { size.clamp(SMALL_BYTES, self.largest) } else { SMALL_BYTES }
    }

    fn text(self, number: i64) -> String {
        let (mut text, size) = (format!("{number}-"), self.size(number) as usize);
        let mut rest = &FILLER[(finish(number as u64) % PERIOD) as usize..];
        while text.len() < size {
            text += &rest[..rest.len().min(size - text.len())];
            rest = &FILLER;
        }
        text
    }

    /// The argument of a function of the workload, as it is sent.
    pub(crate) fn pad(self, function: &str, argument: &Value) -> Value {
        const WITH_VALUES: [&str; 9] = [
            ACKNOWLEDGE,
            "add",
            "append",
            "cas",
            "contains",
            "delete",
            "publish",
            "remove",
            "write",
        ];
        match argument {
            Value::Integer(number) if WITH_VALUES.contains(&function) => {
                self.text(*number).as_str().into()
            }
            Value::List(parts) => Value::list(parts.iter().map(|part| self.pad(function, part))),
            other => other.clone(),
        }
    }

    /// The number of a value.
    ///
    /// Errors: how it differs from what was written; `None` if it does not begin like a value.
    pub(crate) fn verify(self, found: &str) -> Result<i64, Option<String>> {
        let number = number_of(found).ok_or(None)?;
        let written = self.text(number);
        if written == found {
            return Ok(number);
        }
        let same = written.bytes().zip(found.bytes()).take_while(|(a, b)| a == b).count();
        let (size, read) = (written.len(), found.len());
        Err(Some(match same {
            _ if same == read => {
                format!("the value {number}, cut off after {read} of its {size} bytes")
            }
            _ if same == size => {
                format!("the value {number} of {size} bytes, followed by {} more", read - size)
            }
            _ => format!(
                "{read} bytes, of which only the first {same} are those of the value {number} of {size} bytes"
            ),
        }))
    }
}

fn number_of(text: &str) -> Option<i64> {
    let (end, _) = text.match_indices('-').find(|(at, _)| *at > 0)?;
    text[..end].parse().ok()
}

/// Whether a text is a value or a part of one, and no message.
pub(crate) fn is_padded(text: &str) -> bool {
    const WORD_BYTES_MAX: usize = 40;
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    is_word && (number_of(text).is_some() || text.len() > WORD_BYTES_MAX)
}

/// A result with the numbers of its values.
///
/// Errors: one of them is damaged.
pub(crate) fn strip(result: Value, shape: Shape, context: &SystemContext) -> Result<Value, Gap> {
    let Some(padding) = context.workload.padding else { return Ok(result) };
    let number = |value: &Value| match value {
        Value::Nil => Ok(Value::Nil),
        Value::Text(text) => (padding.verify(text).map(Value::Integer))
            .map_err(|how| how.unwrap_or_else(|| shown(text, context))),
        other => Err(format!("{other} without its letters")),
    };
    let item = |item: &Value| match item.as_pair() {
        Some((offset, entry)) => Ok(Value::pair(offset.clone(), number(entry)?)),
        None => number(item),
    };
    let stripped = match (shape, result.as_list()) {
        (Shape::Value, _) => number(&result),
        (Shape::Elements | Shape::Entries, Some(items)) => {
            items.iter().map(item).collect::<Result<Vec<_>, _>>().map(Value::list)
        }
        // A change may repeat its value.
        (Shape::Nothing, _) => Ok(Value::Nil),
        _ => Ok(result),
    };
    stripped.map_err(|shown| {
        let gap = Gap::lasting(
            format!("the answer is {shown}"),
            "correct `value`, or store values as texts",
        );
        Gap {
            malformed: Some(Malformed { shown, ending: Ending::Marked, may_be_absence: false }),
            ..gap
        }
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{LARGEST, Padding};

    fn padding(seed: u64) -> Padding {
        Padding { largest: 1_000_000, seed, is_of_sets: false }
    }

    #[test]
    fn sizes_cover_all_orders_of_magnitude_and_a_run_stays_cheap() {
        let runs = Vec::from_iter(
            (0..40).map(|seed| Vec::from_iter((1..1_000).map(|one| padding(seed).size(one)))),
        );
        let small = runs.iter().filter(|run| run.iter().all(|size| *size == 16)).count();
        assert!((12..=28).contains(&small), "{small}");
        assert!(runs.iter().all(|run| run.iter().sum::<u64>() < 48 << 20));
        let sizes = BTreeSet::from_iter(runs.into_iter().flatten());
        assert!([4_095, 4_096, 4_097, 65_536].iter().all(|size| sizes.contains(size)));
        assert_eq!(sizes.last(), Some(&1_000_000));
    }

    #[test]
    fn sets_stay_small_in_a_burst() {
        for padding in (0..20).map(|seed| Padding { is_of_sets: true, ..padding(seed) }) {
            assert!((1..16_000).map(|one| padding.size(one)).sum::<u64>() < 8_000_000);
        }
    }

    #[test]
    fn only_the_whole_text_is_the_value() {
        let (text, verify) = (padding(0).text(LARGEST), |text: &str| padding(1).verify(text));
        assert_eq!((verify(&text), verify(&padding(1).text(-3))), (Ok(LARGEST), Ok(-3)));
        let told = |text: &str| verify(text).unwrap_err().unwrap();
        assert!(told(&text[..512]).ends_with("cut off after 512 of its 1000000 bytes"));
        assert!(told(&format!("{text}ab")).ends_with("followed by 2 more"));
        assert!(told(&format!("{}7{}", &text[..99], &text[100..])).contains("only the first 99 "));
        assert_eq!(verify(&text[20..]), Err(None));
    }
}
