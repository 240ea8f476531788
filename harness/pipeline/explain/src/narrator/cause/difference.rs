//! A step as two runs take it.

use super::steps::{Act, Step};

/// The same trigger in a run and in that of the reference. One of them may lack it, if it is a timer or a sync.
#[derive(Clone, Copy)]
pub(super) struct Difference<'s> {
    pub own: Option<&'s Step<'s>>,
    pub reference: Option<&'s Step<'s>>,
}

impl<'s> Difference<'s> {
    pub fn step(&self) -> &'s Step<'s> {
        self.own.or(self.reference).expect("one of the runs has the step")
    }

    /// What only the variant does, and what only the reference does.
    pub fn actions(&self) -> [Vec<&'s Act<'s>>; 2] {
        self.unmatched(|one, other| one.is_same(other))
    }

    /// The unmatched actions, without those that differ only in their content.
    pub fn decisions(&self) -> [Vec<&'s Act<'s>>; 2] {
        self.unmatched(|one, other| {
            (&one.kind, one.event.peer) == (&other.kind, other.event.peer)
                && (one.event.peer != one.event.node || one.operations == other.operations)
        })
    }

    pub fn is_real(&self) -> bool {
        self.actions().iter().any(|actions| !actions.is_empty())
    }

    pub fn is_decision(&self) -> bool {
        self.decisions().iter().any(|actions| !actions.is_empty())
    }

    /// Whether the runs work on different operations here. Then an earlier difference has only shifted their timing.
    pub fn is_shifted(&self) -> bool {
        let [own, reference] = self.actions().map(|actions| {
            Vec::from_iter(actions.iter().flat_map(|action| action.operations.iter().copied()))
        });
        !own.is_empty() && !reference.is_empty() && !own.iter().any(|one| reference.contains(one))
    }

    fn unmatched(&self, matches: fn(&Act<'_>, &Act<'_>) -> bool) -> [Vec<&'s Act<'s>>; 2] {
        let [own, reference] =
            [self.own, self.reference].map(|step| step.map_or(&[][..], |step| &step.actions));
        let (mut only_own, mut left) = (Vec::new(), Vec::from_iter(reference));
        // Equal actions pair up first.
        for action in own {
            match left.iter().position(|one| one.is_same(action)) {
                Some(at) => drop(left.remove(at)),
                None => only_own.push(action),
            }
        }
        only_own.retain(|action| {
            left.iter().position(|one| matches(one, action)).map(|at| left.remove(at)).is_none()
        });
        [only_own, left]
    }
}
