//! `wrack new`: creates a scenario, an architecture, a game day or the description of a system, or copies one.

mod architecture;

use std::path::{Path, PathBuf};

use wrack_history::{Catalogue as Names, shell};
use wrack_runner::Catalogue;
use wrack_scenario::SEARCH;

use super::files;
use super::system::compose::{is_compose, outline};
use crate::cli::New;
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print, read_text};
use crate::source::Source;

/// Writes a commented scenario that is ready to run, a game day with its scenario, or a copy of either.
pub fn new(designs: &Catalogue, options: &New) -> Result<Exit, Failure> {
    let names = &designs.names();
    if options.architecture || !options.traces.is_empty() || !options.manifests.is_empty() {
        return architecture::write(options, designs);
    }
    match (&options.from, &options.name) {
        (Some(from), name) if is_compose(from) => describe(from, name.as_deref()),
        (None, Some(name)) if is_compose(name.as_ref()) => describe(name.as_ref(), None),
        (Some(from), name) => copy(from, name.as_deref(), names),
        (None, Some(name)) if is_other_file(name.as_ref()) => Err(unusable(name)),
        (None, Some(name)) if options.system => system(name),
        (None, Some(name)) if options.gameday => gameday(name, names),
        (None, Some(name)) => {
            let path = file(name);
            write_new(&path, &wrack_scenario::template(name), names)?;
            wrote(&path, "run")
        }
        (None, None) => {
            Err(Failure::usage(shell::named("a new scenario needs a name: wrack new my-scenario")))
        }
    }
}

/// Whether a word stands for a file to read, and not for the name of a new one. A program often has the name of its system, and
/// a name can end in a version.
fn is_other_file(path: &Path) -> bool {
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("toml") => false,
        Some("json" | "har" | "proto" | "graphql") => true,
        Some(_) => path.is_file(),
        None => path.is_file() && read_text(path).is_ok_and(|text| !text.starts_with("#!")),
    }
}

fn unusable(name: &str) -> Failure {
    let program = shell::program();
    Failure::usage(format!(
        "cannot use {name}: `{program} new` takes a compose file in YAML, a name for the new file, \
         or a scenario after --copy\n\
         to describe a service and its requests, start from: {program} new my-service --service\n\
         to draft an architecture from exported traces: {program} new --architecture --traces {name}"
    ))
}

fn gameday(name: &str, names: &Names) -> Result<Exit, Failure> {
    let path = file(name);
    let beside = format!("{}-scenario.toml", name.strip_suffix(".toml").unwrap_or(name));
    let scenario = PathBuf::from(&beside);
    let file = scenario.file_name().unwrap_or_default().to_string_lossy();
    require_free(&path)?;
    write_new(&scenario, &wrack_scenario::playlist_scenario_template(name), names)?;
    let text = wrack_scenario::playlist_template(name, &file);
    output::write(&path, Kind::New, text)?;
    let (shown, word) = (path.display(), shell::word(path.display()));
    let gameday = format!("{} gameday", shell::program());
    let next =
        format!("write the briefing: {gameday} brief {word}\nrun it: {gameday} run {word}\n");
    print(format!("wrote {shown}\nwrote {beside}\n{next}")).map(|()| Exit::AsExpected)
}

/// Writes the description of a small service, and the service beside it.
fn system(name: &str) -> Result<Exit, Failure> {
    let path = file(name);
    let program = path.with_extension("py");
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let files = [
        (&path, include_str!("new/system.toml.in")),
        (&program, include_str!("new/service.py.in")),
    ];
    files.iter().try_for_each(|(path, _)| require_free(path))?;
    for (path, text) in files {
        output::write(path, Kind::New, dated(&text.replace("NAME", &stem)))?;
        print(format!("wrote {}\n", path.display()))?;
    }
    let (program, word) = (shell::program(), shell::word(path.display()));
    print(format!(
        "search it for bugs, in virtual time: {program} sweep --system {word} --until-found\n"
    ))
    .map(|()| Exit::AsExpected)
}

/// Writes a description for a compose file. Without a name, it is beside that file, and is called as their folder.
fn describe(compose: &Path, name: Option<&str>) -> Result<Exit, Failure> {
    let folder =
        compose.canonicalize().ok().and_then(|it| Some(it.parent()?.file_name()?.to_owned()));
    let beside =
        || compose.with_file_name(file(&folder.unwrap_or("system".into()).to_string_lossy()));
    let path = name.map_or_else(beside, file);
    require_free(&path)?;
    let (services, text) = outline(compose, path.parent().unwrap_or(&path))?;
    let text = dated(&text);
    output::write(&path, Kind::New, text)?;
    let (program, word) = (shell::program(), shell::word(path.display()));
    let search =
        shell::word(format!("{SEARCH}/{}", path.file_stem().unwrap_or_default().display()));
    print(format!(
        "wrote {} for {}\n\
         change its requests, and try them: {program} run {search} --system {word} --rehearse\n\
         search for bugs: {program} sweep --system {word}\n",
        path.display(),
        services.join(", "),
    ))
    .map(|()| Exit::AsExpected)
}

/// Copies a scenario or a game day. The copy of a scenario includes the objectives from its OpenSLO file. Without a
/// name, the copy has the file name of the original, in the working folder.
fn copy(from: &Path, name: Option<&str>, names: &Names) -> Result<Exit, Failure> {
    let source = files::one(from, names)?;
    let text = files::scenario_text(&source, names);
    let is_scenario = text.as_ref().is_ok_and(|text| wrack_scenario::read("", text, names).is_ok());
    if !is_scenario && !files::is_gameday(&source)? && is_other_file(from) {
        return Err(unusable(&from.to_string_lossy()));
    }
    let text = text?;
    let event = source.path().file_name().unwrap_or_default().to_string_lossy();
    let path = file(name.unwrap_or(&event));
    require_free(&path)?;
    // A stored copy of other files would hide later changes to them.
    output::write(&path, Kind::New, wrack_scenario::without_imports(&text))?;
    if let Some(shared) = wrack_scenario::architecture_file(&text) {
        copy_shared(&source, &shared, &path)?;
    }
    wrote(&path, if files::is_gameday(&source)? { "gameday run" } else { "run" })
}

/// Copies the architecture on which a scenario builds to the folder of the scenario's copy.
fn copy_shared(source: &Source, shared: &str, copy: &Path) -> Result<(), Failure> {
    let path = copy.with_file_name(shared);
    if path.exists() {
        return print(format!("it builds on {}, which already exists\n", path.display()));
    }
    if shared.contains(['/', '\\']) {
        let original = source.beside(shared);
        return print(format!("set its `architecture` to {}\n", original.path().display()));
    }
    output::write(&path, Kind::New, files::text(&source.beside(shared))?)?;
    print(format!("wrote {}, on which it builds\n", path.display()))
}

fn wrote(path: &Path, run: &str) -> Result<Exit, Failure> {
    let (shown, word) = (path.display(), shell::word(path.display()));
    print(format!("wrote {shown}\nrun it: {} {run} {word}\n", shell::program()))
        .map(|()| Exit::AsExpected)
}

/// Gives a description the date of today. Its last second is behind the beginning of all certificates of that day.
fn dated(description: &str) -> String {
    let why = "where virtual time starts; certificates must be valid then";
    let head = format!("[system]\ndate = \"{}T23:59:59Z\" # {why}\n", super::gate::today());
    description.replacen("[system]\n", &head, 1)
}

fn file(name: &str) -> PathBuf {
    PathBuf::from(format!("{}.toml", name.strip_suffix(".toml").unwrap_or(name)))
}

/// Errors: the file already exists.
fn require_free(path: &Path) -> Result<(), Failure> {
    let message = format!("{} already exists: choose another name", path.display());
    if path.exists() { Err(Failure::new(Exit::File, message)) } else { Ok(()) }
}

fn write_new(path: &Path, text: &str, names: &Names) -> Result<(), Failure> {
    require_free(path)?;
    let shown = path.display().to_string();
    wrack_scenario::read(&shown, text, names).expect("the template has no errors");
    output::write(path, Kind::New, text)
}
