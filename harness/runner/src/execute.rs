//! Executes a scenario: its design, clients and faults on an engine, through all phases.

use wrack_checkers::{Invariant, Judge};
use wrack_engines::{Delivered, RunSetup, engines};
use wrack_history::catalogue::{DesignInfo, EngineInfo};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::Phases;
use wrack_history::{Fact, FactRecord, SmolStr};
use wrack_nemesis::Nemesis;
use wrack_scenario::{Expectation, Scenario};
use wrack_sim::client::{Client, ClientPlan};
use wrack_sim::{
    Cluster, Design, Engine, EngineConfig, LimitError, Member, NodeId, Observer, Recording,
};

use crate::catalogue::{DesignEntry, Own};
use crate::clients::{client_plans, final_readers, names_of};
use crate::early::Early;
use crate::ending::Ending;
use crate::simulation::{Simulated, is_over, simulate};
use crate::states::{Moment, States};

pub use wrack_sim::TraceLevel;

/// A run to execute.
pub struct Order<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The variant to run.
    pub variant: &'a Expectation,
    /// The seed.
    pub seed: u64,
    /// The part of the trace to keep.
    pub trace: TraceLevel,
    /// Codes of the guarantees that are judged fact by fact.
    pub codes: &'a [SmolStr],
    /// Whether to measure objectives and alerts for a broken variant, too.
    pub observed: bool,
    /// Additions to the built-in catalogue that the scenario can name.
    pub own: &'a Own,
    /// The description of the design.
    pub design: &'static DesignInfo,
    /// The engine that runs the nodes.
    pub engine: &'static EngineInfo,
    /// Measurements for the charts of a report, if needed.
    pub frame: Option<&'a Frame>,
    /// Whether to note the states of the cluster.
    pub states: bool,
    /// Whether the run can stop as soon as it is not linearizable.
    pub early: bool,
}

impl<'a> Order<'a> {
    /// An ordinary run with this seed: it keeps no trace and continues to its end.
    pub(crate) fn of(
        scenario: &'a Scenario,
        entry: &'a DesignEntry,
        variant: &'a Expectation,
        seed: u64,
        codes: &'a [SmolStr],
    ) -> Self {
        Self {
            scenario,
            design: entry.info,
            variant,
            seed,
            trace: TraceLevel::Hash,
            codes,
            observed: false,
            own: &entry.own,
            engine: entry.engine,
            frame: None,
            states: false,
            early: false,
        }
    }

    pub(crate) fn workload(&self) -> &'static wrack_workloads::Entry {
        self.own.workload(&self.scenario.workload.name).expect("the reader knows the workload")
    }

    /// The checker that can stop the run early, if that is allowed.
    pub(crate) fn early_checker(&self) -> Option<Early> {
        let workload = self.early.then(|| self.workload())?;
        let initial = (workload.initial)(&self.scenario.workload.settings);
        Early::of(workload.info.model, &initial)
    }
}

/// Measurements for the charts of a report.
#[derive(Clone, Debug, Default)]
pub struct Frame {
    /// The time windows in which the trace is kept; if empty, it is not kept.
    pub windows: Vec<(u64, u64)>,
    /// The interval between two samples of the clocks.
    pub step_ns: u64,
}

/// Samples that were taken during a run.
#[derive(Clone, Debug, Default)]
pub struct Samples {
    /// For each node: times, and the offset of its wall clock from true time.
    pub clocks: Vec<Vec<(u64, i64)>>,
    /// For each node: times, and the highest index that it knew to be committed.
    pub commits: Vec<Vec<(u64, i64)>>,
    /// The states of the cluster, if they were requested.
    pub states: Vec<Moment>,
    /// What the supervisor saw, in virtual time.
    #[cfg(feature = "systems")]
    pub report: Option<wrack_virtual_time::Report>,
    /// What the command of a visit wrote, and whether it succeeded.
    pub visited: Option<(String, bool)>,
}

/// The result of an execution, before it is judged.
pub struct Execution {
    /// What was recorded.
    pub recording: Recording,
    /// The faults as they were injected.
    pub faults: Vec<ResolvedFault>,
    /// The end of each phase.
    pub phases: Phases,
    /// Names of nodes, followed by those of clients.
    pub names: Vec<SmolStr>,
    /// The number of clients among them.
    pub clients: u32,
    /// Guarantees that were judged during the run.
    pub invariants: Vec<(SmolStr, Box<dyn Invariant>)>,
    /// The limit of the engine that stopped the run, if one did.
    pub limit: Option<LimitError>,
    /// Samples for the charts of a report.
    pub samples: Samples,
    /// Reasons why a valid verdict would be wrong, one line each.
    pub doubts: Vec<String>,
    /// Whether no work was pending when the final reads started.
    pub is_settled: bool,
    /// Work that was still pending at the timeout, in words.
    pub unsettled: Vec<String>,
    /// Whether it stopped as soon as it was not linearizable.
    pub ended_early: bool,
    /// Set if this machine stalled, so that times of the run prove nothing about the system.
    pub stalled: Option<String>,
}

#[cfg(feature = "systems")]
impl Execution {
    /// The empty result of a system that did not start or cannot go on, with the reason.
    pub(crate) fn nothing(names: Vec<SmolStr>, servers: usize, why: String) -> Self {
        Self {
            recording: wrack_sim::Recorder::default().finish(0),
            faults: Vec::new(),
            phases: Phases::default(),
            clients: (names.len() - servers) as u32,
            names,
            invariants: Vec::new(),
            samples: Samples::default(),
            limit: None,
            doubts: vec![why],
            is_settled: false,
            unsettled: Vec::new(),
            ended_early: true,
            stalled: None,
        }
    }
}

/// The maximum number of operations for which memory is reserved in advance.
const OPERATIONS_EXPECTED_MAX: usize = 1_000_000;

/// Invariants as an observer.
#[derive(Default)]
pub(crate) struct Watch {
    pub invariants: Vec<(SmolStr, Box<dyn Invariant>)>,
    /// The interval between two samples, and the samples; `None` if nothing is sampled.
    pub samples: Option<(u64, Samples)>,
    pub states: Option<States>,
}

impl Observer for Watch {
    fn facts(&mut self, records: &[FactRecord]) {
        self.invariants.iter_mut().for_each(|(_, invariant)| invariant.observe_all(records));
        if let Some(states) = &mut self.states {
            records.iter().for_each(|record| states.observe(record));
        }
        if let Some((step_ns, samples)) = &mut self.samples {
            records.iter().for_each(|record| sample_commit(record, *step_ns, &mut samples.commits));
        }
    }
}

/// Records the latest commit index of each interval.
fn sample_commit(record: &FactRecord, step_ns: u64, commits: &mut [Vec<(u64, i64)>]) {
    let Fact::Committed { index, .. } = record.fact else { return };
    let Some(points) = commits.get_mut(usize::from(record.node)) else { return };
    let slot = record.ns / step_ns.max(1);
    if points.last().is_some_and(|(ns, _)| ns / step_ns.max(1) == slot) {
        points.pop();
    }
    points.push((record.ns, i64::try_from(index).unwrap_or(i64::MAX)));
}

impl Watch {
    pub fn over(codes: &[SmolStr], own: &Own) -> Self {
        let guarantees = own.guarantees().into_iter();
        let by_fact = guarantees.filter_map(|guarantee| match guarantee.judge {
            Judge::Facts(make) if codes.iter().any(|code| code == guarantee.info.code) => {
                Some((SmolStr::new_static(guarantee.info.code), make()))
            }
            _ => None,
        });
        Self { invariants: by_fact.collect(), ..Self::default() }
    }
}

/// Executes the order on its engine.
pub fn execute<D: Design>(order: &Order<'_>) -> Execution {
    let cluster = cluster_of(order);
    let plan = Plan::of(order, D::INFO, &cluster, &D::entries(&cluster));
    let Plan { config, clients, controller, mut observer, operations } = plan;
    let (names, client_count, servers) = (config.names.clone(), clients.len(), config.servers);
    let boot = Box::new(move |id: NodeId, _| match clients.get(id.index().wrapping_sub(servers)) {
        Some(plan) => Member::<D>::Client(Client::new(plan.clone())),
        None => Member::Server(D::boot(&cluster, id)),
    });
    let events_max = order.scenario.budget.events;
    let Simulated { delivered, ended_early, excess } = if order.engine.name == engines::SIM.name {
        let mut engine = Engine::new(config, boot, &mut observer);
        engine.expect_operations(operations);
        engine.allow_events(events_max);
        simulate(order, Box::new(engine), (controller, observer), servers)
    } else {
        let settled = controller.settled();
        let setup = RunSetup { config, boot, controller, observer, operations, events_max };
        let is_over = move |engine: &Engine<Member<D>>| is_over(engine, servers, &settled);
        let delivered = engines::carry(order.engine, setup, is_over);
        Simulated { delivered, ended_early: false, excess: None }
    };
    let Delivered { recording, controller, observer, end_ns, limit } = delivered;
    let Phases { heal_ns, quiet_end_ns, .. } = phases(order.scenario);
    let is_settled = controller.is_settled();
    Execution {
        faults: controller.nemesis.finish(&recording.effects),
        is_settled,
        unsettled: controller.unsettled,
        recording,
        phases: Phases { heal_ns, quiet_end_ns, end_ns },
        names,
        clients: client_count as u32,
        invariants: observer.invariants,
        samples: Samples {
            states: observer.states.map(|states| states.moments).unwrap_or_default(),
            ..observer.samples.map(|(_, samples)| samples).unwrap_or_default()
        },
        limit,
        doubts: excess.into_iter().collect(),
        ended_early,
        stalled: None,
    }
}

/// Everything that a run consists of, except the nodes of the design.
pub(crate) struct Plan {
    pub config: EngineConfig,
    pub clients: Vec<ClientPlan>,
    pub controller: Ending,
    pub observer: Watch,
    /// The expected number of operations.
    pub operations: usize,
}

impl Plan {
    pub fn of(
        order: &Order<'_>,
        design: &DesignInfo,
        cluster: &Cluster,
        entries: &[NodeId],
    ) -> Self {
        let scenario = order.scenario;
        let readers = final_readers(order, design, entries);
        let clients = client_plans(order, entries, &readers);
        let servers = cluster.names.len();
        let Phases { heal_ns, quiet_end_ns, .. } = phases(scenario);
        let operations = match &scenario.operations {
            Some(operations) => operations.len(),
            None => wrack_workloads::expected_operations(&scenario.workload, quiet_end_ns),
        };
        let mut observer = Watch::over(order.codes, order.own);
        observer.samples = order.frame.map(|frame| {
            let none = vec![Vec::new(); servers];
            (frame.step_ns, Samples { clocks: none.clone(), commits: none, ..Samples::default() })
        });
        observer.states = order.states.then(|| States::new(servers));
        let nemesis = Nemesis::new(&scenario.faults, order.seed, heal_ns, &scenario.stays_down);
        let members = (servers + clients.len()) as u16;
        let readers = members - readers.len() as u16..members;
        let config = EngineConfig {
            seed: order.seed,
            names: names_of(cluster, clients.len() - readers.len(), readers.len()),
            servers,
            environment: scenario.environment.clone(),
            trace: order.trace,
            keep_all_facts: order.trace == TraceLevel::Texts && order.frame.is_none(),
        };
        Self {
            config,
            clients,
            controller: Ending::new(nemesis, scenario, readers),
            observer,
            operations: (operations + scenario.workload.keys as usize).min(OPERATIONS_EXPECTED_MAX),
        }
    }
}

/// The end of each phase of a scenario. The run itself ends later.
pub(crate) fn phases(scenario: &Scenario) -> Phases {
    let heal_ns = scenario.phases.faults_ns;
    let quiet_end_ns = heal_ns + scenario.phases.quiet_ns;
    Phases { heal_ns, quiet_end_ns, end_ns: quiet_end_ns }
}

pub(crate) fn cluster_of(order: &Order<'_>) -> Cluster {
    let mut settings = order.scenario.parameters.clone();
    settings.0.extend(order.variant.parameters.0.clone());
    Cluster {
        names: order.scenario.nodes.clone(),
        settings,
        variant: order.variant.variant.clone(),
    }
}
