//! Measures a run that nobody plays, with the score of an exercise.

use wrack_explain::picture::observation;
use wrack_guarantees::Code;
use wrack_history::monitoring::Observation;
use wrack_history::served::{Ending, longest_recovery, time_without_service};
use wrack_history::{Run, Verdict};
use wrack_plain_text::text;
use wrack_reports::play::{Charts, Figure, Recording};
use wrack_runner::{Case, Catalogue};
use wrack_scenario::{Alerting, Plan};

use crate::day::incident;
use crate::score::{Baseline, Mitigation, Score, TIME_TO_MITIGATE};

/// Observes and measures a run, if running its design again gives the same run.
pub fn observed(plan: &Plan, run: &Run, designs: &Catalogue) -> Option<(Observation, Recording)> {
    let Plan { scenario, variant, .. } = plan;
    let design = scenario.subject.is_none().then(|| designs.of(scenario))?;
    let case = Case { scenario, design, variant };
    let mut observed = case.is_cheap_to_repeat().then(|| observation::repeat(case, run))?;
    if observed.run.trace_hash != run.trace_hash || observed.monitoring.traffic.is_empty() {
        return None;
    }
    // The pages must show the alerts by which the step's signals were judged.
    observed.run.picture.budget.clone_from(&run.picture.budget);
    let baseline = incident::baseline(case, designs, run.seed).ok();
    let recording = measure(&observed, Charts::new(&observed), baseline, scenario.alert);
    Some((observed, recording))
}

/// Measures a run that cannot be repeated.
pub fn of_result(run: &Run) -> Recording {
    let observation = Observation { run: run.clone(), ..Observation::default() };
    measure(&observation, Charts::of_result(run), None, None)
}

/// Measures a run until its load ends. Without a baseline, it is compared with the time before its first fault.
fn measure(
    observation: &Observation,
    charts: Charts,
    baseline: Option<Baseline>,
    alerting: Option<Alerting>,
) -> Recording {
    let run = &observation.run;
    let baseline = baseline.unwrap_or_else(|| Baseline::before_faults(observation, &charts));
    let score = Score::new(observation, &charts, &baseline, alerting, run.phases.quiet_end_ns);
    let mut figures = score.figures(score.origin_ns().unwrap_or(0));
    let is_unnoticed = score.mitigation == Mitigation::NoSymptom || !score.sees_complaints();
    if run.verdict == Verdict::Invalid && is_unnoticed {
        for (_, figure) in figures.iter_mut().filter(|(name, _)| *name == TIME_TO_MITIGATE) {
            figure.note += " A guarantee was violated, which this metric does not show.";
        }
    }
    if run.actions.is_empty() && matches!(score.mitigation, Mitigation::At(_)) {
        for (_, figure) in figures.iter_mut().filter(|(name, _)| *name == TIME_TO_MITIGATE) {
            figure.note += " Nobody responded: the symptoms ended by themselves.";
        }
    }
    figures.extend([
        ("First symptom".into(), first_symptom(&score)),
        ("Recovery after the fault ended".into(), recovery(run)),
        ("Time without service".into(), without_service(run)),
    ]);
    Recording { charts, figures }
}

fn first_symptom(score: &Score) -> Figure {
    let value = score.first_symptom_ns.map(|ns| format!("at {}", text::short_duration(ns)));
    let origin = text::short_duration(score.origin_ns().unwrap_or(0));
    let note = format!("(the times to the first alert and to mitigate count from {origin})");
    Figure::new(value.unwrap_or("none".into()), note)
}

fn recovery(run: &Run) -> Figure {
    let Some(recovery) = longest_recovery(run) else {
        return match run.first_fault_ns() {
            Some(_) => Figure::new("unknown", "no fault ended during the load"),
            None => Figure::new("does not apply", "no fault was injected"),
        };
    };
    let figure = match recovery.ending {
        Ending::NotNeeded => Figure::new("0 s", "the service was up when the fault ended"),
        Ending::Interrupted => Figure::new("interrupted", recovery.to_string()),
        Ending::NotRecovered => Figure::new("never recovered", recovery.to_string()),
        Ending::Recovered => {
            Figure::new(text::short_duration(recovery.took_ns), recovery.to_string())
        }
    };
    match run.anomalies().any(|anomaly| anomaly.code == Code::Live) && recovery.is_over() {
        true => Figure::new("incomplete", format!("liveness is violated; {recovery}")),
        false => figure,
    }
}

fn without_service(run: &Run) -> Figure {
    if run.history.operations.is_empty() {
        return Figure::new("unknown", "no operation was recorded");
    }
    let outages = time_without_service(run);
    let lasts = outages.last().is_some_and(|last| last.to_ns >= run.phases.quiet_end_ns);
    let total = text::short_duration(outages.iter().map(|one| one.to_ns - one.from_ns).sum());
    let note = "periods of over a second in which no request succeeds";
    Figure::new(if lasts { format!("at least {total}") } else { total }, note)
}
