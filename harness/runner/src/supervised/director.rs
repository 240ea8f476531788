//! The two processes of a run in virtual time.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::Arc;
use std::{env, fs, process};

use serde::{Deserialize, Serialize};
use wrack_history::fault::ResolvedFault;
use wrack_history::run::Phases;
use wrack_history::{FactRecord, SmolStr, Trace, codec};
use wrack_scenario::{Secrets, Subject, System};
use wrack_sim::{Recording, TraceLevel};
use wrack_virtual_time::{FOLDER, NO_CACHE, Request, Setup};

use crate::execute::{Execution, Order};
use crate::system::{Unfit, fit};
use crate::{Catalogue, programs, system};

/// The names under which this program starts itself.
pub(super) const SUPERVISOR: &str = "wrack-supervisor";
const DIRECTOR: &str = "wrack-director";

/// What the director is to do.
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    /// The text of a scenario file with its system.
    pub scenario: String,
    pub seed: u64,
    pub is_traced: bool,
    pub secrets: Secrets,
    pub helpers: Vec<(String, String)>,
    pub task: Task,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Task {
    Run,
    Rehearse,
    /// Runs a command at this time.
    Visit(u64, String),
}

/// What came of it: an [`Execution`] as plain data, or the answer to another task.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Done {
    history: String,
    facts: Vec<FactRecord>,
    sometimes: BTreeMap<SmolStr, u64>,
    trace: Trace,
    trace_hash: u64,
    messages: (u64, Option<u64>),
    faults: Vec<ResolvedFault>,
    phases: Phases,
    names: Vec<SmolStr>,
    clients: u32,
    doubts: Vec<String>,
    is_settled: bool,
    unsettled: Vec<String>,
    ended_early: bool,
    answer: Option<(String, bool)>,
    /// The names and texts of the members' logs.
    pub logs: Vec<(String, String)>,
}

impl Done {
    fn of(execution: Execution, logs: Vec<(String, String)>) -> io::Result<Self> {
        let Execution {
            recording,
            faults,
            phases,
            names,
            clients,
            mut doubts,
            is_settled,
            unsettled,
            ended_early,
            limit,
            samples,
            ..
        } = execution;
        let Recording {
            history, facts, sometimes, trace, trace_hash, messages, peer_messages, ..
        } = recording;
        let mut text = Vec::new();
        codec::write(&history, &mut text)?;
        doubts.extend(limit.map(|limit| limit.to_string()));
        let (history, messages) =
            (String::from_utf8_lossy(&text).into_owned(), (messages, peer_messages));
        let answer = samples.visited;
        Ok(Self {
            history,
            facts,
            sometimes,
            trace,
            trace_hash,
            messages,
            faults,
            phases,
            names,
            clients,
            doubts,
            is_settled,
            unsettled,
            ended_early,
            answer,
            logs,
        })
    }

    pub fn execution(self) -> Execution {
        let Self {
            history,
            facts,
            sometimes,
            trace,
            trace_hash,
            messages: (messages, peer_messages),
            faults,
            phases,
            names,
            clients,
            doubts,
            is_settled,
            unsettled,
            ended_early,
            ..
        } = self;
        let history = codec::read(history.as_bytes()).expect("the director has written it").history;
        let recording = Recording {
            history,
            facts,
            sometimes,
            trace,
            trace_hash,
            messages,
            peer_messages,
            writes: 0,
            effects: Vec::new(),
        };
        Execution {
            recording,
            faults,
            phases,
            names,
            clients,
            doubts,
            is_settled,
            unsettled,
            ended_early,
            ..Execution::nothing(Vec::new(), 0, String::new())
        }
    }

    pub fn answer(self) -> Result<(String, bool), String> {
        self.answer.ok_or_else(|| self.doubts.join("\n"))
    }
}

/// Must be called early in `main`, after [`wrack_isolated_hosts::begin`]. In the processes of a run in virtual time, it does not
/// return.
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

fn input<T: for<'a> Deserialize<'a>>() -> io::Result<T> {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    Ok(serde_json::from_slice(&bytes)?)
}

fn supervise() -> Result<i32, Box<dyn Error>> {
    let _core = (!wrack_isolated_hosts::is_inside()).then(|| {
        wrack_virtual_time::detach();
        wrack_virtual_time::share_cores()
    });
    if let Some(code) = wrack_isolated_hosts::contain()? {
        return Ok(code.into());
    }
    let (setup, job): (Setup, Job) = input()?;
    let mut director = wrack_isolated_hosts::deputy();
    #[cfg(unix)]
    std::os::unix::process::CommandExt::arg0(&mut director, DIRECTOR);
    let report = wrack_virtual_time::supervise(
        &setup,
        director.env(NO_CACHE.0, NO_CACHE.1),
        &serde_json::to_vec(&job)?,
    )?;
    io::stdout().write_all(&postcard::to_stdvec(&report)?)?;
    io::stdout().flush()?;
    Ok(0)
}

fn direct(catalogue: &Catalogue) -> Result<i32, Box<dyn Error>> {
    wrack_isolated_hosts::contain()?;
    let done = work(input()?, catalogue);
    io::stdout().write_all(&serde_json::to_vec(&done)?)?;
    io::stdout().flush()?;
    Ok(0)
}

fn work(
    Job { scenario, seed, is_traced, secrets, helpers, task }: Job,
    catalogue: &Catalogue,
) -> Result<Done, String> {
    let scenario = wrack_scenario::read("run.toml", &scenario, &catalogue.names());
    let scenario =
        scenario.map_err(|mistakes| format!("the scenario does not fit the system: {mistakes}"))?;
    let helpers = helpers
        .into_iter()
        .map(|(path, text)| (&*path.leak(), &*text.leak()))
        .collect::<Vec<_>>()
        .leak();
    let system = System {
        secrets,
        helpers,
        ..scenario.subject.as_ref().expect("it has one").system.clone()
    };
    let mut scenario =
        fit(&scenario, Subject::new(system, Path::new(FOLDER).join("out")), catalogue)
            .map_err(|Unfit(reasons)| reasons.join("\n"))?;
    // What is missed follows from the scenario as its file has it, without what its swarm drew.
    Arc::make_mut(scenario.subject.as_mut().expect("it was fitted")).missed.clear();
    let system = &scenario.subject.as_ref().expect("it was fitted").system;
    let designs = catalogue.clone().system(system);
    let trace = if is_traced { TraceLevel::Texts } else { TraceLevel::Hash };
    let order = Order {
        trace,
        ..Order::of(&scenario, designs.of(&scenario), &scenario.variants[0], seed, &[])
    };
    let execution = match task {
        Task::Run if system.programs.is_some() => {
            wrack_virtual_time::ask::<()>(&Request::Begin);
            programs::on_programs(&order)
        }
        Task::Run => system::on_system(&order),
        Task::Visit(at_ns, command) => system::visited(&order, Some((at_ns, command))),
        Task::Rehearse => {
            return Ok(Done {
                answer: Some((system::rehearse_here(&order)?, true)),
                ..Done::default()
            });
        }
    };
    let files = system::members_folder(&order)
        .and_then(|folder| fs::read_dir(folder).ok())
        .into_iter()
        .flatten()
        .flatten();
    let logs = files.filter_map(|file| {
        Some((
            file.file_name().into_string().ok()?,
            String::from_utf8_lossy(&fs::read(file.path()).ok()?).into_owned(),
        ))
    });
    Done::of(execution, logs.collect()).map_err(|error| error.to_string())
}
