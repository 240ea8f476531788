//! Selects one value of a configuration file. It is selected by name, so that an unrelated edit cannot make it another one.

use std::borrow::Cow;

use serde_json_path::{JsonPath, PathElement};

use super::document::{Node, Value, is_secret};
use crate::suggestion::{nearest, quoted};

/// The fields by which the items of a list are known.
const NAME_FIELDS: [&str; 4] = ["name", "Name", "id", "key"];

/// Why a value cannot be selected.
pub(super) struct Problem {
    pub title: String,
    pub help: String,
}

/// What a key has selected.
pub(super) enum Selected<'a> {
    Text {
        text: &'a str,
        line: usize,
    },
    /// The file does not set it. `line` is that of the table in which it would be, unless that is missing as well.
    Absent {
        line: usize,
        problem: Problem,
    },
}

fn problem(title: String, help: impl Into<String>) -> Problem {
    Problem { title, help: help.into() }
}

/// The documents to search: the Kubernetes object with this name, or else all.
pub(super) fn documents<'a>(
    all: &'a [Node],
    object: Option<&str>,
    file: &str,
) -> Result<Vec<&'a Node>, Problem> {
    let names = Vec::from_iter(all.iter().filter_map(Node::object_name));
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let Some(object) = object else {
        return match names[..] {
            [first, _, ..] => Err(problem(
                format!("{file} has {} objects, so the reference is ambiguous", names.len()),
                format!("say which one you mean, as in `object = \"{first}\"`"),
            )),
            _ => Ok(all.iter().collect()),
        };
    };
    if object.split('/').next().is_some_and(is_secret) {
        return Err(problem("Wrack never reads a Secret".into(), "move the value to a ConfigMap"));
    }
    let is_meant = |document: &&Node| {
        let name = document.object_name().unwrap_or_default();
        let namespace = document.text_at("metadata.namespace").unwrap_or("default");
        name.eq_ignore_ascii_case(object)
            || format!("{namespace}/{name}").eq_ignore_ascii_case(object)
    };
    let found = Vec::from_iter(all.iter().filter(is_meant));
    match found.len() {
        1 => Ok(found),
        0 => {
            let help = match nearest(object, &names)
                .or_else(|| names.iter().copied().find(|name| name.ends_with(object)))
            {
                Some(near) => format!("did you mean `{near}`?"),
                None => "write its kind and its name, as in \"Deployment/api\"".into(),
            };
            Err(problem(format!("{file} has no object `{object}`"), help))
        }
        count => Err(problem(
            format!("{file} has {count} objects `{object}`"),
            format!("add the namespace, as in \"production/{object}\""),
        )),
    }
}

/// The value under a dotted key or a JSONPath. All documents must agree on it.
pub(super) fn select<'a>(
    documents: &[&'a Node],
    key: &str,
    file: &str,
) -> Result<Selected<'a>, Problem> {
    let dotted = key.replace('[', ".").replace(']', "");
    let dotted = dotted.trim_start_matches('.');
    let mut search = Search::default();
    for document in documents {
        if key.starts_with('$') {
            search.found.extend(by_json_path(document, key)?.into_iter().map(Found::of));
        } else {
            search.visit(document, "", key);
            if dotted != key {
                search.visit(document, "", dotted);
            }
        }
    }
    if let Some(help) = search.by_position {
        return Err(problem(
            format!("`{key}` selects an item by its position, which an unrelated edit can change"),
            help,
        ));
    }
    let Some(first) = search.found.first() else {
        let line = search.deepest.as_ref().map_or(1, |(_, node)| node.line);
        return Ok(Selected::Absent { line, problem: search.missing(dotted, file) });
    };
    if let Some(other) = search.found.iter().find(|other| other.text != first.text) {
        let title = format!(
            "{file} has different values for `{key}`, in lines {} and {}",
            first.node.line, other.node.line
        );
        return Err(problem(
            title,
            "select one with a JSONPath, as in `$.routes[?@.path == '/pay'].timeout`, or move it into a file of its own",
        ));
    }
    let line = first.node.line;
    match (first.text, &first.node.value) {
        (Some(text), _) => Ok(Selected::Text { text, line }),
        (None, Value::Null) => Ok(Selected::Absent {
            line,
            problem: problem(format!("`{key}` in {file} is empty"), "add a `default`"),
        }),
        (None, Value::Computed) => Err(problem(
            format!("`{key}` in {file}:{line} is computed by another tool"),
            "name the file that has its final value",
        )),
        (None, _) => {
            let inner = children(first.node)
                .next()
                .map(|(name, _)| format!("did you mean `{dotted}.{name}`?"));
            Err(problem(
                format!("`{key}` in {file} is a table or a list, not a single value"),
                inner.unwrap_or("name a value inside it".into()),
            ))
        }
    }
}

struct Found<'a> {
    node: &'a Node,
    text: Option<&'a str>,
}

impl<'a> Found<'a> {
    /// A variable such as `{ name: X, value: 5s }` stands for its value.
    fn of(node: &'a Node) -> Self {
        let node = name_of(node).and_then(|_| node.get("value")).unwrap_or(node);
        Self { node, text: node.text() }
    }
}

/// Follows a dotted key. The names in a file can contain dots, so there can be several ways.
#[derive(Default)]
struct Search<'a> {
    found: Vec<Found<'a>>,
    /// The last node on the longest way that led nowhere, with its path.
    deepest: Option<(String, &'a Node)>,
    /// What to write in the place of a position.
    by_position: Option<String>,
}

impl<'a> Search<'a> {
    fn visit(&mut self, node: &'a Node, path: &str, rest: &str) {
        if self.deepest.as_ref().is_none_or(|(other, _)| other.len() < path.len()) {
            self.deepest = Some((path.into(), node));
        }
        let mut is_named = false;
        for (name, child) in children(node) {
            let Some(after) = rest.strip_prefix(&*name) else { continue };
            if after.is_empty() {
                let assigned = child
                    .text()
                    .filter(|_| !node.items().is_empty())
                    .and_then(|text| text.split_once('='));
                self.found.push(assigned.map_or_else(
                    || Found::of(child),
                    |(_, text)| Found { node: child, text: Some(text) },
                ));
            } else if let Some(after) = after.strip_prefix('.') {
                self.visit(child, &format!("{path}{name}."), after);
            } else {
                continue;
            }
            is_named = true;
        }
        let (first, after) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
        if let Some(item) = first
            .parse()
            .ok()
            .and_then(|position: usize| node.items().get(position))
            .filter(|_| !is_named)
        {
            self.by_position = Some(match name_of(item) {
                Some(name) => format!("use its name: `{path}{name}{after}`"),
                None => format!(
                    "select it by one of its fields, with a JSONPath such as `$.{}[?@.FIELD == 'VALUE']{after}`",
                    path.trim_end_matches('.')
                ),
            });
        }
    }

    fn missing(&self, key: &str, file: &str) -> Problem {
        let title = format!("{file} has no key `{key}`");
        let Some((path, node)) = &self.deepest else { return problem(title, "add a `default`") };
        let names = Vec::from_iter(children(node).map(|(name, _)| name));
        let names = Vec::from_iter(names.iter().map(|name| &**name));
        let rest = key.get(path.len()..).unwrap_or_default();
        let (first, after) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
        let near = nearest(rest, &names)
            .map(String::from)
            .or_else(|| Some(format!("{}{after}", nearest(first, &names)?)));
        let help = match near {
            Some(near) => format!("did you mean `{path}{near}`?"),
            None if path.is_empty() || names.is_empty() || names.len() > 10 => {
                "if the file can omit it, add a `default`".into()
            }
            None => format!(
                "`{}` has {}; if the file can omit the key, add a `default`",
                path.trim_end_matches('.'),
                quoted(&names)
            ),
        };
        problem(title, help)
    }
}

/// The entries of a table, or the items of a list that have a name. The only item of a list can also be called `0`.
fn children(node: &Node) -> impl Iterator<Item = (Cow<'_, str>, &Node)> {
    let is_alone = node.items().len() == 1;
    let items = node
        .items()
        .iter()
        .filter_map(move |item| Some((name_of(item).or(is_alone.then_some("0"))?.into(), item)));
    node.entries().iter().map(|(key, child)| (key.into(), child)).chain(items)
}

/// The name of an item such as `{ name: api }`, `X=5s` or `--timeout=5s`.
fn name_of(item: &Node) -> Option<&str> {
    let assigned = item.text().and_then(|text| text.split_once('=')).map(|(name, _)| name);
    assigned.or_else(|| NAME_FIELDS.iter().find_map(|field| item.get(field)?.text()))
}

fn by_json_path<'a>(document: &'a Node, key: &str) -> Result<Vec<&'a Node>, Problem> {
    let example = "as in `$.routes[?@.path == '/pay'].timeout`";
    let path = JsonPath::parse(key).map_err(|error| {
        problem(
            format!("`{key}` is not a JSONPath: {}", error.message()),
            format!("write it {example}"),
        )
    })?;
    let has_position = key.split('[').skip(1).any(|rest| {
        rest.trim_start().starts_with(|c: char| c.is_ascii_digit() || "-:".contains(c))
    });
    if has_position {
        return Err(problem(
            format!("`{key}` selects an item by its position, which an unrelated edit can change"),
            format!("use a filter, {example}"),
        ));
    }
    let step = |node: &'a Node, element: &PathElement<'_>| match element {
        PathElement::Name(name) => node.get(name),
        PathElement::Index(position) => node.items().get(*position),
    };
    let json = as_json(document);
    Ok(path
        .query_located(&json)
        .locations()
        .filter_map(|place| place.iter().try_fold(document, step))
        .collect())
}

fn as_json(node: &Node) -> serde_json::Value {
    match &node.value {
        Value::Null | Value::Computed => serde_json::Value::Null,
        Value::Text(text) => text
            .parse()
            .ok()
            .filter(|it: &serde_json::Value| it.is_number() || it.is_boolean())
            .unwrap_or_else(|| text.as_str().into()),
        Value::List(items) => items.iter().map(as_json).collect(),
        Value::Map(entries) => {
            entries.iter().map(|(key, child)| (key.clone(), as_json(child))).collect()
        }
    }
}
