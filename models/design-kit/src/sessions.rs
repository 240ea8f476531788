//! Answers by session: how a design recognises a retried command.
//!
//! Source: Ongaro, thesis 2014, §6.3 (sessions); Helland, "Life beyond Distributed Transactions",
//! 2007, "remembering messages as state".

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_sim::{Idempotency, Reply, Request};

/// The last answer in each session. A session has one operation open at a time, so a command with a
/// lower sequence is a delayed duplicate, and no client waits for its answer.
///
/// An answer must be recorded together with the effect of its command, in one step and in one record
/// on the disk. With two records, a crash between them would execute a retried command twice.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sessions(BTreeMap<u64, Answer>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Answer {
    sequence: u64,
    reply: Reply,
}

/// What the sessions know of a command.
#[derive(Debug, PartialEq)]
pub enum Recall<'a> {
    /// It was not executed before.
    New,
    /// It was the last command of its session, and this was the answer.
    Answered(&'a Reply),
    /// Its client has sent a later command since, so it must not be executed any more.
    Superseded,
}

impl Recall<'_> {
    /// The earlier answer, if there is one.
    pub fn reply(self) -> Option<Reply> {
        if let Self::Answered(reply) = self { Some(reply.clone()) } else { None }
    }
}

impl Sessions {
    /// Looks a command up. One without an identity is always new.
    pub fn recall(&self, identity: impl Into<Option<Idempotency>>) -> Recall<'_> {
        let Some(identity) = identity.into() else {
            return Recall::New;
        };
        match self.0.get(&identity.session) {
            Some(last) if identity.sequence < last.sequence => Recall::Superseded,
            Some(last) if identity.sequence == last.sequence => Recall::Answered(&last.reply),
            _ => Recall::New,
        }
    }

    /// Records the answer to an executed command, unless the command has no identity.
    ///
    /// Commands of a session may end in another order than they began, as when a client gave up on one. The
    /// answer of the newer one stays: a duplicate of it may still arrive, and no client waits for the older one.
    pub fn remember(&mut self, identity: impl Into<Option<Idempotency>>, reply: &Reply) {
        let identity = identity.into();
        if self.recall(identity) == Recall::New
            && let Some(Idempotency { session, sequence }) = identity
        {
            self.0.insert(session, Answer { sequence, reply: reply.clone() });
        }
    }
}

/// The bit that separates sessions of designs from those of clients.
const OWN: u64 = 1 << 63;

/// An idempotency key that a design gives to a command itself. No client ever uses such a key.
///
/// Shape: within a session of the design the sequences rise, as within one of a client. A session with a random
/// number has a single command.
pub fn own_key(session: u64, sequence: u64) -> Idempotency {
    Idempotency { session: OWN | session, sequence }
}

/// The request with an idempotency key: that of its client or, if the client gave none, `own`.
///
/// A client that gives no key sends the command once, but the design may deliver it twice: a node resends a message
/// to another node, or the network duplicates one. By this key the design recognises its own duplicates. It does not
/// recognise retries of the client, because each of them gets a new key.
pub fn keyed(request: Arc<Request>, own: impl FnOnce() -> Idempotency) -> Arc<Request> {
    if request.idempotency.is_some() {
        return request;
    }
    Arc::new(Request { idempotency: Some(own()), ..Request::clone(&request) })
}

#[cfg(test)]
mod tests {
    use wrack_sim::{Idempotency, Reply};

    use super::{Recall, Sessions};

    #[test]
    fn the_last_answer_of_a_session_is_kept_and_older_commands_are_superseded() {
        let mut sessions = Sessions::default();
        let third = Reply::Ok(3.into());
        sessions.remember(Idempotency { session: 1, sequence: 3 }, &third);
        let recall = |session, sequence| sessions.recall(Idempotency { session, sequence });
        assert_eq!(recall(1, 3), Recall::Answered(&third));
        assert_eq!(recall(1, 2), Recall::Superseded);
        assert_eq!(recall(1, 4), Recall::New);
        assert_eq!(recall(2, 2), Recall::New);
    }

    #[test]
    fn an_older_answer_never_replaces_a_newer_one() {
        let mut sessions = Sessions::default();
        let answer = |sequence: i64| Reply::Ok(sequence.into());
        let identity = |sequence| Idempotency { session: 1, sequence };
        sessions.remember(identity(6), &answer(6));
        sessions.remember(identity(5), &answer(5));
        assert_eq!(sessions.recall(identity(6)), Recall::Answered(&answer(6)));
        assert_eq!(sessions.recall(identity(5)), Recall::Superseded);
    }
}
