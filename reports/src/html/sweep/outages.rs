//! The outage matrix: which service a sweep has taken through which outage.

use std::collections::BTreeSet;
use std::mem::discriminant;

use askama::Template;
use wrack_history::duration::SECOND;
use wrack_history::outage_matrix::{LATE_NS, LONG_NS, Outage, OutageCount, OutageKind};

use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::sweep::outages::{kind_name, scope_name, tested};
use crate::sweep::{Sweep, SweepGroup};
use crate::text;

#[derive(Template)]
#[template(path = "sweep-outages.html")]
struct Outages {
    matrices: Vec<Matrix>,
    long_seconds: u64,
    late_seconds: u64,
}

struct Matrix {
    name: String,
    /// Each heading with the names of its columns.
    sections: Vec<(&'static str, Vec<String>)>,
    rows: Vec<(String, Vec<Cell>)>,
}

enum Cell {
    Tested(u64),
    Untested(Mark),
    NotPlanned,
}

pub(super) fn panel(sweep: &Sweep) -> Option<Panel> {
    let groups = Vec::from_iter(sweep.groups.iter().filter(|group| !group.outages.is_empty()));
    if groups.is_empty() {
        return None;
    }
    let cells = Vec::from_iter(groups.iter().flat_map(|group| group.outages.clone()));
    let body = Outages {
        matrices: groups.into_iter().map(matrix).collect(),
        long_seconds: LONG_NS / SECOND,
        late_seconds: LATE_NS / SECOND,
    };
    Some(Panel::new("outages", "Outages", Audience::OnCall, body).counted(tested(&cells)))
}

fn matrix(group: &SweepGroup) -> Matrix {
    let mut columns =
        BTreeSet::from_iter(group.outages.iter().map(|cell| cell.case.outage.clone()));
    columns.extend(OutageKind::ALL.map(Outage::Short));
    columns.extend(OutageKind::ALL.map(Outage::Long));
    let columns = Vec::from_iter(columns);
    let sections = columns
        .chunk_by(|one, next| discriminant(one) == discriminant(next))
        .map(|section| (heading(&section[0]), section.iter().map(column_name).collect()));
    let rows = group.outages.chunk_by(|one, next| one.case.scope == next.case.scope).map(|row| {
        (scope_name(&row[0].case.scope), columns.iter().map(|column| cell(row, column)).collect())
    });
    Matrix { name: group.name(), sections: sections.collect(), rows: rows.collect() }
}

fn heading(outage: &Outage) -> &'static str {
    match outage {
        Outage::Short(_) => "Short outage",
        Outage::Long(_) => "Long outage",
        Outage::LateCrashOf(_) => "With a late crash of",
    }
}

fn column_name(outage: &Outage) -> String {
    match outage {
        Outage::Short(kind) | Outage::Long(kind) => kind_name(*kind).into(),
        Outage::LateCrashOf(service) => text::label(service),
    }
}

fn cell(row: &[OutageCount], column: &Outage) -> Cell {
    match row.iter().find(|cell| cell.case.outage == *column) {
        None => Cell::NotPlanned,
        Some(OutageCount { seeds: 0, unknown: 0, .. }) => Cell::Untested(Mark::doubt("not tried")),
        Some(OutageCount { seeds: 0, .. }) => Cell::Untested(Mark::doubt("unknown")),
        Some(cell) => Cell::Tested(cell.seeds),
    }
}
