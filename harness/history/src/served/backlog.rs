//! The backlog of clients in results of release 0.2, which keep their figures.
//!
//! Those clients had one session each. Their results list the operations that started late or never, and shares leave out
//! what was due within one deadline of the end.

use std::collections::BTreeMap;

use smol_str::SmolStr;

use super::demand::{number, parts, rows};
use crate::{Run, Value};

/// The operations that did not start when they were due.
#[derive(Debug, Default)]
pub struct Backlog {
    /// When each operation was due that started later, by its id.
    pub late: BTreeMap<u64, u64>,
    pub(super) unstarted: Vec<Unstarted>,
}

/// An operation that never started. Of very many, a sample is stored.
#[derive(Debug)]
pub(super) struct Unstarted {
    pub client: u32,
    pub due_ns: u64,
    pub function: SmolStr,
    /// The number of operations that it stands for: itself, and the next ones of its client.
    pub count: u64,
}

impl Backlog {
    /// `None` for a result of any other release.
    pub fn of(run: &Run) -> Option<Self> {
        let [_, _, late, unstarted] = parts(run)? else { return None };
        let due = |row: &[Value]| Some((number(row.first()?)?, number(row.get(1)?)?));
        let never = |row: &[Value]| match row {
            [client, due, Value::Text(function), count] => Some(Unstarted {
                client: number(client)?.try_into().ok()?,
                due_ns: number(due)?,
                function: function.clone(),
                count: number(count)?,
            }),
            _ => None,
        };
        Some(Self { late: rows(late, due)?, unstarted: rows(unstarted, never)? })
    }
}
