//! The two processes of a run in virtual time.

use std::error::Error;
use std::io::{self, Read, Write};
use std::{env, fs, process};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wrack_driver::Refusal;
use wrack_isolated_hosts::Surroundings;
use wrack_scenario::Scenario;
use wrack_sim::TraceLevel;
use wrack_virtual_time::{Report, Request, Setup};

use super::layout::Layout;
use crate::order::Order;
use crate::record::Record;
use crate::{Case, Catalogue, system};

/// The names under which this program starts itself.
pub(super) const SUPERVISOR: &str = "wrack-supervisor";
const DIRECTOR: &str = "wrack-director";

/// What the supervisor gets.
#[derive(Serialize, Deserialize)]
pub(super) struct Input {
    pub setup: Setup,
    pub layout: Layout,
    /// A [`Job`] as JSON, which it passes on.
    pub job: String,
}

/// What the director is to do.
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    /// With its system, and with only the variant to run.
    pub scenario: Scenario,
    pub seed: u64,
    pub is_traced: bool,
    pub task: Task,
}

/// The director answers each with a `Result` whose error is a [`Refusal`].
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Task {
    /// The answer is a [`Ran`].
    Run,
    /// The answer is the text of the exchanges.
    Rehearse,
    /// The answer is a [`Visited`](wrack_running_systems::Visited).
    Visit { at_ns: u64, command: String },
}

#[derive(Serialize, Deserialize)]
pub(super) struct Ran {
    pub record: Record,
    /// The names and texts of the members' logs, whose folder only the director sees.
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

fn input<T: DeserializeOwned>() -> io::Result<T> {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    Ok(serde_json::from_slice(&bytes)?)
}

/// Writes the result of this process, and returns its exit code.
fn output(bytes: &[u8]) -> Result<i32, Box<dyn Error>> {
    io::stdout().write_all(bytes)?;
    io::stdout().flush()?;
    Ok(0)
}

fn supervise() -> Result<i32, Box<dyn Error>> {
    let _core = (!wrack_isolated_hosts::is_inside()).then(|| {
        wrack_virtual_time::detach();
        wrack_virtual_time::share_cores()
    });
    if let Some(code) = wrack_isolated_hosts::contain()? {
        return Ok(code.into());
    }
    let Input { setup, layout, job } = input()?;
    let caveats = wrack_virtual_time::prepare()?;
    let mut director = wrack_isolated_hosts::deputy();
    #[cfg(unix)]
    std::os::unix::process::CommandExt::arg0(&mut director, DIRECTOR);
    let surroundings = serde_json::to_string(&layout.build(&mut director)?)?;
    let input = format!("[{surroundings},{job}]");
    let report = wrack_virtual_time::supervise(&setup, &mut director, input.as_bytes())?;
    output(&postcard::to_stdvec(&Report { caveats, ..report })?)
}

fn direct(catalogue: &Catalogue) -> Result<i32, Box<dyn Error>> {
    wrack_isolated_hosts::contain()?;
    let (surroundings, Job { scenario, seed, is_traced, task }) = input()?;
    Surroundings::adopt(surroundings);
    let designs = catalogue.clone().system(scenario.system().expect("it has one"));
    let design = designs.of(&scenario);
    let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
    let trace = if is_traced { TraceLevel::Texts } else { TraceLevel::Hash };
    let order = &Order { trace, ..Order::of(case, seed) };
    output(&match task {
        Task::Run => serde_json::to_vec(&Ok::<_, Refusal>(run(order)))?,
        Task::Rehearse => serde_json::to_vec(&system::rehearse_here(order))?,
        Task::Visit { at_ns, command } => {
            serde_json::to_vec(&system::visit_here(order, at_ns, &command))?
        }
    })
}

fn run(order: &Order<'_>) -> Ran {
    // A running system says so itself, when its members are ready.
    if !order.design.abilities.has_rehearsal {
        wrack_virtual_time::ask::<()>(&Request::Begin);
    }
    let record = system::execute_here(order);
    let folder = system::members_folder(order).and_then(|folder| fs::read_dir(folder).ok());
    let read = |file: fs::DirEntry| {
        let text = String::from_utf8_lossy(&fs::read(file.path()).ok()?).into_owned();
        Some((file.file_name().into_string().ok()?, text))
    };
    Ran { record, files: folder.into_iter().flatten().flatten().filter_map(read).collect() }
}
