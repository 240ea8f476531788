//! Late is not lost: a run whose end may have come too early is repeated, and waits for the design's timers.
//!
//! Most runs need no such wait, and it would do harm: it takes time, and lets data with a time to live expire.

use wrack_checkers::profile::End;
use wrack_guarantees::Code;
use wrack_history::duration::SECOND;
use wrack_history::{Judgement, Settings, SmolStr, Verdict};
use wrack_sim::driver::Doubt;

use super::bounds::{CLEAN_UPS, clean_up_ns, is_about_time, is_stated, recovery_ns};
use super::{backoff_ns, client_timeout_ns, final_reads_ns, most_patient, repair_ns, timers};
use crate::architecture;
use crate::judge::{JudgedRecord, add_doubts, judge, promises};
use crate::record::Record;
use crate::request::{RunRequest, phases};

/// The least time without progress that ends the overtime. It covers timers that are no parameters.
const IDLE_NS_MIN: u64 = 5 * SECOND;
/// Work that goes on for this many times the length of the load and the idle time may never end.
const LENGTHS_MAX: u64 = 20;

/// How long the final reads wait.
pub(crate) struct Overtime {
    /// They begin no earlier than this.
    pub earliest_ns: u64,
    /// They begin when nothing has made progress for this long.
    pub idle_ns: u64,
    /// From then on, the run is unknown.
    pub latest_ns: u64,
}

impl Overtime {
    pub fn new(request: &RunRequest<'_>) -> Self {
        let scenario = request.scenario;
        let (reads_ns, idle_ns) = (final_reads_ns(scenario), recovery_ns(request).max(IDLE_NS_MIN));
        let attempt_ns = client_timeout_ns(scenario).saturating_add(backoff_ns(scenario));
        let clients_ns = attempt_ns.saturating_mul(most_patient(scenario).attempts_max.into());
        let latest_ns = (reads_ns + idle_ns).saturating_mul(LENGTHS_MAX);
        let cleans_up = promises(scenario, request.design)
            .iter()
            .any(|(code, _)| CLEAN_UPS.contains(&code.as_str()));
        let wait_ns =
            clients_ns.saturating_add(idle_ns + if cleans_up { clean_up_ns(request) } else { 0 });
        Self { earliest_ns: reads_ns.saturating_add(wait_ns).min(latest_ns), idle_ns, latest_ns }
    }
}

/// The record and the judgements of the same run with overtime, if that changes a verdict.
pub(crate) fn retry(
    request: &RunRequest<'_>,
    promises: &[(SmolStr, Settings)],
    record: &Record,
    judgements: &[Judgement],
) -> Option<JudgedRecord> {
    may_help(request, record, judgements).then_some(())?;
    let request = &RunRequest { has_overtime: true, ..*request };
    let mut longer = request.execute();
    add_doubts(request, &mut longer);
    let again = judge(request, promises, longer);
    let is_same =
        again.judgements.iter().zip(judgements).all(|(one, other)| one.verdict == other.verdict);
    if is_same && again.record.is_settled == record.is_settled {
        return None;
    }
    Some(again)
}

fn may_help(request: &RunRequest<'_>, record: &Record, judgements: &[Judgement]) -> bool {
    let is_pending = record.doubts.iter().any(|doubt| matches!(doubt, Doubt::Pending(_)));
    let can_repeat = request.design.engine.deterministic && !request.design.abilities.is_black_box;
    let is_about_the_end = |code: &str| !matches!(wrack_checkers::profile(code).end, End::Any);
    let is_open =
        |code: &str| CLEAN_UPS.contains(&code) && !is_stated(request.scenario, code, "within");
    let mut failed = judgements.iter().filter(|one| one.verdict != Verdict::Valid);
    // A missed deadline says nothing about losses, but no wait repairs any other anomaly.
    let is_broken = failed.clone().any(|one| {
        one.verdict == Verdict::Invalid && !is_about_time(&one.code) && !is_about_the_end(&one.code)
    });
    if !can_repeat || is_broken || !record.is_settled {
        return can_repeat && !is_broken && is_pending;
    }
    let has_come_to_rest = architecture::comes_to_rest(request.scenario);
    failed.any(|Judgement { code, verdict, .. }| {
        if has_come_to_rest && *verdict == Verdict::Invalid {
            return false;
        }
        let depends_on_the_end = match verdict {
            Verdict::Invalid => is_about_the_end(code),
            _ => request.scenario.final_reads && (is_about_the_end(code) || code == Code::Live),
        };
        is_open(code) || depends_on_the_end && !had_their_chance(request)
    })
}

/// Whether all timers of the design could fire before the final reads were due.
fn had_their_chance(request: &RunRequest<'_>) -> bool {
    let (phases, reads_ns) = (phases(request.scenario), final_reads_ns(request.scenario));
    timers::of_run(request).iter().all(|timer| {
        let from_ns =
            if timer.is_routine || timer.is_raised { phases.quiet_end_ns } else { phases.heal_ns };
        from_ns + timer.chance_ns + repair_ns(request.scenario) <= reads_ns
    })
}
