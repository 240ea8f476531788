//! Checks that the readers and the writer cover exactly the declared keys.

use std::cell::RefCell;
use std::collections::BTreeSet;

use serde_json::Value;
use wrack_history::MetricId;
use wrack_history::action::ActionKind;
use wrack_history::catalogue::{Catalogue, MetricInfo, ParameterKind};

use crate::form::{self, Form};
use crate::key::Key;
use crate::sections::{ROOT, action, comparison, fault, regression, slo, swarm, system, variants};
use crate::{Remarks, Scenario, target, testing};

/// Together with the example of the reference page, these files have every table, and give every
/// key that is written a value other than its default.
const FILES: [&str; 6] = [
    include_str!("../../tests/every-key/architecture.toml"),
    include_str!("../../tests/every-key/data.toml"),
    include_str!("../../tests/every-key/design.toml"),
    include_str!("../../tests/every-key/members.toml"),
    include_str!("../../tests/every-key/programs.toml"),
    include_str!("../../tests/every-key/system.toml"),
];

/// Keys that the writer omits on purpose, with the keys inside them.
const NOT_WRITTEN: &[Key] = &[
    crate::imports::kubernetes::KUBERNETES,
    // These are resolved while the file is read.
    action::condition::ENDPOINT,
    action::condition::SERVICE,
    comparison::ALTERNATIVE,
    comparison::ALTERNATIVES,
    comparison::COMPARE,
    comparison::SET,
    fault::CALL,
    form::SECRET,
    crate::imports::ARCHITECTURE,
    crate::imports::IMPORTED,
    slo::OPENSLO,
    slo::place::ENDPOINT,
    swarm::WITHOUT,
    // These belong to one command line.
    regression::POINTS,
    regression::VARIATION,
    variants::VARIANT,
    // This is copied as text, except for programs that speak Maelstrom's protocol.
    system::SECTION,
];

/// Prefixes of the paths that readers request although no table declares them.
const UNDECLARED: &[&str] = &[
    // Requested only to explain why an action cannot set them.
    "action.capacity",
    "action.client.",
    "action.disk",
    "action.network",
    // The workload reader looks for regions beside every workload.
    "swarm.load.regions",
    // Declared as `Form::Any`.
    "system.client.watch.resume.",
];

thread_local! {
    /// The tables and keys that readers have requested, while a test records them.
    static REQUESTS: RefCell<Option<Vec<(String, &'static str)>>> = const { RefCell::new(None) };
}

pub(crate) fn note_request(table: &str, key: &'static str) {
    REQUESTS.with_borrow_mut(|requests| {
        if let Some(requests) = requests {
            requests.push((table.to_owned(), key));
        }
    });
}

/// Keys by name and description, because different tables have keys of the same name.
type KeySet = BTreeSet<(&'static str, &'static str)>;

fn catalogue() -> Catalogue {
    const BUDGET_SPENT: &MetricInfo = &MetricInfo {
        name: MetricId::BudgetSpent.name(),
        doc: "",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    };
    let mut catalogue = testing::catalogue();
    catalogue.metrics.push(BUDGET_SPENT);
    catalogue
}

fn read(text: &str) -> Scenario {
    crate::read("a.toml", text, &catalogue()).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

fn read_all() -> Vec<Scenario> {
    FILES.into_iter().chain([testing::example()]).map(read).collect()
}

fn keys_at(path: &[&str]) -> KeySet {
    let keys = match path {
        // The catalogue declares the target of a fault, but this crate declares its forms.
        ["fault", _, "target", rest @ ..] => target::FORM.keys_at(rest),
        _ => Form::Table(&ROOT).keys_at(path),
    };
    keys.iter().map(|key| (key.name, key.doc)).collect()
}

/// Every key inside `form`, except the skipped ones and the keys inside those.
fn declared(form: Form, skipped: &[Key]) -> KeySet {
    let table = match form.element() {
        Form::Table(table) | Form::Catalogued(table, _) => table,
        Form::AnyOf(forms) => {
            return forms.iter().flat_map(|form| declared(*form, skipped)).collect();
        }
        _ => return KeySet::new(),
    };
    let mut keys = table.others.map(|form| declared(*form, skipped)).unwrap_or_default();
    for key in table.all_keys() {
        if !skipped.iter().any(|other| other.name == key.name && other.doc == key.doc) {
            keys.insert((key.name, key.doc));
            keys.extend(declared(key.form, skipped));
        }
    }
    keys
}

/// The declared keys that occur in the value at `path`.
fn present(value: &Value, path: &[&str]) -> KeySet {
    let mut keys = keys_at(path);
    for (name, entry) in value.as_object().into_iter().flatten() {
        keys.extend(present(entry, &[path, &[name]].concat()));
    }
    for item in value.as_array().into_iter().flatten() {
        keys.extend(present(item, &[path, &["0"]].concat()));
    }
    keys
}

/// Whether the catalogue declares this key for a table with this name.
fn is_parameter(table: &str, key: &str) -> bool {
    let catalogue = catalogue();
    let lists: Vec<_> = match table {
        "design" | "parameters" => catalogue.designs.iter().map(|info| info.parameters).collect(),
        // A store takes the parameters of its design.
        "etcd" => catalogue.designs.iter().map(|info| info.parameters).collect(),
        "workload" => catalogue.workloads.iter().map(|info| info.parameters).collect(),
        "fault" => catalogue.faults.iter().map(|info| info.parameters).collect(),
        "guarantee" => catalogue.guarantees.iter().map(|info| info.parameters).collect(),
        "action" => ActionKind::ALL.map(|kind| kind.info().parameters).into(),
        _ => return false,
    };
    lists.concat().iter().any(|info| info.name == key)
}

#[test]
fn readers_request_exactly_the_declared_keys() {
    REQUESTS.set(Some(Vec::new()));
    read_all();
    // These are taken from the TOML document directly.
    let skipped = [comparison::SET, crate::imports::IMPORTED, form::SECRET, system::keys::COMPOSE];
    let skipped = [&skipped[..], &[crate::imports::kubernetes::KUBERNETES]].concat();
    let mut unread = declared(Form::Table(&ROOT), &skipped);
    let mut undeclared = BTreeSet::new();
    for (table, key) in REQUESTS.take().unwrap() {
        let path = Vec::from_iter(table.split_terminator('.').chain([key]));
        let keys = keys_at(&path);
        unread.retain(|key| !keys.contains(key));
        let table = crate::fields::key_path(&table);
        let names = Vec::from_iter(table.split('.').chain([key]));
        let in_catalogue = names.windows(2).any(|pair| is_parameter(pair[0], pair[1]));
        if keys.is_empty() && !in_catalogue {
            undeclared.insert(format!("{table}.{key}"));
        }
    }
    undeclared.retain(|path| !UNDECLARED.iter().any(|start| path.starts_with(start)));
    assert!(
        undeclared.is_empty() && unread.is_empty(),
        "missing from their `Table`: {undeclared:#?}\nnot read from tests/every-key: {unread:#?}"
    );
}

#[test]
fn the_writer_writes_every_declared_key() {
    let mut missing = declared(Form::Table(&ROOT), NOT_WRITTEN);
    missing.extend(declared(Form::Table(&system::programs::TABLE), &[]));
    for scenario in read_all() {
        let text = crate::write(&scenario, &catalogue(), &Remarks::default());
        // A written system always has virtual time, which members that already run cannot have.
        if scenario.system().is_none_or(|system| system.addresses.is_empty()) {
            assert_eq!(crate::write(&read(&text), &catalogue(), &Remarks::default()), text);
        }
        let written = present(&toml::from_str(&text).unwrap(), &[]);
        missing.retain(|key| !written.contains(key));
    }
    assert!(missing.is_empty(), "set these in tests/every-key, and write them: {missing:#?}");
}

#[test]
fn the_schema_accepts_every_declared_key() {
    let validator = jsonschema::draft202012::new(&crate::schema(&catalogue())).unwrap();
    for text in FILES {
        validator.validate(&toml::from_str(text).unwrap()).unwrap();
    }
}
