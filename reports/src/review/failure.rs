//! The failures that a review tries.

use std::fmt;

use serde::Serialize;
use wrack_history::SmolStr;

use crate::text::short_duration;

/// What goes wrong in one experiment. It is displayed as a clause: `db hangs`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Failure {
    None,
    /// All nodes of the part stop, and keep their connections open.
    Hang {
        part: SmolStr,
    },
    /// It answers every request with an error.
    Errors {
        part: SmolStr,
    },
    Slow {
        part: SmolStr,
        delay_ns: u64,
    },
    /// The host of one node dies. In a store, that node is not the primary.
    ReplicaLost {
        part: SmolStr,
    },
    PrimaryLost {
        part: SmolStr,
    },
    ManualFailover {
        part: SmolStr,
    },
    /// The primary of a store, or one of its equal replicas, cannot reach the others.
    Split {
        part: SmolStr,
    },
    RegionLost {
        region: SmolStr,
    },
    Rollout {
        part: SmolStr,
    },
    Surge {
        factor: u32,
    },
    /// Some responses to this call are lost. Without a call, they are the responses to users.
    LostReplies {
        call: Option<[SmolStr; 2]>,
        users_resubmit: bool,
    },
    /// A service crashes at a failpoint between two changes.
    Crash {
        part: SmolStr,
        point: SmolStr,
    },
    /// The holder of a lease pauses just before a change, until another replica has taken over.
    HolderPaused {
        part: SmolStr,
    },
    /// The clock of one node is behind.
    Skew {
        part: SmolStr,
        offset_ns: u64,
    },
    /// All requests use one key, and the network delays them a little.
    HotKey,
    /// One event fails at every delivery to this consumer.
    Poison {
        part: SmolStr,
        endpoint: SmolStr,
    },
}

impl Failure {
    /// The part that fails.
    pub fn part(&self) -> Option<&SmolStr> {
        match self {
            Self::Hang { part }
            | Self::Errors { part }
            | Self::Slow { part, .. }
            | Self::ReplicaLost { part }
            | Self::PrimaryLost { part }
            | Self::ManualFailover { part }
            | Self::Split { part }
            | Self::Rollout { part }
            | Self::Crash { part, .. }
            | Self::HolderPaused { part }
            | Self::Skew { part, .. }
            | Self::Poison { part, .. } => Some(part),
            Self::LostReplies { call, .. } => call.as_ref().map(|[_, callee]| callee),
            Self::None | Self::RegionLost { .. } | Self::Surge { .. } | Self::HotKey => None,
        }
    }

    /// Whether it is aimed at the data. Such an experiment has more writes and fewer keys than the file.
    pub fn is_about_data(&self) -> bool {
        matches!(
            self,
            Self::LostReplies { .. }
                | Self::Crash { .. }
                | Self::HolderPaused { .. }
                | Self::Skew { .. }
                | Self::Split { .. }
                | Self::HotKey
                | Self::Poison { .. }
        )
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::None => write!(f, "nothing fails"),
            Self::Hang { part } => write!(f, "{part} hangs"),
            Self::Errors { part } => write!(f, "{part} returns errors"),
            Self::Slow { part, delay_ns } => {
                write!(f, "{part} is {} slower", short_duration(*delay_ns))
            }
            Self::ReplicaLost { part } => write!(f, "{part} loses a replica"),
            Self::PrimaryLost { part } => write!(f, "{part} loses its primary"),
            Self::ManualFailover { part } => {
                write!(f, "{part} loses its primary and an operator promotes a replica")
            }
            Self::Split { part } => write!(f, "a partition splits {part}"),
            Self::RegionLost { region } => write!(f, "the region {region} is lost"),
            Self::Rollout { part } => write!(f, "{part} is rolled out"),
            Self::Surge { factor } => write!(f, "the load surges to {factor} times the usual rate"),
            Self::LostReplies { call, users_resubmit } => {
                match call {
                    Some([caller, callee]) => write!(f, "{caller} loses replies from {callee}")?,
                    None => write!(f, "responses get lost")?,
                }
                f.write_str(if *users_resubmit { " and users resubmit" } else { "" })
            }
            Self::Crash { part, point } => write!(f, "{part} crashes at `{point}`"),
            Self::HolderPaused { part } => {
                write!(f, "the lease holder of {part} pauses just before a change")
            }
            Self::Skew { part, offset_ns } => {
                write!(f, "one clock of {part} is {} behind", short_duration(*offset_ns))
            }
            Self::HotKey => write!(f, "requests for one key overlap"),
            Self::Poison { part, .. } => write!(f, "{part} cannot process one event"),
        }
    }
}
