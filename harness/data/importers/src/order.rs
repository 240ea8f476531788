//! Orders a history by its times instead of the positions of its lines.
//!
//! Operations are closed intervals: if two of them touch, they are concurrent, as in Porcupine. If
//! one client ends an operation and begins the next at the same time, the order of these two is
//! kept. If several clients do so at the same time, no order of intervals can express it. These
//! operations then overlap, but those of each client begin and end in its order, from which a check
//! restores it.

use rustc_hash::FxHashMap;
use wrack_history::history::History;
use wrack_history::operation::{Moment, Operation};
use wrack_history::sort::OrderBy;

use super::{Assumption, assume};

/// The start or end of an operation, or an event of the nemesis.
struct End {
    ns: u64,
    /// Order at equal times: invocations precede completions. The events of a client that continues
    /// at that time are between them.
    rank: u8,
    /// Order at equal times and ranks: see [`turns`].
    turn: u32,
    /// Twice the position of the operation, plus one for its completion.
    number: usize,
    of: Subject,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Process(u32),
    Nemesis,
}

/// Renumbers all events in the order of their times. Each operation is treated as if it began
/// `error_ns` earlier and ended `error_ns` later than recorded.
///
/// Returns the previous position of each operation.
pub fn by_time(history: &mut History, error_ns: u64) -> Vec<usize> {
    let History { operations, nemesis } = history;
    let mut ends = Vec::with_capacity(2 * operations.len() + nemesis.len());
    let turns = turns(operations);
    for (at, operation) in operations.iter_mut().enumerate() {
        let [begins, ends_in] = turns.get(at).copied().unwrap_or_else(|| in_turn(at));
        let of = Subject::Process(operation.process);
        let Operation { invoke, complete, .. } = operation;
        invoke.ns = invoke.ns.saturating_sub(error_ns);
        ends.push(End { ns: invoke.ns, rank: 0, turn: begins, number: 2 * at, of });
        if *complete != Moment::NEVER {
            complete.ns = complete.ns.saturating_add(error_ns);
            ends.push(End { ns: complete.ns, rank: 2, turn: ends_in, number: 2 * at + 1, of });
        }
    }
    let acts = nemesis.iter().enumerate();
    ends.extend(acts.map(|(number, act)| End {
        ns: act.at.ns,
        rank: 0,
        turn: number as u32,
        number,
        of: Subject::Nemesis,
    }));
    ends.sort_unstable_by_key(|end| (end.ns, end.rank, end.turn));
    for tick in ends.chunk_by_mut(|one, next| one.ns == next.ns) {
        keep_order_of_one(tick);
    }
    for (index, End { number, of, .. }) in ends.into_iter().enumerate() {
        let moment = match of {
            Subject::Nemesis => &mut nemesis[number].at,
            Subject::Process(_) if number % 2 == 0 => &mut operations[number / 2].invoke,
            Subject::Process(_) => &mut operations[number / 2].complete,
        };
        moment.index = index as u64;
    }
    nemesis.order_by(|act| act.at.index);
    let mut order: Vec<usize> = (0..operations.len()).collect();
    order.order_by(|at| operations[*at].invoke.index);
    let mut sorted: Vec<Option<Operation>> = operations.drain(..).map(Some).collect();
    operations
        .extend(order.iter().map(|at| sorted[*at].take().expect("each position occurs once")));
    order
}

/// The turns of the start and the end of an operation at this position.
fn in_turn(at: usize) -> [u32; 2] {
    [2 * at as u32, 2 * at as u32 + 1]
}

/// For each operation, the turns of its start and its end among events with the same time; empty if
/// each client's operations already stand in their order.
///
/// The times show the order of a client, except among operations that take no time. For those, the
/// file shows it if it lists the newest operation first. If it has no order at all, each of them
/// lies inside the previous one, so that they are concurrent.
fn turns(operations: &[Operation]) -> Vec<[u32; 2]> {
    // A client can give up an operation at once, and begin the next one at the same time.
    let span = |one: &Operation| match one.complete {
        Moment::NEVER => (one.invoke.ns, one.invoke.ns),
        complete => (one.invoke.ns, complete.ns),
    };
    let (mut last, mut ascends, mut descends) = (FxHashMap::default(), false, false);
    for operation in operations {
        let next = span(operation);
        if let Some(before) = last.insert(operation.process, next).filter(|last| *last != next) {
            ascends |= before.1 <= next.0;
            descends |= next.1 <= before.0;
        }
    }
    if !descends {
        return Vec::new();
    }
    let key = |at: &usize| (span(&operations[*at]), operations[*at].process);
    let mut order: Vec<usize> = (0..operations.len()).rev().collect();
    // Without any order in the file, an operation that never ends may have been the first.
    order.order_by(|at| (key(at), ascends && operations[*at].complete != Moment::NEVER));
    let (mut turns, mut first) = (vec![[0; 2]; operations.len()], 0);
    for equal in order.chunk_by(|one, next| key(one) == key(next)) {
        let last = 2 * (first + equal.len()) - 1;
        for (nth, at) in equal.iter().enumerate() {
            let nested = [2 * first + nth, last - nth].map(|turn| turn as u32);
            turns[*at] = if ascends { nested } else { in_turn(first + nth) };
        }
        first += equal.len();
    }
    turns
}

/// Handles events with the same time. If exactly one client ends an operation and begins another,
/// its events keep their order. They are placed between the invocations and the completions of all
/// other clients.
fn keep_order_of_one(tick: &mut [End]) {
    if tick.len() < 3 {
        return;
    }
    let begins = |end: &&End| end.rank == 0 && end.of != Subject::Nemesis;
    let mut last_begun = FxHashMap::default();
    for end in tick.iter().filter(begins) {
        if let Subject::Process(process) = end.of {
            last_begun.insert(process, end.turn);
        }
    }
    let goes_on = |end: &&End| match end.of {
        Subject::Process(process) => {
            end.rank == 2 && last_begun.get(&process).is_some_and(|begun| end.turn < *begun)
        }
        Subject::Nemesis => false,
    };
    let mut going_on = tick.iter().filter(goes_on).map(|end| end.of);
    let Some(one) = going_on.next() else { return };
    if going_on.all(|other| other == one) {
        tick.iter_mut().filter(|end| end.of == one).for_each(|end| end.rank = 1);
        tick.order_by(|end| (end.rank, end.turn));
    }
}

/// Gives an operation a new process if the previous operation of its client may still be open. The
/// session does not change. Says how many such operations there are.
pub(crate) fn one_at_a_time(operations: &mut [Operation]) -> Option<Assumption> {
    let mut free = operations.iter().map(|one| one.process).max().unwrap_or(0);
    let mut clients = FxHashMap::<u32, (u32, usize)>::default();
    let mut count = 0;
    for at in 0..operations.len() {
        let client = operations[at].process;
        let (number, last) = *clients.entry(client).or_insert((client, at));
        let Operation { complete, .. } = operations[last];
        let at_work = operations[last].is_info()
            || complete.ns > operations[at].invoke.ns
            || complete.index > operations[at].complete.index;
        let number = if last != at && at_work { free.saturating_add(1) } else { number };
        if last != at && at_work {
            (free, count) = (number, count + 1);
        }
        clients.insert(client, (number, at));
        operations[at].process = number;
    }
    let words = format!(
        "operations that begin while their client may still be waiting for an earlier one \
         ({count} in all): each gets a new process in the same session"
    );
    (count > 0).then(|| assume("processes", "go-on", words))
}
