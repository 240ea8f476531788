//! What a test suite does without faults, as the smoke test has measured it.

use std::time::Duration;

use wrack_history::SmolStr;
use wrack_history::event::TestOutcome;
use wrack_isolated_hosts::{IncidentKind, Traffic};
use wrack_sim::NodeId;

use super::CommandRun;
use super::attribution::Timeline;

#[derive(Clone, Default)]
pub(crate) struct Baseline {
    pub duration: Duration,
    pub passed: Option<u32>,
    /// The names of the tests that skipped themselves, without secrets.
    pub skipped: Vec<String>,
    /// The names of the tests, in the order of the report.
    pub order: Vec<String>,
    /// The traffic of each run. It is empty if Wrack does not carry the traffic.
    pub traffic: Vec<Traffic>,
    /// The number of members that run from the start.
    pub members: usize,
    /// The titles of the errors that members logged while the tests passed, without secrets.
    pub errors: Vec<SmolStr>,
}

impl Baseline {
    /// How a later run has ended, compared with this.
    pub(super) fn outcome_of(&self, run: &CommandRun) -> TestOutcome {
        let has_skipped = match (run.passed, &run.traffic) {
            (None, Some(traffic)) if self.passed.is_none() => self.lacks_requests(traffic),
            _ => run.passed < self.passed,
        };
        if !run.failures.is_empty() {
            TestOutcome::Failed
        } else if has_skipped {
            TestOutcome::Skipped
        } else {
            TestOutcome::Passed
        }
    }

    /// Some tools list failed tests first, so only the usual order counts as the order in which tests ran.
    pub(super) fn timeline<'a>(&self, run: &'a CommandRun) -> Timeline<'a> {
        let is_in_order =
            run.tests.iter().zip(&self.order).all(|(test, usual)| test.name == *usual);
        let end_ns = run.reported_after.map(|after| after.as_nanos() as u64);
        Timeline {
            tests: &run.tests,
            end_ns: if is_in_order { end_ns } else { None },
            last_answer_ns: run.traffic.as_ref().and_then(|traffic| traffic.last_answer_ns),
        }
    }

    /// Without a report, only the traffic shows that tests have skipped themselves. The number of requests counts only if it
    /// was the same in both runs of the smoke test, because tests may poll.
    fn lacks_requests(&self, traffic: &Traffic) -> bool {
        let [first, second] = &self.traffic[..] else { return false };
        let has_new_failure = traffic.incidents.iter().any(|incident| {
            let is_failure = matches!(
                incident.kind,
                IncidentKind::Refused | IncidentKind::ServerError(_) | IncidentKind::Reset
            );
            is_failure && self.count(&incident.kind) == 0
        });
        let has_fewer = first.requests == second.requests && traffic.requests < first.requests;
        traffic.reached.is_empty()
            || has_fewer && (has_new_failure || 2 * traffic.requests <= first.requests)
    }

    /// The largest number of these incidents in one run.
    pub(super) fn count(&self, kind: &IncidentKind) -> u32 {
        self.traffic.iter().map(|traffic| count(traffic, kind)).max().unwrap_or(0)
    }

    pub(super) fn wait_ns_max(&self) -> u64 {
        self.traffic.iter().map(|traffic| traffic.wait_ns_max).max().unwrap_or(0)
    }

    /// Whether results may appear after a request has been answered. A member that serves nobody may be a worker.
    pub fn has_background_work(&self) -> bool {
        let is_in_background = |traffic: &Traffic| {
            traffic.has_background_work
                || traffic.servers.union(&traffic.reached).count() < self.members
        };
        self.traffic.iter().any(is_in_background)
    }

    /// Whether a member answered requests, so that it may hold the tests' data.
    pub(super) fn is_server(&self, member: NodeId) -> bool {
        self.traffic.iter().any(|it| it.servers.contains(&member) || it.reached.contains(&member))
    }

    /// Whether a member sent data to other members, as a proxy does.
    pub(super) fn has_peers(&self, member: NodeId) -> bool {
        self.traffic.iter().any(|traffic| traffic.senders.contains(&member))
    }

    /// The members that only call other members, did so in each run of the smoke test, and sent nothing in this traffic.
    /// There are none if a member refused the tests, because the workers may then have had nothing to do.
    pub(super) fn silent_workers(&self, traffic: &Traffic) -> Vec<NodeId> {
        if count(traffic, &IncidentKind::Refused) > self.count(&IncidentKind::Refused) {
            return Vec::new();
        }
        let is_worker = |member: &NodeId| {
            let works = |it: &Traffic| it.senders.contains(member) && !it.servers.contains(member);
            self.traffic.iter().all(works)
        };
        let silent = self.traffic.first().map(|first| &first.senders - &traffic.senders);
        silent.into_iter().flatten().filter(is_worker).collect()
    }
}

/// The number of these incidents on the connections to all members.
pub(super) fn count(traffic: &Traffic, kind: &IncidentKind) -> u32 {
    traffic.incidents.iter().filter(|it| it.kind == *kind).map(|it| it.count).sum()
}
