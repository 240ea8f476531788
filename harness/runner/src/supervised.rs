//! Executes a scenario on a system in virtual time.
//!
//! Each run takes two more processes of this program, in namespaces of their own: the supervisor of [`wrack_virtual_time`],
//! and under it the director, which executes the scenario as it would in real time. The director gets the scenario as
//! the text of a file. So a file that `wrack keep` writes gives the same run.

mod director;
pub(crate) mod witness;

use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::{env, fs};

use wrack_history::duration::{format, seconds};
use wrack_history::fact::Observed;
use wrack_history::run::Phases;
use wrack_history::{FactRecord, SmolStr, Trace, TraceEvent, TraceKind, TracedMessage};
use wrack_running_systems::with_lines;
use wrack_scenario::{Remarks, Scenario, Secrets};
use wrack_sim::TraceLevel;
use wrack_sim::chance::Digest;
use wrack_virtual_time::{Report, Segment, Setup, Stall, UNAVAILABLE};

pub use director::begin;
use director::{Done, Job, SUPERVISOR, Task};
pub use witness::changed_programs;

use crate::execute::{Execution, Order, Watch};
use crate::{Case, Catalogue, NO_VIRTUAL_TIME, swarm, system};

/// Executes a run on the system to which the scenario was fitted.
pub(crate) fn execute(order: &Order<'_>) -> Execution {
    let subject = order.scenario.subject.as_deref().expect("it was fitted to a system");
    let (mut done, report) = match perform(order, Task::Run) {
        Ok(both) => both,
        Err(GivenUp { at_ns, why }) => {
            let nodes = &order.scenario.nodes;
            // A run that has begun is unknown by itself, and other seeds can follow.
            let phases = Phases { end_ns: at_ns, ..Phases::default() };
            return Execution { phases, ..Execution::nothing(nodes.clone(), nodes.len(), why) };
        }
    };
    let logs = std::mem::take(&mut done.logs);
    let mut execution = done.execution();
    let Execution { recording, phases, doubts, names, .. } = &mut execution;
    let saved =
        system::members_folder(order).map_or(Ok(()), |folder| save(&folder, &logs, &report, names));
    recording.trace_hash = Digest::of(&(recording.trace_hash, &report.calls));
    let programs = witness::programs(&report).into_iter().map(Observed::into);
    recording.facts.extend(programs.map(|fact| FactRecord { ns: phases.end_ns, node: 0, fact }));
    if !report.segments.is_empty() {
        recording.trace = trace(&report.segments, names, &subject.system.secrets);
    }
    doubts.extend(
        subject
            .missed
            .iter()
            .cloned()
            .chain(saved.err().map(|error| format!("the logs were not saved: {error}"))),
    );
    // What the system did without the missing part may be correct or not, but its times say nothing.
    let unmodelled = (!report.unmodelled.is_empty())
        .then(|| format!("not modelled: {}", report.unmodelled.join("; ")));
    doubts.extend(unmodelled.clone());
    let mut watch = Watch::over(order.codes, order.own);
    wrack_sim::Observer::facts(&mut watch, &recording.facts);
    (execution.stalled, execution.invariants, execution.samples.report) =
        (unmodelled, watch.invariants, Some(report));
    execution
}

/// Starts the system of a case, and returns the exchanges of its rehearsal.
pub(crate) fn rehearse(order: &Order<'_>) -> Result<String, String> {
    answer(order, Task::Rehearse).map(|(exchanges, _)| exchanges)
}

/// Runs a case up to a time, and then a command for a shell on the host of a client. Returns its output, and whether it succeeded.
///
/// Errors: why the run did not get there.
pub fn visit(
    Case { scenario, design, variant }: Case<'_>,
    seed: u64,
    at_ns: u64,
    command: &str,
) -> Result<(String, bool), String> {
    let scenario = swarm::draw(scenario, design, seed);
    answer(&Order::of(&scenario, design, variant, seed, &[]), Task::Visit(at_ns, command.into()))
}

/// Why a run has no outcome, and its time until then.
struct GivenUp {
    at_ns: u64,
    why: String,
}

impl From<String> for GivenUp {
    fn from(why: String) -> Self {
        Self { at_ns: 0, why }
    }
}

fn answer(order: &Order<'_>, task: Task) -> Result<(String, bool), String> {
    perform(order, task).map_err(|given_up| given_up.why)?.0.answer()
}

fn perform(order: &Order<'_>, task: Task) -> Result<(Done, Report), GivenUp> {
    if let Some(why) = UNAVAILABLE {
        return Err(format!("{NO_VIRTUAL_TIME}: {why}").into());
    }
    let scenario = order.scenario;
    let system = &scenario.subject.as_deref().expect("it was fitted to a system").system;
    let setup = Setup {
        seed: order.seed,
        branches: scenario.branches.iter().map(|branch| (branch.at_ns, branch.seed)).collect(),
        environment: scenario.environment.clone(),
        is_traced: order.trace == TraceLevel::Texts,
    };
    let executed = Scenario {
        seed: None,
        branches: Vec::new(),
        slos: Vec::new(),
        alert: None,
        ..scenario.clone()
    };
    let job = Job {
        scenario: wrack_scenario::write(
            &executed,
            &Catalogue::only(order.own).names(),
            &Remarks::default(),
        ),
        seed: order.seed,
        is_traced: setup.is_traced,
        secrets: system.secrets.clone(),
        helpers: system
            .helpers
            .iter()
            .map(|(path, text)| ((*path).into(), (*text).into()))
            .collect(),
        task,
    };
    let mut report =
        supervise(&(setup, job)).map_err(|error| format!("{NO_VIRTUAL_TIME}: {error}"))?;
    let output = report.output.take().ok_or_else(|| {
        let at_ns = report.span_ns.1 - report.span_ns.0;
        let why = system.secrets.mask(report.failure.as_deref().unwrap_or_default());
        GivenUp { at_ns, why: format!("the run was given up at {}: {why}", seconds(at_ns)) }
    })?;
    let done: Result<Done, String> =
        serde_json::from_slice(&output).map_err(|error| error.to_string())?;
    Ok((done?, report))
}

fn supervise(input: &(Setup, Job)) -> io::Result<Report> {
    let mut command = Command::new("/proc/self/exe");
    #[cfg(unix)]
    std::os::unix::process::CommandExt::arg0(&mut command, SUPERVISOR);
    // These differ between two shells, and would move the stacks of client programs.
    let variables = env::vars_os()
        .filter(|(name, _)| !["_", "OLDPWD", "SHLVL"].iter().any(|other| name == other));
    command
        .env_clear()
        .envs(variables)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn()?;
    // A supervisor that does not read its input says why.
    let _ = child.stdin.take().expect("it is piped").write_all(&serde_json::to_vec(input)?);
    let output = child.wait_with_output()?;
    let complaint = || io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned());
    postcard::from_bytes(&output.stdout).map_err(|_| complaint())
}

/// Writes the logs of the hosts, with a line for each stall of a thread.
fn save(
    folder: &Path,
    logs: &[(String, String)],
    report: &Report,
    hosts: &[SmolStr],
) -> io::Result<()> {
    let line = |Stall { call, previous, ns }: &Stall| {
        let [program, previous, next] =
            [call.program, *previous, call.name].map(|name| &report.names[usize::from(name)]);
        let span = format(*ns);
        let text = format!("wrack: {program} stalls for {span} between {previous} and {next}");
        (call.ns - report.span_ns.0, text)
    };
    fs::create_dir_all(folder)?;
    logs.iter().try_for_each(|(file, text)| {
        let is_here = |host: &SmolStr| *file == format!("{host}.log");
        let stalls =
            report.stalls.iter().filter(|one| one.call.host_in(hosts).is_some_and(is_here));
        fs::write(folder.join(file), with_lines(text, stalls.map(line)))
    })
}

/// What hosts sent to each other, as messages.
fn trace(segments: &[Segment], names: &[SmolStr], secrets: &Secrets) -> Trace {
    let mut trace = Trace::default();
    let mut events = Vec::new();
    for (number, Segment { link: (from, to), sent_ns, arrives_ns, kind, text }) in
        (1..).zip(segments)
    {
        let words =
            format!("{} ⇒ {}: {}", names[from.index()], names[to.index()], secrets.mask(text));
        let event = |kind, ns, (node, peer): (u16, u16)| {
            (TraceEvent { ns, detail: number, kind, node, peer }, words.as_str().into())
        };
        events.push(event(TraceKind::Send, *sent_ns, (from.0, to.0)));
        events.push(match arrives_ns {
            Some(ns) => event(TraceKind::Deliver, *ns, (to.0, from.0)),
            None => event(TraceKind::Drop, *sent_ns, (from.0, to.0)),
        });
        trace.messages.insert(number, TracedMessage { kind: kind.clone(), operations: Vec::new() });
    }
    events.sort_by_key(|(event, _)| event.ns);
    (trace.events, trace.texts) = events.into_iter().unzip();
    trace
}
