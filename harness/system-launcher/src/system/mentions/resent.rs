//! Finds the request that was sent twice for one change, when a read shows too much.
//!
//! An increment has no unique value to follow, and many increments cause equal requests. Two equal requests therefore
//! count as a retry only if no other operation can have caused one of them.

use std::collections::BTreeMap;

use wrack_history::{Operation, Outcome};
use wrack_wire::Message;

use super::places;

/// The last two equal requests for one of the `suspects`. All arguments are about one key, and in order of time.
pub fn last_retry<'a>(
    requests: &[&'a Message],
    operations: &[&Operation],
    suspects: &[&Operation],
) -> Option<[&'a Message; 2]> {
    let mut by_text = BTreeMap::<_, Vec<&Message>>::new();
    for request in requests {
        by_text.entry((&request.start, &request.body)).or_default().push(request);
    }
    let retries = by_text.values().filter_map(|copies| {
        let mut pairs = copies.windows(2).map(|pair| [pair[0], pair[1]]);
        pairs
            .rfind(|pair| suspects.iter().any(|change| is_retry(change, *pair, copies, operations)))
    });
    retries.max_by_key(|[_, second]| second.ns)
}

/// `copies` are all requests with this text.
fn is_retry(
    change: &Operation,
    [first, second]: [&Message; 2],
    copies: &[&Message],
    operations: &[&Operation],
) -> bool {
    let has_same_route = first.from == second.from && first.to == second.to;
    let has_ended = change.outcome != Outcome::Info && change.complete.ns < second.ns;
    if !has_same_route || first.ns < change.invoke.ns || has_ended {
        return false;
    }
    let argument = change.argument.to_string();
    let has_argument = contains(first, &argument);
    let rivals = Vec::from_iter(operations.iter().filter(|other| {
        let is_alike = other.function == change.function && other.argument == change.argument;
        other.id != change.id && (is_alike || !has_argument)
    }));
    // If most equal changes succeeded without this text, it contains something unique, such as a request ID.
    let is_unique =
        has_argument && rivals.iter().filter(|rival| rival.is_ok()).count() > 2 * copies.len();
    is_unique
        || rivals
            .iter()
            .all(|rival| end_ns(rival, copies) < first.ns || second.ns < rival.invoke.ns)
}

/// If an operation timed out before its request arrived, that request may still arrive at any time.
fn end_ns(operation: &Operation, copies: &[&Message]) -> u64 {
    let in_flight = operation.invoke.ns..=operation.complete.ns;
    if operation.outcome == Outcome::Info && !copies.iter().any(|copy| in_flight.contains(&copy.ns))
    {
        return u64::MAX;
    }
    operation.complete.ns
}

pub fn contains(message: &Message, word: &str) -> bool {
    [&message.start, &message.body].into_iter().any(|text| places(text, word).next().is_some())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Moment, Value};

    use super::*;

    fn increment(id: u64, amount: i64, start_ns: u64) -> Operation {
        Operation {
            id,
            process: 0,
            session: 0,
            key: "k0".into(),
            function: "increment".into(),
            argument: amount.into(),
            result: Value::Nil,
            outcome: Outcome::Ok,
            invoke: Moment { ns: start_ns, index: 0 },
            complete: Moment { ns: start_ns + 10, index: 0 },
            details: None,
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
                last_retry(&Vec::from_iter(requests), &changes, &changes).map(|pair| pair.map(|request| request.ns))
            };
            let mut requests = Vec::from_iter(changes.iter().map(|change| request(change, 1, style)));
            requests.sort_by_key(|request| request.ns);
            prop_assert_eq!(retry(&requests), None);
            requests.push(request(changes[changes.len() - 1], 5, style));
            prop_assert_eq!(retry(&requests), Some([301, 305]));
        }
    }
}
