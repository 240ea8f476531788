//! The ways in which a stream breaks its promise, and their explanations.

use wrack_history::duration::seconds;
use wrack_history::event::{Notice, Reported};
use wrack_history::{Anomaly, Conflict, Operation, SmolStr};

use super::feed::{Arrival, Feed};
use crate::explanation::Wording;
use crate::phrase::{call, place, request};
use crate::support::anomaly::named_key;
use crate::support::tally::some_ids;
use crate::support::words::{done_at, node};

#[derive(Clone, Copy)]
pub(super) enum Flaw<'a> {
    Unwritten(&'a Notice),
    Repeated {
        first: &'a Notice,
        again: &'a Notice,
        change: Option<&'a Operation>,
    },
    Reordered {
        early: Arrival<'a>,
        late: Arrival<'a>,
    },
    /// The watcher with that number has the opposite order.
    Disputed {
        early: Arrival<'a>,
        late: Arrival<'a>,
        by: u32,
    },
    Skipped {
        change: &'a Operation,
        later: Arrival<'a>,
    },
    /// An event deletes a value that no client has deleted.
    Undeleted {
        value: Arrival<'a>,
        notice: &'a Notice,
    },
    Missing(&'a Operation),
    EndsWith {
        last: Arrival<'a>,
        read: &'a Operation,
    },
}

impl<'a> Flaw<'a> {
    pub fn anomaly(self, feed: &Feed<'_>, nodes: &[SmolStr]) -> Anomaly {
        let (notice, operations) = self.evidence();
        let (ns, member) = (notice.map(|it| (it.ns, it.member)).or(feed.subscription.given_up))
            .expect("only a watcher that gave up lacks an event");
        let (member, at) = (node(nodes, member), seconds(ns));
        let what = match notice {
            Some(Notice { change, key, resumed, .. }) => {
                let how = if *resumed > 0 { " on a resumed stream" } else { "" };
                format!("received {}{} from {member} at {at}{how}", told(change), place("for", key))
            }
            None => format!("waited on an open stream from {member} until {at}"),
        };
        let statement = format!("watcher {} {what}, {}", feed.subscription.watcher, self.why());
        let explanation = Wording::new(self.kind(), statement).with_proof(self.proof());
        Anomaly {
            operations: some_ids(operations),
            key: named_key(feed.key),
            at_ns: Some(ns),
            ..explanation.into()
        }
    }

    /// A watcher's events are neither operations nor facts, so this names only the change that the watcher got wrong.
    pub fn conflict(self) -> Conflict {
        let change = match self {
            Self::Reordered { late, .. } | Self::Disputed { late, .. } => Some(late.change),
            Self::EndsWith { read, .. } => Some(read),
            _ => self.evidence().1.first().copied(),
        };
        change.map(Conflict::unmet).unwrap_or_default()
    }

    fn kind(self) -> &'static str {
        match self {
            Self::Unwritten(_) | Self::Undeleted { .. } => "Phantom event",
            Self::Repeated { .. } => "Duplicate event",
            Self::Reordered { .. } | Self::Disputed { .. } => "Events out of order",
            Self::Skipped { .. } | Self::Missing(_) => "Missed event",
            Self::EndsWith { .. } => "Stale watcher",
        }
    }

    /// The event that shows it, and the operations.
    fn evidence(self) -> (Option<&'a Notice>, Vec<&'a Operation>) {
        match self {
            Self::Unwritten(notice) => (Some(notice), Vec::new()),
            Self::Repeated { again, change, .. } => (Some(again), Vec::from_iter(change)),
            Self::Reordered { early, late } | Self::Disputed { early, late, .. } => {
                (Some(late.notice), vec![early.change, late.change])
            }
            Self::Skipped { change, later } => (Some(later.notice), vec![change, later.change]),
            Self::Undeleted { value, notice } => (Some(notice), vec![value.change]),
            Self::Missing(change) => (None, vec![change]),
            Self::EndsWith { last, read } => (Some(last.notice), vec![last.change, read]),
        }
    }

    fn proof(self) -> String {
        let Self::Skipped { change, later } = self else { return String::new() };
        let at = done_at(change);
        let later = call(later.change);
        format!("that change was acknowledged at {at}, before {later} began")
    }

    fn why(self) -> String {
        match self {
            Self::Unwritten(_) => "which no client had written".into(),
            Self::Repeated { first, .. } => {
                format!("a duplicate of the event at {}", seconds(first.ns))
            }
            Self::Reordered { early, late } => format!(
                "after {}, although {} was acknowledged before {} began",
                told(&early.notice.change),
                call(late.change),
                call(early.change)
            ),
            Self::Disputed { early, by, .. } => format!(
                "after {}, but watcher {by} received them in the opposite order",
                told(&early.notice.change)
            ),
            Self::Skipped { change, .. } => {
                format!("but no event for the earlier {}", call(change))
            }
            Self::Undeleted { value, .. } => {
                format!("although no client had deleted it since {}", call(value.change))
            }
            Self::Missing(change) if change.is_ok() => {
                format!(
                    "and never received {}, acknowledged at {}",
                    request(change),
                    done_at(change)
                )
            }
            Self::Missing(change) => {
                format!("and never received {}, which a final read shows", request(change))
            }
            Self::EndsWith { read, .. } => {
                format!("as its last value, but the final read returned {}", read.result)
            }
        }
    }
}

fn told(change: &Reported) -> String {
    match change {
        Reported::Value(value) => value.to_string(),
        Reported::Delete(None) => "a delete".into(),
        Reported::Delete(Some(element)) => format!("the delete of {element}"),
        Reported::Damaged(shown) => format!("damaged data ({shown})"),
    }
}
