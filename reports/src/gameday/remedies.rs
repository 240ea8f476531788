//! What each remedy of a step would have changed with the same seed: guarantees, figures, objectives and charts.

use askama::Template;
use wrack_history::run::Slo;
use wrack_history::{Run, Verdict};
use wrack_plain_text::objective;

use super::board::plot::Plot;
use super::dashboard::{Chart, Line};
use super::figures::Figure;
use super::play::TIME_TO_MITIGATE;
use super::reveal::Faults;
use super::{Recording, RemedyRun, StepRuns};
use crate::graph::axis::Axis;
use crate::plot::band::bands;
use crate::{headline, summary, text};

#[derive(Template)]
#[template(path = "gameday-remedies.html")]
pub(super) struct Remedies<'a> {
    seed: String,
    not_deterministic: bool,
    /// The title of each, and its comparison or why it did not run.
    all: Vec<(&'a str, Result<Comparison<'a>, &'a str>)>,
}

struct Comparison<'a> {
    statement: String,
    rows: Vec<Row>,
    faults: Faults,
    plots: Vec<Plot>,
    replay: &'a str,
}

struct Row {
    name: String,
    /// As played, and with the remedy.
    figures: [Figure; 2],
}

#[derive(Clone, Copy)]
struct Side<'a> {
    run: &'a Run,
    recording: &'a Recording,
}

impl<'a> Remedies<'a> {
    pub fn of(StepRuns { run, remedies, evidence, .. }: &'a StepRuns) -> Self {
        let one = |(index, remedy): (usize, &'a RemedyRun)| {
            let compared = remedy.run.as_ref().map(|changed| {
                let observed = evidence.as_ref().and_then(|evidence| {
                    Some([&evidence.recording, evidence.remedies.get(index)?.as_ref()?])
                });
                // Both runs must be measured in the same way.
                match observed {
                    Some(recordings) => compare(run, changed, recordings),
                    None => {
                        compare(run, changed, [run, changed].map(Recording::of_result).each_ref())
                    }
                }
            });
            (remedy.title.as_str(), compared.map_err(String::as_str))
        };
        Self {
            seed: run.whole_seed().to_string(),
            not_deterministic: run.not_deterministic,
            all: remedies.iter().enumerate().map(one).collect(),
        }
    }
}

fn compare<'a>(played: &Run, run: &'a Run, recordings: [&Recording; 2]) -> Comparison<'a> {
    let played = Side { run: played, recording: recordings[0] };
    let remedy = Side { run, recording: recordings[1] };
    let is_same = !run.not_deterministic && run.trace_hash == played.run.trace_hash;
    let same = if is_same { "It makes no difference in this run. " } else { "" };
    let rows = rows([played, remedy]);
    let recovery = rows.iter().find(|row| row.name == TIME_TO_MITIGATE).expect("each run has it");
    let [before, after] = recovery.figures.each_ref().map(|figure| &figure.value);
    Comparison {
        statement: format!(
            "{same}{TIME_TO_MITIGATE}: {before} → {after}. {}",
            headline::statement(run)
        ),
        rows,
        faults: Faults::of(run),
        plots: plots([played, remedy]),
        replay: &run.replay,
    }
}

fn rows(sides: [Side<'_>; 2]) -> Vec<Row> {
    let mut rows = Vec::<Row>::new();
    for (column, side) in sides.into_iter().enumerate() {
        for (name, figure) in figures(side) {
            let index = rows.iter().position(|row| row.name == name).unwrap_or_else(|| {
                rows.push(Row { name, figures: [(); 2].map(|()| Figure::new("not measured", "")) });
                rows.len() - 1
            });
            rows[index].figures[column] = figure;
        }
    }
    rows
}

fn figures(Side { run, recording }: Side<'_>) -> Vec<(String, Figure)> {
    let of_objective = |slo: &Slo| {
        let word = slo.met.map_or("unknown", |is_met| if is_met { "met" } else { "missed" });
        let note = format!("{}; must be {}", objective::observed(slo), slo.objective);
        (format!("SLO {}", slo.name), Figure::new(word, note))
    };
    let all = [("Guarantees", guarantees(run))].into_iter().chain(recording.figures.0.clone());
    let all = all.map(|(name, figure)| (name.into(), figure));
    all.chain(run.slos.iter().map(of_objective)).collect()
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

/// Each chart that either run has, with one line for each run.
fn plots([played, remedy]: [Side<'_>; 2]) -> Vec<Plot> {
    let [before, after] = [played, remedy].map(|side| &side.recording.dashboard);
    let sides = [("with the remedy", after), ("as played", before)];
    let end_ns = before.intervals.end_ns().max(after.intervals.end_ns());
    let axis = Axis::time(end_ns).with_faults(&bands(remedy.run), None);
    let plot = |chart: &Chart| {
        let lines = sides.map(|(name, dashboard)| {
            let values = dashboard.chart(chart.title).map(Chart::combined).unwrap_or_default();
            (Line { name: name.into(), values }, dashboard.intervals)
        });
        Plot::with_lines(chart, &lines.each_ref().map(|(line, it)| (line, *it)), &axis)
    };
    let new = after.charts.iter().filter(|chart| before.chart(chart.title).is_none());
    before.charts.iter().chain(new).map(plot).collect()
}
