//! The doubts of a stored result that its history cannot reproduce.

use wrack_history::Run;
use wrack_runner::result::undecided_lines;
use wrack_runner::{Case, swarm, vacuity};

/// The doubts that arose while this case ran.
///
/// Earlier releases stored all doubts in one list. In their results, every doubt that the history does not reproduce
/// counts, so the verdict errs towards unknown.
pub fn recorded(case: Case<'_>, stored: &Run) -> Vec<String> {
    if let Some(doubts) = &stored.recorded_doubts {
        return doubts.clone();
    }
    let scenario = &swarm::draw(case.scenario, case.design, stored.seed);
    let mut derived = vacuity::doubts(scenario, &stored.history, &stored.faults, &stored.sometimes);
    derived.extend(undecided_lines(&stored.judgements));
    stored.doubts.iter().filter(|doubt| !derived.contains(doubt)).cloned().collect()
}
