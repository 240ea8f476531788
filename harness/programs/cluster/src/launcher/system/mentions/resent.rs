//! Finds the request that was sent twice for one change, when a read shows too much.
//!
//! An increment has no unique value to follow, and many increments cause equal requests. So each operation is matched
//! with one request, and only the requests that are left over count as retries.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::event::{Event, EventKind, Mention};
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Judgement, NodeIndex, Operation, Outcome, SmolStr};
use wrack_plain_text::trail::{self, SHOWN_MAX};
use wrack_runner::Record;
use wrack_scenario::System;
use wrack_wire::Message;

use super::requests::Request;
use super::{excerpt, may_change, places};

/// For each key, the first anomaly that shows too much and has no value to follow.
pub(crate) fn first_excesses<'a>(
    judgements: &'a [Judgement],
    record: &Record,
) -> BTreeMap<SmolStr, &'a Anomaly> {
    let mut anomalies =
        Vec::from_iter(judgements.iter().flat_map(|judgement| &judgement.anomalies));
    anomalies.retain(|anomaly| trail::followed(&record.recording.history, anomaly).is_none());
    anomalies.order_by(|anomaly| anomaly.at_ns);
    let mut first = BTreeMap::new();
    for anomaly in anomalies {
        if let Some(subject) = trail::retry_subject(anomaly) {
            first.entry(subject).or_insert(anomaly);
        }
    }
    first
}

/// The attempts of the last request that was retried before an excess.
pub(crate) fn retry_mentions(
    system: &System,
    record: &Record,
    all: &[Message],
    anomaly: &Anomaly,
    subject: &SmolStr,
) -> Option<Vec<Event>> {
    let key = anomaly.key.as_ref()?;
    let history = &record.recording.history;
    let named = anomaly.operations.iter().filter_map(|id| history.operation(*id));
    let is_counter = named.clone().any(|read| read.result.as_integer().is_some());
    let elements = Vec::from_iter(named.clone().filter_map(|read| read.result.as_list()));
    let is_doubled = |change: &Operation| {
        elements
            .iter()
            .any(|list| list.iter().filter(|element| **element == change.argument).count() > 1)
    };
    let seen_ns = named.filter(|read| read.is_ok()).map(|read| read.complete.ns).max()?;
    let mut operations = Vec::from_iter(&history.operations);
    operations.retain(|operation| operation.key == *key && operation.invoke.ns <= seen_ns);
    let mut suspects = operations.clone();
    suspects.retain(|change| {
        !wrack_guarantees::sequential::only_observes(&change.function)
            && (is_counter || is_doubled(change) || anomaly.operations.contains(&change.id))
    });
    // Replicas of one service resend messages to each other all the time.
    let service =
        |node: NodeIndex| system.kinds.iter().position(|kind| kind.members.contains(&node.into()));
    let requests = Vec::from_iter(all.iter().filter(|message| {
        message.ns <= seen_ns
            && message.to.is_some_and(|to| service(to) != service(message.from))
            && may_change(message)
            && contains(message, key)
    }));
    let mut earlier = Vec::new();
    let attempts = last_retry(&requests, &operations, &suspects)?;
    let mentions = attempts.into_iter().take(SHOWN_MAX).map(|message| {
        let request = Request::new(message, None, None);
        let text = excerpt(&message.masked(&record.redactor, key), key, &BTreeSet::new()).into();
        let mention =
            Mention { subject: subject.clone(), to: message.to, text, ..request.mention(&earlier) };
        earlier.push(request);
        Event { ns: message.ns, node: message.from, kind: EventKind::Mention(mention) }
    });
    Some(mentions.collect())
}

/// The attempts of the suspect that was retried last. All arguments are about one key, and in order of time.
fn last_retry<'a>(
    requests: &[&'a Message],
    operations: &[&Operation],
    suspects: &[&Operation],
) -> Option<Vec<&'a Message>> {
    let mut by_text = BTreeMap::<_, Vec<&Message>>::new();
    for request in requests {
        by_text.entry((&request.start, &request.body)).or_default().push(request);
    }
    let mut retries = Vec::new();
    for copies in by_text.values().filter(|copies| copies.len() > 1) {
        let origins = possible_origins(copies, operations);
        for receiver in BTreeSet::from_iter(copies.iter().map(|copy| copy.to)) {
            let received = copies.iter().copied().filter(|copy| copy.to == receiver);
            retries.extend(assign(received, &origins).into_iter().filter(|(id, attempts)| {
                attempts.len() > 1 && suspects.iter().any(|suspect| suspect.id == *id)
            }));
        }
    }
    retries.into_iter().map(|(_, attempts)| attempts).max_by_key(|attempts| attempts[1].ns)
}

/// The operations that may have caused these equal requests.
fn possible_origins<'a>(copies: &[&Message], operations: &[&'a Operation]) -> Vec<&'a Operation> {
    let mut origins = operations.to_vec();
    origins.retain(|change| {
        !change.argument.is_nil() && contains(copies[0], &change.argument.to_string())
    });
    if origins.is_empty() {
        return operations.to_vec();
    }
    // If most of these changes succeeded without this text, it contains something unique, such as a request ID.
    if origins.iter().filter(|change| change.is_ok()).count() > 2 * copies.len() {
        origins.retain(|change| copies.iter().all(|copy| may_cause(change, copy)));
        origins.truncate(1);
    }
    origins
}

/// The requests of each operation, by its ID. Serving the earliest end first leaves as few requests over as possible.
fn assign<'a>(
    requests: impl Iterator<Item = &'a Message>,
    origins: &[&Operation],
) -> BTreeMap<u64, Vec<&'a Message>> {
    let mut attempts = BTreeMap::<u64, Vec<&Message>>::new();
    for request in requests {
        let possible = origins.iter().filter(|origin| may_cause(origin, request));
        let unmatched = possible.clone().filter(|origin| !attempts.contains_key(&origin.id));
        let likeliest_retry = || {
            possible.min_by_key(|origin| {
                (origin.complete.ns < request.ns, attempts[&origin.id].len(), origin.invoke.ns)
            })
        };
        if let Some(origin) = unmatched.min_by_key(|origin| end_ns(origin)).or_else(likeliest_retry)
        {
            attempts.entry(origin.id).or_default().push(request);
        }
    }
    attempts
}

fn may_cause(operation: &Operation, request: &Message) -> bool {
    (operation.invoke.ns..=end_ns(operation)).contains(&request.ns)
}

/// The system may still be working on an operation that has timed out.
fn end_ns(operation: &Operation) -> u64 {
    if operation.outcome == Outcome::Info { u64::MAX } else { operation.complete.ns }
}

fn contains(message: &Message, word: &str) -> bool {
    [&message.start, &message.body].into_iter().any(|text| places(text, word).next().is_some())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::Moment;

    use super::*;

    fn increment(id: u64, amount: i64, start_ns: u64) -> Operation {
        Operation {
            id,
            key: "k0".into(),
            function: "increment".into(),
            argument: amount.into(),
            outcome: Outcome::Ok,
            invoke: Moment { ns: start_ns, index: 0 },
            complete: Moment { ns: start_ns + 10, index: 0 },
            ..Operation::default()
        }
    }

    fn request(change: &Operation, delay_ns: u64, style: usize) -> Message {
        let body = match style {
            0 => "INCR k0".to_owned(),
            1 => format!("INCRBY k0 {}", change.argument),
            _ => format!("add k0 {} id{}", change.argument, change.id),
        };
        Message { ns: change.invoke.ns + delay_ns, to: Some(1), body, ..Message::default() }
    }

    proptest! {
        #[test]
        fn only_a_real_retry_is_reported(
            changes in prop::collection::vec((1..3_i64, 0..200_u64), 0..30),
            style in 0..3_usize,
        ) {
            let changes = changes.into_iter().chain([(1, 300)]).zip(0..);
            let changes = Vec::from_iter(changes.map(|((amount, ns), id)| increment(id, amount, ns)));
            let changes = Vec::from_iter(&changes);
            let retry = |requests: &[Message]| {
                last_retry(&Vec::from_iter(requests), &changes, &changes).map(|attempts| Vec::from_iter(attempts.iter().map(|request| request.ns)))
            };
            let mut requests = Vec::from_iter(changes.iter().map(|change| request(change, 1, style)));
            requests.sort_by_key(|request| request.ns);
            prop_assert_eq!(retry(&requests), None);
            requests.push(request(changes[changes.len() - 1], 5, style));
            prop_assert_eq!(retry(&requests), Some(vec![301, 305]));

            // A retry is also noticed among overlapping changes.
            requests.pop();
            requests.push(request(changes[0], 5, style));
            requests.sort_by_key(|request| request.ns);
            prop_assert!(style == 2 || retry(&requests).is_some());
        }
    }
}
