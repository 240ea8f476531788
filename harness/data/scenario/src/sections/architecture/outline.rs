//! The names of an architecture's parts and endpoints, which are needed before any part can be read.

use std::collections::BTreeSet;

use toml::de::DeValue;
use wrack_architecture::{Architecture, DataId, PartId};
use wrack_history::SmolStr;
use wrack_history::call_graph::PartType;
use wrack_history::run::FINAL_READER;
use wrack_history::sort::OrderBy;

use super::{PARTS_MAX, SECTIONS, backends, service, tables};
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::overrides::is_bare;
use crate::parse_error::ParseError;
use crate::scope::client_number;
use crate::suggestion::{position, quoted, unknown};
use crate::value;

/// A part that has not been read yet.
pub(super) struct Declared<'a> {
    pub name: SmolStr,
    pub kind: PartType,
    /// The position of its name.
    pub span: Span,
    /// Its dotted path: `service.api`.
    pub path: String,
    pub item: &'a Item<'a>,
    /// The endpoints that take requests, sorted.
    pub endpoints: Vec<SmolStr>,
    /// The tables of a store, or the topics of a queue.
    pub members: Vec<SmolStr>,
}

/// All parts of a file. A [`PartId`] is a position among them.
pub(super) struct Outline<'a> {
    parts: Vec<Declared<'a>>,
    pub has_zones: bool,
}

impl<'a> Outline<'a> {
    /// `None` after a mistake that would cause many others.
    pub fn read(root: &mut Fields<'a>, has_zones: bool) -> Option<Self> {
        let before = root.findings.count();
        let mut outline = Self { parts: Vec::new(), has_zones };
        for (section, kind) in SECTIONS {
            let mut fields = root.section(section.name);
            let mut entries = fields.entries();
            entries.order_by(|(name, ..)| *name);
            for (name, span, item) in entries {
                root.accept(outline.check_name(name, &span));
                if outline.parts.len() == PARTS_MAX {
                    let title = format!("the architecture has more than {PARTS_MAX} parts");
                    let help = "describe equal services as one, and call it with `fan_out`";
                    root.report(ParseError::new(span, title, "too many").help(help));
                    return None;
                }
                let path = fields.path_of(name);
                outline.parts.push(Declared {
                    name: name.into(),
                    kind,
                    span,
                    path,
                    item,
                    endpoints: Vec::new(),
                    members: match kind {
                        PartType::Store => tables::names(item),
                        PartType::Queue => backends::topic_names(item),
                        _ => Vec::new(),
                    },
                });
            }
        }
        if outline.parts.is_empty() {
            let place = SECTIONS.iter().find_map(|(section, _)| root.get(section.name));
            let span = place.map_or(root.span.clone(), Item::span);
            let help = "name each part in its header, as in `[service.api]`";
            root.report(
                ParseError::new(span, "the architecture has no parts", "is empty").help(help),
            );
        }
        for id in (0..outline.parts.len()).map(PartId) {
            let endpoints = root.accept(outline.callable_endpoints(id, &mut Vec::new()))?;
            outline.parts[id.0].endpoints = endpoints.into_iter().collect();
        }
        (root.findings.count() == before).then_some(outline)
    }

    pub fn parts(&self) -> impl Iterator<Item = (PartId, &Declared<'a>)> {
        (0..).map(PartId).zip(&self.parts)
    }

    pub fn part(&self, id: PartId) -> &Declared<'a> {
        &self.parts[id.0]
    }

    /// What to underline if the architecture as a whole is wrong.
    pub fn span(&self) -> Span {
        self.parts[0].span.clone()
    }

    /// The part with this name.
    pub fn named(&self, name: &str, span: Span) -> Result<PartId, ParseError> {
        let names = Vec::from_iter(self.parts.iter().map(|part| part.name.as_str()));
        position("part", name, span, &names).map(PartId)
    }

    /// The part with this name, which must be of one of these types. `usage` starts the message if it is not: "`read` needs".
    pub fn find(
        &self,
        name: &str,
        span: Span,
        kinds: &[PartType],
        usage: &str,
    ) -> Result<PartId, ParseError> {
        let wanted = Vec::from_iter(kinds.iter().map(|kind| noun(*kind))).join(" or ");
        let Ok(id) = self.named(name, span.clone()) else {
            let fitting = self.parts.iter().filter(|part| kinds.contains(&part.kind));
            let names = Vec::from_iter(fitting.map(|part| part.name.as_str()));
            let what = if kinds.len() == 1 { section(kinds[0]) } else { "part" };
            let help =
                format!("to declare it, add a section such as `[{}.{name}]`", section(kinds[0]));
            return Err(unknown(what, name, span, &names).help(help));
        };
        let kind = self.part(id).kind;
        if kinds.contains(&kind) {
            return Ok(id);
        }
        let title = format!("{usage} {wanted}, but `{name}` is {}", noun(kind));
        let mistake = ParseError::new(span, title, format!("is {}", noun(kind)));
        Err(mistake.help(match kind {
            PartType::Store | PartType::Cache => {
                format!("use it with {{ read = \"{name}\" }} or {{ write = \"{name}\" }}")
            }
            PartType::Queue => format!("use it with {{ publish = \"{name}\" }}"),
            _ => format!("use it with {{ call = \"{name}\" }}"),
        }))
    }

    /// Like [`Self::find`], for the name in a value.
    pub(crate) fn find_item(
        &self,
        item: &Item,
        kinds: &[PartType],
        usage: &str,
    ) -> Result<PartId, ParseError> {
        self.find(value::text(item)?, item.span(), kinds, usage)
    }

    /// Like [`Self::find_item`], for a name that can also be `STORE.TABLE` or `QUEUE.TOPIC`.
    pub fn find_data(
        &self,
        item: &Item,
        kinds: &[PartType],
        usage: &str,
    ) -> Result<DataId, ParseError> {
        let name = value::text(item)?.split('.').next().unwrap_or_default();
        self.member(item, self.find(name, item.span(), kinds, usage)?)
    }

    /// The data that a name refers to, in a part of any type.
    pub fn any_data(&self, item: &Item) -> Result<DataId, ParseError> {
        let name = value::text(item)?.split('.').next().unwrap_or_default();
        self.member(item, self.named(name, item.span())?)
    }

    fn member(&self, item: &Item, part: PartId) -> Result<DataId, ParseError> {
        let Declared { name, kind, members, path, .. } = self.part(part);
        let what = if *kind == PartType::Queue { "topic" } else { "table" };
        let names = Vec::from_iter(members.iter().map(SmolStr::as_str));
        let index = match (value::text(item)?.split_once('.'), &names[..]) {
            (None, [] | [_]) => 0,
            (None, [first, ..]) => {
                let title = format!("`{name}` has several {what}s: {}", quoted(&names));
                let label = format!("name one, as in \"{name}.{first}\"");
                return Err(ParseError::new(item.span(), title, label));
            }
            (Some((_, member)), []) => {
                let title = format!("`{name}` has no {what}s");
                let mistake = ParseError::new(item.span(), title, format!("write \"{name}\""));
                return Err(match kind {
                    PartType::Store => {
                        mistake.help(format!("or add `{path}.table.{member} = {{}}`"))
                    }
                    PartType::Queue => {
                        mistake.help(format!("or add `{path}.topics = [\"{member}\"]`"))
                    }
                    _ => mistake,
                });
            }
            (Some((_, member)), _) => {
                position(&format!("{what} of `{name}`"), member, item.span(), &names)?
            }
        };
        Ok(DataId { part, index })
    }

    /// The services and balancers to which a balancer forwards.
    pub fn targets(&self, item: &Item) -> Result<Vec<PartId>, ParseError> {
        let kinds = &[PartType::Service, PartType::Balancer];
        let find = |name: &Item| self.find_item(name, kinds, "a balancer forwards to");
        let mut targets = match item.get_ref() {
            DeValue::Array(names) if !names.is_empty() => {
                names.iter().map(find).collect::<Result<_, _>>()?
            }
            DeValue::String(_) => vec![find(item)?],
            _ => return Err(value::mismatch(item, "the name of a service, or a list of names")),
        };
        targets.sort_unstable();
        targets.dedup();
        Ok(targets)
    }

    fn check_name(&self, name: &str, span: &Span) -> Result<(), ParseError> {
        let is_reserved = client_number(name).is_some() || name.starts_with(FINAL_READER);
        if is_reserved {
            return Err(ParseError::new(
                span.clone(),
                format!("`{name}` is the name of a client"),
                "rename it",
            ));
        }
        check_plain_name("a part", name, span)?;
        let Some(other) = self.parts.iter().find(|other| other.name == name) else { return Ok(()) };
        let title = format!("two parts have the name `{name}`");
        Err(ParseError::new(span.clone(), title, "rename one")
            .related(other.span.clone(), "the other one"))
    }

    /// The endpoints of a part that take requests. `path` has the balancers that led here.
    fn callable_endpoints(
        &self,
        id: PartId,
        path: &mut Vec<PartId>,
    ) -> Result<BTreeSet<SmolStr>, ParseError> {
        let part = self.part(id);
        if !part.endpoints.is_empty() {
            return Ok(part.endpoints.iter().cloned().collect());
        }
        if part.kind == PartType::Service {
            return Ok(service::callable_endpoints(&part.name, part.item));
        }
        let mut endpoints = BTreeSet::new();
        let Some(to) =
            part.item.get_ref().get(service::TO.name).filter(|_| part.kind == PartType::Balancer)
        else {
            return Ok(endpoints);
        };
        if let Some(start) = path.iter().position(|other| *other == id) {
            let names = path[start..].iter().chain([&id]).map(|id| self.part(*id).name.as_str());
            let title = format!("the calls form a cycle: {}", Vec::from_iter(names).join(" -> "));
            return Err(ParseError::new(to.span(), title, "a request would never end"));
        }
        path.push(id);
        for target in self.targets(to)? {
            endpoints.extend(self.callable_endpoints(target, path)?);
        }
        path.pop();
        Ok(endpoints)
    }
}

/// Names appear in dotted paths, in the names of nodes and in commands.
pub(super) fn check_plain_name(what: &str, name: &str, span: &Span) -> Result<(), ParseError> {
    if is_bare(name) && name.starts_with(|letter: char| letter.is_ascii_alphabetic()) {
        return Ok(());
    }
    let title = format!(
        "the name of {what} starts with a letter, and has only letters, digits, `-` and `_`"
    );
    Err(ParseError::new(span.clone(), title, "use a name such as `get-cart`"))
}

/// The caller and the callee that a text such as `api -> db` names.
pub(crate) fn call_between(
    item: &Item,
    architecture: &Architecture,
) -> Result<(PartId, PartId), ParseError> {
    let text = value::text(item)?;
    let calls = architecture.calls();
    let name = |id: PartId| &architecture.part(id).name;
    let known =
        Vec::from_iter(calls.iter().map(|(from, to)| format!("{} -> {}", name(*from), name(*to))));
    let known = Vec::from_iter(known.iter().map(String::as_str));
    let written = Vec::from_iter(text.split("->").map(str::trim)).join(" -> ");
    position("call", &written, item.span(), &known).map(|position| calls[position])
}

pub(super) fn noun(kind: PartType) -> &'static str {
    match kind {
        PartType::Balancer => "a balancer",
        PartType::Service => "a service",
        PartType::Cache => "a cache",
        PartType::Queue => "a queue",
        PartType::External => "an external dependency",
        PartType::Store => "a store",
        PartType::Relay => "a relay",
    }
}

fn section(kind: PartType) -> &'static str {
    SECTIONS.iter().find(|(_, other)| *other == kind).map_or("part", |(section, _)| section.name)
}
