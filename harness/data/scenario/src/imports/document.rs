//! A team's configuration file as a tree in which every value has its line. It can hold secrets, so no message quotes it.

use jsonc_parser::ast;
use jsonc_parser::common::Ranged;
use toml::de::{DeTable, DeValue};

use crate::dotenv::Dotenv;
use crate::fields::Item;

const FORMATS: &str = ".yaml, .yml, .json, .toml, .properties or .env";

#[derive(Clone, Debug)]
pub(crate) struct Node {
    /// The line of its key, or else of its first character.
    pub line: usize,
    pub value: Value,
}

#[derive(Clone, Debug)]
pub(crate) enum Value {
    Null,
    /// Numbers and flags are text, too.
    Text(String),
    /// Something that only another tool can compute, such as CloudFormation's `!Ref`.
    Computed,
    List(Vec<Node>),
    /// A key can occur more than once.
    Map(Vec<(String, Node)>),
}

impl Node {
    /// The last value under this key, which is the one that Kubernetes uses.
    pub fn get(&self, key: &str) -> Option<&Self> {
        let found = self.entries().iter().rfind(|(name, _)| name == key);
        found.map(|(_, node)| node).filter(|node| !matches!(node.value, Value::Null))
    }

    /// The value at a path such as `metadata.name`.
    pub fn at(&self, path: &str) -> Option<&Self> {
        path.split('.').try_fold(self, Self::get)
    }

    pub fn text(&self) -> Option<&str> {
        if let Value::Text(text) = &self.value { Some(text) } else { None }
    }

    pub fn text_at(&self, path: &str) -> Option<&str> {
        self.at(path)?.text()
    }

    pub fn items(&self) -> &[Self] {
        if let Value::List(items) = &self.value { items } else { &[] }
    }

    pub fn entries(&self) -> &[(String, Self)] {
        if let Value::Map(entries) = &self.value { entries } else { &[] }
    }

    /// `Deployment/api`, if it is a Kubernetes object.
    pub fn object_name(&self) -> Option<String> {
        Some(format!("{}/{}", self.text_at("kind")?, self.text_at("metadata.name")?))
    }
}

/// Finds the line of a position.
pub(crate) struct Lines(Vec<usize>);

impl Lines {
    pub fn of(text: &str) -> Self {
        Self(text.match_indices('\n').map(|(at, _)| at).collect())
    }

    pub fn at(&self, position: usize) -> usize {
        self.0.partition_point(|end| *end < position) + 1
    }
}

/// The documents of a file, with the items of a Kubernetes `List` in its place, and without Secrets.
///
/// Errors: what is wrong with the file, as the rest of a sentence about it.
pub(super) fn parse(file: &str, text: &str) -> Result<Vec<Node>, String> {
    let mut documents = Vec::new();
    for document in parse_format(file, text, &Lines::of(text))? {
        match document
            .get("items")
            .filter(|_| document.text_at("kind").is_some_and(|kind| kind.ends_with("List")))
        {
            Some(items) => documents.extend_from_slice(items.items()),
            None => documents.push(document),
        }
    }
    documents.retain(|it| {
        !matches!(it.value, Value::Null) && !it.text_at("kind").is_some_and(is_secret)
    });
    Ok(documents)
}

/// Whether objects of this kind hold secrets.
pub(super) fn is_secret(kind: &str) -> bool {
    kind.ends_with("Secret")
}

fn parse_format(file: &str, text: &str, lines: &Lines) -> Result<Vec<Node>, String> {
    let invalid = |format: &str, line: usize| format!("is not valid {format} in line {line}");
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file).to_lowercase();
    match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some("json" | "jsonc" | "json5") => {
            let parsed = jsonc_parser::parse_to_ast(text, &Default::default(), &Default::default());
            let parsed = parsed.map_err(|error| invalid("JSON", error.line_display()))?;
            Ok(parsed.value.iter().map(|value| of_json(value, lines)).collect())
        }
        Some("toml") => {
            let table = DeTable::parse(text).map_err(|error| {
                invalid("TOML", lines.at(error.span().map_or(0, |span| span.start)))
            })?;
            Ok(vec![of_toml(&Item::new(0..0, DeValue::Table(table.into_inner())), lines)])
        }
        Some("properties") => {
            Ok(vec![variables(properties(text).map_err(|line| invalid("properties", line))?)])
        }
        #[cfg(feature = "compose")]
        Some("yaml" | "yml") => crate::compose::yaml_documents(text, lines).map_err(|at| {
            let hint =
                if text.contains("{{") { ": if it is a template, render it first" } else { "" };
            invalid("YAML", lines.at(at)) + hint
        }),
        #[cfg(not(feature = "compose"))]
        Some("yaml" | "yml") => Err(format!("is YAML: {}", wrack_history::built_without!("cli"))),
        extension if extension == Some("env") || name.starts_with(".env") => {
            let assignments = Dotenv::assignments(text).into_iter().map(|(name, at, text)| {
                (
                    name,
                    Node { line: lines.at(at), value: text.map_or(Value::Computed, Value::Text) },
                )
            });
            Ok(vec![variables(assignments.collect())])
        }
        _ => Err(format!("has an unknown format: use {FORMATS}")),
    }
}

/// The last assignment to a variable counts.
fn variables(assignments: Vec<(String, Node)>) -> Node {
    let last = std::collections::BTreeMap::from_iter(assignments);
    Node { line: 1, value: Value::Map(last.into_iter().collect()) }
}

/// Errors: the line of the first mistake.
fn properties(text: &str) -> Result<Vec<(String, Node)>, usize> {
    let mut assignments = Vec::new();
    for line in java_properties::PropertiesIter::new(text.as_bytes()) {
        let line = line.map_err(|error| error.line_number().unwrap_or(1))?;
        let number = line.line_number();
        if let java_properties::LineContent::KVPair(key, text) = line.consume_content() {
            assignments.push((key, Node { line: number, value: Value::Text(text) }));
        }
    }
    Ok(assignments)
}

fn of_json(value: &ast::Value<'_>, lines: &Lines) -> Node {
    let entry = |it: &ast::ObjectProp<'_>| {
        (
            it.name.as_str().to_owned(),
            Node { line: lines.at(it.start()), ..of_json(&it.value, lines) },
        )
    };
    let converted = match value {
        ast::Value::StringLit(text) => Value::Text(text.value.to_string()),
        ast::Value::NumberLit(number) => Value::Text(number.value.into()),
        ast::Value::BooleanLit(flag) => Value::Text(flag.value.to_string()),
        ast::Value::NullKeyword(_) => Value::Null,
        ast::Value::Array(list) => {
            Value::List(list.elements.iter().map(|it| of_json(it, lines)).collect())
        }
        ast::Value::Object(object) => Value::Map(object.properties.iter().map(entry).collect()),
    };
    Node { line: lines.at(value.start()), value: converted }
}

fn of_toml(item: &Item<'_>, lines: &Lines) -> Node {
    let value = match item.get_ref() {
        DeValue::String(text) => Value::Text(text.to_string()),
        DeValue::Integer(number) => Value::Text(number.to_string()),
        DeValue::Float(number) => Value::Text(number.to_string()),
        DeValue::Boolean(flag) => Value::Text(flag.to_string()),
        DeValue::Datetime(time) => Value::Text(time.to_string()),
        DeValue::Array(items) => Value::List(items.iter().map(|it| of_toml(it, lines)).collect()),
        DeValue::Table(table) => Value::Map(
            table.iter().map(|(key, it)| (key.get_ref().to_string(), of_toml(it, lines))).collect(),
        ),
    };
    Node { line: lines.at(item.span().start), value }
}
