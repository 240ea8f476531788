//! Anomalies that are not the fault of a system: refusals to start after damage to a disk, and those that Wrack may have caused.

use wrack_checkers::profile::End;
use wrack_checkers::{EXIT, profile};
use wrack_history::event::EventKind;
use wrack_history::event::refusing;
use wrack_history::{Anomaly, Fact, Judgement, Verdict};
use wrack_plain_text::text::{list, name_of};
use wrack_runner::Record;
use wrack_runner::judge::JudgedRecord;
use wrack_scenario::system::{Kind, System};
use wrack_virtual_time::Report;

/// Takes back the anomalies that such exits explain.
pub(crate) fn excuse(system: &System, record: &mut Record, judgements: &mut Vec<Judgement>) {
    // A program may exit because a system call is missing, or because this machine has made it miss a deadline.
    let spoiled = record.doubts.iter().find(|doubt| doubt.spoils_times());
    if let Some((doubt, exits)) = spoiled.zip(judgements.iter_mut().find(|one| one.code == EXIT)) {
        withdraw(exits, 0, &doubt.to_string());
    }
    allow_refusals(system, record, judgements);
}

/// Takes back the anomalies after the restart of a member that keeps data in `/tmp`, which is empty at each start.
pub(crate) fn excuse_temporary_files(system: &System, report: &Report, judged: &mut JudgedRecord) {
    for (&member, (synced_ns, path)) in report.temporary_syncs.range(..system.nodes.len() as u16) {
        let mut facts = judged.record.recording.facts.iter();
        let Some(end) = facts.find(|one| one.node == member && one.fact == Fact::Crashed) else {
            continue;
        };
        // A later sync may be that of a lock file, which each start makes anew.
        if *synced_ns < end.ns && system.kind_of(member.into()).container.is_none() {
            let name = &system.nodes[usize::from(member)];
            let why = system.secrets.mask(&format!("{name} synced {path}, but starts again with an empty /tmp (keep data in `{{data}}`)"));
            for judgement in
                judged.judgements.iter_mut().filter(|one| one.verdict == Verdict::Invalid)
            {
                withdraw(judgement, end.ns + 1, &why);
                // It then stays unknown if the stored history is judged again.
                if judgement.verdict == Verdict::Unknown {
                    judgement.examined.clear();
                }
            }
        }
    }
}

/// Turns the anomalies from this time on into a doubt, or drops them if earlier ones remain.
fn withdraw(judgement: &mut Judgement, since_ns: u64, why: &str) {
    let follows = |anomaly: &mut Anomaly| anomaly.at_ns.is_some_and(|ns| ns >= since_ns);
    let withdrawn = Vec::from_iter(judgement.anomalies.extract_if(.., follows));
    if let ([first, ..], []) = (&withdrawn[..], &judgement.anomalies[..]) {
        judgement.verdict = Verdict::Valid;
        judgement.doubt(format!("{why}, which may explain this: {first}"));
    }
}

/// Takes back the anomalies that only say that the system does not serve without the members that refuse to start.
///
/// If half of the members of a kind refuse, no system can be expected to serve, so what needs service is not judged. If fewer
/// refuse, it may or may not need them, so an outage is unknown.
fn allow_refusals(system: &System, record: &mut Record, judgements: &mut Vec<Judgement>) {
    let refusing = refusing(&record.events);
    let Some(&since_ns) = refusing.values().min() else { return };
    let names = refusing.keys().map(|member| record.names[usize::from(*member)].to_string());
    let refusal = format!("{} refused to start after damage", list(&Vec::from_iter(names)));
    let has_lost_half = |kind: &Kind| {
        let down = refusing.keys().filter(|member| kind.members.contains(&usize::from(**member)));
        2 * down.count() >= kind.members.len()
    };
    let is_out = system.kinds.iter().any(has_lost_half);
    let of_service = judgements.iter_mut().filter(|one| is_of_service(one));
    of_service.for_each(|judgement| withdraw(judgement, since_ns, &refusal));
    if !is_out {
        return;
    }
    record.doubts.retain(|doubt| !doubt.is_of_the_end());
    let is_waived = |one: &mut Judgement| {
        one.verdict == Verdict::Unknown
            && (is_of_service(one) || profile(&one.code).end != End::Any)
    };
    let waived = Vec::from_iter(judgements.extract_if(.., is_waived).map(|one| name_of(&one.code)));
    if !waived.is_empty() {
        let note =
            format!("{refusal}, which is allowed; so these are not judged: {}", list(&waived));
        record.note([EventKind::Note(note.into())]);
    }
}

/// Whether its anomalies are that something is not available.
fn is_of_service(judgement: &Judgement) -> bool {
    judgement.code == EXIT || profile(&judgement.code).is_liveness
}
