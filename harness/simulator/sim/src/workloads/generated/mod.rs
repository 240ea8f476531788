//! Generates histories whose correct verdict is known, to test and benchmark checkers.
//!
//! Clients in a closed loop access atomic objects, so the history is linearizable. If requested,
//! the generator then replaces one result so that provably no linearization exists. A history is a
//! pure function of its [`Shape`] on all platforms.
//!
//! * `client` schedules when operations are invoked, take effect and complete;
//! * `object` implements an atomic object of each kind;
//! * `mutation` replaces results, with one rule per kind.

mod client;
mod mutation;
mod object;
mod transactions;

use wrack_history::{History, SmolStr, Truth};

/// The type of the objects in a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `read` and `write`.
    Register,
    /// `read`, `write`, and `cas` with `[expected, new]`.
    CasRegister,
    /// `append`, and `read` of the whole list.
    List,
    /// `enqueue` and `dequeue`; an empty queue returns nil.
    Queue,
    /// `push` and `pop`; an empty stack returns nil.
    Stack,
    /// `add` and `remove`, which return whether they changed the set, and `contains`.
    Set,
    /// `add` of an element, and `read` of all elements.
    GrowingSet,
    /// `add` of 1, and `read` of the sum.
    Counter,
    /// `append`, which returns the offset, and `read` of a few entries from an offset on.
    Log,
    /// `acquire` and `release`; `acquire` fails if the mutex is held.
    Mutex,
    /// `txn` of `append` and `r` on several lists.
    ListAppend,
    /// `txn` of `w` and `r` on several registers.
    RwRegister,
}

impl Kind {
    /// The sequential model of its objects, by name.
    pub fn model(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::CasRegister => "cas-register",
            Self::List => "list",
            Self::Queue => "queue",
            Self::Stack => "stack",
            Self::Set => "set",
            Self::GrowingSet => "g-set",
            Self::Counter => "counter",
            Self::Log => "log",
            Self::Mutex => "mutex",
            Self::ListAppend => "list-append",
            Self::RwRegister => "rw-register",
        }
    }

    /// Whether the operations are transactions on several keys.
    pub fn is_transactional(self) -> bool {
        matches!(self, Self::ListAppend | Self::RwRegister)
    }
}

/// The parameters of a generated history.
///
/// Bounds: memory is proportional to the number of operations. For lists and growing sets it is
/// quadratic in the operations per key, because each read returns all elements; use about 10,000
/// operations at most.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// The type of its objects.
    pub kind: Kind,
    /// Number of objects, at least 1; for transactions, of keys in use at the same time.
    pub keys: u32,
    /// Number of clients, at least 1. This is also the approximate number of concurrent operations.
    pub clients: u32,
    /// Number of operations, at least 1.
    pub operations: u32,
    /// Number of different values of registers, or of different elements of sets. 0 makes all
    /// written values of registers unique. Lists, queues and stacks always use unique values.
    pub values: u32,
    /// Number of operations that never complete. All of them can change an object.
    pub doubtful: u32,
    /// Whether one result is replaced so that the history is not linearizable.
    pub mutated: bool,
    /// The seed of all random draws.
    pub seed: u64,
}

impl Shape {
    /// A valid history of one key and 8 clients, in which values are unique and all operations complete.
    pub const fn plain(kind: Kind, operations: u32) -> Self {
        Self {
            kind,
            keys: 1,
            clients: 8,
            operations,
            values: 0,
            doubtful: 0,
            mutated: false,
            seed: 1,
        }
    }
}

/// A history and its correct verdict.
#[derive(Clone, Debug)]
pub struct Generated {
    /// The history.
    pub history: History,
    /// Whether the history is linearizable, and why not.
    pub truth: Truth,
}

/// Why a history cannot be generated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GenerateError {
    /// A number must be at least 1.
    #[error("a history needs at least one {0}")]
    Nothing(&'static str),
    /// The number of indeterminate operations exceeds the number of operations.
    #[error("{doubtful} of {operations} operations cannot be indeterminate")]
    TooDoubtful {
        /// Requested number of indeterminate operations.
        doubtful: u32,
        /// Number of operations.
        operations: u32,
    },
    /// No operation has a result that can be replaced.
    #[error("no operation of this history has a result to replace: use more operations")]
    NothingToMutate,
}

/// Generates a history.
///
/// Errors: invalid parameters.
pub fn generate(shape: &Shape) -> Result<Generated, GenerateError> {
    let &Shape { keys, clients, operations, doubtful, .. } = shape;
    for (number, what) in [(keys, "key"), (clients, "client"), (operations, "operation")] {
        if number == 0 {
            return Err(GenerateError::Nothing(what));
        }
    }
    if shape.kind == Kind::Set && shape.values == 0 {
        return Err(GenerateError::Nothing("element"));
    }
    if doubtful > operations {
        return Err(GenerateError::TooDoubtful { doubtful, operations });
    }
    let mut operations = client::operations(shape);
    let mutation = match shape.mutated {
        true => Some(mutation::mutate(shape.kind, &mut operations)?),
        false => None,
    };
    Ok(Generated {
        history: History { operations, nemesis: Vec::new() },
        truth: Truth {
            model: SmolStr::new_static(shape.kind.model()),
            linearizable: mutation.is_none(),
            mutation,
        },
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::{Operation, Outcome};

    use super::{GenerateError, Kind, Shape, generate};

    const KINDS: [Kind; 10] = [
        Kind::Register,
        Kind::CasRegister,
        Kind::List,
        Kind::Queue,
        Kind::Stack,
        Kind::Set,
        Kind::GrowingSet,
        Kind::Counter,
        Kind::Log,
        Kind::Mutex,
    ];

    fn shape(kind: Kind) -> Shape {
        Shape { keys: 2, clients: 4, values: 5, doubtful: 9, seed: 7, ..Shape::plain(kind, 400) }
    }

    #[test]
    fn a_history_has_the_requested_shape() {
        for kind in KINDS {
            let history = generate(&shape(kind)).unwrap().history;
            let operations = &history.operations;
            assert_eq!(operations.len(), 400);
            assert_eq!(history.counts().info, 9);
            assert_eq!(history.by_key().len(), 2);
            assert!(operations.is_sorted_by_key(|operation| operation.invoke.index));
            let doubtful = operations.iter().filter(|operation| operation.is_info());
            for one in doubtful {
                assert!(!matches!(one.function.as_str(), "read" | "contains"), "{one:?}");
                let later = operations.iter().filter(|other| other.invoke > one.invoke);
                assert!(later.clone().all(|other| other.process != one.process), "{one:?}");
            }
        }
    }

    #[test]
    fn a_process_has_one_open_operation_at_most() {
        let history = generate(&shape(Kind::CasRegister)).unwrap().history;
        for (index, one) in history.operations.iter().enumerate() {
            let mut later = history.operations[index + 1..].iter();
            let next = later.find(|other| other.process == one.process);
            assert!(next.is_none_or(|next| one.complete < next.invoke), "{one:?} {next:?}");
        }
    }

    #[test]
    fn the_same_shape_gives_the_same_history_and_another_seed_another_one() {
        let history = |seed| generate(&Shape { seed, ..shape(Kind::Queue) }).unwrap().history;
        assert_eq!(history(7), history(7));
        assert_ne!(history(7), history(8));
    }

    /// Seeds identify histories, so the streams, their scaling and the order of draws must not
    /// change. This test compares one history exactly.
    #[test]
    fn a_history_never_changes() {
        let history = generate(&Shape { operations: 6, doubtful: 1, ..shape(Kind::CasRegister) });
        let lines: Vec<String> = history
            .unwrap()
            .history
            .operations
            .iter()
            .map(|one| {
                let (invoke, complete) = (one.invoke, one.complete.index.min(99));
                format!(
                    "p{} {} {} {} = {} {}..{complete} @{}",
                    one.process,
                    one.function,
                    one.key,
                    one.argument,
                    one.result,
                    invoke.index,
                    invoke.ns
                )
            })
            .collect();
        let expected = [
            "p0 cas k0 [4, 2] = false 0..9 @10",
            "p1 write k1 5 = nil 1..6 @417",
            "p3 write k1 2 = nil 2..99 @1178",
            "p2 cas k0 [2, 3] = false 3..4 @3000",
            "p2 cas k1 [5, 3] = true 5..7 @42595",
            "p7 write k1 5 = nil 8..10 @107169",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn a_mutation_changes_only_the_operations_that_it_names() {
        for kind in KINDS {
            let right = generate(&shape(kind)).unwrap();
            let wrong = generate(&Shape { mutated: true, ..shape(kind) }).unwrap();
            let mutation = wrong.truth.mutation.unwrap();
            assert!(!wrong.truth.linearizable && right.truth.linearizable);
            let pairs = right.history.operations.iter().zip(&wrong.history.operations);
            let changed: Vec<u64> = pairs.filter(|(a, b)| a != b).map(|(a, _)| a.id).collect();
            let mut named = mutation.operations.clone();
            named.sort_unstable();
            assert_eq!(changed, named, "{kind:?}");
            let middle = 200u64.abs_diff(changed[0]);
            assert!(middle < 150, "{kind:?} {}: {middle} from the middle", mutation.kind);
        }
    }

    #[test]
    fn the_expected_mutations_are_found() {
        let kind = |kind, values, clients| {
            let shape =
                Shape { values, clients, mutated: true, seed: 7, ..Shape::plain(kind, 1_000) };
            generate(&shape).unwrap().truth.mutation.unwrap().kind
        };
        assert_eq!(kind(Kind::Register, 0, 64), "stale-read");
        assert_eq!(kind(Kind::Register, 5, 4), "stale-read");
        assert_eq!(kind(Kind::Register, 2, 64), "never-written");
        assert_eq!(kind(Kind::CasRegister, 5, 4), "stale-read");
        assert_eq!(kind(Kind::List, 0, 8), "truncated-read");
        assert_eq!(kind(Kind::Queue, 0, 8), "swapped-pair");
        assert_eq!(kind(Kind::Stack, 0, 8), "swapped-pair");
        assert_eq!(kind(Kind::Set, 20, 8), "removed-element");
        assert_eq!(kind(Kind::GrowingSet, 0, 8), "missing-element");
        assert_eq!(kind(Kind::Counter, 0, 8), "lost-add");
        assert_eq!(kind(Kind::Log, 0, 8), "never-written");
        assert_eq!(kind(Kind::Mutex, 0, 8), "held-twice");
    }

    #[test]
    fn a_cas_that_observes_another_value_is_ok() {
        let history = generate(&shape(Kind::CasRegister)).unwrap().history;
        let refused = |one: &&Operation| one.result == false.into();
        assert!(history.operations.iter().filter(refused).count() > 10);
        assert!(history.operations.iter().all(|one| one.outcome != Outcome::Fail));
    }

    #[test]
    fn a_mutex_is_released_by_its_holder() {
        let history = generate(&Shape { doubtful: 0, ..shape(Kind::Mutex) }).unwrap().history;
        let count = |function: &str, outcome| {
            let of = |one: &&Operation| one.function == function && one.outcome == outcome;
            history.operations.iter().filter(of).count()
        };
        assert!(count("acquire", Outcome::Ok) > 50 && count("acquire", Outcome::Fail) > 50);
        assert!(count("acquire", Outcome::Ok).abs_diff(count("release", Outcome::Ok)) <= 2);
        assert_eq!(count("release", Outcome::Fail), 0);
    }

    #[test]
    fn invalid_parameters_are_refused() {
        let refused = |shape: Shape| generate(&shape).unwrap_err();
        let some = shape(Kind::Set);
        assert_eq!(refused(Shape { keys: 0, ..some }), GenerateError::Nothing("key"));
        assert_eq!(refused(Shape { values: 0, ..some }), GenerateError::Nothing("element"));
        assert_eq!(
            refused(Shape { doubtful: 401, ..some }).to_string(),
            "401 of 400 operations cannot be indeterminate"
        );
        let nothing = Shape { operations: 1, doubtful: 1, mutated: true, ..some };
        assert_eq!(refused(nothing), GenerateError::NothingToMutate);
    }
}
