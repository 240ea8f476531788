//! The charts and metrics of a recorded run, which the engine of `wrack play` measures.

use std::fmt;

use askama::Template;
use wrack_history::monitoring::Observation;
use wrack_history::served::{Ending, longest_recovery, time_without_service};
use wrack_history::{Run, Verdict};
use wrack_scenario::Alerting;

use super::dashboard::Dashboard;
use super::play::{Baseline, Charts, Mitigation, Score, TIME_TO_MITIGATE};
use crate::text;

/// What the offline pages show of one run.
#[derive(Clone)]
pub struct Recording {
    pub(super) dashboard: Dashboard,
    pub(super) figures: Figures,
}

#[derive(Clone, Template)]
#[template(path = "gameday-figures.html")]
pub(super) struct Figures(pub Vec<(&'static str, Figure)>);

/// A number, or a word that says why there is none, and what it counts.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Figure {
    pub value: String,
    pub note: String,
}

impl Recording {
    /// Measures a run until its load ends. Without a baseline, it is compared with the time before its first fault.
    pub fn new(
        observation: &Observation,
        baseline: Option<Baseline>,
        alerting: Option<Alerting>,
    ) -> Self {
        Self::measure(observation, Charts::new(observation), baseline, alerting)
    }

    /// Measures a run that cannot be repeated.
    pub(super) fn of_result(run: &Run) -> Self {
        let observation = Observation { run: run.clone(), ..Observation::default() };
        Self::measure(&observation, Charts::of_result(run), None, None)
    }

    fn measure(
        observation: &Observation,
        charts: Charts,
        baseline: Option<Baseline>,
        alerting: Option<Alerting>,
    ) -> Self {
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
        figures.extend([
            ("First symptom", first_symptom(&score)),
            ("Recovery after the fault ended", recovery(run)),
            ("Time without service", without_service(run)),
        ]);
        Self { dashboard: charts.dashboard, figures: Figures(figures) }
    }
}

impl Figure {
    pub fn new(value: impl Into<String>, note: impl Into<String>) -> Self {
        Self { value: value.into(), note: note.into() }
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.value, self.note).trim_end())
    }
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
    match run.anomalies().any(|anomaly| anomaly.code == "LIVE") && recovery.is_over() {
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
