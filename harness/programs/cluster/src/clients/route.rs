//! Chooses the member for each attempt of a client, and says whether the client may repeat it.
//!
//! A client has a member of its own. After a failure it asks the next one, and returns a little later. Otherwise a member
//! that had failed once would never be tested again.
//!
//! If regions or routes put some members nearer than others, [`SharedHome`] decides the order instead.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use wrack_history::answer::DECLINED_AFTER_SILENCE;
use wrack_history::event::UnansweredAttempt;
use wrack_history::load::RetryPolicy;
use wrack_history::{Operation, SmolStr, Value};
use wrack_scenario::system::Access;
use wrack_sim::client::{ClientPlan, RetryBudget};
use wrack_sim::{PlannedOperation, Reply, Request};

use crate::clients::ask::{Answer, Line, Question};
use crate::clients::client::next_offset;
use crate::clients::home::SharedHome;
use crate::clients::kept::{Party, lack};
use crate::clients::sessions::Attempt;
use crate::observe::server_errors::Attempted;
use crate::observe::{commands, hangs};
use crate::shared::Shared;

/// How long a client stays away from its member after a failure.
const AWAY: Duration = Duration::from_millis(500);

pub(crate) struct Route<'a> {
    line: Line,
    pub shared: &'a Shared,
    client: u32,
    policy: RetryPolicy,
    budget: Option<RetryBudget>,
    home: Option<Arc<SharedHome>>,
    /// The client is this many members behind its own, until that time.
    away: Option<(usize, Instant)>,
    /// For each log, the offset behind the last entry that the client has received.
    offsets: BTreeMap<SmolStr, i64>,
    /// The number of the last operation of which an attempt had an unknown outcome.
    doubted: Option<u64>,
    /// The number of attempts so far, in all sessions of the client.
    attempts: Arc<AtomicU64>,
}

/// What came of an attempt.
pub(crate) struct Carried {
    pub reply: Reply,
    /// Whether another attempt is safe although the outcome is unknown.
    pub may_repeat: bool,
    /// The member and the id for a late duplicate, if one is safe.
    pub duplicate: Option<(usize, String)>,
}

impl<'a> Route<'a> {
    pub fn new(line: Line, plan: &ClientPlan, shared: &'a Shared) -> Self {
        Self {
            line,
            shared,
            client: plan.client,
            policy: plan.policy.clone(),
            budget: plan.operations.options().budget.clone(),
            home: SharedHome::from_plan(plan).map(Arc::new),
            away: None,
            offsets: BTreeMap::new(),
            doubted: None,
            attempts: Arc::default(),
        }
    }

    /// The route of another session of the client.
    pub fn beside(&self, line: Line) -> Self {
        Self {
            line,
            shared: self.shared,
            client: self.client,
            policy: self.policy.clone(),
            budget: self.budget.clone(),
            home: self.home.clone(),
            away: None,
            offsets: BTreeMap::new(),
            doubted: None,
            attempts: Arc::clone(&self.attempts),
        }
    }

    /// Replaces its line by one that is not connected.
    pub(crate) fn take_line(&mut self) -> Line {
        let unused = Line::new(self.line.context.clone());
        std::mem::replace(&mut self.line, unused)
    }

    /// Closes its connections until the next attempt. A client program stays: it can have state, and is slow to start.
    pub fn disconnect(&mut self) {
        if !self.line.context.system.client.is_program() {
            self.take_line();
        }
    }

    /// Ends the session with this index. Its client program lives on: it may hold changes that it has yet to send.
    pub fn finish(self, session: usize) {
        if self.line.context.system.client.is_program() {
            self.shared.programs().insert((self.client, session), self.line);
        }
    }

    /// The argument of an own operation with the values that it needs; `None` if it needs none.
    pub fn complete(&self, operation: &Operation, number: u64) -> Option<Value> {
        let (Operation { function, key, argument, .. }, context) = (operation, &self.line.context);
        let party =
            Party { client: &context.system.client, function, key, origin: (self.client, number) };
        (!party.client.needs(function).is_empty()).then(|| context.kept().complete(party, argument))
    }

    /// See [`Kept::make_sendable`](crate::clients::kept::Kept::make_sendable).
    pub fn make_sendable(&self, planned: &mut PlannedOperation, id: u64) {
        let context = &self.line.context;
        if context.system.client.is_own(&planned.function) {
            context.kept().make_sendable(planned, &context.system.client, id);
        }
    }

    /// Sends an operation to one member after the other, as long as it certainly has no effect. A read is sent again
    /// after any failure but malformed data.
    pub fn carry(&mut self, &Attempt { to: home, operation, ref request }: &Attempt) -> Carried {
        let Request { function, key, argument, number, idempotency, .. } = &**request;
        let ends = |reply| Carried { reply, may_repeat: false, duplicate: None };
        let context = self.line.context.clone();
        if let Some(why) = unsendable(&context.system.client, function, argument) {
            return ends(Reply::Fail(why.into()));
        }
        let mut to = context.callable();
        let is_read = matches!(function.as_str(), "read" | "poll");
        let is_retry = self.doubted == Some(*number);
        let is_idempotent = !is_read
            && function != "receive"
            && context.system.client.idempotent.contains(function);
        self.shared.tally().repeated[0] += u64::from(is_retry);
        let attempt = self.attempts.fetch_add(1, Ordering::Relaxed) + 1;
        let id = context.id(self.client, idempotency.map_or(attempt, |key| key.sequence));
        let offset = argument.as_integer().or(self.offsets.get(key).copied()).unwrap_or(0);
        let least_ns = self.shared.recovery().patience_ns(self.shared.now_ns());
        let within = Duration::from_nanos(self.policy.timeout_ns.max(least_ns));
        let question = Question { function, key, argument, id: &id, offset, within };
        let mut first =
            to.iter().position(|member| *member == home.index()).unwrap_or(self.client as usize);
        let mut moved =
            self.away.filter(|(_, until)| Instant::now() < *until).map_or(0, |(moved, _)| moved);
        // An explicit operation can name another member.
        if let Some(shared_home) = self.home.as_ref().filter(|one| one.is_nearest(home.index())) {
            shared_home.sort(&mut to, is_read, self.shared.now_ns());
            first = 0;
            moved = 0;
        }
        let mut was_unanswered = false;
        let mut why = SmolStr::default();
        let attempts_max = if is_read { self.policy.attempts_max as usize } else { 0 };
        let mut have_all_refused = true;
        for tries in 0..attempts_max.max(to.len()) {
            // Standbys do not use up the attempts of a read.
            if is_read && tries >= attempts_max && !have_all_refused {
                break;
            }
            // Moving on from a member that has refused the request is free.
            let costs_token = was_unanswered || tries >= to.len();
            if costs_token && !self.budget.as_ref().is_none_or(RetryBudget::withdraw) {
                break;
            }
            let member = to[(first + moved) % to.len()];
            let Some(_open) = context.roster().admit(member, function) else {
                (moved, why) =
                    (moved + 1, "not sent: the operation is withheld, or the member leaves".into());
                continue;
            };
            let sent_ns = self.shared.now_ns();
            let (answer, mut server_error) = self.line.attempt(member, question);
            self.shared.tally().add((operation, question), member, &answer);
            if let Some(late) = server_error.as_mut().and_then(|error| error.late.take()) {
                hangs::watch(
                    self.shared,
                    (member, function),
                    UnansweredAttempt { operation, sent_ns },
                    late,
                );
            }
            let ns = self.shared.now_ns();
            let outputs = self.line.take_outputs();
            commands::inspect(&outputs, (member, function), &answer, &context, self.shared);
            let attempted = Attempted { ns, member, function, answer: &answer, server_error };
            self.shared.errors().add(attempted);
            let (is_unknown, duplicate) =
                (answer.is_unknown(), is_idempotent.then(|| (member, id.clone())));
            have_all_refused &= context.standbys().may_have_given(function, &answer);
            was_unanswered =
                is_unknown || Duration::from_nanos(ns.saturating_sub(sent_ns)) >= within;
            if let Some(shared_home) = &self.home {
                shared_home.note(member, !was_unanswered, ns);
            }
            if let Answer::Refused(text) = &answer
                && function == "cas"
                && context.mismatches().recognises(text, &context.key(key))
            {
                return ends(Reply::Fail(text.clone()));
            }
            // Another attempt could hide damaged data.
            let is_last = answer.malformed().is_some();
            match answer.result() {
                // An earlier attempt may still be under way, and a later one could be accepted.
                Ok(Value::Bool(false)) if is_retry => {
                    return ends(Reply::Fail(DECLINED_AFTER_SILENCE.into()));
                }
                Ok(Value::Bool(false)) => return ends(Reply::Ok(false.into())),
                Ok(result) => {
                    let (client, origin) = (&context.system.client, (self.client, *number));
                    context
                        .kept()
                        .add(Party { client, function, key, origin }, self.line.kept(function));
                    let next = next_offset(&result).filter(|_| function == "poll");
                    self.offsets.extend(next.map(|next| (key.clone(), next)));
                    return Carried { duplicate, ..ends(Reply::Ok(result)) };
                }
                Err(reason) => why = reason,
            }
            moved += 1;
            self.away = Some((moved % to.len(), Instant::now() + AWAY));
            if is_unknown && !is_read {
                self.doubted = Some(*number);
                return Carried {
                    reply: Reply::Unknown(why),
                    may_repeat: is_idempotent && !is_last,
                    duplicate,
                };
            }
            if is_last {
                break;
            }
        }
        ends(Reply::Fail(why))
    }
}

/// Why a client does not send an operation, if it does not.
pub(crate) fn unsendable(client: &Access, function: &str, argument: &Value) -> Option<String> {
    // Systems differ in how a cas treats a missing key.
    match function == "cas" && argument.as_pair().is_some_and(|(expected, _)| expected.is_nil()) {
        true => Some(wrack_history::answer::NOTHING_TO_COMPARE.into()),
        false => lack(client, function, argument),
    }
}
