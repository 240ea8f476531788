//! `wrack gameday`: writes the briefing, runs the day, and writes the post-mortem.

mod day;
mod playlist;

use std::path::Path;

use wrack_history::gameday::{GAMEDAY_FORMAT, GameDay};
use wrack_history::shell;
use wrack_runner::Catalogue;

use super::{files, watch::watch};
use crate::cli::{Gameday, GamedayPage};
use crate::exit::{Exit, Failure};
use crate::output::{print, read_text, write_file};
use crate::results;
use crate::source::{self, Source};
pub use playlist::read;

/// The results of `run`, which `postmortem` reads.
const JSON: &str = "gameday.json";
/// With `--watch`, the browser reloads the page every two seconds, without a script.
const REFRESH: &str = "<meta http-equiv=\"refresh\" content=\"2\">";

/// Runs a command for game days, once or each time one of its files is saved.
pub fn gameday(designs: &Catalogue, what: &Gameday) -> Result<Exit, Failure> {
    let page = match what {
        Gameday::Brief(page) | Gameday::Postmortem(page) => page,
        Gameday::Run(run) => &run.page,
    };
    if let Gameday::Run(run) = what {
        super::limit_jobs(run.jobs)?;
    }
    let once = || match what {
        Gameday::Brief(page) => brief(designs, page),
        Gameday::Run(run) => day::run(designs, run),
        Gameday::Postmortem(page) => postmortem(designs, page),
    };
    if !page.watch {
        return once();
    }
    let playlist = source::one(&page.playlist).map_err(Failure::usage)?;
    if let Source::BuiltIn { name, .. } = playlist {
        let message = format!("--watch needs a file, and {name} is built in: copy it first");
        return Err(Failure::usage(format!("{message} ({} new --copy {name})", shell::program())));
    }
    let results = matches!(what, Gameday::Postmortem(_)).then(|| page.out.join(JSON));
    watch(once, || playlist::files_of(designs, &playlist).chain(results.clone()).collect())
}

fn brief(designs: &Catalogue, page: &GamedayPage) -> Result<Exit, Failure> {
    let playlist = read(designs, &files::one(&page.playlist, &designs.names())?)?;
    write_page(page, "brief.html", wrack_reports::gameday_brief(&playlist, false))?;
    write_page(page, "facilitator.html", wrack_reports::gameday_brief(&playlist, true))?;
    Ok(Exit::AsExpected)
}

fn postmortem(designs: &Catalogue, page: &GamedayPage) -> Result<Exit, Failure> {
    let playlist = read(designs, &files::one(&page.playlist, &designs.names())?)?;
    let path = page.out.join(JSON);
    let shown = path.display();
    let playlist_word = shell::word(page.playlist.display());
    let command = format!("{} gameday run {playlist_word}", shell::program());
    let first = format!("run the day first: {command}");
    if !path.exists() {
        return Err(Failure::new(Exit::File, format!("{shown} does not exist: {first}")));
    }
    let text = read_text(&path)?;
    let day: GameDay = serde_json::from_str(&text).map_err(|error| {
        let place = format!("{shown}:{}:{}", error.line(), error.column());
        Failure::input(format!("{place}: this version of Wrack cannot read the file: {error}"))
    })?;
    if day.format != GAMEDAY_FORMAT {
        let message = format!("{shown}: format {} is unknown: {first}", day.format);
        return Err(Failure::input(message));
    }
    if day.playlist_hash != playlist.hash {
        let message = "the playlist or one of its scenarios has changed since the day was run";
        let playlist = page.playlist.display();
        return Err(Failure::input(format!("{playlist}: {message}: run it again: {command}")));
    }
    let mut runs = Vec::new();
    for (index, step) in day.steps.iter().enumerate() {
        if let Some(folder) = &step.result {
            runs.push((index, results::read(&page.out.join(folder))?));
        }
    }
    write_page(page, "postmortem.html", wrack_reports::gameday_postmortem(&day, &runs))?;
    Ok(Exit::AsExpected)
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
    write_file(path, |to| to.write_all(html.as_bytes()))
}
