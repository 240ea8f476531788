//! Executes a scenario on a running system: members on isolated hosts.

mod again;
mod fit;
mod observed;
mod workload;

use std::path::{Path, PathBuf};

use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::picture::Mark;
use wrack_history::run::Phases;
use wrack_history::{Anomaly, FactRecord, Run};
use wrack_nemesis::Nemesis;
use wrack_running_systems::{Delivered, Last, Stop, run};
use wrack_scenario::Subject;
use wrack_sim::client::ClientPlan;
use wrack_sim::{NodeId, Observer, Recorder};

use crate::clients::{client_plans, names_of};
use crate::execute::{Execution, Order, Samples, Watch, cluster_of, phases};
use crate::replay::View;
use crate::{Case, EXTERNAL, VIRTUAL, supervised, swarm};

pub use again::judge_again;
pub use fit::{Unfit, fit};
pub(crate) use observed::name_members;
pub use wrack_maelstrom::threads_max;

/// The beginning of the reason for an unknown verdict about time.
pub(crate) const STALLED: &str = "this machine stalled for";
/// The beginning of the reason for a run that its rehearsal has prevented.
pub const UNFIT: &str = "the description does not fit the system, as its rehearsal shows:";
/// Longer stalls of the network or the machine are reported.
const STALL_NS_MAX: u64 = 500 * MILLISECOND;
/// The default bound of the guarantee LIVE. Members that had been cut off for 15 s took up to 5.5 s to serve again.
const SERVES_WITHIN_NS: u64 = 15 * SECOND;

const CLOCK_STEP: &str = "clock-step";
const POWER_FAILURE: &str = "power-failure";
const DISK_FULL: &str = "disk-full";
/// The folder with the logs of the members, beside the result.
const MEMBERS: &str = "members";

/// Starts the system of a case, and returns the exchanges of its rehearsal.
///
/// Errors: why a run would not begin, as its doubt would say it.
pub fn rehearse(Case { scenario, design, variant }: Case<'_>, seed: u64) -> Result<String, String> {
    let scenario = swarm::draw(scenario, design, seed);
    let order = Order::of(&scenario, design, variant, seed, &[]);
    if design.engine.name == VIRTUAL { supervised::rehearse(&order) } else { rehearse_here(&order) }
}

pub(crate) fn rehearse_here(order: &Order<'_>) -> Result<String, String> {
    wrack_running_systems::rehearse(&run_order(order)).map_err(told)
}

/// The folder for the logs of the members, beside the result; `None` if no results are stored.
pub(crate) fn members_folder(order: &Order<'_>) -> Option<PathBuf> {
    let Order { scenario, variant, seed, .. } = order;
    let folder = &scenario.subject.as_ref()?.folder;
    let own = folder.join(&scenario.name).join(variant.variant.as_str());
    (!folder.as_os_str().is_empty())
        .then(|| own.join(scenario.whole_seed(*seed).file_name()).join(MEMBERS))
}

fn told(stop: Stop) -> String {
    match stop {
        Stop::NotStarted(why) => why,
        Stop::Unfit(exchanges) => format!("{UNFIT}\n{exchanges}"),
    }
}

fn run_order(order: &Order<'_>) -> wrack_running_systems::Order {
    let scenario = order.scenario;
    let subject = scenario.subject.as_deref().expect("it was fitted to a system");
    let Subject { system, .. } = subject;
    let entries: Vec<NodeId> = system.client.to.iter().map(|place| NodeId(*place as u16)).collect();
    let clients = client_plans(order, &entries, &[]);
    let workload = workload::of(order, system);
    let reads = scenario.final_reads && workload.read.is_some();
    let readers = if reads { entries.len() } else { 0 };
    let first_session = clients.len() as u32;
    let sessions = first_session + readers as u32;
    let has = |kind: &str| scenario.faults.iter().any(|entry| entry.fault.kind == kind);
    wrack_running_systems::Order {
        subject: subject.clone(),
        seed: order.seed,
        names: names_of(&cluster_of(order), clients.len(), readers),
        environment: scenario.environment.clone(),
        workload,
        clients: clients.into_iter().map(|plan| ClientPlan { clients: sessions, ..plan }).collect(),
        last: reads.then_some(Last { first_session, sessions }),
        quiet_end_ns: phases(scenario).quiet_end_ns,
        has_disks: has(DISK_FULL) || has(POWER_FAILURE),
        steps_clocks: has(CLOCK_STEP),
        visit: None,
        folder: members_folder(order).expect("a system in real time has an output folder"),
    }
}

/// Executes a run on the system to which the scenario was [fitted](fit).
pub fn on_system(order: &Order<'_>) -> Execution {
    visited(order, None)
}

/// The same; with a time and a command, the run ends there, after the command.
pub(crate) fn visited(order: &Order<'_>, visit: Option<(u64, String)>) -> Execution {
    let (scenario, run_order) =
        (order.scenario, wrack_running_systems::Order { visit, ..run_order(order) });
    let Phases { heal_ns, quiet_end_ns, .. } = phases(scenario);
    let mut nemesis = Nemesis::new(&scenario.faults, order.seed, heal_ns, &scenario.stays_down);
    let delivered = run(&run_order, &mut nemesis);
    let has_started = delivered.is_ok();
    let mut delivered = delivered.unwrap_or_else(|stop| nothing(told(stop)));
    let wrack_running_systems::Order { subject, names, workload, .. } = run_order;
    if has_started {
        let Delivered { recording, end_ns, doubts, .. } = &mut delivered;
        let all = observed::levels(&recording.history, &workload.model).into_iter();
        recording.facts.extend(all.map(|one| FactRecord {
            ns: *end_ns,
            node: 0,
            fact: one.into(),
        }));
        doubts
            .extend(observed::never_executed(&recording.history).into_iter().chain(subject.missed));
    }
    let stall_ns = Some(delivered.health.stall_ns_max).filter(|stall| *stall > STALL_NS_MAX);
    let stalled = stall_ns.map(|stall| format!("{STALLED} {}", format(stall)));
    let doubts = doubts(&delivered);
    let Delivered { recording, end_ns, unsettled, visited, .. } = delivered;
    let mut watch = Watch::over(order.codes, order.own);
    watch.facts(&recording.facts);
    let mut faults = nemesis.finish(&recording.effects);
    // Failed syncs, clock reads and lost records of a process cannot be counted.
    for fault in &mut faults {
        match fault.kind.as_str() {
            DISK_FULL => fault.unit = "milliseconds without free space".into(),
            CLOCK_STEP | "drift" => fault.unit = "milliseconds with a wrong clock".into(),
            kind if matches!(kind, "crash" | POWER_FAILURE)
                || !subject.system.injected().contains(&kind) =>
            {
                (fault.effect, fault.unit) = (fault.nodes.len() as u64, "members".into());
            }
            _ => {}
        }
    }
    Execution {
        faults,
        recording,
        phases: Phases { heal_ns, quiet_end_ns, end_ns },
        clients: (names.len() - subject.system.nodes.len()) as u32,
        names,
        invariants: watch.invariants,
        samples: Samples { visited, ..Samples::default() },
        limit: None,
        doubts,
        is_settled: unsettled.is_none(),
        unsettled: Vec::new(),
        ended_early: !has_started,
        stalled,
    }
}

/// What the members logged around an anomaly, if the result in this folder is one of a running system.
pub fn logged(run: &Run, anomaly: &Anomaly, folder: &Path) -> Vec<Mark> {
    if run.engine != EXTERNAL && run.engine != VIRTUAL {
        return Vec::new();
    }
    let end_ns = *View::around(run, Some(anomaly)).window.end();
    let members = run.nodes.len() - run.clients as usize;
    wrack_running_systems::logged(&folder.join(MEMBERS), &run.nodes[..members], end_ns)
}

/// The empty result of a system that did not start, with the reason.
fn nothing(why: String) -> Delivered {
    let recording = Recorder::default().finish(0);
    Delivered {
        recording,
        end_ns: 0,
        doubts: vec![why],
        unsettled: None,
        visited: None,
        health: Default::default(),
    }
}

/// Reasons why a valid verdict would not be justified.
fn doubts(delivered: &Delivered) -> Vec<String> {
    let mut doubts = delivered.doubts.clone();
    doubts.extend(delivered.unsettled.clone());
    let health = delivered.health;
    if health.lost > 0 {
        doubts
            .push(format!("{} of {} frames were lost without a fault", health.lost, health.frames));
    }
    doubts
}
