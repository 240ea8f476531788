//! The messages between the apps, the cache and the database.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::Cell;
use wrack_history::{SmolStr, Value};
use wrack_sim::{Reply, Request, Wire};

pub type Message = Wire<Peer>;

/// The state of a key as the database had it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    pub key: SmolStr,
    pub cell: Cell,
    /// How many changes of any key the database had made. Of two rows of a key, the one with the higher number is at
    /// least as new.
    pub as_of: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Peer {
    /// App to cache: a read.
    Get(Arc<Request>),
    /// Cache to app: the value, or none on a miss.
    Got(Arc<Request>, Option<Value>),
    /// App to database: a read that missed.
    Fetch(Arc<Request>),
    /// Database to app: the row to cache and to answer from.
    Fetched(Arc<Request>, Row),
    /// App to database: a change.
    Commit(Arc<Request>),
    /// Database to app: the change is durable or refused, and this is the row now.
    Committed(Arc<Request>, Reply, Row),
    /// App to cache: a row from the database.
    Set(Row),
    /// Cache to database: requests the rows that changed after this number of changes.
    Watch {
        /// The number; none after a restart, when the cache is empty.
        after: Option<u64>,
        /// When it was sent, on the clock of the cache. The response returns it.
        asked_ns: u64,
    },
    /// Database to cache: these rows changed.
    Changed {
        /// The number in the request.
        after: Option<u64>,
        /// When the request was sent.
        asked_ns: u64,
        rows: Vec<Row>,
        /// How many changes the database has made.
        upto: u64,
    },
    /// App to cache: executes a change in the cache, in both broken variants.
    Execute(Arc<Request>),
    /// Cache to app: the change is made in the cache.
    Executed(Arc<Request>, Reply),
}
