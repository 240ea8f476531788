//! The plan that takes each service of a system through each kind of outage, and then through pairs of failures.

mod tried;

use wrack_history::duration::MILLISECOND;
use wrack_history::outage_matrix::{
    Affected, LONG_NS, Outage, OutageCase, OutageKind, OutageScope,
};
use wrack_history::sort::OrderBy;
use wrack_history::{FaultKind, SmolStr, Swarm, Target};
use wrack_nemesis::swarm::{PlannedOutage, stream};
use wrack_scenario::System;
use wrack_scenario::system::Kind;
use wrack_sim::Stream;

pub use tried::tried_outages;

/// A shorter interruption does not count as an outage, because callers may not even notice it.
const SHORT_NS_MIN: u64 = 250 * MILLISECOND;

/// The members that are started in the same way.
struct Service {
    name: SmolStr,
    /// The members that run from the start.
    members: Vec<SmolStr>,
    /// The members that the search may hit.
    exposed: Vec<SmolStr>,
    /// Whether the leader that the system reports is one of several exposed members of this service.
    has_leader: bool,
}

impl Service {
    /// Dependencies come first, because their callers are the user's own programs.
    fn all_of(system: &System) -> Vec<Self> {
        let mut kinds = Vec::from_iter(&system.kinds);
        kinds.order_by(|kind| system.client.to.contains(&kind.members.start));
        let services = kinds.into_iter().map(|kind| Self::new(kind, system));
        services.filter(|service| !service.exposed.is_empty()).collect()
    }

    fn new(kind: &Kind, system: &System) -> Self {
        let running = kind.members.clone().filter(|member| !system.is_spare(*member));
        let members = Vec::from_iter(running.map(|member| system.nodes[member].clone()));
        let mut exposed = members.clone();
        exposed.retain(|member| !system.search.spared.contains(member));
        let name = if kind.name.is_empty() { &system.name } else { &kind.name };
        let serves_all_clients =
            system.client.to.iter().all(|member| kind.members.contains(member));
        let has_leader = system.tells_leader()
            && serves_all_clients
            && exposed.len() > 1
            && system.search.spared.is_empty();
        Self { name: name.clone(), members, exposed, has_leader }
    }

    fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }

    /// The row for an outage of this many members, if the matrix has one.
    fn scope(&self, count: usize) -> Option<OutageScope> {
        let members = match count {
            1 if self.members.len() == 1 => Affected::Only,
            1 => Affected::One,
            _ if count >= self.majority() => Affected::Majority,
            _ => return None,
        };
        Some(OutageScope { service: self.name.clone(), members })
    }
}

/// What one seed of the plan does.
#[derive(Clone, Copy)]
struct Step {
    /// A position among the services.
    service: usize,
    member_count: usize,
    kind: OutageKind,
    fault: FaultKind,
    has_late_crashes: bool,
}

pub(super) struct OutagePlan<'a> {
    system: &'a System,
    services: Vec<Service>,
    steps: Vec<Step>,
}

impl<'a> OutagePlan<'a> {
    pub fn new(system: &'a System, swarm: &Swarm) -> Self {
        let mut plan = Self { system, services: Service::all_of(system), steps: Vec::new() };
        // A lone member's outage would test only Wrack's own clients.
        if system.first_members().len() == 1 && !system.client.is_program() {
            return plan;
        }
        let is_allowed = |fault: &FaultKind| {
            swarm.faults.contains(&(*fault).into()) && system.search.allows(fault.name())
        };
        let mut majorities = Vec::new();
        for kind in OutageKind::ALL {
            let Some(fault) = faults_for(kind).iter().copied().find(is_allowed) else { continue };
            for (position, service) in plan.services.iter().enumerate() {
                let step = Step {
                    service: position,
                    member_count: 1,
                    kind,
                    fault,
                    has_late_crashes: false,
                };
                plan.steps.push(step);
                if (2..=service.exposed.len()).contains(&service.majority()) {
                    majorities.push(Step { member_count: service.majority(), ..step });
                }
            }
        }
        let first_kind = plan.steps.iter().take(plan.services.len());
        let mut pairs =
            Vec::from_iter(first_kind.map(|step| Step { has_late_crashes: true, ..*step }));
        pairs.retain(|step| is_allowed(&FaultKind::Crash) && plan.crashing(*step).next().is_some());
        plan.steps.extend(majorities);
        plan.steps.extend(pairs);
        plan
    }

    /// The number of seeds that the plan takes.
    pub fn seeds(&self) -> u64 {
        self.steps.len() as u64
    }

    /// The services of which a member crashes late in a step.
    fn crashing(&self, step: Step) -> impl Iterator<Item = &Service> {
        let down = &self.services[step.service].name;
        self.services.iter().filter(move |service| {
            step.has_late_crashes
                && (service.name != *down || service.exposed.len() > step.member_count)
        })
    }

    /// The cells of the matrix, without those that the bounds of the system file rule out.
    pub fn cases(&self) -> Vec<OutageCase> {
        let mut cases = Vec::new();
        for step in &self.steps {
            let bound_ns = self.system.search.fault_bounds_ns.get(step.fault.name());
            if bound_ns.is_some_and(|ns| *ns < SHORT_NS_MIN) {
                continue;
            }
            let can_be_long = bound_ns.is_none_or(|ns| *ns >= LONG_NS);
            let mut outages = vec![Outage::Short(step.kind)];
            if can_be_long {
                outages.push(Outage::Long(step.kind));
                outages.extend(
                    self.crashing(*step).map(|service| Outage::LateCrashOf(service.name.clone())),
                );
            }
            let scope =
                self.services[step.service].scope(step.member_count).expect("each step has a row");
            cases.extend(
                outages.into_iter().map(|outage| OutageCase { scope: scope.clone(), outage }),
            );
        }
        cases.sort();
        cases.dedup();
        cases
    }

    /// The outage of a seed: this step of the plan, or else a random one.
    pub fn outage(&self, step: Option<u64>, seed: u64) -> PlannedOutage {
        let stream = &mut stream(seed, "outage", 0);
        let is_planned = step.is_some();
        let step = step.map_or_else(|| self.random_step(stream), |step| self.steps[step as usize]);
        let mut down = self.services[step.service].exposed.clone();
        // If the system does not report its leader, the member that starts first is the likeliest one.
        if !is_planned {
            stream.shuffle(&mut down);
        }
        down.truncate(step.member_count);
        down.sort();
        let mut late_crashes = Vec::new();
        for service in self.crashing(step) {
            let up = Vec::from_iter(service.exposed.iter().filter(|member| !down.contains(member)));
            late_crashes.extend(stream.pick(&up).copied().cloned());
        }
        stream.shuffle(&mut late_crashes);
        if !is_planned {
            // The restart of one member can hide what the crash of another one did.
            late_crashes.truncate(1);
        }
        let has_leader = self.services[step.service].has_leader;
        let target = match &down[..] {
            [_] if is_planned && has_leader && late_crashes.is_empty() => {
                Target::Role("leader".into())
            }
            [member] => Target::Node(member.clone()),
            _ => Target::Nodes(down),
        };
        PlannedOutage { target, kind: step.kind, fault: step.fault, late_crashes }
    }

    /// Unlike the plan, this combines late crashes with every kind of outage.
    fn random_step(&self, stream: &mut Stream) -> Step {
        let step = *stream.pick(&self.steps).expect("the theme needs a plan");
        let can_crash = self.steps.iter().any(|step| step.has_late_crashes);
        Step { has_late_crashes: can_crash && stream.below(2) == 0, ..step }
    }
}

/// The faults that can cause an outage, the preferred one first.
fn faults_for(kind: OutageKind) -> &'static [FaultKind] {
    match kind {
        OutageKind::Refusing => &[FaultKind::Crash, FaultKind::GracefulStop, FaultKind::Partition],
        OutageKind::Silent => &[FaultKind::Partition, FaultKind::PowerFailure],
        OutageKind::Paused => &[FaultKind::Pause],
    }
}
