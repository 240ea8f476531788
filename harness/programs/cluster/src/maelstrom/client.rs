//! A client as programs see it: the requests of its operations, and their numbers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use rustc_hash::FxHashMap;
use wrack_history::duration::SECOND;
use wrack_history::{SmolStr, Value};
use wrack_scenario::system::Requests;
use wrack_sim::{Reply, Request};

use crate::maelstrom::answer::Answer;
use crate::maelstrom::request::{Dialect, Offsets, Step};

/// How many earlier requests of a client can still be delivered a second time.
const REMEMBERED_MAX: usize = 64;
/// Like Maelstrom's, a poll concerns several logs: at most this number.
const LOGS_AT_ONCE: usize = 3;
/// A poll need not return entries that exist. So a final reader that misses an acknowledged one asks again: at most
/// this often in a row, and for this long.
const EMPTY_POLLS_MAX: u32 = 30;
const EMPTY_POLLS_NS_MAX: u64 = 2 * SECOND;

#[derive(Default)]
pub(crate) struct Client {
    sessions: BTreeMap<u64, Session>,
    /// The session of each message so far. The first one has the number 1.
    senders: Vec<u64>,
}

impl Client {
    /// The number and the kind of the message for a request. `None` for a copy that is not sent again.
    pub fn ask(&mut self, dialect: Dialect, request: &Arc<Request>) -> Option<(u64, Step)> {
        let (session, next_id) = self.session_of(request);
        session.ask(dialect, request, next_id)
    }

    /// Whether the client has sent a message with this number.
    pub fn has_sent(&self, id: u64) -> bool {
        (1..=self.senders.len() as u64).contains(&id)
    }

    /// The operation whose last message has this number, unless its session has begun another.
    pub fn open(&self, id: u64) -> Option<&Open> {
        let sender = self.senders.get(id.checked_sub(1)? as usize)?;
        self.sessions[sender].open.as_ref().filter(|open| open.id == id)
    }

    /// The operations that wait for an answer.
    pub fn unanswered(&self) -> impl Iterator<Item = &Open> {
        self.sessions.values().flat_map(|session| &session.open).filter(|open| !open.is_answered)
    }

    /// The session of a request, and what numbers its next message.
    pub fn session_of(
        &mut self,
        request: &Request,
    ) -> (&mut Session, impl FnOnce() -> u64 + use<'_>) {
        let (sender, senders) =
            (request.idempotency.map_or(0, |key| key.session), &mut self.senders);
        let next_id = move || {
            senders.push(sender);
            senders.len() as u64
        };
        (self.sessions.entry(sender).or_default(), next_id)
    }
}

/// A session of a client. For a log, it is a consumer.
#[derive(Default)]
pub(crate) struct Session {
    pub open: Option<Open>,
    /// Numbers of earlier operations, with the numbers of their last messages.
    earlier: VecDeque<(u64, u64)>,
    /// The next offset of each log.
    positions: FxHashMap<SmolStr, i64>,
    /// The logs from which it has received entries most recently, latest first.
    recent: Vec<SmolStr>,
}

/// The latest operation of a session.
pub(crate) struct Open {
    pub request: Arc<Request>,
    pub id: u64,
    pub step: Step,
    pub is_answered: bool,
    /// The result of a poll so far.
    entries: Vec<Value>,
    /// The number of empty polls in a row, and the time of the first one.
    empty: Option<(u32, u64)>,
}

/// What decides whether a final reader asks again.
#[derive(Clone, Copy)]
pub(crate) struct Progress {
    pub now_ns: u64,
    /// The highest offset that an append to the log has returned.
    pub acknowledged: Option<i64>,
}

impl Session {
    fn ask(
        &mut self,
        dialect: Dialect,
        request: &Arc<Request>,
        next_id: impl FnOnce() -> u64,
    ) -> Option<(u64, Step)> {
        let step = match (dialect.requests, request.function.as_str(), &request.argument) {
            (Requests::Kafka, "poll", Value::Integer(from)) => {
                Step::Poll(vec![(request.key.clone(), *from)])
            }
            (Requests::Kafka, "poll", _) => match self.positions.get(&request.key) {
                Some(next) => Step::Poll(self.offsets(dialect, &request.key, *next)),
                None => Step::Committed(self.offsets(dialect, &request.key, 0)),
            },
            _ => Step::Main,
        };
        let id = match self.open.as_ref().map(|open| (open.request.number, open.id)) {
            Some((number, id)) if number == request.number && step == Step::Main => id,
            // A second poll would move the consumer past entries that no operation returns.
            Some((number, _)) if number == request.number && request.argument.is_nil() => {
                return None;
            }
            Some((number, _)) if number > request.number => {
                self.earlier.iter().find(|(number, _)| *number == request.number)?.1
            }
            _ => self.begin(request, step.clone(), next_id()),
        };
        Some((id, step))
    }

    /// The logs of a poll with their offsets, beginning with that of the operation.
    fn offsets(&self, dialect: Dialect, key: &SmolStr, from: i64) -> Offsets {
        let others = self.recent.iter().filter(|other| dialect.like_maelstrom && *other != key);
        let others = others.map(|other| (other.clone(), self.positions[other]));
        std::iter::once((key.clone(), from)).chain(others).take(LOGS_AT_ONCE).collect()
    }

    /// Begins an operation, and returns the number of its first message.
    fn begin(&mut self, request: &Arc<Request>, step: Step, id: u64) -> u64 {
        if let Some(Open { request, id, .. }) = self.open.take() {
            self.earlier.push_back((request.number, id));
            if self.earlier.len() > REMEMBERED_MAX {
                self.earlier.pop_front();
            }
        }
        let (request, entries) = (Arc::clone(request), Vec::new());
        self.open = Some(Open { request, id, step, is_answered: false, entries, empty: None });
        id
    }

    /// Takes the answer to the last message. Returns the result of the operation, or `None` if it has a next step.
    pub fn go_on(
        &mut self,
        dialect: Dialect,
        answer: Answer,
        progress: Progress,
        next_id: impl FnOnce() -> u64,
    ) -> Option<Reply> {
        let mut open = self.open.take().expect("the answer belongs to it");
        let is_whole = !open.request.argument.is_nil();
        let next = match (answer, &open.step) {
            // The consumer has the entries, whether or not the log has noted that.
            (_, Step::Commit(_)) => None,
            (Answer::Done(reply), _) => {
                self.open = Some(open);
                return Some(reply);
            }
            _ if open.is_answered => None,
            (Answer::From(offset), _) => {
                Some(Step::Poll(self.offsets(dialect, &open.request.key, offset)))
            }
            (Answer::Entries(logs), _) if is_whole => open.read_on(dialect, logs, progress),
            (Answer::Entries(logs), _) => self.consume(&mut open, logs),
        };
        let reply = next.is_none().then(|| Reply::Ok(Value::list(open.entries.iter().cloned())));
        if let Some(step) = next {
            (open.id, open.step) = (next_id(), step);
        }
        self.open = Some(open);
        reply
    }

    /// Moves the consumer past the entries of a poll, and commits them if there are some.
    fn consume(&mut self, open: &mut Open, logs: Vec<(SmolStr, Vec<Value>)>) -> Option<Step> {
        let mut reached = Offsets::new();
        for (key, entries) in logs {
            let Some(last) = last_offset(&entries) else { continue };
            self.positions.insert(key.clone(), last.saturating_add(1));
            self.recent.retain(|other| *other != key);
            self.recent.insert(0, key.clone());
            self.recent.truncate(LOGS_AT_ONCE);
            match key == open.request.key {
                true => open.entries.extend(entries),
                false => open.entries.push(Value::pair(key.as_str().into(), Value::list(entries))),
            }
            reached.push((key, last));
        }
        (!reached.is_empty()).then_some(Step::Commit(reached))
    }
}

impl Open {
    /// The next poll of an operation that reads a log to its end.
    fn read_on(
        &mut self,
        dialect: Dialect,
        logs: Vec<(SmolStr, Vec<Value>)>,
        Progress { now_ns, acknowledged }: Progress,
    ) -> Option<Step> {
        let entries: Vec<Value> = logs.into_iter().flat_map(|(_, entries)| entries).collect();
        if let Some(last) = last_offset(&entries) {
            self.entries.extend(entries);
            self.empty = None;
            return Some(Step::Poll(vec![(self.request.key.clone(), last.saturating_add(1))]));
        }
        let (count, since_ns) = self.empty.get_or_insert((0, now_ns));
        *count += 1;
        let is_patient = *count < EMPTY_POLLS_MAX && now_ns - *since_ns < EMPTY_POLLS_NS_MAX;
        let misses = acknowledged > last_offset(&self.entries);
        (dialect.like_maelstrom && misses && is_patient).then(|| self.step.clone())
    }
}

fn last_offset(entries: &[Value]) -> Option<i64> {
    entries.last()?.as_pair()?.0.as_integer()
}
