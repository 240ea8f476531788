//! Finds the services that a test suite does not exercise. No fault can make the tests notice a bug in such a service.

use std::collections::BTreeSet;

use wrack_isolated_hosts::{IncidentKind, Traffic};
use wrack_scenario::system::{Kind, Untested};
use wrack_sim::NodeId;
use wrack_sim::driver::Doubt;

use crate::testbed::Testbed;

/// The members that took part in one run of the suite.
#[derive(Clone, Default)]
pub(super) struct Participants {
    /// The members that got a request from the tests or from another member.
    servers: BTreeSet<NodeId>,
    /// The members that exchanged data with another member, as workers and replicas do.
    peers: BTreeSet<NodeId>,
}

impl From<&Traffic> for Participants {
    fn from(traffic: &Traffic) -> Self {
        // Datagrams are not followed as requests.
        let unread = traffic.incidents.iter().filter(|one| one.kind == IncidentKind::Unreadable);
        let unread = unread.map(|incident| incident.member);
        Self {
            servers: traffic.servers.iter().copied().chain(unread).collect(),
            peers: &traffic.senders | &traffic.receivers,
        }
    }
}

/// A doubt for each service that took no part in these runs of the suite, unless the system file accepts that.
pub(super) fn doubts(runs: &[Participants], testbed: &Testbed) -> Vec<Doubt> {
    let system = &testbed.context.system;
    // Clients can reach what the tests do not.
    if runs.is_empty() || !system.has_only_tests() {
        return Vec::new();
    }
    let is_exempt = |kind: &Kind| {
        let is_scenery = |member: usize| {
            system.search.spared.contains(&system.nodes[member])
                || testbed.restarts.has_finished(member)
        };
        kind.name.is_empty() || kind.provider.is_some() || kind.members.clone().all(is_scenery)
    };
    let services = system.kinds.iter().filter(|kind| !is_exempt(kind) && !takes_part(kind, runs));
    let untested = services.map(|kind| Untested::Service(kind.name.clone()));
    let doubt = |service: Untested| {
        Doubt::Untested(format!(
            "no test reached {}, so a bug in that service cannot fail a test: send it real requests, or {}",
            service.name(),
            service.remedy()
        ))
    };
    untested.filter(|service| !system.accepted_untested.contains(service)).map(doubt).collect()
}

/// A service that only talks to other members now and then, as at its start or in a heartbeat, does not work for the tests.
fn takes_part(kind: &Kind, runs: &[Participants]) -> bool {
    let includes = |members: &BTreeSet<NodeId>| {
        members.iter().any(|member| kind.members.contains(&member.index()))
    };
    runs.iter().any(|run| includes(&run.servers))
        || 2 * runs.iter().filter(|run| includes(&run.peers)).count() >= runs.len()
}
