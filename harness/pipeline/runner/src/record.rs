//! The record of a run: what every kind of run returns, before it is judged and told.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use wrack_history::call_graph::CallGraph;
use wrack_history::capacity::NodeUsage;
use wrack_history::event::{Event, EventKind, LogLine};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::{FINAL_READER, Phases, Run};
use wrack_history::served::Demand;
use wrack_history::{FactRecord, History, Judgement, SmolStr, Trace};
use wrack_redaction::Redactor;
use wrack_scenario::Scenario;
use wrack_sim::driver::{Doubt, Refusal};
use wrack_sim::record::FaultEffect;
use wrack_sim::{Recorder, Recording};

use crate::watch::Samples;

/// What happened in a run.
#[derive(Serialize, Deserialize)]
pub struct Record {
    /// Operations, facts, and the messages that the request asked for.
    #[serde(with = "Recorded")]
    pub recording: Recording,
    /// The faults as they were injected.
    pub faults: Vec<ResolvedFault>,
    /// What Wrack observed of real programs.
    pub events: Vec<Event>,
    /// The lines that members logged, in order of time.
    pub logs: Vec<LogLine>,
    /// The end of each phase.
    pub phases: Phases,
    /// Names of nodes, followed by those of clients.
    pub names: Vec<SmolStr>,
    /// The number of clients among them.
    pub clients: u32,
    /// The guarantees that were judged fact by fact, during the run.
    #[serde(with = "with_conflicts")]
    pub watched: Vec<Judgement>,
    /// Reasons why a valid verdict would be wrong.
    pub doubts: Vec<Doubt>,
    /// Whether the final reads began, with no work pending.
    pub is_settled: bool,
    /// Whether it stopped as soon as it was not linearizable, or at the time that its request gave.
    pub ended_early: bool,
    /// Whether it was given more time for its end.
    pub had_overtime: bool,
    /// Its demand, if it is a stored run that is judged again.
    pub demand: Option<Demand>,
    /// Knows the secrets of a running system, also those that its clients have received.
    pub redactor: Redactor,
    /// What the request asked to be measured.
    #[serde(skip)]
    pub samples: Samples,
    /// The calls between the parts of an architecture.
    #[serde(skip)]
    pub call_graph: Option<CallGraph>,
}

/// What checkers need of a run, whether it is still a record or already a result.
#[derive(Clone, Copy)]
pub struct Observed<'a> {
    /// The operations of the clients.
    pub history: &'a History,
    pub facts: &'a [FactRecord],
    /// Names of nodes, followed by those of clients.
    pub names: &'a [SmolStr],
    /// The number of clients among them.
    pub clients: u32,
    /// The end of each phase.
    pub phases: Phases,
}

impl<'a> Observed<'a> {
    /// A result keeps few of its facts, so these come separately.
    pub fn of_run(run: &'a Run, facts: &'a [FactRecord]) -> Self {
        Self {
            history: &run.history,
            facts,
            names: &run.nodes,
            clients: run.clients,
            phases: run.phases,
        }
    }

    /// The sessions of the final readers. Each has one, whose number is the index of its client.
    pub fn final_sessions(&self) -> Range<u32> {
        let clients = &self.names[self.names.len() - self.clients as usize..];
        let is_reader = |name: &&SmolStr| name.starts_with(FINAL_READER);
        let first = clients.iter().take_while(|name| !is_reader(name)).count();
        let readers = clients[first..].iter().take_while(is_reader).count();
        first as u32..(first + readers) as u32
    }
}

impl Record {
    /// What checkers need of it.
    pub fn observed(&self) -> Observed<'_> {
        let Recording { history, facts, .. } = &self.recording;
        Observed { history, facts, names: &self.names, clients: self.clients, phases: self.phases }
    }

    /// The history that the model of the workload explains: without the own operations of a system.
    pub fn modelled(&self, scenario: &Scenario) -> Cow<'_, History> {
        modelled(&self.recording.history, scenario)
    }

    /// The empty record of these nodes, if they did not start or cannot go on.
    pub fn refused(nodes: &[SmolStr], refusal: Refusal) -> Self {
        let end_ns = match refusal {
            Refusal::GivenUp { at_ns, .. } => at_ns,
            _ => 0,
        };
        Self {
            recording: Recorder::default().finish(0),
            faults: Vec::new(),
            events: Vec::new(),
            logs: Vec::new(),
            phases: Phases { end_ns, ..Phases::default() },
            names: nodes.to_vec(),
            clients: 0,
            watched: Vec::new(),
            doubts: vec![refusal.into()],
            is_settled: false,
            ended_early: false,
            had_overtime: false,
            demand: None,
            redactor: Redactor::default(),
            samples: Samples::default(),
            call_graph: None,
        }
    }

    /// Whether there is nothing to judge.
    pub fn is_void(&self) -> bool {
        self.doubts.iter().any(Doubt::voids_the_run)
    }

    /// Adds events of the run as a whole.
    pub fn note(&mut self, all: impl IntoIterator<Item = EventKind>) {
        let ns = self.phases.end_ns;
        self.events.extend(all.into_iter().map(|kind| Event { ns, node: 0, kind }));
    }
}

/// A [`Recording`] on its way from another process.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Recording")]
struct Recorded {
    #[serde(with = "json_lines")]
    history: History,
    facts: Vec<FactRecord>,
    sometimes: BTreeMap<SmolStr, u64>,
    trace: Trace,
    trace_hash: u64,
    messages: u64,
    peer_messages: Option<u64>,
    writes: u64,
    /// The faults have them.
    #[serde(skip)]
    effects: Vec<FaultEffect>,
    /// Real programs have no simulated capacity.
    #[serde(skip)]
    usage: Vec<NodeUsage>,
    /// Only the nodes of designs are monitored.
    #[serde(skip)]
    monitoring: Option<wrack_history::monitoring::Monitoring>,
}

/// A history as the text of its file.
mod json_lines {
    use serde::{Deserialize, Deserializer, Serializer, de, ser};
    use wrack_history::{History, codec};

    pub fn serialize<S: Serializer>(history: &History, to: S) -> Result<S::Ok, S::Error> {
        let mut text = Vec::new();
        codec::write(history, &mut text).map_err(ser::Error::custom)?;
        to.serialize_str(&String::from_utf8_lossy(&text))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<History, D::Error> {
        let text = String::deserialize(from)?;
        codec::read(text.as_bytes()).map(|read| read.history).map_err(de::Error::custom)
    }
}

/// A history without the operations of a system's own functions, which no model knows, and without deletes that had no effect.
pub fn modelled<'a>(history: &'a History, scenario: &Scenario) -> Cow<'a, History> {
    let mut history = Cow::Borrowed(history);
    if let Some(system) = scenario.system().filter(|system| !system.client.own.is_empty()) {
        history.to_mut().operations.retain(|one| !system.client.is_own(&one.function));
    }
    if scenario.system().is_some_and(|system| system.has(wrack_scenario::system::DELETE)) {
        history
            .to_mut()
            .operations
            .retain(|one| !wrack_guarantees::sequential::is_declined_delete(one));
    }
    history
}

/// Judgements with the conflicts of their anomalies. The stored form of an anomaly omits its conflict, but the process that
/// receives a record still has to draw it.
mod with_conflicts {
    use serde::{Deserialize, Deserializer, Serializer};
    use wrack_history::{Conflict, Judgement};

    pub fn serialize<S: Serializer>(judgements: &[Judgement], to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(judgements.iter().map(|judgement| {
            let conflicts = judgement.anomalies.iter().map(|anomaly| &anomaly.conflict);
            (judgement, Vec::from_iter(conflicts))
        }))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Judgement>, D::Error> {
        let mut judgements = Vec::new();
        for (mut judgement, conflicts) in
            Vec::<(Judgement, Vec<Option<Box<Conflict>>>)>::deserialize(from)?
        {
            for (anomaly, conflict) in judgement.anomalies.iter_mut().zip(conflicts) {
                anomaly.conflict = conflict;
            }
            judgements.push(judgement);
        }
        Ok(judgements)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Anomaly, Conflict, Exhibit, Judgement};
    use wrack_sim::driver::Refusal;

    use super::Record;

    #[test]
    fn conflicts_reach_another_process() {
        let conflict = Conflict::alone(Exhibit::Operation(7));
        let mut judgement = Judgement::new("ASSERT");
        judgement.contradict(Anomaly::default());
        judgement.contradict_with(Anomaly::default(), conflict.clone());
        let empty = Record::refused(&[], Refusal::NotStarted("no reason".into()));
        let sent = serde_json::to_string(&Record { watched: vec![judgement], ..empty }).unwrap();
        let received: Record = serde_json::from_str(&sent).unwrap();
        let conflicts = received.watched[0].anomalies.iter().map(|one| one.conflict.as_deref());
        assert_eq!(Vec::from_iter(conflicts), [None, Some(&conflict)]);
    }
}
