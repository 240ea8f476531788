//! The messages of Figure 2.

use std::sync::Arc;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wrack_sim::Request;
use wrack_sim::chance::Digest;

use super::membership::Members;
use super::snapshot::Snapshot;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader received it.
    pub term: u64,
    /// The command or configuration.
    pub content: Content,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Content {
    /// Nothing: the first entry of a leader (§8).
    Nothing,
    /// A client's command.
    Command(Arc<Command>),
    /// The members from this entry on.
    Members(Members),
}

impl Entry {
    /// An entry without content.
    pub fn empty(term: u64) -> Self {
        Self { term, content: Content::Nothing }
    }

    /// A digest by which observers compare entries.
    pub fn digest(&self) -> u64 {
        match &self.content {
            Content::Nothing => Digest::of(&(self.term, None::<u64>)),
            Content::Command(command) => {
                Digest::of(&(self.term, Some(command.request.tag.operation())))
            }
            Content::Members(members) => Digest::of(&(self.term, members)),
        }
    }
}

/// A client's command as it is sent and stored. The leader encodes it once for all nodes.
#[derive(Debug)]
pub struct Command {
    pub request: Arc<Request>,
    encoded: Vec<u8>,
}

impl Command {
    /// Encodes a request.
    pub fn new(request: Arc<Request>) -> Self {
        Self { encoded: request.encode(), request }
    }
}

/// A trace shows the request, and disks and networks get its bytes.
impl Serialize for Command {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return self.request.serialize(serializer);
        }
        serializer.serialize_bytes(&self.encoded)
    }
}

impl<'de> Deserialize<'de> for Command {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return Arc::deserialize(deserializer).map(Self::new);
        }
        let encoded = Vec::<u8>::deserialize(deserializer)?;
        let request = Request::decode(&encoded).map_err(D::Error::custom)?;
        Ok(Self { request: Arc::new(request), encoded })
    }
}

/// What a node requests from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoteKind {
    /// Whether they would vote for it (pre-vote).
    PreVote,
    Vote,
    /// Their votes, because the leader wants this node as its successor.
    Transfer,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct RequestVote {
    pub kind: VoteKind,
    /// The candidate's term. A pre-vote has the term in which the candidate would start an election.
    pub term: u64,
    /// Index of the candidate's last entry.
    pub last_index: u64,
    /// Term of the candidate's last entry.
    pub last_term: u64,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct VoteResponse {
    pub kind: VoteKind,
    /// The voter's term. A granted pre-vote has the term of the request.
    pub term: u64,
    /// Whether the voter grants its vote or pre-vote.
    pub granted: bool,
}

/// The entries of a leader, or its heartbeat.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppendEntries {
    /// The leader's term.
    pub term: u64,
    /// Index of the entry before the first of `entries`.
    pub prev_log_index: u64,
    /// The term of that entry.
    pub prev_log_term: u64,
    /// The entries after it; absent from a heartbeat. Followers that need the same entries share them.
    pub entries: Option<Arc<[Entry]>>,
    /// The commit index of the leader.
    pub commit: u64,
    /// The leader's round of messages. An answer confirms that it was leader in this round.
    pub round: u64,
}

/// The snapshot of a leader whose log no longer has the entries that the follower needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// The leader's term.
    pub term: u64,
    /// The state after a committed entry.
    pub snapshot: Snapshot,
    /// As in [`AppendEntries`].
    pub round: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Rpc {
    RequestVote(RequestVote),
    VoteResponse(VoteResponse),
    /// The leader sends entries or a heartbeat.
    AppendEntries(AppendEntries),
    /// The leader sends a snapshot. The answer is the same as to an `AppendEntries` whose entries end at its last index.
    InstallSnapshot(InstallSnapshot),
    /// The answer to both from a follower that has stored the message.
    AppendEntriesOk {
        /// The follower's term.
        term: u64,
        /// Up to which index it has the leader's log on disk.
        index: u64,
        /// The round that it answers.
        round: u64,
    },
    /// The answer from a follower that could not use the message.
    AppendEntriesRejected {
        /// The follower's term.
        term: u64,
        /// The previous entry of the message, which the follower lacks.
        prev_log_index: u64,
        /// The previous entry that the leader should try next.
        index: u64,
        /// The round that it answers.
        round: u64,
    },
    /// The leader transfers its leadership: the receiver starts an election at once (thesis §3.10).
    TimeoutNow {
        /// The leader's term.
        term: u64,
    },
    /// A follower forwards a client's write to its leader.
    Propose {
        /// The follower's term.
        term: u64,
        /// The write.
        request: Arc<Request>,
    },
    /// A follower asks which index it must have applied before it answers a read.
    ReadIndex {
        /// The follower's term.
        term: u64,
        /// Identifies the read.
        id: u64,
    },
    /// The answer to `ReadIndex`.
    ReadIndexResponse {
        /// The leader's term.
        term: u64,
        /// Identifies the read.
        id: u64,
        /// The read index.
        index: u64,
    },
}

impl Rpc {
    /// The sender's term; 0 in pre-votes about a term that no node has entered yet.
    pub fn term(&self) -> u64 {
        match self {
            Self::RequestVote(RequestVote { kind: VoteKind::PreVote, .. })
            | Self::VoteResponse(VoteResponse { kind: VoteKind::PreVote, granted: true, .. }) => 0,
            Self::RequestVote(request) => request.term,
            Self::VoteResponse(vote) => vote.term,
            Self::AppendEntries(append) => append.term,
            Self::InstallSnapshot(install) => install.term,
            Self::AppendEntriesOk { term, .. }
            | Self::AppendEntriesRejected { term, .. }
            | Self::Propose { term, .. }
            | Self::ReadIndex { term, .. }
            | Self::ReadIndexResponse { term, .. }
            | Self::TimeoutNow { term } => *term,
        }
    }
}
