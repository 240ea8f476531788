//! What a Byzantine replica sends in place of its words and answers.
//!
//! Each batch has a twin: the same commands in the opposite order. The digest of a batch divides the replicas into two
//! sides, and a liar shows each side its own twin, in proposals and in votes. So liars collude without exchanging a message.
//! Both twins are executed only if the liars complete a quorum on each side, which takes more than f of them.

use wrack_design_kit::Node;
use wrack_history::Value;
use wrack_sim::{NodeId, Reply};

use super::{Batch, Word};

/// The control that makes a replica Byzantine.
pub(crate) const BYZANTINE: &str = "byzantine";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Conduct {
    Honest,
    Mute,
    Equivocates,
}

impl Conduct {
    pub fn of(node: &Node) -> Self {
        match node.control(BYZANTINE).map(|settings| settings.choice("behaviour")) {
            None => Self::Honest,
            Some(behaviour) if behaviour.as_deref() == Some("mute") => Self::Mute,
            Some(_) => Self::Equivocates,
        }
    }

    /// The number of commands for which a primary waits. The twins of a single command would be equal.
    pub(crate) fn batch_min(self) -> usize {
        if self == Self::Equivocates { 2 } else { 1 }
    }
}

/// The word that a replica gets from this node, if any. A liar is on one of the sides itself.
pub fn word(node: &Node, to: NodeId, mut word: Word) -> Option<Word> {
    let is_peer = to != node.id();
    match (Conduct::of(node), &mut word) {
        (Conduct::Mute, _) if is_peer => return forged(node, None),
        (Conduct::Equivocates, Word::ViewChange(Some(_))) if is_peer => {
            return forged(node, Some(Word::ViewChange(None)));
        }
        (
            Conduct::Equivocates,
            Word::PrePrepare(batch, _) | Word::Prepare(batch) | Word::Commit(batch),
        ) if !is_for(batch, to) => *batch = forged(node, twin(batch)),
        _ => {}
    }
    Some(word)
}

/// The answer that the proxy gets from this node, if any. Liars agree that every key is empty.
pub fn reply(node: &Node, reply: Reply) -> Option<Reply> {
    match (Conduct::of(node), &reply) {
        (Conduct::Mute, _) => forged(node, None),
        (Conduct::Equivocates, Reply::Ok(Value::Integer(_))) => {
            forged(node, Some(Reply::Ok(Value::Nil)))
        }
        _ => Some(reply),
    }
}

/// Twins differ in the lowest bit of the digest. Each of the other bits is the side of one replica.
fn is_for(batch: &Batch, replica: NodeId) -> bool {
    batch.digest & 1 == batch.digest >> (1 + replica.0 % 63) & 1
}

fn twin(batch: &Batch) -> Batch {
    let requests = batch.requests.iter().rev().cloned().collect();
    Batch { digest: batch.digest ^ 1, author: batch.author, requests }
}

/// Counts a message as an effect of the fault.
fn forged<T>(node: &Node, message: T) -> T {
    node.touched(BYZANTINE, 1);
    message
}
