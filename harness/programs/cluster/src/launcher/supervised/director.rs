//! The two processes of a run in virtual time.

use std::error::Error;
use std::io::{self, Write};
use std::path::Path;
use std::{env, fs, process};

use serde::{Deserialize, Serialize};
use wrack_isolated_hosts::Surroundings;
use wrack_runner::{Case, Catalogue, Record, RunRequest};
use wrack_scenario::Scenario;
use wrack_sim::TraceLevel;
use wrack_sim::driver::{Refusal, Transfer};
use wrack_virtual_time::{JOB, Report, Request, Setup, ask, read_logs};

use super::layout::Layout;
use crate::launcher::system;
use crate::launcher::system::EarlierStart;
use crate::{Plan, Startup};

/// The names under which this program starts itself.
pub(super) const SUPERVISOR: &str = "wrack-supervisor";
const DIRECTOR: &str = "wrack-director";

/// The first line that the supervisor gets. Each further one is a [`ResumeConfig`](wrack_virtual_time::ResumeConfig), or `null` to end the
/// latest snapshot.
#[derive(Serialize, Deserialize)]
pub(super) struct Input {
    pub setup: Setup,
    pub layout: Layout,
    /// What it passes on to the director.
    pub startup: Option<Startup>,
}

/// What the director is to do once the system has started.
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    /// With its system, and with only the variant to run.
    pub scenario: Scenario,
    pub seed: u64,
    pub is_traced: bool,
    pub task: Task,
}

/// The director answers each with a `Result` whose error is a [`Failed`].
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Task {
    /// The answer is a [`Ran`].
    Run,
    /// The answer is the text of the exchanges.
    SmokeTest { elements: usize },
    /// The answer is a [`Visited`](crate::Visited).
    Visit { at_ns: u64, command: String },
}

#[derive(Serialize, Deserialize)]
pub(super) struct Ran {
    pub record: Record,
    /// The plain text of the calls to providers with TLS, if the run is traced.
    pub decrypted: Vec<Transfer>,
    /// The names and texts of the members' logs, whose folder only the director sees.
    pub files: Vec<(String, String)>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Failed {
    pub refusal: Refusal,
    /// As in [`Ran`].
    pub files: Vec<(String, String)>,
}

/// Must be called early in `main`, after [`wrack_isolated_hosts::begin`]. In the processes of a
/// run in virtual time, it does not return.
pub fn begin(catalogue: &Catalogue) {
    let name = env::args_os().next().unwrap_or_default();
    let result = match name.to_str() {
        Some(SUPERVISOR) => supervise(),
        Some(DIRECTOR) => direct(catalogue),
        _ => return,
    };
    process::exit(result.unwrap_or_else(|error| {
        let _ = writeln!(io::stderr(), "{error}");
        1
    }));
}

/// Writes a result of this process.
fn output(bytes: &[u8]) -> io::Result<()> {
    io::stdout().write_all(bytes).and_then(|()| io::stdout().flush())
}

fn supervise() -> Result<i32, Box<dyn Error>> {
    if !wrack_isolated_hosts::is_inside() {
        wrack_virtual_time::detach();
    }
    if let Some(code) = wrack_isolated_hosts::contain()? {
        return Ok(code.into());
    }
    let mut lines = io::stdin().lines().map_while(Result::ok);
    let Input { setup, layout, startup } = serde_json::from_str(&lines.next().unwrap_or_default())?;
    let caveats = wrack_virtual_time::prepare()?;
    let mut director = wrack_isolated_hosts::deputy();
    #[cfg(unix)]
    std::os::unix::process::CommandExt::arg0(&mut director, DIRECTOR);
    let input = serde_json::to_vec(&(layout.build(&mut director)?, startup))?;
    let resume_configs = lines.map_while(|line| serde_json::from_str(&line).ok());
    let deliver = |mut report: Report| {
        report.caveats.extend_from_slice(&caveats);
        let bytes = postcard::to_vec(&report).map_err(io::Error::other)?;
        output(&(bytes.len() as u64).to_le_bytes()).and_then(|()| output(&bytes))
    };
    wrack_virtual_time::supervise(&setup, &mut director, &input, resume_configs, deliver)?;
    Ok(0)
}

fn direct(catalogue: &Catalogue) -> Result<i32, Box<dyn Error>> {
    wrack_isolated_hosts::contain()?;
    let (surroundings, startup): (_, Option<Startup>) =
        serde_json::from_str(&io::read_to_string(io::stdin())?)?;
    Surroundings::adopt(surroundings);
    let earlier = startup.as_ref().map(|it| it.run_supervised(new_plan)).transpose();
    // With a snapshot, each run continues from here.
    ask::<()>(&Request::Started);
    let Job { scenario, seed, is_traced, task } = super::parse_json(&fs::read(JOB)?)?;
    let designs =
        crate::launcher::register(catalogue.clone(), scenario.system().expect("it has one"));
    let design = designs.of(&scenario);
    let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
    let trace = if is_traced { TraceLevel::Texts } else { TraceLevel::Hash };
    let request = &RunRequest { trace, ..RunRequest::new(case, seed) };
    let logs = startup.map(|it| it.folder).or_else(|| system::members_folder(request));
    let logs = &logs.unwrap_or_default();
    let failed = |refusal| Failed { refusal, files: read_logs(logs) };
    output(&match task {
        Task::Run => serde_json::to_vec(&Ok::<_, Failed>(run(request, earlier, logs)))?,
        Task::SmokeTest { elements } => serde_json::to_vec(
            &system::smoke_test_here(request, earlier, elements).map_err(failed),
        )?,
        Task::Visit { at_ns, command } => serde_json::to_vec(
            &system::visit_here(request, earlier, at_ns, &command).map_err(failed),
        )?,
    })?;
    Ok(0)
}

/// The faults and operations of another job, if that continues from a snapshot of this moment.
fn new_plan() -> Option<Plan> {
    let text = ask::<bool>(&Request::Awake).then(|| fs::read(JOB).expect("it has been written"))?;
    let Job { scenario, .. } = super::parse_json(&text).expect("it is a job");
    let Scenario { faults, operations, workload, nodes, .. } = scenario;
    let explicit = |all: Vec<_>| wrack_sim::workloads::explicit(&all, workload.clients, &nodes);
    Some(Plan { faults, operations: operations.map(explicit).unwrap_or_default() })
}

fn run(request: &RunRequest<'_>, earlier: EarlierStart, logs: &Path) -> Ran {
    // A running system says so itself, when its members are ready.
    if !request.design.abilities.has_smoke_test {
        ask::<()>(&Request::Begin);
    }
    let record = system::execute_here(request, earlier);
    let is_traced = request.trace == TraceLevel::Texts;
    let decrypted = if is_traced { record.samples.transfers.clone() } else { Vec::new() };
    Ran { record, decrypted, files: read_logs(logs) }
}
