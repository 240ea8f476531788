//! The sequence diagram of an anomaly.
//!
//! It is an ordered list that `diagram.css` lays out as lanes and arrows. So its labels keep their size and wrap on a phone,
//! and a screen reader reads it row by row.

use askama::Template;
use wrack_history::diagram::{Lane, Row, Shape, Tone};
use wrack_history::{Anomaly, Run};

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
    /// Its time, or its number if the history has no times.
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
    let lanes = lanes(run, &rows);
    let draw = |(number, row): (usize, Row)| DrawnRow {
        ns: row.ns,
        at: if context.timed { text::moment(row.ns) } else { format!("{number}.") },
        classes: classes(&row, &lanes),
        place: Vec::from_iter(row.shape.lanes().into_iter().map(|lane| name(run, lane)))
            .join(" to "),
        is_lost: matches!(row.shape, Shape::Arrow { is_lost: true, .. }),
        is_violation: row.tone == Tone::Violation,
        label: row.label,
        expected: row.expected,
    };
    Figure {
        rows: (1..).zip(rows).map(draw).collect(),
        lanes: lanes.iter().map(|lane| name(run, *lane)).collect(),
    }
}

/// The lanes from left to right: servers in order of appearance, and each client on the side of its server.
fn lanes(run: &Run, rows: &[Row]) -> Vec<Lane> {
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
    let servers = Vec::from_iter(all.iter().copied().filter(is_server));
    let mut left = Vec::new();
    let mut right = Vec::new();
    for client in all.into_iter().filter(|lane| !is_server(lane)) {
        let own = rows.iter().map(|row| row.shape.lanes()).filter(|ends| ends.contains(&client));
        let server = own.flatten().find_map(|end| servers.iter().position(|lane| *lane == end));
        let server = server.unwrap_or(0);
        if left.len() + server < right.len() + servers.len() - server {
            left.insert(0, client);
        } else {
            right.push(client);
        }
    }
    [left, servers, right].concat()
}

fn name(run: &Run, lane: Lane) -> String {
    match lane {
        Lane::Node(node) => text::node(run, node),
        Lane::Process(process) => format!("process {process}"),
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
