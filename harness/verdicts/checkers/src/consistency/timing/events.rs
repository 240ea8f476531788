//! The events of a history in the order of each client, and the histories that other clocks give.

use rustc_hash::FxHashMap;
use wrack_history::sort::OrderBy;
use wrack_history::{History, Moment, Operation};

/// How the times of one client are read.
#[derive(Clone, Copy)]
pub(super) enum Clock {
    /// The order of the client is kept, and its times are later by `ahead_ns`. Clients that end an
    /// operation and begin the next at the same time do so in the order of `turn`.
    Exact { ahead_ns: u64, turn: u32 },
    /// Each operation is extended at both ends, and operations that touch overlap.
    Loose { error_ns: u64 },
}

/// The position of an event among those of all clients at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Begins,
    /// The client ends an operation and begins another at this time.
    GoesOn,
    Ends,
}

#[derive(Clone, Copy)]
struct Event {
    ns: u64,
    session: u32,
    /// The position of its operation in the history.
    operation: u32,
    completes: bool,
    rank: Rank,
}

/// The invocations and completions of a history, sorted by time, client and the client's order.
pub(super) struct Events<'a> {
    history: &'a History,
    events: Vec<Event>,
    /// Is added to all times.
    start_ns: u64,
}

/// Whether the indexes lack an order that is certain: a process begins an operation at the time at
/// which its previous one ends, and the two overlap. Importers leave such operations so if several
/// clients do this at the same time.
pub(super) fn has_ties(operations: &[Operation]) -> bool {
    let mut ended = FxHashMap::<u32, Moment>::default();
    operations.iter().any(|operation| {
        let Moment { index, ns } = operation.invoke;
        let end = if operation.is_info() { Moment::NEVER } else { operation.complete };
        let last = ended.insert(operation.process, end);
        last.is_some_and(|last| last.ns == ns && last.index > index)
    })
}

impl<'a> Events<'a> {
    pub fn of(history: &'a History, has_ties: bool, start_ns: u64) -> Self {
        let operations = &history.operations;
        let mut events = Vec::with_capacity(2 * operations.len());
        for (operation, one) in (0..).zip(operations) {
            let (session, ns, rank) = (one.session, one.invoke.ns, Rank::Begins);
            let event = Event { ns, session, operation, completes: false, rank };
            events.push(event);
            if one.complete != Moment::NEVER {
                let (ns, rank) = (one.complete.ns, Rank::Ends);
                events.push(Event { ns, completes: true, rank, ..event });
            }
        }
        events.sort_by_cached_key(|event| (event.ns, event.session, event.index(operations)));
        for tick in events.chunk_by_mut(|a, b| (a.ns, a.session) == (b.ns, b.session)) {
            if has_ties {
                untie(tick, operations);
            }
            let ends = tick.iter().position(|event| event.completes);
            let begins = tick.iter().rposition(|event| !event.completes);
            let between = ends.zip(begins).and_then(|(ends, begins)| tick.get_mut(ends..=begins));
            between.into_iter().flatten().for_each(|event| event.rank = Rank::GoesOn);
        }
        Self { history, events, start_ns }
    }

    /// The history by these clocks of the sessions. Operations keep their ids.
    pub fn timed(&self, clock: impl Fn(u32) -> Clock) -> History {
        let mut history = self.history.clone();
        let start = |ns: u64| ns.saturating_add(self.start_ns);
        let of_clients = self.events.iter().map(|event| {
            let ns = start(event.ns);
            match (clock(event.session), event.completes) {
                (Clock::Exact { ahead_ns, turn }, _) => {
                    (ns.saturating_add(ahead_ns), event.rank, turn)
                }
                (Clock::Loose { error_ns }, false) => {
                    (ns.saturating_sub(error_ns), Rank::Begins, 0)
                }
                (Clock::Loose { error_ns }, true) => (ns.saturating_add(error_ns), Rank::Ends, 0),
            }
        });
        let of_nemesis = history.nemesis.iter().map(|act| (start(act.at.ns), Rank::Begins, 0));
        let mut order: Vec<_> = of_clients.chain(of_nemesis).zip(0_usize..).collect();
        order.sort_unstable();
        for (index, ((ns, ..), number)) in (0..).zip(order) {
            let moment = match self.events.get(number) {
                Some(event) if event.completes => {
                    &mut history.operations[event.operation as usize].complete
                }
                Some(event) => &mut history.operations[event.operation as usize].invoke,
                None => &mut history.nemesis[number - self.events.len()].at,
            };
            *moment = Moment { index, ns };
        }
        history.operations.sort_by_cached_key(|operation| operation.invoke.index);
        history
    }
}

impl Event {
    fn index(&self, operations: &[Operation]) -> u64 {
        let operation = &operations[self.operation as usize];
        if self.completes { operation.complete.index } else { operation.invoke.index }
    }
}

/// Orders the events of one client at one time: it ends earlier operations, runs those that take no
/// time, and begins later ones. An importer that does not know the order of operations that take no
/// time gives them different processes, and puts one inside the other.
fn untie(tick: &mut [Event], operations: &[Operation]) {
    let of = |event: &Event| &operations[event.operation as usize];
    let is_instant = |event: &Event| of(event).invoke.ns == of(event).complete.ns;
    tick.order_by(|event| match is_instant(event) {
        true => (1, of(event).complete.index, event.completes),
        false => (if event.completes { 0 } else { 2 }, event.index(operations), false),
    });
    let instants = tick.split_mut(|event| !is_instant(event)).find(|events| !events.is_empty());
    if let Some(instants) = instants {
        let (first, last) = (of(&instants[0]), of(&instants[instants.len() - 1]));
        if first.process != last.process && first.invoke.index > last.invoke.index {
            instants.order_by(|event| event.completes);
        }
    }
    // The client may have given up an operation without an end at once, and begun others after it.
    for at in 0..tick.len() {
        let open = of(&tick[at]);
        let follows = |event: &Event| is_instant(event) && of(event).invoke > open.invoke;
        if open.complete == Moment::NEVER
            && let Some(next) = tick[..at].iter().position(follows)
        {
            tick[next..=at].rotate_right(1);
        }
    }
}
