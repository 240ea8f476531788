//! Finds messages that a queue invented, lost or duplicated.

use wrack_history::extent::Census;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Operation, Value};

use super::messages::{DeliveryOutcome, Message, Queue, Receipt};
use crate::explanation::Wording;
use crate::phrase::place;
use crate::support::anomaly::anomaly_of;
use crate::support::tally::some_ids;
use crate::support::words::{count, done_at, short, within};

/// Why a queue is not valid.
pub(super) enum Finding {
    Anomaly(Box<Anomaly>, Box<Conflict>),
    /// The history fits a correct queue and a broken one.
    Doubt(String),
}

impl Finding {
    /// An anomaly at the end of the first operation.
    pub fn anomaly(explanation: Wording, operations: &[&Operation], conflict: Conflict) -> Self {
        let first = anomaly_of(operations[0], explanation);
        let operations = some_ids(operations.iter().copied());
        Self::Anomaly(Box::new(Anomaly { operations, ..first }), Box::new(conflict))
    }

    fn repeated(value: &Value, publish: &Operation) -> Self {
        let (message, key) = (short(value), within(publish));
        Self::Doubt(format!(
            "the verdict depends on whether the publishes of {message}{key} are one message: give each message its own \
             value, and record all attempts with one idempotency key as one operation"
        ))
    }
}

impl<'a> Queue<'a> {
    pub(super) fn stray(&self) -> Option<Finding> {
        let answer = self.stray?;
        let (function, key, at) = (
            &answer.function,
            place("on", &answer.key),
            wrack_history::duration::format(answer.invoke.ns),
        );
        Some(Finding::Doubt(format!(
            "the {function}{key} at {at} names no message that was received: record it with the key and the value of its receive"
        )))
    }

    pub(super) fn phantom(&self, census: &mut Census) -> Option<Finding> {
        let unpublished = self.messages.iter().filter(|(_, message)| message.initial == 0);
        let early = unpublished.flat_map(|(value, Message { publishes, receipts, .. })| {
            let receives = receipts.iter().map(move |receipt| (receipt.receive, value));
            receives.filter(|(receive, _)| {
                publishes.first().is_none_or(|first| receive.precedes(first))
            })
        });
        let early = early.inspect(|(receive, _)| census.note_at(receive.complete.ns));
        let (receive, value) = early.min_by_key(|(receive, _)| receive.complete)?;
        let (message, key, at) = (short(value), within(receive), done_at(receive));
        let explanation = Wording::new(
            "Phantom message",
            format!("{message}{key} was received at {at}, but no client had published it"),
        );
        Some(Finding::anomaly(explanation, &[receive], Conflict::alone(receive)))
    }

    /// `redelivery_ns` is the longest time for which a consumer holds a message, if that is known.
    pub(super) fn lost(&self, redelivery_ns: Option<u64>, census: &mut Census) -> Option<Finding> {
        let is_short = |message: &&Message| {
            message.count(DeliveryOutcome::PerhapsKept) < message.confirmed().count()
        };
        let lacking = self.messages.values().filter(is_short);
        let lacking = lacking.filter_map(|message| Some((message.confirmed().next()?, message)));
        let (mut missing, repeated): (Vec<_>, Vec<_>) =
            lacking.partition(|(_, message)| message.count(DeliveryOutcome::PerhapsKept) == 0);
        missing.order_by(|(publish, _)| publish.complete);
        let Some(&(first, _)) = missing.first() else {
            return repeated
                .first()
                .map(|(publish, _)| Finding::repeated(&publish.argument, publish));
        };
        let (message, key) = (short(&first.argument), within(first));
        let Some(drain) = self.drain else {
            return Some(Finding::Doubt(format!(
                "the queue{key} was not drained, so it may still contain {message}: receive until it is empty"
            )));
        };
        let may_hold = |receive: &Operation| {
            redelivery_ns.is_none_or(|ns| receive.complete.ns.saturating_add(ns) > drain.invoke.ns)
        };
        let is_held = |receipt: &Receipt| {
            (receipt.outcome == DeliveryOutcome::Held || redelivery_ns.is_some())
                && may_hold(receipt.receive)
        };
        missing.retain(|(_, message)| !message.receipts.iter().any(is_held));
        let takers = self.unknown.iter().filter(|receive| may_hold(receive)).count();
        if missing.len() <= takers || takers > 0 && self.conventions.has_batches {
            return Some(Finding::Doubt(format!(
                "{message}{key} is missing, but a consumer may still hold it, after a receive with an unknown outcome or \
                 without an acknowledgement: drain the queue after its time for redelivery, and name that time, as in \
                 QUEUE:redelivery=30s"
            )));
        }
        missing[takers..].iter().for_each(|(publish, _)| census.note_at(publish.complete.ns));
        Some(loss(&missing, takers, drain))
    }

    pub(super) fn duplicated(&self, census: &mut Census) -> Option<Finding> {
        let (mut certain, mut doubtful) = (Vec::new(), None);
        for (value, message) in &self.messages {
            let taken = taken(message);
            let least = (message.initial + message.confirmed().count()).max(1);
            let most = (message.initial + message.publishes.len()).max(1);
            taken.iter().skip(most).for_each(|again| census.note_at(again.complete.ns));
            certain.extend(taken.get(most).map(|again| (value, [*again, taken[0]])));
            doubtful = doubtful.or(taken.get(least).map(|again| Finding::repeated(value, again)));
        }
        let Some((value, both)) = certain.into_iter().min_by_key(|(_, [again, _])| again.complete)
        else {
            return doubtful;
        };
        let (message, key, [again, first]) = (short(value), within(both[0]), both.map(done_at));
        let explanation = Wording::new(
            "Duplicated message",
            format!("{message}{key} was received at {first} and again at {again}"),
        );
        Some(Finding::anomaly(explanation, &both, Conflict::between(both[0], both[1])))
    }
}

/// The receives that each need a copy of the message: its deliveries, and one that began after all of them were confirmed.
fn taken<'a>(message: &Message<'a>) -> Vec<&'a Operation> {
    let kept =
        || message.receipts.iter().filter(|receipt| receipt.outcome == DeliveryOutcome::Kept);
    let confirmed = kept().map(|receipt| receipt.answer.unwrap_or(receipt.receive).complete).max();
    let mut receives = message.receipts.iter().map(|receipt| receipt.receive);
    // A running system does not record whether an acknowledgement has succeeded.
    let is_recorded = kept().all(|receipt| receipt.answer.is_some());
    let late = receives.find(|one| is_recorded && confirmed.is_some_and(|at| at < one.invoke));
    let mut taken: Vec<_> = kept().map(|receipt| receipt.receive).chain(late).collect();
    taken.order_by(|receive| receive.complete);
    taken
}

/// The anomaly for missing messages, of which receives with an unknown outcome may hold `takers`.
fn loss(missing: &[(&Operation, &Message<'_>)], takers: usize, drain: &Operation) -> Finding {
    let (first, Message { receipts, .. }) = missing[0];
    let how = match receipts.last() {
        Some(Receipt { receive, outcome: DeliveryOutcome::Held, .. }) => {
            format!(
                "it was never delivered again after a receive at {} that was not acknowledged",
                done_at(receive)
            )
        }
        Some(Receipt { receive, answer, .. }) => format!(
            "it was never delivered again after a consumer had abandoned it at {}",
            done_at(answer.unwrap_or(receive))
        ),
        None => "no consumer received it".to_owned(),
    };
    let all = match takers {
        0 => format!("{} lost", count(missing.len(), "message")),
        _ => format!(
            "{} are missing, and receives with an unknown outcome can hold only {takers} of them",
            count(missing.len(), "message")
        ),
    };
    let (message, key, at) = (short(&first.argument), within(first), done_at(first));
    let empty = done_at(drain);
    let others = missing[1..].iter().map(|(publish, _)| *publish);
    Finding::anomaly(
        Wording::new(
            "Lost message",
            format!("the publish of {message}{key} was acknowledged, but {how}"),
        )
        .with_proof(format!(
            "it was acknowledged at {at}, and the queue was empty at {empty}; {all}"
        )),
        &[first, drain].into_iter().chain(others).collect::<Vec<_>>(),
        Conflict::between(drain, first),
    )
}
