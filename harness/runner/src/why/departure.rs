//! The steps at which a variant departs from the reference of its design.
//!
//! With the same seed, both runs are equal up to the first step in which a node does something else. That step shows the
//! variant's mistake, although it may be harmless there. Random draws are keyed by time and link, so many later steps
//! still have the same cue in both runs. Most of their differences only follow from earlier ones, so a later step is told
//! only if it bears on the anomaly and shows a decision.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use wrack_history::{Fact, TraceKind};

use super::difference::Difference;
use super::scene::Scene;
use super::steps::{Act, Step};
use super::wording::Wording;

/// A step that the reference never takes is a habit of the variant, and no accident of the run, if it is so frequent.
const HABIT_MIN: usize = 3;

/// A run beside that of the reference.
pub(super) struct Comparison<'s> {
    /// What the sentences call the reference.
    name: String,
    own: &'s [Step<'s>],
    reference: &'s [Step<'s>],
    first: Difference<'s>,
    /// The differences in steps with the same cue, in order of time.
    paired: Vec<Difference<'s>>,
}

/// How closely a step is tied to an anomaly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Bearing {
    /// It reports on the key.
    Key,
    /// It is the restart after a crash that the anomaly needs.
    Restart,
    /// It handles one of the operations.
    Operation,
    /// A checker saw the anomaly in it.
    Moment,
}

impl<'s> Comparison<'s> {
    /// `None` if all steps are equal.
    pub fn of(own: &'s [Step<'s>], reference: &'s [Step<'s>], variant: &str) -> Option<Self> {
        let cue = |step: &'s Step<'s>| {
            (step.ns(), step.node(), step.cue.event.peer, &step.cue.kind, step.cue.content)
        };
        let mut unpaired: BTreeMap<_, VecDeque<_>> = BTreeMap::new();
        reference.iter().for_each(|step| unpaired.entry(cue(step)).or_default().push_back(step));
        let pairs = own.iter().map(|step| Difference {
            own: Some(step),
            reference: unpaired.get_mut(&cue(step)).and_then(VecDeque::pop_front),
        });
        let mut paired: Vec<_> = pairs.filter(Difference::is_real).collect();
        let first_own = paired.first().copied();
        paired.retain(|one| one.reference.is_some());
        let missing = unpaired.into_values().flatten().find(|step| !step.deeds.is_empty());
        let missing = missing.map(|step| Difference { own: None, reference: Some(step) });
        let first = first_own.into_iter().chain(missing).min_by_key(|one| one.step().ns())?;
        let name = match variant {
            "reference" => "reference".into(),
            other => format!("variant {other}"),
        };
        Some(Self { name, own, reference, first, paired })
    }

    /// Until when the runs are equal.
    pub fn first_ns(&self) -> u64 {
        self.first.step().ns()
    }

    /// The mistaken step on the way to an anomaly.
    pub fn tell(&self, scene: &Scene<'_>) -> Vec<String> {
        // What is left undone is dated by the operation, and goes wrong later.
        let until_ns = if self.first_ns() > scene.at_ns { u64::MAX } else { scene.until_ns() };
        let wording = Wording { scene, own: self.own, reference: self.reference, name: &self.name };
        let all = std::iter::once(&self.first).chain(&self.paired);
        let all = all.take_while(|one| one.step().ns() <= until_ns);
        let tied =
            all.filter_map(|one| Some((bearing(scene, one.step(), one.deeds().concat())?, one)));
        let tied: Vec<_> = tied.collect();
        let shape = |one: &Difference<'s>| (cue_of(scene, one.step()), one.deeds().map(kinds));
        let alike = tied.iter().filter(|(_, one)| shape(one) == shape(&self.first));
        let is_clear = wording.is_clear(&self.first);
        let alike = closest(alike.copied()).filter(|one| is_clear || merges(one));
        let steps = &self.own[..self.own.partition_point(|step| step.ns() <= until_ns)];
        let habit = || Some(wording.habit(self.habit(scene, steps)?));
        if let Some(one) = alike {
            let is_start =
                self.first.step().cue.event.kind == TraceKind::Boot && self.first_ns() == 0;
            let mistaken = format!("The mistaken step: {}", wording.difference(one));
            return [mistaken].into_iter().chain(is_start.then(habit).flatten()).collect();
        }
        let is_telling =
            |one: &Difference<'_>| merges(one) || is_noted(one) || !is_clear && one.is_decision();
        let telling = || {
            let mut telling = tied.iter().filter(|(_, one)| is_telling(one));
            let (_, one) =
                telling.clone().find(|(_, one)| merges(one) || is_noted(one)).or(telling.next())?;
            Some(format!("On the way to the anomaly: {}", wording.difference(one)))
        };
        let repeated = self.repetition(scene, steps).filter(|_| is_clear);
        let second = repeated.map(|step| wording.repetition(step)).or_else(telling).or_else(habit);
        let first = (is_clear || second.is_none()).then(|| {
            format!(
                "The first departure from the {}: {}",
                self.name,
                wording.difference(&self.first)
            )
        });
        first.into_iter().chain(second).collect()
    }

    /// A step that bears on the anomaly and is like the first difference, if the reference never takes such a step.
    fn repetition(&self, scene: &Scene<'_>, steps: &'s [Step<'s>]) -> Option<&'s Step<'s>> {
        let first = self.first.own?;
        let [surplus, lacking] = self.first.decisions().map(kinds);
        let is_like = |step: &&'s Step<'s>| {
            cue_of(scene, step) == cue_of(scene, first)
                && kinds(&step.deeds).is_superset(&surplus)
                && kinds(&step.deeds).is_disjoint(&lacking)
        };
        (!self.reference.iter().any(|step| is_like(&step))).then_some(())?;
        let like = steps.iter().filter(is_like);
        closest(like.filter_map(|step| Some((bearing(scene, step, &step.deeds)?, step))))
    }

    /// The first step with an operation of the anomaly in which a node does what it never does with such a cue in the
    /// reference, and those deeds.
    fn habit(
        &self,
        scene: &Scene<'s>,
        steps: &'s [Step<'s>],
    ) -> Option<(&'s Step<'s>, Vec<&'s Act<'s>>)> {
        let counts = |steps: &'s [Step<'s>]| {
            let mut counts: BTreeMap<_, usize> = BTreeMap::new();
            for step in steps {
                for kind in kinds(&step.deeds) {
                    *counts.entry((cue_of(scene, step), kind)).or_default() += 1;
                }
            }
            counts
        };
        let (own, reference) = (counts(self.own), counts(self.reference));
        steps.iter().find_map(|step| {
            let tie = bearing(scene, step, &step.deeds).filter(|tie| *tie >= Bearing::Operation)?;
            let is_habit = |deed: &&'s Act<'s>| {
                let edge = (cue_of(scene, step), deed.kind.as_str());
                !reference.contains_key(&edge)
                    && (own[&edge] >= HABIT_MIN || tie == Bearing::Moment)
            };
            Some((step, Vec::from_iter(step.deeds.iter().filter(is_habit))))
                .filter(|(_, deeds)| !deeds.is_empty())
        })
    }
}

/// Whether only the reference reports a situation, as designs do where they guard against one.
fn is_noted(difference: &Difference<'_>) -> bool {
    let [_, reference] = difference.decisions();
    let is_cue_tied = !difference.step().cue.operations.is_empty()
        || difference.step().cue.event.kind == TraceKind::Deliver;
    is_cue_tied && reference.iter().any(|deed| deed.is_situation())
}

/// Whether a replica has the same updates as in the reference, and another value.
fn merges(difference: &Difference<'_>) -> bool {
    let is_merge =
        |deed: &Act<'_>| deed.fact.is_some_and(|one| matches!(one.fact, Fact::Delivered { .. }));
    !difference.is_decision() && difference.deeds()[0].iter().any(|deed| is_merge(deed))
}

/// The one with the closest tie: the first that concerns the key, or else the last.
fn closest<T>(tied: impl Iterator<Item = (Bearing, T)>) -> Option<T> {
    let closer = |best: (Bearing, T), next: (Bearing, T)| {
        if next.0 > best.0 || next.0 == best.0 && next.0 != Bearing::Key { next } else { best }
    };
    tied.reduce(closer).map(|(_, one)| one)
}

fn bearing<'d>(
    scene: &Scene<'_>,
    step: &'d Step<'d>,
    deeds: impl IntoIterator<Item = &'d Act<'d>>,
) -> Option<Bearing> {
    let (anomaly, node) = (scene.anomaly, step.node());
    let is_involved = anomaly.nodes.is_empty() || anomaly.nodes.contains(&node);
    let of_act = |act: &Act<'_>| match act.fact {
        Some(_) if is_involved && anomaly.at_ns == Some(step.ns()) => Some(Bearing::Moment),
        _ if act.shares(&anomaly.operations) => Some(Bearing::Operation),
        Some(_) if is_involved && act.has_key_of(anomaly) => Some(Bearing::Key),
        _ => None,
    };
    let is_restart = step.cue.event.kind == TraceKind::Boot
        && step.cue.event.detail > 0
        && scene.is_restart_needed(node, step.ns());
    let ties = deeds.into_iter().chain([&step.cue]).map(of_act);
    ties.chain([is_restart.then_some(Bearing::Restart)]).max().flatten()
}

fn cue_of<'a>(scene: &Scene<'a>, step: &'a Step<'_>) -> (&'a str, &'a str) {
    (scene.record.group(step.node()), &step.cue.kind)
}

fn kinds<'a>(deeds: impl IntoIterator<Item = &'a Act<'a>>) -> BTreeSet<&'a str> {
    deeds.into_iter().map(|deed| deed.kind.as_str()).collect()
}
