//! Contradictions in a register, and their explanations.

use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Operation, Value};

use super::super::forgotten::{ForgottenValue, ForgottenValues};
use super::super::{Note, anomaly};
use super::{Key, Zone};
use crate::support::register::found;
use crate::support::words::{done_at, sentence, short, stale_kind};

pub(super) enum Broken {
    /// An operation found a value that it cannot have read.
    NotHeld { value: Value },
    /// Each of two values must precede the other.
    Overlap { zone: usize, other: Option<usize> },
    /// Two cas replaced one value.
    ReplacedTwice { value: Value, other: Note },
    /// An operation read a value whose write had no effect.
    Void { seen: Note },
}

impl Broken {
    pub fn anomaly(self, by: &Operation, key: &Key, forgotten: &ForgottenValues) -> Anomaly {
        let what = format!("{} at {}", sentence(by), done_at(by));
        let kind = match &self {
            Self::NotHeld { value } if forgotten.find(&by.key, value).is_some() => stale_kind(by),
            Self::NotHeld { .. } if key.forgot => "Not linearizable",
            Self::NotHeld { .. } | Self::Void { .. } => "Unwritten value",
            Self::Overlap { .. } if found(by).is_none() => "Not linearizable",
            Self::Overlap { .. } => stale_kind(by),
            Self::ReplacedTwice { .. } => "Lost update",
        };
        let (why, others) = match self {
            Self::NotHeld { value } => match forgotten.find(&by.key, &value) {
                Some(ForgottenValue { first_by, after, .. }) => after_it(&value, *first_by, after),
                None if key.forgot => {
                    let why =
                        "but no client had begun to write it, or it was overwritten long before";
                    (why.to_owned(), Vec::new())
                }
                None => ("but no client had begun to write it".to_owned(), Vec::new()),
            },
            Self::Overlap { zone, other } => {
                let Zone { value, first_by, .. } = &key.zones[zone];
                let after = other.and_then(|other| {
                    let other = &key.zones[other];
                    Some((other.value.clone(), other.first_by?, other.last_by?))
                });
                match after {
                    Some(after) => after_it(value, *first_by, &after),
                    None => ("which was overwritten long before".to_owned(), Vec::new()),
                }
            }
            Self::ReplacedTwice { value, other } => {
                let (process, at, value) = (other.process, seconds(other.ns), short(&value));
                let why = format!("but process {process} had already replaced {value} at {at}");
                (why, vec![other.id])
            }
            Self::Void { seen } => {
                let at = seconds(seen.ns);
                (
                    format!("but process {} had already read its value at {at}", seen.process),
                    vec![seen.id],
                )
            }
        };
        let write = found(by).and_then(|value| key.versions.get(value)?.write);
        anomaly(
            "LIN",
            by,
            format!("{kind}: {what}, {why}"),
            write.map(|w| w.id).into_iter().chain(others),
        )
    }
}

/// Explains why a value could no longer be read: another one had replaced it before.
fn after_it(
    value: &Value,
    first_by: Option<Note>,
    (after, first, last): &(Value, Note, Note),
) -> (String, Vec<u64>) {
    let (value, after, at) = (short(value), short(after), seconds(first.ns));
    let why = format!("but {after} had already replaced {value} at {at}");
    let mut operations = vec![first.id];
    operations.extend(first_by.iter().flat_map(|before| [last.id, before.id]));
    (why, operations)
}
