//! Sets whose operations access one element at a time.
//!
//! For its element, each operation is one of the following. A *find* returns whether the element is
//! present. A *turn* adds an absent element or removes a present one. A *write* leaves the element
//! present or absent, for any previous state. An add or remove that returned whether the set
//! changed is a find or a turn.
//!
//! # Without completed writes
//! Then there is only one choice at any time. Go through the events. A find takes effect as soon as
//! it is legal. A turn takes effect only when a call that completes needs it: a find that is not
//! legal yet, or a turn in the other direction. Of the open turns, the one that completes first
//! goes first. An indeterminate write that would change nothing can be left out. So it is a turn
//! that never completes, and goes last. If no needed turn is open, there is no legal order.
//!
//! *Complete.* Take a legal order in which calls take effect just in time, as in
//! [`super::super::walk`]. The same arguments apply to eager finds and to equal calls, of which the
//! one that completes first goes first. At a completion the order takes some turns. The last of
//! them makes the call that completes legal, or is that call. Turns alternate, so the order could
//! have taken only the last or the last two of them, and of each kind the one that completes first.
//! The others are pairs of opposite turns, which it could take directly afterwards. So this
//! procedure, which takes no more turns than needed, can do all that the order does.
//!
//! # With completed writes
//! A write is a turn, or has no effect if it changes nothing. Then the element is a register of two
//! values: a turn is a cas, a find is a read, and [`super::super::register`] decides.
//!
//! Bounds: without such writes O(n w), with `w` open turns of an element at a time.

use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use wrack_guarantees::sequential::set::{Set, Step};
use wrack_guarantees::sequential::{Model, ModelError, Specification};
use wrack_history::{Operation, Value};

use super::super::call::{Answer, Call, Core, Decision, Event, Task, events};
use super::super::register;

pub(super) fn decide(
    model: &Set,
    calls: &[Call<Step>],
    task: Task<'_>,
) -> Result<Decision, ModelError> {
    let mut elements = Elements::new(model, calls);
    if let Some((element, at)) = elements.walk(calls) {
        let of_element = |call: &&Call<Step>| call.step.element() == Some(element);
        let among = calls.iter().filter(of_element).filter(|call| call.invoke <= at);
        return Ok((Answer::among(among.map(|call| call.operation).collect()), "elements"));
    }
    Ok((elements.search_written(calls, task)?, "elements"))
}

#[derive(Clone, Default)]
struct Element {
    present: bool,
    /// Whether some operation found or turned it.
    seen: bool,
    written: bool,
    /// Open finds that are not legal yet, by the presence that they found.
    finds: [SmallVec<u32, 4>; 2],
    /// Open turns that have not taken effect, by the presence that they leave.
    turns: [SmallVec<u32, 4>; 2],
    /// Indeterminate writes without an effect so far, by the presence that they leave.
    doubtful: [u32; 2],
}

struct Elements(Vec<Element>);

impl Elements {
    fn new(model: &Set, calls: &[Call<Step>]) -> Self {
        let initial = model.initial();
        let count = model.elements() as u32;
        let element = |element| Element { present: initial.has(element), ..Element::default() };
        let mut elements: Vec<Element> = (0..count).map(element).collect();
        for call in calls {
            let element = &mut elements[of(call) as usize];
            match call.step {
                Step::Add(_) | Step::Remove(_) => element.written |= call.required,
                _ => element.seen = true,
            }
        }
        Self(elements)
    }

    /// Goes through the events of all elements without completed writes. If one of them has no
    /// legal order, returns the element and the event at which this shows.
    fn walk(&mut self, calls: &[Call<Step>]) -> Option<(u32, u64)> {
        let mut done = vec![false; calls.len()];
        for event in events(calls) {
            let (Event::Invoke(call) | Event::Complete(call) | Event::Expire(call)) = event;
            let number = of(&calls[call as usize]);
            let element = &mut self.0[number as usize];
            if element.written {
                continue;
            }
            let possible = match event {
                Event::Invoke(_) => element.invoke(call, calls, &mut done),
                _ => done[call as usize] || element.complete(call, calls, &mut done),
            };
            if !possible {
                return Some((number, calls[call as usize].complete));
            }
        }
        None
    }

    /// Decides the elements with completed writes, one after the other, as registers.
    fn search_written(&self, calls: &[Call<Step>], task: Task<'_>) -> Result<Answer, ModelError> {
        let operations = task.operations;
        let mut places: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
        let mut written: Vec<u32> = Vec::new();
        for call in calls {
            let Element { seen: true, written: true, .. } = self.0[of(call) as usize] else {
                continue;
            };
            let places = places.entry(of(call)).or_default();
            if places.is_empty() {
                written.push(of(call));
            }
            places.push(call.operation);
        }
        let states_max = task.states_max / written.len().max(1) as u64;
        let mut answer = Answer::Linearizable;
        for element in written {
            let places = &places[&element];
            let one = |place: &u32| as_register(operations[*place as usize]);
            let all: Vec<Operation> = places.iter().map(one).collect();
            let all: Vec<&Operation> = all.iter().collect();
            let initial = Value::Bool(self.0[element as usize].present);
            let specification =
                Specification { initial: &initial, ..Specification::of("cas-register") };
            match register::decide(Task { specification, operations: &all, states_max })?.0 {
                Answer::Linearizable => (),
                Answer::Contradiction(core) => {
                    let among = match core {
                        Core::Among(among) => {
                            among.iter().map(|one| places[*one as usize]).collect()
                        }
                        Core::Stuck(at) => places
                            .iter()
                            .copied()
                            .filter(|place| operations[*place as usize].invoke.index <= at)
                            .collect(),
                    };
                    return Ok(Answer::among(among));
                }
                unknown @ Answer::Unknown(_) => answer = unknown,
            }
        }
        Ok(answer)
    }
}

impl Element {
    /// A call is invoked, which is always possible.
    fn invoke(&mut self, call: u32, calls: &[Call<Step>], done: &mut [bool]) -> bool {
        match calls[call as usize].step {
            Step::Found(_, present) if present == self.present => done[call as usize] = true,
            Step::Found(_, present) => self.finds[usize::from(present)].push(call),
            Step::Changed(_, present) => self.turns[usize::from(present)].push(call),
            ref step => {
                let present = step.leaves().expect("no operation reads the whole set");
                self.doubtful[usize::from(present)] += 1;
            }
        }
        true
    }

    /// Completes a call that has not taken effect, and returns whether that is possible.
    fn complete(&mut self, call: u32, calls: &[Call<Step>], done: &mut [bool]) -> bool {
        match calls[call as usize].step {
            Step::Found(_, present) => self.turn(present, calls, done),
            Step::Changed(_, present) => {
                if self.present == present && !self.turn(!present, calls, done) {
                    return false;
                }
                self.turns[usize::from(present)].retain(|turn| *turn != call);
                self.arrive(present, done);
                true
            }
            _ => true,
        }
    }

    /// Applies the turn that completes first, and returns whether there is one.
    fn turn(&mut self, present: bool, calls: &[Call<Step>], done: &mut [bool]) -> bool {
        let side = usize::from(present);
        let completes = |place: &usize| calls[self.turns[side][*place] as usize].complete;
        if let Some(place) = (0..self.turns[side].len()).min_by_key(completes) {
            done[self.turns[side].swap_remove(place) as usize] = true;
        } else if self.doubtful[side] > 0 {
            self.doubtful[side] -= 1;
        } else {
            return false;
        }
        self.arrive(present, done);
        true
    }

    /// Sets whether the element is present, and applies the finds that wait for it.
    fn arrive(&mut self, present: bool, done: &mut [bool]) {
        self.present = present;
        for find in self.finds[usize::from(present)].drain(..) {
            done[find as usize] = true;
        }
    }
}

/// The element of a call that accesses one element.
fn of(call: &Call<Step>) -> u32 {
    call.step.element().expect("no operation reads the whole set")
}

/// The operation on a register that is true while the element is in the set.
fn as_register(operation: &Operation) -> Operation {
    let (function, argument, result): (_, Value, Value) =
        match (super::part::leaves(operation), super::part::expects(operation)) {
            (Some(left), Some(found)) if left != found => {
                ("cas", Value::pair(found.into(), left.into()), true.into())
            }
            (_, Some(found)) => ("read", Value::Nil, found.into()),
            (left, None) => ("write", left.is_some_and(|left| left).into(), Value::Nil),
        };
    Operation { function: function.into(), argument, result, ..operation.clone() }
}
