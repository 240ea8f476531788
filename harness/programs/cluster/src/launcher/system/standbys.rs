//! Keeps `convergence` from passing if the final reads had only one member to compare.

use wrack_history::event::Note;
use wrack_history::{Judgement, Verdict};
use wrack_runner::RunRequest;
use wrack_runner::judge::JudgedRecord;

/// Drops the judgement, or makes it unknown if the scenario asks for it. Two members that both serve can still disagree.
pub(crate) fn withhold_convergence(request: &RunRequest<'_>, judged: &mut JudgedRecord) {
    const CODE: &str = "CONV";
    if !judged.record.events.iter().any(|event| event.note() == Some(&Note::OneMemberServesReads)) {
        return;
    }
    let is_vacuous = |one: &Judgement| one.code == CODE && one.verdict != Verdict::Invalid;
    if !request.scenario.guarantees.iter().any(|promise| promise.code == CODE) {
        return judged.judgements.retain(|one| !is_vacuous(one));
    }
    for judgement in judged.judgements.iter_mut().filter(|one| is_vacuous(one)) {
        judgement.doubt("only one member serves reads, so there are no replicas to compare");
    }
}
