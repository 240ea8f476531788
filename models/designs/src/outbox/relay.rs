//! A relay: it claims rows, publishes them, and marks them.
//!
//! After a timeout the relay goes on polling, but still acts on the answer if it arrives. Otherwise a
//! broker that is slightly slower than the timeout would get the same rows for ever.

use std::cell::Cell;

use wrack_design_kit::{Background, Node, join};

use super::{BROKER, Claim, Connect, Event, Fail, Mark, ORDERS, Publish, RELAYS, Rules, Variant};

const SCALE: &str = "relay-scale";
/// The number of timed-out calls whose answers a relay still accepts. It forgets the oldest first.
const LATE_CALLS_MAX: usize = 256;

/// Tells the relays that their connections to this node, which has just booted, are new.
pub(super) fn announce_start(node: &Node, rules: Rules) {
    if rules.reconnect {
        node.all(RELAYS).into_iter().for_each(|relay| node.tell(relay, &Connect {}));
    }
}

pub(super) async fn run(node: &Node, rules: Rules) {
    if !rules.reconnect {
        return relay(node, rules).await;
    }
    let is_connected = Cell::new(true);
    let start_again = async {
        loop {
            is_connected.set(true);
            // The order service frees the rows that this relay has claimed.
            node.tell(ORDERS, &Connect {});
            node.during(|| is_connected.get(), relay(node, rules)).await;
        }
    };
    let disconnect = async |Connect {}, _| {
        is_connected.set(false);
        None
    };
    join!(node.on(disconnect), start_again);
}

async fn relay(node: &Node, rules: Rules) {
    let background = Background::new(LATE_CALLS_MAX);
    background.run_beside(poll_outbox(node, rules, &background)).await;
}

/// Polls for ever. After a timeout, a background task waits for the late answer.
async fn poll_outbox<'a>(node: &'a Node, rules: Rules, background: &Background<'a>) {
    let place = i64::from(node.id().0 - node.all(RELAYS)[0].0);
    let mut was_active = None;
    for poll_ns in node.periods(rules.poll) {
        let scale = node.control(SCALE);
        let settings = scale.clone().unwrap_or_default();
        let is_active = place < settings.integer("count").unwrap_or(rules.active);
        if was_active.replace(is_active) != Some(is_active) {
            node.role(if is_active { "relay" } else { "standby" }, 0);
        }
        let jitter = settings.per_million("jitter").unwrap_or(rules.jitter);
        let spread_ns = poll_ns / 1_000_000 * u64::from(jitter);
        let wait_ns =
            node.random(|stream| stream.between(poll_ns - spread_ns, poll_ns + spread_ns));
        node.sleep(wait_ns).await;
        if !is_active {
            continue;
        }
        match node.call_or_late(rules.timeout, ORDERS, Claim {}).await {
            Ok(events) => {
                if scale.is_some() && !events.is_empty() {
                    node.touched(SCALE, events.len() as u64);
                }
                if let Some(mark_when_confirmed) = publish(node, events, rules).await {
                    background.spawn(mark_when_confirmed);
                }
            }
            Err(late_answer) => background.spawn(async move {
                let events = late_answer.await;
                if let Some(mark_when_confirmed) = publish(node, events, rules).await {
                    mark_when_confirmed.await;
                }
            }),
        }
    }
}

/// Publishes first, and marks afterwards. If the relay stops in between, the next one publishes the rows again.
///
/// After a timeout, returns the work that is left to do if the broker confirms late.
async fn publish(
    node: &Node,
    events: Vec<Event>,
    rules: Rules,
) -> Option<impl Future<Output = ()>> {
    if events.is_empty() {
        return None;
    }
    node.failpoint("outbox.claimed");
    let rows = Vec::from_iter(events.iter().map(|event| event.row));
    if rules.variant == Variant::MarkBeforePublish {
        node.tell(ORDERS, &Mark { rows });
        node.failpoint("outbox.marked_before_publish");
        node.call_within(rules.timeout, BROKER, Publish { events }).await;
        return None;
    }
    let Err(confirmation) = node.call_or_late(rules.timeout, BROKER, Publish { events }).await
    else {
        mark(node, rows);
        return None;
    };
    node.log(|| format!("WARN the broker has not confirmed {} events in time", rows.len()));
    if rules.attempts > 0 || rules.backoff.is_some() {
        node.tell(ORDERS, &Fail { rows: rows.clone() });
    }
    Some(async move {
        confirmation.await;
        mark(node, rows);
    })
}

fn mark(node: &Node, rows: Vec<u64>) {
    node.log(|| format!("published {} events", rows.len()));
    node.failpoint("outbox.published_before_mark");
    node.tell(ORDERS, &Mark { rows });
}
