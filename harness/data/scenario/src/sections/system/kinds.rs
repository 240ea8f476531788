//! Reads how members are started: `[system.kinds]`, or `[system]` itself. A kind with the name of a service adds to that.

use std::sync::LazyLock;

use serde_json::json;
use wrack_history::SmolStr;
use wrack_history::event::ExitPolicy;

use super::{
    DEFAULT_NODES, KIND_KEYS, container, exclude, filled, keys, operator, provider, ready,
    ready_made, texts_of,
};
use crate::diagnostic::Span;
use crate::fault_support::Searched;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::client_number;
use crate::suggestion::{nearest, position, quoted};
use crate::system::{Kind, NODES_MAX, Service, Start, UPGRADE, ordered};
use crate::value;

const EXIT_POLICY_FORM: Form = Form::Named {
    name: "exit_policy",
    doc: "What it means if a member exits by itself.",
    form: &Form::Choice(&["reported", "accepted", "forbidden"]),
};

static DISK_FAULTS: LazyLock<Vec<&str>> =
    LazyLock::new(|| Searched::IfTolerated.faults().collect());
const DISK_FAULT_FORM: Form = Form::Named {
    name: "disk_fault",
    doc: "A fault that a search draws only on request.",
    form: &Form::Custom(|_| json!({ "enum": *DISK_FAULTS })),
};

/// The value of a variable or the content of a file, which can be empty.
const CONTENT: Form = Form::AnyOf(&[Form::Text, form::WORDS]);
pub(super) const VARIABLES_FORM: Form = Form::Named {
    name: "variables",
    doc: "Environment variables, the path of a file with them, or a list of both.",
    form: &Form::AnyOf(&[
        Form::Map(&CONTENT),
        Form::Text,
        Form::List(&Form::Recursive(variables_form)),
    ]),
};

fn variables_form() -> Form {
    VARIABLES_FORM
}

pub(crate) const NODES: Key =
    Key::optional("nodes", Form::Whole(1, NODES_MAX), "The number of members; 3 if absent.");
pub(crate) const COMMAND: Key = Key::optional(
    "command",
    form::PLAIN_WORDS,
    "The command that starts a member in the foreground. {host}, {address}, {data}, {peers}, \
     {here} and {each:TEMPLATE:SEPARATOR} are replaced.",
);
pub(crate) const RESTART: Key = Key::optional(
    "restart",
    form::PLAIN_WORDS,
    "The command that restarts a member after a crash or an exit; `command` if absent. With `no`, \
     a member that exits by itself stays down.",
);
pub(crate) const EXITS: Key = Key::optional(
    "exits",
    EXIT_POLICY_FORM,
    "What it means if a member exits by itself after a fault: a finding (the default), a part of \
     its design, or an anomaly.",
);
pub(crate) const TOLERATES: Key = Key::optional(
    "tolerates",
    Form::List(&DISK_FAULT_FORM),
    "The faults of disks that a search may draw for these members.",
);
pub(crate) const UPGRADE_KEY: Key = Key::optional(
    UPGRADE,
    form::PLAIN_WORDS,
    "The command of another version. The fault `upgrade` restarts members with it, one after the \
     other.",
);
pub(crate) const PORTS: Key = Key::optional(
    "ports",
    Form::List(&Form::Whole(1, 65_535)),
    "The TCP ports of a member. With `--no-isolation`, proxies listen there, so that links can \
     fail.",
);
pub(crate) const ENVIRONMENT: Key = Key::optional(
    "environment",
    VARIABLES_FORM,
    "Environment variables of the members. Those of `[system]` are for all services and the tests.",
);
pub(crate) const FOLDER: Key = Key::optional(
    "folder",
    form::PLAIN_WORDS,
    "The working folder, from {here}; {data} if absent. That of `[system]` is for all services.",
);
pub(crate) const FILES: Key = Key::optional(
    "files",
    Form::Map(&CONTENT),
    "Files that are written before a member starts, by their paths.",
);
pub(crate) const TABLE: Table = Table::of(&[
    NODES,
    COMMAND,
    RESTART,
    EXITS,
    TOLERATES,
    UPGRADE_KEY,
    PORTS,
    ENVIRONMENT,
    FOLDER,
    FILES,
    ready::READY,
])
.including(&[operator::TABLE, container::TABLE]);

pub(crate) const AFTER: Key = Key::optional(
    "after",
    form::TEXTS,
    "The services that must be ready, and the jobs that must have succeeded, before this one \
     starts.",
);
pub(crate) const SETUP: Key = Key::optional(
    "setup",
    Form::Text,
    "In the place of `command`: a job, which runs once during the start. If it is empty, the job \
     has the command of its image.",
);
const NAMED_KIND_FORM: Form = Form::Named {
    name: "named_kind",
    doc: "A service among others, or a job.",
    form: &Form::Table(
        &Table::of(&[AFTER, SETUP, ready_made::SERVICE]).including(&[TABLE, provider::TABLE]),
    ),
};

pub(crate) const SECTION: Key = Key::optional(
    "kinds",
    Form::Map(&NAMED_KIND_FORM),
    "Services and jobs, by their names. One with the name of a compose service adds to it.",
);

/// The kinds of members, and the jobs.
#[derive(Default)]
pub(super) struct Kinds {
    pub of_members: Vec<Kind>,
    pub jobs: Vec<Kind>,
    /// Has the variables that `[system]` sets for all of them.
    pub shared: Kind,
}

/// Without `[system.kinds]` and services, all members are of one kind. `given` is the number of members that already run.
pub(super) fn read(
    fields: &mut Fields,
    given: usize,
    services: &[Service],
    names: &[&str],
) -> Kinds {
    let shared =
        if given > 0 { Kind::default() } else { surroundings(fields, &Kind::default(), names) };
    let Some(item) = fields.get(SECTION.name).or(fields.get(keys::COMPOSE.name)) else {
        let kind = match given {
            0 => members(fields, shared.clone(), names),
            _ => {
                let ready = ready::read(fields, None, names);
                Some(Kind { members: 0..given, ready, ..Kind::default() })
            }
        };
        return Kinds { of_members: Vec::from_iter(kind), jobs: Vec::new(), shared };
    };
    let why = ("belongs in a service of `[system.kinds]`", "describes all members");
    exclude(fields, &[&KIND_KEYS[..], &container::TABLE.names()].concat(), item, why);
    let (mut section, before) = (fields.section(SECTION.name), fields.findings.count());
    let mut kinds = named(&mut section, services, &shared, names);
    kinds.find_hosts_of_jobs();
    if section.findings.count() == before {
        section.accept(kinds.judge(item.span()));
        section.accept(kinds.judge_names(item.span()));
    }
    Kinds { shared, ..kinds }
}

/// The services, and then the other kinds of `[system.kinds]`.
fn named(section: &mut Fields, services: &[Service], shared: &Kind, names: &[&str]) -> Kinds {
    let entries = section.entries();
    let of_services = Vec::from_iter(services.iter().map(|service| service.kind.name.as_str()));
    let others = entries.iter().map(|(name, ..)| *name).filter(|name| !of_services.contains(name));
    let known = Vec::from_iter(of_services.iter().copied().chain(others));
    let mut kinds = Kinds::default();
    for (position, name) in known.iter().enumerate() {
        let mut fields = match entries.iter().find(|(other, ..)| other == name) {
            None => section.empty(name),
            Some((_, span, item)) => match judge_own(name, span, item, &of_services) {
                Ok(()) => Fields::of(item, section.path_of(name), section.findings),
                Err(mistake) => {
                    section.report(mistake);
                    continue;
                }
            },
        };
        let service = services.get(position);
        let base = service.map_or_else(|| shared.clone(), |service| over(service, shared));
        let mut kind = Kind { name: (*name).into(), ..surroundings(&mut fields, &base, names) };
        let after = fields.parse(AFTER, |item| after(item, &known));
        kind.start.after.extend(after.into_iter().flatten());
        kind.start.wait_only_for(&known);
        kinds.add(&mut fields, kind, service.is_some_and(|service| service.is_job), names);
        fields.finish();
    }
    kinds
}

/// The kind of a service, with the variables that `[system]` has for all.
fn over(Service { kind, .. }: &Service, shared: &Kind) -> Kind {
    let start = Start { variables: shared.start.variables.clone(), ..kind.start.clone() };
    Kind { environment: shared.environment.clone(), start, ..kind.clone() }
}

/// Errors: a kind beside these services is none of them, and has no program either.
fn judge_own(name: &str, span: &Span, item: &Item, services: &[&str]) -> Result<(), ParseError> {
    let has = |key: &&str| item.get_ref().get(*key).is_some();
    let has_program = [
        COMMAND.name,
        SETUP.name,
        container::IMAGE.name,
        container::BUILD.name,
        provider::PROVIDES.name,
        ready_made::SERVICE.name,
    ]
    .iter()
    .any(has);
    if has_program || services.is_empty() || services.contains(&name) {
        return Ok(());
    }
    let title = format!("`{name}` is no service that runs, and has no `command`");
    let mistake =
        ParseError::new(span.clone(), title, format!("the services are {}", quoted(services)));
    let near = nearest(name, services).map(|near| format!("did you mean `{near}`?"));
    Err(near.into_iter().fold(mistake, ParseError::help))
}

impl Kinds {
    /// Reads the rest of a kind. One with `setup` in the place of `command` is a job.
    fn add(&mut self, fields: &mut Fields, kind: Kind, is_job: bool, names: &[&str]) {
        let (provides, setup) = (fields.get(provider::PROVIDES.name), fields.get(SETUP.name));
        if provides.is_none() && (is_job || setup.is_some()) {
            self.jobs.extend(job(fields, kind, names));
            return;
        }
        let kind = match provides {
            Some(item) => provider::read(fields, item, kind),
            None => match ready_made::read(fields, &kind) {
                Some(server) => members(fields, server, names),
                None => members(fields, kind, names),
            },
        };
        if let Some(kind) = kind {
            let first = self.of_members.last().map_or(0, |before| before.members.end);
            self.of_members.push(Kind { members: first..first + kind.members.len(), ..kind });
        }
    }

    /// A job runs beside the first member that it waits for, or else beside the first of all.
    fn find_hosts_of_jobs(&mut self) {
        let named = |name: &SmolStr| self.of_members.iter().find(|kind| kind.name == *name);
        for job in &mut self.jobs {
            let host = job.start.awaited().find_map(named).map_or(0, |kind| kind.members.start);
            job.members = host..host + 1;
        }
    }

    /// Errors: a member with an image would have the name of another member, a job or a client.
    fn judge_names(&self, span: Span) -> Result<(), ParseError> {
        let jobs = self.jobs.iter().map(|job| job.name.clone());
        let all = Vec::from_iter(self.of_members.iter().flat_map(names_of).chain(jobs));
        let is_taken = |name: &SmolStr| {
            client_number(name).is_some() || all.iter().filter(|other| *other == name).count() > 1
        };
        let contained = self.of_members.iter().filter(|kind| kind.container.is_some());
        contained.flat_map(names_of).find(is_taken).map_or(Ok(()), |name| {
            let title = format!("two hosts would be called `{name}`");
            let label = "several members of a service are numbered, and so are clients";
            Err(ParseError::new(span, title, label).help("rename one of them"))
        })
    }

    fn judge(&self, span: Span) -> Result<(), ParseError> {
        let (_, waiting) = ordered(&self.of_members, &self.jobs);
        let waiting = Vec::from_iter(waiting.iter().map(|step| step.kind().name.as_str()));
        if !waiting.is_empty() {
            let title = format!("{} can never start", quoted(&waiting));
            return Err(ParseError::new(span, title, "`after` leads in a circle")
                .help("remove one `after`"));
        }
        match self.of_members.iter().all(|kind| kind.provider.is_some()) {
            true => Err(ParseError::new(
                span,
                "the system has no members",
                "add a service with `command`",
            )),
            false => Ok(()),
        }
    }
}

/// Reads a kind with `setup`, or a service that is a job. An empty command is that of its service or its image.
fn job(fields: &mut Fields, kind: Kind, names: &[&str]) -> Option<Kind> {
    let setup = fields.get(SETUP.name);
    if let Some(item) = setup {
        let why = (
            "is for members",
            "this makes a job, which needs a table of its own in `[system.kinds]`",
        );
        exclude(fields, &KIND_KEYS, item, why);
    } else {
        KIND_KEYS.iter().for_each(|key| fields.refuse(key, "is for members, and this is a job"));
    }
    let container = container::read(fields, kind.container.as_ref(), names);
    let is_own = |item: &&Item| container.is_none() || !matches!(value::text(item), Ok(""));
    let command = match setup.filter(is_own) {
        Some(item) => fields.keep(SETUP.name, filled(item, names))?,
        None => kind.command,
    };
    Some(Kind { command, container, ..kind })
}

/// Reads `environment` and `folder`, over those of the table around them.
pub(super) fn surroundings(fields: &mut Fields, outer: &Kind, names: &[&str]) -> Kind {
    let mut kind = outer.clone();
    kind.start.folder = fields.parse(FOLDER, |item| filled(item, names)).or(kind.start.folder);
    for item in fields.get(ENVIRONMENT.name).into_iter().flat_map(one_or_more) {
        if item.get_ref().is_str() {
            kind.start.variables.extend(fields.keep(ENVIRONMENT.name, filled(item, &["here"])));
        } else {
            let table = Fields::of(item, fields.path_of(ENVIRONMENT.name), fields.findings);
            kind.environment.extend(texts_of(table, names));
        }
    }
    kind
}

/// Reads how the members of a kind are started.
fn members(fields: &mut Fields, kind: Kind, names: &[&str]) -> Option<Kind> {
    let of_member = |item: &Item| filled(item, names);
    let ready = ready::read(fields, Some(&kind), names).or(kind.ready.clone());
    let count = fields.whole(NODES);
    let count = count.unwrap_or(if kind.members.is_empty() {
        DEFAULT_NODES
    } else {
        kind.members.len() as i64
    });
    let kind = operator::membership(fields, Kind { members: 0..count as usize, ..kind }, names);
    let container = container::read(fields, kind.container.as_ref(), names);
    let command = match container {
        Some(_) => fields.parse(COMMAND, of_member).or(Some(kind.command)),
        None if fields.get(ready_made::SERVICE.name).is_some() && !kind.command.is_empty() => {
            Some(kind.command)
        }
        None => fields.read_required(COMMAND.name, of_member),
    };
    let restart = fields.parse(RESTART, |item| restart(item, names));
    let tolerates = fields.parse(TOLERATES, |item| {
        value::list(item, "a list of faults", |item| value::choice(item, &DISK_FAULTS))
    });
    let exits = fields.parse(EXITS, exit_policy).unwrap_or_default();
    let upgrade = fields.parse(UPGRADE_KEY, of_member);
    let ports = fields.parse(PORTS, ports).unwrap_or_default();
    let files = kind.files.into_iter().chain(texts_of(fields.section(FILES.name), names)).collect();
    Some(Kind {
        command: command?,
        restart: restart.or(kind.restart),
        exits,
        upgrade,
        ports,
        files,
        ready,
        container,
        tolerates: tolerates.unwrap_or_default(),
        ..kind
    })
}

fn after(item: &Item, known: &[&str]) -> Result<Vec<SmolStr>, ParseError> {
    let kind = |item: &Item| {
        let name = value::name(item)?;
        position("service", &name, item.span(), known).map(|_| name)
    };
    one_or_more(item).iter().map(kind).collect()
}

/// The elements of a list, or else the item itself.
pub(super) fn one_or_more<'a, 'b>(item: &'a Item<'b>) -> &'a [Item<'b>] {
    item.get_ref().as_array().map_or(std::slice::from_ref(item), |items| items)
}

/// A command, or `no`. The other policies of systemd and Docker would be taken for commands.
fn restart(item: &Item, names: &[&str]) -> Result<String, ParseError> {
    const POLICIES: [&str; 5] = ["always", "never", "on-failure", "unless-stopped", "yes"];
    let text = filled(item, names)?;
    if POLICIES.contains(&text.as_str()) {
        let title = format!("`{text}` is not a command");
        let mistake = ParseError::new(item.span(), title, "needs a command, or \"no\"");
        return Err(
            mistake.help("without `restart`, a member that exits is restarted with `command`")
        );
    }
    Ok(text)
}

fn exit_policy(item: &Item) -> Result<ExitPolicy, ParseError> {
    Ok(match EXITS.choice(item)?.as_str() {
        "accepted" => ExitPolicy::Accepted,
        "forbidden" => ExitPolicy::Forbidden,
        _ => ExitPolicy::Reported,
    })
}

fn ports(item: &Item) -> Result<Vec<u16>, ParseError> {
    value::list(item, "a list of ports", |item| Ok(PORTS.whole(item)? as u16))
}

/// The names of the members of a kind: `n1`, `redis` or `redis-1`.
pub(super) fn names_of(kind: &Kind) -> Vec<SmolStr> {
    let numbers = 1..=kind.members.len();
    match (kind.name.as_str(), kind.members.len()) {
        ("", _) => numbers.map(|number| format!("n{number}").into()).collect(),
        (name, 1) => vec![name.into()],
        (name, _) => numbers.map(|number| format!("{name}-{number}").into()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::catalogue;
    use crate::{System, read_system};

    const SHOP: &str = r#"
[system]
environment = [".env", { MODE = "all", ZONE = "a" }]
folder = "app"
client = { to = "web", url = "http://{address}", read = { request = "GET /" } }
[system.kinds]
web = { command = "web", after = ["migrate", "cache"], environment.MODE = "web" }
migrate = { setup = "migrate", after = "db" }
db = { nodes = 1, command = "db", folder = "{data}" }
cache = { nodes = 1, command = "cache" }
"#;

    fn read(text: &str) -> Result<System, String> {
        read_system("shop/a.toml", text, &catalogue()).map_err(|mistakes| mistakes.to_string())
    }

    #[test]
    fn kinds_and_jobs_inherit_their_surroundings_and_start_in_order() {
        let mut system = read(SHOP).unwrap();
        let steps = Vec::from_iter(system.steps().iter().map(|step| step.kind().name.clone()));
        assert_eq!(steps, ["db", "cache", "migrate", "web"]);
        assert_eq!(system.nodes[system.jobs[0].members.start], "db");
        let folders = [0, 1].map(|kind| system.kinds[kind].start.folder.as_deref());
        assert_eq!(folders, [Some("app"), Some("{data}")]);
        let file = "ZONE=b
API_KEY=sk_test_4eC39
URL=redis://u:Xy7-pass@cache"
            .to_owned();
        system.take_variables(&[("shop/.env".into(), file)].into()).unwrap();
        let values = Vec::from_iter(system.kinds[0].environment.values());
        assert_eq!(values, ["sk_test_4eC39", "web", "redis://u:Xy7-pass@cache", "a"]);
        assert_eq!(system.jobs[0].environment["MODE"], "all");
        assert_eq!(system.secrets.mask("sk_test_4eC39 Xy7-pass"), "$API_KEY $URL");
    }

    #[test]
    fn an_order_that_cannot_be_kept_is_refused() {
        let check = |from: &str, to: &str, expected: &str| {
            let told = read(&SHOP.replace(from, to)).unwrap_err();
            assert!(told.contains(expected), "{told}");
        };
        check("after = \"db\"", "after = \"web\"", "can never start");
        check("\"cache\"]", "\"cach\"]", "did you mean `cache`?");
        check("setup =", "command = 'x', setup =", "`command` is for members");
        check("{ command = \"web\",", "{ command = '{migrate}',", "unknown placeholder");
    }
}
