//! The sequence diagram of an anomaly.
//!
//! It is an ordered list that `diagram.css` lays out as lanes and arrows. So its labels keep their size and wrap on a phone,
//! and a screen reader reads it row by row.

use askama::Template;
use wrack_history::Anomaly;
use wrack_history::diagram::{Lane, Row, Shape, Tone};
use wrack_history::duration::MILLISECOND;

use super::context::RunContext;
use crate::text;

#[derive(Template)]
#[template(path = "diagram.html")]
pub(super) struct Figure {
    lanes: Vec<String>,
    rows: Vec<DrawnRow>,
}

struct DrawnRow {
    ns: u64,
    /// Its time, or its number if the history has no times that are long enough to show.
    at: String,
    classes: String,
    /// What the position of the row tells a sighted reader: `n1 to n2`.
    place: String,
    is_lost: bool,
    is_violation: bool,
    label: String,
    expected: Option<String>,
}

pub(super) fn figure(context: &RunContext<'_>, anomaly: &Anomaly) -> Figure {
    let run = context.run;
    let rows = wrack_plain_text::diagram::rows(run, anomaly);
    let lanes = lanes(context, &rows);
    let has_times = context.timed && rows.iter().any(|row| row.ns >= MILLISECOND);
    let draw = |(number, row): (usize, Row)| DrawnRow {
        ns: row.ns,
        at: if has_times { text::moment(row.ns) } else { format!("{number}.") },
        classes: classes(&row, &lanes),
        place: Vec::from_iter(row.shape.lanes().into_iter().map(|lane| name(context, lane)))
            .join(" to "),
        is_lost: matches!(row.shape, Shape::Arrow { is_lost: true, .. }),
        is_violation: row.tone == Tone::Violation,
        label: row.label,
        expected: row.expected,
    };
    Figure {
        rows: (1..).zip(rows).map(draw).collect(),
        lanes: lanes.iter().map(|lane| name(context, *lane)).collect(),
    }
}

/// The lanes from left to right: servers in order of appearance with their peers beside them, and each client on the side of its server.
fn lanes(context: &RunContext<'_>, rows: &[Row]) -> Vec<Lane> {
    let run = context.run;
    let is_server = |lane: &Lane| match lane {
        Lane::Node(node) => usize::from(*node) + (run.clients as usize) < run.nodes.len(),
        Lane::Process(_) => false,
        Lane::System => true,
    };
    let mut all = Vec::new();
    for lane in rows.iter().flat_map(|row| row.shape.lanes()) {
        if !all.contains(&lane) {
            all.push(lane);
        }
    }
    let group = |lane: &Lane| name(context, *lane).trim_end_matches(char::is_numeric).to_owned();
    let mut servers = Vec::from_iter(all.iter().copied().filter(is_server));
    servers.sort_by_cached_key(|lane| all.iter().position(|first| group(first) == group(lane)));
    let mut left = Vec::new();
    let mut right = Vec::new();
    for client in all.into_iter().filter(|lane| !is_server(lane)) {
        let own = rows.iter().map(|row| row.shape.lanes()).filter(|ends| ends.contains(&client));
        let server = own.flatten().find_map(|end| servers.iter().position(|lane| *lane == end));
        let server = server.unwrap_or(0);
        if left.len() + server < right.len() + servers.len() - server {
            left.push(client);
        } else {
            right.insert(0, client);
        }
    }
    [left, servers, right].concat()
}

fn name(context: &RunContext<'_>, lane: Lane) -> String {
    let run = context.run;
    match lane {
        Lane::Node(node) => text::node(run, node),
        Lane::Process(process) => {
            let own = run.history.operations.iter().find(|operation| operation.process == process);
            let session =
                own.filter(|_| context.numbers_sessions).map(|operation| operation.session);
            format!("process {}", session.unwrap_or(process))
        }
        Lane::System => "the system".into(),
    }
}

fn classes(row: &Row, lanes: &[Lane]) -> String {
    let column = |wanted| lanes.iter().position(|lane| *lane == wanted).unwrap_or(0);
    let shape = match row.shape {
        Shape::Across => "across".into(),
        Shape::Note(lane) => format!("state from-{0} to-{0}", column(lane)),
        Shape::Arrow { from, to, is_lost } => {
            let direction = if column(from) > column(to) { " leftward" } else { "" };
            let fate = if is_lost { " dropped" } else { "" };
            format!("sent from-{} to-{}{direction}{fate}", column(from), column(to))
        }
    };
    let tone = match row.tone {
        Tone::Plain => "",
        Tone::Fault => " injected",
        Tone::Mistake => " mistake",
        Tone::Violation => " violation",
    };
    shape + tone
}
