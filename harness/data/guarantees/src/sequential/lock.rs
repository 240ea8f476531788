//! A lock with an owner; optionally reentrant, with a time to live and with fencing tokens.
//!
//! ```text
//! free  acquire by a = 3 → a, token 3   release by a → free   acquire by b = 4 → b, token 4
//! ```
//! `lock/owners.rs` determines the client of an operation, and `lock/state.rs` its effect.
//!
//! Source: the locks of Jepsen's Hazelcast suite (reentrant, owner-aware, fenced); Kleppmann, "How to do distributed
//! locking", 2016, for the tokens.

mod owners;
mod state;

use std::cell::Cell;

use owners::Owners;
pub(crate) use owners::with_sessions;
pub use state::Possible;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value, duration};

use crate::sequential::{Effect, Model, ModelError, is_refused, learned};

/// The number of possible states that the model follows at once.
pub const POSSIBLE_MAX: usize = 64;

/// `acquire`, `extend` and `release`; initially free.
///
/// Shape: a session continues another one only if the settings come from
/// [`Specification::settled`](crate::sequential::Specification::settled).
#[derive(Clone, Debug)]
pub struct Lock {
    ttl_ns: Option<u64>,
    /// How many times its owner may hold it at once.
    holds_max: u32,
    owners: Owners,
    has_dropped: Cell<bool>,
}

impl Default for Lock {
    fn default() -> Self {
        Self { ttl_ns: None, holds_max: 1, owners: Owners::default(), has_dropped: false.into() }
    }
}

/// The effect of an operation on a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Step {
    pub action: Action,
    /// The number of the client.
    pub owner: u32,
    /// The earliest and the latest time of the effect; 0 if the lock has no time to live.
    pub span_ns: (u64, u64),
}

/// What a client does with a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// It acquires the lock, with the fencing token if the operation returned one.
    Acquire(Option<i64>),
    /// It renews the time to live.
    Extend,
    /// It releases the lock once.
    Release,
    /// Nothing: the operation returned `false`.
    Refused,
}

impl Model for Lock {
    /// The states that the steps so far can have led to, sorted.
    type State = Vec<Possible>;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "lock",
        doc: "A lock with an owner: `acquire` is legal if the lock is free, `extend` and `release` \
              if their client holds it. An operation that returns `false`, as a `tryLock` does, has \
              no effect and is always legal.\n\n\
              `acquire` may return a fencing token, which must be higher than all earlier ones: any \
              integer, also 0, by itself or as `fence` or `token` in a map.\n\n\
              The client is the one that the operation or its session names in a map `{client}`, \
              else the session. A session whose last operation, on any key, has an unknown outcome \
              may continue as one session that begins later; either of them may be one client with \
              a name. Which sessions are one client is decided for each lock by itself.\n\n\
              With `lock:ttl=30s` the lock expires 30 s after it was granted or last extended. Then \
              any client may acquire it; until one does, the owner may still extend it. A `release` \
              by another client than the owner is legal, and changes nothing.\n\n\
              With `lock:reentrant=2` the owner may hold the lock twice at once, with \
              `lock:reentrant=true` any number of times. It enters again before the lock expires, \
              keeps its token, and does not extend the lock by that.",
    };

    fn initial(&self) -> Vec<Possible> {
        vec![Possible::default()]
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = || ModelError::wrong_initial::<Self>(initial);
        for setting in initial.as_list().ok_or_else(wrong)? {
            let Some((Value::Text(name), value)) = setting.as_pair() else {
                return Err(wrong());
            };
            match (name.as_str(), value) {
                ("ttl", Value::Text(ttl)) => {
                    self.ttl_ns = Some(duration::parse(ttl).map_err(|_| wrong())?);
                }
                ("reentrant", Value::Bool(any)) => self.holds_max = if *any { u32::MAX } else { 1 },
                ("reentrant", Value::Integer(most @ 1..)) => {
                    self.holds_max = u32::try_from(*most).unwrap_or(u32::MAX);
                }
                (owners::NAMES, _) => self.owners.names = value.clone(),
                (owners::LIVES, _) => self.owners.lives = value.clone(),
                _ => return Err(wrong()),
            }
        }
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let action = match operation.function.as_str() {
            "acquire" => Action::Acquire(learned(operation).and_then(token)),
            "extend" => Action::Extend,
            "release" => Action::Release,
            _ => return Err(ModelError::unknown_function::<Self>(operation)),
        };
        let action = if is_refused(operation) { Action::Refused } else { action };
        let span_ns = match self.ttl_ns {
            Some(_) => (operation.invoke.ns, operation.effect_by().ns),
            None => (0, 0),
        };
        Ok(Step { action, owner: self.owners.number(operation), span_ns })
    }

    fn step(&self, states: &Vec<Possible>, step: &Step) -> Option<Vec<Possible>> {
        if step.action == Action::Refused {
            return Some(states.clone());
        }
        let mut next = Vec::new();
        states.iter().for_each(|state| self.follow(state, step, &mut next));
        state::join(&mut next);
        if next.len() > POSSIBLE_MAX {
            next.truncate(POSSIBLE_MAX);
            self.has_dropped.set(true);
        }
        (!next.is_empty()).then_some(next)
    }

    fn show(&self, states: &Vec<Possible>) -> String {
        let show = |state: &Possible| {
            let Some(hold) = state.hold else { return "free".to_owned() };
            let times =
                if hold.count > 1 { format!(" {} times", hold.count) } else { String::new() };
            let until = self.ttl_ns.map(|ttl| duration::seconds(hold.since_ns.saturating_add(ttl)));
            let until = until.map(|until| format!(" until {until} at least")).unwrap_or_default();
            format!("held{times} by {}{until}", self.owners.show(hold.owner))
        };
        let mut shown: Vec<String> = states.iter().map(show).collect();
        shown.dedup();
        shown.join(", or ")
    }

    fn effect(&self, step: &Step) -> Effect {
        if step.action == Action::Refused { Effect::None } else { Effect::Any }
    }

    /// Neither the time nor the token goes back.
    fn out_of_reach(&self, states: &Vec<Possible>, goal: &Step) -> bool {
        states.iter().all(|state| match goal.action {
            Action::Refused => false,
            Action::Acquire(Some(token)) if Some(token) < state.token => true,
            _ => state.now_ns > goal.span_ns.1,
        })
    }
}

impl Lock {
    /// The time to live, if the lock expires.
    pub fn ttl_ns(&self) -> Option<u64> {
        self.ttl_ns
    }

    /// Whether its owner may hold it more than once.
    pub fn is_reentrant(&self) -> bool {
        self.holds_max > 1
    }

    /// Whether the owners of two steps can be one client.
    pub fn may_be_one(&self, one: &Step, other: &Step) -> bool {
        self.owners.may_be_one(one.owner, other.owner)
    }

    /// Whether the owner of the step holds the lock in each of the possible states.
    pub fn is_held_by(&self, states: &[Possible], step: &Step) -> bool {
        states.iter().all(|state| state.hold.is_some_and(|hold| hold.owner == step.owner))
    }

    /// Whether the owner of the step can be the client that holds the lock.
    pub fn may_be_held_by(&self, states: &[Possible], step: &Step) -> bool {
        let mut holds = states.iter().filter_map(|state| state.hold);
        holds.any(|hold| self.owners.may_be_one(hold.owner, step.owner))
    }

    /// Whether a step left more than [`POSSIBLE_MAX`] states. A later step that seems illegal may
    /// then be legal.
    pub fn has_dropped_states(&self) -> bool {
        self.has_dropped.get()
    }
}

/// The value of this name in a map, which is a list of pairs.
fn part<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    let mut pairs = value.as_list()?.iter().filter_map(Value::as_pair);
    pairs.find(|(key, _)| matches!(key, Value::Text(key) if key == name)).map(|(_, part)| part)
}

/// The fencing token in the result of an acquire.
pub fn token(result: &Value) -> Option<i64> {
    part(result, "fence").or_else(|| part(result, "token")).unwrap_or(result).as_integer()
}

#[cfg(test)]
mod tests {
    use wrack_history::{Moment, Operation};

    use super::Lock;
    use crate::sequential::replay;
    use crate::sequential::testing::{check, check_from, check_refused, operation, started};

    #[test]
    fn only_the_owner_releases_a_lock() {
        check::<Lock>("1: acquire; 1: release; 2: acquire = true", true);
        check::<Lock>("1: acquire; 2: release", false);
        check::<Lock>("1: acquire; 2: acquire", false);
        check::<Lock>("1: release", false);
        check::<Lock>("1: acquire; 2: acquire = false; 1: extend = true", true);
        check::<Lock>("1: acquire; 1: release = false; 2: acquire = true", false);
        check::<Lock>("1: acquire; 2: extend = true", false);
    }

    #[test]
    fn a_reentrant_lock_is_held_several_times_by_one_client() {
        check::<Lock>("acquire; acquire", false);
        check_from::<Lock>("{reentrant 2}", "acquire; acquire", true);
        check_from::<Lock>("{reentrant 2}", "acquire; acquire; acquire", false);
        check_from::<Lock>("{reentrant true}", "acquire; acquire; acquire", true);
        check_from::<Lock>("{reentrant 2}", "acquire; acquire; release; 2: acquire", false);
    }

    /// The format of Jepsen's Hazelcast suite.
    #[test]
    fn tokens_rise_and_clients_are_named() {
        let acquire = |client, fence| format!("acquire id = {{client {client}, fence {fence}}}");
        let release = |client| format!("release id = {{client {client}, fence 0}}");
        let steps = [acquire("a", 1), release("a"), acquire("b", 2), release("b")];
        check::<Lock>(&steps.join("; "), true);
        check::<Lock>(&[acquire("a", 2), release("a"), acquire("b", 2)].join("; "), false);
        check::<Lock>(&[acquire("a", 2), release("b")].join("; "), false);
        check::<Lock>("1: acquire = 7; 1: release = true; 2: acquire = 6", false);
        let again = |fence| [acquire("a", 1), acquire("a", fence)].join("; ");
        check_from::<Lock>("{reentrant 2}", &again(1), true);
        check_from::<Lock>("{reentrant 2}", &again(2), false);
    }

    #[test]
    fn a_lock_with_a_time_to_live_expires() {
        let at = |from: u64, to: u64, session| Operation {
            invoke: Moment { index: from, ns: from },
            complete: Moment { index: to, ns: to },
            session,
            ..operation("acquire")
        };
        let release = |session| Operation { function: "release".into(), ..at(60, 61, session) };
        let lock: Lock = started("{ttl \"50ns\"}").unwrap();
        let is_legal = |operations: &[Operation]| replay(lock.clone(), operations).unwrap();
        assert!(is_legal(&[at(0, 10, 1), at(40, 60, 2)]));
        assert!(!is_legal(&[at(0, 10, 1), at(40, 49, 2)]));
        assert!(!is_legal(&[at(0, 10, 1), at(40, 60, 2), at(61, 99, 3)]));
        assert!(!is_legal(&[at(0, 10, 1), at(40, 60, 2), release(1), at(61, 99, 3)]));
        assert!(is_legal(&[at(0, 10, 1), at(40, 60, 2), release(2), at(61, 99, 3)]));
    }

    #[test]
    fn unknown_functions_and_settings_are_refused() {
        check_refused::<Lock>("read = true", "the model lock has no function \"read\"");
        assert!(started::<Lock>("{permits 2}").is_err());
        assert!(started::<Lock>("{ttl 30}").is_err(), "it has no unit");
    }
}
