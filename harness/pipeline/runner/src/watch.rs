//! Watches the facts of a run as they occur, since most of them are not kept.

use std::sync::Arc;

use wrack_checkers::{Invariant, Judge};
use wrack_history::{Fact, FactRecord, History, Judgement, Settings, SmolStr, Verdict};
use wrack_sim::Observer;

use crate::Unconfirmed;
use crate::architecture::of_stores;
use crate::judge::promises;
use crate::request::RunRequest;
use crate::states::{Moment, States};

pub(crate) const ASSERT: &str = "ASSERT";

/// Samples that were taken during a run.
#[derive(Clone, Debug, Default)]
pub struct Samples {
    /// For each node: times, and the offset of its wall clock from true time.
    pub clocks: Vec<Vec<(u64, i64)>>,
    /// For each node: times, and the highest index that it knew to be committed.
    pub commits: Vec<Vec<(u64, i64)>>,
    /// The states of the cluster, if they were requested.
    pub states: Vec<Moment>,
    /// The functions that members entered, if they were requested.
    pub functions: crate::coverage::FunctionCoverage,
    /// What the hosts of a running system sent to each other, if that was kept.
    pub transfers: Vec<wrack_sim::driver::Transfer>,
    /// The names and texts of the logs of its members, if a run in virtual time was traced.
    pub logs: Vec<(String, String)>,
    /// Present if the run has a finding after it continued from a snapshot.
    pub unconfirmed: Option<Arc<dyn Unconfirmed>>,
}

/// The guarantees that are judged fact by fact, and the samples that a request asks for.
pub struct Watch {
    invariants: Vec<(Box<dyn Invariant>, Settings)>,
    /// Judges the assertions of a design that does not list their guarantee. Its judgement counts only if one has failed.
    unlisted_assertions: Option<Box<dyn Invariant>>,
    /// The interval between two samples; `None` if nothing is sampled.
    step_ns: Option<u64>,
    pub(crate) samples: Samples,
    states: Option<States>,
    /// When an operation last came nearer to its effect. Only runs with overtime have it.
    pub(crate) progress_ns: Option<u64>,
}

impl Watch {
    /// An observer that has seen no fact yet.
    pub fn new(request: &RunRequest<'_>) -> Self {
        let by_fact = |(code, settings): (SmolStr, Settings)| {
            let Judge::Facts(make) = request.design.own.guarantee(&code)?.judge else {
                return None;
            };
            let architecture = request.scenario.architecture.as_ref();
            let of_stores =
                architecture.and_then(|architecture| of_stores(architecture, &code, make));
            Some((of_stores.unwrap_or_else(make), settings))
        };
        let promises = promises(request.scenario, request.design);
        let is_unlisted =
            !request.design.is_service && promises.iter().all(|(code, _)| code != ASSERT);
        let unlisted = is_unlisted.then(|| by_fact((ASSERT.into(), Settings::default()))).flatten();
        let invariants = promises.into_iter().filter_map(by_fact);
        let servers = request.scenario.nodes.len();
        let none = vec![Vec::new(); if request.sampling.is_some() { servers } else { 0 }];
        Self {
            invariants: invariants.collect(),
            unlisted_assertions: unlisted.map(|(invariant, _)| invariant),
            step_ns: request.sampling.map(|sampling| sampling.step_ns.max(1)),
            samples: Samples { clocks: none.clone(), commits: none, ..Samples::default() },
            states: request.states.then(|| States::new(servers)),
            progress_ns: request.has_overtime.then_some(0),
        }
    }

    /// The judgements of the guarantees, and the samples.
    pub fn finish(self, names: &[SmolStr], history: &History) -> (Vec<Judgement>, Samples) {
        let judge = |(mut invariant, settings): (Box<dyn Invariant>, Settings)| {
            invariant.configure(&settings);
            invariant.judgement_with_history(names, history)
        };
        let states = self.states.map(|states| states.moments).unwrap_or_default();
        let unlisted = self.unlisted_assertions.map(|mut invariant| invariant.judgement(names));
        let failed = unlisted.filter(|judgement| judgement.verdict == Verdict::Invalid);
        let judgements = self.invariants.into_iter().map(judge).chain(failed).collect();
        (judgements, Samples { states, ..self.samples })
    }
}

impl Observer for Watch {
    fn facts(&mut self, records: &[FactRecord]) {
        self.invariants.iter_mut().for_each(|(invariant, _)| invariant.observe_all(records));
        if let Some(invariant) = &mut self.unlisted_assertions {
            invariant.observe_all(records);
        }
        if let Some(states) = &mut self.states {
            records.iter().for_each(|record| states.observe(record));
        }
        if let Some(progress_ns) = &mut self.progress_ns {
            *progress_ns = records
                .iter()
                .rfind(|one| is_progress(&one.fact))
                .map_or(*progress_ns, |one| one.ns);
        }
        if let Some(step_ns) = self.step_ns {
            let commits = &mut self.samples.commits;
            records.iter().for_each(|record| sample_commit(record, step_ns, commits));
        }
    }
}

fn is_progress(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Effect { .. } | Fact::Taken { .. } | Fact::Delivered { .. } | Fact::Derived { .. }
    )
}

/// Records the latest commit index of each interval.
fn sample_commit(record: &FactRecord, step_ns: u64, commits: &mut [Vec<(u64, i64)>]) {
    let Fact::Committed { index, .. } = record.fact else { return };
    let Some(points) = commits.get_mut(usize::from(record.node)) else { return };
    if points.last().is_some_and(|(ns, _)| ns / step_ns == record.ns / step_ns) {
        points.pop();
    }
    points.push((record.ns, i64::try_from(index).unwrap_or(i64::MAX)));
}
