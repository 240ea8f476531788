//! Atomic objects: the effects and results of their operations.

use std::collections::{BTreeSet, VecDeque};

use wrack_history::{Operation, Value};

use super::Kind;

#[derive(Clone, Debug)]
pub(super) enum Object {
    Register(Value),
    List(Vec<Value>),
    /// A queue or a stack, the oldest element first.
    Line(VecDeque<Value>),
    Set(BTreeSet<Value>),
    /// A set without removals.
    Growing(BTreeSet<Value>),
    Counter(i64),
    Log(Vec<Value>),
    Mutex(bool),
}

impl Object {
    /// The initial state of an object.
    pub fn new(kind: Kind) -> Self {
        match kind {
            Kind::Register | Kind::CasRegister => Self::Register(Value::Nil),
            Kind::List => Self::List(Vec::new()),
            Kind::Queue | Kind::Stack => Self::Line(VecDeque::new()),
            Kind::Set => Self::Set(BTreeSet::new()),
            Kind::GrowingSet => Self::Growing(BTreeSet::new()),
            Kind::Counter => Self::Counter(0),
            Kind::Log => Self::Log(Vec::new()),
            Kind::Mutex => Self::Mutex(false),
            // Transactions use a `Store` instead.
            Kind::ListAppend | Kind::RwRegister => Self::Register(Value::Nil),
        }
    }

    /// Number of entries of a log; 0 for other objects.
    pub fn entries(&self) -> u64 {
        if let Self::Log(log) = self { log.len() as u64 } else { 0 }
    }

    /// The value of a register; nil for other objects.
    pub fn value(&self) -> Value {
        match self {
            Self::Register(value) => value.clone(),
            _ => Value::Nil,
        }
    }

    /// Applies an operation and returns its result; `None` if the operation fails.
    /// Panics if the object does not support the function.
    pub fn apply(&mut self, operation: &Operation) -> Option<Value> {
        if let (Self::Mutex(held), function) = (&mut *self, operation.function.as_str()) {
            let acquires = function == "acquire";
            return (*held != acquires).then(|| {
                *held = acquires;
                Value::Nil
            });
        }
        Some(self.answer(operation))
    }

    fn answer(&mut self, operation: &Operation) -> Value {
        let argument = &operation.argument;
        match (self, operation.function.as_str()) {
            (Self::Register(value), "read") => value.clone(),
            (Self::Register(value), "write") => {
                value.clone_from(argument);
                Value::Nil
            }
            (Self::Register(value), "cas") => {
                let (expected, new) = argument.as_pair().expect("a cas takes a pair");
                let succeeds = value == expected;
                if succeeds {
                    value.clone_from(new);
                }
                succeeds.into()
            }
            (Self::List(list), "read") => Value::list(list.iter().cloned()),
            (Self::List(list), "append") => {
                list.push(argument.clone());
                Value::Nil
            }
            (Self::Line(line), "enqueue" | "push") => {
                line.push_back(argument.clone());
                Value::Nil
            }
            (Self::Line(line), "dequeue") => line.pop_front().unwrap_or_default(),
            (Self::Line(line), "pop") => line.pop_back().unwrap_or_default(),
            (Self::Set(set), "add") => set.insert(argument.clone()).into(),
            (Self::Set(set), "remove") => set.remove(argument).into(),
            (Self::Set(set), "contains") => set.contains(argument).into(),
            (Self::Growing(set), "add") => {
                set.insert(argument.clone());
                Value::Nil
            }
            (Self::Growing(set), "read") => Value::list(set.iter().cloned()),
            (Self::Counter(sum), "add") => {
                *sum += argument.as_integer().expect("a number is added");
                Value::Nil
            }
            (Self::Counter(sum), "read") => (*sum).into(),
            (Self::Log(log), "append") => {
                log.push(argument.clone());
                (log.len() as i64 - 1).into()
            }
            (Self::Log(log), "read") => {
                let (from, count) =
                    argument.as_pair().expect("a read contains an offset and a count");
                let [from, count] =
                    [from, count].map(|number| number.as_integer().unwrap_or(0) as usize);
                Value::list(log.iter().skip(from).take(count).cloned())
            }
            (object, function) => panic!("{object:?} has no function {function}"),
        }
    }
}
