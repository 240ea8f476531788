//! Keeps `convergence` from passing if the final reads had only one member to compare.

use wrack_history::Verdict;
use wrack_history::event::Note;
use wrack_runner::RunRequest;
use wrack_runner::judge::JudgedRecord;

/// Drops the judgement, or makes it unknown if the scenario asks for it. Two members that both serve can still disagree.
pub(crate) fn withhold_convergence(request: &RunRequest<'_>, judged: &mut JudgedRecord) {
    const CODE: &str = "CONV";
    if !judged.record.events.iter().any(|event| event.note() == Some(&Note::OneMemberServesReads)) {
        return;
    }
    let is_vacuous =
        |one: &&mut wrack_history::Judgement| one.code == CODE && one.verdict == Verdict::Valid;
    if request.scenario.guarantees.iter().any(|promise| promise.code == CODE) {
        let vacuous = judged.judgements.iter_mut().filter(is_vacuous);
        vacuous.for_each(|one| {
            one.doubt("only one member serves reads, so there are no replicas to compare")
        });
    } else {
        judged.judgements.retain_mut(|one| !is_vacuous(&one));
    }
}
