//! Steps, and their differences from the reference, in words.

mod acts;
mod mechanism;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{SmolStr, TraceKind};

use wrack_plain_text::text::moment;

use super::context::AnomalyContext;
use super::contrast::{Contrast, Part};
use super::difference::Difference;
use super::rules::Explanation;
use super::steps::{self, Act, Step};

/// How much later the other run may do the same: with the same operation, and with a message that has none.
const LATE_NS: u64 = SECOND;
const LATE_UNTAGGED_NS: u64 = 200 * MILLISECOND;
/// A timer or a sync that the two runs have so close to each other is the same.
const SHIFT_NS: u64 = 5 * MILLISECOND;

/// Actions of at most so many characters are told whole for both runs.
const SHORT: usize = 80;

pub(super) struct Wording<'s> {
    pub context: &'s AnomalyContext<'s>,
    pub own: &'s [Step<'s>],
    /// The steps of the reference, if there is one, and what it is called.
    pub reference: &'s [Step<'s>],
    pub name: &'s str,
}

impl<'s> Wording<'s> {
    /// The wording for a run without a reference.
    pub fn alone(context: &'s AnomalyContext<'s>) -> Self {
        Self { context, own: context.steps, reference: &[], name: "" }
    }

    /// `at 1.000 s, n1 receives … and sends …`
    pub fn step(&self, step: &Step<'_>) -> String {
        self.did(step, &step.actions)
    }

    /// Whether the words show a difference: it is more than an identifier, a digest, or a slight shift in time.
    pub fn is_clear(&self, difference: &Difference<'_>) -> bool {
        let (step, [own, other]) = (difference.step(), difference.actions());
        let is_shifted = |actions: &[&Act<'_>], steps| {
            late(actions, steps, step).is_some_and(|late| {
                late.trigger.kind == step.trigger.kind && late.ns().abs_diff(step.ns()) < SHIFT_NS
            })
        };
        match (difference.own, difference.reference) {
            (None, _) => !is_shifted(&other, self.own),
            (_, None) => !is_shifted(&own, self.reference),
            _ => difference.is_decision() || self.contrast(&own, &other).is_some(),
        }
    }

    /// The kind of the action in which a step differs, and the label of the part, if only its content does.
    pub fn contrasted(&self, difference: &Difference<'_>) -> Option<(SmolStr, SmolStr)> {
        let [own, other] = difference.actions();
        let (action, _, contrast) =
            self.contrast(&own, &other).filter(|_| !difference.is_decision())?;
        Some((action.kind.clone(), contrast.label))
    }

    /// A step, and what the reference does with its trigger.
    pub fn difference(&self, difference: &Difference<'_>) -> String {
        let (step, [own, other]) = (difference.step(), difference.decisions());
        if !difference.is_decision() {
            return format!("{} and {}", self.opening(step), self.other_content(difference));
        }
        if own.is_empty() {
            return self.omission(difference, &other);
        }
        let [all_own, all_other] = difference.actions();
        match self.instead(difference) {
            None if self.contrast(&all_own, &all_other).is_some() => {
                format!("{} and {}", self.did(step, own), self.other_content(difference))
            }
            instead => {
                let instead = instead.unwrap_or("does not".into());
                format!("{}. The {} {instead}", self.did(step, own), self.name)
            }
        }
    }

    /// A later difference like the first. The first shows what the reference does, if a fault keeps it from that later.
    pub fn instance(
        &self,
        first: &Difference<'_>,
        later: &Difference<'_>,
    ) -> (String, Option<Explanation>) {
        if self.instead(later).is_none() && self.instead(first).is_some() {
            return (self.repetition(first, later.step()), self.mechanism(first, later.step()));
        }
        (self.difference(later), self.mechanism(later, later.step()))
    }

    /// The label of the part in which a step differs, also if that is an identifier or a digest.
    pub fn differing_label(&self, difference: &Difference<'_>) -> Option<SmolStr> {
        let [own, other] = difference.actions();
        let mut pairs = own.into_iter().zip(other);
        pairs.find_map(|(own, other)| {
            Part::whole(&own.term()).label_of_difference(Part::whole(&other.term())).map(Into::into)
        })
    }

    /// A step that is like the first difference, and what the reference does there.
    pub fn repetition(&self, first: &Difference<'_>, step: &Step<'_>) -> String {
        let ([surplus, _], at) = (first.decisions(), moment(first.step().ns()));
        let is_surplus = |action: &&Act<'_>| surplus.iter().any(|one| one.kind == action.kind);
        if surplus.is_empty() {
            let (name, again) = (self.context.name(step.node()), moment(step.ns()));
            return format!(
                "{}. Leading up to the anomaly, {name} does the same at {again}",
                self.difference(first)
            );
        }
        let instead = self.instead(first).unwrap_or("does not".into());
        let did = self.did(step, step.actions.iter().filter(is_surplus));
        format!("{did}. In the first such step, at {at}, the {} {instead}", self.name)
    }

    /// A step with actions that the reference never has after such a trigger.
    pub fn habit(&self, (step, actions): (&Step<'_>, Vec<&Act<'_>>)) -> String {
        format!(
            "{}. The {} never takes such a step with this seed",
            self.did(step, actions),
            self.name
        )
    }

    /// What the reference does in the place of the variant's actions, or when it does them.
    fn instead(&self, difference: &Difference<'_>) -> Option<String> {
        let ([own, other], step) =
            (difference.decisions(), difference.reference.unwrap_or(difference.step()));
        let does = (!other.is_empty()).then(|| self.actions(other, self.reference));
        // The times of a step that the reference takes at another moment would mislead.
        let when = late(&own, self.reference, step)
            .filter(|_| step.ns() == difference.step().ns())
            .map(|late| self.when(late, self.reference, step));
        Some(match (does, when) {
            (Some(does), Some(when)) => format!("first {does}, and continues only {when}"),
            (Some(does), None) => format!("instead {does}"),
            (None, when) => format!("does that only {}", when?),
        })
    }

    /// The variant leaves out what the reference does.
    fn omission(&self, difference: &Difference<'_>, omitted: &[&Act<'_>]) -> String {
        let (step, reference) = (difference.step(), self.name);
        let (name, does) =
            (self.context.name(step.node()), self.actions(omitted.iter().copied(), self.reference));
        let later = late(omitted, self.own, step)
            .map(|late| format!("; {name} does that only {}", self.when(late, self.own, step)));
        if difference.own.is_none() {
            let (at, later) = (moment(step.ns()), later.unwrap_or("; here it does not".into()));
            return format!("at {at}, {name} in the {reference} {does}{later}");
        }
        let later = later.unwrap_or_default();
        match (actions_after_sync(step, omitted, self.own), step.actions.is_empty()) {
            (Some(actions), _) => {
                let opening = self.opening(
                    difference.reference.filter(|one| one.ns() == step.ns()).unwrap_or(step),
                );
                let actions = self.actions(actions, self.own);
                let own = format!("{opening}, and after its next sync {actions}");
                format!("{own}. The {reference} instead immediately {does}")
            }
            (None, true) => {
                format!("{} and sends nothing. The {reference} {does}{later}", self.opening(step))
            }
            (None, false) => format!("{}. The {reference} also {does}{later}", self.step(step)),
        }
    }

    /// Both do the same, with other content.
    fn other_content(&self, difference: &Difference<'_>) -> String {
        let ([own, other], reference) = (difference.actions(), self.name);
        let merged = own.iter().filter_map(|action| Some((*action, action.merged()?.0)));
        let merged = merged.min_by_key(|(action, _)| !action.has_key_of(self.context.anomaly));
        if let Some((action, key)) = merged.filter(|_| !difference.is_decision()) {
            let merges = self.actions([action], self.own);
            let result =
                format!("a different value than the {reference} has after the same updates");
            return format!("{merges}. That gives {key} {result}");
        }
        let Some((action, counterpart, contrast)) = self.contrast(&own, &other) else {
            let label = self.differing_label(difference);
            let what =
                label.map_or("different content".into(), |label| format!("a different `{label}`"));
            return format!("{}, with {what} than the {reference}", self.actions(own, self.own));
        };
        let [part, other_part] = contrast.words;
        match [self.actions([action], self.own), self.actions([counterpart], self.reference)] {
            [did, does] if did != does && did.len() <= SHORT => {
                format!("{did}. The {reference} instead {does}")
            }
            [did, _] => format!("{did}, with `{part}` where the {reference} has `{other_part}`"),
        }
    }

    /// The first action whose content differs visibly from its counterpart in the reference, that counterpart, and the parts that differ.
    fn contrast<'d>(
        &self,
        own: &[&'d Act<'d>],
        other: &[&'d Act<'d>],
    ) -> Option<(&'d Act<'d>, &'d Act<'d>, Contrast)> {
        own.iter().find_map(|action| {
            let counterpart = other
                .iter()
                .find(|one| (&one.kind, one.event.peer) == (&action.kind, action.event.peer))?;
            let parts = Part::whole(&action.term())
                .contrast(Part::whole(&counterpart.term()), self.context.timeline.run)?;
            Some((*action, *counterpart, parts))
        })
    }

    /// `at 1.000 s, after a disk sync`, for one of `steps` that catches up on an earlier one.
    fn when(&self, late: &Step<'_>, steps: &'s [Step<'s>], earlier: &Step<'_>) -> String {
        let after = match late.trigger.event.kind {
            TraceKind::Synced => {
                match self.stored(late, steps).filter(|one| {
                    one.ns() > earlier.ns() && earlier.trigger.kind == late.trigger.kind
                }) {
                    Some(stored) => {
                        format!("after {} and a disk sync", self.message(&stored.trigger))
                    }
                    None => "after a disk sync".into(),
                }
            }
            TraceKind::Deliver => format!("when it receives {}", self.message(&late.trigger)),
            _ => "after a wait".into(),
        };
        format!("at {}, {after}", moment(late.ns()))
    }
}

/// What a node does after a sync, in the place of the actions that it left out: with their operations, or else in answer to
/// its trigger. `None` if that is just those actions.
fn actions_after_sync<'s>(
    step: &Step<'_>,
    omitted: &[&Act<'_>],
    steps: &'s [Step<'s>],
) -> Option<Vec<&'s Act<'s>>> {
    let mut operations =
        Vec::from_iter(omitted.iter().flat_map(|action| action.operations.iter().copied()));
    if operations.is_empty() {
        operations.extend(&step.trigger.operations);
    }
    let is_answer = |action: &Act<'_>| {
        step.actions.is_empty()
            && step.trigger.event.peer != step.node()
            && action.event.peer == step.trigger.event.peer
    };
    let follows = |action: &Act<'_>| {
        if operations.is_empty() { is_answer(action) } else { action.shares(&operations) }
    };
    let later = steps::since(steps, step.node(), step.ns() + 1);
    let mut later = later.take_while(|one| {
        one.ns() <= step.ns() + LATE_NS && one.trigger.event.kind != TraceKind::Boot
    });
    let next = later
        .find(|one| one.actions.iter().any(follows))
        .filter(|one| one.trigger.event.kind == TraceKind::Synced)?;
    let actions = Vec::from_iter(
        next.actions
            .iter()
            .filter(|action| follows(action) || is_answer(action) || operations.is_empty()),
    );
    actions.iter().any(|action| omitted.iter().all(|one| !one.is_same(action))).then_some(actions)
}

/// The step with which the other run has caught up on actions that it lacks in this step.
fn late<'s>(actions: &[&Act<'_>], steps: &'s [Step<'s>], step: &Step<'_>) -> Option<&'s Step<'s>> {
    let catches_up = |action: &&Act<'_>| {
        let within_ns = if action.operations.is_empty() { LATE_UNTAGGED_NS } else { LATE_NS };
        let mut later = steps::since(steps, step.node(), step.ns() + 1).take_while(|one| {
            one.ns() <= step.ns() + within_ns && one.trigger.event.kind != TraceKind::Boot
        });
        let found = later.find(|one| one.actions.iter().any(|other| other.is_like(action)))?;
        // An answer to the same trigger again is another step.
        (step.trigger.event.kind != TraceKind::Deliver || !found.trigger.is_like(&step.trigger))
            .then_some(found)
    };
    actions
        .iter()
        .filter(|action| !action.is_situation())
        .filter_map(catches_up)
        .max_by_key(|one| one.ns())
}
