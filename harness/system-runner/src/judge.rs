//! Judges a run of real programs: like any other run, and then by what only they show.

use wrack_runner::RunRequest;
use wrack_runner::judge::{JudgedRecord, judge_record};
use wrack_sim::TraceLevel;

use crate::supervised::{power_failures, witness};
use crate::system::{self, SystemRecord};

pub(crate) fn execute_and_judge(request: &RunRequest<'_>) -> JudgedRecord {
    let SystemRecord { record, report } = system::execute(request);
    let mut judged = judge_record(request, record);
    if !judged.record.is_void() {
        let system = &system::subject(request).system;
        system::judge_assertions(system, &judged.record, &mut judged.judgements);
        system::excuse(system, &mut judged.record, &mut judged.judgements);
        if let Some(report) = &report {
            power_failures::explain(request, report, &judged.judgements, &mut judged.record);
            if judged.is_invalid() && request.trace == TraceLevel::Hash && !request.is_one_of_many {
                witness::repeat(request, report, &mut judged.record);
            }
        }
        system::add_trails(system, &judged.judgements, &mut judged.record);
    }
    annotate_anomalies(request, &mut judged);
    judged
}

/// Adds to each anomaly how long the final reads waited, and which members answered.
pub(crate) fn annotate_anomalies(request: &RunRequest<'_>, judged: &mut JudgedRecord) {
    system::tell_wait(request, &judged.record.events, &mut judged.judgements);
    system::name_members(&mut judged.record, &mut judged.judgements);
}
