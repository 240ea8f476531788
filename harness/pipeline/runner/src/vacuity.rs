//! Guards against vacuous verdicts: too little happened, or a fault had no effect.

use std::collections::BTreeMap;
use std::ops::Range;

use wrack_checkers::guards;
use wrack_guarantees::sequential::{is_acknowledged_change, observes, only_observes};
use wrack_history::action::{ActionKind, RollingPace};
use wrack_history::duration::{self, MILLISECOND};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, NodeEffect, Obstacle};
use wrack_history::{
    FaultKind, History, Judgement, ScenarioKind, ScheduledFault, SmolStr, Verdict, When,
};
use wrack_plain_text::fault::detail;
use wrack_plain_text::text::short_duration;
use wrack_scenario::system::{CONNECTED, DuringFaults};
use wrack_scenario::{Minimum, Scenario, System};

use crate::request::phases;
use crate::unread_clocks::{changed_clock, is_unread};

/// A fault that waits for a fact can start a little late, so it may lose one part in this many of its duration.
const CUT_ONE_IN: u64 = 20;
/// An answer can take this long without a fault.
const WAIT_NS_MIN: u64 = 100 * MILLISECOND;

/// The situations that a run reached, and how often.
type Situations = BTreeMap<SmolStr, u64>;

/// Reasons why a valid verdict would be vacuous, one line each; empty if it is not.
pub fn doubts(
    scenario: &Scenario,
    history: &History,
    faults: &[ResolvedFault],
    reached: &Situations,
) -> Vec<String> {
    Vacuity::new(scenario, history, faults, reached).doubts()
}

/// Finds what a run lacks for a meaningful result.
#[derive(Clone, Copy)]
pub(crate) struct Vacuity<'a> {
    scenario: &'a Scenario,
    history: &'a History,
    faults: &'a [ResolvedFault],
    reached: &'a Situations,
    minimum: Minimum,
    /// Whether the run lacks what a test of consistency needs, but the scenario does not ask for that test.
    pub is_barely_tested: bool,
}

impl<'a> Vacuity<'a> {
    fn new(
        scenario: &'a Scenario,
        history: &'a History,
        faults: &'a [ResolvedFault],
        reached: &'a Situations,
    ) -> Self {
        let minimum = minimum(scenario, faults);
        Self { scenario, history, faults, reached, minimum, is_barely_tested: false }
    }

    /// A scenario that only asks about SLOs is exempt from the default minimums that serve consistency checks.
    pub fn assess(
        scenario: &'a Scenario,
        history: &'a History,
        faults: &'a [ResolvedFault],
        reached: &'a Situations,
    ) -> Self {
        let strict = Self::new(scenario, history, faults, reached);
        if !scenario.asks_only_about_slos() {
            return strict;
        }
        let all = strict.doubts();
        if all.is_empty() {
            return strict;
        }
        let usual = strict.minimum;
        let if_stated = |path: &str, least: u64| if scenario.is_default(path) { 0 } else { least };
        let minimum = Minimum {
            reads: if_stated("minimum.reads", usual.reads),
            overlapping_pairs: if_stated("minimum.overlapping_pairs", usual.overlapping_pairs),
            open_in_fault: if_stated("minimum.open_in_fault", usual.open_in_fault),
            ..usual
        };
        let lenient = Self { minimum, ..strict };
        Self { is_barely_tested: lenient.doubts().len() < all.len(), ..lenient }
    }

    fn doubts(&self) -> Vec<String> {
        let mut doubts = self.too_little();
        let faults = with_entries(self.scenario, self.faults);
        doubts.extend(faults.filter_map(|(entry, fault)| self.weakness(entry, fault)));
        doubts
    }

    /// Why the load was too small or too short, one line each.
    pub(crate) fn too_little(&self) -> Vec<String> {
        let mut doubts = too_little(self.scenario, self.minimum, self.history);
        doubts.extend(self.faults.iter().find_map(|fault| unfinished_deploy(self.scenario, fault)));
        doubts
    }

    /// Why an occurrence of a fault or an action tested nothing, if it did not.
    pub fn weakness(&self, entry: &ScheduledFault, fault: &ResolvedFault) -> Option<String> {
        let Self { scenario, history, faults, reached, minimum, .. } = *self;
        let is_explained = changed_clock(scenario, entry).is_some() && is_unread(fault);
        if is_explained || was_mended(fault, faults) || cannot_matter(scenario, entry, reached) {
            return None;
        }
        too_weak((scenario, minimum), entry, fault, history)
    }

    /// The doubt if the end of the fault phase cut every occurrence of a fault short of its `for`.
    pub fn cut_short(
        &self,
        entry: &ScheduledFault,
        occurrences: &[&ResolvedFault],
    ) -> Option<String> {
        let phase_ns = self.scenario.phases.faults_ns;
        let first = occurrences.iter().find(|fault| fault.injected_ns.is_some())?;
        let start_ns = match entry.when {
            When::At(at_ns) => at_ns,
            _ => first.injected_ns?,
        };
        let lasts_ns = entry.lasts_ns?;
        let end_ns = start_ns.saturating_add(lasts_ns);
        // An operator can end a fault earlier, and a deploy can outlast the phase.
        let has_own_end = first.healed_ns.is_some_and(|ns| ns < phase_ns || ns >= end_ns);
        let is_generated = self.scenario.kind != ScenarioKind::File;
        if end_ns.saturating_sub(phase_ns) <= lasts_ns / CUT_ONE_IN || has_own_end || is_generated {
            return None;
        }
        Some(format!(
            "fault {} was to last {}, but the fault phase ended it after {}: set `phases.faults` to at least {}, or \
             shorten its `for`",
            first.kind,
            short_duration(lasts_ns),
            short_duration(phase_ns.saturating_sub(start_ns)),
            duration::format(end_ns.div_ceil(duration::SECOND).saturating_mul(duration::SECOND)),
        ))
    }
}

/// Removes the guarantees that a load without writes cannot test, if the scenario only asks about SLOs. Returns whether there
/// were any.
pub(crate) fn drop_untestable(scenario: &Scenario, judgements: &mut Vec<Judgement>) -> bool {
    let (_, has_writes) = kinds(&scenario.workload.mix);
    if has_writes
        || scenario.subject.is_some()
        || scenario.architecture.is_some()
        || !scenario.asks_only_about_slos()
    {
        return false;
    }
    let before = judgements.len();
    judgements.retain(|Judgement { code, verdict, .. }| {
        let is_asked_for = wrack_checkers::profile(code).is_liveness
            || scenario.guarantees.iter().any(|promise| promise.code == *code);
        *verdict != Verdict::Unknown || is_asked_for
    });
    judgements.len() < before
}

/// Restarts after the end of the load cost no requests, so the run has not measured the whole deploy.
fn unfinished_deploy(scenario: &Scenario, fault: &ResolvedFault) -> Option<String> {
    let FaultDetail::Nodes { effect: NodeEffect::Deploy { .. }, .. } = fault.detail else {
        return None;
    };
    let takes_time = RollingPace::from_settings(&fault.settings).down_ns > 0;
    if !takes_time || fault.healed_ns? < phases(scenario).quiet_end_ns {
        return None;
    }
    let remedy = "start it earlier, shorten its `for`, or lengthen `phases.quiet`";
    Some(format!("the load ended before the deploy ({}) was over: {remedy}", detail(fault)))
}

/// Whether an operator ended the fault after it had had an effect. A quick response must not make a run unknown.
fn was_mended(fault: &ResolvedFault, faults: &[ResolvedFault]) -> bool {
    let mut actions = faults.iter().filter(|other| ActionKind::of(&other.kind).is_some());
    fault.effect > 0
        && fault.healed_ns.is_some()
        && actions.any(|action| action.injected_ns == fault.healed_ns)
}

/// Pairs each occurrence of a fault with its entry in the schedule.
pub(crate) fn with_entries<'a>(
    scenario: &'a Scenario,
    faults: &'a [ResolvedFault],
) -> impl Iterator<Item = (&'a ScheduledFault, &'a ResolvedFault)> {
    let first = |entry: &ScheduledFault| (entry.id, entry.occurrence);
    let entries: BTreeMap<_, _> = scenario.faults.iter().map(|one| (first(one), one)).collect();
    faults.iter().filter_map(move |fault| {
        // Several entries can have the same id, with different occurrences.
        let (_, entry) = entries.range(..=(fault.id, fault.occurrence)).next_back()?;
        let is_its = entry.id == fault.id
            && (fault.occurrence < entry.occurrence + entry.times || entry.when.is_recurring());
        is_its.then_some((*entry, fault))
    })
}

/// The minimums of a run. A fault that acts on a running system can keep it from serving for most of the run, so the
/// defaults then demand only that there is something to judge.
fn minimum(scenario: &Scenario, faults: &[ResolvedFault]) -> Minimum {
    let given = scenario.minimum;
    let is_running = scenario.system().is_some_and(|system| system.programs.is_none());
    if !is_running || faults.iter().all(|fault| fault.effect == 0) {
        return given;
    }
    let lowered = |key: &str, value: u64, least: u64| {
        let is_default = scenario.is_default(&format!("minimum.{key}"));
        if is_default || scenario.kind == ScenarioKind::Search { value.min(least) } else { value }
    };
    Minimum {
        ok_operations: lowered("ok_operations", given.ok_operations, 1),
        reads: lowered("reads", given.reads, 1),
        overlapping_pairs: lowered("overlapping_pairs", given.overlapping_pairs, 0),
        open_in_fault: lowered("open_in_fault", given.open_in_fault, 0),
    }
}

fn too_little(scenario: &Scenario, minimum: Minimum, history: &History) -> Vec<String> {
    if scenario.architecture.is_some() {
        return too_few_requests(scenario, minimum, history).into_iter().collect();
    }
    let activity = guards::guards(history);
    let (reads, writes) = kinds(&scenario.workload.mix);
    let pairs = activity.overlapping_pairs;
    let failed_writes = no_write_succeeded(history).filter(|_| activity.ok > 0);
    // A single poll can read a whole log.
    let polls = history.operations.iter().filter(|one| one.is_ok() && one.function == "poll");
    let entries = polls.filter_map(|poll| Some(poll.result.as_list()?.len() as u64)).max();
    let reads_ok = activity.reads_ok.max(entries.unwrap_or(0));
    [
        ("operations ended ok", "ok_operations", activity.ok, minimum.ok_operations, true),
        ("reads ended ok", "reads", reads_ok, minimum.reads, reads),
        (
            "pairs of a read and a write overlapped",
            "overlapping_pairs",
            pairs,
            minimum.overlapping_pairs,
            reads && writes && failed_writes.is_none(),
        ),
    ]
    .into_iter()
    .filter(|(.., count, least, applies)| *applies && count < least)
    .map(|(what, key, count, least, _)| format!("only {count} {what}: {}", needed(least, key)))
    // The result of a running system already names each function that never succeeded.
    .chain(failed_writes.filter(|_| scenario.subject.is_none()))
    .collect()
}

/// Each promise of an architecture has its own minimum. The run as a whole only needs successful requests of users.
fn too_few_requests(scenario: &Scenario, minimum: Minimum, history: &History) -> Option<String> {
    let load_ends_ns = phases(scenario).quiet_end_ns;
    let count = history
        .operations
        .iter()
        .filter(|one| one.is_ok() && one.invoke.ns <= load_ends_ns)
        .count() as u64;
    let least = minimum.ok_operations;
    (count < least)
        .then(|| format!("only {count} requests succeeded: {}", needed(least, "ok_operations")))
}

/// Reads of data that never changed show nothing, and no minimum waives that.
fn no_write_succeeded(history: &History) -> Option<String> {
    let writes = || history.operations.iter().filter(|one| !only_observes(&one.function));
    let last = writes().next_back()?;
    if writes().any(|write| write.is_ok()) {
        return None;
    }
    let why = last
        .error()
        .map(|error| format!("; the last one ended with \"{error}\""))
        .unwrap_or_default();
    Some(format!(
        "none of the {} writes succeeded, so the reads tested nothing{why}",
        writes().count()
    ))
}

/// Names a minimum with its key and the remedy.
fn needed(least: u64, key: &str) -> String {
    format!(
        "at least {least} are needed (`{key}` in `[minimum]`): raise the `rate`, or lower that minimum"
    )
}

/// Whether a mix contains observations and changes. Taking an item from a queue is both.
fn kinds(mix: &[(SmolStr, u32)]) -> (bool, bool) {
    let any = |wanted: fn(&str) -> bool| {
        mix.iter().any(|(function, weight)| *weight > 0 && wanted(function))
    };
    (any(observes), any(|function| !only_observes(function)))
}

/// Whether a fault affects messages between programs that never send each other any.
fn cannot_matter(scenario: &Scenario, entry: &ScheduledFault, reached: &Situations) -> bool {
    let can = scenario.system().map(System::abilities);
    can.is_some_and(|can| can.is_black_box && can.has_simulated_links)
        && entry.fault.settings.choice("messages").as_deref() == Some("peers")
        && !reached.contains_key(CONNECTED)
}

/// Why an occurrence of a fault was too weak for a meaningful verdict.
fn too_weak(
    (scenario, minimum): (&Scenario, Minimum),
    entry: &ScheduledFault,
    fault: &ResolvedFault,
    history: &History,
) -> Option<String> {
    if entry.min_effect == 0 {
        return None;
    }
    // An autoscaler that had no reason or no time to act has done its job.
    if crate::actions::is_autoscaler(entry) {
        return None;
    }
    if let Some(action) = crate::actions::name(scenario, entry)
        && entry.min_effect == 1
    {
        // An action that changes nothing is a result. One that never happened leaves the runbook untested.
        let remedy = "set `optional = true` if that is acceptable";
        let doubt = || format!("the action {action} never took place: {}; {remedy}", detail(fault));
        // The outcome of a failed command raises the doubt, with the error.
        let has_failed = matches!(fault.detail, FaultDetail::NotInjected(Obstacle::InjectFailed));
        return (fault.injected_ns.is_none() && !has_failed).then(doubt);
    }
    let Some(injected) = fault.injected_ns else {
        let (kind, number) = (&fault.kind, fault.occurrence + 1);
        return Some(format!("fault {kind} {number} was never injected: {}", detail(fault)));
    };
    let name = format!("{} {} ({})", fault.kind, fault.occurrence + 1, detail(fault));
    if fault.effect < entry.min_effect {
        let (effect, unit, least) = (fault.effect, &fault.unit, entry.min_effect);
        let suite =
            scenario.system().filter(|it| it.has_only_tests()).and_then(|it| it.tests.as_ref());
        if suite.is_some_and(|suite| suite.during_faults == DuringFaults::Skip) && effect == 0 {
            return Some(format!(
                "fault {name} had no effect, and with `during_faults = \"skip\"` the tests send no traffic while it lasts: change that setting, or set `min_effect = 0` if the fault matters without traffic"
            ));
        }
        let reaches_tests = scenario.system().is_some_and(|system| system.has_tests_as_only_peer());
        let traffic = if fault.kind == FaultKind::ConnectionReset && !reaches_tests {
            "traffic between members"
        } else {
            "traffic"
        };
        return Some(format!(
            "fault {name} had too little effect: {effect} {unit}, and its `min_effect` is {least}: check that it hits {traffic}, raise the load, or set `min_effect = 0` if the fault matters without that"
        ));
    }
    let lasted = injected..fault.healed_ns.filter(|healed| *healed > injected)?;
    let (open, least) = (fault.operations_open, minimum.open_in_fault);
    let is_silence = || scenario.system().is_some() && keeps_waiting(scenario, history, &lasted);
    (open < least && !is_silence()).then(|| {
        let needed = needed(least, "open_in_fault");
        format!("only {open} operations were open during fault {name}: {needed}")
    })
}

/// Whether a client waited for an answer for half of this time, or until its timeout. It invokes nothing while it waits, so
/// few operations are open although the fault was felt.
fn keeps_waiting(scenario: &Scenario, history: &History, time: &Range<u64>) -> bool {
    let long_ns = ((time.end - time.start) / 2).max(WAIT_NS_MIN).min(scenario.client.timeout_ns);
    history.operations.iter().any(|one| {
        one.complete.ns.min(time.end) >= one.invoke.ns.max(time.start).saturating_add(long_ns)
    })
}

/// Whether every acknowledged change had completed when the first of these final readers began.
pub(crate) fn is_still(history: &History, readers: &Range<u32>) -> bool {
    let operations = &history.operations;
    let first = operations.iter().find(|operation| readers.contains(&operation.session));
    first.is_none_or(|first| {
        let mut late = operations.iter().filter(|operation| operation.complete > first.invoke);
        !late.any(|one| !readers.contains(&one.session) && is_acknowledged_change(one))
    })
}

/// Counts the operations that were open during each fault.
pub(crate) fn count_open_operations(history: &History, faults: &mut [ResolvedFault], end_ns: u64) {
    let open = guards::Open::of(history);
    for fault in faults {
        let Some(injected) = fault.injected_ns else { continue };
        let healed = fault.healed_ns.unwrap_or(end_ns);
        fault.operations_open = open.between(injected, healed);
    }
}

#[cfg(test)]
mod tests {
    use super::kinds;

    #[test]
    fn dequeue_and_poll_are_observations() {
        let check = |functions: &[(&str, u32)], expected| {
            let mix: Vec<_> =
                functions.iter().map(|(name, weight)| ((*name).into(), *weight)).collect();
            assert_eq!(kinds(&mix), expected, "{functions:?}");
        };
        check(&[("read", 1), ("write", 1)], (true, true));
        check(&[("enqueue", 1), ("dequeue", 1)], (true, true));
        check(&[("enqueue", 1), ("dequeue", 0)], (false, true));
        check(&[("poll", 1)], (true, false));
        check(&[("add", 3)], (false, true));
    }
}
