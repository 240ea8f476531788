//! Changes that a lagging primary has not sent yet. They are lost if it crashes, so replica lag costs writes in a failover.

use rustc_hash::FxHashSet;

use super::NodeId;

/// The messages that still wait at their senders, by their numbers.
#[derive(Default)]
pub(super) struct Backlog {
    waiting: Vec<Waiting>,
    lost: FxHashSet<u64>,
}

struct Waiting {
    number: u64,
    sender: NodeId,
    until_ns: u64,
}

impl Backlog {
    /// Notes that a message leaves its sender only at `until_ns`.
    pub fn add(&mut self, number: u64, sender: NodeId, now_ns: u64, until_ns: u64) {
        if self.waiting.len() == self.waiting.capacity() {
            self.waiting.retain(|message| message.until_ns > now_ns);
        }
        self.waiting.push(Waiting { number, sender, until_ns });
    }

    /// Loses the messages that wait at a node, and returns their number.
    pub fn lose(&mut self, sender: NodeId, now_ns: u64) -> usize {
        let before = self.lost.len();
        let is_lost = |message: &&Waiting| message.sender == sender && message.until_ns > now_ns;
        self.lost.extend(self.waiting.iter().filter(is_lost).map(|message| message.number));
        self.lost.len() - before
    }

    /// Whether the message with this number never left its sender.
    #[inline]
    pub fn is_lost(&self, number: u64) -> bool {
        !self.lost.is_empty() && self.lost.contains(&number)
    }
}
