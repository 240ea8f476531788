//! The final reads: every key through every member, after the clients have stopped.
//!
//! A replica may still lag behind. A final read from it would report a write as lost although only this replica lacks
//! it. So all members are read repeatedly until two consecutive rounds are equal and all members agree, or until a
//! timeout. Only the round after that is recorded. Queues are drained instead.

use std::thread;
use std::time::Duration;

use wrack_history::duration::SECOND;
use wrack_history::{Moment, Operation, Outcome, SmolStr, Value};
use wrack_sim::NodeId;
use wrack_sim::node::Completed;

use crate::ask::{Answer, Line, Question};
use crate::client::next_offset;
use crate::net::Net;
use crate::places::Places;
use crate::shared::Shared;

/// If members still disagree after this time, the run reports it.
const AGREE_WITHIN_NS: u64 = 30 * SECOND;
/// The longest time for draining all queues, and for reading all pages of a log.
const WHOLE_WITHIN_NS: u64 = 120 * SECOND;
const BETWEEN_ROUNDS: Duration = Duration::from_millis(200);
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// The final readers. Each member to which clients send requests has its own.
#[derive(Clone, Copy, Debug)]
pub struct Last {
    /// The session of the first reader.
    pub first_session: u32,
    /// The number of sessions, including those of the readers.
    pub sessions: u32,
}

/// The answers of one round, by member and then by key.
type Round = Vec<Vec<Result<Value, SmolStr>>>;

struct Reader<'a> {
    host: NodeId,
    member: usize,
    line: Line,
    shared: &'a Shared,
    /// Its next operation, without key and times.
    next: Operation,
    sessions: u32,
}

/// Reads every key through every member, and records the last round.
///
/// Errors: members disagree, or a member does not answer.
pub(crate) fn read(
    net: &Net,
    (places, shared): (&Places, &Shared),
    last: Last,
) -> Result<(), String> {
    let (function, argument) = places.workload.read.clone().expect("there are final reads");
    let reader = |(session, member): (u32, &usize)| Reader {
        host: NodeId((places.names.len() as u32 + session) as u16),
        member: *member,
        line: Line::new(places.clone()),
        shared,
        next: operation(session.into(), session, (function.clone(), argument.clone())),
        sessions: last.sessions,
    };
    let mut readers: Vec<Reader> =
        (last.first_session..).zip(&places.system.client.to).map(reader).collect();
    let mut round = |is_recorded| {
        thread::scope(|scope| {
            let threads = readers.iter_mut().map(|reader| {
                scope.spawn(move || {
                    net.enter(reader.host).map_err(|error| error.to_string())?;
                    Ok(places
                        .workload
                        .keys
                        .iter()
                        .map(|key| reader.read(key, is_recorded))
                        .collect())
                })
            });
            let threads: Vec<_> = threads.collect();
            threads.into_iter().map(|thread| thread.join().expect("it does not panic")).collect()
        })
    };
    match function.as_str() {
        "receive" => drain((places, shared), &mut round),
        _ => converge((places, shared), &mut round),
    }
}

fn converge(
    (places, shared): (&Places, &Shared),
    round: &mut dyn FnMut(bool) -> Result<Round, String>,
) -> Result<(), String> {
    let until_ns = shared.now_ns() + AGREE_WITHIN_NS + places.workload.staleness_ns;
    let mut before = round(false)?;
    loop {
        thread::sleep(BETWEEN_ROUNDS);
        let now = round(false)?;
        let disagreement = disagreement(&now, places);
        if disagreement.is_none() && now == before {
            return round(true).map(drop);
        }
        if shared.now_ns() > until_ns {
            round(true)?;
            let told = disagreement.unwrap_or_else(|| "the answers still change".into());
            return Err(format!("the final reads did not converge: {told}"));
        }
        before = now;
    }
}

/// Receives until all queues are empty. If messages are missing, they get the time to be delivered again.
fn drain(
    (places, shared): (&Places, &Shared),
    round: &mut dyn FnMut(bool) -> Result<Round, String>,
) -> Result<(), String> {
    let redelivery_ns = places.workload.settings.duration("redelivery").unwrap_or_default();
    let (until_ns, mut empty_since) = (shared.now_ns() + WHOLE_WITHIN_NS + redelivery_ns, None);
    loop {
        let began_ns = shared.now_ns();
        let answers: Vec<_> = round(true)?.into_iter().flatten().collect();
        let is_empty = answers.iter().all(|answer| answer == &Ok(Value::Nil));
        empty_since = empty_since.or(Some(began_ns)).filter(|_| is_empty);
        if empty_since
            .is_some_and(|ns| began_ns - ns >= redelivery_ns || !shared.tally().owes_messages())
        {
            return Ok(());
        }
        let failure = answers.into_iter().find_map(Result::err);
        if began_ns > until_ns {
            let why = failure.unwrap_or_else(|| "messages still arrive".into());
            return Err(format!("the queues could not be drained: {why}"));
        }
        if is_empty || failure.is_some() {
            thread::sleep(BETWEEN_ROUNDS);
        }
    }
}

impl Reader<'_> {
    fn read(&mut self, key: &SmolStr, is_recorded: bool) -> Result<Value, SmolStr> {
        let operation = Operation { key: key.clone(), ..self.next.clone() };
        if is_recorded {
            self.shared.record(|recorder, now| recorder.invoke(operation.clone(), now));
        }
        let Operation { id: number, session, function, argument, .. } = &operation;
        let places = &self.line.places;
        let (id, within) =
            (&places.id(*session, *number), ANSWER_WITHIN.max(places.workload.timeout()));
        let question = Question { function, key, argument, id, offset: 0, within };
        let answer = match function.as_str() {
            "poll" => self.pages(question),
            _ => self.line.ask(self.member, question),
        };
        if is_recorded {
            self.shared.tally().add((*number, question), self.member, &answer);
            let is_unknown = answer.is_unknown() && function == "receive";
            let (outcome, result, error) = match answer.clone().result() {
                Ok(result) => (Outcome::Ok, result, SmolStr::default()),
                Err(why) => {
                    (if is_unknown { Outcome::Info } else { Outcome::Fail }, Value::Nil, why)
                }
            };
            let completed = Completed { operation: *number, outcome, result, attempts: 1, error };
            self.shared.record(|recorder, now| recorder.complete(completed, now));
            self.next.id += u64::from(self.sessions);
            self.next.process += if is_unknown { self.sessions } else { 0 };
        }
        // The order in which a member lists the elements of a set is no disagreement.
        answer.result().map(|result| match result.as_list() {
            Some(elements) if self.line.places.workload.model == "set" => {
                let mut elements = elements.to_vec();
                elements.sort();
                Value::list(elements)
            }
            _ => result,
        })
    }

    /// Reads a whole log: each poll continues behind the last one, until it brings nothing new.
    fn pages(&mut self, first: Question<'_>) -> Answer {
        let (mut entries, mut offset) = (Vec::new(), 0);
        let until_ns = self.shared.now_ns() + WHOLE_WITHIN_NS;
        while self.shared.now_ns() < until_ns {
            let question = Question { argument: &offset.into(), offset, ..first };
            let (page, by) = match self.line.ask(self.member, question) {
                Answer::Ok(page, by) => (page, by),
                other => return other,
            };
            let Some(next) = next_offset(&page).filter(|next| *next > offset) else {
                return Answer::Ok(Value::list(entries), by);
            };
            entries.extend_from_slice(page.as_list().unwrap_or_default());
            offset = next;
        }
        Answer::Doubt("the pages of the log do not end".into())
    }
}

/// An operation of a session without key and times.
pub(crate) fn operation(
    id: u64,
    session: u32,
    (function, argument): (SmolStr, Value),
) -> Operation {
    Operation {
        id,
        process: session,
        session,
        key: SmolStr::default(),
        function,
        argument,
        result: Value::Nil,
        outcome: Outcome::Info,
        invoke: Moment::NEVER,
        complete: Moment::NEVER,
        details: None,
    }
}

/// The first key on which members disagree, or that a member did not return.
fn disagreement(round: &Round, places: &Places) -> Option<String> {
    places.workload.keys.iter().enumerate().find_map(|(place, key)| {
        let names = || places.system.client.to.iter().map(|member| &places.names[*member]);
        let answers = || names().zip(round.iter().map(|answers| &answers[place]));
        if let Some((name, Err(why))) = answers().find(|(_, answer)| answer.is_err()) {
            let of_key = if key.is_empty() { String::new() } else { format!(" of {key}") };
            return Some(format!("{name} does not answer a read{of_key}: {why}"));
        }
        let mut read = answers().filter_map(|(name, answer)| Some((name, answer.as_ref().ok()?)));
        let (first, value) = read.next()?;
        let (other, differs) = read.find(|(_, other)| *other != value)?;
        let short = wrack_history::value::short;
        let (value, differs) = (short(value), short(differs));
        Some(format!("members disagree on {key}: {first} has {value}, and {other} has {differs}"))
    })
}
