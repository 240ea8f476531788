//! The architecture in a design review: each call with its usual rate, and each part with the numbers of its findings.

use std::collections::BTreeMap;

use askama::Template;
use wrack_history::service_map::{MappedCall, MappedPart, ServiceMap};
use wrack_plain_text::calls;

use super::super::track::Binding;
use super::calls::CallView;
use super::drawing::Drawing;
use super::parts::{PartView, kind};
use crate::text;

const LABEL_WIDTH: i64 = 44;

/// The drawing as SVG. `findings` has the numbers for each part's name.
pub(crate) fn drawing(map: &ServiceMap, findings: &BTreeMap<&str, Vec<usize>>) -> String {
    let part = |part: &MappedPart| {
        let numbers = findings.get(part.summary.name.as_str()).into_iter().flatten();
        let numbers = Vec::from_iter(numbers.map(usize::to_string)).join(", ");
        let is_marked = !numbers.is_empty();
        PartView {
            name: text::label(&part.summary.name),
            kind: kind(&part.summary),
            class: fixed(if is_marked { "is-faulty" } else { "" }),
            lines: Vec::from_iter(is_marked.then(|| ("alarm", fixed(format!("▲ {numbers}"))))),
            lines_max: is_marked.into(),
        }
    };
    let call = |(position, call): (usize, &MappedCall)| CallView {
        position,
        name: calls::name(map, call),
        class: fixed(""),
        load: fixed(calls::rate(&call.total, map.length_ns())),
        latency: fixed(""),
        trouble: fixed(""),
        attempts: fixed(""),
        lines_max: 1,
        total: Default::default(),
    };
    let parts = Vec::from_iter(map.parts.iter().map(part));
    let calls = Vec::from_iter(map.calls.iter().enumerate().map(call));
    let drawing = Drawing::new(map, &parts, &Vec::from_iter(&calls), true, LABEL_WIDTH);
    drawing.render().expect("a template renders into memory")
}

/// A text that does not change. The page has no script that would read its track.
fn fixed(text: impl Into<String>) -> Binding {
    Binding { text: text.into(), track: 0 }
}
