//! QUEUE: a queue delivers each message as often as it promises, and perhaps in order.
//!
//! Valid at least once, and invalid at most once:
//! ```text
//! p1  publish 1
//! p2              receive = 1      receive = 1      receive = nil
//! ```
//! A *delivery* is a receive after which the consumer keeps the message. If the history contains an `acknowledge`, only
//! an acknowledged receive is one. A receive with an argument has abandoned its message, as has one that a `reject` follows.
//!
//! Violations, per key:
//! * **phantom**: a receive returns a message that no client published there, or whose publish failed;
//! * **lost**: the message of an ok publish has no delivery, although the queue was drained, and no consumer can still
//!   hold it. Not with at-most-once;
//! * **duplicated**: a message is delivered, or received after its acknowledgement, more often than it was published. Not
//!   with at-least-once;
//! * **reordered**, if the order is promised: a was published before b, but a receive of b ended before the first
//!   receive of a began. Each receive with an unknown outcome that had begun by then may have taken one such a.

mod messages;
mod order;
#[cfg(test)]
mod tests;
mod violations;

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo, ParameterKind};
use wrack_history::{Judgement, Settings};

use crate::support::tally::KeepFirst;
use crate::{Evidence, Guarantee, Judge, doubted};
use messages::{Conventions, Queue};
use violations::Finding;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "QUEUE",
        name: "deliveries of a queue",
        doc: "A queue delivers each message at least once, at most once or exactly once, and nothing else.\n\n\
              A delivery is a `receive` that does not abandon its message. In a history that contains an `acknowledge`, it \
              is a `receive` that the consumer then acknowledges. At least once: each successful `publish` has a delivery, \
              at the latest when the queue is drained: a last `receive` finds nothing. At most once: no message has two \
              deliveries, or is received after its acknowledgement. With `order = \"key\"`, the first receives under each \
              key have the order in which the messages were published.\n\n\
              In a recorded history, a consumer may still hold a message that it has not acknowledged, or that a `receive` \
              with an unknown outcome took. Its loss is unknown, unless `redelivery` had passed when the queue was drained. \
              The verdict is also unknown if it depends on whether two publishes of one value are one message.\n\n\
              Typical causes of a violation: a message is removed when it is handed out, and the consumer never gets \
              it; a publish is acknowledged before it is stored; no one claims the messages of a consumer that has \
              crashed; a publish that is sent again without an idempotency key.",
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
            ParameterInfo::optional(
                "redelivery",
                ParameterKind::Duration,
                "The time after which the queue hands out a message again that was not acknowledged.",
            ),
        ],
    },
    judge: Judge::Evidence(judge),
};

const AT_LEAST_ONCE: &str = "at-least-once";
const AT_MOST_ONCE: &str = "at-most-once";

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let delivery = settings.choice("delivery").expect("it has a default");
    let is_ordered = settings.choice("order").as_deref() == Some("key");
    judgement.bound = Some(format!("{delivery}{}", if is_ordered { ", in order" } else { "" }));
    // Wrack's own final reads wait for the redelivery that the workload names.
    let redelivery_ns =
        settings.duration("redelivery").or((!evidence.nodes.is_empty()).then_some(0));
    let conventions = match Conventions::of(evidence) {
        Ok(conventions) => conventions,
        Err(reason) => return doubted(judgement, reason),
    };
    for operations in evidence.by_key().values() {
        let queue = Queue::of(operations, conventions);
        let published = queue.messages.values().filter(|message| !message.publishes.is_empty());
        judgement.examine("messages", published.count() as u64);
        judgement.examine(
            "deliveries",
            queue.messages.values().map(|one| one.receipts.len() as u64).sum(),
        );
        let census = &mut judgement.census;
        let found = [
            queue.stray(),
            queue.phantom(census),
            (delivery != AT_MOST_ONCE).then(|| queue.lost(redelivery_ns, census)).flatten(),
            (delivery != AT_LEAST_ONCE).then(|| queue.duplicated(census)).flatten(),
            is_ordered.then(|| queue.reordered(census)).flatten(),
        ];
        for finding in found.into_iter().flatten() {
            match finding {
                Finding::Anomaly(anomaly, conflict) => judgement.keep_first(*anomaly, *conflict),
                Finding::Doubt(reason) => judgement.doubt(reason),
            }
        }
    }
    if judgement.examined.get("deliveries").is_none_or(|count| *count == 0) {
        judgement.doubt("no receive returned a message");
    }
    judgement
}
