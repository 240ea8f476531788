//! Steps, and their differences from the reference, in words.

mod acts;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Fact, TraceKind};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::moment;

use super::difference::Difference;
use super::scene::Scene;
use super::steps::{self, Act, Step};
use super::term::Term;

/// How much later the other run may do the same: with the same operation, and with a message that has none.
const LATE_NS: u64 = SECOND;
const LATE_UNTAGGED_NS: u64 = 200 * MILLISECOND;
/// A timer or a sync that the two runs have so close to each other is the same.
const SHIFT_NS: u64 = 5 * MILLISECOND;

pub(super) struct Wording<'s> {
    pub scene: &'s Scene<'s>,
    pub own: &'s [Step<'s>],
    /// The steps of the reference, if there is one, and what it is called.
    pub reference: &'s [Step<'s>],
    pub name: &'s str,
}

impl<'s> Wording<'s> {
    /// `at 1.000 s, n1 receives … and sends …`
    pub fn step(&self, step: &Step<'_>) -> String {
        format!("{} and {}", self.opening(step), self.deeds(&step.deeds, self.own))
    }

    /// Whether the words show a difference: it is more than an identifier, a digest, or a slight shift in time.
    pub fn is_clear(&self, difference: &Difference<'_>) -> bool {
        let (step, [own, other]) = (difference.step(), difference.deeds());
        let is_shifted = |deeds: &[&Act<'_>], steps| {
            late(deeds, steps, step).is_some_and(|late| {
                late.cue.kind == step.cue.kind && late.ns() - step.ns() < SHIFT_NS
            })
        };
        match (difference.own, difference.reference) {
            (None, _) => !is_shifted(&other, self.own),
            (_, None) => !is_shifted(&own, self.reference),
            _ => difference.is_decision() || self.contrast(&own, &other).is_some(),
        }
    }

    /// A step, and what the reference does with its cue.
    pub fn difference(&self, difference: &Difference<'_>) -> String {
        let (step, [own, other]) = (difference.step(), difference.decisions());
        let (reference, opening) = (self.name, self.opening(step));
        if !difference.is_decision() {
            return format!("{opening} and {}", self.other_content(difference));
        }
        if own.is_empty() {
            return self.omission(difference, &other);
        }
        let does = (!other.is_empty()).then(|| self.deeds(other.iter().copied(), self.reference));
        let instead = match (does, late(&own, self.reference, step).map(|late| self.when(late))) {
            (None, Some(when)) => format!("does that only {when}"),
            (None, None) => "does not".into(),
            (Some(does), Some(when)) => format!("first {does}, and goes on only {when}"),
            (Some(does), None) => format!("instead {does}"),
        };
        format!("{opening} and {}. The {reference} {instead}", self.deeds(own, self.own))
    }

    /// A later step of the same kind.
    pub fn repetition(&self, step: &Step<'_>) -> String {
        let acts = std::iter::once(&step.cue).chain(&step.deeds);
        let is_handled = |id| acts.clone().any(|act| act.operations.contains(id));
        let handled = self.scene.named.iter().rfind(|one| is_handled(&one.id));
        let with = handled.map(|one| format!(" with {}", request(one))).unwrap_or_default();
        let name = self.scene.name(step.node());
        format!("{name} takes the same step{with} at {}", moment(step.ns()))
    }

    /// A step with deeds that the reference never has after such a cue.
    pub fn habit(&self, (step, deeds): (&Step<'_>, Vec<&Act<'_>>)) -> String {
        let (opening, deeds) = (self.opening(step), self.deeds(deeds, self.own));
        format!(
            "On the way to the anomaly: {opening} and {deeds}. The {} never takes such a step with this seed",
            self.name
        )
    }

    /// The variant leaves out what the reference does.
    fn omission(&self, difference: &Difference<'_>, omitted: &[&Act<'_>]) -> String {
        let (step, reference) = (difference.step(), self.name);
        let (name, does) =
            (self.scene.name(step.node()), self.deeds(omitted.iter().copied(), self.reference));
        let late = late(omitted, self.own, step);
        let later = late.map(|late| format!("; {name} does that only {}", self.when(late)));
        let Some(own) = difference.own else {
            let at = moment(step.ns());
            return format!(
                "at {at}, {name} of the {reference} {does}{}",
                later.unwrap_or("; here it does not".into())
            );
        };
        let is_synced = |next: &&Step<'_>| next.cue.event.kind == TraceKind::Synced;
        let mut next = steps::since(self.own, own.node(), own.ns() + 1)
            .take_while(|next| next.ns() <= own.ns() + LATE_NS);
        let carries =
            |next: &Step<'_>| next.deeds.iter().any(|deed| deed.shares(&own.cue.operations));
        let sequel = next.find(|next| carries(next)).or(late).filter(is_synced);
        let opening = self.opening(own);
        match (sequel, own.deeds.is_empty()) {
            (Some(sequel), true) => {
                let is_for_it =
                    |deed: &&Act<'_>| !carries(sequel) || deed.shares(&own.cue.operations);
                let deeds = self.deeds(sequel.deeds.iter().filter(is_for_it), self.own);
                format!(
                    "{opening}, syncs its disk, and {deeds}. The {reference} instead {does} at once"
                )
            }
            (_, true) => format!(
                "{opening} and sends nothing. The {reference} {does}{}",
                later.unwrap_or_default()
            ),
            (_, false) => format!(
                "{}. The {reference} also {does}{}",
                self.step(own),
                later.unwrap_or_default()
            ),
        }
    }

    /// Both do the same, with other content.
    fn other_content(&self, difference: &Difference<'_>) -> String {
        let ([own, other], reference) = (difference.deeds(), self.name);
        let merged = own.iter().filter_map(|deed| match &deed.fact?.fact {
            Fact::Delivered { key, .. } => Some((*deed, key)),
            _ => None,
        });
        if let Some((deed, key)) =
            merged.min_by_key(|(deed, _)| !deed.has_key_of(self.scene.anomaly))
        {
            let merges = self.deeds([deed], self.own);
            return format!(
                "{merges}. That gives {key} another value than the {reference} has after the same updates"
            );
        }
        let Some((deed, twin, [own, other])) = self.contrast(&own, &other) else {
            let label = own.iter().zip(&other).find_map(|(own, other)| {
                Term::of(own.content).label_of_difference(&Term::of(other.content))
            });
            let what = label.map_or("other content".into(), |label| format!("another `{label}`"));
            return format!("{}, with {what} than the {reference}", self.deeds(own, self.own));
        };
        match [self.deeds([deed], self.own), self.deeds([twin], self.reference)] {
            [did, does] if did != does && did.len() < 80 => {
                format!("{did}. The {reference} instead {does}")
            }
            [did, _] => format!("{did}, with `{own}` where the {reference} has `{other}`"),
        }
    }

    /// The first deed whose content differs visibly from its twin in the reference, that twin, and the parts that differ.
    fn contrast<'d>(
        &self,
        own: &[&'d Act<'d>],
        other: &[&'d Act<'d>],
    ) -> Option<(&'d Act<'d>, &'d Act<'d>, [String; 2])> {
        own.iter().find_map(|deed| {
            let twin = other
                .iter()
                .find(|one| (&one.kind, one.event.peer) == (&deed.kind, deed.event.peer))?;
            let parts =
                Term::of(deed.content).contrast(&Term::of(twin.content), self.scene.record.run)?;
            Some((*deed, *twin, parts))
        })
    }

    /// `at 1.000 s, after a sync of its disk`
    fn when(&self, step: &Step<'_>) -> String {
        let after = match step.cue.event.kind {
            TraceKind::Synced => ", after a sync of its disk".into(),
            TraceKind::Deliver => format!(", when it receives {}", self.message(&step.cue)),
            _ => ", after a wait".into(),
        };
        format!("at {}{after}", moment(step.ns()))
    }
}

/// The step with which the other run has caught up on deeds that it lacks in this step.
fn late<'s>(deeds: &[&Act<'_>], steps: &'s [Step<'s>], step: &Step<'_>) -> Option<&'s Step<'s>> {
    let catches_up = |deed: &&Act<'_>| {
        let within_ns = if deed.operations.is_empty() { LATE_UNTAGGED_NS } else { LATE_NS };
        let mut later = steps::since(steps, step.node(), step.ns() + 1).take_while(|one| {
            one.ns() <= step.ns() + within_ns && one.cue.event.kind != TraceKind::Boot
        });
        let found = later.find(|one| one.deeds.iter().any(|other| other.is_like(deed)))?;
        // An answer to the same cue again is another step.
        (step.cue.event.kind != TraceKind::Deliver || !found.cue.is_like(&step.cue))
            .then_some(found)
    };
    deeds
        .iter()
        .filter(|deed| !deed.is_situation())
        .filter_map(catches_up)
        .max_by_key(|one| one.ns())
}
