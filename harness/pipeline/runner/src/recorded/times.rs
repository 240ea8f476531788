//! Makes a verdict unknown if it rests on times that may have been misread, or that order nothing.

use wrack_checkers::profile::Needs;
use wrack_guarantees::Code;
use wrack_history::check::{Assumption, Check, DOUBT, OTHER_UNIT, Recording};
use wrack_history::duration::{self, MICROSECOND};
use wrack_history::{Judgement, Moment, Value, Verdict};

use super::properties::{has_duration, measures};
use super::{Question, holds};

fn find<'a>(assumed: &'a [Assumption], name: &str) -> Option<&'a Assumption> {
    assumed.iter().find(|said| said.name == name)
}

/// The history with the other unit that its times may have, if the question involves durations.
pub(super) fn in_other_unit(recording: &Recording, question: &Question<'_>) -> Option<Recording> {
    let (unit, other) = find(&recording.assumed, OTHER_UNIT)?.value.as_pair()?;
    let (unit, other) = (unit.as_integer()? as u128, other.as_integer()? as u128);
    // A user who states the error of clocks in nanoseconds also records in them.
    let has_clock_error = find(&recording.assumed, "clocks").is_some_and(|said| {
        matches!(&said.value, Value::Text(error) if duration::parse(error).is_ok_and(|ns| ns >= MICROSECOND))
    });
    let has_bound = question.guarantees.iter().any(has_duration);
    if !(has_bound || has_clock_error || measures(question.model, &recording.initial)) {
        return None;
    }
    let mut recording = recording.clone();
    let history = &mut recording.history;
    let ends = history.operations.iter_mut().flat_map(|one| [&mut one.invoke, &mut one.complete]);
    for at in ends.chain(history.nemesis.iter_mut().map(|event| &mut event.at)) {
        if *at != Moment::NEVER {
            at.ns = (u128::from(at.ns) * other / unit).min(i64::MAX as u128) as u64;
        }
    }
    Some(recording)
}

/// Replaces each judgement that differs from the one with the other unit.
pub(super) fn doubt_unit(check: &mut Check, other: &Check) {
    let words = find(&check.assumed, OTHER_UNIT).map_or("", |said| &said.words);
    for (judgement, other) in check.run.judgements.iter_mut().zip(&other.run.judgements) {
        if judgement.verdict != other.verdict && judgement.verdict != Verdict::Unknown {
            *judgement = Judgement::new(&judgement.code);
            judgement.doubt(format!(
                "the verdict depends on the unit, and {words}: set it with --time-unit s, ms, us or ns"
            ));
        }
    }
    conclude(check);
}

/// If the times are too coarse, makes judgements unknown that measure durations, and valid ones that
/// need an order between clients.
pub(super) fn doubt_coarse(check: &mut Check, question: &Question<'_>, model_measures: bool) {
    let Some(doubt) = find(&check.assumed, DOUBT) else { return };
    for judgement in check.run.judgements.iter_mut().filter(|one| one.verdict != Verdict::Unknown) {
        let code = judgement.code.as_str();
        let has_bound =
            question.guarantees.iter().any(|one| one.0.info.code == code && has_duration(one));
        let needs_order = wrack_checkers::profile(code).needs != Needs::Sessions;
        if has_bound || model_measures && code == Code::Lin {
            *judgement = Judgement::new(code);
            judgement.doubt(&doubt.words);
        } else if needs_order
            && doubt.value == "order".into()
            && judgement.verdict == Verdict::Valid
        {
            judgement.doubt(&doubt.words);
        }
    }
    conclude(check);
}

/// Derives the verdict and the levels from the judgements again.
pub(super) fn conclude(Check { run, levels, .. }: &mut Check) {
    run.verdict = run.judgements.iter().map(|one| one.verdict).max().unwrap_or(run.verdict);
    for (name, code) in wrack_checkers::level_names() {
        let judged = run.judgements.iter().find(|judgement| judgement.code == code);
        let level = levels.iter_mut().find(|(level, _)| *level == name);
        if let (Some(judgement), Some((_, level))) = (judged, level) {
            *level = holds(judgement.verdict);
        }
    }
}
