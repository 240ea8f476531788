//! Reads `[system]`: a running system that replaces a design.

mod call;
pub(crate) mod container;
pub(crate) mod keys;
pub(crate) mod kinds;
mod operator;
mod own;
pub(crate) mod programs;
mod provider;
mod queries;
mod ready;
mod ready_made;
pub(crate) mod requests;
mod search;
pub(crate) mod test_suite;
mod watch;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kinds::{Kinds, names_of};
use requests::{OF_OPERATIONS, client};
use wrack_history::catalogue::Catalogue;
use wrack_history::duration::SECOND;
use wrack_history::{FaultKind, SmolStr};

use crate::diagnostic::Span;
use crate::fault_support::can_be_redefined;
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::placeholder::{ENCODED, Piece, pieces};
use crate::scope::Scope;
use crate::secret::{Secrets, Source};
use crate::sections::design;
use crate::sections::design::Design;
use crate::suggestion::{position, suggest};
use crate::system::{
    ANSWERS_WITHIN_NS, Commands, Date, Kind, Proxy, Services, Subject, System, Time, UPGRADE,
    Untested, is_host_name,
};
use crate::value;

const DEFAULT_NODES: i64 = 3;
const STARTS_WITHIN_NS: u64 = 60 * SECOND;
/// Health checks of services wait for their intervals.
const SERVICES_START_WITHIN_NS: u64 = 180 * SECOND;

/// Placeholders for properties of members. The name of a kind stands for the addresses of its members.
const OF_MEMBERS: [&str; 7] = ["host", "address", "advertised", "data", "first", "peers", "here"];
/// Keys that describe how a kind of members is started.
const KIND_KEYS: [&str; 10] = [
    kinds::COMMAND.name,
    kinds::NODES.name,
    kinds::RESTART.name,
    kinds::EXITS.name,
    kinds::TOLERATES.name,
    kinds::UPGRADE_KEY.name,
    operator::JOIN_KEY.name,
    operator::LEAVE_KEY.name,
    kinds::FILES.name,
    kinds::PORTS.name,
];

pub(crate) const SECTION: Key = Key::optional(
    "system",
    Form::AnyOf(&[
        keys::SYSTEM_FORM,
        Form::Described("The file that describes the system.", &Form::Text),
    ]),
    "The system under test, in the place of a design.",
);

/// Reads the section in a scenario, where it replaces the design.
pub(crate) fn in_place(
    root: &mut Fields,
    scope: &mut Scope,
    path: &str,
    time: Option<Time>,
) -> (Design, Option<Subject>) {
    if let Some(design) = root.get(design::SECTION.name) {
        let title = "`design` and `system` exclude each other";
        root.report(ParseError::new(design.span(), title, "give only one of them"));
    }
    let Some(mut system) = read(root, path, scope.catalogue) else {
        return (Design::default(), None);
    };
    // The time decides which faults and failpoints the rest of the file may name.
    if let Some(time) = time {
        system.take_time(time);
    }
    enter(system, root, scope)
}

/// Puts a system in the place of the design.
pub(crate) fn enter(
    mut system: System,
    root: &mut Fields,
    scope: &mut Scope,
) -> (Design, Option<Subject>) {
    if let Some(own) = &mut system.programs {
        programs::fit_workload(own, root);
        scope.answers_within_ns = Some(ANSWERS_WITHIN_NS);
    }
    scope.system = Some(system.clone());
    scope.design = Some(system.info());
    scope.nodes = Some(system.nodes.clone());
    scope.own_faults =
        system.own_faults().iter().map(|name| operator::own_fault(name, &system)).collect();
    let design = Design { name: system.name.clone(), ..Design::default() };
    (design, Some(Subject::new(system, PathBuf::new())))
}

/// Reads the section. If it contains mistakes, they are added to the findings, and the result is `None`.
pub(crate) fn read(root: &mut Fields, path: &str, catalogue: &Catalogue) -> Option<System> {
    let before = root.findings.count();
    let mut fields = root.required_section(SECTION.name);
    let file = Path::new(path);
    let stem = file.file_stem().map_or("system".into(), |stem| stem.to_string_lossy());
    let heading = System {
        name: fields.parse(keys::NAME, value::name).unwrap_or_else(|| stem.as_ref().into()),
        title: fields.parse(keys::TITLE, value::title).unwrap_or_default(),
        package: fields.parse(keys::PACKAGE, value::words),
        expect: fields.parse(keys::EXPECT, |item| expected(item, catalogue)).flatten(),
        path: file.to_owned(),
        starts_within_ns: STARTS_WITHIN_NS,
        ..System::default()
    };
    // The reader of the file has used it already.
    fields.parse(keys::SECRETS_FROM, value::words);
    if programs::are_described(&mut fields) {
        let promises = fields.parse(keys::PROMISES, |item| codes(item, catalogue));
        let system = programs::read(&mut fields, System { promises, ..heading });
        fields.finish();
        return system.filter(|_| root.findings.count() == before);
    }
    let members = members(&mut fields);
    let here = fields.parse(keys::HERE, value::words).map(PathBuf::from);
    fields.parse(keys::COPY_OF, value::words);
    let is_supervised =
        fields.parse(keys::TIME, |item| is_virtual(item, members.is_empty())).unwrap_or(false);
    let processors = fields.whole(keys::PROCESSORS).map(|count| count as u32);
    let heading = System { here, date: fields.parse(keys::DATE, date), processors, ..heading };
    let services = services(&mut fields, &heading.here())?;
    let mut names = names(&mut fields, &services);
    let secrets = secrets(&mut fields, services.secrets.clone(), &mut names);
    let Kinds { of_members: kinds, jobs, shared } =
        kinds::read(&mut fields, members.len(), &services.all, &names);
    let nodes: Vec<SmolStr> = match members.is_empty() {
        true => kinds.iter().flat_map(names_of).collect(),
        false => members.iter().map(|(name, _)| name.clone()).collect(),
    };
    let proxies = proxies(&mut fields, &nodes, !members.is_empty());
    let faults = faults(&mut fields, &kinds, &names, catalogue);
    let setup = fields.parse(keys::SETUP, |item| filled(item, &names));
    let starts_within_ns = fields.parse(keys::STARTS_WITHIN, value::duration);
    let settles_within_ns = fields.parse(keys::SETTLES_WITHIN, value::duration);
    let forbidden =
        fields.parse(keys::FORBIDDEN, |item| value::list(item, "a list of texts", value::words));
    let promises = fields.parse(keys::PROMISES, |item| codes(item, catalogue));
    let accepted_untested = fields.parse(keys::ACCEPT_UNTESTED, |item| untested(item, &kinds));
    let leader = queries::leader(&mut fields, &names);
    let (client, inherited) = client(&mut fields, &kinds, &names, catalogue).unzip();
    let invariants = queries::invariants(&mut fields, &inherited.unwrap_or_default(), &names);
    let tests = test_suite::read(&mut fields, &nodes, &shared, &names);
    let search = fields.section(search::SECTION.name);
    fields.finish();
    if root.findings.count() > before {
        return None;
    }
    let usual_ns =
        if services.all.is_empty() { STARTS_WITHIN_NS } else { SERVICES_START_WITHIN_NS };
    let system = System {
        is_supervised,
        nodes,
        kinds,
        jobs,
        addresses: members.into_iter().map(|(_, address)| address).collect(),
        proxies,
        faults,
        setup,
        starts_within_ns: starts_within_ns.unwrap_or(usual_ns),
        settles_within_ns,
        forbidden: forbidden.unwrap_or_default(),
        accepted_untested: accepted_untested.unwrap_or_default(),
        leader,
        invariants,
        tests,
        promises,
        client: client?,
        secrets,
        left_out: services.left_out,
        compose_names: services.names,
        ..heading
    };
    let search = search::read(search, &system, catalogue);
    (root.findings.count() == before).then_some(System { search, ..system })
}

/// Reads `accept_untested`.
fn untested(item: &Item, kinds: &[Kind]) -> Result<Vec<Untested>, ParseError> {
    let named = kinds.iter().filter(|kind| !kind.name.is_empty());
    let services = named.map(|kind| Untested::Service(kind.name.clone()));
    let all = Vec::from_iter(Untested::GENERAL.into_iter().chain(services));
    let names = Vec::from_iter(all.iter().map(Untested::name));
    let entry = |item: &Item| {
        Ok(all[position("value", &value::words(item)?, item.span(), &names)?].clone())
    };
    value::list(item, "a list of names", entry)
}

/// Reads `time`.
fn is_virtual(item: &Item, is_started: bool) -> Result<bool, ParseError> {
    let is_virtual = keys::TIME.choice(item)? == Time::Virtual.name();
    if is_virtual && !is_started {
        let title = "a system that runs already has no virtual time";
        let mistake = ParseError::new(item.span(), title, "Wrack must start its members");
        return Err(mistake.help("replace `members` by `command`"));
    }
    Ok(is_virtual)
}

/// Reads `date`, with quotation marks or without.
fn date(item: &Item) -> Result<Date, ParseError> {
    let bare = item.get_ref().as_datetime().map(ToString::to_string);
    bare.as_deref().or(item.get_ref().as_str()).and_then(Date::parse).ok_or_else(|| {
        let label = "such as \"2026-06-01\" or \"2026-06-01T12:00:00Z\"";
        ParseError::new(item.span(), "expected a date of the years 1980 to 2199", label)
    })
}

/// Reads `compose`. Without its services, the rest of the section cannot be judged.
fn services(fields: &mut Fields, here: &Path) -> Option<Services> {
    let Some(item) = fields.get(keys::COMPOSE.name) else { return Some(Services::default()) };
    #[cfg(feature = "compose")]
    return crate::compose::read(item, here, fields.findings);
    #[cfg(not(feature = "compose"))]
    {
        let title = format!("cannot read the compose files in {}", here.display());
        let mistake = ParseError::new(item.span(), title, "unsupported");
        fields.accept(Err(mistake.help(wrack_history::built_without!("systems"))))
    }
}

/// The placeholders for properties of members. They include the names of the kinds. With images or services, a kind can
/// have any name of a host, and then has no placeholder.
fn names<'a: 'n, 'n>(fields: &mut Fields<'a>, services: &'n Services) -> Vec<&'n str> {
    let is_free = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_lowercase())
            && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
            && !OF_MEMBERS.iter().chain(&OF_OPERATIONS[..2]).any(|known| *known == name)
    };
    let members = services.all.iter().filter(|service| !service.is_job);
    let mut kinds = Vec::from_iter(members.map(|service| service.kind.name.as_str()));
    let mut section = fields.section(kinds::SECTION.name);
    for (name, span, item) in section.entries() {
        let has = |key: &str| item.get_ref().get(key).is_some();
        let is_like_service =
            [container::IMAGE.name, container::BUILD.name, provider::PROVIDES.name]
                .into_iter()
                .any(has)
                || !services.all.is_empty();
        if !(is_free(name) || (is_like_service && is_host_name(name))) {
            let title = format!("`{name}` cannot be the name of a service");
            let label = "needs lower-case letters and digits, and no name of another placeholder";
            section.report(ParseError::new(span, title, label));
        }
        // A job has no address.
        let is_job = services.all.iter().any(|it| it.is_job && it.kind.name == name)
            || has(kinds::SETUP.name);
        kinds.retain(|kind| *kind != name);
        kinds.extend((!is_job).then_some(name));
    }
    OF_MEMBERS.into_iter().chain(kinds.into_iter().filter(|name| is_free(name))).collect()
}

/// Reads `[system.secrets]`, and adds their names to the placeholders.
fn secrets<'a: 'n, 'n>(
    fields: &mut Fields<'a>,
    mut secrets: Secrets,
    names: &mut Vec<&'n str>,
) -> Secrets {
    let mut section = fields.section(keys::SECRETS.name);
    for (name, span, item) in section.entries() {
        section.keep(name, judge_new_name(name, span, names));
        let mut secret = Fields::of(item, section.path_of(name), section.findings);
        if let Some((key, item)) = secret.one_of(&[keys::ENV.name, keys::SECRET.name])
            && let Some(text) = secret.keep(key, value::words(item))
        {
            let source =
                if key == keys::ENV.name { Source::Variable(text) } else { Source::Marked(text) };
            secrets.name(name, source);
        }
        secret.finish();
        names.push(name);
    }
    secrets
}

/// Errors: a placeholder cannot have this name, or one has it already.
fn judge_new_name(name: &str, span: Span, taken: &[&str]) -> Result<(), ParseError> {
    let is_name = pieces(&format!("{{{name}}}")) == [Piece::Name(name)] && !name.contains(':');
    let is_taken = OF_MEMBERS.iter().chain(&OF_OPERATIONS).chain(taken).any(|known| *known == name);
    let title = format!("`{name}` cannot be the name of a placeholder");
    match (is_name, is_taken) {
        (true, false) => Ok(()),
        (true, true) => Err(ParseError::new(span, title, "another one has this name")),
        (false, _) => Err(ParseError::new(span, title, "use lower-case letters, digits and `_`")),
    }
}

/// Reports keys that are not allowed beside `item`, with the reason and the meaning of `item`.
fn exclude(fields: &mut Fields, keys: &[&'static str], item: &Item, (why, label): (&str, &str)) {
    for key in keys {
        if let Some(other) = fields.get(key) {
            let mistake =
                ParseError::new(other.span(), format!("`{key}` {why}"), "not allowed here");
            fields.report(mistake.related(item.span(), label));
        }
    }
}

/// Reads the names and addresses of a system that already runs.
fn members(fields: &mut Fields) -> Vec<(SmolStr, String)> {
    let Some(item) = fields.get(keys::MEMBERS.name) else { return Vec::new() };
    let why = ("is for systems that Wrack starts", "these members already run");
    exclude(fields, &KIND_KEYS, item, why);
    exclude(fields, &container::TABLE.names(), item, why);
    exclude(
        fields,
        &[keys::COMPOSE.name, kinds::ENVIRONMENT.name, kinds::FOLDER.name, kinds::SECTION.name],
        item,
        why,
    );
    let mut section = Fields::of(item, fields.path_of(keys::MEMBERS.name), fields.findings);
    let entries = section.entries().into_iter();
    let read =
        |(name, _, item)| Some((SmolStr::from(name), section.keep(name, value::words(item))?));
    entries.filter_map(read).collect()
}

/// Reads the proxies of a system that already runs.
fn proxies(fields: &mut Fields, nodes: &[SmolStr], is_given: bool) -> Option<Vec<Proxy>> {
    let item = fields.get(keys::PROXIES.name)?;
    if !is_given {
        let label = "only members that already run have proxies";
        fields.report(ParseError::new(item.span(), "`proxies` needs `members`", label));
    }
    let known: Vec<&str> = nodes.iter().map(SmolStr::as_str).collect();
    let member = |item: &Item| position("member", &value::name(item)?, item.span(), &known);
    let read = |mut proxy: Fields| {
        let at = proxy.parse(keys::PROXY_AT, value::words);
        let from = proxy.parse(keys::PROXY_FROM, member);
        let to = proxy.parse(keys::PROXY_TO, member);
        let target = proxy.parse(keys::PROXY_TARGET, value::words);
        proxy.finish();
        Some(Proxy { at: at?, from, to: to?, target })
    };
    Some(fields.list(keys::PROXIES.name).into_iter().filter_map(read).collect())
}

/// Reads the commands of the system's own faults, and of those that members which already run cannot get otherwise.
fn faults(
    fields: &mut Fields,
    kinds: &[Kind],
    names: &[&str],
    catalogue: &Catalogue,
) -> BTreeMap<SmolStr, Commands> {
    const COMMANDED: &[&str] =
        &[FaultKind::Crash.name(), FaultKind::Partition.name(), FaultKind::Pause.name()];
    let mut section = fields.section(keys::FAULTS.name);
    let mut faults = BTreeMap::new();
    for (name, span, item) in section.entries() {
        let may_replace = COMMANDED.contains(&name) || can_be_redefined(name);
        if !may_replace
            && (catalogue.fault(name).is_some()
                || name == UPGRADE
                || operator::defines(kinds, name))
        {
            let title = format!("commands cannot replace the fault `{name}`");
            section.report(ParseError::new(span, title, "give your fault another name"));
            continue;
        }
        let mut commands = Fields::of(item, section.path_of(name), section.findings);
        let inject = commands.parse(keys::INJECT, |item| filled(item, names));
        let heal = match COMMANDED.contains(&name) {
            true => commands.read_required(keys::HEAL.name, |item| filled(item, names)),
            false => commands.parse(keys::HEAL, |item| filled(item, names)),
        };
        commands.finish();
        faults.extend(inject.map(|inject| (name.into(), Commands { inject, heal })));
    }
    faults
}

/// A text whose placeholders are all known.
fn filled(item: &Item, known: &[&str]) -> Result<String, ParseError> {
    let text = value::words(item)?;
    judge_names(&text, item, known)?;
    Ok(text)
}

fn judge_names(text: &str, item: &Item, known: &[&str]) -> Result<(), ParseError> {
    pieces(text).into_iter().try_for_each(|piece| match piece {
        Piece::Name(name) if !known.contains(&name.trim_end_matches(ENCODED)) => {
            let title = format!("unknown placeholder `{{{name}}}`");
            Err(suggest(ParseError::new(item.span(), title, "no such placeholder"), name, known))
        }
        Piece::Each { template, .. } => judge_names(template, item, &OF_MEMBERS),
        _ => Ok(()),
    })
}

/// Reads a table of texts. Keys and values can contain placeholders.
fn texts_of(mut section: Fields, names: &[&str]) -> BTreeMap<String, String> {
    let mut texts = BTreeMap::new();
    for (name, _, item) in section.entries() {
        // The text is not trimmed, so the last line of a file keeps its line break.
        let text = value::text(value::unmarked(item)).and_then(|text| {
            judge_names(text, item, names)?;
            judge_names(name, item, names)?;
            Ok((name.to_owned(), text.to_owned()))
        });
        texts.extend(section.keep(name, text));
    }
    texts
}

/// `valid`, or the code of an anomaly.
fn expected(item: &Item, catalogue: &Catalogue) -> Result<Option<SmolStr>, ParseError> {
    let code = value::guarantee(item, catalogue, ("anomaly", &["valid"]))?;
    Ok(Some(code).filter(|code| code != "valid"))
}

fn codes(item: &Item, catalogue: &Catalogue) -> Result<Vec<SmolStr>, ParseError> {
    let code = |item: &Item| value::guarantee(item, catalogue, ("guarantee", &[]));
    value::list(item, "a list of guarantees", code)
}
