//! Judges a run of real programs: like any other run, and then by what only they show.

mod confirm;
mod control_runs;

use std::sync::Arc;

use wrack_history::event::EventKind;
use wrack_runner::RunRequest;
use wrack_runner::judge::{JudgedRecord, judge_record};
use wrack_sim::TraceLevel;
use wrack_virtual_time::Report;

use crate::launcher::supervised::{power_failures, witness};
use crate::launcher::system::{self, SystemRecord};

pub(crate) fn execute_and_judge(request: &RunRequest<'_>) -> JudgedRecord {
    let repeats_anomaly = request.trace == TraceLevel::Hash && !request.is_one_of_many;
    let (mut judged, report) = execute(request, repeats_anomaly);
    if let Some(report @ Report { snapshot: Some(_), .. }) = report
        && !request.is_trial
        && !confirm::findings(&judged).is_empty()
    {
        judged.record.samples.unconfirmed = Some(Arc::new(confirm::Restored::new(&judged, report)));
    }
    judged
}

fn execute(request: &RunRequest<'_>, repeats_anomaly: bool) -> (JudgedRecord, Option<Report>) {
    let SystemRecord { mut record, report } = system::execute(request);
    control_runs::rule_out(request, &mut record);
    let mut judged = judge_record(request, record);
    if !judged.record.is_void() {
        let system = &system::subject(request).system;
        system::judge_assertions(system, &mut judged.record, &mut judged.judgements);
        system::withhold_convergence(request, &mut judged);
        system::excuse(system, &mut judged.record, &mut judged.judgements);
        if let Some(report) = &report {
            system::excuse_temporary_files(system, report, &mut judged);
            power_failures::doubt_spared(request, report, &mut judged);
            power_failures::explain(request, report, &judged.judgements, &mut judged.record);
            if judged.is_invalid() && repeats_anomaly {
                witness::repeat(request, report, &mut judged.record);
            }
        }
        system::add_trails(system, &judged.judgements, &mut judged.record);
    }
    system::date_promotions(&mut judged.record);
    annotate_anomalies(request, &mut judged);
    if !confirm::findings(&judged).is_empty() {
        judged.record.note(relay_note(request));
    }
    (judged, report)
}

/// What the members can notice of their relays, apart from the faults.
fn relay_note(request: &RunRequest<'_>) -> Option<EventKind> {
    let system = &system::subject(request).system;
    let members = system::relayed(request).into_iter();
    let members = members.filter(|member| system.kind_of(*member).provider.is_none());
    let names = Vec::from_iter(members.map(|member| system.nodes[member].as_str())).join(", ");
    let does = match system.is_supervised {
        true => "acknowledges and buffers their data",
        false => "accepts them beyond the backlog, buffers their data and answers TCP keep-alive",
    };
    let note =
        format!("connections of members to {names} pass the relay of HTTP faults, which {does}");
    (!names.is_empty()).then(|| EventKind::Note(note.into()))
}

/// Adds to each anomaly how long the final reads waited, and which members answered.
pub(crate) fn annotate_anomalies(request: &RunRequest<'_>, judged: &mut JudgedRecord) {
    system::tell_wait(request, &judged.record.events, &mut judged.judgements);
    system::name_members(&mut judged.record, &mut judged.judgements);
}
