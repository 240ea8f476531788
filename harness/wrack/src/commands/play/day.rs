//! Opens a game day for `wrack play`: a written one, also on real programs, or one that Wrack generates.

use std::fs;
use std::path::Path;

use wrack_play::{Day, Mode};
use wrack_runner::Catalogue;
use wrack_scenario::{Given, Scenario, Subject};

use super::session::Game;
use super::{folder, short_name};
use crate::cli::{Play, Running, TimeKind};
use crate::commands::system::{self, Placement};
use crate::commands::work::with_progress;
use crate::commands::{files, gameday};
use crate::exit::Failure;
use crate::output::{self, Kind};
use crate::source::Source;

/// A random seed is short enough to be typed.
const RANDOM_SEEDS: u32 = 1_000_000;

/// A game day, and the name of its session's folder.
pub fn written(
    designs: &Catalogue,
    source: &Source,
    options: &Play,
) -> Result<(Game, String), Failure> {
    if options.variant.is_some() || options.seed.is_some() || !options.set.single()?.is_empty() {
        return Err(Failure::usage(
            "--variant, --seed and --set apply to a scenario: a game day has them in its steps",
        ));
    }
    open(designs, source, options)
}

/// Generates a day into the output folder, unless it is there already, and opens it.
pub fn generated(
    designs: &Catalogue,
    source: Source,
    options: &Play,
) -> Result<(Game, String), Failure> {
    if files::is_gameday(&source)? {
        return Err(Failure::usage("--generate needs an architecture, and this is a game day"));
    }
    let scenarios =
        files::read_for(vec![source], &designs.names(), Given::default(), &options.set.single()?)?;
    let scenario = &scenarios[0];
    let prefix = format!("{}-seed-", folder(&scenario.name, &scenario.hash));
    let earlier = || latest_seed(&options.out, &prefix).filter(|_| !options.fresh);
    let seed = match options.seed.as_ref().map(|seed| seed.first).or_else(earlier) {
        Some(seed) => seed,
        None => {
            let random = getrandom::u32().map_err(|error| Failure::file("a random seed", error))?;
            (random % RANDOM_SEEDS).into()
        }
    };
    let files = options.out.join(format!("{prefix}{seed}"));
    let path = files.join("day.toml");
    if !path.exists() {
        errln!("Searching for incidents. To get the same ones again, add --seed {seed}.");
        let day = with_progress("trying faults", || wrack_play::generate(scenario, designs, seed))
            .map_err(|why| Failure::input(format!("{}: {why}", scenario.path)))?;
        for (name, incident) in day.incidents {
            output::write(&files.join(name), Kind::New, incident)?;
        }
        output::write(&path, Kind::New, day.playlist)?;
    }
    errln!("The day is in {}, which contains the answers.", path.display());
    open(designs, &Source::File(path), options)
}

/// The seed of the day that was last generated into a folder with this prefix, so that repeating a command continues it.
fn latest_seed(out: &Path, prefix: &str) -> Option<u64> {
    let days = fs::read_dir(out).ok()?.flatten().filter_map(|entry| {
        let seed = entry.file_name().to_str()?.strip_prefix(prefix)?.parse().ok()?;
        Some((entry.path().join("day.toml").metadata().ok()?.modified().ok()?, seed))
    });
    days.max().map(|(_, seed)| seed)
}

fn open(designs: &Catalogue, source: &Source, options: &Play) -> Result<(Game, String), Failure> {
    if options.time == Some(TimeKind::Real) {
        return Err(Failure::usage(
            "--time real cannot be played, because each move runs the step again: use --time virtual",
        ));
    }
    let running = Running {
        system: options.system.clone(),
        time: options.time.or(options.system.as_ref().map(|_| TimeKind::Virtual)),
        no_isolation: false,
        allow: Vec::new(),
    };
    let paths = std::slice::from_ref(&options.file);
    let mut placement = Placement::new(designs, &running, paths, &options.out)?;
    // The team may see the terminal.
    placement.is_secret = true;
    let mut playlist = gameday::read_for(designs, source, placement.given())?;
    let refuse = |why: &str| Failure::input(format!("{}: {why}", source.path().display()));
    // Nothing runs the checks here, and placing a system in real time would start it on an isolated network.
    playlist.checks.clear();
    let mut systems = playlist.steps.iter().filter_map(|step| step.plan.scenario.system());
    if running.time.is_none() && systems.any(|system| !system.abilities().repeats) {
        return Err(refuse("real programs can be played only in virtual time: add --time virtual"));
    }
    let designs = gameday::place(&placement, designs, &mut playlist)?;
    let system = placement.system().map(|system| &*system.source);
    // A built-in day keeps its session when a release changes the day.
    let folder = if system.is_none() && source.has_built_in_text() {
        short_name(&playlist.name).into()
    } else {
        folder(&playlist.name, &[&playlist.hash, system.unwrap_or_default()].concat())
    };
    let mode = if options.practice { Mode::Practice } else { Mode::Exercise };
    let day = with_progress("preparing the day", || Day::new(playlist, designs, mode, Some(fit)));
    let day = day.map_err(|why| refuse(&why))?;
    Ok((Game::Day(Box::new(day)), folder))
}

fn fit(scenario: &Scenario, subject: Subject, designs: &Catalogue) -> Result<Scenario, String> {
    system::fitted(scenario, subject, designs).map_err(|failure| failure.message)
}
