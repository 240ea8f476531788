//! The outbox of a store, and its relay.
//!
//! Each write that a database node applies also is a row of its outbox. The relay marks published rows with a write of its own.
//! Rows and marks are therefore entries of the same replicated log, and a failover loses them as it loses other writes.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{CallPolicy, GuessedKey, Link, PartKind, Relay};
use wrack_history::call_graph::{CallError, NO_REQUEST};
use wrack_history::digest::Digest;
use wrack_history::load::RetryPolicy;
use wrack_history::{SmolStr, Value};
use wrack_sim::Tag;

use crate::caller::Caller;
use crate::message::{Command, Event, HOUSEKEEPING};
use crate::process::{Answer, Outgoing, Process};

/// The key under which the relay marks rows.
const MARKS: &str = "outbox";
/// The number of rows that the relay publishes at once.
const BATCH: usize = 100;

/// The rows that one database node has, and that are not marked.
#[derive(Default)]
pub struct Outbox {
    /// By their positions in the log.
    rows: BTreeMap<u64, Event>,
    /// The operations that this node has received, and not applied yet.
    expected: BTreeSet<u64>,
}

impl Outbox {
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Notes that the node has received a write.
    pub fn expect(&mut self, operation: u64) {
        self.expected.insert(operation);
    }

    /// Follows a write that the node has applied. Returns whether it is a new row, and not a mark, a copy or a replay.
    pub fn apply(&mut self, operation: u64, key: &SmolStr, value: &Value, position: u64) -> bool {
        if operation != HOUSEKEEPING {
            // After a failover, another write can have the position of a lost one.
            let id = Digest::of(&(operation, position));
            let event =
                Event { id, tag: Tag::of(operation), key: key.clone(), value: value.clone() };
            self.rows.insert(position, event);
            return self.expected.remove(&operation);
        }
        let marks = value.as_list().filter(|_| key == MARKS).unwrap_or_default();
        for (position, id) in marks.iter().filter_map(read_mark) {
            if self.rows.get(&position).is_some_and(|row| row.id == id) {
                self.rows.remove(&position);
            }
        }
        false
    }

    /// Forgets all rows, because the node replays its log.
    pub fn reset(&mut self) {
        self.rows.clear();
    }

    /// The oldest rows, each with its position.
    pub fn oldest(&self) -> Vec<(u64, Event)> {
        self.rows.iter().take(BATCH).map(|(position, row)| (*position, row.clone())).collect()
    }
}

fn mark((position, row): &(u64, Event)) -> Value {
    Value::pair(position.cast_signed().into(), row.id.cast_signed().into())
}

fn read_mark(mark: &Value) -> Option<(u64, u64)> {
    let (position, id) = mark.as_pair()?;
    Some((position.as_integer()?.cast_unsigned(), id.as_integer()?.cast_unsigned()))
}

/// The node of a relay.
pub async fn relay(process: &Process<'_>, relay: &Relay) {
    let links = [Link::plain(relay.store), Link::plain(relay.queue)];
    let caller = Caller::new(process, &links);
    let poll = async {
        for wait_ns in process.periods(relay.poll_ns) {
            while relay_batch(process, &caller).await == Some(BATCH) {}
            process.sleep(wait_ns).await;
        }
    };
    process.run(vec![Box::pin(poll)], async |_| (), || 0).await;
}

/// Publishes the oldest rows, and then marks them. If it stops in between, it publishes them again. Returns their number.
async fn relay_batch(process: &Process<'_>, caller: &Caller<'_>) -> Option<usize> {
    const STORE: usize = 0;
    const QUEUE: usize = 1;
    let PartKind::Relay(relay) = &process.part.kind else { unreachable!("only relays poll") };
    let policy = CallPolicy {
        retries: RetryPolicy::single_attempt(relay.timeout_ns),
        has_default_backoff: false,
        hedge_after_ns: None,
        passes_deadline: false,
        has_idempotency_key: false,
    };
    let call = async |link, outgoing| {
        let result = caller.call_alone(link, &policy, outgoing).await;
        if result.as_ref().is_err_and(|failure| failure.error == CallError::Timeout) {
            process.rely_on(GuessedKey::RelayTimeout, 0);
        }
        result.ok()
    };
    let poll = Outgoing::housekeeping("poll-outbox", Command::PollOutbox);
    let Answer::Events(rows) = call(STORE, poll).await? else {
        return None;
    };
    if rows.is_empty() {
        return Some(0);
    }
    process.rely_on(GuessedKey::Poll, 0);
    let _worker = process.begin(NO_REQUEST, &process.part.cost, None, None).await.ok()?;
    let events = rows.iter().map(|(_, row)| row.clone()).collect();
    let publish = Outgoing::housekeeping("publish", Command::Publish { events });
    call(QUEUE, publish).await?;
    let mut write = Outgoing::housekeeping("write", Command::Execute { work_ns: None });
    write.request.key = MARKS.into();
    write.request.argument = Value::list(rows.iter().map(mark));
    call(STORE, write).await?;
    Some(rows.len())
}
