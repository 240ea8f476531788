//! The whole run in one picture: faults, anomalies and alerts above the throughput.

use askama::Template;
use wrack_plain_text::objective::leading_miss;

use super::context::RunContext;
use crate::plot::{Canvas, Chart, latency, strip, throughput};

/// With plots of this height, the picture fits on the first screen below the verdict.
const HEIGHT: u32 = 80;

#[derive(Template)]
#[template(path = "overview.html")]
pub(super) struct Overview {
    strip: Option<String>,
    charts: Vec<Chart>,
}

impl Overview {
    /// Latency takes the space that a run without an anomaly or a miss has left.
    pub(super) fn of(context: &RunContext<'_>) -> Self {
        if !context.timed {
            return Self { strip: None, charts: Vec::new() };
        }
        let prefix = &context.id("overview-");
        let canvas = &Canvas { prefix, height: HEIGHT, ..context.canvas() };
        let mut charts = Vec::from_iter(throughput::chart(canvas, &context.bins));
        if context.run.anomalies().next().is_none() && leading_miss(context.run).is_none() {
            charts.extend(latency::chart(canvas, &context.bins));
        }
        Self { strip: strip::drawing(canvas, context.run), charts }
    }
}
