//! A search in depth, with few configurations and backtracking.
//!
//! Most histories have very many legal orders, and a search that keeps a few well chosen
//! configurations finds one. It puts the others aside. If no configuration is left, it returns to
//! those that were put aside last. If none is left there either and none was skipped, there is no
//! legal order. If backtracking step by step makes no progress, the search returns by many events
//! at once and keeps more configurations. It skips some by that, and then it cannot prove that
//! there is no order.

use wrack_guarantees::sequential::{Effect, Model};

use super::call::Event;
use super::configuration::{Configuration, Frontier};
use super::walk::{End, Walk};

/// The maximum number of events with configurations put aside; the oldest ones are skipped.
const POSTPONED_MAX: usize = 20_000;

/// How many times its budget the search may use to finish an event.
const PATIENCE: u64 = 5;

/// Configurations that were put aside after the event of this position.
struct Postponed<S, const W: usize> {
    position: usize,
    configurations: Vec<Configuration<S, W>>,
}

/// A walk in depth, which can be resumed.
pub(super) struct InDepth<'a, M: Model, const W: usize> {
    walk: Walk<'a, M, W>,
    frontier: Frontier<M::State, W>,
    next: Frontier<M::State, W>,
    postponed: Vec<Postponed<M::State, W>>,
    effort: Effort,
    position: usize,
    /// Whether the search has ended, and is not only paused.
    ended: bool,
}

impl<'a, M: Model, const W: usize> InDepth<'a, M, W> {
    /// A search at the first event.
    pub fn new(walk: Walk<'a, M, W>) -> Self {
        Self {
            frontier: walk.start(),
            next: Frontier::new(),
            postponed: Vec::new(),
            effort: Effort::new(),
            position: 0,
            ended: false,
            walk,
        }
    }

    /// The number of configurations visited so far.
    pub fn states(&self) -> u64 {
        self.walk.states
    }

    /// Index of the event that no configuration has passed.
    pub(crate) fn furthest(&self) -> u64 {
        self.walk.furthest
    }

    /// Whether the search can continue where it paused. It cannot if it stopped within an event,
    /// spent its effort, or has no configuration left.
    pub(crate) fn can_resume(&self) -> bool {
        !self.ended
    }

    /// Keeps a few configurations, those that have spent least, and puts the others aside. If none
    /// is left, it returns to those that were put aside last. If that makes no progress, it returns
    /// by many events and keeps more configurations.
    ///
    /// The search pauses at the first event after `states` more configurations. If it stopped
    /// within an event, it would have to start again. So there it stops only after [`PATIENCE`]
    /// times as many, but never after more than `states_max`.
    pub fn resume(&mut self, events: &[Event], states: u64, states_max: u64) -> End {
        let pause = self.walk.states + states;
        self.walk.states_max = self.walk.states + states_max.min(PATIENCE.saturating_mul(states));
        while let Some(event) = events.get(self.position) {
            if self.walk.states > pause {
                return End::Exhausted;
            }
            self.position += 1;
            let exhausted = |_| End::Exhausted;
            let end = match *event {
                Event::Invoke(call) => {
                    self.walk.invoke(call, &mut self.frontier).map_err(exhausted).err()
                }
                Event::Expire(call) => {
                    self.walk.expire(call, &mut self.frontier).map_err(exhausted).err()
                }
                Event::Complete(call) => self.complete(call, events),
            };
            if let Some(end) = end {
                self.ended = true;
                return end;
            }
        }
        End::Reached
    }

    /// Completes a required call; returns the end of the search, if this is one.
    fn complete(&mut self, call: u32, events: &[Event]) -> Option<End> {
        let Self { walk, frontier, next, postponed, effort, position, .. } = self;
        walk.enough = effort.kept_max();
        if *position > effort.furthest {
            walk.furthest = walk.open.call(call).complete;
        }
        if walk.complete(call, frontier, next).is_err() {
            return Some(End::Exhausted);
        }
        std::mem::swap(frontier, next);
        if let Some(target) = effort.is_stalled(*position, walk.states) {
            let kept = postponed.partition_point(|postponed| postponed.position <= target);
            walk.skipped |= kept < postponed.len();
            postponed.truncate(kept.max(1));
            frontier.clear();
        }
        if frontier.configurations.is_empty() {
            let Some(last) = postponed.pop() else {
                return Some(walk.stuck(events[effort.furthest - 1]));
            };
            walk.go_back(&events[last.position..*position]);
            *position = last.position;
            frontier.configurations = last.configurations;
        }
        if effort.is_spent() {
            return Some(End::Exhausted);
        }
        let rest = frontier.split_off(effort.kept_max(), |one| walk.spent(one));
        if !rest.is_empty() {
            postponed.push(Postponed { position: *position, configurations: rest });
        }
        if postponed.len() > POSTPONED_MAX {
            walk.skipped = true;
            postponed.drain(..POSTPONED_MAX / 2);
        }
        None
    }
}

impl<M: Model, const W: usize> Walk<'_, M, W> {
    /// The end if no configuration is left: a proof only if none was skipped.
    fn stuck(&self, furthest: Event) -> End {
        match furthest {
            Event::Complete(call) if !self.skipped => End::Stuck(self.open.call(call).complete),
            _ => End::Exhausted,
        }
    }

    /// Undoes events, the last first.
    fn go_back(&mut self, events: &[Event]) {
        for event in events.iter().rev() {
            match *event {
                Event::Invoke(call) => self.open.undo_enter(call),
                Event::Complete(call) => self.open.undo_leave(call),
                Event::Expire(call) => self.open.undo_expire(call),
            }
        }
    }

    /// The calls that a configuration has used and may need later: indeterminate calls, and writes
    /// that could have been absorbed. Calls that depend on the state count in its favour, because
    /// it is better to take them while the state fits.
    fn spent(&self, configuration: &Configuration<M::State, W>) -> (u32, i64, u64) {
        let changes = self.open.changes.iter();
        let done = changes.filter(|call| configuration.done.has(self.open.slot(**call)));
        let latest = done.clone().map(|call| self.open.call(*call).complete).max();
        let cost = done.map(|call| match self.open.call(*call).effect {
            Effect::Any => -1,
            _ => 1,
        });
        (configuration.used.iter().sum(), cost.sum(), latest.unwrap_or(0))
    }
}

struct Effort {
    furthest: usize,
    /// The number of configurations visited when the search reached it.
    reached_at: u64,
    /// How often the search has widened without progress.
    level: u32,
    /// The position after which the search returns to its initial width.
    relaxed_at: usize,
}

impl Effort {
    /// Configurations kept at each event at level 0; each level keeps four times as many.
    const KEPT: usize = 2;
    /// Configurations visited without progress, per kept one, before the search widens.
    const STALLED_MAX: u64 = 2_000;
    /// The number of events by which each level returns further.
    const BACK: usize = 200;
    const LEVEL_MAX: u32 = 5;

    fn new() -> Self {
        Self { furthest: 0, reached_at: 0, level: 0, relaxed_at: 0 }
    }

    fn kept_max(&self) -> usize {
        Self::KEPT << (2 * self.level)
    }

    fn is_spent(&self) -> bool {
        self.level > Self::LEVEL_MAX
    }

    /// Records the progress of the search. Without any for too long, returns where to go back to.
    fn is_stalled(&mut self, position: usize, states: u64) -> Option<usize> {
        if position > self.furthest {
            (self.furthest, self.reached_at) = (position, states);
            if position > self.relaxed_at {
                self.level = 0;
            }
            return None;
        }
        if states - self.reached_at <= Self::STALLED_MAX * self.kept_max() as u64 {
            return None;
        }
        self.level += 1;
        self.reached_at = states;
        self.relaxed_at = self.furthest + Self::BACK;
        Some(self.furthest.saturating_sub(Self::BACK * self.level as usize))
    }
}
