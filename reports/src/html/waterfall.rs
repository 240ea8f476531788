//! The path of one typical bad request, as a tracing tool draws it.

use askama::Template;
use wrack_history::Run;
use wrack_history::waterfall::{Span, WaitKind};
use wrack_plain_text::objective::path;
use wrack_plain_text::text::short_duration;

/// Deeper calls are not indented any further.
const DEPTH_MAX: u8 = 8;

#[derive(Template)]
#[template(path = "waterfall.html")]
pub(super) struct Waterfall {
    title: String,
    rows: Vec<Row>,
}

struct Row {
    label: String,
    /// Its class in the style sheet.
    kind: &'static str,
    depth: u8,
    /// Whether it stands for several spans, with gaps between them.
    is_merged: bool,
    /// The start and the length of its bar, in percent.
    left: String,
    width: String,
    time: String,
}

impl Waterfall {
    /// The waterfall of the SLO at this place, if it has one.
    pub(super) fn of(run: &Run, place: usize) -> Option<Self> {
        let waterfall = run.picture.objectives.get(place)?.waterfall.as_ref()?;
        let length_ns = waterfall.length_ns().max(1);
        let percent =
            |ns: u64| format!("{:.1}", ns.min(length_ns) as f64 * 100.0 / length_ns as f64);
        let row = |span: &Span| {
            let is_failure = span.wait.kind.is_failure();
            let kind = match span.wait.kind {
                _ if is_failure => "failure",
                WaitKind::Call(_) => "call",
                _ if span.spent_ns >= length_ns / 5 => "long",
                _ => "short",
            };
            Row {
                label: path::label(run, span),
                kind,
                depth: span.depth.min(DEPTH_MAX),
                is_merged: span.count > 1,
                left: percent(span.from_ns.saturating_sub(waterfall.from_ns)),
                // Even an instant gets a visible mark.
                width: percent(span.to_ns.saturating_sub(span.from_ns).max(length_ns / 200)),
                time: if is_failure { String::new() } else { short_duration(span.spent_ns) },
            }
        };
        Some(Self {
            title: path::title(waterfall),
            rows: waterfall.spans.iter().map(row).collect(),
        })
    }
}
