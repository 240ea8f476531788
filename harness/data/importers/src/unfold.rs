//! Replaces events that describe several operations by these operations, within the time of the
//! event.

use wrack_history::operation::{Moment, Operation};
use wrack_history::sort::OrderBy;
use wrack_history::value::Value;

use super::recorder::Recorder;
use super::source::Place;

/// An operation, and its number within the event.
pub struct Part {
    pub operation: Operation,
    pub place: Place,
    /// The key from a separate field, or nil.
    pub key: Value,
    /// From 0.
    pub number: usize,
}

/// Replaces the operations of the recorder by these ones. They are sorted, and each gets its own
/// start and end.
pub fn put_back(mut parts: Vec<Part>, recorder: &mut Recorder) {
    renumber(&mut parts, recorder);
    parts.order_by(|part| part.operation.invoke.index);
    let (mut operations, mut places, mut keys) = (Vec::new(), Vec::new(), Vec::new());
    for (id, part) in (0..).zip(parts) {
        operations.push(Operation { id, ..part.operation });
        places.push(part.place);
        keys.push(part.key);
    }
    (recorder.history.operations, recorder.places, recorder.keys) = (operations, places, keys);
}

/// The start or end of an operation, or a nemesis event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Begin(usize),
    Complete(usize),
    Nemesis(usize),
}

/// Gives each event its own index. The first part of a transaction starts when the transaction
/// starts, and the last part ends when it ends. All other starts and ends are immediately before
/// the end of the transaction.
fn renumber(parts: &mut [Part], recorder: &mut Recorder) {
    let mut events: Vec<(u64, usize, End)> = Vec::with_capacity(2 * parts.len());
    for (at, part) in parts.iter().enumerate() {
        let Operation { invoke, complete, .. } = &part.operation;
        // An indeterminate part starts with the transaction. It never ends, or ends immediately.
        let first = part.number == 0 || part.operation.is_info();
        let begins = if first { invoke.index } else { complete.index };
        events.push((begins, 2 * part.number, End::Begin(at)));
        if *complete != Moment::NEVER {
            events.push((complete.index, 2 * part.number + 1, End::Complete(at)));
        }
    }
    let acts = recorder.history.nemesis.iter().enumerate();
    events.extend(acts.map(|(at, event)| (event.at.index, 0, End::Nemesis(at))));
    events.sort_unstable();
    for (index, (.., end)) in (0..).zip(events) {
        match end {
            End::Begin(at) => {
                let Part { operation, number, .. } = &mut parts[at];
                if *number > 0 && !operation.is_info() {
                    operation.invoke.ns = operation.complete.ns;
                }
                operation.invoke.index = index;
            }
            End::Complete(at) => parts[at].operation.complete.index = index,
            End::Nemesis(at) => recorder.history.nemesis[at].at.index = index,
        }
    }
}
