//! The cue and the deeds of a step in words.

use wrack_checkers::phrase;
use wrack_history::{Fact, FactRecord, Operation, TraceKind};
use wrack_plain_text::fact::predicate;
use wrack_plain_text::operation::{invocation, request};
use wrack_plain_text::text::{self, moment};

use super::Wording;
use crate::narrator::why::steps::{self, Act, MERGED_AGAIN, Step};
use crate::narrator::why::term::Term;

/// The number of deeds of one step that are told.
const DEEDS_MAX: usize = 3;
const FACT_CHARS_MAX: usize = 140;

impl<'s> Wording<'s> {
    /// `at 1.000 s, n1 receives …`
    pub(super) fn opening(&self, step: &Step<'_>) -> String {
        let received = |step: &Step<'_>| self.message(&step.cue) + &self.oddity(step);
        let cue = match step.cue.event.kind {
            TraceKind::Deliver => format!("receives {}", received(step)),
            TraceKind::Synced if !step.cue.content.is_empty() => "fails to sync its disk".into(),
            TraceKind::Synced => match self.stored(step, self.own) {
                Some(stored) => format!("completes the disk sync for {}", received(stored)),
                None => "completes a disk sync".into(),
            },
            TraceKind::Boot if step.cue.event.detail == 0 => "starts".into(),
            TraceKind::Boot => "restarts".into(),
            TraceKind::Resume => "resumes".into(),
            TraceKind::Control => {
                text::label(step.cue.content.split(" Settings").next().unwrap_or_default())
            }
            _ => "handles a timer".into(),
        };
        format!("at {}, {} {cue}", moment(step.ns()), self.scene.name(step.node()))
    }

    /// A message that has arrived.
    pub(super) fn message(&self, cue: &Act<'_>) -> String {
        match self.scene.timeline.is_server(cue.event.peer) {
            true => format!("{} from {}", self.content(cue), self.scene.name(cue.event.peer)),
            false => self.operation(cue).map_or("a request".into(), request),
        }
    }

    /// The opening of a step, and these of its deeds.
    pub(super) fn did<'d>(
        &self,
        step: &Step<'_>,
        deeds: impl IntoIterator<Item = &'d Act<'d>>,
    ) -> String {
        text::list(&[vec![self.opening(step)], self.clauses(deeds, self.own)].concat())
    }

    /// Deeds of the run with these steps.
    pub(super) fn deeds<'d>(
        &self,
        deeds: impl IntoIterator<Item = &'d Act<'d>>,
        steps: &[Step<'_>],
    ) -> String {
        text::list(&self.clauses(deeds, steps))
    }

    /// One deed of each kind, preferably those that concern the anomaly, in their order.
    fn clauses<'d>(
        &self,
        deeds: impl IntoIterator<Item = &'d Act<'d>>,
        steps: &[Step<'_>],
    ) -> Vec<String> {
        let deeds = Vec::from_iter(deeds);
        let mut places: Vec<usize> = (0..deeds.len()).collect();
        places.sort_by_cached_key(|at| (!deeds[*at].is_situation(), !self.is_tied(deeds[*at])));
        let mut told: Vec<usize> = Vec::new();
        // The answer tells as much.
        let is_implied = |at: usize| deeds[at].kind == "acknowledged" && deeds.len() > 1;
        for at in places.into_iter().filter(|at| !is_implied(*at)) {
            if told.len() < DEEDS_MAX && told.iter().all(|one| deeds[*one].kind != deeds[at].kind) {
                told.push(at);
            }
        }
        told.sort_unstable();
        let words = |deed: &Act<'_>| match deed.fact {
            Some(fact) => self.fact(deed, fact, steps),
            None if deed.is_situation() => format!("reports {}", text::label(&deed.kind)),
            None => self.sending(deed, &deeds),
        };
        told.into_iter().map(|at| words(deeds[at])).collect()
    }

    /// What is unusual about the message of a step: the node has had it before, or it was overtaken.
    fn oddity(&self, step: &Step<'_>) -> String {
        let (timeline, cue) = (self.scene.timeline, &step.cue);
        let earlier = steps::before(self.own, step.node(), step.ns()).map(|one| &one.cue);
        let mut earlier = earlier.filter(|one| one.kind == cue.kind);
        let is_repeated = |one: &&Act<'_>| {
            one.event.detail == cue.event.detail
                || !cue.operations.is_empty() && one.operations == cue.operations
        };
        if let Some(first) = earlier.clone().filter(is_repeated).last() {
            return format!(" (first received at {})", moment(first.event.ns));
        }
        let sent_ns = timeline.sent_ns(cue.event);
        let is_newer = |one: &Act<'_>| {
            one.event.peer == cue.event.peer && timeline.sent_ns(one.event) > sent_ns
        };
        match earlier.any(is_newer) {
            true => format!(" (sent at {}, and overtaken by a later one)", moment(sent_ns)),
            false => String::new(),
        }
    }

    /// The step whose message led to a sync: a recent one with an operation that the node now passes on, or else the only
    /// one that it has not answered.
    pub(super) fn stored(&self, step: &Step<'_>, steps: &'s [Step<'s>]) -> Option<&'s Step<'s>> {
        let recent = |syncs_max| {
            let mut syncs = 0;
            let earlier = steps::before(steps, step.node(), step.ns()).take_while(move |one| {
                syncs += usize::from(one.cue.event.kind == TraceKind::Synced);
                syncs <= syncs_max && one.cue.event.kind != TraceKind::Boot
            });
            earlier.filter(|one| one.cue.event.kind == TraceKind::Deliver)
        };
        let mut deeds = step.deeds.iter().filter(|deed| self.is_tied(deed)).chain(&step.deeds);
        deeds.find_map(|deed| recent(2).find(|one| one.cue.shares(&deed.operations))).or_else(
            || {
                let is_untagged = step.deeds.iter().all(|deed| deed.operations.is_empty());
                recent(0).find(|one| one.deeds.is_empty()).filter(|_| is_untagged)
            },
        )
    }

    fn is_tied(&self, deed: &Act<'_>) -> bool {
        deed.shares(&self.scene.anomaly.operations) || deed.has_key_of(self.scene.anomaly)
    }

    fn fact(&self, deed: &Act<'_>, record: &FactRecord, steps: &[Step<'_>]) -> String {
        let (run, operation) = (self.scene.timeline.run, self.operation(deed));
        let words = match (&record.fact, operation) {
            (Fact::Delivered { key, updates, .. }, _)
                if updates.len() != 1 && deed.kind != MERGED_AGAIN =>
            {
                format!("merges {} of {key}", text::counted(updates.len() as u64, "updates"))
            }
            (Fact::Delivered { .. }, Some(one)) => format!("merges {}", request(one)),
            (Fact::Effect { .. }, Some(one)) => format!("executes {}", request(one)),
            (Fact::CacheRead { hit: true, .. }, _) => "has a cache hit".into(),
            (Fact::CacheRead { hit: false, .. }, _) => "has a cache miss".into(),
            (_, Some(one)) => predicate(record, run).replace(&invocation(one, run), &request(one)),
            (Fact::Custom { name, .. }, _) if predicate(record, run).starts_with(name.as_str()) => {
                format!("reports `{}`", predicate(record, run))
            }
            _ => predicate(record, run),
        };
        // A node that boots reports what is on its disk again.
        let is_boot = |step: &Step<'_>| step.cue.event.kind == TraceKind::Boot;
        let is_recovery = steps::since(steps, record.node, record.ns).next().is_some_and(is_boot);
        let mut earlier = steps::before(steps, record.node, record.ns).flat_map(|step| &step.deeds);
        let is_again = operation.is_some()
            && !is_recovery
            && matches!(record.fact, Fact::Effect { .. })
            && earlier.any(|one| one.kind == deed.kind && one.operations == deed.operations);
        text::clip(&words, FACT_CHARS_MAX)
            + if is_again || deed.kind == MERGED_AGAIN { " again" } else { "" }
    }

    fn sending(&self, deed: &Act<'_>, all: &[&Act<'_>]) -> String {
        let reply =
            deed.content.strip_prefix("Response(").and_then(|rest| rest.split_once("reply: "));
        if let Some((_, reply)) = reply {
            return replying(self.operation(deed), &Term::of(reply).brief(self.scene.timeline.run));
        }
        let receivers =
            all.iter().filter(|one| one.content == deed.content).map(|one| one.event.peer);
        format!("sends {} to {}", self.content(deed), self.scene.names(receivers))
    }

    /// A message in brief, with an operation that it carries if that is not part of it.
    fn content(&self, act: &Act<'_>) -> String {
        let brief = Term::of(act.content).brief(self.scene.timeline.run);
        match self.operation(act).map(request).filter(|carried| !brief.contains(carried)) {
            Some(carried) => format!("`{brief}` for {carried}"),
            None => format!("`{brief}`"),
        }
    }

    /// The operation of an act, preferably one that concerns the anomaly.
    fn operation(&self, act: &Act<'_>) -> Option<&'s Operation> {
        let (anomaly, history) = (self.scene.anomaly, &self.scene.timeline.run.history);
        let operations = act.operations.iter().filter_map(|id| history.operation(*id));
        operations.min_by_key(|one| {
            (!anomaly.operations.contains(&one.id), anomaly.key.as_ref() != Some(&one.key))
        })
    }
}

/// A reply to a client: `acknowledges write(7) on k0`, `returns 7 for k0`.
fn replying(operation: Option<&Operation>, reply: &str) -> String {
    let what = operation.map_or("a request".into(), request);
    let Some(result) = reply.strip_prefix("Ok(").and_then(|rest| rest.strip_suffix(')')) else {
        return format!("replies `{reply}` to {what}");
    };
    let result = if result == "Nil" { "nil" } else { result };
    match operation {
        Some(one) if phrase::is_read(one) => {
            format!("returns {result}{}", phrase::place("for", &one.key))
        }
        _ if result == "nil" => format!("acknowledges {what}"),
        _ => format!("returns {result} for {what}"),
    }
}
