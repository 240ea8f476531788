//! Staleness over time, for plots.

use std::collections::BTreeMap;

use wrack_history::duration::every;

/// How far reads and a consumer were behind during a run.
#[derive(Default)]
pub struct StalenessSeries {
    /// The invocation of each read, and its staleness.
    pub reads: Vec<(u64, u64)>,
    /// For each change, in order: its acknowledgement, and for how long the consumer lacked it.
    pub(super) consumer: Vec<(u64, u64)>,
    /// The acknowledgement of each change, and its time to visibility. Only kept for plots.
    pub visibility: Option<Vec<(u64, u64)>>,
}

impl StalenessSeries {
    /// The beginning of each step, and the largest age of the oldest change that the consumer lacked.
    pub fn of_consumer(&self, step_ns: u64) -> Vec<(u64, u64)> {
        let (mut ages, mut arrived_ns) = (Vec::new(), 0);
        for (since_ns, lacked_ns) in self.consumer.iter().copied() {
            let (from_ns, until_ns) = (since_ns.max(arrived_ns), since_ns + lacked_ns);
            let steps = every(step_ns, from_ns..until_ns).chain([until_ns]);
            ages.extend(steps.map(|ns| (ns, ns - since_ns)));
            arrived_ns = arrived_ns.max(until_ns);
        }
        largest(ages.into_iter(), step_ns)
    }
}

fn largest(points: impl Iterator<Item = (u64, u64)>, step_ns: u64) -> Vec<(u64, u64)> {
    let mut steps = BTreeMap::<u64, u64>::new();
    for (ns, age) in points {
        let largest = steps.entry(ns - ns % step_ns).or_default();
        *largest = age.max(*largest);
    }
    steps.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::StalenessSeries;

    #[test]
    fn a_consumer_falls_behind_until_its_oldest_change_arrives() {
        let series = StalenessSeries {
            consumer: vec![(0, 1), (10, 25), (20, 16), (40, 2)],
            ..StalenessSeries::default()
        };
        assert_eq!(series.of_consumer(10), [(0, 1), (10, 0), (20, 10), (30, 25), (40, 2)]);
    }
}
