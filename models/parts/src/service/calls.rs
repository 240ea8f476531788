//! Makes the call of one step: it chooses the command for the callee, and interprets the answer.

use std::cell::Cell;

use wrack_architecture::{Call, Condition, PartKind, PublicEndpoint, Shape, Verb};
use wrack_design_kit::own_key;
use wrack_designs::failover::primary_replica::READ_REPLICA;
use wrack_history::Value;
use wrack_history::answer::Decline;
use wrack_history::digest::Digest;
use wrack_sim::{NodeId, Reply, Request};

use super::steps::{Place, Stop};
use super::{Job, Replica};
use crate::caller::{CallContext, SlotUse};
use crate::message::{Command, Event};
use crate::process::{Answer, Outgoing};
use crate::store::Statement;

/// What a call asks its callee for.
pub struct Question<'a> {
    /// The name of the endpoint, or of the function in traces.
    pub function: &'a str,
    pub argument: Value,
    pub command: Command,
}

impl<'a> Question<'a> {
    /// A question without an argument.
    pub fn new(function: &'a str, command: Command) -> Self {
        Self { function, argument: Value::Nil, command }
    }
}

impl Replica<'_> {
    /// Makes a call for a job, and returns its result.
    pub(super) async fn make_call(
        &self,
        job: &Job<'_>,
        call: &Call,
        place: Place,
    ) -> Result<Value, Stop> {
        if let Some(failpoint) = call.failpoint {
            self.process.failpoint(failpoint);
        }
        let callee = self.caller.callee(call.link);
        let kind = &self.process.architecture().part(callee).kind;
        if let (Verb::Read, PartKind::Cache(_)) = (&call.verb, kind) {
            // A miss says nothing about the store behind the cache.
            let miss =
                if self.holds_copies(call) { PublicEndpoint::NO_VALUE.into() } else { Value::Nil };
            let found = self.look_up(job, call, self.namespace(call), place.origin).await?;
            return Ok(found.unwrap_or(miss));
        }
        let transaction =
            place.transaction.filter(|open| open.store == callee && call.verb != Verb::ReadReplica);
        let question = self.question(job, call, kind, transaction.map(|open| open.id));
        let slot = if transaction.is_some() { SlotUse::Held } else { SlotUse::Borrow };
        let outgoing = self.outgoing(job, call, question, place.origin);
        let result = self.send(job, call, outgoing, slot).await?;
        // A write to a cache of copies says nothing about the row in its store.
        if call.verb == Verb::Write && call.data.is_some_and(|data| data.part == callee) {
            job.learn_from_write(call.data, &result);
        }
        Ok(result)
    }

    /// `transaction` is the id of the open transaction, if the call is one of its statements.
    fn question<'c>(
        &self,
        job: &Job<'_>,
        call: &'c Call,
        callee: &PartKind,
        transaction: Option<u64>,
    ) -> Question<'c> {
        let work_ns = call.time.as_ref().map(|time| self.process.pick_ns(time));
        let with_value =
            |function, command| Question { function, argument: job.argument.clone(), command };
        let table = || self.process.architecture().table(call.data.expect("it names a table"));
        match (&call.verb, callee) {
            (Verb::Endpoint(name), _) => with_value(name.as_str(), Command::Serve),
            (Verb::External, _) if call.rules.condition == Some(Condition::LeaseHolder) => {
                with_value("call", Command::ServeHolder)
            }
            (Verb::External, _) => with_value("call", Command::Execute { work_ns }),
            (Verb::Revert, PartKind::External { .. }) => with_value("revert", Command::Revert),
            (Verb::Read, _) => Question::new(
                "read",
                transaction.map_or(Command::Execute { work_ns }, |id| {
                    let is_set = table().shape == Shape::Set;
                    let statement = Statement::Read { locks: call.rules.locks, is_set };
                    Command::Statement { id, statement, work_ns }
                }),
            ),
            (Verb::ReadReplica, _) => Question::new(READ_REPLICA, Command::Execute { work_ns }),
            (Verb::Write, PartKind::Store(store)) if !store.has_conditions() || store.is_plain => {
                Question {
                    function: table().shape.write_function(),
                    argument: call.rules.add.map_or_else(|| job.argument.clone(), Value::Integer),
                    command: Command::Execute { work_ns },
                }
            }
            (Verb::Write | Verb::Revert, PartKind::Store(_)) => {
                let write = Box::new(self.row_write(job, call));
                let command = match transaction {
                    Some(id) => {
                        Command::Statement { id, statement: Statement::Write(write), work_ns }
                    }
                    None => Command::Write { write, work_ns },
                };
                let is_revert = call.verb == Verb::Revert;
                with_value(
                    if is_revert { "revert" } else { table().shape.write_function() },
                    command,
                )
            }
            (Verb::Write | Verb::Revert, _) => self.cache_write(job, call),
            (Verb::Invalidate, _) => {
                let version = job.knowledge.borrow().version;
                Question::new("delete", Command::Invalidate { version })
            }
            (Verb::Publish, _) => {
                with_value("publish", Command::Publish { events: vec![self.event(job, call)] })
            }
        }
    }

    pub(super) fn outgoing(
        &self,
        job: &Job<'_>,
        call: &Call,
        Question { function, argument, command }: Question<'_>,
        origin: u64,
    ) -> Outgoing {
        let architecture = self.process.architecture();
        let once = Cell::new(self.once(job, call));
        let is_endpoint = matches!(call.verb, Verb::Endpoint(_));
        let table = call.data.filter(|data| data.part == self.caller.callee(call.link));
        let request = Request {
            tag: job.tag,
            client: NodeId::default(),
            number: 0,
            // Services always pass the user's key on. Other parts get a key only through `once`.
            idempotency: job.idempotency.get().filter(|_| is_endpoint),
            key: table.map_or(job.key.clone(), |data| architecture.table(data).row_key(&job.key)),
            function: function.into(),
            argument,
        };
        let needs_knowledge = is_endpoint || call.verb == Verb::External;
        Outgoing {
            request,
            command,
            deadline_ns: Cell::new(None),
            origin,
            once,
            served: job.served,
            knowledge: needs_knowledge.then(|| job.knowledge.borrow().to_send()).flatten(),
        }
    }

    /// Sends a call with all its attempts, and returns its result.
    pub(super) async fn send(
        &self,
        job: &Job<'_>,
        call: &Call,
        outgoing: Outgoing,
        slot: SlotUse,
    ) -> Result<Value, Stop> {
        let has_effects = call.has_effects && outgoing.command.can_have_effects();
        let context = CallContext {
            deadline_ns: job.deadline_ns.get(),
            possible_effects: has_effects.then_some(&job.possible_effects),
            trials: Some(&job.trials),
            once: job.once.filter(|_| has_effects && outgoing.once.get().is_none()),
            slot,
        };
        let answer = match &self.local_cache {
            Some(cache) if self.caller.callee(call.link) == self.process.part_id => {
                Answer::Reply(cache.execute(&outgoing.request, &outgoing.command))
            }
            _ => self.caller.call(call.link, &call.policy, outgoing, context).await?,
        };
        let value = match answer {
            Answer::Reply(Reply::Ok(value)) => value,
            Answer::Informed(value, knowledge) => {
                job.knowledge.borrow_mut().extend(*knowledge);
                value
            }
            _ => Value::Nil,
        };
        let Some(decline) = Decline::of(&value) else { return Ok(value) };
        // Only a service can have changed something before it declined.
        if has_effects && !matches!(call.verb, Verb::Endpoint(_)) {
            job.possible_effects.update(|count| count - 1);
        }
        Err(Stop::Declined(decline))
    }

    /// The number that all attempts at a call share, if its callee is to apply them only once.
    fn once(&self, job: &Job<'_>, call: &Call) -> Option<u64> {
        if !call.policy.has_idempotency_key || !call.has_effects {
            // A balancer forwards a request with all its headers.
            let is_balancer = matches!(self.process.part.kind, PartKind::Balancer(_));
            return if is_balancer { job.once } else { None };
        }
        let new_key = || own_key(self.process.random(|stream| stream.word()), 0);
        let key = job.idempotency.get().unwrap_or_else(new_key);
        job.idempotency.set(Some(key));
        // A store ignores a command once it has seen a later one of the same session, so each request gets its own session.
        Some(Digest::of(&key))
    }

    fn event(&self, job: &Job<'_>, call: &Call) -> Event {
        let random = || self.process.random(|stream| stream.word());
        Event {
            id: self.once(job, call).unwrap_or_else(random),
            tag: job.tag,
            key: job.key.clone(),
            value: job.argument.clone(),
            topic: call.data.map_or(0, |topic| topic.index),
            version: self.process.architecture().has_versions.then(|| self.version(job)),
        }
    }
}
