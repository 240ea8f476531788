//! Steps, and their differences from the reference, in words.

mod acts;

use wrack_history::TraceKind;
use wrack_history::duration::{MILLISECOND, SECOND};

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

/// Deeds of at most so many characters are told whole for both runs.
const SHORT: usize = 80;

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
        self.did(step, &step.deeds)
    }

    /// Whether the words show a difference: it is more than an identifier, a digest, or a slight shift in time.
    pub fn is_clear(&self, difference: &Difference<'_>) -> bool {
        let (step, [own, other]) = (difference.step(), difference.deeds());
        let is_shifted = |deeds: &[&Act<'_>], steps| {
            late(deeds, steps, step).is_some_and(|late| {
                late.cue.kind == step.cue.kind && late.ns().abs_diff(step.ns()) < SHIFT_NS
            })
        };
        match (difference.own, difference.reference) {
            (None, _) => !is_shifted(&other, self.own),
            (_, None) => !is_shifted(&own, self.reference),
            _ => difference.is_decision() || self.contrast(&own, &other).is_some(),
        }
    }

    /// The label of the part in which a step differs, if only its content does.
    pub fn contrasted(&self, difference: &Difference<'_>) -> Option<String> {
        let [own, other] = difference.deeds();
        let (deed, _, [part, _]) =
            self.contrast(&own, &other).filter(|_| !difference.is_decision())?;
        let label =
            part.split_once(": ").map(|(label, _)| label).filter(|label| !label.contains(' '));
        Some(format!("{} {}", deed.kind, label.unwrap_or_default()))
    }

    /// A step, and what the reference does with its cue.
    pub fn difference(&self, difference: &Difference<'_>) -> String {
        let (step, [own, other]) = (difference.step(), difference.decisions());
        if !difference.is_decision() {
            return format!("{} and {}", self.opening(step), self.other_content(difference));
        }
        if own.is_empty() {
            return self.omission(difference, &other);
        }
        let [all_own, all_other] = difference.deeds();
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
    pub fn instance(&self, first: &Difference<'_>, later: &Difference<'_>) -> String {
        match self.instead(later).is_none() && self.instead(first).is_some() {
            true => self.repetition(first, later.step()),
            false => self.difference(later),
        }
    }

    /// The label of the part in which a step differs, also if that is an identifier or a digest.
    pub fn differing_label<'d>(&self, difference: &Difference<'d>) -> Option<&'d str> {
        let [own, other] = difference.deeds();
        let mut pairs = own.into_iter().zip(other);
        pairs.find_map(|(own, other)| {
            Term::of(own.content).label_of_difference(&Term::of(other.content))
        })
    }

    /// A step that is like the first difference, and what the reference does there.
    pub fn repetition(&self, first: &Difference<'_>, step: &Step<'_>) -> String {
        let ([surplus, _], at) = (first.decisions(), moment(first.step().ns()));
        let is_surplus = |deed: &&Act<'_>| surplus.iter().any(|one| one.kind == deed.kind);
        if surplus.is_empty() {
            let (name, again) = (self.scene.name(step.node()), moment(step.ns()));
            return format!(
                "{}. Leading up to the anomaly, {name} does the same at {again}",
                self.difference(first)
            );
        }
        let instead = self.instead(first).unwrap_or("does not".into());
        let did = self.did(step, step.deeds.iter().filter(is_surplus));
        format!("{did}. In the first such step, at {at}, the {} {instead}", self.name)
    }

    /// A step with deeds that the reference never has after such a cue.
    pub fn habit(&self, (step, deeds): (&Step<'_>, Vec<&Act<'_>>)) -> String {
        format!(
            "{}. The {} never takes such a step with this seed",
            self.did(step, deeds),
            self.name
        )
    }

    /// What the reference does in the place of the variant's deeds, or when it does them.
    fn instead(&self, difference: &Difference<'_>) -> Option<String> {
        let ([own, other], step) =
            (difference.decisions(), difference.reference.unwrap_or(difference.step()));
        let does = (!other.is_empty()).then(|| self.deeds(other, self.reference));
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
            (self.scene.name(step.node()), self.deeds(omitted.iter().copied(), self.reference));
        let later = late(omitted, self.own, step)
            .map(|late| format!("; {name} does that only {}", self.when(late, self.own, step)));
        if difference.own.is_none() {
            let (at, later) = (moment(step.ns()), later.unwrap_or("; here it does not".into()));
            return format!("at {at}, {name} of the {reference} {does}{later}");
        }
        let later = later.unwrap_or_default();
        match (sequel(step, omitted, self.own), step.deeds.is_empty()) {
            (Some(deeds), _) => {
                let opening = self.opening(
                    difference.reference.filter(|one| one.ns() == step.ns()).unwrap_or(step),
                );
                let deeds = self.deeds(deeds, self.own);
                let own = format!("{opening}, and after its next sync {deeds}");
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
        let ([own, other], reference) = (difference.deeds(), self.name);
        let merged = own.iter().filter_map(|deed| Some((*deed, deed.merged()?.0)));
        let merged = merged.min_by_key(|(deed, _)| !deed.has_key_of(self.scene.anomaly));
        if let Some((deed, key)) = merged.filter(|_| !difference.is_decision()) {
            let merges = self.deeds([deed], self.own);
            let result =
                format!("a different value than the {reference} has after the same updates");
            return format!("{merges}. That gives {key} {result}");
        }
        let Some((deed, twin, [part, twin_part])) = self.contrast(&own, &other) else {
            let label = self.differing_label(difference);
            let what =
                label.map_or("different content".into(), |label| format!("a different `{label}`"));
            return format!("{}, with {what} than the {reference}", self.deeds(own, self.own));
        };
        match [self.deeds([deed], self.own), self.deeds([twin], self.reference)] {
            [did, does] if did != does && did.len() <= SHORT => {
                format!("{did}. The {reference} instead {does}")
            }
            [did, _] => format!("{did}, with `{part}` where the {reference} has `{twin_part}`"),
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
            let parts = Term::of(deed.content)
                .contrast(&Term::of(twin.content), self.scene.timeline.run)?;
            Some((*deed, *twin, parts))
        })
    }

    /// `at 1.000 s, after a disk sync`, for one of `steps` that catches up on an earlier one.
    fn when(&self, late: &Step<'_>, steps: &'s [Step<'s>], earlier: &Step<'_>) -> String {
        let after = match late.cue.event.kind {
            TraceKind::Synced => {
                match self
                    .stored(late, steps)
                    .filter(|one| one.ns() > earlier.ns() && earlier.cue.kind == late.cue.kind)
                {
                    Some(stored) => {
                        format!("after {} and a disk sync", self.message(&stored.cue))
                    }
                    None => "after a disk sync".into(),
                }
            }
            TraceKind::Deliver => format!("when it receives {}", self.message(&late.cue)),
            _ => "after a wait".into(),
        };
        format!("at {}, {after}", moment(late.ns()))
    }
}

/// What a node does after a sync, in the place of the deeds that it left out: with their operations, or else in answer to
/// its cue. `None` if that is just those deeds.
fn sequel<'s>(
    step: &Step<'_>,
    omitted: &[&Act<'_>],
    steps: &'s [Step<'s>],
) -> Option<Vec<&'s Act<'s>>> {
    let mut operations =
        Vec::from_iter(omitted.iter().flat_map(|deed| deed.operations.iter().copied()));
    if operations.is_empty() {
        operations.extend(&step.cue.operations);
    }
    let is_answer = |deed: &Act<'_>| {
        step.deeds.is_empty()
            && step.cue.event.peer != step.node()
            && deed.event.peer == step.cue.event.peer
    };
    let follows = |deed: &Act<'_>| {
        if operations.is_empty() { is_answer(deed) } else { deed.shares(&operations) }
    };
    let later = steps::since(steps, step.node(), step.ns() + 1);
    let mut later = later
        .take_while(|one| one.ns() <= step.ns() + LATE_NS && one.cue.event.kind != TraceKind::Boot);
    let next = later
        .find(|one| one.deeds.iter().any(follows))
        .filter(|one| one.cue.event.kind == TraceKind::Synced)?;
    let deeds = Vec::from_iter(
        next.deeds.iter().filter(|deed| follows(deed) || is_answer(deed) || operations.is_empty()),
    );
    deeds.iter().any(|deed| omitted.iter().all(|one| !one.is_same(deed))).then_some(deeds)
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
