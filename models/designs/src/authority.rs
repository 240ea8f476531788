//! The database behind caches and replicas: keys with versions, and the log of their changes.
//!
//! Unlike the kit's database, it shares syncs, and leaves it to the design what happens before and after a commit.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::database::Row;
use wrack_design_kit::{Machine, Node, Recall, SECOND, State};
use wrack_history::SmolStr;
use wrack_sim::{Reply, Request};

/// How long other nodes wait for a call on behalf of a client. A slow answer must still count: it is the one that may be
/// outdated.
pub const PATIENCE_NS: u64 = 2 * SECOND;

/// The state of the database. The version of a change is its position in the order of all changes, from 1.
#[derive(Default)]
pub struct Authority {
    pub machine: Machine,
    versions: BTreeMap<SmolStr, u64>,
    changes: Vec<Arc<Request>>,
}

/// The outcome of a command.
pub struct Committed {
    pub reply: Reply,
    /// The version of its change; `None` for a retry, or if it changed nothing.
    pub version: Option<u64>,
}

impl Authority {
    /// The version of the last change.
    pub fn version(&self) -> u64 {
        self.changes.len() as u64
    }

    pub fn row(&self, key: &str) -> Row {
        let version = self.versions.get(key).copied().unwrap_or(0);
        Row { value: self.machine.table.read(key), version }
    }

    pub(crate) fn changes_after(&self, version: u64) -> &[Arc<Request>] {
        self.changes.get(version as usize..).unwrap_or_default()
    }

    /// Whether this is a retry of the last command that it has executed for the client.
    pub(crate) fn has_executed(&self, request: &Request) -> bool {
        matches!(self.machine.sessions.recall(request.idempotency), Recall::Answered(_))
    }
}

impl State for Authority {
    /// A command with its idempotency key, so that a crash cannot separate the two.
    type Record = Arc<Request>;
    /// `None` if the client has sent a later command since.
    type Outcome = Option<Committed>;

    fn apply(&mut self, request: Arc<Request>, node: &Node) -> Option<Committed> {
        let applied = self.machine.execute(&request)?;
        let version = applied.change.map(|change| {
            let version = self.version() + 1;
            node.effect(request.tag, &request.key, &change, version);
            self.versions.insert(request.key.clone(), version);
            self.changes.push(request);
            version
        });
        Some(Committed { reply: applied.reply, version })
    }
}
