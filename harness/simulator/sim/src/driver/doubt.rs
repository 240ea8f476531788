//! Why a run cannot be valid.

use serde::{Deserialize, Serialize};
use thiserror::Error;
use wrack_history::duration::short;
use wrack_history::refusal::Refusal;

use crate::LimitError;

/// A reason why a valid verdict would be wrong. An invalid one stays.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Error)]
pub enum Doubt {
    /// The run did not begin, or was given up.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The run was stopped because of its memory.
    #[error("{0}")]
    TooLarge(String),
    /// The run was stopped because of its number of events or messages.
    #[error("{0}")]
    TooLong(String),
    /// This work was not done when the final reads began.
    #[error("work was still pending long after the clients stopped: {}", first_three(.0))]
    Pending(Vec<String>),
    /// Members still gave different answers, or changed them, when the final reads began.
    #[error("the final reads did not converge: {0}")]
    Unconverged(String),
    /// The final reads did not reach the end of a queue.
    #[error("the queues could not be drained: {0}")]
    Undrained(String),
    /// An invariant had no result when the clients had stopped.
    #[error("{0}")]
    Unsampled(String),
    /// This machine kept an event waiting for so many nanoseconds.
    #[error("this machine stalled for {}", short(*.0))]
    Stalled(u64),
    /// Programs did what the supervisor of virtual time does not model.
    #[error("not modelled: {}", .0.join("; "))]
    Unmodelled(Vec<String>),
    /// A part of the scenario could not be carried out, such as a fault.
    #[error("{0}")]
    Unsupported(String),
    /// A part of the system was not tested: a member, or a kind of request.
    #[error("{0}")]
    Untested(String),
    /// Something went wrong that no fault of the scenario explains.
    #[error("{0}")]
    Mishap(String),
    /// A doubt of a stored result, which has only its words.
    #[error("{0}")]
    Stored(String),
    /// A join, a leave or the heal of a fault was never completed, so the system need not serve.
    #[error("{0}")]
    Unfinished(String),
}

impl Doubt {
    /// Changes the texts in it, for example to remove secrets.
    pub fn change_texts(&mut self, change: impl Fn(&str) -> String) {
        match self {
            Self::Refused(refusal) => *refusal = refusal.clone().map(change),
            Self::Pending(texts) | Self::Unmodelled(texts) => {
                texts.iter_mut().for_each(|text| *text = change(text));
            }
            Self::TooLarge(text)
            | Self::TooLong(text)
            | Self::Unconverged(text)
            | Self::Undrained(text)
            | Self::Unsampled(text)
            | Self::Unsupported(text)
            | Self::Untested(text)
            | Self::Mishap(text)
            | Self::Unfinished(text)
            | Self::Stored(text) => *text = change(text),
            Self::Stalled(_) => {}
        }
    }

    /// Whether the run leaves nothing to judge, or no memory for that.
    pub fn voids_the_run(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::TooLarge(_))
    }

    /// Whether it only says that the final state could not be read.
    pub fn is_of_the_end(&self) -> bool {
        matches!(self, Self::Unconverged(_) | Self::Undrained(_) | Self::Unsampled(_))
    }

    /// Whether the times of the run prove nothing about what is tested.
    pub fn spoils_times(&self) -> bool {
        matches!(self, Self::Stalled(_) | Self::Unmodelled(_))
    }
}

impl From<LimitError> for Doubt {
    fn from(limit: LimitError) -> Self {
        Self::TooLong(limit.to_string())
    }
}

fn first_three(items: &[String]) -> String {
    match items.split_at_checked(3) {
        Some((first, others @ [_, ..])) => {
            format!("{} and {} others", first.join(", "), others.len())
        }
        _ => items.join(", "),
    }
}
