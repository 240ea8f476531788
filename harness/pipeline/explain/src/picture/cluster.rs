//! Collects what the nodes held over time, for the cluster view of a report.

mod progress;
mod queues;
pub(super) mod replicas;

use std::collections::BTreeSet;

use wrack_history::cluster::{Cluster, Progress, Stage};
use wrack_history::trace::Trace;
use wrack_history::{Anomaly, Fact, FactRecord, NodeIndex, Operation, Run, SmolStr};
use wrack_plain_text::summary;

use crate::narrator::{Timeline, named};

/// A successful operation, and the node that answered it.
type Response<'a> = (NodeIndex, &'a Operation);

/// `None` if the run shows neither values nor queues.
pub(super) fn collect(run: &Run, facts: &[FactRecord], trace: Option<&Trace>) -> Option<Cluster> {
    let anomaly = summary::first_anomaly(run);
    let at_ns = anomaly.and_then(|anomaly| anomaly.at_ns).unwrap_or(run.phases.end_ns);
    let queues = queues::sample(facts, run.phases.end_ns, at_ns);
    let mut cluster = Cluster { queues, ..Cluster::default() };
    if let Some(anomaly) = anomaly
        && !has_unrelated_data(run, facts)
    {
        let named = Vec::from_iter(named(run, anomaly));
        let responses = responses(run, trace);
        if let Some(key) = affected_key(anomaly, &named) {
            cluster.replicas = replicas::follow(run, facts, &responses, key, at_ns);
            cluster.key = key.clone();
        }
        let writes =
            Vec::from_iter(named.iter().filter(|operation| !run.functions.only_reads(operation)));
        if let [write] = writes[..] {
            cluster.progress = progress::follow(facts, &responses, write);
        }
        cluster.marked = marked(anomaly, &cluster.progress, &responses);
    }
    (cluster != Cluster::default()).then_some(cluster)
}

/// Whether several parts of an architecture hold data. Their nodes would look like replicas of each other.
fn has_unrelated_data(run: &Run, facts: &[FactRecord]) -> bool {
    let Some(graph) = &run.call_graph else { return false };
    let changes =
        facts.iter().filter(|one| matches!(one.fact, Fact::Effect { .. } | Fact::Delivered { .. }));
    let nodes = BTreeSet::from_iter(changes.map(|one| one.node));
    graph.parts.iter().filter(|part| nodes.range(part.nodes.clone()).next().is_some()).count() > 1
}

fn responses<'a>(run: &'a Run, trace: Option<&Trace>) -> Vec<Response<'a>> {
    let no_trace = Trace::default();
    let timeline = Timeline::new(run, &[], trace.unwrap_or(&no_trace));
    let successful = run.history.operations.iter().filter(|operation| operation.is_ok());
    successful
        .filter_map(|operation| Some((timeline.responder(operation)?.node, operation)))
        .collect()
}

fn affected_key<'a>(anomaly: &'a Anomaly, named: &[&'a Operation]) -> Option<&'a SmolStr> {
    let first = named.first().map(|operation| &operation.key);
    let common = first.filter(|key| named.iter().all(|operation| operation.key == **key));
    anomaly.key.as_ref().or(common)
}

/// The nodes that the checker names, or else the node that repeated a write or gave the wrong answer.
fn marked(anomaly: &Anomaly, progress: &[Progress], responses: &[Response<'_>]) -> Vec<NodeIndex> {
    if !anomaly.nodes.is_empty() {
        return anomaly.nodes.clone();
    }
    let repeated = progress.iter().find(|step| step.stage == Stage::Applied(2));
    let answered = responses.iter().find(|(_, operation)| {
        Some(operation.complete.ns) == anomaly.at_ns && anomaly.operations.contains(&operation.id)
    });
    Vec::from_iter(repeated.map(|step| step.node).or(answered.map(|(node, _)| *node)))
}
