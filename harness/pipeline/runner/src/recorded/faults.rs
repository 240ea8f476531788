//! The faults in a recorded history, as reports draw them.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::{History, Operation, Settings};

const UNIT: &str = "operations that did not end ok";

/// Every fault of a history that ends at `end_ns`: when it was injected and healed, and how many
/// operations were open during that time.
pub(super) fn faults(history: &History, end_ns: u64) -> Vec<ResolvedFault> {
    let mut places = BTreeMap::new();
    let mut faults: Vec<ResolvedFault> = Vec::new();
    for event in &history.nemesis {
        let name = (event.fault, event.occurrence);
        if event.injected {
            places.insert(name, faults.len());
            faults.push(ResolvedFault {
                id: event.fault,
                occurrence: event.occurrence,
                kind: event.name.clone(),
                detail: FaultDetail::Stored(event.detail.clone()),
                nodes: Vec::new(),
                injected_ns: Some(event.at.ns),
                delay_ns: 0,
                healed_ns: None,
                effect: 0,
                unit: UNIT.into(),
                operations_open: 0,
                effect_span_ns: None,
                settings: Settings::default(),
            });
        } else if let Some(place) = places.remove(&name) {
            faults[place].healed_ns = Some(event.at.ns);
        }
    }
    if !faults.is_empty() {
        let all = Open::from_operations(history.operations.iter());
        let failed = Open::from_operations(history.operations.iter().filter(|one| !one.is_ok()));
        for fault in &mut faults {
            // A fault that is never healed lasts until the end of the history.
            let (from_ns, to_ns) =
                (fault.injected_ns.unwrap_or(0), fault.healed_ns.unwrap_or(u64::MAX));
            let span = from_ns..=to_ns;
            (fault.operations_open, fault.effect) = (all.during(&span), failed.during(&span));
            fault.effect_span_ns = Some((from_ns, to_ns.min(end_ns.max(from_ns))));
        }
    }
    faults
}

/// The start and end times of operations, each sorted.
struct Open {
    begun: Vec<u64>,
    ended: Vec<u64>,
}

impl Open {
    fn from_operations<'a>(operations: impl Iterator<Item = &'a Operation>) -> Self {
        let (mut begun, mut ended): (Vec<u64>, Vec<u64>) =
            operations.map(|one| (one.invoke.ns, one.complete.ns)).unzip();
        begun.sort_unstable();
        ended.sort_unstable();
        Self { begun, ended }
    }

    /// The number of operations that were open at any time of a span.
    fn during(&self, span: &RangeInclusive<u64>) -> u64 {
        let begun = self.begun.partition_point(|at| at <= span.end());
        let ended = self.ended.partition_point(|at| at < span.start());
        (begun - ended.min(begun)) as u64
    }
}
