//! The description with which the test of a compose project begins.

use std::path::Path;

use super::node::{Entry, Node, Place, Tag, Value};
use super::reading::Reading;
use super::{override_of, services};
use crate::diagnostic::Diagnostics;
use crate::system::{Service, path_between};

/// A service with one of these ports is a database or a broker.
const NOT_HTTP: [u16; 9] = [1433, 2181, 3306, 5432, 5672, 6379, 9092, 11211, 27017];

/// What a compose file has, and a description for it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Outline {
    /// The names of the services that would run.
    pub services: Vec<String>,
    /// The text of the description.
    pub text: String,
    /// Why it does without some services, and the files and variables that a run still needs.
    pub remarks: Vec<Diagnostics>,
}

/// Reads a compose file and its override file, for a description in this folder.
///
/// Errors: the mistakes of the files, and a reason why one cannot be read.
pub fn outline(file: &Path, folder: &Path) -> Result<Outline, (Vec<Diagnostics>, Option<String>)> {
    let from_there = |file: &Path| {
        let above = file.parent().and_then(|above| path_between(folder, above));
        let path = above.zip(file.file_name()).map(|(above, name)| above.join(name));
        let path = path.unwrap_or_else(|| std::path::absolute(file).unwrap_or(file.into()));
        path.strip_prefix(".").unwrap_or(&path).display().to_string()
    };
    let mut files = vec![from_there(file)];
    files.extend(override_of(file).as_deref().map(from_there));
    let (mut without, mut refused) = (Vec::new(), Vec::new());
    loop {
        let mut reading = Reading::new(folder);
        reading.bears_absence = true;
        let (read, (own, others)) =
            (services(&reading, &named(&files, &without)), reading.mistakes());
        if let Some(services) = read {
            let names = services.all.iter().map(|service| service.kind.name.to_string());
            let text = description(&compose(&files, &without), &services.all);
            let remarks = if refused.is_empty() { others } else { refused };
            return Ok(Outline { services: names.collect(), text, remarks });
        }
        if !without.is_empty() || reading.refused.borrow().is_empty() {
            let mistakes = if refused.is_empty() { others } else { refused };
            return Err((mistakes, own.into_iter().next().map(|mistake| mistake.title)));
        }
        (without, refused) = (Vec::from_iter(reading.refused.take()), others);
    }
}

/// The value of `compose`, as its reader takes it.
fn named(files: &[String], without: &[String]) -> Node {
    let node = |value| Node { value, place: Place::default(), tag: Tag::None };
    let entry = |(key, texts): (&str, &[String])| Entry {
        key: key.into(),
        place: Place::default(),
        node: node(Value::List(texts.iter().map(|text| node(Value::Text(text.clone()))).collect())),
    };
    node(Value::Map([("files", files), ("without", without)].map(entry).into()))
}

/// The same in TOML.
fn compose(files: &[String], without: &[String]) -> String {
    let files = match files {
        [one] => toml::Value::from(one.as_str()),
        all => toml::Value::from(all.to_vec()),
    };
    match without {
        [] => files.to_string(),
        _ => format!("{{ files = {files}, without = {} }}", toml::Value::from(without.to_vec())),
    }
}

fn description(compose: &str, services: &[Service]) -> String {
    let members = Vec::from_iter(services.iter().filter(|service| !service.is_job));
    let names = Vec::from_iter(members.iter().map(|service| service.kind.name.as_str()));
    let front = members.iter().rev().max_by_key(|service| likeness(service, services));
    let (to, port) = front.map_or(("", None), |it| (it.kind.name.as_str(), http_port(it)));
    format!(
        "# Scenarios can name each service: {}.\n\
         [system]\n\
         compose = {compose}\n\
         time = \"virtual\"\n\n\
         # Guessed: change the service, its port and the requests. A `read` must return the value of the last `write`.\n\
         [system.client]\n\
         to = \"{to}\"\n\
         url = \"http://{{address}}:{}\"\n\
         read = {{ request = \"GET /kv/{{key}}\", value = \"value\", absent = 404 }}\n\
         write = {{ request = \"PUT /kv/{{key}}\", body = '{{\"value\": {{value}}}}' }}\n",
        names.join(", "),
        port.unwrap_or(80),
    )
}

/// How much a service looks like the one that users call: it serves HTTP, is no worker, no other one waits for it, and it is the team's own.
fn likeness(service: &Service, all: &[Service]) -> [bool; 4] {
    let kind = &service.kind;
    let mut awaited = all.iter().flat_map(|other| other.kind.start.awaited());
    let is_built = kind.container.iter().any(|it| it.source.build().is_some());
    [
        http_port(service).is_some(),
        !kind.name.contains("worker"),
        !awaited.any(|name| *name == kind.name),
        is_built,
    ]
}

/// A port of the service, or else one at which its command listens.
fn http_port(service: &Service) -> Option<u16> {
    let words = Vec::from_iter(service.kind.command.split([' ', '=', '\'', '"']));
    let in_command = words.windows(2).filter_map(|pair| match pair {
        ["--port", port] => port.parse().ok(),
        [_, address] => address.trim_start_matches("0.0.0.0").strip_prefix(':')?.parse().ok(),
        _ => None,
    });
    let is_other = service.ports.iter().any(|port| NOT_HTTP.contains(port));
    service.ports.iter().copied().chain(in_command).find(|_| !is_other)
}
