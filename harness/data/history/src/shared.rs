//! Shares equal lists inside of values in memory.
//!
//! The writes of a transaction are both in its argument and in its result, and most values that it
//! reads were read before. Without sharing, such a history needs several times as much memory as
//! its file.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use rustc_hash::FxHasher;

use crate::value::Value;

/// Number of remembered lists. It covers transactions that are close in time.
const SLOTS: usize = 1 << 16;

/// Recently seen lists, each in the slot of its hash.
#[derive(Debug, Default)]
pub struct Shared {
    slots: Vec<Value>,
}

impl Shared {
    /// Replaces lists that are elements of this value by equal lists that were seen before.
    pub fn share(&mut self, value: &mut Value) {
        let Value::List(elements) = value else { return };
        let Some(elements) = Arc::get_mut(elements) else { return };
        for element in elements.iter_mut().filter(|element| matches!(element, Value::List(_))) {
            self.slots.resize(SLOTS, Value::Nil);
            let mut hasher = FxHasher::default();
            element.hash(&mut hasher);
            let slot = &mut self.slots[hasher.finish() as usize % SLOTS];
            if slot == element {
                *element = slot.clone();
            } else {
                *slot = element.clone();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_that_was_seen_before_is_held_once() {
        let micro = |value: i64| Value::list(["append".into(), 1.into(), value.into()]);
        let place =
            |value: &Value, at: usize| value.as_list().unwrap()[at].as_list().unwrap().as_ptr();
        let mut asked = Value::list([micro(1), micro(2)]);
        let mut answered = Value::list([micro(1), micro(3), 4.into()]);
        let mut shared = Shared::default();
        shared.share(&mut asked);
        shared.share(&mut answered);
        assert_eq!(answered, Value::list([micro(1), micro(3), 4.into()]));
        assert_eq!(place(&asked, 0), place(&answered, 0));
        assert_ne!(place(&asked, 1), place(&answered, 1));
    }
}
