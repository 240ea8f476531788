//! Collects the violations that a checker finds but does not describe.
//!
//! Checkers report each violation here, as they would to a log.
//! Nothing is kept outside [`take`], and no verdict depends on this module.

use std::cell::RefCell;

use rustc_hash::FxHashSet;
use wrack_guarantees::explanation::is_excess;
use wrack_guarantees::extent::Violation;
use wrack_history::{Anomaly, Operation};

thread_local! {
    static CENSUS: RefCell<Option<Census>> = const { RefCell::new(None) };
}

/// What a checker reported.
#[derive(Default)]
pub(crate) struct Census {
    /// All its anomalies, including those that the judgement dropped.
    pub anomalies: Vec<Violation>,
    /// How many of the anomalies are an excess.
    pub excesses: u64,
    /// Single violations, from a checker whose anomalies stand for several.
    pub violations: Vec<Violation>,
}

/// Runs a checker, and returns what it reported on this thread.
pub(crate) fn take<T>(check: impl FnOnce() -> T) -> (T, Census) {
    let outer = CENSUS.replace(Some(Census::default()));
    let result = check();
    let mut census = CENSUS.replace(outer).unwrap_or_default();
    let mut seen = FxHashSet::default();
    census.violations.retain(|violation| violation.operation.is_none_or(|id| seen.insert(id)));
    (result, census)
}

/// Whether violations are being collected.
pub(crate) fn is_open() -> bool {
    CENSUS.with_borrow(Option::is_some)
}

pub(crate) fn note_anomaly(anomaly: &Anomaly) {
    with_census(|census| {
        census.anomalies.push(anomaly.into());
        census.excesses += u64::from(is_excess(anomaly));
    });
}

/// Reports an operation that violates the guarantee. It counts once, however often it is reported.
pub(crate) fn note_operation(operation: &Operation) {
    note(Violation { ns: None, operation: Some(operation.id), is_stale_read: false });
}

/// Like [`note_operation`], for a read that returned outdated data.
pub(crate) fn note_stale_read(read: &Operation) {
    note(Violation { ns: None, operation: Some(read.id), is_stale_read: true });
}

/// Reports a violation by its time.
pub(crate) fn note_at(ns: u64) {
    note(Violation { ns: Some(ns), operation: None, is_stale_read: false });
}

fn note(violation: Violation) {
    with_census(|census| census.violations.push(violation));
}

fn with_census(add: impl FnOnce(&mut Census)) {
    CENSUS.with_borrow_mut(|census| census.as_mut().map(add));
}
