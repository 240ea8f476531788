//! Alerts: whether a run would have fired an alert, how soon, and when the alert would have ended.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// Whether a pair of windows would have fired during a run.
///
/// Source: Beyer and others, "The Site Reliability Workbook", 2018, chapter 5.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// The long and the short window: `1h/5m`.
    pub windows: SmolStr,
    /// `page` or `ticket`.
    pub severity: SmolStr,
    /// The burn rate that both windows must exceed, in tenths.
    pub burn_rate_tenths: u32,
    /// When it would have fired, in virtual nanoseconds since the run began.
    pub fired_ns: Option<u64>,
    /// Time from the first fault to `fired_ns`; without faults, from the first error.
    pub detected_after_ns: Option<u64>,
    /// Time from `fired_ns` until the alert would have stopped firing. Traffic after the run is
    /// assumed to match the baseline.
    pub recovered_after_ns: Option<u64>,
}
