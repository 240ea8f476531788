//! Parses YAML into [`Node`]s. Aliases and `<<` are resolved, and every node has its place.

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle, ScanError, StrInput};

use super::node::{Entry, Node, Place, Tag, Value, Wrong};
use crate::imports::document::{self, Lines};

/// A few aliases can stand for any number of nodes.
const NODES_MAX: usize = 100_000;
/// The same for other files, which can hold all objects of a cluster.
const FOREIGN_NODES_MAX: usize = 2_000_000;
const MERGE: &str = "<<";

/// The documents of the file with this number.
///
/// Errors: the first mistake.
pub(super) fn parse(text: &str, file: usize) -> Result<Vec<Node>, Wrong> {
    parse_as(text, file, true)
}

fn parse_as(text: &str, file: usize, is_compose: bool) -> Result<Vec<Node>, Wrong> {
    let depth = if is_compose { 32 } else { 128 };
    let options = granit_parser::options! { flow_nesting_limit: depth, block_nesting_limit: depth };
    let parser = Parser::new_from_str_with_options(text, options);
    let mut tree = Tree { parser, text, file, is_compose, anchors: BTreeMap::new(), count: 0 };
    std::iter::from_fn(|| tree.node().transpose()).collect()
}

/// The documents of any YAML file.
///
/// Errors: the position of the first mistake.
pub(crate) fn documents(text: &str, lines: &Lines) -> Result<Vec<document::Node>, usize> {
    let nodes = parse_as(text, 0, false).map_err(|wrong| wrong.mistake.span.start)?;
    Ok(nodes.into_iter().map(|node| with_lines(node, lines)).collect())
}

fn with_lines(node: Node, lines: &Lines) -> document::Node {
    let entry = |it: Entry| {
        (
            it.key,
            document::Node { line: lines.at(it.place.span.start), ..with_lines(it.node, lines) },
        )
    };
    let value = match node.value {
        _ if node.tag == Tag::Foreign => document::Value::Computed,
        Value::Null => document::Value::Null,
        Value::Text(text) => document::Value::Text(text),
        Value::List(items) => {
            document::Value::List(items.into_iter().map(|item| with_lines(item, lines)).collect())
        }
        Value::Map(entries) => document::Value::Map(entries.into_iter().map(entry).collect()),
    };
    document::Node { line: lines.at(node.place.span.start), value }
}

struct Tree<'a> {
    parser: Parser<'a, StrInput<'a>>,
    text: &'a str,
    file: usize,
    /// Whether it refuses what Compose does: other tags, and keys that are repeated or are not text.
    is_compose: bool,
    /// The nodes with anchors, each with the number of nodes in it.
    anchors: BTreeMap<usize, (Node, usize)>,
    count: usize,
}

impl Tree<'_> {
    /// The next node; `None` at the end of a collection or of the file.
    fn node(&mut self) -> Result<Option<Node>, Wrong> {
        let before = self.count;
        while let Some(next) = self.parser.next_event() {
            let (event, span) = next.map_err(|error| self.invalid(&error))?;
            let place = Place { file: self.file, span: span.byte_range().unwrap_or(0..0) };
            let (value, anchor, tag) = match event {
                Event::Scalar { value, style, anchor_id, tag, .. } => {
                    let is_text =
                        tag.as_ref().is_some_and(|tag| tag.is_yaml_core_schema_tag("str"));
                    let is_plain = matches!(style, ScalarStyle::Plain { .. });
                    (scalar(&value, is_plain && !is_text), anchor_id, tag)
                }
                Event::SequenceStart { anchor_id, tag, .. } => {
                    (Value::List(self.items()?), anchor_id, tag)
                }
                Event::MappingStart { anchor_id, tag, .. } => {
                    (Value::Map(self.entries()?), anchor_id, tag)
                }
                Event::Alias { anchor_id, .. } => return self.alias(anchor_id, &place).map(Some),
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } | Event::StreamEnd { .. } => {
                    break;
                }
                _ => continue,
            };
            let tag = match tag.filter(|tag| tag.is_custom()).map(|tag| tag.original()).as_deref() {
                None | Some("!") => Tag::None,
                Some("!reset") => Tag::Reset,
                Some("!override") => Tag::Override,
                // In Home Assistant, Ansible or CloudFormation, such a tag is a function. On a table, it can also name a type.
                Some(_) if !self.is_compose && matches!(value, Value::Map(_)) => Tag::None,
                Some(_) if !self.is_compose => Tag::Foreign,
                Some(other) => {
                    let wrong = place.wrong(format!("unknown tag `{other}`"), "has this tag");
                    return Err(wrong.help(
                        "there are `!reset` and `!override`; put a text with `!` in quotes",
                    ));
                }
            };
            let node = Node { value, place, tag };
            self.count += 1;
            self.anchors
                .extend((anchor > 0).then(|| (anchor, (node.clone(), self.count - before))));
            return Ok(Some(node));
        }
        Ok(None)
    }

    fn alias(&mut self, anchor: usize, place: &Place) -> Result<Node, Wrong> {
        let circle = || place.wrong("an alias stands inside its own anchor", "leads in a circle");
        let (node, count) = self.anchors.get(&anchor).ok_or_else(circle)?;
        self.count += count;
        let most = if self.is_compose { NODES_MAX } else { FOREIGN_NODES_MAX };
        if self.count > most {
            let title = format!("with its aliases, the file has more than {most} values");
            return Err(place.wrong(title, "too large from here on"));
        }
        Ok(node.clone())
    }

    fn items(&mut self) -> Result<Vec<Node>, Wrong> {
        std::iter::from_fn(|| self.node().transpose()).collect()
    }

    /// Own entries take precedence over those of `<<`, and among these the earlier ones.
    fn entries(&mut self) -> Result<Vec<Entry>, Wrong> {
        let (mut entries, mut merged) = (Vec::<Entry>::new(), Vec::new());
        while let Some(key) = self.node()? {
            let node = self.node()?.unwrap_or_else(|| key.with(Value::Null));
            if !self.is_compose && key.text().is_err() {
                continue;
            }
            let name =
                key.text().map_err(|wrong| wrong.help("put a text with `{` or `[` in quotes"))?;
            if name == MERGE {
                for other in node.items() {
                    merged.extend(other.all_entries()?.iter().cloned());
                }
            } else if self.is_compose && entries.iter().any(|entry| entry.key == name) {
                return Err(key
                    .place
                    .wrong(format!("`{name}` is set twice"), "remove one of them"));
            } else {
                entries.push(Entry { key: name.to_owned(), place: key.place, node });
            }
        }
        for entry in merged {
            if !entries.iter().any(|own| own.key == entry.key) {
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    fn invalid(&self, error: &ScanError) -> Wrong {
        let at = self.text.char_indices().nth(error.marker().index());
        let at = at.map_or(self.text.len(), |(at, _)| at);
        let place = Place { file: self.file, span: at..at + 1 };
        let wrong = place.wrong(format!("invalid YAML: {}", error.info()), "here");
        // Text from a web page has them, and they look like spaces.
        match self.text.lines().position(|line| line.contains('\u{a0}')) {
            Some(line) => {
                wrong.help(format!("line {} has a no-break space: type a plain one", line + 1))
            }
            None => wrong,
        }
    }
}

/// Numbers stay as they are written.
fn scalar(text: &str, is_plain: bool) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" if is_plain => Value::Null,
        "True" | "TRUE" | "False" | "FALSE" if is_plain => Value::Text(text.to_lowercase()),
        _ => Value::Text(text.to_owned()),
    }
}
