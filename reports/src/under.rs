//! Relates anomalies to the faults that were active at the same time, for imported histories.

use wrack_history::fault::ResolvedFault;
use wrack_history::{Anomaly, Run};
use wrack_plain_text::extent;

use crate::plot::band::label;
use crate::{summary, text};

/// Maximum number of faults that are listed.
const FAULTS_MAX: usize = 40;

/// Indices, in order of time, of the anomalies that have an operation open while `fault` is active.
pub fn anomalies(run: &Run, fault: &ResolvedFault) -> Vec<usize> {
    let all = summary::anomalies(run).into_iter().enumerate();
    all.filter(|(_, anomaly)| is_under(run, anomaly, fault)).map(|(place, _)| place).collect()
}

fn is_under(run: &Run, anomaly: &Anomaly, fault: &ResolvedFault) -> bool {
    let Some(from) = fault.injected_ns else { return false };
    let to = fault.healed_ns.unwrap_or(u64::MAX);
    let operations = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    let mut spans = operations.map(|one| {
        let end = if one.complete.ns == u64::MAX { anomaly.at_ns } else { Some(one.complete.ns) };
        (one.invoke.ns, end.unwrap_or(one.invoke.ns).max(one.invoke.ns))
    });
    spans.any(|(begin, end)| begin <= to && from <= end)
}

/// The active faults of an anomaly as a clause: `during F1 partition, 1.000 s to 2.000 s`.
pub(crate) fn sentence(run: &Run, anomaly: &Anomaly) -> Option<String> {
    let faults = run.faults.iter().enumerate().filter(|(_, one)| is_under(run, anomaly, one));
    let faults: Vec<String> = faults.map(|(place, fault)| named(place, fault)).collect();
    (!faults.is_empty()).then(|| format!("during {}", text::list(&faults)))
}

/// `F1 partition (n3 from the others), 5.000 s to 12.000 s`.
fn named(place: usize, fault: &ResolvedFault) -> String {
    let detail = match wrack_plain_text::fault::detail(fault).as_str() {
        "" => String::new(),
        detail => format!(" ({})", text::clip(detail, 120)),
    };
    let from = text::moment(fault.injected_ns.unwrap_or(0));
    let span = match fault.healed_ns {
        Some(to) => format!("{from} to {}", text::moment(to)),
        None => format!("from {from} on"),
    };
    format!("{} {}{detail}, {span}", label(place), text::label(&fault.kind))
}

/// All faults, each with the operations that were open meanwhile and the number of violations.
pub(crate) fn faults(run: &Run) -> Vec<String> {
    let extents = extent::all(run);
    let line = |(place, fault): (usize, &ResolvedFault)| {
        let found = extent::during_fault(&extents, place).map(|found| format!("; {found}"));
        let found = found.unwrap_or_default();
        format!(
            "{}: overlapped {}, {} of them unsuccessful{found}",
            named(place, fault),
            text::counted(fault.operations_open, "operations"),
            text::count(fault.effect),
        )
    };
    let mut lines: Vec<String> = run.faults.iter().enumerate().take(FAULTS_MAX).map(line).collect();
    let more = run.faults.len().saturating_sub(FAULTS_MAX) as u64;
    lines.extend((more > 0).then(|| format!("and {} more", text::count(more))));
    lines
}
