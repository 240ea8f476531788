//! The functions of Wrack's models, and their names in other tools.

use wrack_history::value::Value;

use super::transactions::Objects;

/// The functions of one model.
#[derive(Debug)]
pub struct Vocabulary {
    pub model: &'static str,
    /// Whether `[key value]` in place of a value can contain a key.
    pub keys: Keys,
    pub functions: &'static [Function],
}

/// Whether `[key value]` in place of a value can contain a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// Yes: the history can have many independent objects.
    Independent,
    /// No: it is always a value.
    None,
}

/// One function.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    /// Its names in other tools.
    pub foreign: &'static [&'static str],
    pub takes: Takes,
    pub gives: Gives,
}

/// The meaning of an invocation's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Takes {
    /// Ignored.
    Nothing,
    /// The argument.
    Value,
    /// The added amount, multiplied by this factor; 1 if it is absent.
    Amount(i64),
    /// `[expected new]`.
    Cas,
    /// The map `{:from :to :amount}`, or a list of these three values.
    Transfer,
    /// An account and its initial balance: `[account balance]`, or a map of both.
    Account,
    /// Micro-operations `[function key value]`.
    Micros,
    /// A map of keys and values. This micro-operation is applied to each of them.
    MicrosOf(&'static str),
    /// Micro-operations of a transaction on objects of this type.
    Transaction(Objects),
}

/// The meaning of an `ok` completion's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gives {
    /// The argument or nothing; ignored.
    Nothing,
    /// The argument, nothing, or the new sum.
    Sum,
    /// The result; nil if there is no value.
    Value,
    /// The value of a register or key; nil if it has none, or if the result is unknown.
    Read,
    /// A boolean. Any other value is ignored and means `true`.
    Success,
    /// A boolean. Any other value is ignored, and the result is unknown.
    Truth,
    /// A map of accounts and balances.
    Balances,
    /// The micro-operations with the results of the reads.
    Micros,
    /// The micro-operations of a transaction with the results of the reads.
    Transaction,
}

impl Vocabulary {
    /// The vocabulary of a built-in model; `None` for other models.
    pub fn of(model: &str) -> Option<&'static Self> {
        ALL.iter().find(|vocabulary| vocabulary.model == model)
    }

    /// The function with this name in any tool. `compareAndSet`, `compare_and_set` and
    /// `compare-and-set` are equal.
    pub fn function(&self, foreign: &str) -> Option<&'static Function> {
        let exact = |name: &&str| *name == foreign;
        let alike = |name: &&str| letters(name).eq(letters(foreign));
        let find = |is: &dyn Fn(&&str) -> bool| {
            self.functions
                .iter()
                .find(|function| function.foreign.iter().any(is) || is(&function.name))
        };
        find(&exact).or_else(|| find(&alike))
    }

    /// The function of an operation that does not name one, if the model has only transactions.
    pub fn implied(&self) -> Option<&'static str> {
        match self.functions {
            [Function { name, takes: Takes::Transaction(_), .. }] => Some(name),
            _ => None,
        }
    }

    /// The models that support all of these functions.
    pub(crate) fn models_with(foreign: &[&str]) -> impl Iterator<Item = &'static str> {
        let knows =
            |vocabulary: &&Self| foreign.iter().all(|name| vocabulary.function(name).is_some());
        ALL.iter().filter(knows).map(|vocabulary| vocabulary.model)
    }
}

/// The value of this name in a map.
pub fn part<'a>(map: &'a Value, name: &str) -> Option<&'a Value> {
    let mut pairs = map.as_list()?.iter().filter_map(Value::as_pair);
    pairs.find(|(key, _)| **key == name.into()).map(|(_, part)| part)
}

/// The number in the result of an acquire that may be a fencing token.
pub fn token(result: &Value) -> Option<i64> {
    part(result, "fence").or_else(|| part(result, "token")).unwrap_or(result).as_integer()
}

/// The letters and digits of a name in lower case.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| c.is_alphanumeric()).map(|c| c.to_ascii_lowercase())
}

const fn function(
    name: &'static str,
    foreign: &'static [&'static str],
    takes: Takes,
    gives: Gives,
) -> Function {
    Function { name, foreign, takes, gives }
}

const fn vocabulary(model: &'static str, keys: Keys, functions: &'static [Function]) -> Vocabulary {
    Vocabulary { model, keys, functions }
}

const READ: Function = function("read", &["r", "get"], Takes::Nothing, Gives::Read);
const READ_ALL: Function = function("read", &["r", "get"], Takes::Nothing, Gives::Value);
const WRITE: Function = function("write", &["w", "put", "set"], Takes::Value, Gives::Nothing);
const CAS: Function =
    function("cas", &["compare-and-set", "compare-and-swap"], Takes::Cas, Gives::Success);
const GENERATE: Function = function("generate", &["gen"], Takes::Nothing, Gives::Value);
const APPEND: Function = function("append", &["app"], Takes::Value, Gives::Nothing);

/// Names of `enqueue` at a broker, which may deliver a message again.
pub const PUBLISH: &[&str] = &["publish", "produce"];
const DEQUEUE: &[&str] = &["deq", "pop", "take", "get", "poll", "receive", "recv", "consume"];

const QUEUE: &[Function] = &[
    function("enqueue", &["enq", "push", "put", "send"], Takes::Value, Gives::Nothing),
    function("enqueue", PUBLISH, Takes::Value, Gives::Nothing),
    function("dequeue", DEQUEUE, Takes::Nothing, Gives::Value),
    function("acknowledge", &["ack"], Takes::Value, Gives::Truth),
    function("reject", &["nack", "nak", "requeue", "abandon"], Takes::Value, Gives::Truth),
];

/// Names of `acquire`, `extend` and `release` in libraries of locks.
const ACQUIRE: &[&str] = &["lock", "try-lock", "try-acquire", "acquire-lock"];
const EXTEND: &[&str] = &["renew", "refresh", "keep-alive", "extend-lock", "renew-lock"];
const RELEASE: &[&str] = &["unlock", "release-lock"];

const ALL: &[Vocabulary] = &[
    vocabulary(
        "bank",
        Keys::None,
        &[
            function("open", &["create", "create-account"], Takes::Account, Gives::Nothing),
            function("read", &["r"], Takes::Nothing, Gives::Balances),
            function("transfer", &[], Takes::Transfer, Gives::Truth),
        ],
    ),
    vocabulary(
        "cas-register",
        Keys::Independent,
        &[READ, WRITE, CAS, function("delete", &[], Takes::Nothing, Gives::Nothing)],
    ),
    vocabulary(
        "counter",
        Keys::Independent,
        &[
            READ_ALL,
            function("add", &["increment", "inc", "incr"], Takes::Amount(1), Gives::Sum),
            function("add", &["decrement", "dec", "decr"], Takes::Amount(-1), Gives::Sum),
        ],
    ),
    vocabulary(
        "etcd",
        Keys::None,
        &[
            function("range", &[], Takes::Value, Gives::Value),
            function("txn", &[], Takes::Value, Gives::Value),
            function("lease-grant", &[], Takes::Value, Gives::Value),
            function("lease-revoke", &[], Takes::Value, Gives::Value),
            function("watch", &[], Takes::Value, Gives::Value),
        ],
    ),
    vocabulary(
        "g-set",
        Keys::Independent,
        &[
            READ_ALL,
            function("add", &["broadcast", "insert", "write"], Takes::Value, Gives::Nothing),
        ],
    ),
    vocabulary(
        "kv",
        Keys::Independent,
        &[
            READ,
            WRITE,
            APPEND,
            function("delete", &["del", "remove"], Takes::Nothing, Gives::Nothing),
            CAS,
        ],
    ),
    vocabulary("list", Keys::Independent, &[APPEND, READ_ALL]),
    vocabulary(
        "list-append",
        Keys::None,
        &[function("txn", &[], Takes::Transaction(Objects::Lists), Gives::Transaction)],
    ),
    vocabulary(
        "lock",
        Keys::Independent,
        &[
            // The values can contain the client and the token that it received.
            function("acquire", ACQUIRE, Takes::Value, Gives::Value),
            function("extend", EXTEND, Takes::Value, Gives::Value),
            function("release", RELEASE, Takes::Value, Gives::Value),
        ],
    ),
    vocabulary(
        "log",
        Keys::Independent,
        &[
            APPEND,
            // An append whose result is the offset.
            function("append", &["send"], Takes::Value, Gives::Value),
            // Reads from an offset on, if the argument contains one.
            function("read", &["r"], Takes::Value, Gives::Value),
            function("poll", &[], Takes::Nothing, Gives::Value),
            function("assign", &[], Takes::Value, Gives::Nothing),
            function("subscribe", &[], Takes::Value, Gives::Nothing),
            function("crash", &[], Takes::Nothing, Gives::Nothing),
        ],
    ),
    vocabulary(
        "multi-register",
        Keys::None,
        &[
            function("txn", &[], Takes::Micros, Gives::Micros),
            function("txn", &["read", "r"], Takes::MicrosOf("read"), Gives::Micros),
            function("txn", &["write", "w"], Takes::MicrosOf("write"), Gives::Micros),
        ],
    ),
    vocabulary(
        "mutex",
        Keys::Independent,
        &[
            function("acquire", ACQUIRE, Takes::Nothing, Gives::Truth),
            function("release", RELEASE, Takes::Nothing, Gives::Truth),
        ],
    ),
    vocabulary(
        "priority-queue",
        Keys::Independent,
        &[
            function("insert", &["add", "push"], Takes::Value, Gives::Nothing),
            function("delete-min", &["extract-min", "pop"], Takes::Nothing, Gives::Value),
        ],
    ),
    vocabulary("queue", Keys::Independent, QUEUE),
    vocabulary("register", Keys::Independent, &[READ, WRITE]),
    vocabulary(
        "rw-register",
        Keys::None,
        // The workload for long forks names its transactions after their micro-operations.
        &[function(
            "txn",
            &["read", "r", "write", "w"],
            Takes::Transaction(Objects::Registers),
            Gives::Transaction,
        )],
    ),
    vocabulary(
        "semaphore",
        Keys::Independent,
        &[
            function("acquire", &["try-acquire"], Takes::Value, Gives::Truth),
            function("release", &[], Takes::Value, Gives::Truth),
        ],
    ),
    vocabulary(
        "set",
        Keys::Independent,
        &[
            READ_ALL,
            function("add", &["grant"], Takes::Value, Gives::Truth),
            function("remove", &["rem", "revoke", "delete"], Takes::Value, Gives::Truth),
            function("contains", &["has", "access", "authorize"], Takes::Value, Gives::Truth),
        ],
    ),
    vocabulary(
        "stack",
        Keys::Independent,
        &[
            function("push", &[], Takes::Value, Gives::Nothing),
            function("pop", &[], Takes::Nothing, Gives::Value),
        ],
    ),
    vocabulary("timestamps", Keys::None, &[GENERATE]),
    vocabulary("unique-ids", Keys::None, &[GENERATE]),
    vocabulary("unordered-queue", Keys::Independent, QUEUE),
];

#[cfg(test)]
mod tests {
    use super::{ALL, Vocabulary};

    #[test]
    fn models_are_sorted_and_each_name_is_unique() {
        assert!(ALL.is_sorted_by_key(|vocabulary| vocabulary.model));
        for vocabulary in ALL {
            let words = vocabulary.functions.iter().flat_map(|function| function.foreign);
            let mut words = words.collect::<Vec<_>>();
            words.sort();
            assert!(words.windows(2).all(|pair| pair[0] != pair[1]), "{}", vocabulary.model);
        }
    }

    #[test]
    fn a_function_is_found_by_its_names_in_other_tools() {
        let name = |model, foreign| {
            Vocabulary::of(model).unwrap().function(foreign).map(|function| function.name)
        };
        assert_eq!(name("kv", "get"), Some("read"));
        assert_eq!(name("kv", "append"), Some("append"));
        assert_eq!(name("register", "cas"), None);
        assert_eq!(name("cas-register", "compareAndSet"), Some("cas"));
        assert_eq!(name("register", "WRITE"), Some("write"));
        assert_eq!(
            Vocabulary::models_with(&["deq"]).collect::<Vec<_>>(),
            ["queue", "unordered-queue"]
        );
        assert_eq!(Vocabulary::models_with(&["get", "inc"]).collect::<Vec<_>>(), ["counter"]);
    }
}
