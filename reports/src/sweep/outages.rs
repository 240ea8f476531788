//! The words for the outage matrix of a sweep.

use wrack_history::outage_matrix::{
    Affected, Outage, OutageCase, OutageCount, OutageKind, OutageScope,
};

use crate::text;

const UNTESTED_MAX: usize = 3;

/// One line about the outages that a sweep has and has not tested. `None` if it planned none.
pub fn outages_human(matrix: &[OutageCount]) -> Option<String> {
    if matrix.is_empty() {
        return None;
    }
    let mut line = format!("outages: {}", tested(matrix));
    let missing = text::first_few(untested(matrix), UNTESTED_MAX);
    if !missing.is_empty() {
        line += &format!("; not tested: {}", missing.join(", "));
    }
    Some(line)
}

pub(crate) fn tested(matrix: &[OutageCount]) -> String {
    let count = matrix.iter().filter(|cell| cell.seeds > 0).count();
    format!("{count} of {} tested", matrix.len())
}

pub(crate) fn untested(matrix: &[OutageCount]) -> impl Iterator<Item = String> {
    matrix.iter().filter(|cell| cell.seeds == 0).map(|cell| case_name(&cell.case))
}

fn case_name(case: &OutageCase) -> String {
    let scope = scope_name(&case.scope);
    match &case.outage {
        Outage::Short(kind) => format!("{scope} {} (short)", kind_name(*kind)),
        Outage::Long(kind) => format!("{scope} {} (long)", kind_name(*kind)),
        Outage::LateCrashOf(service) => {
            format!("{} crashing while {scope} is down", text::label(service))
        }
    }
}

pub(crate) fn scope_name(scope: &OutageScope) -> String {
    let service = text::label(&scope.service);
    match scope.members {
        Affected::Only => service,
        Affected::One => format!("one member of {service}"),
        Affected::Majority => format!("a majority of {service}"),
    }
}

pub(crate) fn kind_name(kind: OutageKind) -> &'static str {
    match kind {
        OutageKind::Refusing => "refusing",
        OutageKind::Silent => "silent",
        OutageKind::Paused => "paused",
    }
}
