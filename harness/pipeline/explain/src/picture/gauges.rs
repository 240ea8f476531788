//! Measures the [gauges](wrack_plain_text::gauge) of a run, from the same samples as its metrics.

use std::collections::BTreeMap;

use wrack_checkers::StalenessSeries;
use wrack_history::call_graph::PartType;
use wrack_history::duration::every;
use wrack_history::picture::Series;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, MetricId, NodeIndex, Run};
use wrack_metrics::{Delay, Fold, MetricSources, Samples, oldest_ages};
use wrack_plain_text::gauge::{Gauge, interval_ns};

use super::series::{NODES_MAX, backlog};

/// How often the age of a consumer's oldest change is taken in an interval.
const CONSUMER_SAMPLES: u64 = 50;

/// All gauges that have samples.
pub(super) fn measure(run: &Run, facts: &[FactRecord], staleness: StalenessSeries) -> Vec<Series> {
    let sources = MetricSources::new(run, facts);
    let mut gauges =
        Gauges { interval_ns: interval_ns(run), end_ns: run.phases.end_ns, all: Vec::new() };
    gauges.add_ages(Gauge::EventLag, None, sources.delays(MetricId::EventLag));
    let mut delays = sources.delays(MetricId::ReplicaLagPositions);
    if delays.is_empty() {
        delays = sources.delays(MetricId::Convergence);
    }
    for (node, delays) in by_node(delays.into_iter().map(|one| (one.node, one))) {
        gauges.add_ages(Gauge::ReplicaLag, node, delays);
    }
    if let Some(backlog) = backlog(&sources) {
        gauges.add_samples(Gauge::Backlog, &backlog);
    }
    for (node, changes) in by_node(changes_of_queues(facts).into_iter()) {
        let (mut changes, mut depth) = (changes.into_iter().peekable(), 0);
        gauges.add(Gauge::Queued, node, |_, to_ns| {
            while let Some((_, change)) = changes.next_if(|(ns, _)| *ns < to_ns) {
                depth += change;
            }
            u64::try_from(depth).ok()
        });
    }
    let of_consumer = staleness.of_consumer(gauges.interval_ns / CONSUMER_SAMPLES);
    gauges.add_samples(Gauge::ConsumerStaleness, &Samples::new(Fold::LARGEST, of_consumer));
    gauges.add_samples(Gauge::Staleness, &at_completion(run, staleness.reads));
    let hits = facts.iter().filter_map(|one| match one.fact {
        Fact::CacheRead { hit, .. } => Some((one.ns, hit)),
        _ => None,
    });
    // The hit ratio of several caches together would describe none of them.
    let parts = run.call_graph.iter().flat_map(|graph| &graph.parts);
    if parts.filter(|part| part.kind == PartType::Cache).count() <= 1 {
        gauges.add_samples(Gauge::CacheHits, &Samples::share(hits));
    }
    let effects = facts.iter().filter(|one| matches!(one.fact, Fact::Effect { .. }));
    for (node, times) in by_node(effects.map(|one| (Some(one.node), one.ns))) {
        let before = |ns| times.partition_point(|at_ns| *at_ns < ns) as u64;
        gauges.add(Gauge::Applied, node, |from_ns, to_ns| Some(before(to_ns) - before(from_ns)));
    }
    gauges.all
}

/// When the queues of a node grew or shrank by one. Only the first of repeated facts counts.
fn changes_of_queues(facts: &[FactRecord]) -> Vec<(Option<NodeIndex>, (u64, i64))> {
    let mut holders = BTreeMap::new();
    let changes = facts.iter().filter_map(|one| match &one.fact {
        Fact::Queued { queue, operation } if !holders.contains_key(&(queue, operation)) => {
            holders.insert((queue, operation), Some(one.node));
            Some((Some(one.node), (one.ns, 1)))
        }
        Fact::Taken { queue, operation } => {
            Some((Some(holders.get_mut(&(queue, operation))?.take()?), (one.ns, -1)))
        }
        _ => None,
    });
    changes.collect()
}

/// Moves the age of each read from its invocation to its answer.
fn at_completion(run: &Run, ages: Vec<(u64, u64)>) -> Samples {
    let reads =
        run.history.operations.iter().filter(|one| one.is_ok() && run.functions.only_reads(one));
    let mut reads = Vec::from_iter(reads.map(|one| (one.invoke.ns, one.complete.ns)));
    reads.order_by(|(ns, _)| *ns);
    let mut reads = reads.into_iter().peekable();
    let mut latest = None;
    let mut ages = Samples::new(Fold::LARGEST, ages).values;
    for (ns, _) in &mut ages {
        while let Some(read) = reads.next_if(|(invoked_ns, _)| invoked_ns <= ns) {
            latest = Some(read);
        }
        if let Some((_, completed_ns)) = latest.filter(|(invoked_ns, _)| invoked_ns == ns) {
            *ns = completed_ns;
        }
    }
    Samples::new(Fold::LARGEST, ages)
}

/// The samples of each node in their order, or of all together if there are many nodes.
fn by_node<T>(
    samples: impl Iterator<Item = (Option<NodeIndex>, T)> + Clone,
) -> BTreeMap<Option<NodeIndex>, Vec<T>> {
    let mut all = BTreeMap::<_, Vec<T>>::new();
    samples.clone().for_each(|(node, sample)| all.entry(node).or_default().push(sample));
    match all.len() > NODES_MAX {
        true => BTreeMap::from([(None, samples.map(|(_, sample)| sample).collect())]),
        false => all,
    }
}

struct Gauges {
    interval_ns: u64,
    end_ns: u64,
    all: Vec<Series>,
}

impl Gauges {
    /// `value` gets the start and the end of each interval, in order.
    fn add(
        &mut self,
        gauge: Gauge,
        node: Option<NodeIndex>,
        mut value: impl FnMut(u64, u64) -> Option<u64>,
    ) {
        let point = |from_ns| {
            let to_ns = from_ns + self.interval_ns;
            Some((to_ns, i64::try_from(value(from_ns, to_ns)?).ok()?))
        };
        let starts = every(self.interval_ns, 0..self.end_ns + 1);
        let points = Vec::from_iter(starts.filter_map(point));
        if !points.is_empty() {
            self.all.push(Series { name: gauge.name().into(), unit: gauge.unit(), node, points });
        }
    }

    /// The highest age that anything which waited has reached in each interval.
    fn add_ages(&mut self, gauge: Gauge, node: Option<NodeIndex>, mut delays: Vec<Delay>) {
        if delays.is_empty() {
            return;
        }
        delays.order_by(|one| one.from_ns);
        let wait = |delay: &Delay| {
            (delay.from_ns, delay.to_ns.unwrap_or(self.end_ns).saturating_sub(delay.from_ns))
        };
        let waits = Vec::from_iter(delays.iter().map(wait));
        let count = (self.end_ns / self.interval_ns + 1) as usize;
        let mut ages = oldest_ages(&waits, self.interval_ns, count).into_iter();
        self.add(gauge, node, |_, _| ages.next());
    }

    fn add_samples(&mut self, gauge: Gauge, samples: &Samples) {
        let before = |ns| samples.values.partition_point(|(at_ns, _)| *at_ns < ns);
        self.add(gauge, None, |from_ns, to_ns| {
            // A level lasts into the next interval.
            let first = before(from_ns).saturating_sub(usize::from(samples.fold == Fold::Level));
            samples.figure_of(&samples.values[first..before(to_ns)])
        });
    }
}
