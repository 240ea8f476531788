//! QUEUE: a queue delivers each message as often as it promises, and perhaps in order.
//!
//! Valid at least once, and invalid at most once:
//! ```text
//! p1  publish 1
//! p2              receive = 1      receive = 1      receive = nil
//! ```
//! Violations, per key:
//! * **phantom**: a receive returns a message that no client published there, or whose publish failed;
//! * **lost**: no receive returns the message of an ok publish, although the queue was drained: the last operation is a
//!   receive that found nothing. Not with at-most-once;
//! * **duplicated**: two receives return one message. Not with at-least-once;
//! * **reordered**, if the order is promised: a was published before b, but a receive of b ended before the first
//!   receive of a began. Each receive with an unknown outcome may have taken one such a.
//!
//! A receive with an argument has abandoned its message. It counts only for phantoms and for the order.

use std::collections::BTreeMap;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Anomaly, Judgement, Operation, Outcome, Settings, Value};

use crate::profile::Profile;
use crate::tally::some_ids;
use crate::words::{count, done_at, of, short};
use crate::{ANOMALIES_MAX, Evidence, Guarantee, Judge};

pub const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "QUEUE",
        name: "deliveries of a queue",
        doc: "A queue delivers each message at least once, at most once or exactly once, and nothing else.\n\n\
              At least once: each acknowledged `publish` is returned by a `receive` that does not abandon it, at the \
              latest when the queue is drained. At most once: no two such receives return the same message. With \
              `order = \"key\"`, the first deliveries under each key have the order in which the messages were \
              published.\n\n\
              Typical causes of a violation: a message is removed when it is handed out, and the consumer never gets \
              it; a publish is acknowledged before it is stored; no one claims the messages of a consumer that has \
              crashed; a retried publish without an idempotency key.",
        parameters: &[
            ParameterInfo::choice(
                "delivery",
                &[AT_LEAST_ONCE, AT_MOST_ONCE, "exactly-once"],
                AT_LEAST_ONCE,
                "How often a message is delivered.",
            ),
            ParameterInfo::choice(
                "order",
                &["any", "key"],
                "any",
                "The order of first deliveries.",
            ),
        ],
    },
    judge: Judge::Evidence(judge),
};

pub const PROFILE: Profile = Profile {
    name: "queue-delivery",
    broken: "a wrong delivery",
    applies: |all| all.call("publish"),
    ..Profile::USUAL
};

const AT_LEAST_ONCE: &str = "at-least-once";
const AT_MOST_ONCE: &str = "at-most-once";

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let delivery = settings.choice("delivery").expect("it has a default");
    let is_ordered = settings.choice("order").as_deref() == Some("key");
    judgement.bound = Some(format!("{delivery}{}", if is_ordered { ", in order" } else { "" }));
    for operations in evidence.by_key().values() {
        let queue = Queue::of(operations);
        judgement.examine("messages", queue.published.len() as u64);
        judgement.examine("deliveries", queue.received.values().map(|all| all.len() as u64).sum());
        let lost = queue.lost().filter(|_| delivery != AT_MOST_ONCE);
        if lost.is_some() && !is_drained(operations) {
            judgement.doubt(format!("the queue{} was not drained", of(operations[0])));
        }
        let found = [
            queue.phantom(),
            lost.filter(|_| is_drained(operations)),
            queue.duplicated().filter(|_| delivery != AT_LEAST_ONCE),
            is_ordered.then(|| queue.reordered()).flatten(),
        ];
        let room = ANOMALIES_MAX.saturating_sub(judgement.anomalies.len());
        found.into_iter().flatten().take(room).for_each(|anomaly| judgement.contradict(anomaly));
    }
    if judgement.examined.get("deliveries").is_none_or(|count| *count == 0) {
        judgement.doubt("no receive returned a message");
    }
    judgement
}

/// Whether a receive found nothing after all other operations had ended.
fn is_drained(operations: &[&Operation]) -> bool {
    let is_empty =
        |one: &&&Operation| one.function == "receive" && one.is_ok() && one.result.is_nil();
    let last = operations.iter().rfind(is_empty);
    let mut others = operations.iter().filter(|one| !is_empty(one));
    last.is_some_and(|last| others.all(|one| one.complete < last.invoke))
}

/// The operations on one key.
struct Queue<'a> {
    /// The publishes that did not fail, by their messages.
    published: BTreeMap<&'a Value, &'a Operation>,
    /// The receives of each message, in the order of their invocation.
    received: BTreeMap<&'a Value, Vec<&'a Operation>>,
    /// The number of receives with an unknown outcome.
    unknown: usize,
}

impl<'a> Queue<'a> {
    fn of(operations: &[&'a Operation]) -> Self {
        let mut queue = Self { published: BTreeMap::new(), received: BTreeMap::new(), unknown: 0 };
        for one in operations.iter().filter(|one| one.outcome != Outcome::Fail) {
            match (one.function.as_str(), &one.result) {
                ("publish", _) => _ = queue.published.insert(&one.argument, one),
                _ if one.is_info() => queue.unknown += 1,
                (_, Value::Nil) => {}
                (_, message) => queue.received.entry(message).or_default().push(one),
            }
        }
        queue
    }

    /// The receives that did not abandon this message.
    fn deliveries(&self, message: &Value) -> Vec<&'a Operation> {
        let all = self.received.get(message).into_iter().flatten().copied();
        all.filter(|receive| receive.argument.is_nil()).collect()
    }

    fn phantom(&self) -> Option<Anomaly> {
        let is_early = |receive: &&&Operation| {
            self.published.get(&receive.result).is_none_or(|publish| receive.precedes(publish))
        };
        let receive = *self.received.values().flatten().find(is_early)?;
        let (message, key, at) = (short(&receive.result), of(receive), done_at(receive));
        Some(anomaly(
            format!("phantom: {message}{key} was received at {at}, but no client had published it"),
            &[receive],
        ))
    }

    fn lost(&self) -> Option<Anomaly> {
        let is_lost =
            |publish: &&Operation| publish.is_ok() && self.deliveries(&publish.argument).is_empty();
        let lost: Vec<&Operation> = self.published.values().copied().filter(is_lost).collect();
        let first = *lost.iter().min_by_key(|publish| publish.invoke)?;
        let how = match self.received.get(&first.argument).and_then(|all| all.last()) {
            Some(abandoned) => format!(
                "it was never delivered again after a consumer had abandoned it at {}",
                done_at(abandoned)
            ),
            None => "no consumer received it".to_owned(),
        };
        let (message, key, at, all) =
            (short(&first.argument), of(first), done_at(first), count(lost.len(), "message"));
        let lost: Vec<&Operation> =
            [first].into_iter().chain(lost.into_iter().filter(|one| one.id != first.id)).collect();
        Some(anomaly(
            format!(
                "lost: the publish of {message}{key} was acknowledged at {at}, but {how}; {all} lost"
            ),
            &lost,
        ))
    }

    fn duplicated(&self) -> Option<Anomaly> {
        let all = self.received.keys().map(|message| self.deliveries(message));
        let twice = all.filter(|all| all.len() > 1).min_by_key(|all| all[1].invoke)?;
        let (message, key) = (short(&twice[0].result), of(twice[0]));
        let (first, second) = (done_at(twice[0]), done_at(twice[1]));
        Some(anomaly(
            format!("duplicated: {message}{key} was received at {first} and again at {second}"),
            &[twice[1], twice[0]],
        ))
    }

    fn reordered(&self) -> Option<Anomaly> {
        let pair = |(message, receives): (&&Value, &Vec<&'a Operation>)| {
            Some((*self.published.get(*message)?, receives[0]))
        };
        let mut pairs: Vec<(&Operation, &Operation)> =
            self.received.iter().filter_map(pair).collect();
        pairs.sort_by_key(|(publish, _)| publish.invoke);
        // For each position, the pair from there on whose message was received earliest.
        let mut earliest = pairs.clone();
        for at in (1..earliest.len()).rev() {
            if earliest[at].1.complete < earliest[at - 1].1.complete {
                earliest[at - 1] = earliest[at];
            }
        }
        let overtaken = pairs.iter().filter_map(|&(publish, receive)| {
            let later =
                earliest.get(pairs.partition_point(|(other, _)| !publish.precedes(other)))?;
            later.1.precedes(receive).then_some([receive, later.1, publish, later.0])
        });
        let overtaken: Vec<_> = overtaken.collect();
        let found = overtaken.first().filter(|_| overtaken.len() > self.unknown)?;
        let [first, second] =
            [found[0], found[1]].map(|receive| (short(&receive.result), done_at(receive)));
        let explanation = format!(
            "reordered: {}{} was published before {}, but was first received at {}, and {} already at {}",
            first.0,
            of(found[0]),
            second.0,
            first.1,
            second.0,
            second.1
        );
        Some(anomaly(explanation, found))
    }
}

fn anomaly(explanation: String, operations: &[&Operation]) -> Anomaly {
    Anomaly {
        explanation,
        operations: some_ids(operations.iter().copied()),
        key: Some(operations[0].key.clone()).filter(|key| !key.is_empty()),
        at_ns: Some(operations[0].complete.ns),
        ..Anomaly::default()
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{History, Moment, Operation, Outcome, Setting, Settings, Value, Verdict};

    use super::GUARANTEE;
    use crate::Evidence;

    /// Judges operations that follow each other: `p1` publishes 1, `r1` receives it, `a1` abandons it, `r` finds nothing.
    /// `?` makes an outcome unknown. Returns the verdict, or the kind of the first anomaly.
    fn judge(operations: &str, delivery: &str, order: &str) -> String {
        let operation = |(id, word): (u64, &str)| {
            let message =
                word[1..].trim_end_matches('?').parse().map_or(Value::Nil, Value::Integer);
            let (function, argument, result) = match &word[..1] {
                "p" => ("publish", message, Value::Nil),
                "a" => ("receive", "abandon".into(), message),
                _ => ("receive", Value::Nil, message),
            };
            let [invoke, complete] = [2 * id, 2 * id + 1].map(|index| Moment { index, ns: index });
            let outcome = if word.ends_with('?') { Outcome::Info } else { Outcome::Ok };
            let (process, key, function) = (id as u32, "k".into(), function.into());
            Operation {
                id,
                process,
                session: 0,
                key,
                function,
                argument,
                result,
                outcome,
                invoke,
                complete,
                details: None,
            }
        };
        let history = History {
            operations: (0..).zip(operations.split(' ')).map(operation).collect(),
            nemesis: Vec::new(),
        };
        let choice = |text: &str| Setting::Choice(text.into());
        let settings =
            Settings::default().with("delivery", choice(delivery)).with("order", choice(order));
        let judgement =
            GUARANTEE.judge(&Evidence::of_history(&history, "unordered-queue"), &settings);
        match judgement.verdict {
            Verdict::Valid => "valid".into(),
            Verdict::Unknown => "unknown".into(),
            Verdict::Invalid => {
                judgement.anomalies[0].explanation.split(':').next().unwrap().into()
            }
        }
    }

    #[test]
    fn each_promise_has_its_violations() {
        for (operations, expected) in [
            ("p1 p2? a1 r1 r", ["valid", "valid", "valid"]),
            ("p1 r1 r1 r", ["valid", "duplicated", "duplicated"]),
            ("p1 p2 r1 r? r", ["lost", "valid", "lost"]),
            ("p1 p2 r1 a2 r", ["lost", "valid", "lost"]),
            ("p1 r r1 p2", ["unknown", "valid", "unknown"]),
            ("r1 p1 r", ["phantom", "phantom", "phantom"]),
            ("p1? r", ["unknown", "unknown", "unknown"]),
        ] {
            let judged = ["at-least-once", "at-most-once", "exactly-once"]
                .map(|one| judge(operations, one, "any"));
            assert_eq!(judged, expected, "{operations}");
        }
    }

    #[test]
    fn first_deliveries_keep_the_order_unless_one_went_astray() {
        let check = |operations, expected| {
            assert_eq!(judge(operations, "at-least-once", "key"), expected, "{operations}")
        };
        check("p1 p2 p3 r1 r3 r2 r", "reordered");
        check("p1 p2 a1 r2 r1 r", "valid");
        check("p1? p2 r2 r1 r", "valid");
        check("p1 p2 r? r2 r1 r", "valid");
        check("p1 p2 p3 r? r3 r2 r1 r", "reordered");
    }
}
