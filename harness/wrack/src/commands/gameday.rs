//! `wrack gameday`: writes the briefing, runs the day, and writes the post-mortem.

mod day;
mod plan;
mod playlist;
mod remedies;
mod systems;

use std::path::Path;

use wrack_history::gameday::{GAMEDAY_FORMAT, GameDay};
use wrack_history::shell;
use wrack_reports::{GamedayReader, StepRuns};
use wrack_runner::Catalogue;
use wrack_scenario::{Given, Playlist};

use super::system::{read_system, system_of};
use super::{files, rerun, watch::watch};
use crate::cli::{Gameday, GamedayBrief, GamedayPage};
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print, read_text};
use crate::results;
use crate::source::{self, Source};
pub use playlist::{read, read_for};
#[cfg(feature = "play")]
pub use systems::place;

/// The results of `run`, which `postmortem` reads.
const JSON: &str = "gameday.json";
/// With `--watch`, the browser reloads the page every two seconds, without a script.
const REFRESH: &str = "<meta http-equiv=\"refresh\" content=\"2\">";

/// Runs a command for game days, once or each time one of its files is saved.
pub fn gameday(designs: &Catalogue, what: &Gameday) -> Result<Exit, Failure> {
    let page = match what {
        Gameday::Brief(GamedayBrief { page, .. }) | Gameday::Postmortem(page) => page,
        Gameday::Run(run) => &run.page,
    };
    if let Gameday::Run(run) = what {
        super::limit_jobs(run.jobs)?;
    }
    let once = || match what {
        Gameday::Brief(options) => brief(designs, options),
        Gameday::Run(run) => day::run(designs, run),
        Gameday::Postmortem(page) => postmortem(designs, page),
    };
    if !page.watch {
        return once();
    }
    let playlist = source::one(&page.playlist).map_err(Failure::usage)?;
    if let Source::BuiltIn { name, .. } = playlist {
        let message = format!("--watch needs a file, and {name} is built in: copy it first");
        return Err(Failure::usage(format!(
            "{message} (`{} new --copy {name}`)",
            shell::program()
        )));
    }
    let results = matches!(what, Gameday::Postmortem(_)).then(|| page.out.join(JSON));
    watch(once, || playlist::files_of(designs, &playlist).chain(results.clone()).collect())
}

fn brief(
    designs: &Catalogue,
    GamedayBrief { page, system }: &GamedayBrief,
) -> Result<Exit, Failure> {
    let flag = system.as_ref().map(|path| format!(" --system {}", shell::word(path.display())));
    let system = system.as_ref().map(|path| read_system(path, &[], designs)).transpose()?;
    let given = Given { system: system.as_ref(), ..Given::default() };
    let playlist = read_for(designs, &files::one(&page.playlist, &designs.names())?, given)?;
    let html = |has_answers| wrack_reports::gameday_brief(&playlist, has_answers, flag.as_deref());
    write_page(page, "brief.html", html(false))?;
    write_page(page, "facilitator.html", html(true))?;
    Ok(Exit::AsExpected)
}

fn postmortem(designs: &Catalogue, page: &GamedayPage) -> Result<Exit, Failure> {
    let source = files::one(&page.playlist, &designs.names())?;
    let path = page.out.join(JSON);
    let shown = path.display();
    let playlist_word = shell::word(page.playlist.display());
    let command = format!("{} gameday run {playlist_word}", shell::program());
    let first = format!("run the day first: `{command}`");
    if !path.exists() {
        return Err(Failure::new(Exit::File, format!("{shown} does not exist: {first}")));
    }
    let text = read_text(&path)?;
    let unreadable = |error: serde_json::Error| {
        let place = format!("{shown}:{}:{}", error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the file: {error}"))
    };
    let day: GameDay = serde_json::from_str(&text).map_err(unreadable)?;
    if day.format != GAMEDAY_FORMAT {
        let message = format!("{shown}: format {} is unknown: {first}", day.format);
        return Err(Failure::input(message));
    }
    let remedies: remedies::Stored = serde_json::from_str(&text).map_err(unreadable)?;
    let mut stored = Vec::new();
    for (index, step) in day.steps.iter().enumerate() {
        if let Some(folder) = &step.result {
            stored.push((index, results::read(&page.out.join(folder))?));
        }
    }
    let of_system = stored.iter().map(|(_, run)| run).find(|run| !run.system_source.is_empty());
    // The scenarios may be incomplete without the system on which they ran.
    let playlist = match of_system {
        Some(run) => {
            read_for(designs, &source, rerun::given(run, system_of(run, designs)?.as_ref()))?
        }
        None => read(designs, &source)?,
    };
    if day.playlist_hash != playlist.hash {
        let message = "the playlist or one of its scenarios has changed since the day was run";
        let playlist = page.playlist.display();
        return Err(Failure::input(format!("{playlist}: {message}: run it again: {command}")));
    }
    let mut runs = Vec::new();
    for (index, run) in stored {
        let Some(step) = playlist.steps.get(index) else { continue };
        let remedy_runs = remedies.read(index, &page.out)?;
        runs.push(wrack_play::export_step(step, index, run, &remedy_runs, designs));
    }
    write_page(page, "postmortem.html", wrack_reports::gameday_postmortem(&day, &runs))?;
    Ok(Exit::AsExpected)
}

/// Writes both pages of each step, also of one that did not run: no page of an earlier day may stand for it. They do not
/// reload with `--watch`, which would reset their time. The other pages of an earlier day are deleted.
fn write_step_pages(
    out: &Path,
    playlist: &Playlist,
    day: &GameDay,
    runs: &[StepRuns],
) -> Result<(), Failure> {
    for (index, done) in day.steps.iter().enumerate() {
        let runs = runs.iter().find(|runs| runs.index == index);
        let write = |reader: GamedayReader, html: String| {
            output::write(&out.join(reader.file(index + 1)), Kind::Page, html)
        };
        write(GamedayReader::Team, wrack_reports::gameday_dashboard(playlist, index, runs))?;
        let with_answer = wrack_reports::gameday_facilitator(playlist, index, done, runs);
        write(GamedayReader::Facilitator, with_answer)?;
    }
    for reader in [GamedayReader::Team, GamedayReader::Facilitator] {
        let further = (day.steps.len() + 1..).map(|number| out.join(reader.file(number)));
        for path in further.take_while(|path| path.is_file()) {
            output::remove(&path, Kind::Page)?;
        }
    }
    for path in ["brief.html", "facilitator.html", "postmortem.html"].map(|name| out.join(name)) {
        if path.is_file()
            && read_text(&path).is_ok_and(|html| wrack_reports::is_of_another_day(&html, playlist))
        {
            output::remove(&path, Kind::Page)?;
        }
    }
    Ok(())
}

fn write_page(page: &GamedayPage, name: &str, html: String) -> Result<(), Failure> {
    let path = page.out.join(name);
    write_html(page, &path, html)?;
    print(format!("wrote {}\n", path.display()))
}

fn write_html(page: &GamedayPage, path: &Path, html: String) -> Result<(), Failure> {
    let html = match page.watch {
        true => html.replacen("<head>", &format!("<head>{REFRESH}"), 1),
        false => html,
    };
    output::write(path, Kind::Page, html)
}
