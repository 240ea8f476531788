//! Transactions on many keys, each of which takes effect atomically.
//!
//! A fixed number of keys is in use at the same time. After [`WRITES_MAX`] writes, a key is
//! replaced by a new one, so lists remain short. All values are unique.
//! Source: the shape of Elle's own generator.

use wrack_history::Value;

use super::Kind;
use crate::Stream;

/// Largest number of micro-operations in a transaction. The smallest is 1.
const MICROS_MAX: u64 = 8;
const WRITES_MAX: u32 = 32;

#[derive(Clone, Debug)]
pub(super) struct Store {
    kind: Kind,
    /// The keys in use, and the number of writes of each.
    active: Vec<(usize, u32)>,
    /// For each key, the elements of the list, or all values of the register in order.
    values: Vec<Vec<Value>>,
    written: i64,
}

impl Store {
    /// Creates a store without values.
    pub fn new(kind: Kind, keys: u32) -> Self {
        let keys = keys as usize;
        Self {
            kind,
            active: (0..keys).map(|key| (key, 0)).collect(),
            values: vec![Vec::new(); keys],
            written: 0,
        }
    }

    /// Draws the micro-operations of a transaction. If `changes` is set, the first one is a write.
    pub fn ask(&mut self, stream: &mut Stream, changes: bool) -> Value {
        let count = 1 + stream.below(MICROS_MAX);
        let micro = |nth: u64| {
            let slot = stream.below(self.active.len() as u64) as usize;
            let writes = stream.below(2) == 0 || (changes && nth == 0);
            self.micro(slot, writes)
        };
        Value::list((0..count).map(micro).collect::<Vec<_>>())
    }

    fn micro(&mut self, slot: usize, writes: bool) -> Value {
        let (key, count) = &mut self.active[slot];
        let named = Value::from(*key as i64);
        if !writes {
            return Value::list(["r".into(), named, Value::Nil]);
        }
        *count += 1;
        if *count == WRITES_MAX {
            self.active[slot] = (self.values.len(), 0);
            self.values.push(Vec::new());
        }
        self.written += 1;
        let function = if self.kind == Kind::ListAppend { "append" } else { "w" };
        Value::list([function.into(), named, self.written.into()])
    }

    /// Applies a transaction and returns its result.
    /// Panics if [`Store::ask`] did not create the transaction.
    pub fn apply(&mut self, asked: &Value) -> Value {
        let micros = asked.as_list().expect("a transaction is a list");
        Value::list(micros.iter().map(|micro| self.answer(micro)).collect::<Vec<_>>())
    }

    fn answer(&mut self, micro: &Value) -> Value {
        let Some([function, key, value]) = micro.as_list() else {
            panic!("a micro-operation has three parts");
        };
        let values = &mut self.values[key.as_integer().expect("keys are numbers") as usize];
        if *value != Value::Nil {
            values.push(value.clone());
            return micro.clone();
        }
        let found = match self.kind {
            Kind::ListAppend => Value::list(values.iter().cloned()),
            _ => values.last().cloned().unwrap_or_default(),
        };
        Value::list([function.clone(), key.clone(), found])
    }
}
