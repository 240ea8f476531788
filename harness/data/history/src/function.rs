//! What the functions of workloads do: which ones read, and which ones change their object.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::{Operation, Value};

/// What a function does with its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    /// It returns the whole value, and changes nothing.
    Read,
    /// It returns a part of the value, and changes nothing.
    Inspect,
    /// It returns content, and may change the object: it takes an element, or issues one.
    ReadWrite,
    /// Clients invoke it for its change. A cas is one, although its result reveals something.
    Write,
    /// Its argument lists reads and writes of several keys.
    Transaction,
}

impl Access {
    /// The declaration of a function of Wrack's own workloads and models. A test compares it with the models.
    #[inline]
    pub fn declared(function: &str) -> Option<Self> {
        Some(match function {
            "read" | "read-bounded" | "read-cached" => Self::Read,
            "contains" | "peek" | "poll" => Self::Inspect,
            "delete-min" | "dequeue" | "generate" | "pop" | "range" | "receive" | "watch" => {
                Self::ReadWrite
            }
            "add" | "append" | "buy" | "cas" | "charge" | "delete" | "echo" | "increment"
            | "publish" | "remove" | "transfer" | "write" => Self::Write,
            "txn" => Self::Transaction,
            _ => return None,
        })
    }

    /// Like [`Access::declared`]. A function without a declaration may change its object.
    #[inline]
    pub fn of(function: &str) -> Self {
        Self::declared(function).unwrap_or(Self::Write)
    }

    /// Whether no operation of the function changes its object.
    pub fn only_reads(self) -> bool {
        matches!(self, Self::Read | Self::Inspect)
    }

    /// Whether the function can return content of its object.
    pub fn observes(self) -> bool {
        self != Self::Write
    }
}

/// The functions of one run: those of Wrack, and those that the model of a user declares.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Functions {
    /// What that model declares. It takes precedence.
    pub own: BTreeMap<SmolStr, Access>,
}

impl Functions {
    /// What a function does.
    pub fn access(&self, function: &str) -> Access {
        self.own.get(function).copied().unwrap_or_else(|| Access::of(function))
    }

    /// Whether the operation asks for no change: its function only reads, or all steps of its transaction do.
    pub fn only_reads(&self, operation: &Operation) -> bool {
        match self.access(&operation.function) {
            Access::Transaction => {
                operation.argument.as_list().is_some_and(|steps| steps.iter().all(is_read_step))
            }
            access => access.only_reads(),
        }
    }
}

/// Whether a step of a transaction is a read: `["r", key, value]`, or `["read", key, value]`.
pub fn is_read_step(step: &Value) -> bool {
    matches!(step.as_list(), Some([Value::Text(kind), ..]) if kind == "r" || kind == "read")
}
