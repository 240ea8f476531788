//! Summarises the calls of an endpoint's requests as a few ways, of which each request takes one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::graph::median;
use super::requests::{Call, Callee};

/// More ways would be hard to read. The last way has all the rarer ones.
const WAYS_MAX: usize = 6;
/// Up to this number of calls, each number is kept. Larger ones are grouped.
const EXACT_COUNT_MAX: usize = 4;

/// The calls of one request, by callee.
pub type Calls<'a> = BTreeMap<&'a Callee, Vec<&'a Call>>;

/// What some requests to an endpoint do.
pub struct Way {
    pub requests: usize,
    /// In the order in which they usually start.
    pub steps: Vec<Step>,
}

/// The calls of a way to one callee.
pub struct Step {
    pub callee: Callee,
    /// How often it is called, with the number of requests in which that happened. It omits those that did not call it.
    pub counts: Vec<Count>,
    /// The callees whose calls usually overlap with these.
    pub overlaps: BTreeSet<Callee>,
}

#[derive(Clone, Copy)]
pub struct Count {
    pub calls: usize,
    /// How many of them usually run at once.
    pub concurrency: usize,
    pub requests: usize,
}

pub fn by_callee<'a>(calls: impl Iterator<Item = &'a Call>) -> Calls<'a> {
    let mut grouped = Calls::new();
    calls.for_each(|call| grouped.entry(&call.callee).or_default().push(call));
    grouped
}

/// Requests take the same way if they make about the same calls, or else if they call the same callees.
pub fn of(requests: &[Calls<'_>]) -> Vec<Way> {
    let grouped = |class: fn(usize) -> usize| {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for calls in requests {
            let key =
                Vec::from_iter(calls.iter().map(|(callee, calls)| (*callee, class(calls.len()))));
            groups.entry(key).or_default().push(calls);
        }
        Vec::from_iter(groups.into_values())
    };
    let mut groups = Some(grouped(class_of))
        .filter(|groups| groups.len() <= WAYS_MAX)
        .unwrap_or_else(|| grouped(|_| 0));
    groups.sort_by_key(|group| Reverse(group.len()));
    if groups.len() > WAYS_MAX {
        let rare = groups.split_off(WAYS_MAX - 1);
        groups.push(rare.concat());
    }
    groups.iter().map(|group| way(group)).collect()
}

/// One way for all requests, whose steps are independent of each other.
pub fn way(requests: &[&Calls<'_>]) -> Way {
    let callees = BTreeSet::from_iter(requests.iter().flat_map(|calls| calls.keys().copied()));
    let mut ordered = Vec::from_iter(callees.iter().copied());
    ordered.sort_by_cached_key(|callee| {
        median(requests.iter().filter_map(|calls| Some(calls.get(callee)?[0].start_ns)).collect())
    });
    Way {
        requests: requests.len(),
        steps: ordered.into_iter().map(|callee| step(callee, &callees, requests)).collect(),
    }
}

/// The same for numbers that are within a third of each other.
fn class_of(count: usize) -> usize {
    if count <= EXACT_COUNT_MAX { count } else { EXACT_COUNT_MAX + count.pow(2).ilog2() as usize }
}

fn step(callee: &Callee, callees: &BTreeSet<&Callee>, requests: &[&Calls<'_>]) -> Step {
    let mut classes = BTreeMap::<_, Vec<_>>::new();
    for calls in requests.iter().filter_map(|calls| calls.get(callee)) {
        classes.entry(class_of(calls.len())).or_default().push(calls);
    }
    let count = |own: &Vec<&Vec<&Call>>| {
        let calls =
            (own.iter().map(|calls| calls.len()).sum::<usize>() + own.len() / 2) / own.len();
        let concurrency =
            median(own.iter().map(|calls| concurrency(calls)).collect()).clamp(1, calls);
        Count { calls, concurrency, requests: own.len() }
    };
    let usually_overlaps = |other: &&Callee| {
        let pairs = requests.iter().filter_map(|calls| calls.get(callee).zip(calls.get(other)));
        let answers = Vec::from_iter(pairs.map(|(own, others)| {
            own.iter().any(|call| others.iter().any(|other| overlap(call, other)))
        }));
        2 * answers.iter().filter(|overlaps| **overlaps).count() > answers.len()
    };
    Step {
        callee: callee.clone(),
        counts: classes.values().map(count).collect(),
        overlaps: callees.iter().copied().filter(usually_overlaps).cloned().collect(),
    }
}

/// Timestamps are rounded, so an overlap must cover a tenth of the shorter call.
fn overlap(one: &Call, other: &Call) -> bool {
    let common_ns = one.end_ns.min(other.end_ns).saturating_sub(one.start_ns.max(other.start_ns));
    common_ns > (one.end_ns - one.start_ns).min(other.end_ns - other.start_ns) / 10
}

/// The most calls that run at once. They are sorted by their start.
fn concurrency(calls: &[&Call]) -> usize {
    let mut running = Vec::<&Call>::new();
    let counts = calls.iter().map(|call| {
        running.retain(|earlier| overlap(earlier, call));
        running.push(call);
        running.len()
    });
    counts.max().unwrap_or(1)
}

impl Way {
    /// Groups its steps into stages that follow each other. The lanes of a stage run in parallel, each with its steps in sequence.
    pub fn stages(&self) -> Vec<Vec<Vec<&Step>>> {
        let mut stages = Vec::<Vec<Vec<&Step>>>::new();
        for step in &self.steps {
            let is_busy =
                |lane: &[&Step]| lane.iter().any(|other| step.overlaps.contains(&other.callee));
            let Some(lanes) =
                stages.last_mut().filter(|lanes| lanes.iter().any(|lane| is_busy(lane)))
            else {
                stages.push(vec![vec![step]]);
                continue;
            };
            match lanes.iter_mut().find(|lane| !is_busy(lane)) {
                Some(lane) => lane.push(step),
                None => lanes.push(vec![step]),
            }
        }
        stages
    }
}
