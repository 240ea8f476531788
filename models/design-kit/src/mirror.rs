//! A copy of a [database](crate::database) in the memory of another node: a replica, or the cache of a watch.

use std::cell::{Cell, Ref, RefCell};

use wrack_history::Fact;

use crate::database::{Batch, Feed, Row, Rows, Scan};
use crate::{Address, Node};

/// The rows of a database as they were after one of its transactions.
#[derive(Debug, Default)]
pub struct Mirror {
    rows: RefCell<Rows>,
    version: Cell<u64>,
    /// When the node sent the last call whose answer made the copy current.
    asked_ns: Cell<Option<u64>>,
}

impl Mirror {
    /// All rows. The reference must not be kept across an `await`.
    pub fn rows(&self) -> Ref<'_, Rows> {
        self.rows.borrow()
    }

    /// The row of a key.
    pub fn row(&self, key: &str) -> Row {
        self.rows().get(key).cloned().unwrap_or_default()
    }

    /// Whether the copy has all that was committed this long ago, by the clock of the node.
    pub fn is_within(&self, node: &Node, age_ns: u64) -> bool {
        self.asked_ns.get().is_some_and(|asked_ns| node.now() - asked_ns <= age_ns)
    }

    /// Keeps the copy current for ever, and reports its progress to the metrics of lag.
    pub async fn replicate(&self, node: &Node, database: impl Address) {
        self.follow(node, database, |batch| {
            node.note(Fact::Replicated { position: batch.version })
        })
        .await;
    }

    /// Keeps the copy current for ever. It calls `applied` after each step; one that read all rows has no changes.
    pub async fn follow(&self, node: &Node, database: impl Address, applied: impl Fn(&Batch)) {
        let mut needs_all = true;
        loop {
            let asked_ns = node.now();
            let batch = if needs_all {
                let (version, rows) = node.insist(database, Scan {}).await;
                self.rows.replace(rows);
                Batch { changes: Vec::new(), version, is_last: true, has_gap: false }
            } else {
                node.insist(database, Feed { after: self.version.get() }).await
            };
            needs_all = batch.has_gap;
            if needs_all {
                continue;
            }
            self.rows
                .borrow_mut()
                .extend(batch.changes.iter().map(|one| (one.key.clone(), one.row.clone())));
            if batch.is_last {
                self.asked_ns.set(Some(asked_ns));
            }
            if self.version.replace(batch.version) < batch.version || batch.version == 0 {
                applied(&batch);
            }
        }
    }
}
