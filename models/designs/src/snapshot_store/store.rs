//! The store: it keeps all versions of all objects, and decides which transactions commit.
//!
//! - *A snapshot is a number.* Each commit has the next number. A transaction reads the versions as of the
//!   commit of its snapshot, regardless of later commits.
//! - *The first committer wins.* A commit is rejected if another transaction has changed what it writes, or
//!   has read, since its snapshot. Otherwise all of its reads and writes are valid at the time of its commit.
//! - *The answer is stored with the effect.* Both are in the same record.
//! - *No transaction starves.* After several conflicts a transaction gets priority for a short time: the store
//!   rejects other commits that write its objects.
//!
//! Source: Berenson et al. 1995 (snapshot isolation); Kung and Robinson 1981 (validation of reads).

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{Recall, Sessions};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, Value};
use wrack_sim::{FlowContext, Reply, Request, Wire};

use super::Variant;
use super::message::{Attempt, Commit, Message, Peer};
use crate::micros::micros;
use crate::recover;

/// A transaction with this many conflicts gets priority …
const CONFLICTS: u32 = 3;
/// … for at most this long.
const PRIORITY_NS: u64 = 500 * MILLISECOND;

struct Store {
    cx: FlowContext<Message>,
    variant: Variant,
    /// The number of the last commit.
    last: u64,
    /// The values of each object, with the numbers of their commits, in order.
    versions: BTreeMap<Value, Vec<(u64, Value)>>,
    sessions: Sessions,
    /// The transaction that has priority, and until when.
    priority: Option<(Arc<Request>, u64)>,
}

/// The store as a flow, which handles one message after the other.
pub async fn store(cx: FlowContext<Message>, variant: Variant) {
    let (versions, sessions) = (BTreeMap::new(), Sessions::default());
    let mut store = Store { cx, variant, last: 0, versions, sessions, priority: None };
    store.recover();
    loop {
        let (from, message) = store.cx.recv().await;
        if let Wire::Peer(peer) = message
            && let Some(answer) = store.serve(peer).await
        {
            store.cx.send(from, Wire::Peer(answer));
        }
    }
}

impl Store {
    fn recover(&mut self) {
        let log = recover::<Arc<Commit>>(&self.cx);
        for commit in &log {
            self.apply(commit);
        }
    }

    async fn serve(&mut self, peer: Peer) -> Option<Peer> {
        match peer {
            Peer::Begin(attempt) => match self.recall(&attempt.request) {
                Some(answer) => answer,
                None => Some(Peer::Began(attempt, self.last)),
            },
            Peer::Read(attempt, snapshot) => Some(self.read(attempt, snapshot)),
            Peer::Commit(commit) => match self.recall(&commit.attempt.request) {
                Some(answer) => answer,
                None => self.commit(commit).await,
            },
            _ => None,
        }
    }

    /// The answer to a request that the store has received before; `None` if it is new.
    fn recall(&self, request: &Arc<Request>) -> Option<Option<Peer>> {
        match self.sessions.recall(request.idempotency?) {
            Recall::New => None,
            Recall::Superseded => Some(None),
            Recall::Answered(reply) => {
                self.cx.sometimes("a retried transaction is recognised");
                Some(Some(Peer::Done(Arc::clone(request), reply.clone())))
            }
        }
    }

    fn read(&self, attempt: Arc<Attempt>, snapshot: u64) -> Peer {
        let objects = micros(&attempt.request.argument).unwrap_or_default();
        let found = objects.into_iter().filter_map(|(object, _)| {
            let versions = self.versions.get(object)?;
            let place = versions.partition_point(|(commit, _)| *commit <= snapshot);
            let (_, value) = versions.get(place.checked_sub(1)?)?;
            Some((object.clone(), value.clone()))
        });
        let found = found.collect();
        Peer::Found(attempt, snapshot, found)
    }

    /// Checks for conflicts, logs, applies and answers. No other message is handled in between.
    async fn commit(&mut self, commit: Arc<Commit>) -> Option<Peer> {
        let (gives_way, conflicts) = (self.gives_way(&commit), self.conflicts(&commit));
        if conflicts {
            self.cx.sometimes("a commit meets a newer version");
            if commit.attempt.conflicts >= CONFLICTS && self.priority.is_none() {
                let until_ns = self.cx.now() + PRIORITY_NS;
                self.priority = Some((Arc::clone(&commit.attempt.request), until_ns));
            }
        }
        if conflicts || gives_way {
            return Some(Peer::Conflict(Arc::clone(&commit.attempt)));
        }
        self.cx.append(&commit);
        // A record that is not durable was never committed, and the client retries.
        self.cx.sync().await.ok()?;
        self.cx.failpoint("store.committed");
        self.apply(&commit);
        let request = &commit.attempt.request;
        self.cx.note(Fact::Acknowledged { operation: request.tag.operation() });
        Some(Peer::Done(Arc::clone(request), Reply::Ok(commit.answer.clone())))
    }

    /// Whether another transaction has priority for an object that this one writes. Ends a used or expired one.
    fn gives_way(&mut self, commit: &Commit) -> bool {
        let now_ns = self.cx.now();
        let is_over = |(request, until_ns): &(Arc<Request>, u64)| {
            *until_ns <= now_ns || request.idempotency == commit.attempt.request.idempotency
        };
        self.priority.take_if(|priority| is_over(priority));
        let Some((request, _)) = &self.priority else { return false };
        let objects = micros(&request.argument).unwrap_or_default();
        commit.writes.iter().any(|(written, _)| objects.iter().any(|(one, _)| *one == written))
    }

    fn conflicts(&self, commit: &Commit) -> bool {
        let newer = |object: &Value| {
            let last = self.versions.get(object).and_then(|versions| versions.last());
            last.is_some_and(|(number, _)| *number > commit.snapshot)
        };
        let reads = commit.reads.iter().any(newer);
        let writes = commit.writes.iter().any(|(object, _)| newer(object));
        match self.variant {
            Variant::WriteSkew => writes,
            Variant::LastWriterWins => false,
            _ => reads || writes,
        }
    }

    /// Applies a durable commit, and notes its effect.
    fn apply(&mut self, commit: &Commit) {
        self.last += 1;
        for (object, value) in &commit.writes {
            self.versions.entry(object.clone()).or_default().push((self.last, value.clone()));
        }
        let request = &commit.attempt.request;
        self.sessions.remember(request.idempotency, &Reply::Ok(commit.answer.clone()));
        self.cx.effect(request.tag, &request.key, &Value::Nil, self.last);
    }
}
