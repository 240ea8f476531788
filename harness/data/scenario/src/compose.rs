//! Reads compose files, and makes a kind of members of each service.
//!
//! `project` makes one tree of all files, and `service` reads each service from it. A key that no reader asks for has a rule in
//! `keys`. Nothing is pulled or built here.
//!
//! Source: the Compose Specification, <https://compose-spec.io>.

mod health;
mod keys;
mod left_out;
mod merge;
mod mounts;
mod network;
mod node;
mod order;
mod outline;
mod pre_start;
mod project;
mod pull_policy;
mod reading;
mod selection;
mod service;
mod table;
#[cfg(test)]
mod tests;
mod words;
mod yaml;

use std::path::Path;

use node::{Entry, Node, Place, Tag, Value, Wrong};
pub use outline::{Outline, outline};
use project::{Loader, Paths};
use reading::Reading;
use selection::Selection;
use table::Table;
use toml::de::DeValue;
pub(crate) use yaml::documents as yaml_documents;

use crate::fields::Item;
use crate::findings::Findings;
use crate::parse_error::ParseError;
use crate::sections::system::keys::{
    COMPOSE, COMPOSE_ENV_FILE, COMPOSE_FILES, COMPOSE_PROFILES, COMPOSE_WITHOUT,
};
use crate::system::{Services, is_host_name};

/// Reads the files that the value of `compose` names. If they contain mistakes, these are added to the findings.
pub(crate) fn read(item: &Item, here: &Path, findings: &Findings) -> Option<Services> {
    let reading = Reading::new(here);
    let services = services(&reading, &node_of(item));
    let (own, others) = reading.mistakes();
    findings.report_all(own);
    for file in others {
        let title = format!("{} cannot be used", file.path());
        findings.report(ParseError::new(item.span(), title, "its mistakes are above"));
        findings.of_others.borrow_mut().push(file);
    }
    services
}

/// `named` is a path, a list of paths, or a table with `files`.
fn services(reading: &Reading, named: &Node) -> Option<Services> {
    let mut paths = Paths { files: named, variables: None, folder: None };
    let mut selection = Selection::default();
    if named.is_map() {
        let mut table = Table::of(reading, named, COMPOSE.name);
        selection = Selection {
            profiles: table.get(COMPOSE_PROFILES.name),
            without: table.items(COMPOSE_WITHOUT.name),
        };
        let (files, variables) = (table.need(COMPOSE_FILES.name), table.get(COMPOSE_ENV_FILE.name));
        table.finish();
        paths = Paths { files: reading.accept(files)?, variables, ..paths };
    }
    let project = reading.accept(Loader { reading, depth: 0 }.project(paths));
    let project = project.filter(|_| reading.is_sound())?;
    tell_override(reading, paths.files);
    let chosen = reading.accept(selection.of(reading, &project))?;
    let all = service::read_all(reading, &project, &chosen);
    judge_declarations(reading, &project);
    let names = network::names(reading, &project);
    reading.is_sound().then(|| Services {
        all,
        names: Some(names),
        left_out: reading.left_out.borrow().lines(),
        secrets: reading.secrets.take(),
    })
}

/// A value of the description.
fn node_of(item: &Item) -> Node {
    let place = |span| Place { file: 0, span };
    let value = match item.get_ref() {
        DeValue::String(text) => Value::Text(text.to_string()),
        DeValue::Array(items) => Value::List(items.iter().map(node_of).collect()),
        DeValue::Table(table) => Value::Map(Vec::from_iter(table.iter().map(|(key, item)| {
            Entry { key: key.get_ref().to_string(), place: place(key.span()), node: node_of(item) }
        }))),
        _ => Value::Null,
    };
    Node { value, place: place(item.span()), tag: Tag::None }
}

/// The file that `docker compose` adds by itself. It is often personal, so a description must name it.
fn override_of(file: &Path) -> Option<std::path::PathBuf> {
    let stem =
        file.file_stem()?.to_str().filter(|it| ["compose", "docker-compose"].contains(it))?;
    let beside = ["yaml", "yml"].map(|end| file.with_file_name(format!("{stem}.override.{end}")));
    beside.into_iter().find(|path| path.is_file())
}

fn tell_override(reading: &Reading, files: &Node) {
    let Ok(file) = reading.path_of(files) else { return };
    if let Some(name) = override_of(&reading.on_disk(&file)).as_deref().and_then(Path::file_name) {
        let why = "a list in `compose` says which files count";
        let line = file.with_file_name(name).display().to_string();
        reading.left_out.borrow_mut().add(("the override file", why), "", line);
    }
}

/// Judges the keys of the top level, and those of networks and volumes. Secrets and configs count only if a service has them.
fn judge_declarations(reading: &Reading, project: &Node) {
    let mut top = Table::of(reading, project, keys::TOP);
    for key in ["version", "name"] {
        top.read(key, Node::text);
    }
    for key in ["services", "secrets", "configs", "models"] {
        top.entries(key);
    }
    for key in ["networks", "volumes"] {
        for declared in top.entries(key) {
            let mut table = top.inner(&declared.node, key);
            table.read("name", Node::text);
            table.finish();
        }
    }
    top.finish();
}

/// Errors: the text cannot be the name of a host, a file or a volume.
fn name<'a>(text: &'a str, place: &Place) -> Result<&'a str, Wrong> {
    let label = "needs letters, digits, `_`, `.` and `-`";
    is_host_name(text)
        .then_some(text)
        .ok_or_else(|| place.wrong(format!("`{}` is not a name", text.escape_debug()), label))
}
