//! The objectives of a sweep, those that are not as expected first.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use askama::Template;
use wrack_history::gameday::Standing;
use wrack_history::sort::OrderBy;

use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::sweep::{Sweep, SweepObjective};
use crate::text;

/// The headline names this many missed SLOs, and counts the others.
const NAMED_MAX: usize = 3;

#[derive(Template)]
#[template(path = "sweep-objectives.html")]
struct Objectives<'a> {
    rows: Vec<Row<'a>>,
}

struct Row<'a> {
    mark: Mark,
    /// Absent if the sweep has only one.
    group: Option<String>,
    objective: &'a SweepObjective,
}

pub(super) fn panel(sweep: &Sweep) -> Option<Panel> {
    let mut rows = Vec::new();
    for group in &sweep.groups {
        let name = (sweep.groups.len() > 1).then(|| group.name());
        let row = |objective| Row { mark: mark(objective), group: name.clone(), objective };
        rows.extend(group.objectives.iter().map(row));
    }
    rows.order_by(|row| Reverse(row.objective.standing));
    (!rows.is_empty())
        .then(|| Panel::new("sweep-objectives", "SLOs", Audience::Executive, Objectives { rows }))
}

/// `Missed the SLO for availability.`, if a miss fails the sweep.
pub(super) fn missed(sweep: &Sweep) -> Option<String> {
    let all = sweep.groups.iter().flat_map(|group| &group.objectives);
    let missed = all.filter(|slo| slo.standing == Standing::NotAsExpected && !slo.is_miss_expected);
    let names = BTreeSet::from_iter(missed.map(|slo| text::metric_name(&slo.name)));
    let noun = match names.len() {
        0 => return None,
        1 => "SLO",
        _ => "SLOs",
    };
    Some(format!("Missed the {noun} for {}.", text::list(&text::first_few(names, NAMED_MAX))))
}

/// ` SLOs: 1 missed and 2 met.`; empty without objectives.
pub(super) fn statement(sweep: &Sweep) -> String {
    let mut all = Vec::from_iter(sweep.groups.iter().flat_map(|group| &group.objectives));
    all.order_by(|one| (Reverse(one.standing), one.is_miss_expected));
    let alike = all.chunk_by(|one, next| mark(one).word == mark(next).word);
    let counts = Vec::from_iter(alike.map(|all| format!("{} {}", all.len(), mark(all[0]).word)));
    if counts.is_empty() { String::new() } else { format!(" SLOs: {}.", text::list(&counts)) }
}

fn mark(objective: &SweepObjective) -> Mark {
    match (objective.standing, objective.is_miss_expected) {
        (Standing::AsExpected, false) => Mark::good("met"),
        (Standing::AsExpected, true) => Mark::good("missed as expected"),
        (Standing::NotAsExpected, false) => Mark::bad("missed"),
        (Standing::NotAsExpected, true) => Mark::bad("unexpectedly met"),
        (Standing::Open | Standing::Unknown, _) => Mark::doubt("unknown"),
    }
}
