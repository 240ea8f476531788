//! Reads the fields of Kubernetes objects, and records each field that a result depends on, whether it is set or not.

use std::cell::RefCell;

use wrack_history::duration::{self, SECOND};
use wrack_history::gate::ImportedValue;

use crate::decimal;
use crate::imports::configuration::Problem;
use crate::imports::document::Node;
use crate::imports::scalar;

/// The fields that have been read, and the first one that was wrong.
#[derive(Default)]
pub(super) struct Reading {
    values: RefCell<Vec<ImportedValue>>,
    problem: RefCell<Option<Problem>>,
}

impl Reading {
    pub fn finish(&self) -> Result<Vec<ImportedValue>, Problem> {
        self.problem.take().map_or_else(|| Ok(self.values.take()), Err)
    }
}

/// A place in an object, which may be empty.
#[derive(Clone)]
pub(super) struct Field<'a> {
    reading: &'a Reading,
    pub file: &'a str,
    /// Such as `Deployment/api`.
    pub object: String,
    /// Its name in messages, without the levels that every object has.
    name: String,
    pub node: Option<&'a Node>,
    /// Its line, or that of the nearest table around it.
    line: usize,
}

impl<'a> Field<'a> {
    pub fn of(object: &'a Node, file: &'a str, reading: &'a Reading) -> Option<Self> {
        let line = object.get("kind")?.line;
        Some(Self {
            reading,
            file,
            object: object.object_name()?,
            name: String::new(),
            node: Some(object),
            line,
        })
    }

    /// `Deployment/api in deploy.yaml:3`.
    pub fn place(&self) -> String {
        format!("{} in {}:{}", self.object, self.file, self.line)
    }

    pub fn kind(&self) -> &str {
        self.object.split('/').next().unwrap_or_default()
    }

    /// The field under a key, which can contain dots.
    pub fn key(&self, key: &str) -> Self {
        let node = self.node.and_then(|node| node.get(key));
        let name = match key {
            "spec" | "template" | "containers" | "trafficPolicy" => self.name.clone(),
            _ => format!("{}.{key}", self.name).trim_start_matches('.').to_owned(),
        };
        Self { name, node, line: node.map_or(self.line, |node| node.line), ..self.clone() }
    }

    /// The field at a dotted path.
    pub fn at(&self, path: &str) -> Self {
        path.split('.').fold(self.clone(), |field, key| field.key(key))
    }

    /// The same field under another name, so that its values are recorded apart from those of its siblings.
    pub fn named(&self, name: &str) -> Self {
        Self { name: name.into(), ..self.clone() }
    }

    /// Refuses a key that is nearly one of these, as Kubernetes would. Otherwise its default would silently apply.
    pub fn refuse_misspelt(&self, keys: &[&str]) {
        for (key, _) in self.node.map_or(&[][..], Node::entries) {
            let is_close = |known: &&&str| strsim::damerau_levenshtein(key, known) <= 2;
            if let Some(meant) =
                keys.iter().find(is_close).filter(|_| !keys.contains(&key.as_str()))
            {
                self.key(key)
                    .refuse("is not a field of Kubernetes", &format!("did you mean `{meant}`?"));
            }
        }
    }

    pub fn items(&self) -> Vec<Self> {
        let items = self.node.map_or(&[][..], Node::items).iter();
        items.map(|item| Self { node: Some(item), line: item.line, ..self.clone() }).collect()
    }

    /// The text of a field that only identifies something. It is not recorded.
    pub fn label(&self, path: &str) -> Option<&'a str> {
        self.node?.text_at(path)
    }

    /// Records what this field has, under this name.
    pub fn record(&self, name: &str, text: Option<String>) {
        let value = ImportedValue {
            owner: self.object.clone(),
            name: name.into(),
            text,
            file: self.file.into(),
            line: self.line,
        };
        let mut values = self.reading.values.borrow_mut();
        if !values.iter().any(|other| other.is_same_setting(&value)) {
            values.push(value);
        }
    }

    pub fn refuse(&self, problem: &str, help: &str) {
        let title =
            format!("{}:{}: `{}` of {} {problem}", self.file, self.line, self.name, self.object);
        self.reading.problem.borrow_mut().get_or_insert(Problem { title, help: help.into() });
    }

    /// Whether the object has this table or value.
    pub fn is_set(&self) -> bool {
        self.record(&self.name, self.node.map(|_| ImportedValue::PRESENT.into()));
        self.node.is_some()
    }

    /// Its value, if it is set. Only text that `read` accepts is recorded.
    pub fn parse<T>(&self, expected: &str, read: impl Fn(&str) -> Option<T>) -> Option<T> {
        let text = self.node.and_then(Node::text);
        let value = text.and_then(read);
        if self.node.is_some() && value.is_none() {
            let is_template = text.is_none_or(|text| text.contains(['{', '$']));
            let help = if is_template {
                "if the file is a template, render it first"
            } else {
                "correct it in the manifest"
            };
            self.refuse(&format!("is not {expected}"), help);
        }
        self.record(&self.name, text.filter(|_| value.is_some()).map(String::from));
        value
    }

    pub fn choice(&self, names: &[&'static str]) -> Option<&'static str> {
        self.parse(&format!("one of {}", names.join(", ")), |text| {
            names.iter().copied().find(|name| *name == text)
        })
    }

    pub fn whole(&self) -> Option<i64> {
        self.parse("a whole number", |text| text.parse::<u32>().ok().map(i64::from))
    }

    /// Kubernetes treats most zeros as unset.
    pub fn positive(&self) -> Option<i64> {
        self.whole().filter(|number| *number > 0)
    }

    /// A duration such as `0.5s`. Istio treats zero as unset.
    pub fn duration(&self) -> Option<String> {
        self.parse("a duration such as `5s`", scalar::duration_ns)
            .filter(|ns| *ns > 0)
            .map(duration::format)
    }

    pub fn millicores(&self) -> Option<u64> {
        self.parse("a number of cores such as `2` or `250m`", |text| {
            decimal::millicores(&scalar::plain_number(text))
        })
        .filter(|count| *count > 0)
    }
}

pub(super) fn seconds(count: i64) -> String {
    duration::format(count.unsigned_abs() * SECOND)
}
