//! The steps at which a variant departs from the reference of its design.
//!
//! With the same seed, both runs are equal up to the first step in which a node does something else. That step shows the
//! variant's mistake, although it may be harmless there. Random draws are keyed by time and link, so many later steps
//! still have the same trigger in both runs. Most of their differences only follow from earlier ones, so a later step is told
//! only if it bears on the anomaly and shows a decision.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::MILLISECOND;
use wrack_history::fact::UpdateName;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, Run, TraceKind};
use wrack_plain_text::text::moment;

use super::context::AnomalyContext;
use super::difference::Difference;
use super::relevance::{Relevance, closest, relevance};
use super::rules::Explanation;
use super::steps::{self, Act, Step};
use super::wording::Wording;

/// A step that the reference never takes is a habit of the variant, and no accident of the run, if it is so frequent.
const HABIT_MIN: usize = 3;
/// What a checker sees so soon after the first difference is part of it.
const SAME_STEP_NS: u64 = 10 * MILLISECOND;

/// What the comparison says about one anomaly.
#[derive(Default)]
pub(super) struct Departure {
    /// How the runs differ, with the content of their messages.
    pub comparison: Option<String>,
    /// The wrong step on the way to the anomaly.
    pub mistake: Option<Explanation>,
    /// A wrong step that says less, or whose tie to the anomaly is not known.
    pub suspicion: Option<Explanation>,
}

/// A run beside that of the reference.
pub(super) struct Comparison<'s> {
    reference_run: &'s Run,
    /// What the sentences call the reference.
    name: String,
    own: &'s [Step<'s>],
    reference: &'s [Step<'s>],
    first: Difference<'s>,
    /// The differences in steps with the same trigger, in order of time.
    paired: Vec<Difference<'s>>,
}

impl<'s> Comparison<'s> {
    /// `None` if all steps are equal.
    pub fn new(
        own: &'s [Step<'s>],
        reference: &'s [Step<'s>],
        reference_run: &'s Run,
    ) -> Option<Self> {
        let key = |step: &'s Step<'s>| (step.ns(), step.node(), &step.trigger.kind);
        let mut unpaired: BTreeMap<_, Vec<&Step<'_>>> = BTreeMap::new();
        reference.iter().for_each(|step| unpaired.entry(key(step)).or_default().push(step));
        let mut counterpart = |step: &'s Step<'s>| {
            let alike = unpaired.get_mut(&key(step))?;
            let index = alike.iter().position(|other| other.trigger.is_same(&step.trigger))?;
            Some(alike.remove(index))
        };
        let pairs =
            own.iter().map(|step| Difference { own: Some(step), reference: counterpart(step) });
        let mut paired: Vec<_> = pairs.filter(Difference::is_real).collect();
        let first_own = paired.first().copied();
        paired.retain(|one| one.reference.is_some());
        let missing = unpaired.into_values().flatten().find(|step| !step.actions.is_empty());
        let missing = missing.map(|step| Difference { own: None, reference: Some(step) });
        let first = first_own.into_iter().chain(missing).min_by_key(|one| one.step().ns())?;
        let name = match reference_run.variant.as_str() {
            "reference" => "correct design".into(),
            other => format!("correct variant {other}"),
        };
        Some(Self { reference_run, name, own, reference, first, paired })
    }

    pub fn reference_keeps(&self, guarantee: &str) -> bool {
        self.reference_run.anomalies().all(|one| one.code != guarantee)
    }

    /// Until when the runs are equal.
    pub fn first_ns(&self) -> u64 {
        self.first.step().ns()
    }

    /// The faulty step on the way to an anomaly. Where none is found, the first difference.
    pub fn tell(&self, context: &AnomalyContext<'_>) -> Departure {
        // What is left undone is dated by the operation, and goes wrong later.
        let until_ns = if self.first_ns() > context.at_ns { u64::MAX } else { context.until_ns() };
        let steps = &self.own[..self.own.partition_point(|step| step.ns() <= until_ns)];
        let wording =
            Wording { context, own: self.own, reference: self.reference, name: &self.name };
        let relevant = self.relevant_differences(context, steps, until_ns);
        let habit = self.habit(context, steps);
        // Nodes that start differently do so after every crash, whatever that has to do with the anomaly.
        let is_start =
            self.first_ns() == 0 && self.first.step().trigger.event.kind == TraceKind::Boot;
        if (!is_start || habit.is_none())
            && let Some((step, mistake)) = self.faulty_step(&wording, steps, &relevant)
        {
            let comparison = Some(format!("The faulty step: {step}"));
            if mistake.as_ref().is_some_and(|mistake| mistake.is_symptom) {
                return Departure { comparison, mistake: None, suspicion: mistake };
            }
            return Departure { comparison, mistake, suspicion: None };
        }

        let is_clear = wording.is_clear(&self.first);
        let witness =
            context.witness().filter(|step| is_clear && step.ns() > self.first_ns() + SAME_STEP_NS);
        let changes = Vec::from_iter(context.changes.iter().map(|change| change.id));
        let unusual = habit.as_ref().and_then(|(step, actions)| {
            wording.plain_step(step, actions.iter().copied().filter(|act| act.shares(&changes)))
        });
        let later = self
            .later_difference(&wording, &relevant, until_ns)
            .or_else(|| habit.map(|habit| wording.habit(habit)))
            .or_else(|| witness.map(|step| wording.step(step)));
        let mut parts = Vec::new();
        if is_clear || later.is_none() && wording.differing_label(&self.first).is_some() {
            let difference = wording.difference(&self.first);
            parts.push(format!("The first difference from the {}: {difference}", self.name));
        }
        parts.extend(later.map(|step| format!("Leading up to the anomaly: {step}")));
        Departure {
            comparison: (!parts.is_empty()).then(|| parts.join(". ")),
            mistake: None,
            suspicion: self.first_mistake(&wording).filter(|_| is_clear).or(unusual),
        }
    }

    /// The first difference shows the variant's mistake, but it may have been harmless that time.
    fn first_mistake(&self, wording: &Wording<'_>) -> Option<Explanation> {
        let mistake = wording.mechanism(&self.first, self.first.step())?;
        let summary = mistake.summary.filter(|_| !mistake.is_symptom)?;
        let summary = format!("Likely cause, first seen at {}: {summary}", moment(self.first_ns()));
        Some(Explanation::new(summary, []))
    }

    /// The differences up to a time that have to do with the anomaly, in order of time.
    fn relevant_differences(
        &self,
        context: &AnomalyContext<'_>,
        steps: &'s [Step<'s>],
        until_ns: u64,
    ) -> Vec<(Relevance, Difference<'s>)> {
        let mut relevant: Vec<_> = std::iter::once(self.first)
            .chain(self.paired.iter().copied())
            .filter(|one| one.step().ns() <= until_ns)
            .chain(self.displaced(context, steps))
            .filter_map(|one| Some((relevance(context, one.step(), one.actions().concat())?, one)))
            .collect();
        relevant.order_by(|(_, one)| one.step().ns());
        relevant
    }

    /// The most relevant step that repeats the mistake of the first difference: how it differs, and its mechanism.
    fn faulty_step(
        &self,
        wording: &Wording<'_>,
        steps: &'s [Step<'s>],
        relevant: &[(Relevance, Difference<'s>)],
    ) -> Option<(String, Option<Explanation>)> {
        let context = wording.context;
        let is_clear = wording.is_clear(&self.first);
        let shape = |one: &Difference<'s>| {
            (trigger_of(context, one.step()), one.decisions().map(kinds), wording.contrasted(one))
        };
        let first_shape = shape(&self.first);
        let alike = relevant
            .iter()
            .filter(|(_, one)| shape(one) == first_shape && (is_clear || self.merges(one)));
        // Once a value is wrong, so is every later merge into it.
        let first_wrong = alike.clone().find(|(_, one)| self.merges(one));
        let is_seen = alike.clone().any(|(relevance, _)| *relevance == Relevance::Moment);
        let mistaken = match first_wrong {
            Some((_, one)) if !is_seen => Some(*one),
            _ => closest(alike.copied()),
        };
        match mistaken {
            Some(one) => Some(wording.instance(&self.first, &self.first_merge(one))),
            None if is_clear => {
                let step = self.repetition(context, steps)?;
                Some((wording.repetition(&self.first, step), wording.mechanism(&self.first, step)))
            }
            None => None,
        }
    }

    /// A relevant difference that shows how the first one leads to the anomaly.
    fn later_difference(
        &self,
        wording: &Wording<'_>,
        relevant: &[(Relevance, Difference<'s>)],
        until_ns: u64,
    ) -> Option<String> {
        let mut differences = relevant.iter().map(|(_, one)| one);
        let mut found = differences.clone().find(|one| is_noted(one) || self.merges(one));
        if found.is_none() && !wording.is_clear(&self.first) {
            // A difference that shows in no action at first, such as a missing record, shows after the crash that the anomaly needs.
            let crash = wording.context.stops(0..=until_ns).find(|stop| stop.is_crash());
            found = differences.find(|one| {
                crash.is_none_or(|crash| crash.ns <= one.step().ns())
                    && sends_otherwise(one)
                    && !one.is_shifted()
            });
        }
        let found = self.first_merge(*found?);
        Some(wording.difference(&found))
    }

    /// The steps in which a node gets an operation of the anomaly as in the first difference, each beside the step in
    /// which it gets that operation in the reference at another time.
    fn displaced(
        &self,
        context: &AnomalyContext<'_>,
        steps: &'s [Step<'s>],
    ) -> Vec<Difference<'s>> {
        let is_wanted = |step: &&Step<'_>| {
            step.trigger.kind == self.first.step().trigger.kind
                && step.trigger.shares(&context.anomaly.operations)
        };
        let counterparts = Vec::from_iter(self.reference.iter().filter(is_wanted));
        let with_counterpart = |own: &'s Step<'s>| {
            let alike = counterparts.iter().filter(|counterpart| {
                trigger_of(context, counterpart) == trigger_of(context, own)
                    && counterpart.trigger.operations == own.trigger.operations
            });
            let counterpart =
                alike.min_by_key(|counterpart| counterpart.ns().abs_diff(own.ns()))?;
            (counterpart.ns() != own.ns())
                .then_some(Difference { own: Some(own), reference: Some(counterpart) })
        };
        steps
            .iter()
            .filter(is_wanted)
            .filter_map(with_counterpart)
            .filter(Difference::is_real)
            .collect()
    }

    /// Whether a replica merges as in the reference, has the same updates as there, and another value.
    fn merges(&self, difference: &Difference<'_>) -> bool {
        let step = difference.step();
        let is_same = |key| updates(self.own, step, key) == updates(self.reference, step, key);
        let [own, _] = difference.actions();
        !difference.is_decision()
            && own.iter().any(|action| action.merged().is_some())
            && own.iter().filter_map(|action| action.merged()).all(|(key, _)| is_same(key))
    }

    /// For a merge with a wrong result, the one since which the node's value of that key has been wrong.
    fn first_merge(&self, merge: Difference<'s>) -> Difference<'s> {
        let [own, _] = merge.actions();
        let Some((key, _)) =
            own.iter().find_map(|action| action.merged()).filter(|_| self.merges(&merge))
        else {
            return merge;
        };
        let is_of_key = |action: &Act<'_>| action.merged().is_some_and(|(of, _)| of == key);
        let earlier = steps::before(self.own, merge.step().node(), merge.step().ns());
        let wrong = earlier.filter(|step| step.actions.iter().any(is_of_key)).map_while(|step| {
            let from = self.paired.partition_point(|one| one.step().ns() < step.ns());
            let mut then =
                self.paired[from..].iter().take_while(|one| one.step().ns() == step.ns());
            then.find(|one| {
                std::ptr::eq(one.step(), step)
                    && !one.is_decision()
                    && one.actions()[0].iter().any(|action| is_of_key(action))
            })
        });
        wrong.last().copied().filter(|one| self.merges(one)).unwrap_or(merge)
    }

    /// A step that bears on the anomaly and is like the first difference, if the reference never takes such a step.
    fn repetition(
        &self,
        context: &AnomalyContext<'_>,
        steps: &'s [Step<'s>],
    ) -> Option<&'s Step<'s>> {
        let first = self.first.own?;
        let [surplus, lacking] = self.first.decisions().map(kinds);
        let is_like = |step: &&'s Step<'s>| {
            trigger_of(context, step) == trigger_of(context, first)
                && kinds(&step.actions).is_superset(&surplus)
                && kinds(&step.actions).is_disjoint(&lacking)
        };
        (!self.reference.iter().any(|step| is_like(&step))).then_some(())?;
        let like = steps.iter().filter(is_like);
        closest(like.filter_map(|step| Some((relevance(context, step, &step.actions)?, step))))
    }

    /// The first step with an operation of the anomaly in which a node does what it never does with such a trigger in the
    /// reference, and those actions.
    fn habit(
        &self,
        context: &AnomalyContext<'s>,
        steps: &'s [Step<'s>],
    ) -> Option<(&'s Step<'s>, Vec<&'s Act<'s>>)> {
        let counts = |steps: &'s [Step<'s>]| {
            let mut counts: BTreeMap<_, usize> = BTreeMap::new();
            for step in steps {
                for kind in kinds(&step.actions) {
                    *counts.entry((trigger_of(context, step), kind)).or_default() += 1;
                }
            }
            counts
        };
        let (own, reference) = (counts(self.own), counts(self.reference));
        steps.iter().find_map(|step| {
            let tie = relevance(context, step, &step.actions)
                .filter(|tie| *tie >= Relevance::Operation)?;
            let is_habit = |action: &&'s Act<'s>| {
                let edge = (trigger_of(context, step), action.kind.as_str());
                !action.is_fact(|fact| matches!(fact, Fact::Role { .. }))
                    && !reference.contains_key(&edge)
                    && (own[&edge] >= HABIT_MIN || tie == Relevance::Moment)
            };
            Some((step, Vec::from_iter(step.actions.iter().filter(is_habit))))
                .filter(|(_, actions)| !actions.is_empty())
        })
    }
}

/// Whether only the reference reports a situation, as designs do where they guard against one.
fn is_noted(difference: &Difference<'_>) -> bool {
    let [_, reference] = difference.decisions();
    difference.step().trigger.event.kind == TraceKind::Deliver
        && reference.iter().any(|action| action.is_situation())
}

/// Whether one of the runs sends a message for which the other has none of that kind.
fn sends_otherwise(difference: &Difference<'_>) -> bool {
    difference.decisions().iter().flatten().any(|action| action.event.kind == TraceKind::Send)
}

/// The updates of a key that the node of a step has merged by its end.
fn updates(steps: &[Step<'_>], step: &Step<'_>, key: &str) -> BTreeSet<UpdateName> {
    let merged = steps::before(steps, step.node(), step.ns() + 1)
        .flat_map(|one| &one.actions)
        .filter_map(Act::merged);
    merged.filter(|(of, _)| *of == key).flat_map(|(_, updates)| updates).copied().collect()
}

/// What like steps have in common: the group and the role of the node, and the kind of the trigger.
fn trigger_of<'a>(context: &AnomalyContext<'a>, step: &'a Step<'_>) -> [&'a str; 3] {
    [context.timeline.group(step.node()), step.role, &step.trigger.kind]
}

fn kinds<'a>(actions: impl IntoIterator<Item = &'a Act<'a>>) -> BTreeSet<&'a str> {
    actions.into_iter().map(|action| action.kind.as_str()).collect()
}
