//! Event lag and backlog of a real system, which reports no facts about its queues.
//!
//! An event is an acknowledged `add`. It has arrived at some time between the last read that lacked it and the first read
//! that showed it, so each metric has a lower and an upper bound. An SLO gets a verdict only if both bounds agree.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::run::{EXTERNAL, VIRTUAL};
use wrack_history::{History, MetricId, Operation, Run};
use wrack_scenario::Objective;

use super::{Delay, Observed};

const METRICS: [MetricId; 4] =
    [MetricId::Backlog, MetricId::BacklogAge, MetricId::EventLag, MetricId::PeakBacklog];
pub(super) const RARE_READS: &str = "reads were too rare to show when the changes arrived; raise `read` in `workload.mix`, or use fewer keys";
const LOWER: &str = "reads were too rare for an exact value";
const UPPER: &str = "an upper bound: reads were too rare for an exact value";

/// Whether the run is that of a real system, which shows this metric only through its reads.
pub fn is_derived_from_reads(metric: MetricId, run: &Run) -> bool {
    [EXTERNAL, VIRTUAL].contains(&run.engine.as_str()) && METRICS.contains(&metric)
}

/// `None` unless the history of a real system shows this metric. `measure` computes it from delays.
pub(super) fn observe(
    objective: &Objective,
    run: &Run,
    measure: impl Fn(&[Delay]) -> Observed,
) -> Option<Observed> {
    if !is_derived_from_reads(objective.metric, run) {
        return None;
    }
    let (shortest, longest): (Vec<_>, Vec<_>) = bounds(&run.history).into_iter().unzip();
    if longest.is_empty() {
        return None;
    }
    let (lower, upper) = (measure(&shortest), measure(&longest));
    let number = |observed: &Observed| observed.measured(false).map_or(0, |it| it.number);
    let (least, most) = (number(&lower), number(&upper));
    let verdicts = (lower.meets(objective.bound), upper.meets(objective.bound));
    let is_close = most <= least + least / 4;
    Some(match (verdicts, upper) {
        ((one, other), upper) if one == other && is_close => upper,
        ((Some(false), _), Observed::Count { .. } | Observed::Number(_)) => {
            Observed::AtLeast { count: least, beside: LOWER.into() }
        }
        ((Some(false), _), _) => {
            Observed::Unfinished { ns: least, beside: LOWER.into(), events: longest.len() as u64 }
        }
        ((_, Some(true)), Observed::Time { ns, .. }) => Observed::Span { ns, beside: UPPER.into() },
        ((_, Some(true)), _) => {
            Observed::Count { count: most, beside: UPPER.into(), events: longest.len() as u64 }
        }
        _ => Observed::Unselected(RARE_READS),
    })
}

/// The shortest and the longest delay that each acknowledged `add` can have had.
fn bounds(history: &History) -> Vec<(Delay, Delay)> {
    let deletes = history.operations.iter().filter(|one| one.function == "delete");
    let deleted = BTreeSet::from_iter(deletes.map(|delete| (&delete.key, &delete.argument)));
    let mut reads = BTreeMap::<_, Vec<(&Operation, BTreeSet<_>)>>::new();
    for read in history.operations.iter().filter(|one| one.is_ok() && one.function == "read") {
        if let Some(elements) = read.result.as_list() {
            reads.entry(&read.key).or_default().push((read, elements.iter().collect()));
        }
    }
    let of_add = |add: &Operation| {
        let reads = reads.get(&add.key)?;
        let later = &reads[reads.partition_point(|(read, _)| read.invoke.ns < add.invoke.ns)..];
        let first = later.iter().position(|(_, elements)| elements.contains(&add.argument));
        let lacking = later[..first.unwrap_or(later.len())].last();
        let from_ns = add.complete.ns;
        let earliest_ns = lacking.map_or(from_ns, |(read, _)| read.invoke.ns);
        let latest_ns = first.map(|index| later[index].0.complete.ns);
        Some((Delay::new(from_ns, Some(earliest_ns)), Delay::new(from_ns, latest_ns)))
    };
    let adds = history.operations.iter().filter(|one| one.is_ok() && one.function == "add");
    adds.filter(|add| !deleted.contains(&(&add.key, &add.argument))).filter_map(of_add).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::{Moment, Outcome, Value};

    use super::*;
    use crate::clients::tests::read;

    fn operation(function: &str, ns: u64, argument: Value, result: Value) -> Operation {
        Operation {
            function: function.into(),
            argument,
            result,
            invoke: Moment { index: 2 * ns, ns },
            complete: Moment { index: 2 * ns + 1, ns: ns + 1 },
            ..read(ns, Outcome::Ok, ns)
        }
    }

    #[test]
    fn the_true_lag_lies_between_the_bounds_however_rare_reads_are() {
        for (lag_ns, every_ns) in (0..60).flat_map(|lag| (2..40).map(move |every| (lag, every))) {
            let add = operation("add", 0, 7.into(), Value::Nil);
            let reads = (1..200).step_by(every_ns).map(|ns| {
                let elements = Value::list((ns > lag_ns).then_some(Value::from(7)));
                operation("read", ns, Value::Nil, elements)
            });
            let operations = [add].into_iter().chain(reads).collect();
            let [(shortest, longest)] = bounds(&History { operations, nemesis: Vec::new() })[..]
            else {
                panic!("there is one add");
            };
            let (earliest_ns, latest_ns) = (shortest.to_ns.unwrap(), longest.to_ns.unwrap());
            assert!((earliest_ns..=latest_ns).contains(&(1 + lag_ns)), "{lag_ns} {every_ns}");
            assert!(latest_ns - earliest_ns <= every_ns as u64 + 1);
        }
    }
}
