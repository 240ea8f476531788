//! A database on one node: versioned rows, transactions that are executed once, and a feed of changes.
//!
//! [`run`] is the whole node. A node that does more has a [`Database`], and joins [`Database::answer_calls`] with the rest.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Reply, Request, Tag};

use crate::{
    Applied, Cell, DONE, Durable, MILLISECOND, Node, Recall, Sessions, Signal, State, calls,
    is_read, join,
};

/// The failpoint of the database.
pub const COMMITTED: NamedDoc = NamedDoc::new(
    "database.committed",
    "a transaction is durable, and not yet answered or announced",
);
/// The control by which the feed misses changes.
pub const WATCH_GAP: NamedDoc = NamedDoc::new("watch-gap", "changes are not announced");

/// The name of the queue in which changes wait until they are [`taken`].
const QUEUE: &str = "changes";
/// How long the feed waits for a change before it says that there is none.
const POLL_NS: u64 = 100 * MILLISECOND;
/// The number of transactions in one answer of the feed.
const BATCH: u64 = 200;

calls! {
    /// Reads rows at one instant.
    pub Read {
        /// Their keys.
        keys: Vec<SmolStr>,
    } -> Vec<Row>;
    /// Reads all rows at one instant. The answer begins with the version of the database.
    pub Scan {} -> (u64, Rows);
    /// Executes a transaction. The answer is `None` if a condition does not hold.
    pub Commit {
        /// The transaction.
        transaction: Transaction,
    } -> Option<Reply>;
    /// Returns the next changes. If there are none, it waits a moment for some.
    pub Feed {
        /// The version of the last change that the caller has.
        after: u64,
    } -> Batch;
}

/// Rows by their keys. A deleted row is nil, and keeps its version.
pub type Rows = BTreeMap<SmolStr, Row>;

/// A value, and the version of the transaction that wrote it: nil and 0 before the first one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// The value.
    pub value: Value,
    /// The version.
    pub version: u64,
}

/// A row that a transaction wrote.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The key.
    pub key: SmolStr,
    /// The row afterwards. Versions count the transactions that changed something.
    pub row: Row,
    /// The command of the client, with the first change of its transaction.
    pub request: Option<Arc<Request>>,
    /// The time of the commit, on the wall clock of the database.
    pub committed_ns: u64,
}

/// An answer of the feed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Batch {
    /// Changes of whole transactions, in the order of their commits.
    pub changes: Vec<Change>,
    /// The version after them.
    pub version: u64,
    /// Whether there were no later changes.
    pub is_last: bool,
    /// Whether earlier changes that the caller asked for are gone, so that it must [`Scan`].
    pub has_gap: bool,
}

/// Changes that take effect together or not at all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Transaction {
    request: Option<Arc<Request>>,
    /// The answer for the client, if its command is not to be executed.
    reply: Option<Reply>,
    conditions: Vec<(SmolStr, u64)>,
    writes: Vec<(SmolStr, Value)>,
}

impl Transaction {
    /// Executes a client's command on the row of its key, as a [`Table`](crate::Table) would. A retry gets the first answer.
    pub fn of(request: Arc<Request>) -> Self {
        Self { request: Some(request), ..Self::default() }
    }

    /// Stands for a client's command that the design turns into writes itself. A retry gets the first answer.
    pub fn answering(request: Arc<Request>, reply: Reply) -> Self {
        Self { reply: Some(reply), ..Self::of(request) }
    }

    /// The same, only if a row still has this version.
    #[must_use]
    pub fn when(mut self, key: impl Into<SmolStr>, version: u64) -> Self {
        self.conditions.push((key.into(), version));
        self
    }

    /// The same, and it also writes a row; nil deletes it.
    #[must_use]
    pub fn write(mut self, key: impl Into<SmolStr>, value: impl Into<Value>) -> Self {
        self.writes.push((key.into(), value.into()));
        self
    }
}

/// What the commit of a client's command means for the guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Commits {
    /// It is the effect of the operation.
    AreEffects,
    /// It only queues the operation, as an outbox does. Another node reports the effect, and that it is [`taken`].
    AreQueued,
    /// It is the effect, and leaves work for another node, which reports when it is [`taken`].
    AreBoth,
}

/// Reports that the work for a queued operation is done.
pub fn taken(node: &Node, tag: Tag) {
    node.note(Fact::Taken { queue: SmolStr::new_static(QUEUE), operation: tag.operation() });
}

/// A node that is nothing but a database, whose commits are effects. It also serves clients.
pub async fn run(node: &Node, _rules: impl Sized) {
    Database::recover(node, Commits::AreEffects).serve().await;
}

/// A database on the disk of a node.
pub struct Database<'a> {
    node: &'a Node,
    content: Durable<'a, Content>,
    /// The feed lacks the changes up to this version.
    compacted: std::cell::Cell<u64>,
    committed: Signal,
}

struct Content {
    commits: Commits,
    rows: Rows,
    changes: Vec<Change>,
    version: u64,
    sessions: Sessions,
}

impl<'a> Database<'a> {
    /// The database of a node that boots.
    pub fn recover(node: &'a Node, commits: Commits) -> Self {
        let (rows, changes, version, sessions) = Default::default();
        let content = Durable::recover(node, Content { commits, rows, changes, version, sessions });
        Self { node, content, compacted: 0.into(), committed: Signal::default() }
    }

    /// The version of the last change.
    pub fn version(&self) -> u64 {
        self.content.get().version
    }

    /// The row of a key.
    pub fn row(&self, key: &str) -> Row {
        self.content.get().row(key)
    }

    /// All rows, after the version of the database.
    pub fn scan(&self) -> (u64, Rows) {
        (self.version(), self.content.get().rows.clone())
    }

    /// The changes after a version. If there are none, it waits a moment for some.
    pub async fn feed(&self, after: u64) -> Batch {
        self.node.within(POLL_NS, self.committed.until(self.node, || self.version() > after)).await;
        let Content { changes, version: last, .. } = &*self.content.get();
        let from = after.max(self.compacted.get());
        let version = (from + BATCH).min(*last);
        let [start, end] =
            [from, version].map(|up_to| changes.partition_point(|one| one.row.version <= up_to));
        let changes = changes[start.min(end)..end].to_vec();
        Batch { changes, version, is_last: version == *last, has_gap: from > after }
    }

    /// Executes a client's command. `None` if the disk fails, if the client has sent a later one since, or if the command
    /// has waited in a long backlog for half of the client's timeout.
    pub async fn execute(&self, request: Arc<Request>) -> Option<Reply> {
        self.commit(Transaction::of(request)).await?
    }

    /// Executes a transaction, as the call [`Commit`] does. `None` where that has no answer.
    pub async fn commit(&self, transaction: Transaction) -> Option<Option<Reply>> {
        let request = transaction.request.clone();
        if let Some(read) =
            request.as_ref().filter(|one| is_read(&one.function) && transaction.writes.is_empty())
        {
            return Some(self.holds(&transaction).then(|| Reply::Ok(self.row(&read.key).value)));
        }
        let turn = match request {
            Some(_) => self.content.turn_or_shed().await?,
            None => self.content.turn().await,
        };
        match self.content.get().sessions.recall(request.as_ref().and_then(|one| one.idempotency)) {
            Recall::New => {}
            Recall::Answered(reply) => return Some(Some(reply.clone())),
            Recall::Superseded => return None,
        }
        if !self.holds(&transaction) {
            return Some(None);
        }
        let before = self.version();
        let reply = turn.write((transaction, self.node.wall())).await?;
        self.committed.notify_all();
        let is_queued =
            self.version() > before && self.content.get().commits != Commits::AreEffects;
        if let Some(request) = request.filter(|_| is_queued) {
            self.node.note(Fact::Queued {
                queue: SmolStr::new_static(QUEUE),
                operation: request.tag.operation(),
            });
        }
        if self.node.fault(WATCH_GAP.name).is_some() {
            self.compacted.set(self.version());
        }
        self.node.failpoint(COMMITTED.name);
        Some(Some(reply))
    }

    fn holds(&self, transaction: &Transaction) -> bool {
        transaction.conditions.iter().all(|(key, version)| self.row(key).version == *version)
    }

    /// Answers [`Read`], [`Scan`], [`Commit`] and [`Feed`], for ever.
    pub async fn answer_calls(&self) {
        let node = self.node;
        join!(
            node.on(async |Read { keys }, _| Some(keys.iter().map(|key| self.row(key)).collect())),
            node.on(async |Scan {}, _| Some(self.scan())),
            node.on(async |Commit { transaction }, _| self.commit(transaction).await),
            node.on(async |Feed { after }, _| Some(self.feed(after).await)),
        );
    }

    /// Answers calls, and executes the commands of clients, for ever.
    pub async fn serve(&self) {
        join!(self.answer_calls(), self.node.serve(async |request| self.execute(request).await));
    }
}

impl Content {
    fn row(&self, key: &str) -> Row {
        self.rows.get(key).cloned().unwrap_or_default()
    }

    /// The outcome of a command, and the value that it leaves.
    fn outcome(&self, Request { key, function, argument, .. }: &Request) -> (Applied, Value) {
        let mut cell = match (function.as_str(), self.row(key).value) {
            (_, Value::Nil) => Cell::Empty,
            ("increment", Value::Integer(sum)) => Cell::Counter(sum),
            ("add", Value::List(elements)) => Cell::Set(elements.to_vec()),
            (_, value) => Cell::Register(value),
        };
        (cell.apply(function, argument), cell.read())
    }
}

impl State for Content {
    /// A transaction whose conditions hold, and the time.
    type Record = (Transaction, u64);
    type Outcome = Reply;

    fn apply(&mut self, (transaction, committed_ns): Self::Record, node: &Node) -> Reply {
        let Transaction { mut request, reply, mut writes, .. } = transaction;
        let Applied { reply, change } = match (&request, reply) {
            (Some(request), None) => {
                let (applied, value) = self.outcome(request);
                writes.splice(..0, applied.change.is_some().then(|| (request.key.clone(), value)));
                applied
            }
            (_, reply) => Applied {
                reply: reply.unwrap_or(DONE),
                change: writes.first().map(|(_, value)| value.clone()),
            },
        };
        self.sessions.remember(request.as_ref().and_then(|one| one.idempotency), &reply);
        self.version += u64::from(!writes.is_empty());
        if let (Some(request), Some(change), true) =
            (&request, change, self.commits != Commits::AreQueued)
        {
            node.effect(request.tag, &request.key, &change, self.version);
        }
        for (key, value) in writes {
            let row = Row { value, version: self.version };
            self.rows.insert(key.clone(), row.clone());
            self.changes.push(Change { key, row, request: request.take(), committed_ns });
        }
        reply
    }
}
