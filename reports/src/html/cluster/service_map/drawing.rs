//! Draws parts and calls. Columns of parts alternate with columns of the labels of calls.

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::call_graph::PartType;
use wrack_history::service_map::ServiceMap;
use wrack_history::sort::OrderBy;

use super::super::track::Binding;
use super::calls::CallView;
use super::layers::{self, Grid};
use super::parts::PartView;

const USERS_WIDTH: i64 = 60;
/// The width of a label with a call's load, errors and latency.
pub(super) const LABEL_WIDTH: i64 = 164;
const GAP_BEFORE_LABEL_MAX: i64 = 140;
/// The average width of a letter in a part's name.
const LETTER_WIDTH: i64 = 8;
const LINE_HEIGHT: i64 = 14;
const MARGIN: i64 = 3;
const PAGE_WIDTH: i64 = 1_170;
/// A wider drawing scrolls, because its text would become too small if it shrank to the page.
const SHRUNK_WIDTH_MAX: i64 = 1_450;

/// The widths of one layer.
#[derive(Clone, Copy)]
struct Widths {
    part: i64,
    /// Links fan out before their labels, so they need more room there.
    gap_before_label: i64,
    label: i64,
    gap_after_label: i64,
}

impl Widths {
    /// For many layers. A label then has only the trouble of its call, and the table has the numbers.
    const COMPACT: Self = Self { part: 120, gap_before_label: 18, label: 62, gap_after_label: 14 };

    fn usual(label: i64) -> Self {
        Self { part: 136, gap_before_label: 32, label, gap_after_label: 24 }
    }

    fn pitch(self) -> i64 {
        self.part + self.gap_before_label + self.label + self.gap_after_label
    }
}

#[derive(Template)]
#[template(path = "service-map-drawing.html")]
pub(super) struct Drawing {
    width: i64,
    height: i64,
    is_compact: bool,
    users: Place,
    parts: Vec<DrawnPart>,
    calls: Vec<DrawnCall>,
}

#[derive(Clone, Copy)]
struct Place {
    x: i64,
    y: i64,
    width: i64,
    height: i64,
}

struct DrawnPart {
    /// The lines of its name.
    name: Vec<String>,
    kind: String,
    place: Place,
    outline: String,
    /// The rim of its cylinder takes some room.
    is_store: bool,
    class: Binding,
    lines: Vec<(&'static str, Binding)>,
}

struct DrawnCall {
    name: String,
    place: Place,
    /// Each path's class and shape.
    paths: Vec<(&'static str, String)>,
    class: Binding,
    lines: [(&'static str, Binding); 4],
}

/// The boxes through which a call runs.
struct Route {
    label: usize,
    /// Each chain runs from left to right, and its class says which end has an arrow.
    chains: Vec<(&'static str, Vec<usize>)>,
}

impl Drawing {
    /// Draws these calls with their parts. If it `has_all_parts`, it also draws the parts without any call.
    pub(super) fn new(
        map: &ServiceMap,
        parts: &[PartView],
        calls: &[&CallView],
        has_all_parts: bool,
        label_width: i64,
    ) -> Self {
        let mut calls = calls.to_vec();
        calls.order_by(|view| view.position);
        let mut edges = Vec::new();
        for call in calls.iter().map(|view| &map.calls[view.position]) {
            edges.extend(call.to.iter().map(|to| (vertex(call.from), vertex(Some(*to)))));
        }
        let layers = layers::assign(parts.len() + 1, &edges);
        let depth = edges.iter().map(|(_, to)| layers[*to]).max().unwrap_or(0) as i64;
        let is_compact = label_width == LABEL_WIDTH
            && USERS_WIDTH + depth * Widths::usual(label_width).pitch() > SHRUNK_WIDTH_MAX;
        let widths = if is_compact { Widths::COMPACT } else { Widths::usual(label_width) };
        let name_lines =
            |part: &PartView| wrapped(&part.name, (widths.part / LETTER_WIDTH - 1) as usize);
        let mut grid = Grid::default();
        let mut boxes = BTreeMap::from([(0, grid.add(0, 2 * LINE_HEIGHT + 6))]);
        for (position, part) in parts.iter().enumerate() {
            let own = vertex(Some(position));
            if has_all_parts || edges.iter().any(|(from, to)| *from == own || *to == own) {
                let padding =
                    if map.parts[position].summary.kind == PartType::Store { 22 } else { 10 };
                let height =
                    (name_lines(part).len() + 1 + part.lines_max) as i64 * LINE_HEIGHT + padding;
                boxes.insert(own, grid.add(2 * layers[own], height));
            }
        }
        let routes = Vec::from_iter(calls.iter().map(|view| {
            let compact_lines = if map.calls[view.position].had_trouble() { 3 } else { 0 };
            let lines = if is_compact { compact_lines } else { view.lines_max };
            route(map, (view, lines), &boxes, &mut grid)
        }));
        let height = grid.arrange();
        let placed = Placed::new(&grid, widths);
        let drawn_part = |(vertex, number): (&usize, &usize)| {
            let part @ PartView { kind, class, lines, .. } = &parts[vertex - 1];
            let place = placed.place(*number);
            DrawnPart {
                name: name_lines(part),
                kind: kind.clone(),
                outline: outline(map.parts[vertex - 1].summary.kind, place),
                place,
                is_store: map.parts[vertex - 1].summary.kind == PartType::Store,
                class: class.clone(),
                lines: lines.clone(),
            }
        };
        let drawn_call = |(view, route): (&&CallView, Route)| DrawnCall {
            name: view.name.clone(),
            place: placed.place(route.label),
            paths: route.chains.iter().map(|(class, chain)| (*class, placed.path(chain))).collect(),
            class: view.class.clone(),
            lines: [
                ("load", view.load.clone()),
                ("detail", view.latency.clone()),
                ("call-trouble", view.trouble.clone()),
                ("detail", view.attempts.clone()),
            ],
        };
        let places = (0..grid.boxes.len()).map(|number| placed.place(number));
        Self {
            width: places.map(|place| place.x + place.width).max().unwrap_or(0) + MARGIN,
            height,
            is_compact,
            users: placed.place(0),
            parts: boxes.iter().skip(1).map(drawn_part).collect(),
            calls: calls.iter().zip(routes).map(drawn_call).collect(),
        }
    }

    pub(super) fn call_count(&self) -> usize {
        self.calls.len()
    }
}

impl DrawnCall {
    /// Whether its arrow points against the direction of the drawing, which its label then repeats.
    fn is_leftward(&self) -> bool {
        self.paths.iter().any(|(class, _)| *class == "backward")
    }
}

/// A name in lines of at most this many characters, broken after a dash or an underscore where possible.
fn wrapped(name: &str, chars_max: usize) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for word in name.split_inclusive(['-', '_']) {
        for piece in Vec::from_iter(word.chars()).chunks(chars_max) {
            match lines.last_mut().filter(|line| line.chars().count() + piece.len() <= chars_max) {
                Some(line) => line.extend(piece),
                None => lines.push(piece.iter().collect()),
            }
        }
    }
    lines
}

/// Users are vertex 0.
fn vertex(part: Option<usize>) -> usize {
    part.map_or(0, |position| position + 1)
}

/// Adds the label and the links of a call. The arrow of a consumer points from the queue, as its events flow.
fn route(
    map: &ServiceMap,
    (view, lines): (&CallView, usize),
    boxes: &BTreeMap<usize, usize>,
    grid: &mut Grid,
) -> Route {
    let call = &map.calls[view.position];
    let caller = boxes[&vertex(call.from)];
    let callees = Vec::from_iter(call.to.iter().map(|to| boxes[&vertex(Some(*to))]));
    let own = grid.boxes[caller].column;
    let nearest = callees.iter().map(|callee| grid.boxes[*callee].column).min().unwrap_or(own);
    let column = if nearest > own { nearest - 1 } else { nearest + 1 };
    let label = grid.add(column, lines as i64 * LINE_HEIGHT + 6);
    let ends = callees.into_iter().map(|callee| (callee, !call.is_consumer));
    let mut chains = Vec::new();
    for (end, has_arrow) in ends.chain([(caller, call.is_consumer)]) {
        let is_left = grid.boxes[end].column < column;
        let chain = if is_left { grid.join(end, label) } else { grid.join(label, end) };
        let arrow = if is_left { "backward" } else { "forward" };
        chains.push((if has_arrow { arrow } else { "" }, chain));
    }
    Route { label, chains }
}

/// An arranged grid with the horizontal positions of its columns.
struct Placed<'a> {
    grid: &'a Grid,
    widths: Widths,
}

impl<'a> Placed<'a> {
    /// A narrow drawing gives the spare width of the page to its links.
    fn new(grid: &'a Grid, mut widths: Widths) -> Self {
        let layers = grid.boxes.iter().map(|one| one.column.div_ceil(2)).max().unwrap_or(0);
        let spare = (PAGE_WIDTH - USERS_WIDTH - 2 * MARGIN) / layers.max(1) as i64 - widths.pitch();
        widths.gap_before_label =
            (widths.gap_before_label + spare.max(0)).min(GAP_BEFORE_LABEL_MAX);
        Self { grid, widths }
    }

    fn place(&self, number: usize) -> Place {
        let one = &self.grid.boxes[number];
        let Widths { part, gap_before_label, label, .. } = self.widths;
        let part_x = MARGIN + USERS_WIDTH - part + (one.column / 2) as i64 * self.widths.pitch();
        let (x, width) = match one.column {
            0 => (MARGIN, USERS_WIDTH),
            column if column.is_multiple_of(2) => (part_x, part),
            _ => (part_x + part + gap_before_label, label),
        };
        Place { x, y: one.y - one.height / 2, width, height: one.height }
    }

    /// A curve from each box of a chain to the next. It crosses placeholders in a straight line, and ends straight for the arrow.
    fn path(&self, chain: &[usize]) -> String {
        const STRAIGHT: i64 = 7;
        let mut path = String::new();
        for pair in chain.windows(2) {
            let left = self.place(pair[0]);
            let from_x = left.x + left.width;
            let to_x = self.place(pair[1]).x;
            let [from_y, to_y] = [pair[0], pair[1]].map(|number| self.grid.boxes[number].y);
            let middle = from_x.midpoint(to_x);
            let start = if path.is_empty() { 'M' } else { 'L' };
            path += &format!(
                "{start}{from_x} {from_y}h{STRAIGHT}C{middle} {from_y} {middle} {to_y} {} {to_y}H{to_x}",
                to_x - STRAIGHT
            );
        }
        path
    }
}

/// Each kind of part has a shape of its own.
fn outline(kind: PartType, Place { x, y, width, height }: Place) -> String {
    let half = height / 2;
    let [right, bottom] = [x + width, y + height];
    let rounded = |radius: i64| {
        let corner = |dx: i64, dy: i64| format!("a{radius} {radius} 0 0 1 {dx} {dy}");
        format!(
            "M{} {y}H{}{}V{}{}H{}{}V{}{}z",
            x + radius,
            right - radius,
            corner(radius, radius),
            bottom - radius,
            corner(-radius, radius),
            x + radius,
            corner(-radius, -radius),
            y + radius,
            corner(radius, -radius),
        )
    };
    match kind {
        PartType::Service | PartType::Relay => rounded(6),
        PartType::Cache => rounded(half.min(22)),
        PartType::Balancer => {
            format!("M{x} {}l10 -{half}H{}l10 {half}l-10 {half}H{}z", y + half, right - 10, x + 10)
        }
        PartType::Queue => {
            format!("M{x} {y}H{right}V{bottom}H{x}zM{} {y}V{bottom}m5 0V{y}", right - 10)
        }
        PartType::External => format!("M{x} {y}H{}l12 12V{bottom}H{}l-12 -12z", right - 12, x + 12),
        PartType::Store => {
            let arc = |dx: i64| format!("a{} 5 0 0 1 {dx} 0", width / 2);
            let [top, base] = [arc(width), arc(-width)];
            format!("M{x} {}{top}V{}{base}zm{width} 0{base}", y + 5, bottom - 5)
        }
    }
}
