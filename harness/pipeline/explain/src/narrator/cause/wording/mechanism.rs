//! A wrong step as one plain sentence about this run: `relay-1 sent Mark to orders without first syncing its disk`.
//!
//! The reference only shows what the node should have waited for, or done instead. The sentence does not mention it.

use wrack_history::TraceKind;
use wrack_history::typed_trace::MessageContent;
use wrack_plain_text::text::{self, moment};

use super::{Wording, actions_after_sync, late};
use crate::narrator::cause::context::Sentence;
use crate::narrator::cause::deed::Deed;
use crate::narrator::cause::difference::Difference;
use crate::narrator::cause::rules::Explanation;
use crate::narrator::cause::steps::{self, Act, Step};

impl Wording<'_> {
    /// The mistake of `step`, which is like the step of `model`.
    pub fn mechanism(&self, model: &Difference<'_>, step: &Step<'_>) -> Option<Explanation> {
        model.own?;
        let is_model = std::ptr::eq(model.step(), step);
        if !model.is_decision() {
            return self.wrong_field(model).filter(|_| is_model);
        }
        let name = self.context.name(step.node());
        let [surplus, omitted] = model.decisions();

        let actions = if surplus.is_empty() {
            actions_after_sync(step, &omitted, self.own).unwrap_or_default()
        } else {
            step.actions
                .iter()
                .filter(|act| surplus.iter().any(|other| other.kind == act.kind))
                .collect()
        };
        let done = Vec::from_iter(actions.iter().filter_map(|act| self.doing(act)));
        let skipped =
            omitted.iter().filter_map(|act| self.doing(act)).find(|words| !done.contains(words));
        let Some((act, deed)) = self.main_deed(actions) else {
            let skipped = skipped?;
            let summary = format!("{name} {} without {skipped}", self.occasion(step)?);
            let words = format!("At {}, {summary}", moment(step.ns()));
            let sentence =
                Sentence::at(step.ns(), words).message(self.context.timeline, step.trigger.event);
            let skip = sentence.mistake(step.node(), format!("skips {skipped}"));
            return Some(Explanation { is_symptom: true, ..Explanation::new(summary, [skip]) });
        };
        let flaw = match (self.haste(model), skipped) {
            (Some(haste), _) => haste,
            (None, Some(skipped)) => {
                format!("instead of {skipped}")
            }
            _ => return self.plain_step(step, [act]),
        };
        let restart = if is_restart(step) { "After its restart, " } else { "" };
        let summary = format!("{restart}{name} {} {flaw}", deed.past);
        Some(Explanation::new(summary, [self.sentence(step, act, &deed)]))
    }

    /// The step in which a checker saw the state of a node go wrong.
    pub fn witness(&self) -> Option<Explanation> {
        let step = self.context.witness()?;
        self.plain_step(step, step.actions.iter().filter(|act| act.fact.is_some()))
    }

    /// A step that is known to be wrong, but not why.
    pub fn plain_step<'d>(
        &self,
        step: &Step<'_>,
        actions: impl IntoIterator<Item = &'d Act<'d>>,
    ) -> Option<Explanation> {
        let (act, deed) = self.main_deed(actions)?;
        let summary = format!("Things went wrong when {}", self.clause(step, &deed));
        let explanation = Explanation::new(summary, [self.sentence(step, act, &deed)]);
        Some(Explanation { is_symptom: true, ..explanation })
    }

    /// The action that says most: one that concerns the anomaly, and an answer or a fact rather than a message.
    fn main_deed<'d>(
        &self,
        actions: impl IntoIterator<Item = &'d Act<'d>>,
    ) -> Option<(&'d Act<'d>, Deed)> {
        let deeds = actions.into_iter().filter_map(|act| Some((act, Deed::of(self.context, act)?)));
        deeds.min_by_key(|(act, _)| {
            (
                !self.is_tied(act),
                self.context.timeline.is_server(act.event.peer),
                act.fact.is_none(),
            )
        })
    }

    /// What the node should have waited for, if the reference takes the same actions later.
    fn haste(&self, model: &Difference<'_>) -> Option<String> {
        let [surplus, omitted] = model.decisions();
        let step = model.reference?;
        let later = late(&surplus, self.reference, step)?;
        let meanwhile = steps::since(self.reference, step.node(), step.ns() + 1)
            .take_while(|other| other.ns() < later.ns())
            .flat_map(|other| &other.actions)
            .filter(|act| act.shares(&step.trigger.operations));
        let is_call = |act: &&Act<'_>| {
            act.event.kind == TraceKind::Send && self.context.timeline.is_server(act.event.peer)
        };
        if let Some(call) = omitted.iter().copied().chain(meanwhile).find(is_call) {
            return Some(format!("without first {}", self.doing(call)?));
        }
        Some(match later.trigger.event.kind {
            TraceKind::Synced if step.trigger.event.kind != TraceKind::Synced => {
                "without first syncing its disk".into()
            }
            TraceKind::Deliver if self.context.timeline.is_server(later.trigger.event.peer) => {
                let sender = self.context.timeline.kin(later.trigger.event.peer);
                format!("without waiting for {} from {sender}", text::label(&later.trigger.kind))
            }
            _ => "too early".into(),
        })
    }

    /// A message that differs in one short field.
    fn wrong_field(&self, model: &Difference<'_>) -> Option<Explanation> {
        let [own, other] = model.actions();
        let (act, _, contrast) = self.contrast(&own, &other)?;
        if !contrast.is_field || act.fact.is_some() {
            return None;
        }
        let deed = Deed::of(self.context, act)?;
        let [found, right] = contrast.words;
        let step = model.step();
        let restart = if is_restart(step) { "After its restart, " } else { "" };
        let name = self.context.name(step.node());
        let summary = format!("{restart}{name} {} with `{found}` instead of `{right}`", deed.past);
        Some(Explanation::new(summary, [self.sentence(step, act, &deed)]))
    }

    /// A message of the reference: `sending Commit to store`.
    fn doing(&self, act: &Act<'_>) -> Option<String> {
        let timeline = self.context.timeline;
        Some(match act.content.message()? {
            MessageContent::Response { is_ok: true, .. } => "answering right away".into(),
            MessageContent::Response { .. } => "rejecting the request".into(),
            // Which peer it is can differ from step to step.
            _ if timeline.group(act.event.peer) == timeline.group(act.event.node) => {
                format!("sending {} to a peer", text::label(&act.kind))
            }
            _ => format!(
                "sending {} to {}",
                text::label(&act.kind),
                self.context.name(act.event.peer)
            ),
        })
    }

    /// What led to a step: `received Claim from relay-1`.
    fn occasion(&self, step: &Step<'_>) -> Option<String> {
        if is_restart(step) {
            return Some("restarted".into());
        }
        let message = self.received(step)?;
        Some(format!(
            "received {} from {}",
            message.title(self.context),
            self.context.name(message.event.peer)
        ))
    }

    /// The message that a step handles, at once or after a sync.
    pub fn received<'r>(&'r self, step: &'r Step<'r>) -> Option<&'r Act<'r>> {
        match step.trigger.event.kind {
            TraceKind::Deliver => Some(&step.trigger),
            TraceKind::Synced => Some(&self.stored(step, self.own)?.trigger),
            _ => None,
        }
    }

    fn clause(&self, step: &Step<'_>, deed: &Deed) -> String {
        let occasion = self.occasion(step).map(|occasion| occasion + " and ").unwrap_or_default();
        format!("{} {occasion}{}", self.context.name(step.node()), deed.past)
    }

    fn sentence(&self, step: &Step<'_>, act: &Act<'_>, deed: &Deed) -> Sentence {
        let timeline = self.context.timeline;
        let words = format!("{} at {}", self.clause(step, deed), moment(act.event.ns));
        let mut sentence = Sentence::at(act.event.ns, words);
        if let Some(message) = self.received(step) {
            sentence = sentence.message(timeline, message.event);
        }
        sentence = sentence.mistake(step.node(), &deed.present);
        if act.event.kind != TraceKind::Send || !timeline.is_server(act.event.peer) {
            return sentence;
        }
        let end = timeline.events(act.event.ns..=u64::MAX).iter().find(|event| {
            matches!(event.kind, TraceKind::Deliver | TraceKind::Drop)
                && event.detail == act.event.detail
        });
        match end {
            Some(end) => sentence.message(timeline, end),
            None => sentence,
        }
    }
}

fn is_restart(step: &Step<'_>) -> bool {
    step.trigger.event.kind == TraceKind::Boot && step.trigger.event.detail > 0
}
