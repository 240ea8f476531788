//! Makes a kind of members of a service.

use std::path::Path;

use super::keys::SERVICE;
use super::mounts::Shown;
use super::node::{Entry, Node, Value, Wrong};
use super::reading::Reading;
use super::selection::Chosen;
use super::table::Table;
use super::{health, mounts, network, order, pre_start, pull_policy, words};
use crate::dotenv::Variables;
use crate::placeholder::literal;
use crate::system::{Build, Container, ImageSource, Kind, Lifecycle, STOP_SIGNALS, Service, Start};

/// The services that run.
pub(super) fn read_all(reading: &Reading, project: &Node, chosen: &Chosen<'_>) -> Vec<Service> {
    let (mut all, mut steps) = (Vec::new(), Vec::new());
    for Entry { key, place, node } in &chosen.services {
        reading.accept(super::name(key, place));
        let mut table = Table::of(reading, node, SERVICE).owned_by(key);
        let is_awaited = order::is_job(key, chosen);
        let mut service = Service { is_job: is_awaited, ..read(&mut table, project) };
        order::read_dependencies(&mut table, &mut service.kind.start, project, chosen);
        order::read_deployment(&mut table, &mut service, place);
        service.kind.start.aliases = network::aliases(&mut table, project, chosen);
        steps.extend(pre_start::read(&mut table, &mut service.kind));
        table.get("profiles");
        table.finish();
        all.push(service);
    }
    order::judge(reading, &all, chosen);
    all.retain(|service| !service.kind.members.is_empty());
    all.extend(steps);
    all
}

/// What the container of a service has.
fn read<'a>(table: &mut Table<'a>, project: &'a Node) -> Service {
    let start = Start {
        inherited: environment(table),
        folder: table.read("working_dir", Node::text).filter(|it| !it.is_empty()).map(literal),
        health: health::read(table),
        lifecycle: Some(Lifecycle { has_open_input: has_open_input(table), optional: Vec::new() }),
        ..Start::default()
    };
    let (entrypoint, command) = (command(table, "entrypoint"), command(table, "command"));
    if let (None, Some(""), Some(node)) = (&entrypoint, command.as_deref(), table.get("command")) {
        table.leave_out(
            "an empty `command`",
            &node.place,
            "the image keeps its own, unless `entrypoint` is set",
        );
    }
    // `${UID}:${GID}` is a colon if these are not set.
    let user = table.read("user", Node::text).map(|user| user.trim_end_matches(':'));
    let Shown { mounts, files } = mounts::read(table, project);
    let container = Container {
        entrypoint,
        user: user.filter(|user| !user.is_empty()).map(String::from),
        stop_signal: stop_signal(table),
        mounts,
        ..Container::of(source(table, project))
    };
    let (name, command) = (table.owner.into(), command.unwrap_or_default());
    let kind = Kind { name, command, files, start, container: Some(container), ..Kind::default() };
    Service { kind, is_job: false, ports: network::ports(table) }
}

fn has_open_input(table: &mut Table<'_>) -> bool {
    let [has_terminal, is_open] =
        ["tty", "stdin_open"].map(|key| table.read(key, Node::flag) == Some(true));
    if let Some(node) = table.get("tty").filter(|_| has_terminal) {
        table.leave_out("the terminal", &node.place, "the input stays open, but is a pipe");
    }
    has_terminal || is_open
}

/// A service with the `image` that another one builds has the `build` of that one.
fn source<'a>(table: &mut Table<'a>, project: &'a Node) -> ImageSource {
    let image = table.read("image", Node::word);
    let short = |image: &str| image.strip_suffix(":latest").unwrap_or(image).to_owned();
    let builds_it = |other: &&Entry| {
        other.node.get("image").and_then(|it| it.text().ok()).map(short) == image.map(short)
    };
    let others = project.section("services").into_iter().filter(|_| image.is_some());
    let builder = others.filter(builds_it).map(|it| &it.node).find(|it| it.get("build").is_some());
    let builder = builder.filter(|_| table.get("build").is_none());
    let policy = pull_policy::read(table, builder);
    let node = table.get("build").or_else(|| builder?.get("build"));
    match (node.map(|node| build(table, node)), image) {
        (build, Some(image)) => pull_policy::source(image.into(), build, policy),
        (Some(build), None) => ImageSource::Built(build),
        (None, None) => {
            // `provider` is refused by itself.
            if project
                .get("services")
                .and_then(|all| all.get(table.owner)?.get("provider"))
                .is_none()
            {
                table.reading.accept(table.need("image").map_err(|it| it.help("or add `build`")));
            }
            ImageSource::Named(String::new())
        }
    }
}

fn build<'a>(service: &Table<'a>, node: &'a Node) -> Build {
    let (reading, mut table) = (service.reading, service.inner(node, "build"));
    let context = table.read("context", |node| match node.word()? {
        url if url.contains("://") || url.starts_with("git@") => Err(service.refusal(
            "a context on the network",
            &node.place,
            "check it out, and name its folder",
        )),
        _ => reading.path_of(node),
    });
    let build = Build {
        context: context.unwrap_or_else(|| reading.path(".", &node.place)).display().to_string(),
        dockerfile: table.read("dockerfile", Node::word).map(String::from),
        target: table.read("target", Node::text).filter(|it| !it.is_empty()).map(String::from),
        args: variables(&mut table, "args", Variables::new()),
    };
    table.finish();
    build
}

/// The words of a list or of a text, in the form of a description.
pub(super) fn command(table: &mut Table<'_>, key: &'static str) -> Option<String> {
    let (reading, mut cut) = (table.reading, None);
    let command = table.read(key, |node| {
        let words = match &node.value {
            Value::Text(text) => words::split(text).map(|split| {
                cut = split.is_cut.then_some(&node.place);
                split.words
            }),
            _ => Some(texts(node.items())?),
        };
        let joined = words.and_then(|words| shlex::try_join(words.iter().map(String::as_str)).ok());
        let joined =
            joined.ok_or_else(|| node.place.wrong("a quotation does not end", "close it"))?;
        reading.secrets.borrow_mut().hide_variable(key, &joined);
        Ok(literal(&joined))
    });
    if let Some(place) = cut {
        let why = "Compose ends a command at a `;`, `&`, `|`, `<` or `>` outside quotes";
        table.leave_out(&format!("the end of `{key}`"), place, why);
    }
    command
}

/// Words of a command, which can be empty.
pub(super) fn texts(items: &[Node]) -> Result<Vec<String>, Wrong> {
    items.iter().map(|item| item.text().map(String::from)).collect()
}

fn environment(table: &mut Table<'_>) -> Variables {
    let mut of_files = Variables::new();
    for file in table.items("env_file") {
        table.reading.accept(read_file(table, file, &mut of_files));
    }
    let variables = variables(table, "environment", of_files);
    variables.into_iter().map(|(name, value)| (name, literal(&value))).collect()
}

/// Adds the variables of an element of `env_file`.
fn read_file<'a>(
    service: &Table<'a>,
    mut file: &'a Node,
    variables: &mut Variables,
) -> Result<(), Wrong> {
    let (reading, mut is_required, mut is_raw) = (service.reading, true, false);
    if file.is_map() {
        let mut table = service.inner(file, "env_file");
        is_required = table.read("required", Node::flag).unwrap_or(true);
        is_raw = table.read("format", |node| node.choice("format", &["raw"])).is_some();
        file = table.need("path")?;
        table.finish();
    }
    let path = &reading.path_of(file)?;
    if !is_required && !Path::exists(&reading.on_disk(path)) {
        return Ok(());
    }
    if !is_raw {
        return reading.read_variables(path, &file.place, variables);
    }
    let text = reading.text(path, &file.place)?;
    let lines = text.lines().map(str::trim_start).filter(|line| !line.starts_with('#'));
    for (name, value) in lines.filter_map(|line| line.split_once('=')) {
        reading.secrets.borrow_mut().hide_variable_of_file(name, value);
        variables.insert(name.into(), value.into());
    }
    Ok(())
}

/// The variables under a key, over earlier ones. A name without a value has that of the user or of the project, or none.
pub(super) fn variables(
    table: &mut Table<'_>,
    key: &'static str,
    mut variables: Variables,
) -> Variables {
    let reading = table.reading;
    let help = "write `NAME: value` without a dash, or `- NAME=value`";
    let entries = table.read(key, |node| node.entries().map_err(|wrong| wrong.help(help)));
    for Entry { key: name, place, node } in entries.into_iter().flatten() {
        let value = match node.is_null() {
            true => reading.variable(name, &reading.context(place).variables),
            false => reading.accept(node.text()).map(String::from),
        };
        match value {
            Some(value) => variables.insert(name.clone(), value),
            None => variables.remove(name),
        };
    }
    variables
        .iter()
        .for_each(|(name, value)| reading.secrets.borrow_mut().hide_variable(name, value));
    variables
}

fn stop_signal(table: &mut Table<'_>) -> Option<String> {
    let name = table.read("stop_signal", Node::word)?.to_uppercase();
    let name = format!("SIG{}", name.strip_prefix("SIG").unwrap_or(&name));
    if !STOP_SIGNALS.contains(&name.as_str()) {
        let place = &table.get("stop_signal")?.place;
        table.leave_out(
            "`stop_signal`",
            place,
            "Wrack cannot send this signal, and sends that of the image",
        );
        return None;
    }
    Some(name)
}
