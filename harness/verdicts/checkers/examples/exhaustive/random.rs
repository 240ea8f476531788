//! Random histories for every model, and their comparison with its oracle.
//!
//! In half of them, an object applies the operations in some order that respects time and provides
//! the results, so they are known to be valid. In a quarter one result is replaced by a random one,
//! and in a quarter all are.

#![allow(dead_code, reason = "the example, its test and the tests of the library each use a part")]

#[path = "oracles.rs"]
pub mod oracles;

use wrack_checkers::{Evidence, KeyVerdict, verdicts};
use wrack_guarantees::sequential::Specification;
use wrack_history::{History, Moment, Operation, Outcome, Value, Verdict};

use super::objects::{Asked, Draw, Object, Style};

/// The minimum and the maximum number of operations.
const OPERATIONS: (u64, u64) = (5, 8);

/// A plain generator of numbers for tests: xorshift64*, Vigna 2016.
pub struct XorShift(u64);

impl XorShift {
    pub fn new(seed: u64) -> Self {
        // Similar seeds must give different numbers, and a state of 0 would give only 0.
        let mut dice = Self(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1);
        (0..8).for_each(|_| _ = dice.below(2));
        dice
    }

    /// A number below `bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 32) % bound
    }
}

#[derive(Debug)]
pub struct Random {
    pub model: &'static str,
    /// The initial value of the object; nil for the default of its model.
    pub initial: Value,
    pub history: History,
    /// How they were drawn.
    pub style: Style,
    /// Whether an object provided all results.
    pub is_true: bool,
}

impl Random {
    /// Generates a history of 5 to 8 operations.
    pub fn new(object: &Object, dice: &mut XorShift) -> Self {
        let count = OPERATIONS.0 + dice.below(OPERATIONS.1 - OPERATIONS.0 + 1);
        Self::of(object, count, dice)
    }

    /// Generates a history of `count` operations.
    pub fn of(object: &Object, count: u64, dice: &mut XorShift) -> Self {
        let style = Style { unique: dice.below(2) == 0, plain: dice.below(2) == 0 };
        let start = object.start(&mut Draw { dice, style, number: 0 });
        Self::started(object, (style, start), count, dice)
    }

    /// Generates a history of three keys, whose operations overlap.
    pub fn of_keys(object: &Object, dice: &mut XorShift) -> Self {
        let style = Style { unique: dice.below(2) == 0, plain: dice.below(2) == 0 };
        let start = object.start(&mut Draw { dice, style, number: 0 });
        let mut parts = [0, 1, 2].map(|key: u64| {
            let count = OPERATIONS.0 + dice.below(OPERATIONS.1 - OPERATIONS.0 + 1);
            let mut part = Self::started(object, (style, start.clone()), count, dice);
            for one in &mut part.history.operations {
                (one.key, one.id) = (format!("k{key}").into(), 3 * one.id + key);
                one.process = one.id as u32;
                for at in [&mut one.invoke, &mut one.complete] {
                    at.index = at.index.saturating_mul(3).saturating_add(key);
                }
            }
            part
        });
        let all = parts.iter_mut().flat_map(|part| part.history.operations.drain(..));
        let mut operations: Vec<Operation> = all.collect();
        operations.sort_by_key(|operation| operation.invoke.index);
        let (history, is_true) =
            (History { operations, nemesis: Vec::new() }, parts.iter().all(|part| part.is_true));
        Self { model: object.model, initial: start.0, history, style, is_true }
    }

    /// Generates operations on an object with this initial value and this state.
    fn started(
        object: &Object,
        (style, (initial, mut held)): (Style, (Value, Vec<Value>)),
        count: u64,
        dice: &mut XorShift,
    ) -> Self {
        let (reach, room) = (1 + dice.below(12), count.max(OPERATIONS.1));
        let mut operations: Vec<Operation> = (0..count)
            .map(|number| {
                let (function, argument) = (object.ask)(&mut Draw { dice, style, number });
                operation(number, (function, argument), (reach, room), dice)
            })
            .collect();
        let (kind, wrong) = (dice.below(4), dice.below(count));
        for place in in_order_of_effect(&operations, room, dice) {
            let one = &mut operations[place];
            let number = one.id;
            let answer = (object.answer)(&mut held, one, &mut Draw { dice, style, number });
            if !one.is_ok() {
                continue;
            }
            if kind == 0 || kind == 1 && number == wrong {
                one.result = (object.guess)(one, &mut Draw { dice, style, number });
            } else if let Some(answer) = answer {
                one.result = answer;
            } else {
                one.outcome = Outcome::Fail;
            }
        }
        operations.sort_by_key(|operation| operation.invoke.index);
        let history = History { operations, nemesis: Vec::new() };
        Self { model: object.model, initial, history, style, is_true: kind > 1 }
    }

    /// What the history is judged by.
    pub fn specification(&self) -> Specification<'_> {
        Specification { initial: &self.initial, ..Specification::of(self.model) }
    }

    /// Checks the history in both ways, and returns whether all keys are valid.
    /// Panics if the verdicts differ, or contradict the known one.
    pub fn compare(&self) -> bool {
        self.valid_keys().into_iter().all(|is_valid| is_valid)
    }

    /// The same for each key.
    pub fn valid_keys(&self) -> Vec<bool> {
        let Self { model, initial, history, is_true, .. } = self;
        let evidence = Evidence { initial, ..Evidence::of_history(history, model) };
        let compare = |key: KeyVerdict| {
            let expected = oracles::is_linearizable(model, initial, &history.operations, &key.key);
            let agreed = if expected { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(key.verdict, agreed, "{key:?} of {self}");
            assert!(expected || !is_true, "an object has given these answers: {self}");
            expected
        };
        verdicts(&evidence).into_iter().map(compare).collect()
    }
}

impl std::fmt::Display for Random {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        writeln!(f, "{} from {}", self.model, self.initial)?;
        self.history.operations.iter().try_for_each(|one| {
            let Operation { session, key, function, argument, outcome, result, .. } = one;
            let span = (one.invoke.ns, one.complete.ns);
            writeln!(f, "{session} {key} {function} {argument} {span:?} {outcome:?} {result}")
        })
    }
}

/// An operation without a result. Its interval begins in one of `2 * room` slots, and is up to `reach`
/// slots long.
fn operation(
    id: u64,
    (function, argument): Asked,
    (reach, room): (u64, u64),
    dice: &mut XorShift,
) -> Operation {
    let outcome = match dice.below(16) {
        0..3 => Outcome::Info,
        3 => Outcome::Fail,
        _ => Outcome::Ok,
    };
    let at = |index: u64| Moment { index, ns: index };
    let invoke = dice.below(2 * room) * 4 * room + id;
    let complete = invoke + 2 * room + dice.below(reach) * 4 * room;
    Operation {
        id,
        process: id as u32,
        session: 0,
        key: "k".into(),
        function: function.into(),
        argument,
        result: Value::Nil,
        outcome,
        invoke: at(invoke),
        complete: if outcome == Outcome::Info { Moment::NEVER } else { at(complete) },
        details: None,
    }
}

/// Positions of the operations that take effect, in the order of random moments of their intervals.
fn in_order_of_effect(operations: &[Operation], room: u64, dice: &mut XorShift) -> Vec<usize> {
    let mut moments: Vec<(u64, usize)> = Vec::new();
    for (place, one) in operations.iter().enumerate() {
        let invoke = one.invoke.index;
        match one.outcome {
            Outcome::Ok => moments.push((invoke + dice.below(one.complete.index - invoke), place)),
            Outcome::Info if dice.below(2) == 0 => {
                moments.push((invoke + dice.below(32 * room), place));
            }
            Outcome::Info | Outcome::Fail => (),
        }
    }
    moments.sort_unstable();
    moments.into_iter().map(|(_, place)| place).collect()
}

/// Whether the operations of one key are linearizable, according to the oracle of the model.
pub fn every_order(specification: Specification<'_>, operations: &[Operation]) -> bool {
    let Specification { model, initial, .. } = specification;
    operations
        .iter()
        .take(1)
        .all(|one| oracles::is_linearizable(model, initial, operations, &one.key))
}
