//! Logs and lists: the history shows the order of the entries.
//!
//! # The recovered order
//! A log only grows, and entries do not change. So an entry that an ok read found at an offset, or
//! that an ok append returned an offset for, is there in every legal order. If the history shows
//! each entry up to the last known one, the order is known up to that entry. Two operations that
//! disagree are a contradiction. Otherwise the log is a succession (see
//! [`succession`](super::succession)). Each place takes an append of its entry, and exactly the
//! append that returned the offset if there is one. Appends that no operation found stand at the
//! end. A read finds one state, or a range of states if it stopped at its limit or found nothing.
//! Entries need not be unique: equal ones are interchangeable.
//!
//! If there is a gap, the general search decides, because any of several appends may fill it. A
//! list has no gap, because it is read as a whole.
//!
//! Source: the version orders that Elle takes from the longest read of an append list (Kingsbury
//! and Alvaro 2020); the rest is ours.

use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::list::List;
use wrack_guarantees::sequential::log::{Found, Log, Step};
use wrack_history::sort::OrderBy;

use super::call::{Answer, Call, Decision, Task};
use super::search::by_search;
use super::succession::{Part, Succession, follow};

const RECOVERED: &str = "recovered order";

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<Log>()?;
    Ok(decide_calls(&model, &calls).unwrap_or_else(|| by_search(&model, &calls, task.states_max)))
}

pub(super) fn decide_list(task: Task<'_>) -> Result<Decision, ModelError> {
    let (model, calls) = task.compile::<List>()?;
    Ok(decide_calls(&model.0, &calls).unwrap_or_else(|| by_search(&model, &calls, task.states_max)))
}

/// Decides by the recovered order; `None` if it has a gap.
fn decide_calls(model: &Log, calls: &[Call<Step>]) -> Option<Decision> {
    let contradiction = |mut among: Vec<u32>| {
        among.retain(|operation| *operation != NO_OPERATION);
        among.sort_unstable();
        among.dedup();
        (Answer::among(among), RECOVERED)
    };
    let mut order = Order::new(model, calls);
    match order.complete(calls) {
        Recovered::Gap => return None,
        Recovered::Contradiction(among) => return Some(contradiction(among)),
        Recovered::Whole => (),
    }
    let parts: Vec<Part> =
        calls.iter().enumerate().map(|(index, call)| order.part(index, call)).collect();
    let succession = Succession {
        start: model.initial_count() as u64,
        classes: model.entries() + order.pinned.len(),
        class_at: |state: u64| order.classes.get(state as usize).copied(),
    };
    let answer = match follow(calls, &parts, &succession) {
        Ok(()) => (Answer::Linearizable, RECOVERED),
        Err(stuck) => {
            let among = stuck.rivals.into_iter().chain([stuck.goal]);
            let operations = among.map(|call| calls[call as usize].operation);
            contradiction(operations.chain(order.witness()).collect())
        }
    };
    Some(answer)
}

/// How much of the order the history shows.
enum Recovered {
    /// All entries up to the last known one.
    Whole,
    /// The entry at some offset before that is unknown.
    Gap,
    Contradiction(Vec<u32>),
}

/// Entries that an operation places at an offset.
struct Piece<'a> {
    from: usize,
    entries: &'a [u32],
    operation: u32,
    /// The call, if it is an append.
    append: Option<u32>,
}

const NO_OPERATION: u32 = u32::MAX;

struct Order<'a> {
    model: &'a Log,
    entries: Vec<u32>,
    /// The class of changes that may stand there: the appends of an entry, or one certain append.
    classes: Vec<u32>,
    /// The operation that showed each entry beyond the spine.
    told_by: Vec<u32>,
    /// The read that shows the whole spine.
    spine_read: u32,
    /// Appends that returned their offset.
    pinned: Vec<u32>,
    /// The class of each call that returned its offset.
    class_of_pinned: Vec<Option<u32>>,
}

impl<'a> Order<'a> {
    fn new(model: &'a Log, calls: &[Call<Step>]) -> Self {
        let longest = calls.iter().filter_map(|call| match &call.step {
            Step::Read(Some(read)) if matches!(read.found, Found::Spine(_)) => {
                Some((read.from + read.found.count(), call.operation))
            }
            _ => None,
        });
        let longest = longest.max().filter(|(count, _)| *count > model.initial_count());
        Self {
            model,
            entries: model.spine().to_vec(),
            classes: model.spine().to_vec(),
            told_by: Vec::new(),
            spine_read: longest.map_or(NO_OPERATION, |(_, read)| read),
            pinned: Vec::new(),
            class_of_pinned: vec![None; calls.len()],
        }
    }

    /// Adds the entries that are not on the spine.
    fn complete(&mut self, calls: &'a [Call<Step>]) -> Recovered {
        let mut pieces = Vec::new();
        for (index, call) in calls.iter().enumerate() {
            match &call.step {
                Step::Append { entry, offset: Some(offset) } => match usize::try_from(*offset) {
                    Ok(from) if from >= self.model.initial_count() => pieces.push(Piece {
                        from,
                        entries: std::slice::from_ref(entry),
                        operation: call.operation,
                        append: Some(index as u32),
                    }),
                    _ => return Recovered::Contradiction(vec![call.operation]),
                },
                Step::Read(Some(read)) if read.found.count() > read.limit => {
                    return Recovered::Contradiction(vec![call.operation]);
                }
                Step::Read(Some(read)) if matches!(read.found, Found::Other(_)) => {
                    let (from, entries) = (read.from, self.model.found(read));
                    let operation = call.operation;
                    pieces.push(Piece { from, entries, operation, append: None });
                }
                _ => (),
            }
        }
        pieces.order_by(|piece| (piece.from, piece.operation));
        for piece in &pieces {
            match self.put(piece) {
                Recovered::Whole => (),
                other => return other,
            }
        }
        Recovered::Whole
    }

    fn put(&mut self, piece: &Piece<'_>) -> Recovered {
        if piece.from > self.entries.len() && !piece.entries.is_empty() {
            return Recovered::Gap;
        }
        for (place, entry) in (piece.from..).zip(piece.entries) {
            if place == self.entries.len() {
                self.entries.push(*entry);
                self.classes.push(*entry);
                self.told_by.push(piece.operation);
            } else if self.entries[place] != *entry {
                return Recovered::Contradiction(vec![piece.operation, self.teller(place)]);
            }
        }
        if let Some(append) = piece.append {
            let class = (self.model.entries() + self.pinned.len()) as u32;
            let before = std::mem::replace(&mut self.classes[piece.from], class);
            if let Some(rival) = (before as usize).checked_sub(self.model.entries()) {
                return Recovered::Contradiction(vec![piece.operation, self.pinned[rival]]);
            }
            self.pinned.push(piece.operation);
            self.class_of_pinned[append as usize] = Some(class);
        }
        Recovered::Whole
    }

    /// The operation that showed which entry stands at an offset.
    fn teller(&self, place: usize) -> u32 {
        let beyond = place.checked_sub(self.model.spine().len());
        beyond.map_or(self.spine_read, |beyond| self.told_by[beyond])
    }

    /// The operations that showed the last entries.
    fn witness(&self) -> impl Iterator<Item = u32> {
        let last = self.told_by.last().copied();
        last.into_iter().chain([self.spine_read])
    }

    fn part(&self, index: usize, call: &Call<Step>) -> Part {
        match &call.step {
            Step::Append { entry, .. } => {
                Part::Change(self.class_of_pinned[index].unwrap_or(*entry))
            }
            Step::Read(None) => Part::Look(0, u64::MAX),
            Step::Read(Some(read)) => Part::Look(read.count_min() as u64, read.count_max() as u64),
        }
    }
}
