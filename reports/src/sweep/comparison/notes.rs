//! The caveats of a comparison.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::comparison::{Comparison, Point};

use super::selection::Selection;
use super::{guarantees, has_too_few_seeds, metrics, ranking};
use crate::text;

const POINT_NOTES_MAX: usize = 8;
const IDENTICAL_SETS_MAX: usize = 2;

/// What limits the answer, one line each.
pub(crate) fn notes(comparison: &Comparison) -> Vec<String> {
    let mut notes = comparison.notes.clone();
    let needed = comparison.seeds_needed;
    if has_too_few_seeds(comparison) {
        notes.push(format!("run at least {needed} seeds to show that a difference is significant"));
    }
    if metrics(comparison).iter().all(|metric| metric.objective.is_none()) {
        notes.push("the scenario has no SLO, so only guarantees count: add an `[[slo]]`".into());
    }
    if ranking(comparison, "availability").is_some_and(|ranking| !ranking.worse.is_empty()) {
        notes.push(
            "a less available configuration can look faster, because errors can be quick".into(),
        );
    }
    notes.extend(notes_on_points(comparison));
    notes.extend(identical_runs(comparison));
    notes
}

/// Each caveat, doubt and unchecked guarantee once, with the configurations that it applies to.
fn notes_on_points(comparison: &Comparison) -> Vec<String> {
    let codes = guarantees(comparison);
    let mut affected = BTreeMap::<String, BTreeSet<&str>>::new();
    for point in &comparison.points {
        let unchecked =
            Vec::from_iter(codes.iter().filter(|code| !point.guarantees.contains_key(**code)));
        let of_result = match point.meets_everything {
            None => point.doubts.first().map(|doubt| format!("inconclusive: {doubt}")),
            Some(true) if !unchecked.is_empty() => {
                Some(format!("not checked: {}", text::names_of(&unchecked)))
            }
            Some(_) => None,
        };
        for note in point.caveats.iter().cloned().chain(of_result) {
            affected.entry(note).or_default().insert(&point.scenario);
        }
    }
    let mut lines = Vec::new();
    for (note, names) in affected.iter().take(POINT_NOTES_MAX) {
        let selection = Selection::new(comparison, |point| names.contains(point.scenario.as_str()));
        lines.push(format!("{note} ({})", selection.brief("for")));
    }
    if affected.len() > POINT_NOTES_MAX {
        lines.push("the report has more notes under each configuration".into());
    }
    lines
}

/// Where a setting had no effect at all.
fn identical_runs(comparison: &Comparison) -> Option<String> {
    let originals =
        BTreeSet::from_iter(comparison.points.iter().filter_map(|point| point.same_runs_as));
    if originals.len() > IDENTICAL_SETS_MAX {
        let copies = comparison.points.iter().filter(|point| point.same_runs_as.is_some()).count();
        return Some(format!("{copies} configurations had exactly the same runs as another one"));
    }
    let sets = Vec::from_iter(originals.into_iter().map(|original| {
        let is_in_set = |point: &Point| {
            point.same_runs_as == Some(original)
                || point.values == comparison.points[original].values
        };
        Selection::new(comparison, is_in_set).brief("for")
    }));
    (!sets.is_empty()).then(|| format!("the runs were identical {}", sets.join(", and also ")))
}
