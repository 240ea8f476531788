//! What all panels of a run share: the run, and measurements that are computed once.

use wrack_history::Run;

use super::charts;
use super::panel::{Audience, Panel};
use crate::blast::Blast;
use crate::plot::band::{Band, bands};
use crate::plot::bins::Bins;
use crate::plot::lines::{self, Lines};
use crate::plot::time::TimeAxis;
use crate::plot::{Canvas, Chart};

/// A run with its time axis, faults and measurements.
pub(crate) struct RunContext<'a> {
    pub(crate) run: &'a Run,
    /// The prefix of all ids, which lets several runs share a page; else empty.
    pub(crate) prefix: String,
    pub(crate) axis: TimeAxis,
    pub(crate) bands: Vec<Band>,
    pub(crate) bins: Bins,
    pub(crate) blast: Blast,
    /// Whether times were measured. Without them, times only give the order of events.
    pub(crate) timed: bool,
    /// Whether an imported file keeps the number of a process after a timeout, so that its numbers are sessions.
    pub(crate) numbers_sessions: bool,
}

impl<'a> RunContext<'a> {
    /// Computes the measurements of a run; all ids begin with `prefix`.
    pub(crate) fn of(run: &'a Run, prefix: &str) -> Self {
        let axis = TimeAxis::of(run);
        let bins = Bins::gather(&axis, run);
        let blast = Blast::measure(run, &bins);
        Self {
            run,
            prefix: prefix.into(),
            axis,
            bands: bands(run),
            bins,
            blast,
            timed: true,
            numbers_sessions: false,
        }
    }

    pub(crate) fn id(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    pub(crate) fn panel(
        &self,
        name: &str,
        title: &str,
        audience: Audience,
        body: impl askama::Template,
    ) -> Panel {
        Panel::new(self.id(name), title, audience, body)
    }

    /// A panel of charts; `None` if there are none.
    pub(crate) fn charts(
        &self,
        name: &str,
        title: &str,
        audience: Audience,
        lead: &str,
        charts: impl IntoIterator<Item = Option<Chart>>,
    ) -> Option<Panel> {
        let charts: Vec<Chart> = charts.into_iter().flatten().collect();
        if charts.is_empty() {
            return None;
        }
        Some(self.panel(name, title, audience, charts::Charts { lead, charts }))
    }

    /// A chart of values over time; `None` if no line has a point.
    pub(crate) fn lines(&self, lines: Lines<'_>) -> Option<Chart> {
        lines::chart(&self.canvas(), lines)
    }

    /// What all charts of this run share.
    pub(crate) fn canvas(&self) -> Canvas<'_> {
        Canvas { axis: &self.axis, bands: &self.bands, prefix: &self.prefix, is_compact: false }
    }
}
