//! Charts of utilisation, queue length and shed load.

use wrack_history::capacity::{QUEUE_LENGTH, SHED, UTILISATION};
use wrack_history::gate::Unit;

use super::context::RunContext;
use super::copies;
use super::panel::{Audience, Panel};
use crate::plot::lines::Lines;
use crate::text;

/// The series, title, unit and caption of each chart.
const CHARTS: [(&str, &str, Unit, &str); 3] = [
    (
        UTILISATION,
        "Utilisation",
        Unit::PerMillion,
        "The percentage of time that a node's workers were busy.",
    ),
    (
        QUEUE_LENGTH,
        "Queue length",
        Unit::Count,
        "The peak number of requests and peer messages waiting for a worker in each interval.",
    ),
    (
        SHED,
        "Shed load",
        Unit::Count,
        "The running total of messages that a node rejected or dropped because its queue was full.",
    ),
];

/// The panel; `None` if no node has a capacity.
pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let busiest = wrack_plain_text::capacity::lines(context.run).into_iter().next()?;
    let lead =
        text::paragraph(&format!("Over the whole run, {busiest}. No other node was busier."));
    let charts = CHARTS.map(|(id, title, unit, caption)| {
        let lines = copies::of(context, id);
        context.lines(Lines { id, title, caption, unit, limit: None, lines })
    });
    context.charts("capacity", "Capacity", Audience::OnCall, &lead, charts)
}
