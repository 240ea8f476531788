//! What no seed of a sweep has reached, and which it has therefore not tested.

use askama::Template;

use crate::html::panel::{Audience, Panel};
use crate::sweep::{Sweep, SweepGroup, outages};
use crate::text;

/// Maximum number of names in a list. The folded panels have more.
const NAMES_MAX: usize = 8;
const GROUPS_MAX: usize = 10;

#[derive(Template)]
#[template(path = "sweep-unreached.html")]
struct Unreached {
    parts: Vec<Part>,
    groups_left_out: usize,
}

struct Part {
    /// Empty if it is about the whole sweep.
    name: String,
    gaps: Vec<Gap>,
}

struct Gap {
    what: &'static str,
    words: String,
}

pub(super) fn panel(sweep: &Sweep) -> Panel {
    let part = |group: &SweepGroup| Part {
        name: if sweep.groups.len() > 1 { group.name() } else { String::new() },
        gaps: gaps(group),
    };
    let mut parts = Vec::from_iter(sweep.groups.iter().map(part));
    parts.retain(|part| !part.gaps.is_empty());
    let groups_left_out = parts.len().saturating_sub(GROUPS_MAX);
    parts.truncate(GROUPS_MAX);
    let programs = sweep.functions.iter().map(|(heading, _)| heading.clone());
    let code = gap("Code", programs).map(|gap| Part { name: String::new(), gaps: vec![gap] });
    parts.extend(code);
    let body = Unreached { parts, groups_left_out };
    Panel::new("unreached", "Not tested", Audience::OnCall, body)
}

fn gaps(group: &SweepGroup) -> Vec<Gap> {
    let gaps = [
        gap("Search", group.search_gaps.iter().cloned()),
        gap("Faults never injected", group.never_injected.iter().cloned()),
        gap("Situations", group.unreached.iter().cloned()),
        gap("Outages", outages::untested(&group.outages)),
        gap("Faults without effect", group.ineffective.iter().cloned()),
        gap("Faults by role", group.unreached_cells.iter().cloned()),
        gap("Call sites", group.places.first().cloned()),
    ];
    gaps.into_iter().flatten().collect()
}

fn gap(what: &'static str, names: impl IntoIterator<Item = String>) -> Option<Gap> {
    let names = text::first_few(names.into_iter().map(|name| text::clip(&name, 200)), NAMES_MAX);
    (!names.is_empty()).then(|| Gap { what, words: names.join("; ") })
}
