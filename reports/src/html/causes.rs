//! When the anomaly became likely: the share of continuations of the run that end in it.

use wrack_history::gate::Unit;
use wrack_history::picture::{Causes, Decisive};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::plot::lines::{Line, Lines};
use crate::text;

pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let causes = context.run.picture.causes.as_ref()?;
    let points: Vec<(u64, i64)> =
        causes.curve.iter().map(|one| (one.ns, one.per_million())).collect();
    let chart = context.lines(Lines {
        id: "causes-over-time",
        title: "Chance of ending in the anomaly",
        caption: "Wrack continued the run from several points in time with different random choices, and counted how many continuations ended in the anomaly.",
        unit: Unit::PerMillion,
        limit: None,
        lines: vec![Line::new("chance", points)],
    });
    context.charts("causes", "When it became likely", Audience::OnCall, &lead(causes), [chart])
}

/// `RAFT became likely with: n2 restarts at 5.766 s (24% → 60% of the continuations)`.
fn lead(causes: &Causes) -> String {
    let event = |event: &Decisive| {
        let (before, after) = (event.before.percent(), event.after.percent());
        let what = text::paragraph(&event.what);
        format!("{what} at {} ({before} → {after} of the continuations)", text::moment(event.ns))
    };
    let events: Vec<String> = causes.decisive.iter().map(event).collect();
    match events.is_empty() {
        true => format!("{}.", text::label(&causes.without_event())),
        false => format!("The anomaly became likely with: {}.", events.join("; ")),
    }
}
