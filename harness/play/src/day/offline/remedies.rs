//! What a remedy would have changed with the same seed: guarantees, metrics, SLOs and charts.

use wrack_history::run::Slo;
use wrack_history::{Run, Verdict};
use wrack_plain_text::{headline, objective, summary, text};
use wrack_reports::play::{ChoiceOutcome, Comparison, Figure, Recording};

use crate::score::TIME_TO_MITIGATE;

/// Compares a step's run with its remedy's run. Both must have been measured in the same way.
pub fn outcome([(played, before), (run, after)]: [(&Run, Recording); 2]) -> ChoiceOutcome {
    let is_same = !run.not_deterministic && run.trace_hash == played.trace_hash;
    let same = if is_same { "It makes no difference in this run. " } else { "" };
    let statement = format!(
        "{same}{TIME_TO_MITIGATE}: {} → {}. {}",
        time_to_mitigate(&before),
        time_to_mitigate(&after),
        headline::statement(run)
    );
    let columns = [("As played", judged(played, before)), ("With the remedy", judged(run, after))];
    let note = "The shaded faults belong to the run with the remedy. Rates are sums; other charts show their highest \
                line, such as p99.";
    ChoiceOutcome {
        statement,
        comparison: Comparison::new(&columns, note.into(), Some(run)),
        replay: Some(run.replay.clone()),
    }
}

fn time_to_mitigate(recording: &Recording) -> &str {
    let found = recording.figures.iter().find(|(name, _)| name == TIME_TO_MITIGATE);
    &found.expect("each run has a time to mitigate").1.value
}

/// Adds the run's guarantees and SLOs to its metrics.
fn judged(run: &Run, mut recording: Recording) -> Recording {
    let of_slo = |slo: &Slo| {
        let word = slo.met.map_or("unknown", |is_met| if is_met { "met" } else { "missed" });
        let note = format!("{}; must be {}", objective::observed(slo), slo.objective);
        (format!("SLO {}", slo.name), Figure::new(word, note))
    };
    recording.figures.insert(0, ("Guarantees".into(), guarantees(run)));
    recording.figures.extend(run.slos.iter().map(of_slo));
    recording
}

fn guarantees(run: &Run) -> Figure {
    let deciding = run.judgements.iter().filter(|one| one.verdict == run.verdict);
    let names = text::names_of(&Vec::from_iter(deciding.map(|one| &one.code)));
    match run.verdict {
        Verdict::Valid if run.judgements.is_empty() => Figure::new("none promised", ""),
        Verdict::Valid => Figure::new("kept", names),
        Verdict::Invalid => Figure::new("broken", names),
        Verdict::Unknown => Figure::new("unknown", summary::doubts(run).join("; ")),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Run;

    use super::super::recording::of_result;
    use super::outcome;

    #[test]
    fn a_run_without_requests_can_be_measured_and_compared() {
        let run = Run::default();
        let outcome = outcome([&run, &run].map(|run| (run, of_result(run))));
        assert!(outcome.statement.starts_with("It makes no difference in this run."));
        assert!(outcome.comparison.to_string().contains("no operation was recorded"));
    }
}
