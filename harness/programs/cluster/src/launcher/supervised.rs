//! Executes a run in virtual time.
//!
//! Each run takes two more processes of this program, in namespaces of their own: the supervisor of
//! [`wrack_virtual_time`], and under it the director. That gets the request, drives the system or the
//! programs as it would in real time, and returns the record.

mod commands;
mod console;
mod coverage;
mod date;
pub mod debugger;
mod director;
mod failed_start;
mod inputs;
mod layout;
mod library_path;
mod logs;
mod polling;
pub(crate) mod power_failures;
mod script;
mod search_path;
mod stacks;
mod supervisors;
mod trace;
mod transfer;
pub(crate) mod witness;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub use director::begin;
use director::{Failed, Input, Job, Ran, Task};
pub use inputs::take_inputs;
use layout::Layout;
use script::Script;
use serde::de::DeserializeOwned;
pub use supervisors::snapshots;
pub(crate) use supervisors::{discard_snapshots, distrust_snapshots, note_outdated_snapshot};
pub use witness::changed_programs;
use wrack_history::MetricId;
use wrack_history::duration::SECOND;
use wrack_history::event::{EventKind, Note};
use wrack_history::rewrite::Rewrite;
use wrack_history::shell;
use wrack_history::sort::OrderBy;
use wrack_runner::states::Moment;
use wrack_runner::{Case, Record, RunRequest, swarm};
use wrack_scenario::{Objective, Scenario, Subject};
use wrack_sim::TraceLevel;
use wrack_sim::chance::{Digest, finish};
use wrack_sim::driver::{Doubt, Refusal};
use wrack_virtual_time::{FOLDER, Loop, MemoryStalls, Report, ResumeConfig, Setup, UNAVAILABLE};

use crate::Visited;
use crate::launcher::strace;
use crate::launcher::system::{
    SystemRecord, members_folder, setup_of, startup, subject, without_fresh_keys,
};

/// The number of seeds in a row that share the start of a system.
const GROUP: u64 = 64;
/// The first seeds have a start of their own, so that a short search has two.
const FIRST_GROUP: u64 = 16;
/// The least time for the faults of a branch.
const BRANCH_NEEDS_NS: u64 = SECOND / 2;

static CPU_NS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static THREAD_CPU_NS: Cell<u64> = const { Cell::new(0) };
}

/// The part of [`cpu_time`] that was spent on this thread's runs.
pub fn thread_cpu_time() -> Duration {
    Duration::from_nanos(THREAD_CPU_NS.get())
}

/// The processor time of all supervisors that have ended, with their programs.
pub fn cpu_time() -> Duration {
    Duration::from_nanos(CPU_NS.load(Ordering::Relaxed))
}

/// Executes a run on the system to which the scenario was fitted.
pub(crate) fn execute(request: &RunRequest<'_>) -> SystemRecord {
    let Performed { answer: Ran { mut record, decrypted, mut files }, mut report, layout } =
        match perform(request, &Task::Run) {
            Ok(performed) => performed,
            Err(refusal) => return Record::refused(&request.scenario.nodes, refusal).into(),
        };
    if let Some(instead) = coverage::take(request, &mut record, &mut report, &layout) {
        return instead;
    }
    if let [Doubt::Refused(refusal), ..] = &mut record.doubts[..] {
        let hint = date::hint(&report, &subject(request).system);
        *refusal = refusal.clone().map(|why| format!("{why}{hint}"));
    }
    // The history keeps the paths of the run, so that it is the same everywhere.
    layout.make_recognisable(&mut record);
    files.iter_mut().for_each(|(_, text)| *text = layout.recognisable(text));
    if without_fresh_keys(request.scenario, &record).is_none()
        && let [Doubt::Refused(refusal), ..] = &mut record.doubts[..]
    {
        *refusal = failed_start::keep_logs(refusal.clone(), &files, request);
    }
    // The hosts of jobs are no part of the run.
    if subject(request).system.jobs_with_hosts().next().is_some() {
        report.segments.retain(|it| it.link.0.max(it.link.1).index() < record.names.len());
    }
    let Subject { system, missed, .. } = subject(request);
    record.recording.trace_hash = Digest::of(&(record.recording.trace_hash, &report.calls));
    record.note(witness::programs(&report, system));
    inputs::collect(&report, system);
    record.note(system.date.map(|date| EventKind::Note(format!("virtual date: {date}").into())));
    record.note(report.caveats.iter().cloned().map(EventKind::Note));
    if request.scenario.has_objectives() && !report.stalls.is_empty() {
        record.note([EventKind::Note(Note::StallsAffectMetrics)]);
    }
    record.redactor.merge(system.secrets.redactor());
    if report.segments.iter().any(|segment| !segment.is_before_run) {
        record.recording.trace = trace::from_report(&report, record.names.len(), &record.redactor);
        let of_run = report.segments.iter().filter(|segment| !segment.is_before_run);
        record.samples.transfers =
            of_run.filter_map(transfer::from_segment).chain(decrypted).collect();
    }
    if request.states {
        record.samples.states = moments(&report, request.scenario.phases.faults_ns);
    }
    record.doubts.extend(missed.iter().cloned().map(Doubt::Unsupported));
    stacks::keep(&mut record, &report, &layout, &system.secrets);
    let lines = logs::of_supervisor(&report, &system.secrets);
    if request.trace == TraceLevel::Texts {
        record.recording.trace.logs.clone_from(&lines);
        record.recording.trace.logs.rewrite(&|text| layout.recognisable(text));
    }
    let added = logs::Added { events: &record.events, lines: &lines, hosts: &record.names };
    if request.trace == TraceLevel::Texts {
        record.samples.logs = added.to(&files);
    }
    let saved = members_folder(request).map(|folder| logs::save(&folder, &files, &added));
    if let Some(Err(error)) = saved {
        record.doubts.push(Doubt::Mishap(format!("the logs were not saved: {error}")));
    }
    let servers = request.scenario.nodes.len();
    record.logs.extend(lines.into_iter().filter(|line| usize::from(line.node) < servers));
    record.logs.order_by(|line| line.ns);
    if !report.unmodelled.is_empty() {
        record.doubts.push(Doubt::Unmodelled(report.unmodelled.clone()));
    }
    SystemRecord { record, report: Some(report) }
}

/// Starts the system of a request, and returns the exchanges of its smoke test.
pub(crate) fn smoke_test(request: &RunRequest<'_>, elements: usize) -> Result<String, Refusal> {
    let Performed::<String> { answer, layout, report } =
        perform(request, &Task::SmokeTest { elements })?;
    if !report.unresolved.is_empty() {
        // Members may load the function later.
        coverage::verify(request.scenario, &perform::<Ran>(request, &Task::Run)?.report)?;
    }
    Ok(layout.recognisable(&answer))
}

/// Runs a case up to a time, and then a command for a shell on the host of a client, with the standard input and
/// output of this process.
///
/// Errors: why the run did not get there.
pub fn visit(case: Case<'_>, seed: u64, at_ns: u64, command: &str) -> Result<Visited, Refusal> {
    let scenario = &swarm::draw(case.scenario, case.design, seed);
    let named: BTreeSet<_> = commands::words(command).chain(["PATH"]).collect();
    let export = |(name, value): (String, std::ffi::OsString)| {
        format!("export {name}={}; ", shell::word(value.display()))
    };
    let exports = layout::inherited(|name| named.contains(name)).into_iter().map(export);
    let task = Task::Visit { at_ns, command: exports.chain([command.into()]).collect() };
    let Performed::<Visited> { answer, layout, .. } =
        perform(&RunRequest::new(Case { scenario, ..case }, seed), &task)?;
    Ok(Visited { output: layout.recognisable(&answer.output), ..answer })
}

struct Performed<T> {
    /// The director's answer to its task.
    answer: T,
    /// What the supervisor saw meanwhile, with the paths of this machine.
    report: Report,
    layout: Layout,
}

fn perform<T: DeserializeOwned>(
    request: &RunRequest<'_>,
    task: &Task,
) -> Result<Performed<T>, Refusal> {
    if let Some(why) = UNAVAILABLE {
        return Err(Refusal::NoVirtualTime(why.into()));
    }
    let (scenario, system) = (request.scenario, &subject(request).system);
    let (mut wanted, mut loops) = (commands::programs(system), Vec::new());
    let budget = supervisors::budget(system)?;
    let mut terminal = console::Terminal::default();
    let (mut report, layout) = loop {
        let layout = Layout::new(system, &wanted);
        let (mut input, resume_config, script) = input(request, task, layout, &loops, budget > 0)?;
        if request.is_trial && script.is_some() {
            supervisors::share_start_of_sweep(&mut input);
        }
        let report = match task {
            Task::Visit { .. } => terminal.attempt(&input, resume_config.clone()),
            _ => supervisors::supervise(&mut input, resume_config.clone(), script, budget),
        };
        let report = report.map_err(|why| Refusal::NoVirtualTime(why.to_string()))?;
        CPU_NS.fetch_add(report.cpu_ns, Ordering::Relaxed);
        THREAD_CPU_NS.set(THREAD_CPU_NS.get() + report.cpu_ns);
        if let Some(found) = report.found_loop {
            loops.push(found);
        } else if report.linked.clone().is_some_and(|program| wanted.insert(program)) {
            // With another `PATH`, threads get to their loops at other times.
            loops.clear();
        } else {
            debugger::note(&input, resume_config, &report);
            break (report, input.layout);
        }
    };
    report.caveats.extend(loops.iter().map(|Loop { program, place, .. }| {
        Note::from(format!("{program} spins in {place}; the run was restarted to preempt it there"))
    }));
    report.caveats.extend(polling::note(&report, &scenario.nodes));
    for input in &mut report.inputs {
        input.path =
            input.path.to_str().map_or(input.path.clone(), |it| layout.recognisable(it).into());
    }
    report.unmodelled.iter_mut().for_each(|gap| *gap = layout.recognisable(gap));
    let spared = report.power_failures.iter_mut().flat_map(|failure| &mut failure.spared);
    spared.for_each(|path| *path = layout.recognisable(path));
    let mut straces = std::mem::take(&mut report.straces);
    straces.iter_mut().for_each(|(_, text)| *text = layout.recognisable(text));
    if let Some(folder) = members_folder(request).filter(|_| matches!(task, Task::Run)) {
        strace::save(&folder, &straces, scenario, system)
            .map_err(|error| format!("the log of system calls was not saved: {error}"))?;
        if !report.logs.is_empty() {
            report.logs.iter_mut().for_each(|(_, text)| *text = layout.recognisable(text));
            let lines = &logs::of_supervisor(&report, &system.secrets);
            logs::save(
                &folder,
                &report.logs,
                &logs::Added { events: &[], lines, hosts: &scenario.nodes },
            )
            .map_err(|error| format!("the logs were not saved: {error}"))?;
        }
    }
    let output = report.output.take().ok_or_else(|| Refusal::GivenUp {
        at_ns: report.span_ns.1 - report.span_ns.0,
        why: system.secrets.mask(report.failure.as_deref().unwrap_or_default()),
    });
    let explain = |why: &str| {
        let gaps = report.unmodelled.iter().map(|gap| format!("\n    without a model: {gap}"));
        layout.recognisable(&format!("{why}{}", date::hint(&report, system)))
            + &system.secrets.mask(&gaps.collect::<String>())
    };
    let with_logs = |Failed { refusal, mut files }| {
        files.iter_mut().for_each(|(_, text)| *text = layout.recognisable(text));
        // A sweep repeats a failed smoke test without breakpoints, and shows that one. A test suite is not repeated.
        if request.is_one_of_many && !system.has_only_tests() {
            refusal
        } else {
            failed_start::keep_logs(refusal, &files, request)
        }
    };
    let answer = output
        .and_then(|output| {
            let answer = parse_json::<Result<T, Failed>>(&output);
            answer.map_err(|error| error.to_string())?.map_err(with_logs)
        })
        .map_err(|refusal: Refusal| refusal.map(explain))?;
    Ok(Performed { answer, report, layout })
}

fn input(
    request: &RunRequest<'_>,
    task: &Task,
    layout: Layout,
    loops: &[Loop],
    has_budget: bool,
) -> Result<(Input, ResumeConfig, Option<Script>), String> {
    let RunRequest { scenario, seed, .. } = *request;
    let is_traced = request.trace == TraceLevel::Texts;
    let job = Job { scenario: for_director(request, &layout), seed, is_traced, task: task.clone() };
    let inside = &RunRequest { scenario: &job.scenario, ..*request };
    let prepared = setup_of(inside);
    let stalls_until_ns =
        if is_timed(scenario) { Some(0) } else { subject(request).stalls_until_ns };
    let script = prepared.as_ref().filter(|_| has_budget && request.is_one_of_many);
    let script =
        script.map(|prepared| Script::new(&job, prepared, &scenario.branches, stalls_until_ns));
    let mut startup = prepared.map(startup);
    startup.iter_mut().for_each(|startup| startup.folder = failed_start::folder_in_run());
    let logs = startup.as_ref().map(|startup| startup.folder.clone());
    let setup = Setup {
        seed: if startup.is_some() { finish(!group_of(seed)) } else { seed },
        date_ns: subject(request).system.date.unwrap_or_default().0.cast_unsigned() * SECOND,
        processors: scenario.processors(),
        takes_snapshot: script.is_some(),
        straced: strace::members(scenario, &subject(request).system)?,
        members: scenario.nodes.clone(),
        logs: logs.or_else(|| members_folder(inside)).unwrap_or_default(),
        loops: loops.into(),
        measures_functions: request.functions,
        failpoints: coverage::failpoints(scenario),
        debugged: None,
    };
    let resume_config = ResumeConfig {
        seed,
        branches: scenario.branches.iter().map(|branch| (branch.at_ns, branch.seed)).collect(),
        environment: scenario.environment.clone(),
        has_separate_sessions: scenario.has_separate_sessions(),
        has_separate_peer_connections: true,
        disk_model: power_failures::model(scenario),
        is_traced,
        stalls_until_ns,
        memory_stalls: MemoryStalls {
            per_million: scenario.stalls_per_million.unwrap_or(0),
            until_ns: scenario.phases.faults_ns,
        },
        job: serde_json::to_string(&job).map_err(|error| error.to_string())?,
        saves_before_ns: None,
        core: None,
    };
    Ok((Input { setup, layout, startup }, resume_config, script))
}

fn group_of(seed: u64) -> u64 {
    if seed < FIRST_GROUP { 0 } else { 1 + seed / GROUP }
}

/// Programs see the paths of their folders. These are the same for every name of the scenario and
/// every output folder, so a file that `wrack keep` writes gives the same run.
fn for_director(request: &RunRequest<'_>, layout: &Layout) -> Scenario {
    let mut system = subject(request).system.clone();
    system.path = std::path::absolute(&system.path).unwrap_or(system.path);
    system.here = layout.here.clone().or(system.here);
    Scenario {
        // The default depends on the objectives, which the director does not get.
        sessions: Some(request.scenario.sessions_max()),
        name: "run".into(),
        subject: Some(Subject::new(system, Path::new(FOLDER).join("out")).into()),
        variants: vec![request.variant.clone()],
        // The supervisor makes them.
        branches: Vec::new(),
        ..request.scenario.clone()
    }
}

/// Where a search can branch: at each place and function that was new to the run, while there is time for further faults.
fn moments(report: &Report, faults_ns: u64) -> Vec<Moment> {
    let early = report.firsts.iter().filter(|(ns, _)| ns + BRANCH_NEEDS_NS < faults_ns);
    let first = BTreeMap::from_iter(early.rev().map(|(ns, id)| (*id, ns / 1_000)));
    first.into_iter().map(Moment::from).collect()
}

/// Like `serde_json::from_slice`, which would compile a second deserialiser for every type that is also read from a string.
fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    serde_json::from_str(str::from_utf8(bytes).map_err(serde::de::Error::custom)?)
}

/// Whether a result depends on the speed of the programs, so that stalls which the scenario did not ask for could decide it.
fn is_timed(scenario: &Scenario) -> bool {
    let measures_speed = |slo: &Objective| {
        slo.deadline_ns.is_some() || matches!(slo.metric, MetricId::Latency | MetricId::ServiceTime)
    };
    let asks_for_stalls = scenario.stalls_per_million > Some(0);
    !scenario.alternatives.is_empty()
        || !asks_for_stalls && scenario.slos.iter().any(measures_speed)
}
