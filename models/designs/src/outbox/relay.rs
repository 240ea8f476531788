//! A relay publishes rows of the outbox to the broker, and marks the confirmed ones.
//!
//! ```text
//! claim ─▶ publish ─▶ wait for the broker ─▶ mark
//! ```
//! The relay publishes first and marks afterwards. If it is interrupted in between, the next relay
//! that claims the rows publishes them again. In the reverse order they would never be published.

use wrack_history::{Fact, Settings, SmolStr};
use wrack_sim::{FlowContext, Wire};

use super::message::{Event, Message, Peer};
use super::{BROKER, FIRST_RELAY, ORDERS, Rules, Variant};
use crate::ask::ask;

/// The control that changes the number of active relays.
const SCALE: &str = "relay-scale";

/// The rules with the settings of an operator's control.
fn scaled(rules: Rules, settings: &Settings) -> Rules {
    Rules {
        active: settings.integer("count").unwrap_or(rules.active),
        jitter: settings.per_million("jitter").unwrap_or(rules.jitter),
        ..rules
    }
}

pub async fn relay(cx: FlowContext<Message>, rules: Rules) {
    let mut role = "";
    loop {
        let scale = cx.control(SCALE);
        let rules = scale.as_ref().map_or(rules, |settings| scaled(rules, settings));
        let works = i64::from(cx.id().0 - FIRST_RELAY.0) < rules.active;
        let wanted = if works { "relay" } else { "standby" };
        if wanted != role {
            role = wanted;
            cx.note(Fact::Role { role: SmolStr::new_static(role), epoch: 0 });
        }
        let (poll_ns, spread_ns) = (rules.poll, rules.poll / 1_000_000 * u64::from(rules.jitter));
        let wait_ns = cx.random(|stream| stream.between(poll_ns - spread_ns, poll_ns + spread_ns));
        cx.sleep(wait_ns).await;
        if works {
            let rows = round(&cx, &rules).await;
            if scale.is_some() {
                cx.touched(SCALE, rows as u64);
            }
        }
    }
}

/// Publishes one batch of rows. Returns the number of claimed rows.
async fn round(cx: &FlowContext<Message>, rules: &Rules) -> usize {
    let events = claim(cx).await;
    if events.is_empty() {
        return 0;
    }
    cx.failpoint("outbox.claimed");
    let rows: Vec<u64> = events.iter().map(|event| event.row).collect();
    let mark = |rows| cx.send(ORDERS, Wire::Peer(Peer::Mark { rows }));
    let count = rows.len();
    if rules.variant == Variant::MarkBeforePublish {
        mark(rows);
        cx.failpoint("outbox.marked_before_publish");
        publish(cx, events).await;
    } else if publish(cx, events).await {
        cx.failpoint("outbox.published_before_mark");
        mark(rows);
    }
    count
}

/// Claims rows; none if no rows are free or the order service does not respond.
async fn claim(cx: &FlowContext<Message>) -> Vec<Event> {
    let events = ask(
        cx,
        ORDERS,
        |number| Peer::Claim { number },
        |asked, peer| match peer {
            Peer::Claimed { number, events } if number == asked => Some(events),
            _ => None,
        },
    );
    events.await.unwrap_or_default()
}

/// Publishes events. Returns whether the broker has confirmed them.
async fn publish(cx: &FlowContext<Message>, events: Vec<Event>) -> bool {
    let published = ask(
        cx,
        BROKER,
        |number| Peer::Publish { number, events },
        |asked, peer| matches!(peer, Peer::Published { number } if number == asked).then_some(()),
    );
    published.await.is_some()
}
