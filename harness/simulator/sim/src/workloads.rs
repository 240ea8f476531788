//! Workloads: the operations that clients invoke, planned completely before a run.
//!
//! A workload defines its functions and their arguments. [`plan()`] decides when, by which client
//! and on which key they are invoked. A plan is a pure function of workload, seed and duration.
//! Each operation is a pure function of its client and number, so a shrinker can remove operations
//! and clients without changing the others. A plan does not know the results of operations. The
//! expected value of a cas is therefore the value that the client last observed, and the client
//! fills it in.
//!
//! # Adding a workload
//! Write a file with its [`WorkloadInfo`] and its `argument` function, and add its two lines here.

pub mod access;
pub mod append_set;
pub mod cart;
pub mod counter;
pub mod echo;
pub mod generated;
pub mod generations;
pub mod keys;
pub mod log;
pub mod orders;
pub mod payments;
pub mod plan;
pub mod queue;
pub mod register;
pub mod text;
pub mod tiers;
pub mod transactions;
pub mod transfers;
pub mod unique_ids;

pub use generations::Generations;
pub use plan::{Planner, expected_operations, explicit, final_reads, plan};
use wrack_history::catalogue::WorkloadInfo;
use wrack_history::{Settings, Value};

use crate::Stream;
use crate::client::Argument;

/// A workload: its description and its arguments.
#[derive(Debug)]
pub struct Entry {
    /// Its name, functions, model and parameters.
    pub info: &'static WorkloadInfo,
    /// Draws the argument of one operation from the stream of this operation.
    pub argument: fn(&Question<'_>, &mut Stream) -> Argument,
    /// The initial value of each object; `Nil` for the default of the model.
    pub initial: fn(&Settings) -> Value,
    /// The function and argument of the final read of a key.
    pub last_read: fn(&Settings) -> (&'static str, Value),
}

impl Entry {
    /// A workload with the model's initial value, and with a plain final `read`.
    pub const fn new(
        info: &'static WorkloadInfo,
        argument: fn(&Question<'_>, &mut Stream) -> Argument,
    ) -> Self {
        Self { info, argument, initial: start_at_nil, last_read: read_key }
    }
}

fn start_at_nil(_: &Settings) -> Value {
    Value::Nil
}

fn read_key(_: &Settings) -> (&'static str, Value) {
    ("read", Value::Nil)
}

/// An operation that needs an argument.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// One of the workload's functions.
    pub function: &'a str,
    /// A number that is unique in the run, from 1.
    pub unique: i64,
    /// The workload's parameters.
    pub settings: &'a Settings,
}

/// Every workload, sorted by name.
pub const ALL: &[Entry] = &[
    access::ENTRY,
    append_set::ENTRY,
    cart::ENTRY,
    counter::ENTRY,
    echo::ENTRY,
    log::ENTRY,
    orders::ENTRY,
    payments::ENTRY,
    queue::ENTRY,
    register::ENTRY,
    text::ENTRY,
    tiers::ENTRY,
    transactions::LISTS,
    transactions::REGISTERS,
    transfers::ENTRY,
    unique_ids::ENTRY,
];

/// The workload of this name.
pub fn entry(name: &str) -> Option<&'static Entry> {
    ALL.iter().find(|entry| entry.info.name == name)
}

#[cfg(test)]
mod tests {
    use wrack_history::catalogue::defaults;

    use super::{ALL, Argument, Value, entry};
    use crate::workloads::plan::tests::argument_of;

    #[test]
    fn workloads_are_sorted_and_found_by_name() {
        assert!(ALL.is_sorted_by_key(|entry| entry.info.name));
        for known in ALL {
            assert_eq!(entry(known.info.name).unwrap().info.name, known.info.name);
            let (last_read, _) = (known.last_read)(&defaults(known.info.parameters));
            assert!(known.info.functions.contains(&last_read));
        }
        assert!(entry("tickets").is_none());
    }

    #[test]
    fn what_is_written_is_unique_and_a_cas_starts_from_what_was_seen() {
        let check = |workload, function, expected| {
            assert_eq!(
                argument_of(entry(workload).unwrap(), function),
                expected,
                "{workload} {function}"
            );
        };
        check("append-set", "add", Argument::Value(7.into()));
        check("append-set", "read", Argument::Value(Value::Nil));
        check("echo", "echo", Argument::Value("Please echo 7".into()));
        check("log", "append", Argument::Value(7.into()));
        check("log", "poll", Argument::Value(Value::Nil));
        check("register", "read", Argument::Value(Value::Nil));
        check("register", "write", Argument::Value(7.into()));
        check("register", "cas", Argument::FromSeen(7.into()));
        check("unique-ids", "generate", Argument::Value(Value::Nil));
    }
}
