//! Small integers for values, so that a search compares machine words instead of texts.

use rustc_hash::FxHashMap;
use wrack_history::Value;

/// Numbers values in the order of their first occurrence. The initial value always has the number
/// [`INITIAL`]; it is `Nil` unless [`Self::start_at`] sets another one.
///
/// Shape: one table per key of a history. Bounds: 2^32 values.
#[derive(Clone, Debug, Default)]
pub struct Values {
    initial: Value,
    /// The numbers of small integers, by integer; 0 means that there is none.
    dense: Vec<u32>,
    /// The numbers of all other values.
    sparse: FxHashMap<Value, u32>,
    /// The number of values in the tables, without the initial one.
    numbered: u32,
}

/// The number of the initial value.
pub const INITIAL: u32 = 0;

impl Values {
    /// An integer belongs to the dense table if it is less than this factor times the number of
    /// numbered values. So the size of the table stays proportional to its use.
    const DENSE: usize = 8;

    /// Integers below this always belong to the dense table.
    const DENSE_MIN: usize = 256;

    /// Sets the initial value.
    ///
    /// # Panics
    /// If a value has been numbered already.
    pub fn start_at(&mut self, initial: &Value) {
        assert!(self.numbered == 0, "the initial value comes before all others");
        self.initial = initial.clone();
    }

    /// The number of a value; a new number at its first occurrence.
    pub fn number(&mut self, value: &Value) -> u32 {
        if *value == self.initial {
            return INITIAL;
        }
        let place = match value {
            Value::Integer(integer) => usize::try_from(*integer).unwrap_or(usize::MAX),
            _ => usize::MAX,
        };
        match self.dense.get(place) {
            Some(&number) if number != 0 => return number,
            _ => (),
        }
        if !self.sparse.is_empty()
            && let Some(number) = self.sparse.get(value)
        {
            return *number;
        }
        self.numbered = self.numbered.checked_add(1).expect("a key has fewer than 2^32 values");
        let reach = Self::DENSE_MIN.max(Self::DENSE * (self.numbered as usize + 1));
        if place < reach {
            if place >= self.dense.len() {
                self.dense.resize(place.max(reach / 2) + 1, 0);
            }
            self.dense[place] = self.numbered;
        } else {
            self.sparse.insert(value.clone(), self.numbered);
        }
        self.numbered
    }

    /// The value of a number, found by linear search; nil if no value has it.
    pub fn value(&self, number: u32) -> Value {
        if number == INITIAL {
            return self.initial.clone();
        }
        let dense = self.dense.iter().position(|other| *other == number);
        match dense {
            Some(integer) => (integer as i64).into(),
            None => numbered(&self.sparse, number),
        }
    }

    /// The number of numbered values, including the initial one.
    pub fn count(&self) -> usize {
        self.numbered as usize + 1
    }
}

/// The number of a value in a table; the next free one at its first occurrence.
pub(crate) fn number_in(numbers: &mut FxHashMap<Value, u32>, value: &Value) -> u32 {
    let next = numbers.len() as u32;
    match numbers.get(value) {
        Some(number) => *number,
        None => *numbers.entry(value.clone()).or_insert(next),
    }
}

/// The value with this number in a table, found by linear search; nil if there is none.
pub(crate) fn numbered(numbers: &FxHashMap<Value, u32>, number: u32) -> Value {
    let found = numbers.iter().find(|(_, other)| **other == number);
    found.map_or(Value::Nil, |(value, _)| value.clone())
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use super::Values;

    #[test]
    fn equal_values_have_one_number_and_the_initial_one_has_zero() {
        let mut values = Values::default();
        assert_eq!(values.number(&7.into()), 1);
        assert_eq!(values.number(&"a".into()), 2);
        assert_eq!(values.number(&7.into()), 1);
        assert_eq!(values.number(&Value::Nil), 0);
        assert_eq!(values.count(), 3);

        let mut values = Values::default();
        values.start_at(&7.into());
        assert_eq!(values.number(&Value::Nil), 1);
        assert_eq!(values.number(&7.into()), 0);
    }

    #[test]
    fn a_value_keeps_its_number_in_both_tables() {
        let mut values = Values::default();
        let integers = (0..2_000).map(|index| (index * 37) % 4_001 - 5);
        let seen: Vec<Value> = integers.map(Value::from).collect();
        let numbers: Vec<u32> = seen.iter().map(|value| values.number(value)).collect();
        assert_eq!(numbers, (1..=2_000).collect::<Vec<u32>>());
        let again: Vec<u32> = seen.iter().map(|value| values.number(value)).collect();
        assert_eq!(numbers, again);
        assert_eq!(values.number(&i64::MAX.into()), 2_001);
        assert_eq!(values.number(&i64::MIN.into()), 2_002);
        let back: Vec<Value> = numbers.iter().map(|number| values.value(*number)).collect();
        assert_eq!(back, seen);
    }
}
