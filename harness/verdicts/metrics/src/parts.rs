//! Measures one part or call of an architecture. Two parts have unrelated logs, leaders and queues, so their facts must not mix.

use std::collections::BTreeSet;

use wrack_history::action::own_role;
use wrack_history::call_graph::{CallGraph, PartType};
use wrack_history::{Fact, FactRecord, Run};
use wrack_scenario::Objective;
use wrack_scenario::slo::place::{Measures, Place};

use super::{MetricSources, calls};

impl<'a> MetricSources<'a> {
    /// Calls `work` with sources that have only this place.
    pub(super) fn at<T>(
        &self,
        place: &Place,
        objective: &Objective,
        work: impl FnOnce(&MetricSources<'_>) -> T,
    ) -> T {
        let lacking = |why| MetricSources { lacks: Some(why), ..MetricSources::new(self.run, &[]) };
        let Some(graph) = self.run.call_graph.as_deref() else {
            return work(&lacking("a stored result does not have the measurements of parts"));
        };
        match Measures::of(objective.metric) {
            Measures::Requests if calls::are_from_users(graph, place) => work(self),
            Measures::Requests => match calls::as_run(self.run, graph, place, objective.metric) {
                Some(run) => work(&MetricSources::new(&run, &[])),
                None => work(&lacking("no such call was made")),
            },
            Measures::Findings(_) => {
                let judgement = self.findings.and_then(|findings| findings(objective, self.run));
                let run = Run {
                    judgements: Vec::from_iter(judgement),
                    call_graph: self.run.call_graph.clone(),
                    demand: self.run.demand.clone(),
                    ..Run::default()
                };
                work(&MetricSources::new(&run, &[]))
            }
            _ => {
                let Some(part) = graph.part(&place.to_string()) else {
                    return work(&lacking("the run has no such part"));
                };
                let mut sources = self.of_part(graph, part);
                if Measures::of(objective.metric) == Measures::Workers {
                    let nodes = graph.parts[part].nodes.clone();
                    sources.nodes = Some(BTreeSet::from_iter(nodes.filter(|it| self.selects(*it))));
                }
                work(&sources)
            }
        }
    }

    /// The sources of each part whose nodes reported something; none unless these sources cover a whole architecture.
    pub(super) fn of_each_part(&self) -> Vec<(Place, MetricSources<'_>)> {
        let Some(graph) = self.whole_architecture() else { return Vec::new() };
        let parts = graph.parts.iter().enumerate();
        let parts =
            parts.map(|(index, it)| (Place::Part(it.name.clone()), self.of_part(graph, index)));
        parts.filter(|(_, part)| part.facts.iter().any(|one| !is_from_engine(&one.fact))).collect()
    }

    /// The parts, unless these sources cover a design or a single part.
    pub(super) fn whole_architecture(&self) -> Option<&'a CallGraph> {
        self.run.call_graph.as_deref().filter(|_| !self.is_of_one_part)
    }

    fn of_part(&self, graph: &CallGraph, part: usize) -> MetricSources<'_> {
        let facts = &self.facts_of_parts.get_or_init(|| by_part(graph, self.facts))[part];
        let has_dead_letters = graph.parts[part].kind == PartType::Queue
            || facts.iter().any(|record| matches!(record.fact, Fact::Queued { .. }));
        MetricSources {
            declared: if has_dead_letters { self.declared } else { &[] },
            nodes: self.nodes.clone(),
            is_of_one_part: true,
            ..MetricSources::new(self.run, facts)
        }
    }
}

/// Whether the engine records this fact about every node.
pub(super) fn is_from_engine(fact: &Fact) -> bool {
    matches!(fact, Fact::Booted { .. } | Fact::Crashed | Fact::Paused | Fact::Resumed)
}

/// The facts of each part. An event belongs to its queue from the moment when a store commits its outbox row.
fn by_part(graph: &CallGraph, facts: &[FactRecord]) -> Vec<Vec<FactRecord>> {
    let mut part_of_node = Vec::new();
    for (index, part) in graph.parts.iter().enumerate() {
        part_of_node.resize(part_of_node.len().max(part.nodes.end.into()), None);
        part.nodes.clone().for_each(|node| part_of_node[usize::from(node)] = Some(index));
    }
    // The backlog of one of several consumers is named `QUEUE/CONSUMER`.
    let queue_of = |backlog: &str| {
        let queue = graph.part(backlog.split('/').next()?)?;
        (graph.parts[queue].kind == PartType::Queue).then_some(queue)
    };
    let mut all = vec![Vec::new(); graph.parts.len()];
    for record in facts {
        let Some(mut part) = part_of_node.get(usize::from(record.node)).copied().flatten() else {
            continue;
        };
        let mut record = record.clone();
        match &mut record.fact {
            Fact::Queued { queue, .. } | Fact::Taken { queue, .. } => {
                part = queue_of(queue).unwrap_or(part);
            }
            Fact::Role { role, .. } => *role = own_role(role).into(),
            _ => {}
        }
        all[part].push(record);
    }
    all
}
