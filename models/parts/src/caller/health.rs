//! Active health checks, which take the replicas of a callee out of rotation and bring them back.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{GuessedKey, HealthCheck};
use wrack_design_kit::declare::Task;
use wrack_history::call_graph::RestraintReason;
use wrack_sim::{NodeId, Reply};

use super::Caller;
use crate::message::Command;
use crate::process::{Answer, Outgoing};

/// The nodes that one caller has taken out of rotation. A node is healthy until its checks say otherwise.
#[derive(Default)]
pub struct Health(RefCell<BTreeSet<NodeId>>);

impl Health {
    pub fn is_healthy(&self, node: NodeId) -> bool {
        !self.0.borrow().contains(&node)
    }
}

impl Caller<'_> {
    /// One task for each node that a link checks.
    pub fn health_checks(&self) -> Vec<Task<'_>> {
        let mut checked = BTreeMap::new();
        for link in &self.links {
            let Some(check) = &link.settings.health else { continue };
            checked
                .extend(link.replicas.iter().map(|replica| (replica.id, (check, link.position))));
        }
        let task =
            |(node, (check, link))| -> Task<'_> { Box::pin(self.keep_checking(node, check, link)) };
        checked.into_iter().map(task).collect()
    }

    async fn keep_checking(&self, node: NodeId, check: &HealthCheck, link: usize) {
        let process = self.process;
        let name = &process.architecture().nodes[node.index()];
        // The number of checks in a row that contradict the node's current state.
        let mut contradictions = 0;
        process.sleep(process.phase(check.every_ns)).await;
        loop {
            process.until_in_service().await;
            if !process.deployment.is_in_service(node) {
                self.health.0.borrow_mut().remove(&node);
                contradictions = 0;
                process.sleep(check.every_ns).await;
                continue;
            }
            let start_ns = process.now();
            let is_healthy = self.health.is_healthy(node);
            let has_passed = self.check(node, check, link).await;
            if !has_passed {
                process.rely_on(GuessedKey::HealthInterval, link);
                process.rely_on(GuessedKey::HealthFailures, link);
            }
            contradictions = if has_passed == is_healthy { 0 } else { contradictions + 1 };
            if is_healthy && contradictions == check.failures {
                process.log(|| format!("WARN {name} is out of rotation: its health checks fail"));
                process.rely_on(GuessedKey::HealthSuccesses, link);
                self.health.0.borrow_mut().insert(node);
                process.deployment.record_restraint(
                    process.id(),
                    node,
                    RestraintReason::HealthChecks,
                );
                contradictions = 0;
            } else if !is_healthy && contradictions == check.successes {
                process.log(|| format!("{name} is back in rotation"));
                self.health.0.borrow_mut().remove(&node);
                contradictions = 0;
            }
            let from_ns = if check.counts_from_end { process.now() } else { start_ns };
            process.sleep((from_ns + check.every_ns).saturating_sub(process.now())).await;
        }
    }

    async fn check(&self, node: NodeId, check: &HealthCheck, link: usize) -> bool {
        let outgoing = match &check.endpoint {
            Some(endpoint) => {
                let mut outgoing = Outgoing::housekeeping(endpoint, Command::Serve);
                outgoing.request.key = "health".into();
                outgoing.origin = self.process.random(|stream| stream.word());
                outgoing
            }
            None => Outgoing::housekeeping(
                "health",
                Command::Health { needs_worker: check.needs_worker },
            ),
        };
        let answer = self.process.within(check.timeout_ns, self.process.exchange(node, &outgoing));
        let answer = answer.await;
        if answer.is_none() {
            self.process.rely_on(GuessedKey::HealthTimeout, link);
        }
        matches!(answer, Some(Answer::Reply(Reply::Ok(_))))
    }
}
