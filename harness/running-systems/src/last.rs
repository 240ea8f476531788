//! The final reads: every key through every member, after the clients have stopped.
//!
//! A replica may still lag behind. A final read from it would report a write as lost although only this replica lacks
//! it. So all members are read repeatedly until two consecutive rounds are equal and all members agree, or until a
//! timeout. Only the round after that is recorded.

use std::thread;
use std::time::Duration;

use wrack_history::{Moment, Operation, Outcome, SmolStr, Value};
use wrack_sim::NodeId;
use wrack_sim::node::Completed;

use crate::ask::{Answer, Question, carrier};
use crate::members::Places;
use crate::net::Net;
use crate::shared::Shared;

/// If members still disagree after this time, the run reports it.
const AGREE_WITHIN_NS: u64 = 30_000_000_000;
const BETWEEN_ROUNDS: Duration = Duration::from_millis(200);
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// The final reads.
#[derive(Clone, Debug)]
pub struct Last {
    /// All keys of the workload.
    pub keys: Vec<SmolStr>,
    /// The function that reads a key.
    pub function: SmolStr,
    /// The argument of the function.
    pub argument: Value,
    /// The session of the first reader. Each member has its own reader.
    pub first_session: u32,
    /// The number of sessions, including those of the readers.
    pub sessions: u32,
}

/// The answers of one round, by member and then by key.
type Round = Vec<Vec<Result<Value, SmolStr>>>;

/// Reads every key through every member, and records the last round.
///
/// Errors: members disagree, or a member does not answer.
pub(crate) fn read(
    net: &Net,
    first_host: NodeId,
    (places, shared): (&Places, &Shared),
    last: &Last,
) -> Result<(), String> {
    let until_ns = shared.now_ns() + AGREE_WITHIN_NS;
    let entries = places.system.client.to.clone();
    let round = |is_recorded| {
        let ask = |member| {
            let reader = (member - entries.start) as u16;
            net.enter(NodeId(first_host.0 + reader)).map_err(|error| error.to_string())?;
            Ok(ask_member(member, (places, shared), last, is_recorded))
        };
        thread::scope(|scope| {
            let ask = &ask;
            let threads: Vec<_> =
                entries.clone().map(|member| scope.spawn(move || ask(member))).collect();
            let joined =
                threads.into_iter().map(|thread| thread.join().expect("it does not panic"));
            joined.collect::<Result<Round, String>>()
        })
    };
    let mut before = round(false)?;
    loop {
        thread::sleep(BETWEEN_ROUNDS);
        let now = round(false)?;
        let disagreement = disagreement(&now, places, last);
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

fn ask_member(
    member: usize,
    (places, shared): (&Places, &Shared),
    last: &Last,
    is_recorded: bool,
) -> Vec<Result<Value, SmolStr>> {
    let mut ask = carrier(places);
    let session = last.first_session + (member - places.system.client.to.start) as u32;
    let mut read = |(number, key): (usize, &SmolStr)| {
        let id = number as u64 * u64::from(last.sessions) + u64::from(session);
        if is_recorded {
            let operation = operation(id, session, key, last);
            shared.record(|recorder, now| recorder.invoke(operation, now));
        }
        let question = Question { function: &last.function, key, argument: &last.argument };
        let answer = match ask.ask(member, question, ANSWER_WITHIN) {
            Answer::Ok(value) => Ok(value),
            Answer::Refused(why) | Answer::NotSent(why) | Answer::Doubt(why) => Err(why),
        };
        if is_recorded {
            let (outcome, result, error) = match &answer {
                Ok(value) => (Outcome::Ok, value.clone(), SmolStr::default()),
                Err(why) => (Outcome::Fail, Value::Nil, why.clone()),
            };
            let completed = Completed { operation: id, outcome, result, attempts: 1, error };
            shared.record(|recorder, now| recorder.complete(completed, now));
        }
        answer
    };
    last.keys.iter().enumerate().map(&mut read).collect()
}

fn operation(id: u64, session: u32, key: &SmolStr, last: &Last) -> Operation {
    Operation {
        id,
        process: session,
        session,
        key: key.clone(),
        function: last.function.clone(),
        argument: last.argument.clone(),
        result: Value::Nil,
        outcome: Outcome::Info,
        invoke: Moment::NEVER,
        complete: Moment::NEVER,
        details: None,
    }
}

/// The first key on which members disagree, or that a member did not return.
fn disagreement(round: &Round, places: &Places, last: &Last) -> Option<String> {
    last.keys.iter().enumerate().find_map(|(place, key)| {
        let names = &places.names[places.system.client.to.clone()];
        let answers = || names.iter().zip(round.iter().map(|answers| &answers[place]));
        if let Some((name, Err(why))) = answers().find(|(_, answer)| answer.is_err()) {
            return Some(format!("{name} does not answer a read of {key}: {why}"));
        }
        let mut read = answers().filter_map(|(name, answer)| Some((name, answer.as_ref().ok()?)));
        let (first, value) = read.next()?;
        let (other, differs) = read.find(|(_, other)| *other != value)?;
        let short = wrack_history::value::short;
        let (value, differs) = (short(value), short(differs));
        Some(format!("members disagree on {key}: {first} has {value}, and {other} has {differs}"))
    })
}
