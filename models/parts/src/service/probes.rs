//! The readiness and liveness probes that the platform sends to a replica. They do not cross the network.

use wrack_architecture::{Probe, ProbeDepth};
use wrack_design_kit::declare::Task;
use wrack_history::Value;
use wrack_history::call_graph::NO_REQUEST;
use wrack_sim::{NodeId, Tag};

use super::{Job, Replica};
use crate::Deployment;
use crate::message::HOUSEKEEPING;

/// Tells the platform whether a node passes a probe.
type Report = fn(&Deployment, NodeId, bool);

impl Replica<'_> {
    pub(super) fn probes(&self) -> impl Iterator<Item = Task<'_>> {
        let lifecycle = &self.service.lifecycle;
        // A new replica is alive until its probes fail, but ready only when they pass.
        let readiness = lifecycle
            .readiness
            .iter()
            .map(|probe| (probe, self.process.is_initial, Deployment::report_readiness as Report));
        let liveness = lifecycle
            .liveness
            .iter()
            .map(|probe| (probe, true, Deployment::report_liveness as Report));
        readiness.chain(liveness).map(|(probe, is_passing, report)| {
            Box::pin(self.keep_probing(probe, is_passing, report)) as Task<'_>
        })
    }

    async fn keep_probing(&self, probe: &Probe, mut is_passing: bool, report: Report) {
        let process = self.process;
        process.until(Deployment::is_added).await;
        match probe.after_ns {
            _ if process.is_initial => process.sleep(process.phase(probe.every_ns)).await,
            Some(after_ns) => process.sleep(after_ns).await,
            None => {
                process.ready().await;
                process.until_in_service().await;
            }
        }
        // The number of results in a row that contradict the verdict.
        let mut contradictions = 0;
        loop {
            let next_ns = process.now() + probe.every_ns;
            let has_passed =
                process.within(probe.timeout_ns, self.answers(probe)).await == Some(true);
            contradictions = if has_passed == is_passing { 0 } else { contradictions + 1 };
            if contradictions == if is_passing { probe.failures } else { probe.successes } {
                is_passing = has_passed;
                contradictions = 0;
            }
            if !has_passed {
                process.log(|| "WARN a probe has failed".into());
            }
            report(process.deployment, process.id(), is_passing);
            process.sleep(next_ns.saturating_sub(process.now())).await;
        }
    }

    async fn answers(&self, probe: &Probe) -> bool {
        let process = self.process;
        if process.is_starting() || !process.deployment.has_started(process.id()) {
            return probe.depth == ProbeDepth::Process;
        }
        let Some(position) = probe.endpoint.as_ref().and_then(|name| self.service.endpoint(name))
        else {
            return probe.depth != ProbeDepth::Worker || process.probe(NO_REQUEST).await.is_ok();
        };
        let job = Job::new(
            &self.service.endpoints[position],
            Tag::of(HOUSEKEEPING),
            "health".into(),
            Value::Nil,
        );
        self.work_on(&job, process.random(|stream| stream.word())).await.is_ok()
    }
}
