//! Judges a service that answers a few requests after a fault, but does not stay up.

use std::ops::Range;

use wrack_history::answer::is_given_up;
use wrack_history::duration::{SECOND, format, seconds, short};
use wrack_history::event::late_recovery_ns;
use wrack_history::served::{Collapse, Service};
use wrack_history::{Anomaly, Conflict, Judgement};

use super::reasons;
use crate::Evidence;
use crate::explanation::Wording;

/// A shorter collapse at the end of the load may be an ordinary election.
const SUSPICIOUS_NS: u64 = 2 * SECOND;
/// Real programs take longer to start and to elect a leader.
const PROGRAM_SUSPICIOUS_NS: u64 = 5 * SECOND;

/// Adds the first collapse that lasts for the bound in a period without faults, unless there already is an anomaly.
pub(super) fn judge(
    judgement: &mut Judgement,
    evidence: &Evidence<'_>,
    service: &Service<'_>,
    period: &Range<u64>,
    within_ns: u64,
) {
    if !judgement.anomalies.is_empty() {
        return;
    }
    for collapse in service.collapses(period.clone()) {
        let lasted_ns = collapse.to_ns - collapse.from_ns;
        if lasted_ns >= within_ns {
            let conflict =
                collapse.failed.first().map(|first| Conflict::unmet(*first)).unwrap_or_default();
            judgement.contradict_with(anomaly(&collapse, period, within_ns), conflict);
            return;
        }
        let outlasts_load = !collapse.is_over && period.end >= evidence.phases.quiet_end_ns;
        // If a short load fails almost throughout, only the final reads would show any progress.
        let load_ns = evidence.phases.quiet_end_ns.saturating_sub(period.start);
        let is_suspicious = lasted_ns >= SUSPICIOUS_NS.min(load_ns / 4 * 3);
        if !outlasts_load || !is_suspicious {
            continue;
        }
        let lasted = short(lasted_ns);
        if !evidence.derived.is_black_box {
            let bound = format(within_ns);
            judgement.doubt(format!(
                "the service had been failing for {lasted} when the load ended, and the bound is {bound}: lengthen `quiet`"
            ));
        } else if lasted_ns >= PROGRAM_SUSPICIOUS_NS && may_be_overload(&collapse, evidence) {
            judgement.doubt(format!(
                "the service had been failing for {lasted} when the load ended, and may never recover under load: \
                 lengthen `quiet`, or set `within` for liveness"
            ));
        }
    }
}

/// Whether the end of the load may be what let a real program recover. An overloaded program either returns at once or
/// lets requests time out until its backlog is gone. A program that waits for a lease keeps refusing them while idle.
fn may_be_overload(collapse: &Collapse<'_>, evidence: &Evidence<'_>) -> bool {
    let failed_while_idle = late_recovery_ns(evidence.history, evidence.derived.events).is_some();
    let timeouts = collapse.failed.iter().filter(|one| is_given_up(one)).count();
    !failed_while_idle || 2 * timeouts > collapse.failed.len()
}

/// Keeps readers from blaming a fault for an outage that began before it.
pub(super) fn note_earlier_start(judgement: &mut Judgement, service: &Service<'_>) {
    if let Some(anomaly) = judgement.anomalies.first_mut()
        && let Some(since_ns) = service.down_before_faults_ns()
    {
        let since = seconds(since_ns);
        anomaly.explanation +=
            &format!("; requests had been failing since {since}, before the first fault");
    }
}

fn anomaly(collapse: &Collapse<'_>, period: &Range<u64>, within_ns: u64) -> Anomaly {
    // The next fault may have caused the errors of operations that ended later.
    let mut ended = collapse.failed.clone();
    ended.retain(|one| one.complete.ns < period.end);
    let explanation = Wording::new(
        "Lasting outage",
        format!(
            "the service collapsed between {} and {}, while no fault was active, and {} of \
                 {} operations failed{}",
            seconds(collapse.from_ns),
            seconds(collapse.to_ns),
            collapse.failed.len(),
            collapse.requests,
            reasons(&ended)
        ),
    );
    Anomaly {
        operations: collapse.failed.iter().take(5).map(|one| one.id).collect(),
        at_ns: Some(collapse.from_ns + within_ns),
        ..explanation.into()
    }
}
