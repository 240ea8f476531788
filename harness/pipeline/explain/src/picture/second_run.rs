//! Gets the measurements for charts, and the trace around anomalies.

use std::sync::Arc;

use wrack_history::call_graph::CallGraph;
use wrack_history::capacity::NodeUsage;
use wrack_history::run::ChartData;
use wrack_history::{Run, Trace};
use wrack_runner::watch::Samples;
use wrack_runner::{Case, RunRequest, Sampling};
use wrack_sim::{Recording, TraceLevel};

use crate::rerun::Traced;

pub(super) struct SecondRun {
    pub data: Arc<ChartData>,
    pub trace: Trace,
    pub usage: Vec<NodeUsage>,
    pub call_graph: Option<CallGraph>,
}

impl SecondRun {
    /// Keeps the trace within these windows. `None` if the rerun differs from the run.
    pub fn record(case: Case<'_>, run: &Run, windows: Vec<(u64, u64)>) -> Option<Self> {
        let Some(data) = run.chart_data.clone() else { return Self::whole(case, run, windows) };
        // The run has its own measurements, so a rerun is needed only up to the last window.
        let trace = if windows.is_empty() {
            Trace::default()
        } else {
            Traced::record(case, run, windows)?.recording.trace
        };
        Some(Self { data, trace, usage: run.usage.nodes.clone(), call_graph: None })
    }

    fn whole(case: Case<'_>, run: &Run, windows: Vec<(u64, u64)>) -> Option<Self> {
        let trace = if windows.is_empty() { TraceLevel::Hash } else { TraceLevel::Texts };
        let sampling = Some(&Sampling { windows, ..Sampling::over(run.phases.end_ns) });
        let record = RunRequest { trace, sampling, ..RunRequest::repeating(case, run) }.execute();
        let Recording { facts, trace, usage, trace_hash, .. } = record.recording;
        let Samples { clocks, commits, .. } = record.samples;
        let data = Arc::new(ChartData { facts, clocks, commits });
        let is_same = format!("{trace_hash:016x}") == run.trace_hash;
        is_same.then_some(Self { data, trace, usage, call_graph: record.call_graph })
    }
}
