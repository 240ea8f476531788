//! The states of a lock, and the steps between them.
//!
//! An order of operations does not determine the state: it leaves open which sessions are one
//! client, and whether an owner entered again or received an expired lock anew. So the state of the
//! model is a list of possibilities. Each operation takes effect as early as it can, because a lock
//! that was granted earlier expires earlier.

use super::owners::Known;
use super::{Action, Lock, Step};

/// One possible state of a lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Possible {
    /// `None` if it is free.
    pub(super) hold: Option<Hold>,
    /// The highest token so far.
    pub(super) token: Option<i64>,
    /// The earliest time of the last step.
    pub(super) now_ns: u64,
    known: Known,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Hold {
    pub owner: u32,
    /// How many times the owner holds it.
    pub count: u32,
    /// Whether the highest token belongs to this hold.
    has_token: bool,
    /// The earliest time of the grant or the last renewal.
    pub since_ns: u64,
    /// The latest time of it; 0 unless the lock is reentrant.
    since_max_ns: u64,
}

impl Lock {
    /// Adds the states that can follow one possible state.
    pub(super) fn follow(&self, state: &Possible, step: &Step, next: &mut Vec<Possible>) {
        let (from_ns, to_ns) = step.span_ns;
        let mut state = Possible { now_ns: state.now_ns.max(from_ns), ..state.clone() };
        if state.now_ns > to_ns {
            return;
        }
        state.hold.iter_mut().for_each(|hold| hold.since_max_ns = hold.since_max_ns.min(to_ns));
        let both = match step.action {
            Action::Acquire(token) => {
                [self.granted(&state, step, token), self.entered(&state, step, token)]
            }
            Action::Release => [self.released(&state, step), self.untouched(&state, step)],
            Action::Extend => [self.extended(&state, step), None],
            Action::Refused => [Some(state), None],
        };
        next.extend(both.into_iter().flatten());
    }

    /// The lock is free or expires, and the client receives it.
    fn granted(&self, state: &Possible, step: &Step, token: Option<i64>) -> Option<Possible> {
        let now_ns = match state.hold {
            Some(hold) => state.now_ns.max(hold.since_ns.saturating_add(self.ttl_ns?)),
            None => state.now_ns,
        };
        if now_ns > step.span_ns.1 || token.is_some() && token <= state.token {
            return None;
        }
        let hold = Hold {
            owner: step.owner,
            count: 1,
            has_token: token.is_some(),
            since_ns: now_ns,
            since_max_ns: self.since_max_ns(step),
        };
        Some(Possible { hold: Some(hold), token: token.or(state.token), now_ns, ..state.clone() })
    }

    /// The owner acquires the lock once more before it expires, with the same token.
    fn entered(&self, state: &Possible, step: &Step, token: Option<i64>) -> Option<Possible> {
        let hold = state.hold.filter(|hold| hold.count < self.holds_max)?;
        let fits = if hold.has_token { token == state.token } else { token > state.token };
        let unexpired = self.ttl_ns.map_or(0, |ttl_ns| state.now_ns.saturating_sub(ttl_ns));
        if token.is_some() && !fits || unexpired > hold.since_max_ns {
            return None;
        }
        let hold = Hold {
            count: hold.count + 1,
            has_token: hold.has_token || token.is_some(),
            since_ns: hold.since_ns.max(unexpired),
            ..hold
        };
        Some(Possible { token: token.or(state.token), ..self.by_owner(state, step, Some(hold))? })
    }

    fn released(&self, state: &Possible, step: &Step) -> Option<Possible> {
        let hold = state.hold?;
        self.by_owner(state, step, (hold.count > 1).then(|| Hold { count: hold.count - 1, ..hold }))
    }

    /// Another client releases a lock with a time to live. If the outcome of the release is unknown,
    /// an order need not contain it.
    fn untouched(&self, state: &Possible, step: &Step) -> Option<Possible> {
        self.ttl_ns.filter(|_| step.span_ns.1 < u64::MAX)?;
        let known = match state.hold {
            Some(hold) => self.owners.assume(&state.known, (hold.owner, step.owner), false)?,
            None => state.known.clone(),
        };
        Some(Possible { known, ..*state })
    }

    fn extended(&self, state: &Possible, step: &Step) -> Option<Possible> {
        let (since_ns, since_max_ns) = (state.now_ns, self.since_max_ns(step));
        self.by_owner(state, step, Some(Hold { since_ns, since_max_ns, ..state.hold? }))
    }

    /// The state with another hold, if the step can be one of the owner.
    fn by_owner(&self, state: &Possible, step: &Step, hold: Option<Hold>) -> Option<Possible> {
        let known = self.owners.assume(&state.known, (state.hold?.owner, step.owner), true)?;
        Some(Possible { hold, known, ..*state })
    }

    fn since_max_ns(&self, step: &Step) -> u64 {
        if self.is_reentrant() { step.span_ns.1 } else { 0 }
    }
}

/// Sorts possible states, and joins each two that differ only in whether two owners are one client.
pub(super) fn join(states: &mut Vec<Possible>) {
    while let Some((one, other, known)) = opposites(states) {
        states[one].known = known;
        states.swap_remove(other);
    }
    states.sort_unstable();
    states.dedup();
}

/// The positions of two states that can be joined, and what both know.
fn opposites(states: &[Possible]) -> Option<(usize, usize, Known)> {
    let mut pairs = (0..states.len()).flat_map(|other| (0..other).map(move |one| (one, other)));
    pairs.find_map(|(one, other)| {
        let rest = |state: &Possible| (state.hold, state.token, state.now_ns, state.known.len());
        let (a, b) = (&states[one], &states[other]);
        if rest(a) != rest(b) {
            return None;
        }
        let mut differences = a.known.iter().zip(b.known.iter()).filter(|(a, b)| a != b);
        let (fact, contrary) = differences.next()?;
        let is_only = (fact.0, fact.1) == (contrary.0, contrary.1) && differences.next().is_none();
        is_only.then(|| (one, other, a.known.iter().filter(|one| *one != fact).copied().collect()))
    })
}
