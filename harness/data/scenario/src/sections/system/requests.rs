//! Reads `[system.client]`: the requests of each function, or the program that sends them.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_history::catalogue::Catalogue;

use super::kinds::one_or_more;
use super::own::{self, Named};
use super::{call, filled, test_suite, watch};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::suggestion::{position, unknown};
use crate::system::own::OwnOperation;
use crate::system::watch::{WATCH, Watch};
use crate::system::{
    ACKNOWLEDGE, Access, Call, Carrier, DELETE, ISOLATIONS, Kind, LEADER, LOGIN, PREPARE,
    Procedure, SETTINGS, TRANSACTION, parts, uses,
};
use crate::value;

/// Placeholders that every operation has.
pub(super) const OF_OPERATIONS: [&str; 3] = ["key", "value", "id"];
/// Keys of `[system.client]` that are not functions, in the order in which messages list them.
const CLIENT_KEYS: &[&str] = &[
    call::URL.name,
    COMMAND.name,
    FUNCTIONS.name,
    TIMEOUT.name,
    REFUSED.name,
    TO.name,
    call::HEADERS.name,
    call::CERTIFICATES.name,
    call::OK.name,
    IDEMPOTENT.name,
    ISOLATION.name,
    LARGEST_VALUE.name,
];
const MICRO_OPERATIONS: [&str; 3] = [APPEND.name, READ.name, WRITE.name];

const ISOLATION_FORM: Form = Form::Named {
    name: "isolation",
    doc: "An isolation level of SQL.",
    form: &Form::Choice(&ISOLATIONS),
};

const IDEMPOTENT: Key = Key::optional(
    "idempotent",
    Form::Flag,
    "Whether the system executes an operation once, however often its request arrives. Only then \
     are changes repeated.",
);
const ISOLATION: Key = Key::optional(
    "isolation",
    ISOLATION_FORM,
    "The isolation level of SQL. With `none`, each step commits by itself.",
);
/// How operations are sent. A function inherits these keys from the client.
const MANNER: Table = Table::of(&[IDEMPOTENT, ISOLATION]);

const STEPS: Key =
    Key::optional("steps", Form::List(&call::STEP_FORM), "Several requests, in their order.");
const READ: Key =
    Key::optional("read", Form::Recursive(call_form), "Only in `txn`: the requests of a read.");
const WRITE: Key =
    Key::optional("write", Form::Recursive(call_form), "Only in `txn`: the requests of a write.");
const APPEND: Key = Key::optional(
    "append",
    Form::Recursive(call_form),
    "Only in `txn`: the requests of an append.",
);
const CALL_FORM: Form = Form::Named {
    name: "call",
    doc: "The request of a function, or its steps.",
    form: &Form::Table(&Table::of(&[STEPS, READ, WRITE, APPEND]).including(&[
        call::STEP,
        MANNER,
        own::TABLE,
    ])),
};

fn call_form() -> Form {
    CALL_FORM
}

const WATCH_OR_CALL_FORM: Form = Form::Named {
    name: "watch_or_call",
    doc: "A stream, or an operation of your own with this name.",
    form: &Form::AnyOf(&[watch::WATCH_FORM, CALL_FORM]),
};

const TO: Key = Key::optional(
    "to",
    form::TEXTS,
    "The services to which clients send requests; all members if absent.",
);
const COMMAND: Key = Key::optional(
    "command",
    form::PLAIN_WORDS,
    "A program that reads operations and writes results, each as a line of JSON.",
);
const FUNCTIONS: Key = Key::optional(
    "functions",
    Form::List(&form::PLAIN_WORDS),
    "The functions that this program supports; read, write and cas if absent.",
);
const TIMEOUT: Key = Key::optional(
    "timeout",
    form::DURATION,
    "The timeout of an operation; the scenario's timeout if absent.",
);
const REFUSED: Key = Key::optional(
    "refused",
    Form::List(&call::CODE_FORM),
    "Statuses and error codes that guarantee that a request had no effect and will have none.",
);
const LARGEST_VALUE: Key = Key::optional(
    "largest_value",
    form::PLAIN_WORDS,
    "Values are texts of up to this size, such as `1MB`; small numbers if absent.",
);
const WATCH_KEY: Key = Key::optional(WATCH, WATCH_OR_CALL_FORM, "A stream that reports changes.");
const TABLE: Table =
    Table::of(&[TO, COMMAND, FUNCTIONS, TIMEOUT, REFUSED, LARGEST_VALUE, WATCH_KEY])
        .including(&[call::SERVER, MANNER])
        .with_others(&CALL_FORM);
const SYSTEM_CLIENT_FORM: Form = Form::Named {
    name: "system_client",
    doc: "How clients send operations: `url` with a request for each function, or `command`.",
    form: &Form::Table(&TABLE),
};

pub(crate) const SECTION: Key = Key::optional(
    "client",
    SYSTEM_CLIENT_FORM,
    "How clients send operations; systems with `tests`, and programs that speak Maelstrom's \
     protocol, can omit it.",
);

/// Reads `[system.client]`. Also returns what queries without a URL of their own inherit from it.
pub(super) fn client(
    fields: &mut Fields,
    kinds: &[Kind],
    names: &[&str],
    catalogue: &Catalogue,
) -> Option<(Access, Call)> {
    let programs = kinds.iter().filter(|kind| kind.provider.is_none());
    let all = Vec::from_iter(programs.flat_map(|kind| kind.members.clone()));
    if fields.get(SECTION.name).is_none() && fields.get(test_suite::SECTION.name).is_some() {
        let by = Carrier::Requests { procedures: BTreeMap::new(), refused: Vec::new() };
        let to = if all.is_empty() { vec![0] } else { all };
        return Some((Access { to, by, ..Access::default() }, Call::default()));
    }
    let mut client = fields.required_section(SECTION.name);
    let timeout_ns = client.parse(TIMEOUT, value::duration);
    let to = client.parse(TO, |item| members(item, kinds));
    let to = to.or((!all.is_empty()).then_some(all));
    let is_idempotent = client.parse(IDEMPOTENT, value::flag).unwrap_or(false);
    let largest_value = client.parse(LARGEST_VALUE, value::value_size);
    let mut reader = Reader::default();
    let by = match client.get(COMMAND.name) {
        Some(item) => {
            client.one_of(&[call::URL.name, COMMAND.name])?;
            let command = client.keep(COMMAND.name, filled(item, names))?;
            Carrier::Command { command, functions: reader.of_program(&mut client, catalogue) }
        }
        None => {
            let refused = client.parse(REFUSED, call::codes).unwrap_or_default();
            reader.read(&mut client, names, catalogue);
            if reader.procedures.is_empty() {
                client.one_of(&[call::URL.name, COMMAND.name])?;
            }
            Carrier::Requests { procedures: reader.procedures, refused }
        }
    };
    let (own, watch) = (reader.own, reader.watch);
    let mut access = Access { timeout_ns, own, largest_value, watch, by, ..Access::default() };
    if access.has(DELETE) && !client.get(DELETE).is_some_and(own::is_marked) {
        access.adopt_delete();
    }
    watch::judge_fit(&mut client, &access);
    client.finish();
    access.to = to?;
    let is_so = |name: &SmolStr| reader.idempotent.get(name).copied().unwrap_or(is_idempotent);
    access.idempotent =
        access.functions().into_iter().chain(access.own.keys().cloned()).filter(is_so).collect();
    Some((access, without(reader.base, &OF_OPERATIONS)))
}

/// The members of one kind, or of several.
fn members(item: &Item, kinds: &[Kind]) -> Result<Vec<usize>, ParseError> {
    // The only kind of a system has no name.
    let known = Vec::from_iter(kinds.iter().map(|kind| &*kind.name).filter(|it| !it.is_empty()));
    let mut members = BTreeSet::new();
    for item in one_or_more(item) {
        let kind = position("service", &value::name(item)?, item.span(), &known)?;
        members.extend(kinds[kind].members.clone());
    }

    match members.is_empty() {
        true => Err(ParseError::new(item.span(), "an empty list", "name at least one service")),
        false => Ok(members.into_iter().collect()),
    }
}

/// All functions that the workloads use.
fn known_functions(catalogue: &Catalogue) -> Vec<&'static str> {
    let all = catalogue.workloads.iter().flat_map(|workload| workload.functions.iter().copied());
    all.collect::<BTreeSet<_>>().into_iter().collect()
}

/// Reads the requests of all functions.
#[derive(Default)]
struct Reader {
    /// What all requests inherit.
    base: Call,
    isolation: Option<SmolStr>,
    procedures: BTreeMap<SmolStr, Procedure>,
    /// The functions that say whether they are idempotent.
    idempotent: BTreeMap<SmolStr, bool>,
    own: BTreeMap<SmolStr, OwnOperation>,
    watch: Option<Watch>,
}

impl Reader {
    /// Reads the functions of a client program. An own operation can have a table with `weight` and `draw`.
    fn of_program(&mut self, client: &mut Fields, catalogue: &Catalogue) -> Vec<SmolStr> {
        let known = [&known_functions(catalogue)[..], &[ACKNOWLEDGE, LEADER, PREPARE]].concat();
        let mut functions = client.parse(FUNCTIONS, |item| {
            value::list(item, "a list of functions", |item| Ok((value::name(item)?, item.span())))
        });
        let usual = || ["cas", "read", "write"].map(|name| (name.into(), 0..0)).into();
        let functions = functions.get_or_insert_with(usual);
        for (name, span) in functions.iter() {
            let key = &*name.to_string().leak();
            let table = client.get(key);
            if name == WATCH && table.is_some_and(watch::is_stream) {
                self.watch = watch::of_program(client.section(WATCH));
                continue;
            }
            let named = Named { name, span: span.clone(), is_marked: table.is_some() };
            if client.accept(named.is_own(&known, &[])) == Some(true) {
                let mut fields = client.section(key);
                self.own.insert(name.clone(), own::read(&mut fields, &mut Vec::new()));
                fields.finish();
            }
        }
        functions.iter().map(|(name, _)| name.clone()).collect()
    }

    fn read(&mut self, client: &mut Fields, names: &[&str], catalogue: &Catalogue) {
        let of_login = client.get(LOGIN).map(kept_in).unwrap_or_default();
        let of_receive = client.get("receive").map(kept_in).unwrap_or_default();
        let common = [names, &OF_OPERATIONS, &of_login].concat();
        self.base = call::inherited(client, &Call::default(), &common);
        self.isolation = client.choice(ISOLATION);
        let known =
            [CLIENT_KEYS, &known_functions(catalogue), &[ACKNOWLEDGE, LOGIN, PREPARE]].concat();
        let entries = client.entries();
        let given = Vec::from_iter(entries.iter().map(|(name, ..)| *name));
        let of_all = Vec::from_iter(entries.iter().flat_map(|(.., item)| kept_in(item)));
        for (name, span, item) in
            entries.into_iter().filter(|(name, ..)| !CLIENT_KEYS.contains(name))
        {
            if name == WATCH && watch::is_stream(item) {
                let fields = Fields::of(item, client.path_of(name), client.findings);
                let base = without(self.base.clone(), &["value"]);
                let names = [names, &["key", "id"], &of_login].concat();
                self.watch = watch::of_requests(fields, &base, &names, &mut self.procedures);
                continue;
            }
            let is_own = match item.get_ref().is_table() || known.contains(&name) {
                true => {
                    Named { name, span, is_marked: own::is_marked(item) }.is_own(&known, &given)
                }
                false => Err(unknown("key or function", name, span, &known)),
            };
            let Some(is_own) = client.accept(is_own) else { continue };
            let (base, mut names) = match name {
                LOGIN => {
                    let unknown_yet = [&OF_OPERATIONS[..], &of_login].concat();
                    (without(self.base.clone(), &unknown_yet), [names, &["id"]].concat())
                }
                PREPARE => (self.base.clone(), [&common, &SETTINGS[..]].concat()),
                ACKNOWLEDGE => (self.base.clone(), [&common[..], &of_receive].concat()),
                _ => (self.base.clone(), common.clone()),
            };
            let mut fields = Fields::of(item, client.path_of(name), client.findings);
            if is_own {
                names.extend(&of_all);
                self.own.insert(name.into(), own::read(&mut fields, &mut names));
            }
            self.function(name, &mut fields, &base, &names);
            fields.finish();
        }
    }

    fn function(&mut self, name: &str, fields: &mut Fields, outer: &Call, names: &[&str]) {
        let is_idempotent = fields.parse(IDEMPOTENT, value::flag);
        self.idempotent.extend(is_idempotent.map(|is_idempotent| (name.into(), is_idempotent)));
        let isolation = fields.choice(ISOLATION);
        let isolation = isolation.or_else(|| self.isolation.clone());
        let mut add = |name: &str, fields: &mut Fields, outer: &Call| {
            let parts = if self.own.contains_key(name) { &[] } else { parts(name) };
            let steps = steps(fields, outer, &[names, parts].concat());
            if name != "read" && steps.iter().any(|call| call.next_page.is_some()) {
                let key = if fields.get(STEPS.name).is_some() {
                    STEPS.name
                } else {
                    call::NEXT_PAGE.name
                };
                let place = fields.place_of(key);
                let mistake =
                    ParseError::new(place, "only `read` can have `next_page`", "remove it");
                fields.report(mistake.help("a `poll` gets its pages by `{offset}`"));
            }
            self.procedures.insert(name.into(), Procedure { steps, isolation: isolation.clone() });
        };
        let micro = |part: &'static str| Some((part, fields.get(part)?));
        let micros = MICRO_OPERATIONS.into_iter().filter(|_| name == TRANSACTION);
        let micros: Vec<_> = micros.filter_map(micro).collect();
        if micros.is_empty() {
            return add(name, fields, outer);
        }
        let base = call::inherited(fields, outer, names);
        for (part, item) in micros {
            let mut micro = Fields::of(item, fields.path_of(part), fields.findings);
            add(&format!("{name}.{part}"), &mut micro, &base);
            micro.finish();
        }
    }
}

/// Reads `steps`, or the table itself as the only step. Each step knows what the earlier ones keep.
fn steps(fields: &mut Fields, outer: &Call, names: &[&str]) -> Vec<Call> {
    let mut names = names.to_vec();
    let base = call::inherited(fields, outer, &names);
    let Some(item) = fields.get(STEPS.name) else {
        return call::step(fields, base, &names).into_iter().collect();
    };
    let tables = item.get_ref().as_array().map_or(&[][..], |tables| tables);
    if item.get_ref().as_array().is_some() && tables.is_empty() {
        fields.report(ParseError::new(
            item.span(),
            "`steps` is empty",
            "write at least one request",
        ));
    }
    let mut calls = Vec::new();
    for (mut step, table) in fields.list(STEPS.name).into_iter().zip(tables) {
        let base = call::inherited(&mut step, &base, &names);
        calls.extend(call::step(&mut step, base, &names));
        names.extend(kept_in(table));
        step.finish();
    }
    calls
}

/// The placeholders that a request, or its steps, keep.
fn kept_in<'a>(item: &'a Item<'a>) -> Vec<&'a str> {
    let of = |key: &str| item.get_ref().get(key).map(|item| item.get_ref());
    let own = of(call::KEEP.name).and_then(|keep| keep.as_table()).into_iter().flatten();
    let steps = of(STEPS.name).and_then(|steps| steps.as_array()).into_iter().flatten();
    own.map(|(name, _)| name.get_ref().as_ref()).chain(steps.flat_map(kept_in)).collect()
}

/// The same without the header fields that need one of these placeholders.
fn without(mut call: Call, names: &[&str]) -> Call {
    call.headers.retain(|_, text| !names.iter().any(|name| uses(text, name)));
    call
}
