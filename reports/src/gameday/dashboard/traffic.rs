//! What clients see: rates, errors, latency and open operations. It counts the operations that availability counts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use wrack_history::run::{EXTERNAL, VIRTUAL};
use wrack_history::served::{Due, Latencies, due};
use wrack_history::{Moment, NodeIndex, Outcome, Run};

use super::{Chart, Intervals, LATENCY, Lane, Line, Quantity, RETRIES, State, limit};
use crate::text;

/// With more clients, neighbours share a lane.
const LANES_MAX: u32 = 12;
/// More functions share one line.
const LINES_MAX: usize = 12;

pub(super) struct Traffic<'a> {
    run: &'a Run,
    intervals: Intervals,
    /// The operations that ended in each interval.
    ended: Vec<Vec<Due<'a>>>,
    /// For each client, the number of its open operations at the end of each interval.
    open: BTreeMap<u32, Vec<u64>>,
}

impl<'a> Traffic<'a> {
    pub fn of(run: &'a Run, intervals: Intervals) -> Self {
        let (mut ended, mut open) = (vec![Vec::new(); intervals.count], BTreeMap::new());
        for one in due(run).filter(|one| one.is_counted) {
            let has_ended = one.operation.is_some_and(|it| it.complete != Moment::NEVER);
            let last = if has_ended { intervals.index(one.until_ns) } else { intervals.count };
            let counts = open.entry(one.client).or_insert_with(|| vec![0; intervals.count]);
            for count in counts.iter_mut().take(last).skip(intervals.index(one.at_ns)) {
                *count += one.count;
            }
            if let Some(ended) = ended.get_mut(last) {
                ended.push(one);
            }
        }
        Self { run, intervals, ended, open }
    }

    /// None if no operation counts.
    pub fn charts(&self) -> Vec<Chart> {
        if self.open.is_empty() {
            return Vec::new();
        }
        let latency = vec![self.latency(50), self.latency(99)];
        let latency = Chart::new(LATENCY, "completed requests", Quantity::Ns, latency);
        vec![
            Chart::new("Successful requests", "", Quantity::Rate, self.served()),
            Chart::new("Errors", "", Quantity::Rate, self.errors()),
            Chart { limit: limit(self.run, &["latency p99 of all"]), ..latency },
            Chart::new("In-flight requests", "", Quantity::Count, self.waiting()),
            Chart::new(RETRIES, "", Quantity::Rate, self.retries()),
        ]
    }

    fn served(&self) -> Vec<Line> {
        let functions = BTreeSet::from_iter(self.ended.iter().flatten().map(|one| &one.function));
        if functions.len() > LINES_MAX {
            return vec![self.rate("all functions", |one| one.is_served)];
        }
        let lines = functions.into_iter().map(|function| {
            self.rate(&text::label(function), |one| one.is_served && one.function == *function)
        });
        lines.collect()
    }

    fn errors(&self) -> Vec<Line> {
        let kinds =
            [("failed", Outcome::Fail), ("unknown", Outcome::Info), ("too slow", Outcome::Ok)];
        let lines = kinds.map(|(name, outcome)| {
            self.rate(name, |one| {
                !one.is_served && one.operation.is_some_and(|it| it.outcome == outcome)
            })
        });
        lines.into()
    }

    fn latency(&self, percent: u64) -> Line {
        let value = |ended: &Vec<Due<'_>>| Some(Latencies::of(ended.iter().cloned())?.at(percent));
        Line { name: format!("p{percent}"), values: self.ended.iter().map(value).collect() }
    }

    fn waiting(&self) -> Vec<Line> {
        let value = |index: usize| Some(self.open.values().map(|counts| counts[index]).sum());
        vec![Line {
            name: "all clients".into(),
            values: (0..self.intervals.count).map(value).collect(),
        }]
    }

    /// No line for a running system, whose clients can retry unseen.
    fn retries(&self) -> Vec<Line> {
        let retries = |one: &Due<'_>| one.operation?.details.as_ref()?.attempts?.checked_sub(1);
        let are_known = ![EXTERNAL, VIRTUAL].contains(&self.run.engine.as_str());
        Vec::from_iter(
            are_known.then(|| self.rate("client retries", |one| retries(one).unwrap_or(0))),
        )
    }

    fn rate<N: Into<u64>>(&self, name: &str, count: impl Fn(&Due<'_>) -> N) -> Line {
        let counts = self.ended.iter().map(|all| all.iter().map(|one| count(one).into()).sum());
        Line { name: name.into(), values: counts.map(|it| Some(self.intervals.rate(it))).collect() }
    }

    pub fn clients(&self) -> Vec<Lane> {
        let count = self.open.last_key_value().map_or(0, |(last, _)| last + 1);
        let size = count.div_ceil(LANES_MAX).max(1);
        let firsts = (0..count).step_by(size as usize);
        firsts.map(|first| self.lane(first..count.min(first + size))).collect()
    }

    fn lane(&self, clients: Range<u32>) -> Lane {
        let servers = (self.run.nodes.len() as u32).saturating_sub(self.run.clients);
        let name = |client| text::node(self.run, (servers + client) as NodeIndex);
        let name = match clients.len() {
            1 => name(clients.start),
            count => format!("{} +{}", name(clients.start), count - 1),
        };
        let states = (0..self.intervals.count).map(|index| self.state(&clients, index));
        Lane { name, states: states.collect() }
    }

    fn state(&self, clients: &Range<u32>, index: usize) -> State {
        let ended = || self.ended[index].iter().filter(|one| clients.contains(&one.client));
        let waits = index > 0 && self.open.range(clients.clone()).any(|(_, it)| it[index - 1] > 0);
        match (ended().any(|one| one.is_served), ended().any(|one| !one.is_served)) {
            (true, false) => State::Ok,
            (true, true) => State::SomeFail,
            (false, true) => State::AllFail,
            (false, false) if waits => State::Waiting,
            (false, false) => State::NoData,
        }
    }
}
