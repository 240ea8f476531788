//! One key of a history in compact form.

use wrack_guarantees::sequential::{Effect, Model, ModelError, Specification};
use wrack_history::{Operation, Outcome};

/// The operations of one key, their model, and the bound of a search in configurations.
#[derive(Clone, Copy)]
pub(super) struct Task<'a> {
    pub specification: Specification<'a>,
    pub operations: &'a [&'a Operation],
    pub states_max: u64,
}

impl Task<'_> {
    /// The model with its initial value, and the [`calls`] that it makes of the operations.
    pub fn compile<M: Model + Default>(self) -> Result<Compiled<M>, ModelError> {
        let mut model = self.specification.start()?;
        let calls = calls(&mut model, self.operations)?;
        Ok((model, calls))
    }
}

/// A model, and the calls with its steps.
type Compiled<M> = (M, Vec<Call<<M as Model>::Step>>);

/// The answer for one key, and the name of the algorithm that found it.
pub(super) type Decision = (Answer, &'static str);

/// An operation that took effect or may have taken effect.
#[derive(Clone, Debug)]
pub(super) struct Call<S> {
    pub step: S,
    /// Whether it reads, overwrites or changes the state.
    pub effect: Effect,
    /// Its position among the operations of the key.
    pub operation: u32,
    /// Whether it certainly took effect.
    pub required: bool,
    /// Index of its invocation in the history.
    pub invoke: u64,
    /// Index of the event by which it took effect; `u64::MAX` unless required.
    pub complete: u64,
    /// The last event before which an indeterminate call can take effect; `u64::MAX` if unknown.
    pub expires: u64,
    /// Whether an overwriting call may remain unobserved, because another one directly follows it.
    pub absorbable: bool,
    /// Index of the last completion of a call that may have seen it; `u64::MAX` if unknown.
    pub wanted_until: u64,
    /// Whether another call may need it only because it replaces the previous state.
    pub displaces: bool,
}

impl<S> Call<S> {
    /// The same call of another model.
    pub fn with<T>(&self, step: T, effect: Effect) -> Call<T> {
        Call {
            step,
            effect,
            operation: self.operation,
            required: self.required,
            invoke: self.invoke,
            complete: self.complete,
            expires: self.expires,
            absorbable: self.absorbable,
            wanted_until: self.wanted_until,
            displaces: self.displaces,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Linearizable,
    Contradiction(Core),
    Unknown(String),
}

impl Answer {
    /// These operations, by their positions, contradict each other.
    pub fn among(operations: Vec<u32>) -> Self {
        Self::Contradiction(Core::Among(operations))
    }
}

/// Where to look for a contradiction; operations are given by their positions within the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Core {
    /// At the event of this index no order was left.
    Stuck(u64),
    /// These operations contradict each other without any others.
    Among(Vec<u32>),
}

/// The calls of one key, in order of invocation. Failed operations have no call. Indeterminate
/// reads have none either: they change nothing, and their result is unknown.
pub(super) fn calls<M: Model>(
    model: &mut M,
    operations: &[&Operation],
) -> Result<Vec<Call<M::Step>>, ModelError> {
    let mut calls = Vec::with_capacity(operations.len());
    for (position, operation) in operations.iter().enumerate() {
        if operation.outcome == Outcome::Fail {
            continue;
        }
        let step = model.compile(operation)?;
        let effect = model.effect(&step);
        if effect == Effect::None && !operation.is_ok() {
            continue;
        }
        calls.push(Call {
            step,
            effect,
            operation: position as u32,
            required: operation.is_ok(),
            invoke: operation.invoke.index,
            complete: operation.effect_by().index,
            expires: u64::MAX,
            absorbable: true,
            wanted_until: u64::MAX,
            displaces: true,
        });
    }
    Ok(calls)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    Invoke(u32),
    /// The call, a required one, completed.
    Complete(u32),
    /// The call, an indeterminate one, can no longer take effect.
    Expire(u32),
}

/// The events of calls, in order of the history. The calls must be in order of invocation.
pub(super) fn events<S>(calls: &[Call<S>]) -> Vec<Event> {
    let mut ends = Vec::with_capacity(calls.len());
    ends.extend(calls.iter().enumerate().filter_map(|(index, call)| match call.required {
        true => Some((call.complete, false, index as u32)),
        false => (call.expires < u64::MAX).then_some((call.expires, true, index as u32)),
    }));
    ends.sort_unstable();
    let event = |(_, expires, call): (u64, bool, u32)| match expires {
        true => Event::Expire(call),
        false => Event::Complete(call),
    };
    let mut ends = ends.into_iter().peekable();
    let mut events = Vec::with_capacity(2 * calls.len());
    for (index, call) in calls.iter().enumerate() {
        while let Some(end) = ends.next_if(|(at, ..)| *at < call.invoke) {
            events.push(event(end));
        }
        events.push(Event::Invoke(index as u32));
    }
    events.extend(ends.map(event));
    events
}
