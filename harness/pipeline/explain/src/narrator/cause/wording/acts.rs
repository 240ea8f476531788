//! The trigger and the actions of a step in words.

use wrack_checkers::phrase;
use wrack_history::term::Term;
use wrack_history::typed_trace::{EventContent, MessageContent};
use wrack_history::{Fact, FactRecord, TraceKind};
use wrack_plain_text::fact::{is_foreign, predicate, predicate_with};
use wrack_plain_text::operation::request;
use wrack_plain_text::text::{self, moment};

use super::Wording;
use crate::narrator::cause::contrast::Part;
use crate::narrator::cause::steps::{self, Act, MERGED_AGAIN, Step};

/// The number of actions of one step that are told.
const ACTIONS_MAX: usize = 3;
const FACT_CHARS_MAX: usize = 140;

impl<'s> Wording<'s> {
    /// `at 1.000 s, n1 receives …`
    pub(super) fn opening(&self, step: &Step<'_>) -> String {
        let received = |step: &Step<'_>| self.message(&step.trigger) + &self.oddity(step);
        let trigger = match step.trigger.event.kind {
            TraceKind::Deliver => format!("receives {}", received(step)),
            TraceKind::Synced if matches!(step.trigger.content, EventContent::Sync(Err(_))) => {
                "fails to sync its disk".into()
            }
            TraceKind::Synced => match self.stored(step, self.own) {
                Some(stored) => format!("completes the disk sync for {}", received(stored)),
                None => "completes a disk sync".into(),
            },
            TraceKind::Boot if step.trigger.event.detail == 0 => "starts".into(),
            TraceKind::Boot => "restarts".into(),
            TraceKind::Resume => "resumes".into(),
            _ if let EventContent::Control(control) = step.trigger.content => {
                let over = if control.is_over { " no longer" } else { "" };
                format!("is{over} asked to {}", text::label(&control.name))
            }
            _ => "handles a timer".into(),
        };
        format!("at {}, {} {trigger}", moment(step.ns()), self.context.name(step.node()))
    }

    /// A message that has arrived.
    pub(super) fn message(&self, trigger: &Act<'_>) -> String {
        match self.context.timeline.is_server(trigger.event.peer) {
            true => {
                format!("{} from {}", self.content(trigger), self.context.name(trigger.event.peer))
            }
            false => trigger.operation(self.context).map_or("a request".into(), request),
        }
    }

    /// The opening of a step, and these of its actions.
    pub(super) fn did<'d>(
        &self,
        step: &Step<'_>,
        actions: impl IntoIterator<Item = &'d Act<'d>>,
    ) -> String {
        text::list(&[vec![self.opening(step)], self.clauses(actions, self.own)].concat())
    }

    /// Actions of the run with these steps.
    pub(super) fn actions<'d>(
        &self,
        actions: impl IntoIterator<Item = &'d Act<'d>>,
        steps: &[Step<'_>],
    ) -> String {
        text::list(&self.clauses(actions, steps))
    }

    /// One action of each kind, preferably those that concern the anomaly, in their order.
    fn clauses<'d>(
        &self,
        actions: impl IntoIterator<Item = &'d Act<'d>>,
        steps: &[Step<'_>],
    ) -> Vec<String> {
        let actions = Vec::from_iter(actions);
        let mut places: Vec<usize> = (0..actions.len()).collect();
        places.sort_by_cached_key(|at| (!actions[*at].is_situation(), !self.is_tied(actions[*at])));
        let mut told: Vec<usize> = Vec::new();
        // The answer tells as much.
        let is_implied = |at: usize| {
            actions[at].is_fact(|fact| matches!(fact, Fact::Acknowledged { .. }))
                && actions.len() > 1
        };
        for at in places.into_iter().filter(|at| !is_implied(*at)) {
            if told.len() < ACTIONS_MAX
                && told.iter().all(|one| actions[*one].kind != actions[at].kind)
            {
                told.push(at);
            }
        }
        told.sort_unstable();
        let words = |action: &Act<'_>| match action.fact {
            Some(fact) => self.fact(action, fact, steps),
            None if action.is_situation() => format!("reports {}", text::label(&action.kind)),
            None => self.sending(action, &actions),
        };
        told.into_iter().map(|at| words(actions[at])).collect()
    }

    /// What is unusual about the message of a step: the node has had it before, or it was overtaken.
    fn oddity(&self, step: &Step<'_>) -> String {
        let (timeline, trigger) = (self.context.timeline, &step.trigger);
        let earlier = steps::before(self.own, step.node(), step.ns()).map(|one| &one.trigger);
        let mut earlier = earlier.filter(|one| one.kind == trigger.kind);
        let is_repeated = |one: &&Act<'_>| {
            one.event.detail == trigger.event.detail
                || !trigger.operations.is_empty() && one.operations == trigger.operations
        };
        if let Some(first) = earlier.clone().filter(is_repeated).last() {
            return format!(" (first received at {})", moment(first.event.ns));
        }
        let sent_ns = timeline.sent_ns(trigger.event);
        let is_newer = |one: &Act<'_>| {
            one.event.peer == trigger.event.peer && timeline.sent_ns(one.event) > sent_ns
        };
        match earlier.any(is_newer) {
            true => format!(" (sent at {}, and overtaken by a later one)", moment(sent_ns)),
            false => String::new(),
        }
    }

    /// The step whose message led to a sync: a recent one with an operation that the node now passes on, or else the only
    /// one that it has not answered.
    pub fn stored(&self, step: &Step<'_>, steps: &'s [Step<'s>]) -> Option<&'s Step<'s>> {
        let recent = |syncs_max| {
            let mut syncs = 0;
            let earlier = steps::before(steps, step.node(), step.ns()).take_while(move |one| {
                syncs += usize::from(one.trigger.event.kind == TraceKind::Synced);
                syncs <= syncs_max && one.trigger.event.kind != TraceKind::Boot
            });
            earlier.filter(|one| one.trigger.event.kind == TraceKind::Deliver)
        };
        let mut actions =
            step.actions.iter().filter(|action| self.is_tied(action)).chain(&step.actions);
        actions
            .find_map(|action| recent(2).find(|one| one.trigger.shares(&action.operations)))
            .or_else(|| {
                let is_untagged = step.actions.iter().all(|action| action.operations.is_empty());
                recent(0).find(|one| one.actions.is_empty()).filter(|_| is_untagged)
            })
    }

    pub(super) fn is_tied(&self, action: &Act<'_>) -> bool {
        action.shares(&self.context.anomaly.operations) || action.has_key_of(self.context.anomaly)
    }

    fn fact(&self, action: &Act<'_>, record: &FactRecord, steps: &[Step<'_>]) -> String {
        let (run, operation) = (self.context.timeline.run, action.operation(self.context));
        let words = match (&record.fact, operation) {
            (Fact::Delivered { key, updates, .. }, _)
                if updates.len() != 1 && action.kind != MERGED_AGAIN =>
            {
                format!("merges {} of {key}", text::counted(updates.len() as u64, "updates"))
            }
            (Fact::Delivered { .. }, Some(one)) => format!("merges {}", request(one)),
            (Fact::Effect { .. }, Some(one)) => format!("executes {}", request(one)),
            (Fact::CacheRead { hit: true, .. }, _) => "has a cache hit".into(),
            (Fact::CacheRead { hit: false, .. }, _) => "has a cache miss".into(),
            (_, Some(_)) => predicate_with(record, run, request),
            (fact, _) if is_foreign(fact, run) => {
                format!("reports `{}`", predicate(record, run))
            }
            _ => predicate(record, run),
        };
        // A node that boots reports what is on its disk again.
        let is_boot = |step: &Step<'_>| step.trigger.event.kind == TraceKind::Boot;
        let is_recovery = steps::since(steps, record.node, record.ns).next().is_some_and(is_boot);
        let mut earlier =
            steps::before(steps, record.node, record.ns).flat_map(|step| &step.actions);
        let is_again = operation.is_some()
            && !is_recovery
            && matches!(record.fact, Fact::Effect { .. })
            && earlier.any(|one| one.kind == action.kind && one.operations == action.operations);
        text::clip(&words, FACT_CHARS_MAX)
            + if is_again || action.kind == MERGED_AGAIN { " again" } else { "" }
    }

    fn sending(&self, action: &Act<'_>, all: &[&Act<'_>]) -> String {
        if let Some(MessageContent::Response { is_ok, reply, .. }) = action.content.message() {
            return self.replying(action, *is_ok, &reply.unpack());
        }
        let receivers =
            all.iter().filter(|one| one.content == action.content).map(|one| one.event.peer);
        format!("sends {} to {}", self.content(action), self.context.names(receivers))
    }

    /// A reply to a client: `acknowledges write(7) on k0`, `returns 7 for k0`.
    fn replying(&self, action: &Act<'_>, is_ok: bool, reply: &Term) -> String {
        let brief = |term| Part::whole(term).brief(self.context.timeline.run);
        let operation = action.operation(self.context);
        let what = operation.map_or("a request".into(), request);
        let Some(result) = reply.fields().first().filter(|_| is_ok).map(|field| &field.value)
        else {
            return format!("replies `{}` to {what}", brief(reply));
        };
        match operation {
            Some(one) if phrase::is_read(one) => {
                format!("returns {}{}", brief(result), phrase::place("for", &one.key))
            }
            _ if *result == Term::NIL => format!("acknowledges {what}"),
            _ => format!("returns {} for {what}", brief(result)),
        }
    }

    /// A message in brief, with an operation that it carries if that is not part of it.
    fn content(&self, act: &Act<'_>) -> String {
        let brief = Part::whole(&act.term()).brief(self.context.timeline.run);
        match act.operation(self.context).map(request).filter(|carried| !brief.contains(carried)) {
            Some(carried) => format!("`{brief}` for {carried}"),
            None => format!("`{brief}`"),
        }
    }
}
