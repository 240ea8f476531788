//! The whole run in one picture: faults, anomalies and alerts, throughput, latency and objectives.

use askama::Template;

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use super::slos;
use crate::plot::{Canvas, Chart, latency, strip, throughput};
use crate::text;

/// With plots of this height, the picture fits on the first screen below the verdict.
const HEIGHT: u32 = 104;

#[derive(Template)]
#[template(path = "overview.html")]
struct Overview {
    charts: Vec<Chart>,
    /// Each with its name and whether it was met.
    objectives: Vec<(String, Mark)>,
}

/// The panel; `None` if there is nothing to draw.
pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let canvas = &Canvas { prefix: &context.id("overview-"), height: HEIGHT, ..context.canvas() };
    let charts = [
        strip::chart(canvas, context.run),
        throughput::chart(canvas, &context.bins),
        latency::chart(canvas, &context.bins),
    ];
    let charts: Vec<Chart> = charts.into_iter().flatten().collect();
    let objectives = context.run.slos.iter().map(|slo| (text::label(&slo.name), slos::mark(slo)));
    let objectives = objectives.collect();
    (!charts.is_empty())
        .then(|| context.panel("overview", "", Audience::OnCall, Overview { charts, objectives }))
}
