//! A run as OpenMetrics text, sampled over its virtual time.
//!
//! Every sample has a timestamp, so `promtool tsdb create-blocks-from openmetrics` can import a run into
//! Prometheus as if it had been scraped. Every sample has the labels scenario, variant and seed, which
//! separate several runs in one database.
//!
//! Source: OpenMetrics 1.0. This writer exists because no crate writes timestamps of samples.

mod gauges;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Display, Write as _};

use wrack_history::action::{FIRST_ID, is_action};
use wrack_history::fault::ResolvedFault;
use wrack_history::gate::Unit;
use wrack_history::served::{Due, due};
use wrack_history::words;
use wrack_history::{Fact, FactRecord, Outcome, Run, SmolStr, Verdict};

use super::clients::Clients;
use super::metric::{self, Metric};
use super::ticks::Ticks;
use crate::{plain, text};

/// Upper bounds of the histogram's buckets, in nanoseconds.
const BUCKETS_NS: [u64; 16] = [
    1_000_000,
    2_500_000,
    5_000_000,
    10_000_000,
    25_000_000,
    50_000_000,
    100_000_000,
    250_000_000,
    500_000_000,
    1_000_000_000,
    2_500_000_000,
    5_000_000_000,
    10_000_000_000,
    30_000_000_000,
    60_000_000_000,
    300_000_000_000,
];

/// A run as OpenMetrics text, sampled over virtual time that starts at the Unix epoch.
///
/// Shape: every sample has a timestamp, so Prometheus can import the run as if it had scraped it.
/// Bounds: at most 600 samples a series, at least one second apart; fewer for runs with many nodes.
pub fn text(run: &Run) -> String {
    let mut page = Page::new(run);
    page.identity(run);
    page.anomalies(run);
    page.operations(run);
    page.demand(run);
    page.durations(run);
    page.gauges(run);
    page.faults(run);
    page.nodes(run);
    page.objectives(run);
    page.alerts(run);
    page.out + "# EOF\n"
}

/// The times at which the series are sampled.
pub(super) fn ticks(run: &Run) -> Ticks {
    let groups = by_group(run).len() as u64;
    let series = 44 * groups + run.faults.len() as u64 + 6 * run.nodes.len() as u64 + 20;
    Ticks::of(run, series)
}

struct Page {
    out: String,
    /// The labels that every sample has.
    identity: String,
    ticks: Ticks,
}

/// Names and values of the labels of a series.
type Labels<'a> = [(&'static str, &'a str)];

impl Page {
    fn new(run: &Run) -> Self {
        let mut identity = String::new();
        let seed = run.whole_seed().to_string();
        for (name, value) in
            [("scenario", &run.scenario), ("variant", &run.variant), ("seed", &seed)]
        {
            label(&mut identity, name, value);
        }
        Self { out: String::new(), identity, ticks: ticks(run) }
    }

    fn family(&mut self, metric: &Metric) {
        let Metric { name, kind, unit, help } = metric;
        let out = &mut self.out;
        writeln!(out, "# TYPE {name} {kind}").expect(TO_MEMORY);
        if !unit.is_empty() {
            writeln!(out, "# UNIT {name} {unit}").expect(TO_MEMORY);
        }
        writeln!(out, "# HELP {name} {help}").expect(TO_MEMORY);
    }

    fn sample(&mut self, name: &str, labels: &Labels<'_>, value: impl Display, ns: u64) {
        let out = &mut self.out;
        write!(out, "{name}{{{}", self.identity).expect(TO_MEMORY);
        labels.iter().for_each(|(name, value)| label(out, name, value));
        writeln!(out, "}} {value} {}", seconds(ns / 1_000_000 * 1_000_000)).expect(TO_MEMORY);
    }

    /// Writes a series with a value at every sampling time.
    fn series(&mut self, name: &str, labels: &Labels<'_>, value: impl Fn(usize, u64) -> u64) {
        let moments: Vec<_> = self.ticks.moments().collect();
        for (tick, ns) in moments {
            self.sample(name, labels, value(tick, ns), ns);
        }
    }

    /// Writes a series that is 1 within these spans and 0 outside.
    fn spans(&mut self, name: &str, labels: &Labels<'_>, spans: &[(u64, u64)]) {
        self.series(name, labels, |_, ns| {
            u64::from(spans.iter().any(|(from, to)| (*from..*to).contains(&ns)))
        });
    }

    fn identity(&mut self, run: &Run) {
        let end_ns = self.ticks.end_ns();
        self.family(&metric::RUN);
        let labels = [
            ("design", run.design.as_str()),
            ("engine", &run.engine),
            ("expected", &run.expected),
            ("scenario_hash", &run.scenario_hash),
            ("trace_hash", &run.trace_hash),
            ("wrack_version", &run.wrack_version),
        ];
        self.series("wrack_run_info", &labels, |_, _| 1);
        self.family(&metric::VERDICT);
        for verdict in [Verdict::Valid, Verdict::Unknown, Verdict::Invalid] {
            let is = u64::from(run.verdict == verdict);
            let name = verdict.to_string();
            self.sample(metric::VERDICT.name, &[("wrack_verdict", &name)], is, end_ns);
        }
        self.family(&metric::AS_EXPECTED);
        self.sample(metric::AS_EXPECTED.name, &[], u64::from(run.as_expected), end_ns);
    }

    fn anomalies(&mut self, run: &Run) {
        let mut codes = BTreeMap::<&str, Vec<(u64, u64)>>::new();
        for judgement in &run.judgements {
            let extent = wrack_plain_text::extent::of(run, judgement).unwrap_or_default();
            let located: u64 = extent.marks.iter().map(|mark| mark.count).sum();
            let times = codes.entry(&judgement.code).or_default();
            times.extend(extent.marks.iter().map(|mark| (mark.ns, mark.count)));
            // Violations without a known time count at the end.
            times.push((u64::MAX, extent.count.saturating_sub(located)));
        }
        self.family(&metric::ANOMALIES);
        for (code, times) in codes {
            let counts = self.ticks.sum(times.into_iter());
            self.series("wrack_anomalies_total", &[("code", code)], |tick, _| counts[tick]);
        }
    }

    fn operations(&mut self, run: &Run) {
        self.family(&metric::OPERATIONS);
        for (group, operations) in by_group(run) {
            for outcome in [Outcome::Ok, Outcome::Fail, Outcome::Info] {
                let of = operations.iter().filter(|one| one.outcome == outcome);
                let counts = self.ticks.cumulate(of.map(|one| one.complete.ns));
                let labels = group.labels(&[("outcome", text::outcome(outcome))]);
                self.series("wrack_operations_total", &labels, |tick, _| counts[tick]);
            }
        }
        let operations = || run.history.operations.iter();
        let invoked = self.ticks.cumulate(operations().map(|one| one.invoke.ns));
        let done = operations().map(|one| one.complete.ns).filter(|ns| *ns < u64::MAX);
        let done = self.ticks.cumulate(done);
        self.family(&metric::OPEN);
        self.series(metric::OPEN.name, &[], |tick, _| invoked[tick].saturating_sub(done[tick]));
    }

    fn demand(&mut self, run: &Run) {
        self.family(&metric::DUE);
        let clients = Clients::of(run);
        for group in by_group(run).into_keys() {
            for is_served in [true, false] {
                let of = due(run).filter(|one| {
                    group.includes(one, &clients) && one.is_counted && one.is_served == is_served
                });
                let counts = self.ticks.sum(of.map(|one| (one.at_ns, one.count)));
                let served = is_served.to_string();
                let labels = group.labels(&[("served", &served)]);
                self.series("wrack_operations_due_total", &labels, |tick, _| counts[tick]);
            }
        }
    }

    fn durations(&mut self, run: &Run) {
        let clients = Clients::of(run);
        let groups = by_group(run);
        self.family(&metric::DURATION);
        for group in groups.keys() {
            let of = due(run).filter(|one| group.includes(one, &clients));
            let ended = of.filter_map(|one| Some((one.until_ns, one.latency_ns?, one.count)));
            self.histogram(&metric::DURATION, *group, ended.collect());
        }
        self.family(&metric::SERVICE);
        for (group, operations) in groups {
            let ok = operations.iter().filter(|one| one.is_ok());
            let ended = ok.map(|one| (one.complete.ns, one.complete.ns - one.invoke.ns, 1));
            self.histogram(&metric::SERVICE, group, ended.collect());
        }
    }

    /// Writes the histogram of a group from the end, the duration and the number of operations.
    fn histogram(&mut self, metric: &Metric, group: Group<'_>, mut ended: Vec<(u64, u64, u64)>) {
        let [bucket, count, sum] =
            ["bucket", "count", "sum"].map(|end| format!("{}_{end}", metric.name));
        ended.sort_unstable();
        let mut ended = ended.into_iter().peekable();
        let (mut all, mut counts, mut sum_ns) = (0, [0u64; BUCKETS_NS.len()], 0u64);
        for (tick, ns) in self.ticks.moments().collect::<Vec<_>>() {
            while let Some((_, took_ns, many)) =
                ended.next_if(|(at, ..)| self.ticks.after(*at) <= tick)
            {
                let holds =
                    BUCKETS_NS.iter().zip(&mut counts).filter(|(upto, _)| took_ns <= **upto);
                holds.for_each(|(_, count)| *count += many);
                (sum_ns, all) = (sum_ns.saturating_add(took_ns.saturating_mul(many)), all + many);
            }
            for (upto, held) in BUCKETS_NS.iter().zip(counts) {
                self.sample(&bucket, &group.labels(&[("le", &seconds(*upto))]), held, ns);
            }
            self.sample(&bucket, &group.labels(&[("le", "+Inf")]), all, ns);
            self.sample(&count, &group.labels(&[]), all, ns);
            self.sample(&sum, &group.labels(&[]), seconds(sum_ns), ns);
        }
    }

    fn faults(&mut self, run: &Run) {
        let numbers = |fault: &ResolvedFault| (fault_label(fault), fault.occurrence.to_string());
        self.family(&metric::FAULT);
        for fault in &run.faults {
            let Some(from) = fault.injected_ns else { continue };
            let (id, occurrence) = numbers(fault);
            let labels = [("fault", &*id), ("occurrence", &occurrence), ("kind", &fault.kind)];
            self.spans(metric::FAULT.name, &labels, &[(from, fault.healed_ns.unwrap_or(u64::MAX))]);
        }
        self.family(&metric::FAULT_EFFECT);
        for fault in &run.faults {
            let ((id, occurrence), ResolvedFault { kind, unit, .. }) = (numbers(fault), fault);
            let labels =
                [("fault", &*id), ("occurrence", &occurrence), ("kind", kind), ("counts", unit)];
            self.sample(metric::FAULT_EFFECT.name, &labels, fault.effect, self.ticks.end_ns());
        }
    }

    fn nodes(&mut self, run: &Run) {
        let servers = run.nodes.len().saturating_sub(run.clients as usize);
        let nodes = run.nodes[..servers].iter().zip(0..);
        let nodes: Vec<_> = nodes
            .map(|(name, index)| {
                (name, run.facts.iter().filter(|one| one.node == index).collect::<Vec<_>>())
            })
            .collect();
        self.family(&metric::NODE_UP);
        for (name, facts) in &nodes {
            let end_ns = self.ticks.end_ns();
            let down = down(facts, end_ns);
            let is_up = |ns| !down.iter().any(|(from, to)| (*from..*to).contains(&ns));
            self.series(metric::NODE_UP.name, &[("node", name)], |_, ns| u64::from(is_up(ns)));
        }
        self.family(&metric::NODE_ROLE);
        for (name, facts) in &nodes {
            for role in roles(facts) {
                let labels = [("node", name.as_str()), ("role", role)];
                let holds = |ns| role_at(facts, ns).is_some_and(|(held, _)| held == role);
                self.series(metric::NODE_ROLE.name, &labels, |_, ns| u64::from(holds(ns)));
            }
        }
        self.family(&metric::NODE_EPOCH);
        for (name, facts) in nodes.iter().filter(|(_, facts)| !roles(facts).is_empty()) {
            let epoch = |ns| role_at(facts, ns).map_or(0, |(_, epoch)| epoch);
            self.series(metric::NODE_EPOCH.name, &[("node", name)], |_, ns| epoch(ns));
        }
        self.family(&metric::NODE_CRASHES);
        for (name, facts) in &nodes {
            let crashed = facts.iter().filter(|one| one.fact == Fact::Crashed);
            let counts = self.ticks.cumulate(crashed.map(|one| one.ns));
            self.series("wrack_node_crashes_total", &[("node", name)], |tick, _| counts[tick]);
        }
    }

    fn objectives(&mut self, run: &Run) {
        let end_ns = self.ticks.end_ns();
        // Several objectives may use one metric; the label `objective` distinguishes them.
        self.family(&metric::SLO_MET);
        for slo in &run.slos {
            if let Some(met) = slo.met {
                let labels = [("slo", slo.name.as_str()), ("objective", &slo.objective)];
                self.sample(metric::SLO_MET.name, &labels, u64::from(met), end_ns);
            }
        }
        self.family(&metric::SLO_OBSERVED);
        for slo in &run.slos {
            let Some(measured) = slo.measured else { continue };
            let (unit, number) = match measured.unit {
                Unit::Ns => ("seconds", seconds(measured.number)),
                Unit::PerMillion => ("ratio", decimal(measured.number, 6)),
                Unit::Count => ("count", measured.number.to_string()),
            };
            let labels =
                [("slo", slo.name.as_str()), ("objective", &slo.objective), ("unit", unit)];
            self.sample(metric::SLO_OBSERVED.name, &labels, number, end_ns);
        }
    }

    fn alerts(&mut self, run: &Run) {
        self.family(&metric::ALERT);
        for alert in &run.alerts {
            let labels = [("windows", alert.windows.as_str()), ("severity", &alert.severity)];
            let over =
                |fired: u64| alert.recovered_after_ns.map_or(u64::MAX, |after| fired + after);
            let spans: Vec<_> = alert.fired_ns.iter().map(|fired| (*fired, over(*fired))).collect();
            self.spans(metric::ALERT.name, &labels, &spans);
        }
    }
}

const TO_MEMORY: &str = "writing to a string succeeds";

/// The operations that share a series. A label for each client would create too many series.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Group<'a> {
    function: &'a str,
    /// The region of their clients, if the scenario has regions.
    region: Option<&'a str>,
}

impl<'a> Group<'a> {
    fn includes(self, due: &Due<'_>, clients: &Clients<'_>) -> bool {
        due.function == self.function && clients.home_region(due.client) == self.region
    }

    fn labels(self, more: &Labels<'a>) -> Vec<(&'static str, &'a str)> {
        let mut labels = vec![("function", self.function)];
        labels.extend(self.region.map(|region| ("region", region)));
        labels.extend(more);
        labels
    }
}

fn by_group(run: &Run) -> BTreeMap<Group<'_>, Vec<&wrack_history::Operation>> {
    let clients = Clients::of(run);
    let mut groups = BTreeMap::<Group<'_>, Vec<_>>::new();
    for operation in &run.history.operations {
        let region = clients.home_region(operation.client(run.clients));
        groups.entry(Group { function: &operation.function, region }).or_default().push(operation);
    }
    groups
}

fn down(facts: &[&FactRecord], end_ns: u64) -> Vec<(u64, u64)> {
    let (mut spans, mut since) = (Vec::new(), None);
    for record in facts {
        match record.fact {
            Fact::Crashed | Fact::Paused => since = since.or(Some(record.ns)),
            Fact::Booted { .. } | Fact::Resumed => {
                spans.extend(since.take().map(|since| (since, record.ns)));
            }
            _ => (),
        }
    }
    // A node that is down at the end is also down in the last sample.
    spans.extend(since.map(|since| (since, end_ns + 1)));
    spans
}

/// All roles that a node claimed, each once.
fn roles<'a>(facts: &[&'a FactRecord]) -> BTreeSet<&'a SmolStr> {
    let roles = facts.iter().filter_map(|record| match &record.fact {
        Fact::Role { role, .. } => Some(role),
        _ => None,
    });
    roles.collect()
}

/// The role and epoch that a node claims at a moment. A crash or boot ends its role.
fn role_at<'a>(facts: &[&'a FactRecord], ns: u64) -> Option<(&'a SmolStr, u64)> {
    let until = &facts[..facts.partition_point(|record| record.ns <= ns)];
    until.iter().rev().find_map(|record| match &record.fact {
        Fact::Role { role, epoch } => Some(Some((role, *epoch))),
        Fact::Booted { .. } | Fact::Crashed => Some(None),
        _ => None,
    })?
}

/// Writes one label, with a comma in front unless it is the first.
fn label(out: &mut String, name: &str, value: &str) {
    if !matches!(out.as_bytes().last(), None | Some(b'{')) {
        out.push(',');
    }
    write!(out, "{name}=\"{}\"", plain::label(value)).expect(TO_MEMORY);
}

/// Nanoseconds as seconds, exactly.
fn seconds(ns: u64) -> String {
    decimal(ns, 9)
}

/// Formats a fixed-point number with at least one decimal.
fn decimal(number: u64, decimals: u32) -> String {
    let text = words::decimal(number, decimals);
    if text.contains('.') { text } else { text + ".0" }
}

/// `F1` for the first fault of a file, and `A1` for its first action.
fn fault_label(fault: &ResolvedFault) -> String {
    if is_action(&fault.kind) {
        return format!("A{}", fault.id.saturating_sub(FIRST_ID) + 1);
    }
    format!("F{}", fault.id + 1)
}

#[cfg(test)]
mod tests {
    use super::{decimal, label, seconds};

    #[test]
    fn numbers_are_exact() {
        assert_eq!(seconds(12_031_000_000), "12.031");
        assert_eq!(seconds(2_500_000), "0.0025");
        assert_eq!(seconds(60_000_000_000), "60.0");
        assert_eq!(decimal(999_500, 6), "0.9995");
    }

    #[test]
    fn a_label_cannot_end_its_quotes_or_its_line() {
        let mut out = String::new();
        label(&mut out, "a", "\"} 1\n# EOF\\");
        assert_eq!(out, "a=\"\\\"} 1\\n# EOF\\\\\"");
    }
}
