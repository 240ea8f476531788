//! The general decision procedure: searches through the events of one key.
//!
//! 1. The following searches take turns, each time with a larger budget. *In depth*: keeps a few
//!    configurations and returns to the others if these lead nowhere. It finds a legal order if
//!    there are many; if it has tried everything, there is none. *In breadth*: keeps all
//!    configurations, while there are not too many. It is exact. *Windows*, if the model has them:
//!    a window that ends at the event that the search in depth did not pass may prove that there is
//!    no legal order. So the most suitable one decides, and the others cost only a few times as
//!    much.
//! 2. In depth, with half of the remaining budget.
//! 3. *Reusing*, if the model has few states: every open call may take effect more than once, and
//!    an indeterminate one at any later time. Every legal order is one of these, so if no
//!    configuration reaches the end, there is none.
//! 4. In breadth, with the rest of the budget.

use wrack_guarantees::sequential::Model;

use super::call::{Answer, Call, Core, Decision, Event, events};
use super::depth::InDepth;
use super::open::{Classes, Open};
use super::walk::{End, Guide, NoGuide, Walk};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Deep,
    /// In breadth, with few configurations.
    Quick,
    /// In breadth, with calls that may take effect more than once.
    Reusing,
    /// In breadth, with any number of configurations.
    Wide,
}

/// The maximum number of configurations that the quick search keeps at an event.
const QUICK_KEPT_MAX: usize = 256;
/// The budget of the first turn, in configurations: a constant, and an amount per call.
const FIRST: (u64, u64) = (300, 4);
/// The factor by which the budget grows with each turn.
const FURTHER: u64 = 4;

pub(super) struct Hints<'a, M: Model> {
    /// Steps that no legal order takes.
    pub guide: &'a dyn Guide<M>,
    /// Whether few states are reachable, even if calls take effect more than once.
    pub few_states: bool,
}

impl<M: Model> Hints<'_, M> {
    /// Nothing is known.
    pub const NONE: Self = Self { guide: &NoGuide, few_states: false };
}

/// Decides whether the calls, in order of invocation, have a legal order.
///
/// Bounds: `states_max` configurations in all, and 1,024 required calls open at once.
pub(super) fn search<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    hints: &Hints<'_, M>,
    states_max: u64,
) -> Answer {
    search_counted(model, calls, hints, states_max).0
}

/// The name of the search in a verdict.
pub(super) const SEARCH: &str = "just-in-time search";

/// Decides by the [`search`] without hints.
pub(super) fn by_search<M: Model>(model: &M, calls: &[Call<M::Step>], states_max: u64) -> Decision {
    (search(model, calls, &Hints::NONE, states_max), SEARCH)
}

/// Like [`search`]; also returns the number of visited configurations.
pub(super) fn search_counted<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    hints: &Hints<'_, M>,
    states_max: u64,
) -> (Answer, u64) {
    let events = events(calls);
    let (end, states) = match open_max(calls, &events) {
        0..=64 => walks::<M, 1>(model, calls, hints, &events, states_max),
        65..=1024 => walks::<M, 16>(model, calls, hints, &events, states_max),
        open => {
            let reason = format!(
                "{open} operations on one key are in flight at once, but the search can handle \
                 only 1024"
            );
            return (Answer::Unknown(reason), 0);
        }
    };
    let answer = match end {
        End::Reached => Answer::Linearizable,
        End::Stuck(index) => Answer::Contradiction(Core::Stuck(index)),
        End::Exhausted => Answer::Unknown(format!(
            "the search gave up after {states_max} configurations of one key"
        )),
    };
    (answer, states)
}

fn walks<M: Model, const W: usize>(
    model: &M,
    calls: &[Call<M::Step>],
    hints: &Hints<'_, M>,
    events: &[Event],
    states_max: u64,
) -> (End, u64) {
    let classes = Classes::new(calls);
    let mut search = Search { model, calls, hints, events, classes: &classes, left: states_max };
    let end = search.run::<W>();
    (end, states_max - search.left)
}

struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<M::Step>],
    hints: &'a Hints<'a, M>,
    events: &'a [Event],
    classes: &'a Classes,
    /// Configurations that may still be visited.
    left: u64,
}

impl<'a, M: Model> Search<'a, M> {
    fn run<const W: usize>(&mut self) -> End {
        let mut deep = None;
        let mut budget = FIRST.0 + FIRST.1 * self.calls.len() as u64;
        loop {
            let (end, furthest) = self.in_depth::<W>(&mut deep, budget);
            if end != End::Exhausted {
                return end;
            }
            let end = self.in_breadth::<W>(Stage::Quick, budget);
            if end != End::Exhausted {
                return end;
            }
            let (refuted, states) = self.hints.guide.refute(furthest, budget.min(self.left));
            self.spend(states);
            if refuted {
                return End::Stuck(furthest);
            }
            budget *= FURTHER;
            if budget > self.left / FURTHER {
                break;
            }
        }
        let (end, _) = self.in_depth::<W>(&mut deep, self.left / 2);
        if end != End::Exhausted {
            return end;
        }
        drop(deep);
        if self.hints.few_states
            && let End::Stuck(index) = self.in_breadth::<W>(Stage::Reusing, self.left / 2)
        {
            return End::Stuck(index);
        }
        self.in_breadth::<W>(Stage::Wide, self.left)
    }

    fn spend(&mut self, states: u64) {
        self.left = self.left.saturating_sub(states);
    }

    fn walk<const W: usize>(&self, stage: Stage, states_max: u64) -> Walk<'a, M, W> {
        let open = Open::new(self.calls, self.classes, stage == Stage::Reusing);
        Walk::new(self.model, open, self.hints.guide, states_max.min(self.left))
    }

    /// Continues the search in depth; also returns the event that no configuration has passed.
    fn in_depth<const W: usize>(
        &mut self,
        deep: &mut Option<InDepth<'a, M, W>>,
        budget: u64,
    ) -> (End, u64) {
        let mut walk = match deep.take() {
            Some(walk) => walk,
            None => InDepth::new(self.walk(Stage::Deep, budget)),
        };
        let before = walk.states();
        let end = walk.resume(self.events, budget.min(self.left), self.left);
        self.spend(walk.states() - before);
        let furthest = walk.furthest();
        *deep = Some(walk).filter(InDepth::can_resume);
        (end, furthest)
    }

    fn in_breadth<const W: usize>(&mut self, stage: Stage, budget: u64) -> End {
        let mut walk = self.walk::<W>(stage, budget);
        let kept_max = match stage {
            Stage::Quick => QUICK_KEPT_MAX,
            _ => usize::MAX,
        };
        let end = walk.in_breadth(self.events, kept_max);
        self.spend(walk.states);
        end
    }
}

/// The largest number of required calls that are open at one time.
fn open_max<S>(calls: &[Call<S>], events: &[Event]) -> usize {
    let (mut open, mut most) = (0, 0);
    for event in events {
        match *event {
            Event::Invoke(call) => open += usize::from(calls[call as usize].required),
            Event::Complete(_) => open -= 1,
            Event::Expire(_) => (),
        }
        most = most.max(open);
    }
    most
}

/// How each kind of search ends.
#[cfg(test)]
pub(super) fn ends<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    hints: &Hints<'_, M>,
) -> Vec<(Stage, End)> {
    const STATES_MAX: u64 = 1_000_000;
    let (events, classes) = (events(calls), Classes::new(calls));
    let mut search =
        Search { model, calls, hints, events: &events, classes: &classes, left: u64::MAX };
    let mut deep = None;
    let mut ends = Vec::new();
    // Small budgets, so that the search pauses and resumes.
    for _ in 0..20 {
        let (end, _) = search.in_depth::<1>(&mut deep, 100);
        if end != End::Exhausted {
            ends.push((Stage::Deep, end));
            break;
        }
    }
    for stage in [Stage::Quick, Stage::Reusing, Stage::Wide] {
        if stage != Stage::Reusing || hints.few_states {
            ends.push((stage, search.in_breadth::<1>(stage, STATES_MAX)));
        }
    }
    ends
}

/// How one kind of search ends with a budget, and how many configurations it visited.
#[cfg(test)]
pub(super) fn spent<M: Model>(
    model: &M,
    calls: &[Call<M::Step>],
    hints: &Hints<'_, M>,
    stage: Stage,
    states_max: u64,
) -> (End, u64) {
    let (events, classes) = (events(calls), Classes::new(calls));
    let search =
        Search { model, calls, hints, events: &events, classes: &classes, left: states_max };
    let mut walk = search.walk::<16>(stage, states_max);
    if stage == Stage::Deep {
        let mut deep = InDepth::new(walk);
        let end = deep.resume(&events, states_max, states_max);
        return (end, deep.states());
    }
    let end = walk.in_breadth(&events, usize::MAX);
    (end, walk.states)
}
