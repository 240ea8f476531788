//! Starts a running system: members on isolated hosts, or at their own addresses.

mod again;
mod assertions;
mod changes;
mod commanded;
mod errors;
mod fit;
pub(crate) mod images;
mod mentions;
mod observed;
mod pages;
mod patience;
mod promotions;
mod redact;
mod refusals;
mod settling;
mod standbys;
mod untested;
mod workload;

use std::path::PathBuf;

pub use again::judge_again;
pub(crate) use assertions::judge_assertions;
pub use fit::{Unfit, fit};
pub(crate) use mentions::add_trails;
pub(crate) use observed::name_members;
pub(crate) use promotions::date_promotions;
pub(crate) use refusals::{excuse, excuse_temporary_files};
pub(crate) use settling::tell_wait;
pub(crate) use standbys::withhold_convergence;
use wrack_history::event::{EventKind, Note};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::TEST_RUNNER;
use wrack_history::{FaultKind, Target};
use wrack_runner::clients::{ClientSet, client_plans, names_of};
use wrack_runner::drive::{add_routes, drive, prepare};
use wrack_runner::{Case, Record, RunRequest, swarm, timing};
use wrack_scenario::system::{BACKGROUND, EXTERNAL_API, HTTP_FAILURE, JOIN, LEAVE};
use wrack_scenario::{Scenario, Subject, System};
use wrack_sim::NodeId;
use wrack_sim::driver::{Doubt, Driver, Refusal, Start};
use wrack_sim::workloads::generations::WRITES_PER_KEY;
use wrack_virtual_time::Report;

use crate::launcher::{programs, supervised};
pub use crate::maelstrom::threads_max;
use crate::{RunningSystem, Setup, Started, Startup, Visited, log_errors};

/// The record of a run of real programs.
pub(crate) struct SystemRecord {
    pub record: Record,
    /// What the supervisor saw, if the run took place in virtual time.
    pub report: Option<Report>,
}

impl From<Record> for SystemRecord {
    fn from(record: Record) -> Self {
        Self { record, report: None }
    }
}

/// Executes a run on the system to which the scenario was [fitted](fit).
pub(crate) fn execute(request: &RunRequest<'_>) -> SystemRecord {
    let subject = subject(request);
    let watch = changes::Watch::begin(subject, &subject.folder.join(&request.scenario.name));
    let execute = |request: &RunRequest<'_>| {
        if subject.system.is_supervised {
            supervised::execute(request)
        } else {
            execute_here(request, Ok(None)).into()
        }
    };
    let SystemRecord { mut record, mut report } = execute(request);
    if let Some(scenario) = without_fresh_keys(request.scenario, &record) {
        SystemRecord { record, report } = execute(&RunRequest { scenario: &scenario, ..*request });
        record.note([EventKind::Note(
            "the smoke test failed on fresh keys, so the run keeps its initial keys".into(),
        )]);
    }
    if !subject.system.is_supervised && request.scenario.stalls_per_million > Some(0) {
        let code = "any code without --time virtual".into();
        record.note([EventKind::Note(Note::RacesNotSearched { code })]);
    }
    if let Err(refusal) = pages::rule_out(request, &record.recording.history) {
        return Record::refused(&request.scenario.nodes, refusal).into();
    }
    record.redactor.merge(subject.system.secrets.redactor());
    if subject.system.programs.is_none() && !record.is_void() {
        errors::add_from_logs(&subject.system, &mut record);
        assertions::note_reached(request, &mut record);
        record.doubts.extend(untested::doubts(request, &record));
    }
    redact::redact(&mut record, &subject.system);
    record.note(images::events(&subject.system));
    record.note(images::spared(&subject.system, request.scenario));
    record.note(watch.iter().flat_map(changes::Watch::notes));
    SystemRecord { record, report }
}

/// The scenario without the fresh keys that its seed has drawn, if the smoke test has failed. The setup of a system may make
/// exactly the usual objects.
pub(crate) fn without_fresh_keys(scenario: &Scenario, record: &Record) -> Option<Scenario> {
    let is_unfit = matches!(record.doubts[..], [Doubt::Refused(Refusal::Unfit(_)), ..]);
    let mut without = (is_unfit && scenario.vary_per_million > 0).then(|| scenario.clone())?;
    without.workload.settings.0.remove(WRITES_PER_KEY.name).and(Some(without))
}

/// What has come of a start that precedes the request, as in virtual time.
pub(crate) type EarlierStart = Result<Option<Started>, Refusal>;

/// Executes a run in this process.
pub(crate) fn execute_here(request: &RunRequest<'_>, earlier: EarlierStart) -> Record {
    let Subject { system, missed, .. } = subject(request);
    if system.programs.is_some() {
        return programs::execute(request);
    }
    let mut record = drive(request, client_set(request), |request, with| {
        Ok(Box::new(start(request, with, earlier)?))
    });
    if record.is_void() {
        return record;
    }
    record
        .note(observed::levels(&record.modelled(request.scenario), request.workload().info.model));
    record.doubts.extend(observed::never_executed(&record.recording.history));
    record.doubts.extend(missed.iter().cloned().map(Doubt::Unsupported));
    for fault in &mut record.faults {
        if commanded::is_commanded(fault, system) {
            commanded::settle_effect(fault, system, &record.recording.facts);
            continue;
        }
        name_effect(
            fault,
            system,
            observed::unfinished_targets(fault, &record.events, &record.names),
        );
        if fault.kind == FaultKind::BitRot {
            observed::name_damage(fault, &record.events, &record.names);
        }
    }
    record
}

/// Starts the system of a case, and returns the exchanges of its smoke test.
///
/// Errors: why a run would not begin.
pub fn smoke_test(case: Case<'_>, seed: u64) -> Result<String, Refusal> {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let request = &RunRequest::new(Case { scenario, ..case }, seed);
    pages::smoke_test(request, 0)
}

/// Verifies that the system of a case starts and fits its description. A sweep from this seed continues from that start.
///
/// Errors: why a run would not begin.
pub fn smoke_test_for_sweep(case: Case<'_>, seed: u64) -> Result<(), Refusal> {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let request = RunRequest::new(Case { scenario, ..case }, seed);
    // Some programs do not start with breakpoints, and the setup of some makes no fresh keys.
    let as_in_sweep =
        pages::smoke_test(&RunRequest { functions: true, is_one_of_many: true, ..request }, 0);
    match as_in_sweep {
        // The members have started, and a test suite has no keys.
        Err(unfit @ Refusal::Unfit(_)) if subject(&request).system.has_only_tests() => Err(unfit),
        result => result.or_else(|_| smoke_test(case, 0)).map(drop),
    }
}

pub(crate) fn smoke_test_here(
    request: &RunRequest<'_>,
    earlier: EarlierStart,
    elements: usize,
) -> Result<String, Refusal> {
    setup(request, &prepare(request, client_set(request)).start).smoke_test(earlier?, elements)
}

/// What a request's system is started from. Programs for Maelstrom have no such thing.
pub(crate) fn setup_of(request: &RunRequest<'_>) -> Option<Setup> {
    let is_system = subject(request).system.programs.is_none();
    is_system.then(|| setup(request, &prepare(request, client_set(request)).start))
}

/// The part of a setup that seeds share.
pub(crate) fn startup(mut setup: Setup) -> Startup {
    // Seeds draw this, and it concerns only the keys of the workload.
    setup.workload.settings.0.remove(WRITES_PER_KEY.name);
    Startup::of(&setup)
}

/// Runs the system up to a time, and then a command for a shell on the host of a client.
pub(crate) fn visit_here(
    request: &RunRequest<'_>,
    earlier: EarlierStart,
    at_ns: u64,
    command: &str,
) -> Result<Visited, Refusal> {
    let mut system =
        Box::new(start(request, prepare(request, client_set(request)).start, earlier)?);
    add_routes(request.scenario, &mut *system);
    let visited = system.advance(at_ns).map(|()| system.visit(command));
    system.stop();
    visited.map_err(|doubt| doubt.to_string().into())
}

fn start(
    request: &RunRequest<'_>,
    start: Start,
    earlier: EarlierStart,
) -> Result<RunningSystem, Refusal> {
    RunningSystem::start(&setup(request, &start), start, earlier?)
}

/// The clients, and the names of the test runner and the final readers, which the driver runs itself.
fn client_set(request: &RunRequest<'_>) -> ClientSet {
    let system = &subject(request).system;
    let entries: Vec<NodeId> = system.client.to.iter().map(|place| NodeId(*place as u16)).collect();
    let workload = workload::from_request(request, system);
    let reads = request.scenario.final_reads && workload.read.is_some();
    let mut clients =
        if system.has_only_tests() { Vec::new() } else { client_plans(request, &entries, &[]) };
    let readers = match reads {
        true if workload.has_replicas_in_clients => entries.len().max(clients.len()),
        true => entries.len(),
        // Invariants, joins and leaves use the host of a final reader, which no fault affects.
        false => usize::from(
            !system.invariants.is_empty()
                || system.kinds.iter().any(|kind| kind.operator_commands().next().is_some()),
        ),
    };
    let mut names = names_of(&request.scenario.nodes, clients.len(), readers);
    if system.tests.is_some() {
        names.insert(names.len() - readers, TEST_RUNNER.into());
    }
    let hosts = names.len() - request.scenario.nodes.len();
    clients.iter_mut().for_each(|plan| plan.clients = hosts as u32);
    let stated_ns = system.settles_within_ns.unwrap_or(0);
    let settles_within_ns = timing::SETTLES_WITHIN_NS.max(stated_ns) + workload.staleness_ns;
    ClientSet { names, clients, readers: 0..0, settles_within_ns, uneven_load: None }
}

fn setup(request: &RunRequest<'_>, start: &Start) -> Setup {
    let subject = subject(request).clone();
    let has =
        |kind: FaultKind| request.scenario.faults.iter().any(|entry| entry.fault.kind == kind);
    Setup {
        workload: workload::from_request(request, &subject.system),
        subject,
        config: start.config.clone(),
        // A failpoint can name a place that changes a file of the disk.
        has_disks: [
            FaultKind::DiskFull,
            FaultKind::DiskError,
            FaultKind::PowerFailure,
            FaultKind::Failpoint,
        ]
        .into_iter()
        .any(has),
        has_generated_operations: request.scenario.operations.is_none(),
        follows_recovery: request.scenario.follows_recovery
            && request.scenario.operations.is_none(),
        steps_clocks: has(FaultKind::ClockStep),
        has_rot: has(FaultKind::BitRot),
        relayed: relayed(request),
        patience: patience::from_request(request),
        folder: members_folder(request).expect("a running system has an output folder"),
    }
}

/// The members that faults of HTTP can affect.
pub(crate) fn relayed(request: &RunRequest<'_>) -> Vec<usize> {
    let faults = request.scenario.faults.iter().map(|entry| &entry.fault);
    let faults = faults.filter(|fault| matches!(fault.kind.as_str(), EXTERNAL_API | HTTP_FAILURE));
    let is_aimed_at = |name| {
        faults.clone().any(|fault| match fault.settings.target("target") {
            Some(Target::Node(one)) => one == name,
            Some(Target::Nodes(names)) => names.contains(&name),
            _ => true,
        })
    };
    let members = request.scenario.nodes.iter().cloned().enumerate();
    members.filter_map(|(member, name)| is_aimed_at(name).then_some(member)).collect()
}

pub(crate) fn subject<'a>(request: &RunRequest<'a>) -> &'a Subject {
    request.scenario.subject.as_deref().expect("it was fitted to a system")
}

/// The folder for the logs of the members, beside the result; `None` if no results are stored.
pub(crate) fn members_folder(request: &RunRequest<'_>) -> Option<PathBuf> {
    let RunRequest { scenario, variant, seed, .. } = request;
    let folder = &subject(request).folder;
    let own = folder.join(&scenario.name).join(variant.variant.as_str());
    (!folder.as_os_str().is_empty())
        .then(|| own.join(scenario.whole_seed(*seed).file_name()).join("members"))
}

/// Failed syncs, clock reads and lost records of a process cannot be counted.
fn name_effect(fault: &mut ResolvedFault, system: &System, targets: u64) {
    if fault.is_instant_action() {
        return;
    }
    if targets == 0 && !fault.nodes.is_empty() {
        fault.effect = 0;
    }
    match FaultKind::from_name(&fault.kind) {
        Some(FaultKind::DiskFull) if system.is_supervised => fault.unit = "calls failed".into(),
        Some(FaultKind::DiskFull) => fault.unit = "milliseconds without free space".into(),
        Some(FaultKind::ClockStep | FaultKind::Drift) => {
            fault.unit = "milliseconds with a wrong clock".into()
        }
        Some(FaultKind::Pause) => fault.unit = "milliseconds paused".into(),
        Some(FaultKind::BitRot) => fault.unit = "places damaged".into(),
        // These count only where they have acted.
        None if matches!(fault.kind.as_str(), JOIN | LEAVE) => {}
        _ if fault.settings.flag(BACKGROUND) == Some(true) => {}
        kind if matches!(
            kind,
            Some(FaultKind::Crash | FaultKind::DiskLoss | FaultKind::PowerFailure)
        ) || !system.abilities().injects(&fault.kind) =>
        {
            (fault.effect, fault.unit) = (targets, "members".into());
        }
        _ => {}
    }
}
