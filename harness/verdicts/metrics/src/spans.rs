//! The times that `during` and `after` select in one run.

use std::ops::Range;

use wrack_history::Run;
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_plain_text::text::{counted, short_duration};
use wrack_scenario::slo::selection::{Faults, TimeSpan};

/// Ascending ranges of time that do not touch each other.
#[derive(Clone, Debug)]
pub struct Spans(pub Vec<Range<u64>>);

impl Spans {
    /// The selected time between the end of start-up and the end of the load.
    ///
    /// Errors: why the run has no such time.
    pub fn of(run: &Run, span: Option<&TimeSpan>) -> Result<Self, &'static str> {
        let start_ns = run.demand.as_ref().map_or(0, |demand| demand.from_ns);
        let end_ns = run.phases.quiet_end_ns;
        if span
            .and_then(TimeSpan::faults)
            .is_some_and(|faults| injected(run, faults).next().is_none())
        {
            return Err("the selected fault was not injected");
        }
        let mut ranges = Vec::new();
        match span {
            None => ranges.push(0..end_ns),
            Some(TimeSpan::From(ns)) => ranges.push(*ns..end_ns),
            Some(TimeSpan::Between(fixed)) => ranges.clone_from(fixed),
            Some(TimeSpan::During(faults)) => {
                let active = |fault: &ResolvedFault| {
                    Some(fault.injected_ns?..fault.healed_ns.unwrap_or(end_ns))
                };
                ranges.extend(injected(run, faults).filter_map(active));
            }
            Some(TimeSpan::After(faults, grace_ns)) => {
                let mut last_ns = 0;
                for fault in injected(run, faults) {
                    last_ns = fault.healed_ns.ok_or("the selected fault never ended")?.max(last_ns);
                }
                ranges.push(last_ns.saturating_add(*grace_ns)..end_ns);
            }
        }
        ranges.order_by(|range| range.start);
        let clipped = ranges.iter().map(|range| range.start.max(start_ns)..range.end.min(end_ns));
        let mut merged: Vec<Range<u64>> = Vec::new();
        for range in clipped.filter(|range| !range.is_empty()) {
            match merged.last_mut() {
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => merged.push(range),
            }
        }
        if merged.is_empty() {
            return Err("the selected time span is empty");
        }
        Ok(Self(merged))
    }

    pub(crate) fn single(range: Range<u64>) -> Self {
        Self(vec![range])
    }

    /// All times, including those after the load.
    pub(crate) fn always() -> Self {
        Self::single(0..u64::MAX)
    }

    pub(crate) fn contain(&self, ns: u64) -> bool {
        let next = self.0.partition_point(|range| range.end <= ns);
        self.0.get(next).is_some_and(|range| range.start <= ns)
    }

    pub(crate) fn length_ns(&self) -> u64 {
        self.0.iter().map(|range| range.end - range.start).sum()
    }
}

impl std::fmt::Display for Spans {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.0[..] {
            [only] => {
                write!(f, "from {} to {}", short_duration(only.start), short_duration(only.end))
            }
            all => write!(
                f,
                "for {} in {}",
                short_duration(self.length_ns()),
                counted(all.len() as u64, "spans")
            ),
        }
    }
}

pub(crate) fn injected<'a>(
    run: &'a Run,
    faults: &'a Faults,
) -> impl Iterator<Item = &'a ResolvedFault> {
    run.faults
        .iter()
        .filter(|fault| fault.injected_ns.is_some() && faults.include(fault.id, &fault.kind))
}
