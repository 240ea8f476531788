//! The broker's connection to the consumer, if the parameter `heartbeat` is set.
//!
//! A long `redelivery` suits a busy consumer, but not one that has restarted or missed a message. Messages on a connection
//! arrive in order. So if the consumer has answered a later message, an earlier event without an acknowledgement is lost.
//! TCP detects losses in this way (RACK, RFC 8985).

use std::cell::Cell;

use wrack_design_kit::Node;

use super::{CONSUMER, Heartbeat};

/// Heartbeats become rarer during a long silence, because a paused consumer must work through all of them later.
const SILENCE_PER_HEARTBEAT: u64 = 8;

/// What the broker knows about its messages to the consumer.
#[derive(Default)]
pub(super) struct Connection {
    /// When the broker sent its last message.
    sent_ns: Cell<u64>,
    /// When it got the last answer.
    heard_ns: Cell<u64>,
    /// When it sent the latest message that the consumer has answered.
    confirmed_ns: Cell<u64>,
}

impl Connection {
    pub fn note_sent(&self, node: &Node) {
        self.sent_ns.set(node.now());
    }

    /// Notes the answer to a message that was sent at this time.
    pub fn note_answer(&self, node: &Node, sent_ns: u64) {
        self.heard_ns.set(node.now());
        self.confirmed_ns.set(self.confirmed_ns.get().max(sent_ns));
    }

    /// Waits for one interval, in which a slower worker can finish. Any event that was sent before the returned time and is
    /// still not acknowledged is lost.
    pub(crate) async fn lost_before_ns(&self, node: &Node, interval_ns: u64) -> u64 {
        let confirmed_ns = self.confirmed_ns.get();
        node.sleep(interval_ns).await;
        confirmed_ns
    }

    /// Sends a heartbeat if no other message can reveal a loss.
    pub(crate) fn probe_if_idle(&self, node: &Node, interval_ns: u64) {
        let silence_ns = node.now() - self.heard_ns.get();
        let idle_ns = silence_ns.min(node.now() - self.sent_ns.get());
        if idle_ns >= interval_ns.max(silence_ns / SILENCE_PER_HEARTBEAT) {
            self.note_sent(node);
            node.tell(CONSUMER, &Heartbeat { sent_ns: node.now() });
        }
    }
}
