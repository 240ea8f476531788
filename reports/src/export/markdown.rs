//! A run or a comparison as Markdown with its charts, for a pull request or a post-mortem.

use wrack_history::Run;
use wrack_history::comparison::Comparison;
use wrack_plain_text::objective;

use crate::graph::ChartFile;
use crate::headline::{self, Headline};
use crate::html::context::RunContext;
use crate::html::objectives;
use crate::html::sweep::comparison::curve;
use crate::plain::{markdown, markdown_code, markdown_prose};
use crate::sweep::{comparison as words, figures};
use crate::{cause, summary, text, text_table};

/// By this first line, Wrack knows a file that it may replace.
const MARK: &str = "<!-- wrack export -->";

/// A Markdown page, and the charts that it expects in its folder.
pub struct Illustrated {
    /// The page.
    pub text: String,
    /// The charts, in the order of the page.
    pub charts: Vec<ChartFile>,
}

impl Illustrated {
    /// The page for a place that has no files beside it.
    pub fn without_charts(self) -> String {
        let lines = self.charts.iter().map(|chart| format!("\n{}\n", chart.markdown()));
        lines.fold(self.text, |text, line| text.replace(&line, ""))
    }

    /// The page of these paragraphs, followed by its charts.
    fn new(mut paragraphs: Vec<String>, charts: Vec<ChartFile>) -> Self {
        paragraphs.extend(charts.iter().map(ChartFile::markdown));
        Self { text: format!("{MARK}\n{}\n", paragraphs.join("\n\n")), charts }
    }
}

/// The verdict, the cause and the SLOs of a run. The names of the charts begin with `stem`.
pub fn of_run(run: &Run, stem: &str) -> Illustrated {
    let title = if run.title.is_empty() { &run.scenario } else { &run.title };
    let finding = match (summary::first_anomaly(run), objective::leading_miss(run)) {
        (Some(anomaly), _) => summary::finding(anomaly),
        (None, Some(place)) => objective::finding(&run.slos[place]),
        (None, None) => headline::statement(run),
    };
    let mut paragraphs = vec![
        format!("## {}", markdown(title)),
        format!("**{}**: {}", Headline::of(run).word(), markdown_prose(&finding)),
    ];
    if let Some(cause) = cause::leading(run) {
        paragraphs.push(markdown_prose(&cause.summary));
        let steps = cause
            .steps
            .iter()
            .zip(1..)
            .map(|(step, number)| format!("{number}. {}", markdown_prose(&step.text)));
        paragraphs.extend(Some(Vec::from_iter(steps).join("\n")).filter(|steps| !steps.is_empty()));
    }
    let slos = objective::worst_first(run);
    if !slos.is_empty() {
        let mut table = vec![Vec::from(["SLO", "result", "measured", "target"].map(String::from))];
        table.extend(slos.iter().map(|(_, slo)| {
            let result =
                slo.met.map_or("unknown", |is_met| if is_met { "met" } else { "**missed**" });
            vec![
                markdown(&slo.name),
                result.into(),
                markdown(&objective::observed(slo)),
                markdown(&objective::target(slo)),
            ]
        }));
        paragraphs.push(text_table::markdown(&table).trim_end().into());
    }
    paragraphs.push(format!("Repeat it with {}.", markdown_code(&run.replay)));
    let context = RunContext::of(run, "");
    let over_time = slos.iter().filter(|(place, _)| run.picture.curve(*place).is_some());
    let charts = over_time.filter_map(|(place, slo)| {
        let graph = objectives::chart(&context, *place)?;
        Some(ChartFile {
            name: format!("{stem}-slo-{}", place + 1),
            title: text::paragraph(&slo.name),
            graph,
        })
    });
    Illustrated::new(paragraphs, charts.collect())
}

/// The answer and the first table of a comparison. A comparison of one key also has a chart for each metric of that table.
pub fn of_comparison(comparison: &Comparison, stem: &str) -> Illustrated {
    let metrics = words::key_metrics(comparison);
    let headings = metrics.iter().map(|metric| markdown(&figures::heading(&metric.name)));
    let mut table =
        vec![Vec::from_iter(["configuration".into(), "result".into()].into_iter().chain(headings))];
    for point in &comparison.points {
        let mut row = vec![
            markdown(&words::configuration_name(comparison, point)),
            words::outcome(point).into(),
        ];
        row.extend(
            metrics
                .iter()
                .map(|metric| markdown(&words::human::median(point, &metric.name).to_string())),
        );
        table.push(row);
    }
    let notes = words::reasons(comparison).into_iter().chain(words::notes(comparison));
    let notes = notes.map(|note| format!("- {}", markdown_prose(&text::full_sentence(&note))));
    let paragraphs = vec![
        format!("## {}", markdown(&comparison.title)),
        format!(
            "{} The values are medians of {}.",
            markdown_prose(&words::answer(comparison)),
            words::seeds(comparison)
        ),
        text_table::markdown(&table).trim_end().into(),
        Vec::from_iter(notes).join("\n"),
    ];
    let drawn = metrics.iter().zip(1..).filter(|_| comparison.axes.len() == 1);
    let charts = drawn.filter_map(|(metric, number)| {
        let graph = curve::draw(comparison, &metric.name)?;
        Some(ChartFile {
            name: format!("{stem}-metric-{number}"),
            title: figures::heading(&metric.name),
            graph,
        })
    });
    Illustrated::new(paragraphs, charts.collect())
}
