//! The transactions of a `primary-replica` store, with the locks and isolation levels of PostgreSQL.
//!
//! ```text
//! BEGIN ─▶ statement: lock the row, read it from the design, check and buffer the write ─▶ COMMIT: one batch to the design
//! ```
//! Only the primary's memory has them, so a crash or a failover ends them all. A register or a counter is a row that always exists.
//! The elements of a set are rows that a write inserts, so inserts do not wait for each other unless they have a condition.
//!
//! Source: the chapter "Concurrency Control" of PostgreSQL's manual.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::rows::{Edit, Expectation, RowWrite};
use wrack_design_kit::{DONE, Signal};
use wrack_history::answer::Decline;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::waterfall::WaitKind;
use wrack_history::{SmolStr, Value};
use wrack_sim::{Reply, Request};

use super::locks::RowLocks;
use super::serializable::Serializable;
use super::{Handover, batch_request};
use crate::message::{Call, Command};
use crate::process::{Connection, Process};
use crate::spans::id_of;

/// How long a statement waits for a lock before it looks for a deadlock. This is PostgreSQL's `deadlock_timeout`.
const DEADLOCK_NS: u64 = SECOND;
/// How often the primary checks whether the service of an open transaction is still there.
const CHECK_NS: u64 = 100 * MILLISECOND;

/// What a transaction does with the row that its call names.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Statement {
    Read { locks: bool, is_set: bool },
    Write(Box<RowWrite>),
}

/// The open transactions of one node.
#[derive(Default)]
pub struct Transactions {
    open: RefCell<BTreeMap<u64, Open>>,
    locks: RowLocks,
    serializable: RefCell<Serializable>,
}

#[derive(Default)]
struct Open {
    has_snapshot: bool,
    is_serializable: bool,
    /// For each row that has changed since its snapshot, the edits that restore the row, the oldest first. The snapshot is
    /// taken at the first statement.
    undo_log: Option<BTreeMap<SmolStr, Vec<Edit>>>,
    writes: Vec<RowWrite>,
    is_committing: bool,
    ended: Rc<Signal>,
}

impl Transactions {
    /// Notes a committed change, with the edit that hides it from earlier snapshots.
    pub fn record(&self, key: &SmolStr, undo: &Edit) {
        for log in self.open.borrow_mut().values_mut().filter_map(|open| open.undo_log.as_mut()) {
            log.entry(key.clone()).or_default().push(undo.clone());
        }
    }

    /// Aborts all of them, because the node's role has changed.
    pub fn abort_all(&self) {
        let ids = Vec::from_iter(self.open.borrow().keys().copied());
        ids.into_iter().for_each(|id| self.end(id, false));
    }

    fn end(&self, id: u64, is_committed: bool) {
        let Some(open) = self.open.borrow_mut().remove(&id) else { return };
        open.ended.notify_all();
        self.locks.release(id);
        if open.is_serializable {
            self.serializable.borrow_mut().end(id, is_committed);
        }
    }

    /// Ends a transaction whose service has given up. A commit that is under way goes on.
    fn roll_back(&self, id: u64) {
        if self.open.borrow().get(&id).is_some_and(|open| !open.is_committing) {
            self.end(id, false);
        }
    }
}

/// Serves the calls that belong to transactions. An `Err` is a reply that ends a statement early.
pub struct Sessions<'a> {
    pub process: &'a Process<'a>,
    pub handover: &'a Handover,
}

impl Sessions<'_> {
    pub async fn serve(&self, call: Call) {
        let process = self.process;
        let result = match &call.command {
            Command::Rollback { id } => return self.all().roll_back(*id),
            _ if !self.handover.is_leader.get() => Ok(Reply::Redirect(None)),
            Command::Begin { .. } => return self.begin(call).await,
            Command::Statement { id, statement, work_ns } => {
                self.execute(&call, *id, statement, *work_ns).await
            }
            Command::Commit { id } => self.commit(&call, *id).await,
            Command::Write { write, .. } => return self.write_alone(&call, write).await,
            _ => unreachable!("the store serves its other calls itself"),
        };
        process.reply(&call, result.unwrap_or_else(|reply| reply));
    }

    fn all(&self) -> &Transactions {
        &self.handover.transactions
    }

    /// Uses a transaction that is still open.
    fn with<T>(&self, id: u64, use_it: impl FnOnce(&mut Open) -> T) -> Result<T, Reply> {
        let aborted = || format!("{}: the transaction was aborted", self.process.part.name);
        let mut all = self.all().open.borrow_mut();
        let open = all.get_mut(&id).filter(|open| !open.is_committing);
        open.map(use_it).ok_or_else(|| Reply::Fail(aborted().into()))
    }

    /// Opens a transaction, and holds a worker until it ends or its service is gone.
    async fn begin(&self, call: Call) {
        let process = self.process;
        let Command::Begin { id, has_snapshot, is_serializable, connection } = &call.command else {
            unreachable!("only this call begins a transaction");
        };
        let Some(_worker) = process.admit(&call, &process.part.cost).await else { return };
        // A new primary answers no read until it has applied all earlier commits. No snapshot may be taken before that.
        if let Err(reply) = self.committed_row(&call.request).await {
            return process.reply(&call, reply);
        }
        let id = *id;
        let service = call.request.client;
        let holders = connection.watch();
        let open = Open {
            has_snapshot: *has_snapshot,
            is_serializable: *is_serializable,
            ..Open::default()
        };
        let ended = Rc::clone(&self.all().open.borrow_mut().entry(id).or_insert(open).ended);
        process.reply(&call, DONE);
        drop(call);
        let has_ended = || !self.all().open.borrow().contains_key(&id);
        while process.within(CHECK_NS, ended.wait(has_ended)).await.is_none() {
            if Connection::is_lost(&holders) && process.notices_loss(service).await {
                self.all().roll_back(id);
            }
        }
    }

    async fn execute(
        &self,
        call: &Call,
        id: u64,
        statement: &Statement,
        work_ns: Option<u64>,
    ) -> Result<Reply, Reply> {
        let process = self.process;
        let request = &*call.request;
        self.with(id, |open| {
            if open.has_snapshot && open.undo_log.is_none() {
                open.undo_log = Some(BTreeMap::new());
                if open.is_serializable {
                    self.all().serializable.borrow_mut().take_snapshot(id);
                }
            }
        })?;
        process.work_on_connection(id_of(request), work_ns).await.map_err(Reply::Fail)?;
        let result = match statement {
            Statement::Read { locks, is_set } => self.read(request, id, *locks, *is_set).await?,
            Statement::Write(write) => self.write(request, id, write).await?,
        };
        Ok(Reply::Ok(result))
    }

    async fn read(
        &self,
        request: &Request,
        id: u64,
        locks: bool,
        is_set: bool,
    ) -> Result<Value, Reply> {
        if locks && !is_set {
            self.lock_row(request, id).await?;
        }
        let row = self.row(request, id, true).await?;
        // `FOR UPDATE` locks the rows that it has found, and does not see the rows that are inserted while it waits.
        if locks && is_set && !row.is_nil() {
            self.lock(request, id).await?;
        }
        self.all().serializable.borrow_mut().read(id, &request.key);
        Ok(row)
    }

    async fn write(&self, request: &Request, id: u64, write: &RowWrite) -> Result<Value, Reply> {
        let serializable = &self.all().serializable;
        if matches!(write.edit, Edit::Add(_)) && write.is_bounded() {
            // `UPDATE … WHERE` waits only for a row that matches as its transaction sees it.
            let row = self.row(request, id, true).await?;
            serializable.borrow_mut().read(id, &write.key);
            if let Err(decline @ Decline::SoldOut) = write.apply(&row, 0) {
                return Ok(decline.into());
            }
        }
        match write.edit {
            _ if is_plain_insert(write) => {}
            Edit::Insert(_) | Edit::Remove(_) => self.lock(request, id).await?,
            _ => self.lock_row(request, id).await?,
        }
        // A constraint sees every committed row, whatever the snapshot.
        let row = self.row(request, id, false).await?;
        let now_ns = self.process.deployment.true_ns.get();
        let after = match write.apply(&row, now_ns) {
            Ok(after) => after,
            Err(decline) => return Ok(decline.into()),
        };
        // The lock keeps the condition true. Versions are assigned only at the commit, so it could not be checked again there.
        let expects = Expectation::Any;
        self.with(id, |open| open.writes.push(RowWrite { expects, ..write.clone() }))?;
        serializable.borrow_mut().write(id, &write.key);
        if serializable.borrow().must_abort(id) {
            return Err(self.conflict(id));
        }
        Ok(Value::pair(write.written(&row, after.as_ref(), now_ns).after, Value::Nil))
    }

    async fn committed_row(&self, request: &Request) -> Result<Value, Reply> {
        let read = Request { function: "read".into(), argument: Value::Nil, ..request.clone() };
        match self.handover.ask_design(self.process, read).await {
            Reply::Ok(row) => Ok(row),
            other => Err(other),
        }
    }

    /// The row as a transaction sees it, with its own writes.
    async fn row(&self, request: &Request, id: u64, uses_snapshot: bool) -> Result<Value, Reply> {
        let key = &request.key;
        let committed = self.committed_row(request).await?;
        self.with(id, |open| {
            let log = open.undo_log.as_ref().filter(|_| uses_snapshot).and_then(|log| log.get(key));
            let undo = log.into_iter().flatten().rev().cloned();
            let own = open.writes.iter().filter(|write| write.key == *key);
            undo.chain(own.map(|write| write.edit.clone())).fold(committed, |row, edit| {
                RowWrite::new(key.clone(), edit).apply(&row, 0).ok().flatten().unwrap_or(row)
            })
        })
    }

    /// Locks a register or a counter. With a snapshot, it is a conflict if the row has changed since.
    async fn lock_row(&self, request: &Request, id: u64) -> Result<(), Reply> {
        self.lock(request, id).await?;
        let has_changed = |open: &mut Open| {
            open.undo_log.as_ref().is_some_and(|log| log.contains_key(&request.key))
        };
        if self.with(id, has_changed)? { Err(self.conflict(id)) } else { Ok(()) }
    }

    async fn lock(&self, request: &Request, id: u64) -> Result<(), Reply> {
        let process = self.process;
        let locks = &self.all().locks;
        self.with(id, |_| ())?;
        let _span = process.span(id_of(request), process.id(), || WaitKind::RowLock);
        if process.within(DEADLOCK_NS, locks.take(id, &request.key)).await.is_none() {
            if locks.is_deadlocked(id) {
                process.log(|| "ERROR aborted a transaction to end a deadlock".into());
                process.deployment.record_deadlock(process.id());
                return Err(self.conflict(id));
            }
            process.log(|| format!("WARN a statement is waiting for the lock on {}", request.key));
            self.with(id, |_| ())?;
            locks.take(id, &request.key).await;
        }
        self.with(id, |_| ())
    }

    fn conflict(&self, id: u64) -> Reply {
        self.all().end(id, false);
        Reply::Ok(Decline::Conflict.into())
    }

    async fn commit(&self, call: &Call, id: u64) -> Result<Reply, Reply> {
        let writes = self.with(id, |open| {
            open.is_committing = true;
            std::mem::take(&mut open.writes)
        })?;
        if !self.all().serializable.borrow_mut().decide(id) {
            return Err(self.conflict(id));
        }
        let reply = if writes.is_empty() {
            DONE
        } else {
            self.handover.ask_design(self.process, batch_request(self.process, call, writes)).await
        };
        self.all().end(id, true);
        Ok(reply)
    }

    /// A write outside of a transaction is a transaction of its own. It holds its worker while it waits for the row.
    async fn write_alone(&self, call: &Call, write: &RowWrite) {
        let process = self.process;
        let Some(worker) = process.admit(call, &process.part.cost).await else { return };
        let id = process.random(|stream| stream.word());
        self.all().open.borrow_mut().insert(id, Open::default());
        let result = async {
            if !is_plain_insert(write) {
                self.lock(&call.request, id).await?;
            }
            drop(worker);
            self.with(id, |open| open.writes.push(write.clone()))?;
            self.commit(call, id).await
        };
        process.reply(call, result.await.unwrap_or_else(|reply| reply));
    }
}

fn is_plain_insert(write: &RowWrite) -> bool {
    matches!((&write.edit, &write.expects), (Edit::Insert(_), Expectation::Any))
        && !write.is_bounded()
}
