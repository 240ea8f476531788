//! The whole run in one picture: faults, violations and alerts above the throughput.

use askama::Template;
use wrack_history::extent::Extent;
use wrack_plain_text::extent;

use super::context::RunContext;
use crate::graph::Graph;
use crate::plot::{Canvas, strip, throughput};
use crate::text;

#[derive(Default, Template)]
#[template(path = "overview.html")]
pub(super) struct Overview {
    strip: Option<Graph>,
    throughput: Option<Graph>,
    caveat: Option<String>,
}

impl Overview {
    pub(super) fn of(context: &RunContext<'_>) -> Self {
        if !context.timed {
            return Self::default();
        }
        let canvas = &Canvas { is_compact: true, ..context.canvas() };
        let extents = extent::all(context.run);
        Self {
            strip: strip::graph(canvas, context.run, &extents),
            throughput: throughput::graph(canvas, &context.bins),
            caveat: caveat(&extents),
        }
    }
}

/// Without this warning, a fault with no mark would look harmless. `None` if every violation has a mark.
fn caveat(extents: &[Extent]) -> Option<String> {
    const GUARANTEES_MAX: usize = 4;
    let marks = |extent: &Extent| extent.marks.iter().map(|mark| mark.count).sum::<u64>();
    let marked: u64 = extents.iter().map(marks).sum();
    let known: u64 = extents.iter().map(|extent| extent.count).sum();
    let is_complete = extents.iter().all(|extent| extent.is_complete);
    if is_complete && marked >= known && extents.len() < 2 {
        return None;
    }
    let mut words = format!("{} marked", text::counted(marked, "violations"));
    // The verdict above counts only the violations of its own guarantee.
    if extents.len() > 1 {
        let shares = extents.iter().map(|extent| {
            format!("{} of {}", text::count(marks(extent)), text::name_of(&extent.code))
        });
        words += &format!(" ({})", text::list(&text::first_few(shares, GUARANTEES_MAX)));
    }
    if marked < known {
        words += &format!(", and {} without a known time", text::count(known - marked));
    }
    Some(words + if is_complete { "." } else { "; there may be more." })
}
