//! Finds and reads scenario files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use wrack_history::{Catalogue as Names, shell};
use wrack_runner::Catalogue;
use wrack_runs::search::regression;
use wrack_scenario::folder::{self, Listing, Skipped};
use wrack_scenario::{
    ALTERNATIVE, Complete, Given, ImportKind, Opened, Override, Scenario, bring_in_files,
    bring_in_openslo, bring_in_system, design_of, is_other_file, is_playlist, read_openslo,
    resembles_scenario, system_file, value_files, with_overrides,
};

use super::system::{compose, is_repeated};
use crate::cli::SchemaKind;
use crate::exit::{Exit, Failure};
use crate::output::{print, read_text, unreadable};
use crate::source::{self, Source};

/// Reads the scenarios with these paths and names.
///
/// Errors: a file has errors. Those of all files are printed, before anything runs.
pub fn scenarios(words: &[PathBuf], catalogue: &Names) -> Result<Vec<Scenario>, Failure> {
    read(find_some(words, catalogue)?, catalogue)
}

/// Reads all scenarios that can be named.
pub fn all_scenarios(catalogue: &Names) -> Result<Vec<Scenario>, Failure> {
    let mut sources = Vec::new();
    for source in all_sources()? {
        if !is_gameday(&source)? {
            sources.push(source);
        }
    }
    read(without_named_files(sources), catalogue)
}

/// All scenarios and game days that can be named.
pub fn all_sources() -> Result<Vec<Source>, Failure> {
    source::all().map_err(|error| Failure::file("scenarios", error))
}

/// The scenarios with these paths and names.
///
/// Errors: there is none.
pub fn find_some(words: &[PathBuf], catalogue: &Names) -> Result<Vec<Source>, Failure> {
    let found = find_all(words, catalogue)?;
    if found.is_empty() {
        let places: Vec<_> = words.iter().map(|path| path.display().to_string()).collect();
        return Err(Failure::input(format!("{}: no scenario file (*.toml)", places.join(", "))));
    }
    Ok(found)
}

/// The scenarios with these paths and names, possibly none. Those of a folder are sorted by name.
pub fn find_all(words: &[PathBuf], catalogue: &Names) -> Result<Vec<Source>, Failure> {
    let mut found = Vec::new();
    for word in words {
        let sources = source::find_or_search(word, catalogue);
        print_used(word, &sources);
        sources.into_iter().try_for_each(|source| find(source, &mut found))?;
    }
    Ok(without_named_files(found))
}

/// Leaves out the configuration and system files that scenarios beside them use.
fn without_named_files(mut sources: Vec<Source>) -> Vec<Source> {
    let mut users = BTreeMap::new();
    for source in sources.iter().filter(|source| matches!(source, Source::File(_))) {
        let text = source.text().unwrap_or_default();
        for file in value_files(&text).into_iter().chain(system_file(&text)) {
            let named = source.beside(&file).path().canonicalize();
            users.extend(named.map(|named| (named, source.path().to_owned())));
        }
    }
    sources.retain(|source| {
        let user = source.path().canonicalize().ok().and_then(|path| users.get(&path));
        let Some(user) = user else { return true };
        let text = source.text().unwrap_or_default();
        let is_scenario = resembles_scenario(&text) && !is_system_file(&text);
        if !is_scenario {
            let path = source.path().display();
            remark(format_args!("skipped: {path} is an input of {}", user.display()));
        }
        is_scenario
    });
    sources
}

/// The scenario or game day with this path or name.
///
/// Errors: the name stands for several.
pub fn one(word: &Path, catalogue: &Names) -> Result<Source, Failure> {
    let found = source::find_or_search(word, catalogue);
    let one = source::single(word, found).map_err(Failure::usage)?;
    print_used(word, std::slice::from_ref(&one));
    Ok(one)
}

/// Prints to standard error what a name was resolved to.
fn print_used(word: &Path, found: &[Source]) {
    if let Some(used) = source::used(word, found) {
        remark(format_args!("using {used}"));
    }
}

/// Prints to standard error, unless an outer program has printed the same.
fn remark(text: std::fmt::Arguments<'_>) {
    if !is_repeated() {
        print_once(text);
    }
}

/// Prints a line to standard error, unless it was printed before: a comparison reads its file for each point.
pub fn print_once(text: std::fmt::Arguments<'_>) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if PRINTED.lock().expect("inserting does not panic").insert(text.to_string()) {
        notice!("{text}");
    }
}

/// The text of a file or built-in scenario.
pub fn text(source: &Source) -> Result<String, Failure> {
    source.text().map_err(|error| unreadable(source.path(), &error))
}

/// Reads scenario files.
///
/// Errors: a file has errors, which are printed for all files first. Or two scenarios have the same name, so that their
/// results would be written to the same folder.
pub fn read(sources: Vec<Source>, catalogue: &Names) -> Result<Vec<Scenario>, Failure> {
    read_for(sources, catalogue, Given::default(), &[])
}

/// Reads scenario files that will be run on the given system, or in the given time, with these settings.
pub fn read_for(
    sources: Vec<Source>,
    catalogue: &Names,
    given: Given<'_>,
    overrides: &[Override],
) -> Result<Vec<Scenario>, Failure> {
    let (mut scenarios, mut errors) = (Vec::new(), 0);
    let mut skipped = Vec::new();
    let several = sources.len() > 1;
    for source in sources {
        let Complete { text, values, .. } = complete(&source, catalogue)?;
        let text = with_overrides(&text, overrides);
        let design = design_of(&text).unwrap_or_default();
        // A program that was built without some designs still contains their scenarios.
        if several
            && source.is_built_in()
            && !design.is_empty()
            && catalogue.design(&design).is_none()
        {
            let why = catalogue.missing(&design).unwrap_or("this program does not contain it");
            skipped.push(format!("{} needs the design {design}: {why}", source.path().display()));
            continue;
        }
        match source.read(&text, catalogue, given) {
            Ok(mut scenario) => {
                scenario.imported_values = values;
                scenarios.push(scenario);
            }
            Err(_) if !several && is_system_file(&text) => return Err(no_scenario(source.path())),
            Err(diagnostics) => {
                errln!("{}", diagnostics.render(true));
                errors += diagnostics.len();
            }
        }
    }
    skipped.iter().for_each(|one| remark(format_args!("skipped: {one}")));
    // Values can be secrets, but the name of an alternative is none.
    let chosen = overrides.iter().find(|one| one.section() == ALTERNATIVE);
    let with = chosen.map(|one| format!(" with {one}")).unwrap_or_default();
    match errors {
        0 if scenarios.is_empty() && !skipped.is_empty() => {
            Err(Failure::input("all scenarios were skipped: nothing was run"))
        }
        0 => distinct(scenarios),
        1 => Err(Failure::input(format!("1 error in the scenario{with}: nothing was run"))),
        count => Err(Failure::input(format!("{count} errors in scenarios{with}: nothing was run"))),
    }
}

/// Whether a file has a system, and none of the keys that a scenario needs.
fn is_system_file(text: &str) -> bool {
    let file = text.parse::<toml::Table>().unwrap_or_default();
    let is_scenario =
        ["title", "story", "hypothesis", "workload"].iter().any(|key| file.contains_key(*key));
    file.get("system").is_some_and(toml::Value::is_table) && !is_scenario
}

fn no_scenario(system: &Path) -> Failure {
    let (program, file) = (shell::program(), shell::word(system.display()));
    Failure::input(format!(
        "{file} is a system file, not a scenario or a result\n\
         search it for bugs, which stores their results: {program} sweep --system {file}\n\
         run a scenario on it: {program} run SCENARIO --system {file}"
    ))
}

/// Tries variations of the regressions whose exact runs do not show their bugs, and prints the notices to standard error.
pub fn renew(scenarios: &mut [Scenario], designs: &Catalogue) {
    renew_within(scenarios, designs, u32::MAX);
}

/// Like [`renew`], with at most this many variations of each.
pub fn renew_within(scenarios: &mut [Scenario], designs: &Catalogue, runs_max: u32) {
    for scenario in scenarios {
        let (path, design) = (scenario.path.clone(), designs.of(scenario));
        regression::renew(scenario, design, runs_max, |plan| {
            if design.abilities.is_costly {
                errln!("{path}: {plan}");
            }
        });
        for notice in &scenario.notices {
            errln!("{path}: {}", notice.text());
        }
    }
}

/// Prints to standard error which scenario files specify a seed. That seed replaces the requested range.
pub fn print_fixed_seeds<'a>(scenarios: impl IntoIterator<Item = &'a Scenario>) {
    let fixed = scenarios
        .into_iter()
        .filter(|one| one.notices.is_empty())
        .filter_map(|one| Some((&one.path, one.seed?)));
    let fixed: Vec<_> = fixed.collect::<BTreeMap<_, _>>().into_iter().collect();
    match &fixed[..] {
        [] => (),
        [(path, seed)] => errln!("using seed {seed}, which {path} specifies"),
        all => errln!("using the seeds that {} scenario files specify", all.len()),
    }
}

fn distinct(scenarios: Vec<Scenario>) -> Result<Vec<Scenario>, Failure> {
    let mut paths = BTreeMap::new();
    for Scenario { name, path, .. } in &scenarios {
        if let Some(other) = paths.insert(name, path) {
            return Err(Failure::input(format!(
                "{path} and {other} have the same name, {name}: rename one of the files or its folder"
            )));
        }
    }
    Ok(scenarios)
}

/// The text of a scenario, with the system whose file it names.
fn text_with_system(source: &Source, catalogue: &Names) -> Result<String, Failure> {
    let (path, text) = (source.path(), text(source)?);
    if is_other_file(&text) && !is_playlist(&text) {
        return Err(Failure::input(format!(
            "{} is not a scenario, because it has no section such as `[workload]`, `[design]` or \
             `[service.NAME]`: move it to another folder, or name only the scenarios",
            path.display()
        )));
    }
    let Some(file) = system_file(&text) else { return Ok(text) };
    let file = path.with_file_name(file);
    let description = read_text(&file).map_err(|failure| Failure {
        message: format!("{}: `system`: {}", path.display(), failure.message),
        ..failure
    })?;
    let shown = file.display().to_string();
    bring_in_system((path, &text), (&shown, &description), catalogue).map_err(|diagnostics| {
        errln!("{}", diagnostics.render(true));
        Failure::input(format!("{shown}: invalid system file"))
    })
}

/// The text of a scenario, including everything that it takes from other files.
pub fn scenario_text(source: &Source, catalogue: &Names) -> Result<String, Failure> {
    complete(source, catalogue).map(|complete| complete.text)
}

fn complete(source: &Source, catalogue: &Names) -> Result<Complete, Failure> {
    let text = text_with_slos(source, catalogue)?;
    let path = source.path().display().to_string();
    let complete = bring_in_files(&path, &text, |file, kind| {
        let file = source.beside(file);
        match (file.imported()?, kind) {
            (Opened::Text(text), ImportKind::Architecture) => {
                bring_in_slos(&file, &text, catalogue)
                    .map(Opened::Text)
                    .map_err(|failure| failure.message)
            }
            (opened, _) => Ok(opened),
        }
    });
    let mut complete = complete.map_err(|diagnostics| {
        errln!("{}", diagnostics.render(true));
        Failure::input(format!("{path} cannot use a file that it names: nothing was run"))
    })?;
    for notice in &complete.notices {
        remark(format_args!("{path}: {notice}"));
    }
    for value in &mut complete.values {
        let file = source.beside(&value.file);
        let short = wrack_scenario::path_between(Path::new("."), file.path());
        let path = short.as_deref().unwrap_or(file.path());
        value.file = path.strip_prefix(".").unwrap_or(path).display().to_string();
    }
    Ok(complete)
}

/// The text of a scenario, including its system and the objectives from its OpenSLO file.
fn text_with_slos(source: &Source, catalogue: &Names) -> Result<String, Failure> {
    bring_in_slos(source, &text_with_system(source, catalogue)?, catalogue)
}

fn bring_in_slos(source: &Source, text: &str, catalogue: &Names) -> Result<String, Failure> {
    let folder = source.path().parent().unwrap_or(Path::new(""));
    bring_in_openslo(text, |file| {
        let path = folder.join(file);
        let shown = path.display().to_string();
        let text = read_text(&path)?;
        let objectives = read_openslo(&shown, &text, catalogue).map_err(|diagnostics| {
            errln!("{}", diagnostics.render(true));
            Failure::input(format!("{shown}: the OpenSLO file has errors"))
        })?;
        for unused in wrack_scenario::unused_in_openslo(&text, &objectives) {
            remark(format_args!("{shown}: not used: {unused}"));
        }
        Ok(objectives)
    })
}

/// Adds a scenario, or all scenarios below a folder.
fn find(source: Source, found: &mut Vec<Source>) -> Result<(), Failure> {
    match &source {
        Source::File(folder) if folder.is_dir() => {
            let Listing { files, skipped } =
                folder::list(folder).map_err(|error| Failure::file(folder.display(), error))?;
            for (path, why) in skipped {
                let path = path.display();
                if why == Skipped::BrokenLink {
                    let message =
                        format!("{path} {why}, so scenarios may be missing: repair or remove it");
                    return Err(Failure::input(message));
                }
                remark(format_args!("skipped: {path} {why}"));
            }
            for file in files.into_iter().map(Source::File) {
                match is_gameday(&file)? {
                    true => {
                        remark(format_args!("skipped: {} is a game day", file.path().display()));
                    }
                    false => found.push(file),
                }
            }
        }
        Source::File(file) if compose::is_compose(file) => return Err(compose::alone(file)),
        one if is_gameday(one)? => {
            let (path, word) = (one.path().display(), shell::word(one.path().display()));
            let message = "is a game day, not a scenario: run it with";
            let command = format!("{} gameday run {word}", shell::program());
            return Err(Failure::input(format!("{path} {message} `{command}`")));
        }
        _ => found.push(source),
    }
    Ok(())
}

/// Whether the file is a game day rather than a scenario.
pub fn is_gameday(source: &Source) -> Result<bool, Failure> {
    text(source).map(|text| is_playlist(&text))
}

/// Prints the JSON Schema of a type of file.
pub fn schema(designs: &Catalogue, what: SchemaKind) -> Result<Exit, Failure> {
    let schema = match what {
        SchemaKind::Scenario => format!("{:#}\n", wrack_scenario::schema(&designs.names())),
        SchemaKind::System => format!("{:#}\n", wrack_scenario::system_schema(&designs.names())),
        SchemaKind::Policy => wrack_scenario::POLICY_SCHEMA.into(),
        SchemaKind::Gameday => wrack_scenario::PLAYLIST_SCHEMA.into(),
    };
    print(schema).map(|()| Exit::AsExpected)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use wrack_runner::Catalogue;

    use super::read;
    use crate::source;

    #[test]
    fn a_program_without_a_design_runs_the_rest_of_a_family() {
        let mut catalogue = Catalogue::builtin().names();
        catalogue.designs.retain(|design| design.name != "raft-tikv");
        let read = |name: &str| read(source::find(Path::new(name)), &catalogue);
        let designs: Vec<_> = read("raft").unwrap().into_iter().map(|one| one.design).collect();
        assert!(designs.len() > 10 && designs.iter().all(|design| design == "raft"), "{designs:?}");
        let alone = read("raft/leader-isolated-tikv").unwrap_err();
        assert_eq!(alone.message, "1 error in the scenario: nothing was run");
        catalogue.designs.retain(|design| design.name != "failover");
        let none = super::read(source::find(Path::new("failover")), &catalogue).unwrap_err();
        assert_eq!(none.message, "all scenarios were skipped: nothing was run");
    }
}
