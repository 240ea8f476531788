//! Judges the stored history of a running system again. The run itself cannot be repeated.

use wrack_history::{Judgement, Run, Trace, Verdict};
use wrack_runner::judge::{JudgedRecord, judge, promises};
use wrack_runner::result::describe;
use wrack_runner::watch::Watch;
use wrack_runner::{Case, Record, RunRequest, swarm};
use wrack_sim::driver::Doubt;
use wrack_sim::{Observer, Recording};

/// Judges the history and the facts of a stored result, as if the system had just been run.
///
/// Faults, and what was observed about the machine, are taken from the result. A guarantee that
/// the run gave no chance to examine stays unknown. `doubts` are those that arose during the run.
pub fn judge_again(case: Case<'_>, stored: &Run, doubts: Vec<String>) -> Run {
    let scenario = &swarm::draw(case.scenario, case.design, stored.seed);
    let request = RunRequest::new(Case { scenario, ..case }, stored.seed);
    let mut watch = Watch::new(&request);
    watch.facts(&stored.facts);
    let (watched, samples) = watch.finish(&stored.nodes, &stored.history);
    let record = Record {
        recording: Recording {
            history: stored.history.clone(),
            facts: stored.facts.clone(),
            sometimes: stored.sometimes.clone(),
            trace: Trace::default(),
            trace_hash: u64::from_str_radix(&stored.trace_hash, 16).unwrap_or_default(),
            messages: stored.messages,
            peer_messages: stored.peer_messages,
            writes: stored.writes,
            effects: Vec::new(),
            usage: Vec::new(),
            monitoring: None,
        },
        faults: stored.faults.clone(),
        events: stored.events.clone(),
        logs: stored.picture.logs.clone(),
        phases: stored.phases,
        names: stored.nodes.clone(),
        clients: stored.clients,
        watched,
        doubts: doubts.into_iter().map(Doubt::Stored).collect(),
        is_settled: true,
        ended_early: false,
        had_overtime: stored.had_overtime,
        demand: stored.demand.clone(),
        redactor: Default::default(),
        samples,
        call_graph: None,
    };
    let is_withheld = |one: &&Judgement| one.verdict == Verdict::Unknown && one.examined.is_empty();
    let mut judged = judge(&request, &promises(scenario, case.design), record);
    let JudgedRecord { record, judgements, .. } = &mut judged;
    judgements.retain(|one| stored.judgements.iter().any(|then| then.code == one.code));
    let system = &super::subject(&request).system;
    super::judge_assertions(system, record, judgements);
    super::excuse(system, record, judgements);
    for withheld in stored.judgements.iter().filter(is_withheld) {
        let anew = judgements.iter_mut().filter(|one| one.code == withheld.code);
        anew.for_each(|one| one.clone_from(withheld));
    }
    super::withhold_convergence(&request, &mut judged);
    crate::launcher::judge::annotate_anomalies(&request, &mut judged);
    describe(&request, judged)
}
