//! Sets that only grow: LIN, and SETFULL with `immediate`, read by read.
//!
//! An element is *known* from the completion of its first ok add or of the first read that found
//! it. [`crate::consistency::linearizability`] requires that the sets that were read form a chain, and that no
//! call of a later phase completed before the invocation of one of an earlier phase. The following
//! conditions are equivalent. Each read is checked when it completes:
//! * For every element that it found, an add had been invoked, and it found no element twice.
//! * Let `since` be the latest of its invocation and the invocations of the adds whose elements it
//!   found. It found all elements that were known before `since`.
//! * Of this read and any earlier one, one found all elements that the other found.
//!
//! The invocation of a smaller read adds no condition, because that read is checked itself. The
//! sizes of reads represent the chain: two reads of one chain with the same size found the same
//! elements. The *rank* of an element is the size of the smallest read that found it. Let a read
//! have found the set S. It agrees with the next smaller read, of size n, iff n elements of S have
//! a rank of at most n. It agrees with the next larger one, of size m, iff no element of S has a
//! rank greater than m. So the cost of a read is proportional to its size.
//!
//! SETFULL requires the first condition, and with `immediate` the second for the read's own
//! invocation alone, for each element by itself. Only the end of the history shows whether a
//! missing element is found later.
//!
//! Memory: each element once, like the set itself, and the different sizes of the reads.
//!
//! Source: Jepsen's `set-full`; the rest is ours.

mod key;

use rustc_hash::FxHashMap;
use wrack_history::{Anomaly, Operation, Outcome, SmolStr, Value};

use super::{Online, anomaly};
use crate::support::shapes::fits;
use crate::support::words::{keyed, noun, short};
use key::{Key, Stop};

/// The conditions that reads must meet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Asked {
    Linearizable,
    /// No read returns an impossible element; with `immediate`, each read finds all known elements.
    Elements {
        immediate: bool,
    },
}

pub(super) struct Sets {
    asked: Asked,
    initial: Vec<Value>,
    keys: FxHashMap<SmolStr, Key>,
    held: usize,
    doubt: Option<String>,
}

impl Sets {
    pub fn linearizable(initial: &Value) -> Self {
        Self::new(initial, Asked::Linearizable)
    }

    pub fn found(initial: &Value, immediate: bool) -> Self {
        let mut this = Self::new(initial, Asked::Elements { immediate });
        if !immediate {
            let why = "only the end of the history shows whether a missing element is found later";
            this.doubt = Some(why.to_owned());
        }
        this
    }

    fn new(initial: &Value, asked: Asked) -> Self {
        let initial = initial.as_list().unwrap_or_default().to_vec();
        Self { asked, initial, keys: FxHashMap::default(), held: 0, doubt: None }
    }

    fn code(&self) -> &'static str {
        match self.asked {
            Asked::Linearizable => "LIN",
            Asked::Elements { .. } => "SETFULL",
        }
    }

    fn give_up(&mut self, operation: &Operation, why: String) {
        let key = self.keys.get_mut(&operation.key).expect("it was invoked");
        self.held -= key.held();
        key.give_up();
        self.doubt.get_or_insert(why);
    }

    /// Whether the operation does not belong to a set that only grows.
    fn is_other(&self, operation: &Operation) -> bool {
        match operation.function.as_str() {
            "add" => operation.is_ok() && matches!(operation.result, Value::Bool(_)),
            "read" => {
                let result = &operation.result;
                operation.is_ok() && !result.is_nil() && result.as_list().is_none()
            }
            _ => true,
        }
    }
}

impl Online for Sets {
    fn invoke(&mut self, operation: &Operation) {
        if !self.keys.contains_key(&operation.key) {
            let key = match self.asked {
                Asked::Linearizable => Key::started(&self.initial),
                Asked::Elements { .. } => Key::default(),
            };
            self.held += key.held();
            self.keys.insert(operation.key.clone(), key);
        }
        let linearizable = self.asked == Asked::Linearizable;
        if linearizable && self.is_other(operation) {
            let why = format!("{}: this check supports only grow-only sets", noun(operation));
            return self.give_up(operation, why);
        }
        if !linearizable
            && operation.function == "add"
            && self.initial.contains(&operation.argument)
        {
            let why = "is an initial element, and may have been found before";
            return self.give_up(operation, format!("{} {why}", short(&operation.argument)));
        }
        let key = self.keys.get_mut(&operation.key).expect("it is there");
        let before = key.held();
        match operation.function.as_str() {
            _ if key.given_up => return,
            "add" => key.begin(operation),
            "remove" | "delete" => key.remove(&operation.argument),
            _ => return,
        }
        self.held = self.held + key.held() - before;
    }

    fn complete(&mut self, operation: &Operation) -> Option<Anomaly> {
        if self.asked == Asked::Linearizable && self.is_other(operation) {
            let why = format!("{}: this check supports only grow-only sets", noun(operation));
            self.give_up(operation, why);
        }
        if operation.is_ok() && (operation.function == "contains" || !fits(operation, "set")) {
            self.give_up(operation, format!("{} is not a read of a whole set", noun(operation)));
        }
        let (asked, code) = (self.asked, self.code());
        let key = self.keys.get_mut(&operation.key).expect("it was invoked");
        if key.given_up {
            return None;
        }
        let before = key.held();
        let broken = match (operation.function.as_str(), operation.outcome) {
            ("add", Outcome::Ok) => key.acknowledge(operation),
            ("add", Outcome::Fail) => key.take_back(operation),
            ("remove" | "delete", Outcome::Fail) => Err(Stop::Doubt(format!(
                "{} failed, and it is unknown whether reads missed the element because of it",
                keyed(operation)
            ))),
            ("read", Outcome::Ok) => key.read(operation, asked, &self.initial),
            _ => Ok(()),
        };
        self.held = self.held + key.held() - before;
        match broken {
            Ok(()) => None,
            Err(Stop::Doubt(why)) => {
                self.give_up(operation, why);
                None
            }
            Err(Stop::Broken(why, others)) => Some(anomaly(code, operation, why, others)),
        }
    }

    fn held(&self) -> usize {
        self.held
    }

    fn doubt(&self) -> Option<&str> {
        self.doubt.as_deref()
    }
}
