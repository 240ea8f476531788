//! LIVE: after the faults are healed, each key and each client is served until the end.
//!
//! Valid: 0.4 s after the heal the first operations complete, for each key and each client.
//! ```text
//! faults ████████│ heal
//!        x  x  x │x  x  ok ok ok ok
//! ```
//! Invalid, because no operation completes any more:
//! ```text
//! faults ████████│ heal
//!        x  x  x │x  x  x  x  x  x
//! ```
//! Invalid, because one key stays unavailable (its shard has no owner):
//! ```text
//! faults ████████│ heal
//! k1     x  x  x │x  ok ok ok ok ok
//! k2     x  x  x │x  x  x  x  x  x
//! ```
//! The definition covers each period without faults that is at least as long as the bound. Within
//! the bound after the first operation invoked in the period, some operation completes with ok; and
//! for each key and each client, some operation completes with ok or fail. A key or client whose
//! operations span less than half of the bound is not judged. The service must also stay up: no
//! [collapse](wrack_history::served::Collapse) lasts as long as the bound. A sparse load cannot show
//! a collapse, so if the last quarter of the quiet phase is as long as the bound, some operation in
//! it must be served.
//!
//! Among many clients of a run, some ask only twice and are unlucky both times. So a client counts as
//! stuck only if chance cannot explain its failures ([`is_stuck`]).
//!
//! A history recorded elsewhere has no phases: its nemesis events contain the heals, and the quiet
//! phase is the last period without faults, if that lasts until the end. Without a known heal the
//! result is unknown. In such a history, a failed operation that takes an element or a lock counts
//! as served: the queue may be empty.
//!
//! Source: TigerBeetle's liveness mode; Alpern and Schneider, "Defining liveness", 1985 (a bound
//! makes a liveness property a safety property, which a finite run can contradict).

mod collapse;
mod functions;
mod waits;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rustc_hash::FxHashMap;
use wrack_history::action::is_action_id;
use wrack_history::answer::is_served;
use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::event::late_recovery_ns;
use wrack_history::gate::Unit;
use wrack_history::served::{Recovery, Service};
use wrack_history::sort::OrderBy;
use wrack_history::{
    Anomaly, Conflict, Judgement, Operation, Outcome, Settings, SmolStr, Verdict, duration,
};

use crate::explanation::Wording;
use crate::phrase::place;
use crate::support::tally::KeepFirst;
use crate::support::words::count;
use crate::{Evidence, Guarantee, Judge, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "LIVE",
        name: "progress after heal",
        doc: "After faults are healed, operations complete again within the bound, for each key \
              and for each client, until the end of the run.\n\n\
              In each period without faults, some operation completes with ok at most `within` \
              after the first invocation, and each key and each client gets a definite response, \
              ok or fail. No function may hang for the last `within` of the load, as writes can while reads work. The service must also stay up: its success rate may not fall below a third \
              of the rate before the first fault for as long as `within`. If the load of a design ends \
              two seconds or more into such a collapse, but before the bound, the result is unknown. \
              A design may refuse service while faults last: that reduces \
              availability, which is an objective and not a guarantee.\n\n\
              A running system also violates it if a function keeps failing on a key for the \
              bound, or if an attempt stays unanswered for the bound although no fault explains \
              that. Unless the bound is stated, it is the time for which Wrack waits: 5 minutes \
              in virtual time.\n\n\
              Typical causes of a violation: elections that never end; a lease whose holder has \
              crashed and that no other node takes over; a shard without an owner; a queue that \
              retries keep full; a relay that has crashed.",
        parameters: &[ParameterInfo::duration(
            "within",
            5 * duration::SECOND,
            "Time from the first invocation to the first response. The default grows with the timers of the design, the \
             latencies and the timeout of the clients.",
        )],
    },
    judge: Judge::Evidence(judge),
};

/// The `algorithm` of a judgement whose verdict comes only from a collapse. Older baselines were written without that rule.
pub const COLLAPSE_RULE: &str = "collapse";

/// The least number of unanswered operations in a row that show a stuck client.
const STREAK_MIN: usize = 4;
/// The probability below which such a streak is not taken for chance.
const CHANCE_MAX: f64 = 1e-6;

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    judge_within(evidence, settings.duration("within").expect("it has a default"), true)
}

/// Judges a run that has missed the default bound by the one that its settings explain.
pub fn judge_late_progress(evidence: &Evidence<'_>, within_ns: u64) -> Judgement {
    let mut judgement = judge_within(evidence, within_ns, false);
    let operations: Vec<&Operation> = evidence.history.operations.iter().collect();
    let after = invoked_from(&operations, evidence.phases.heal_ns);
    let is_waiting = |of_key: &Vec<&Operation>| {
        let asked = invoked_from(of_key, evidence.phases.heal_ns);
        !asked.iter().any(|one| is_definite(one)) && is_stuck(asked, after)
    };
    if judgement.verdict == Verdict::Valid && evidence.by_key().values().any(is_waiting) {
        judgement.doubt("a key was still unavailable when the run ended");
    }
    judgement
}

fn judge_within(evidence: &Evidence<'_>, within_ns: u64, is_strict: bool) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    judgement.bound = Some(duration::format(within_ns));
    let Some(fault_free) = FaultFree::of(evidence) else {
        return doubted(judgement, "the history does not show when the faults ended");
    };
    let heal_ns = fault_free.quiet.start;
    let operations: Vec<&Operation> = evidence.history.operations.iter().collect();
    let after = invoked_from(&operations, heal_ns);
    judgement.examine("operations", after.len() as u64);
    if after.is_empty() {
        waits::judge(&mut judgement, evidence, within_ns);
        return doubted(judgement, "no operation was invoked after the faults ended");
    }
    let has_served = after.iter().any(|one| is_served(one)) || waits::has_recovered(evidence);
    let mut periods = fault_free.periods.clone();
    periods.retain(|period| period.end - period.start >= within_ns);
    let too_short = periods.is_empty() && !fault_free.has_phases;
    for period in periods {
        let check = ResponseCheck {
            period,
            within_ns,
            has_phases: fault_free.has_phases,
            is_strict,
            has_faults: !evidence.history.nemesis.is_empty(),
        };
        judge_period(&mut judgement, evidence, &operations, &check);
    }
    waits::judge(&mut judgement, evidence, within_ns);
    let readers = evidence.derived.final_sessions.clone().unwrap_or_default();
    let is_load = |one: &Operation| !readers.contains(&one.session);
    let service = Service::new(
        evidence.history,
        evidence.derived.clients,
        evidence.phases.quiet_end_ns,
        is_load,
    );
    let mut by_other_rules = judgement.clone();
    for period in fault_free.periods.iter().filter(|_| fault_free.has_phases) {
        collapse::judge(&mut judgement, evidence, &service, period, within_ns);
    }
    for judgement in [&mut judgement, &mut by_other_rules] {
        judge_quiet(judgement, &fault_free, after, within_ns);
        if judgement.anomalies.is_empty() && (!has_served || too_short) {
            judgement.doubt("the run ended before the time limit was up");
        }
        judge_last(judgement, &fault_free, after, within_ns);
        // Wrack repeats the failing functions of a running system after the load, which `waits` judges.
        if fault_free.has_phases && !evidence.derived.is_black_box {
            functions::judge(judgement, &fault_free.quiet, after, within_ns);
        }
    }
    if judgement.verdict > by_other_rules.verdict {
        judgement.algorithm = Some(COLLAPSE_RULE.into());
    }
    collapse::note_earlier_start(&mut judgement, &service);
    if waits::is_still_out(evidence) {
        judgement.observed = Some("no full recovery".into());
    } else if let Some(took_ns) = late_recovery_ns(evidence.history, evidence.derived.events) {
        let last = evidence.history.nemesis.last();
        let after = after_end(last.is_some_and(|event| is_action_id(event.fault)));
        judgement.observed =
            Some(format!("recovery {} {after}", duration::beside(took_ns, within_ns)));
    } else if let Some(recovery) = service.longest_recovery() {
        tell(&mut judgement, recovery, within_ns);
    }
    judgement
}

/// The bound counts from the first invocation after a heal. Clients that wait longer before it delay the recovery without
/// breaking the bound, so there is no margin then.
fn tell(judgement: &mut Judgement, recovery: Recovery, within_ns: u64) {
    let took_ns = recovery.took_ns;
    let is_over = recovery.is_over();
    let how = if is_over { "recovery" } else { "no recovery" };
    let after = after_end(recovery.follows_action);
    judgement.observed = Some(format!("{how} {} {after}", duration::beside(took_ns, within_ns)));
    if is_over && (took_ns <= within_ns) == judgement.anomalies.is_empty() {
        judgement.compare(within_ns, took_ns, Unit::Ns);
    }
}

fn after_end(is_action: bool) -> &'static str {
    if is_action { "after the action ended" } else { "after the fault ended" }
}

/// The periods without faults.
struct FaultFree {
    /// Periods without faults after a heal, in order.
    periods: Vec<Range<u64>>,
    /// The last period without faults in which clients continue to invoke operations.
    quiet: Range<u64>,
    /// Whether the run has phases; a history recorded elsewhere has none.
    has_phases: bool,
}

impl FaultFree {
    /// Takes the periods from a run or a recorded history; `None` if no heal is known.
    fn of(evidence: &Evidence<'_>) -> Option<Self> {
        let phases = evidence.phases;
        let has_phases = phases.quiet_end_ns != 0;
        let (mut active, mut begins_ns) = (BTreeSet::new(), None);
        let mut periods = Vec::new();
        for event in &evidence.history.nemesis {
            if has_phases && event.at.ns >= phases.heal_ns {
                break;
            }
            let name = (event.fault, event.occurrence);
            if event.injected {
                periods.extend(begins_ns.take().map(|begins_ns| begins_ns..event.at.ns));
                active.insert(name);
            } else if active.remove(&name) && active.is_empty() {
                begins_ns = Some(event.at.ns);
            }
        }
        let healed_ns = (phases.heal_ns > 0 || has_phases).then_some(phases.heal_ns);
        let last = begins_ns.or(healed_ns.filter(|_| has_phases || active.is_empty()));
        periods.extend(last.map(|begins_ns| begins_ns..phases.end_ns.max(begins_ns)));
        let quiet = match has_phases {
            true => phases.heal_ns..phases.quiet_end_ns,
            false => periods.last()?.clone(),
        };
        Some(Self { periods, quiet, has_phases })
    }
}

/// The operations invoked at this time or later. The input is sorted by invocation.
fn invoked_from<'a, 'b>(operations: &'b [&'a Operation], ns: u64) -> &'b [&'a Operation] {
    &operations[operations.partition_point(|one| one.invoke.ns < ns)..]
}

/// Checks whether operations get a response within the bound in a period without faults.
struct ResponseCheck {
    period: Range<u64>,
    within_ns: u64,
    has_phases: bool,
    /// Whether a single operation of a key can miss the bound.
    is_strict: bool,
    has_faults: bool,
}

/// Whether an object refused the operation, as an empty queue does. That is a response.
fn is_turned_away(operation: &Operation) -> bool {
    let function = operation.function.as_str();
    let takes =
        matches!(function, "dequeue" | "pop" | "delete-min" | "acquire" | "release" | "cas");
    operation.outcome == Outcome::Fail && takes
}

fn is_definite(operation: &Operation) -> bool {
    operation.outcome == Outcome::Fail || is_served(operation)
}

/// Whether a key or client begins a period with more unanswered operations than those of the others at that time explain.
fn is_stuck(own: &[&Operation], all: &[&Operation]) -> bool {
    let streak = &own[..own.iter().take_while(|one| !is_definite(one)).count()];
    // Clients with long timeouts ask seldom. Without any later answer, a second operation must do.
    let streak_min = if streak.len() == own.len() { 2 } else { STREAK_MIN };
    let Some(served) = all.iter().find(|one| is_definite(one)) else { return false };
    let streak = invoked_from(streak, served.invoke.ns);
    if streak.len() < streak_min {
        return false;
    }
    let all = invoked_from(all, served.invoke.ns);
    let all =
        &all[..all.partition_point(|one| one.invoke.ns <= streak[streak.len() - 1].invoke.ns)];
    let answered = all.iter().filter(|one| is_definite(one)).count();
    let failing = 1.0 - answered as f64 / (all.len() - streak.len()) as f64;
    streak.iter().map(|_| failing).product::<f64>() < CHANCE_MAX
}

impl ResponseCheck {
    fn in_period<'a, 'b>(&self, operations: &'b [&'a Operation]) -> &'b [&'a Operation] {
        let asked = invoked_from(operations, self.period.start);
        &asked[..asked.partition_point(|one| one.invoke.ns <= self.period.end)]
    }

    /// Takes operations sorted by invocation and returns those that got no response in time.
    /// Returns `None` if one got a response in time, or if the operations do not span enough time.
    fn unanswered<'a>(
        &self,
        operations: &[&'a Operation],
        is_answer: impl Fn(&Operation) -> bool,
    ) -> Option<Vec<&'a Operation>> {
        let asked = invoked_from(operations, self.period.start);
        let begins_ns = asked.first()?.invoke.ns;
        let deadline_ns = begins_ns.saturating_add(self.within_ns);
        if deadline_ns > self.period.end {
            return None;
        }
        // Clients of a history recorded elsewhere may invoke operations rarely, so operations that
        // never get a response count, too.
        let all = self.in_period(asked);
        let ends_ns = |one: &&Operation| Some(one.complete.ns).filter(|ns| *ns != u64::MAX);
        let is_late = || all.iter().filter_map(ends_ns).any(|ns| ns >= deadline_ns);
        if !self.has_phases && is_late() && !all.iter().any(|one| is_answer(one)) {
            return Some(all.to_vec());
        }
        let asked = &asked[..asked.partition_point(|one| one.invoke.ns <= deadline_ns)];
        if asked.iter().any(|one| one.complete.ns <= deadline_ns && is_answer(one)) {
            return None;
        }
        let waited_ns = asked.iter().map(|one| one.complete.ns.max(one.invoke.ns)).max()?;
        (waited_ns >= begins_ns + self.within_ns / 2).then(|| asked.to_vec())
    }
}

/// Checks that some operation is served, and then that each key and each client gets a response.
fn judge_period(
    judgement: &mut Judgement,
    evidence: &Evidence<'_>,
    operations: &[&Operation],
    check: &ResponseCheck,
) {
    let is_answer = |one: &Operation| is_served(one) || !check.has_phases && is_turned_away(one);
    if let Some(asked) = check.unanswered(operations, is_answer) {
        contradict(judgement, check, &asked, "");
        return;
    }
    let all = check.in_period(operations);
    let mut clients = FxHashMap::<u32, Vec<&Operation>>::default();
    for operation in operations {
        clients.entry(operation.client(evidence.derived.clients)).or_default().push(operation);
    }
    for operations in evidence.by_key().values() {
        if let Some(asked) = check.unanswered(operations, is_definite)
            && (check.is_strict || is_stuck(check.in_period(operations), all))
        {
            contradict(judgement, check, &asked, &place("for", &asked[0].key));
        }
    }
    for (session, operations) in BTreeMap::from_iter(clients) {
        // A final reader tries for long, and no load competes with it. But it can be unlucky with one key.
        let readers = evidence.derived.final_sessions.as_ref();
        let is_stuck_reader = readers.is_some_and(|all| all.contains(&session))
            && (check.is_strict || !operations.iter().any(|one| is_definite(one)));
        if let Some(asked) = check.unanswered(&operations, is_definite)
            && (!check.has_phases || is_stuck_reader || is_stuck(check.in_period(&operations), all))
        {
            let client = evidence.names().client(asked[0]);
            contradict(judgement, check, &asked, &format!(" from {client}"));
        }
    }
}

fn contradict(judgement: &mut Judgement, check: &ResponseCheck, asked: &[&Operation], whose: &str) {
    let (begins, heal) = (asked[0].invoke.ns, check.period.start);
    let in_time = begins.saturating_add(check.within_ns);
    let is_refusal = |one: &&Operation| one.outcome == Outcome::Fail && one.complete.ns <= in_time;
    let missing = if asked.iter().any(is_refusal) { "succeeded" } else { "was answered" };
    let after = if check.has_faults {
        format!(", although the faults had ended at {}", duration::seconds(heal))
    } else {
        String::new()
    };
    let explanation = Wording::new(
        "No progress",
        format!(
            "no request{whose} sent from {} on {missing} within {}{after}{}",
            duration::seconds(begins),
            duration::format(check.within_ns),
            reasons(asked)
        ),
    )
    .with_proof(format!("{} sent", count(asked.len(), "request")));
    let anomaly = Anomaly {
        operations: asked.iter().take(5).map(|one| one.id).collect(),
        at_ns: Some(begins + check.within_ns),
        ..explanation.into()
    };
    judgement.keep_first(anomaly, Conflict::unmet(asked[0]));
}

/// Why clients gave up, the most frequent reasons first: `: timeout (18), no server accepts it (2)`.
fn reasons(operations: &[&Operation]) -> String {
    const REASONS_MAX: usize = 3;
    const CHARS_MAX: usize = 80;
    let errors = operations.iter().filter_map(|one| one.details.as_ref()?.error.as_ref());
    let mut counts = BTreeMap::<_, usize>::new();
    errors.for_each(|error| *counts.entry(error).or_default() += 1);
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.order_by(|(_, count)| std::cmp::Reverse(*count));
    let text = |(error, count): &(&SmolStr, usize)| {
        format!("{} ({count})", error.chars().take(CHARS_MAX).collect::<String>())
    };
    let shown: Vec<String> = counts.iter().take(REASONS_MAX).map(text).collect();
    if shown.is_empty() { String::new() } else { format!(": {}", shown.join(", ")) }
}

/// Checks that some operation is served from the start of the quiet phase, even if the last fault ended long before it.
fn judge_quiet(
    judgement: &mut Judgement,
    fault_free: &FaultFree,
    after: &[&Operation],
    within_ns: u64,
) {
    let Some(period) = fault_free.periods.last().cloned() else { return };
    if !fault_free.has_phases || !judgement.anomalies.is_empty() {
        return;
    }
    let check =
        ResponseCheck { period, within_ns, has_phases: true, is_strict: false, has_faults: true };
    if let Some(asked) = check.unanswered(after, is_served) {
        contradict(judgement, &check, &asked, "");
    }
}

/// Checks that operations still complete at the end of the quiet phase.
fn judge_last(
    judgement: &mut Judgement,
    fault_free: &FaultFree,
    after: &[&Operation],
    within_ns: u64,
) {
    let FaultFree { quiet, has_phases, .. } = fault_free;
    let quarter = quiet.end.saturating_sub(quiet.start) / 4;
    if quarter < within_ns || !judgement.anomalies.is_empty() {
        return;
    }
    let begin = quiet.end - quarter;
    let last = |one: &&&Operation| (begin..quiet.end).contains(&one.invoke.ns);
    let last: Vec<&Operation> = after.iter().filter(last).copied().collect();
    let is_answer = |one: &&&Operation| is_served(one) || !has_phases && is_turned_away(one);
    let served = last.iter().filter(is_answer).count();
    judgement.examine("operations in the last quarter", last.len() as u64);
    let stalled = served == 0 && !last.is_empty() && after.iter().any(|one| one.is_ok());
    if !stalled {
        return;
    }
    let explanation = Wording::new(
        "No progress",
        format!(
            "no request succeeded from {} on, although no fault was active",
            duration::seconds(begin)
        ),
    )
    .with_proof(format!(
        "{} sent in the last quarter of the quiet phase",
        count(last.len(), "request")
    ));
    let anomaly = Anomaly {
        operations: last.iter().take(5).map(|one| one.id).collect(),
        at_ns: Some(quiet.end),
        ..explanation.into()
    };
    judgement.contradict_with(anomaly, Conflict::unmet(last[0]));
}

#[cfg(test)]
mod tests;
