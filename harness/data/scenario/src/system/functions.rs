//! The arguments and answers of functions, as descriptions and client programs see them.

/// What a function must return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Nothing is needed.
    Nothing,
    /// Whether it was executed or declined.
    Success,
    /// A value that was written, or nothing.
    Value,
    /// A whole number, or nothing.
    Number,
    /// A whole number if the description says where it is.
    NumberIfGiven,
    /// Any value but nothing.
    Identifier,
    /// A list of values.
    Elements,
    /// The balance of each account: pairs, an object, or a list in the order of the accounts.
    Balances,
    /// Entries of a log: pairs of offset and value, or the values from the offset on.
    Entries,
    /// The micro-operations with the results of the reads.
    Transaction,
    /// Anything; it enters the history as it is.
    Any,
}

impl Shape {
    /// The shape of the answer to a function in a workload with this model.
    pub fn of(function: &str, model: &str) -> Self {
        match (function, model) {
            ("read" | "read-bounded" | "read-cached", "cas-register")
            | ("txn.read", "rw-register")
            | ("receive", _) => Self::Value,
            ("read", "counter" | "stock") => Self::Number,
            ("read", "set") | ("txn.read", _) => Self::Elements,
            ("read", "bank") => Self::Balances,
            ("cas" | "buy" | "transfer" | "contains" | "delete", _) => Self::Success,
            ("increment", _) | ("append", "log") => Self::NumberIfGiven,
            ("poll", _) => Self::Entries,
            ("generate", _) => Self::Identifier,
            ("txn", _) => Self::Transaction,
            ("write" | "add" | "remove" | "charge" | "publish" | "txn.write" | "txn.append", _) => {
                Self::Nothing
            }
            _ => Self::Any,
        }
    }

    /// The shape in words, for "… must return …".
    pub fn told(self) -> &'static str {
        match self {
            Self::Nothing | Self::Any => "anything",
            Self::Success => "true, 1 or OK if it was executed, and false, 0 or nothing if not",
            Self::Value => "a value as it was written, or nothing",
            Self::Number | Self::NumberIfGiven => "a whole number",
            Self::Identifier => "an identifier",
            Self::Elements => "a list of values",
            Self::Balances => "pairs of account and balance, or a list of balances",
            Self::Entries => "pairs of offset and value, or a list of values",
            Self::Transaction => "its micro-operations with the results of the reads",
        }
    }
}

/// The placeholders for the parts of a function's argument, in their order. `{value}` is the whole argument, unless it
/// is one of them.
pub fn parts(function: &str) -> &'static [&'static str] {
    match function {
        "cas" => &["expected", "value"],
        "increment" | "charge" => &["amount"],
        "buy" => &["quantity"],
        "transfer" => &["from", "to", "amount"],
        "poll" => &["offset"],
        "txn.read" | "txn.write" | "txn.append" => &["object", "value"],
        _ => &[],
    }
}

/// The settings of workloads that `prepare` knows as placeholders.
pub const SETTINGS: [&str; 3] = ["accounts", "balance", "stock"];

/// The guarantees that a system without `promises` must keep in a workload with this model.
pub fn promised(model: &str, functions: &[&str]) -> &'static [&'static str] {
    match model {
        _ if functions.contains(&"contains") => &["AUTHZ", "LIVE"],
        _ if functions.contains(&"read-bounded") || functions.contains(&"read-cached") => {
            &["LIVE", "TIER"]
        }
        "bank" => &["CONS", "LIN", "LIVE"],
        "counter" if functions.contains(&"charge") => &["LIVE", "SUM"],
        "list-append" | "rw-register" => &["LIVE", "SER"],
        "log" => &["LIVE", "LOG"],
        "stock" => &["LIN", "LIVE", "OVER"],
        "unique-ids" => &["LIVE", "UNIQ"],
        "unordered-queue" => &["LIVE", "QUEUE"],
        _ => &["CONV", "LIN", "LIVE", "LOST", "PHANTOM"],
    }
}

/// All codes that [`promised`] returns.
pub(super) const PROMISED: [&str; 14] = [
    "AUTHZ", "CONS", "CONV", "LIN", "LIVE", "LOG", "LOST", "OVER", "PHANTOM", "QUEUE", "SER",
    "SUM", "TIER", "UNIQ",
];
