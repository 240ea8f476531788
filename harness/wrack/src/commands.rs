//! The commands, one per file, and what several of them share.

mod added_scenarios;
mod causes;
mod certificate;
mod check;
mod determinism;
mod diff;
mod explain;
mod export;
mod files;
mod follow;
mod gameday;
mod gate;
mod init;
mod keep;
mod list;
mod maelstrom;
mod matrix;
mod merge;
mod new;
mod parts;
#[cfg(feature = "play")]
mod play;
mod reduction;
mod references;
mod replay;
mod report;
mod rerun;
mod review;
mod run;
mod scoreboard;
mod shrink;
mod sweep;
mod symptoms;
mod system;
mod timers;
mod watch;
mod work;

use std::time::Instant;

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, Parser};
use wrack_history::catalogue::EngineInfo;
use wrack_history::shell;
use wrack_runner::catalogue::mistakes;
use wrack_runner::{Catalogue, parallel};

use crate::cli::{self, Cli, Command, Jobs};
use crate::exit::{Exit, Failure};
use crate::output::{preflight, print};
pub use review::FILES as REVIEW_FILES;

/// Parses the command line and runs the command.
pub fn dispatch(designs: &Catalogue) -> Result<Exit, Failure> {
    shell::started_as(program_command());
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) if error.use_stderr() => {
            let hint = shell::named(missing_argument_hint(&error));
            err!("{}{hint}", error.render().ansi());
            return Ok(Exit::Usage);
        }
        Err(help) => return print(help.render().ansi().to_string()).map(|()| Exit::AsExpected),
    };
    let mistakes = mistakes(designs);
    if !mistakes.is_empty() {
        return Err(Failure::input(mistakes.join("\n")));
    }
    preflight::verify_outputs(&cli.command)?;
    match cli.command {
        Command::Run(run) => run::run(designs, &run),
        Command::Review(options) => review::review(designs, &options),
        Command::Check(options) => check::check(designs, &options),
        Command::List { what, words, format } => {
            list::list(designs, what, &words.join(" "), format)
        }
        Command::Matrix(options) => matrix::matrix(designs, &options),
        Command::Sweep(options) => sweep::sweep(designs, &options),
        Command::Merge { folders, out, format, verbose } => {
            merge::merge(&folders, &out, format, verbose)
        }
        Command::Gate(options) => gate::gate(designs, &options),
        Command::Replay(options) => replay::replay(designs, &options),
        Command::Keep(options) => keep::keep(designs, &options),
        Command::Diff { a, b } => diff::diff(designs, &a, &b),
        Command::Shrink(options) => shrink::shrink(designs, &options),
        Command::Scoreboard(options) => scoreboard::scoreboard(designs, &options),
        Command::References(options) => references::references(designs, &options),
        Command::Explain { name } => explain::explain(designs, &name.join(" ")),
        Command::Gameday(what) => gameday::gameday(designs, &what),
        #[cfg(feature = "play")]
        Command::Play(options) => play::play(designs, &options),
        #[cfg(not(feature = "play"))]
        Command::Play(options) => Err(Failure::usage(format!(
            "{}\nwhere `cargo wrack` works, this builds it: cargo wrack-play play {}",
            wrack_history::built_without!("play"),
            shell::word(options.file.display())
        ))),
        Command::Maelstrom(what) => maelstrom::maelstrom(designs, &what),
        Command::New(options) => new::new(designs, &options),
        Command::Init(options) => init::init(&options),
        Command::Schema { what } => files::schema(designs, what),
        Command::VerifyCertificate(options) => certificate::verify(designs, &options),
        Command::VerifyDeterminism(verify) => determinism::verify(designs, &verify),
        Command::Report { result, baseline, out } => {
            report::report(&result, baseline.as_deref(), out.as_deref())
        }
        Command::Export(options) => export::export(designs, &options),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "wrack", &mut script);
            print(String::from_utf8_lossy(&script)).map(|()| Exit::AsExpected)
        }
        Command::Man { command } => {
            let mut all = Cli::command();
            // Adds the name of the program to the pages of its commands.
            all.build();
            let one = match &command {
                None => all,
                Some(name) => all.find_subcommand(name).cloned().ok_or_else(|| {
                    Failure::usage(format!(
                        "unknown command \"{name}\": `{} --help` lists all",
                        shell::program()
                    ))
                })?,
            };
            let mut page = Vec::new();
            let rendered = clap_mangen::Man::new(one).render(&mut page);
            rendered.map_err(|error| Failure::file("the manual page", error))?;
            print(String::from_utf8_lossy(&page)).map(|()| Exit::AsExpected)
        }
    }
}

/// The environment variable with the command that started the program. A cargo alias sets it, because the program
/// cannot recognise the alias by itself.
const PROGRAM: &str = "WRACK_PROGRAM";

/// The command that started the program. Printed commands begin with it, so that they can be copied.
#[expect(clippy::disallowed_methods, reason = "printed commands depend on it; no run does")]
fn program_command() -> String {
    let configured = std::env::var(PROGRAM).ok().filter(|words| !words.is_empty());
    let path = || Some(shell::word(std::env::args_os().next()?.into_string().ok()?));
    configured.or_else(path).unwrap_or_else(|| "wrack".into())
}

/// Examples for a missing command or argument.
fn missing_argument_hint(error: &clap::Error) -> &'static str {
    if std::env::args_os().len() == 1 {
        return "
New to Wrack? Watch it catch a stale read in a broken Raft:
  wrack run raft/leader-isolated --variant stale_local_read
";
    }
    let Some(ContextValue::Strings(missing)) = error.get(ContextKind::InvalidArg) else {
        return "";
    };
    let is_missing = |name: &str| missing.iter().any(|one| one.contains(name));
    if is_missing(cli::SCENARIO) {
        "
`wrack list scenarios` shows all scenarios. Run one:  wrack run raft/leader-isolated
Create your own:  wrack new my-scenario
"
    } else if is_missing(cli::PLAYLIST) {
        "
`wrack list gamedays` shows all game days. Run one:  wrack gameday run leaders-go-away
Create your own:  wrack new --gameday my-day
"
    } else {
        ""
    }
}

/// The same designs on the given engine.
///
/// Errors: this program was built without the engine.
fn with_engine(designs: &Catalogue, engine: &'static EngineInfo) -> Result<Catalogue, Failure> {
    match engine.missing {
        Some(why) => Err(Failure::usage(format!("--engine {}: {why}", engine.name))),
        None => Ok(designs.clone().carried_by(engine)),
    }
}

/// Checks that the engine can repeat a run.
///
/// Errors: the engine is not deterministic.
fn require_deterministic(engine: &EngineInfo) -> Result<(), Failure> {
    if engine.deterministic {
        return Ok(());
    }
    let message = "its runs are not deterministic, and this command repeats a run: choose another";
    Err(Failure::usage(format!("--engine {}: {message}", engine.name)))
}

/// Limits the number of parallel runs. The default is one per core.
fn limit_jobs(jobs: Jobs) -> Result<(), Failure> {
    let limited = jobs.count.map_or(Ok(()), |jobs| parallel::limit(jobs.get()));
    limited.map_err(|error| Failure::usage(format!("--jobs: {error}")))
}

#[expect(
    clippy::disallowed_methods,
    reason = "limits and progress are in real time; no run reads it"
)]
fn now() -> Instant {
    Instant::now()
}
