//! Writes the `calls` of an endpoint.

use wrack_history::setting::percent;

use super::draft::{Names, latency};
use super::graph::{Endpoint, Graph, median};
use super::requests::Callee;
use super::spans::BackendKind;
use super::ways::{Count, Step, Way};

/// A change cannot have `repeat` or `fan_out`, so it is spelled out, up to this many times.
const CHANGES_MAX: usize = 12;

pub struct Steps<'a> {
    pub graph: &'a Graph,
    pub names: &'a Names<'a>,
    pub endpoint: &'a Endpoint,
}

impl Steps<'_> {
    /// Each step in TOML. What all ways have in common at their start and at their end is written once.
    pub fn all(&self) -> Vec<String> {
        let Endpoint { ways, background, own_ns, .. } = self.endpoint;
        let mut texts = Vec::from_iter(ways.iter().map(|way| self.stages(way)));
        let mut steps = Vec::new();
        let mut last = Vec::new();
        while let Some(first) = texts[0]
            .first()
            .filter(|first| texts.iter().all(|it| it.first() == Some(first)))
            .cloned()
        {
            texts.iter_mut().for_each(|stages| drop(stages.remove(0)));
            steps.push(first);
        }
        while let Some(end) =
            texts[0].last().filter(|end| texts.iter().all(|it| it.last() == Some(end))).cloned()
        {
            texts.iter_mut().for_each(|stages| drop(stages.pop()));
            last.insert(0, end);
        }
        let options = ways.iter().zip(texts).filter(|(_, stages)| !stages.is_empty());
        steps.extend(choice(
            options.map(|(way, stages)| (group("sequence", stages), way.requests)).collect(),
            own_ns.len(),
            "\n        ",
        ));
        steps.extend(last);
        steps.extend(
            background
                .steps
                .iter()
                .map(|step| self.step(step, background.requests) + ", background = true"),
        );
        steps.iter().map(|keys| braced(keys)).collect()
    }

    fn stages(&self, way: &Way) -> Vec<String> {
        let lane = |steps: Vec<&Step>| {
            group("sequence", steps.iter().map(|step| self.step(step, way.requests)).collect())
        };
        way.stages()
            .into_iter()
            .map(|lanes| group("parallel", lanes.into_iter().map(lane).collect()))
            .collect()
    }

    fn step(&self, step: &Step, requests: usize) -> String {
        let options =
            step.counts.iter().map(|count| (self.repeated(&step.callee, *count), count.requests));
        choice(options.collect(), requests, " ").expect("a step has calls")
    }

    fn repeated(&self, callee: &Callee, Count { calls, concurrency, .. }: Count) -> String {
        let action = self.action(callee);
        let is_change = self.endpoint.changing.contains(callee);
        match callee {
            _ if calls == 1 => return action,
            // Further writes become reads of the same length, which put the same load on the backend.
            Callee::Backend { backend, speed, .. }
                if is_change && backend.kind != BackendKind::Queue =>
            {
                let read =
                    Callee::Backend { backend: backend.clone(), is_write: false, speed: *speed };
                let rest = copies(
                    &self.action_with_time_of(&read, callee),
                    calls - 1,
                    concurrency.saturating_sub(1).max(1),
                );
                return group(
                    if concurrency > 1 { "parallel" } else { "sequence" },
                    vec![action, rest],
                );
            }
            _ if !is_change => return copies(&action, calls, concurrency),
            _ => {}
        }
        let calls = calls.min(CHANGES_MAX);
        let lanes = concurrency.min(calls);
        let lane =
            |lane: usize| group("sequence", vec![action.clone(); (calls - lane).div_ceil(lanes)]);
        group("parallel", (0..lanes).map(lane).collect())
    }

    /// The keys of a step that say what one call does.
    fn action(&self, callee: &Callee) -> String {
        self.action_with_time_of(callee, callee)
    }

    fn action_with_time_of(&self, callee: &Callee, timed: &Callee) -> String {
        let name = self.names.of(callee);
        let Callee::Backend { backend, is_write, .. } = callee else {
            return format!("call = \"{name}\"");
        };
        let verb = match backend.kind {
            BackendKind::External => "call",
            BackendKind::Queue => "publish",
            _ if *is_write => "write",
            _ => "read",
        };
        let (own, all) = (&self.endpoint.calls[timed], &self.graph.backends[backend]);
        let is_usual = |of: fn(&[u64]) -> u64| 10 * of(own).abs_diff(of(all)) <= of(own);
        let is_usual = is_usual(|it| median(it.to_vec()))
            && is_usual(|it| it.iter().sum::<u64>() / it.len() as u64);
        if is_usual || !matches!(backend.kind, BackendKind::Store | BackendKind::External) {
            return format!("{verb} = \"{name}\"");
        }
        format!("{verb} = \"{name}\", time = {}", latency(own))
    }
}

fn copies(action: &str, calls: usize, concurrency: usize) -> String {
    match (calls, concurrency) {
        (1, _) => action.into(),
        (_, 1) => format!("{action}, repeat = {calls}"),
        _ if concurrency == calls => format!("{action}, fan_out = {calls}"),
        // A pool of this size works through the calls.
        _ => group(
            "parallel",
            (0..concurrency)
                .map(|lane| copies(action, (calls - lane).div_ceil(concurrency), 1))
                .collect(),
        ),
    }
}

fn braced(keys: &str) -> String {
    format!("{{ {keys} }}")
}

/// The keys of one step that consists of these.
fn group(kind: &str, steps: Vec<String>) -> String {
    match &steps[..] {
        [only] => only.clone(),
        _ => format!(
            "{kind} = [{}]",
            Vec::from_iter(steps.iter().map(|keys| braced(keys))).join(", ")
        ),
    }
}

/// The keys of a step that takes one of these options, each in so many of all `requests`. `gap` comes before each option.
fn choice(options: Vec<(String, usize)>, requests: usize, gap: &str) -> Option<String> {
    // Rounding down keeps the sum at 100% or below.
    let share = |count: usize| percent((10_000 * count / requests).max(1) as u32 * 100);
    let with_share = |(keys, count): &(String, usize)| {
        let keys = if keys.ends_with("%\"") {
            format!("sequence = [{}]", braced(keys))
        } else {
            keys.clone()
        };
        format!("{keys}, share = \"{}\"", share(*count))
    };
    let is_whole = options.iter().map(|(_, count)| count).sum::<usize>() == requests;
    match &options[..] {
        [] => None,
        [(keys, _)] if is_whole => Some(keys.clone()),
        [only] => Some(with_share(only)),
        [first, others @ ..] => {
            let first = if is_whole && !first.0.ends_with("%\"") {
                first.0.clone()
            } else {
                with_share(first)
            };
            let all = [first]
                .into_iter()
                .chain(others.iter().map(with_share))
                .map(|keys| format!("{gap}{},", braced(&keys)));
            Some(format!(
                "one_of = [{}{}]",
                String::from_iter(all),
                gap.strip_suffix("    ").unwrap_or(gap)
            ))
        }
    }
}
