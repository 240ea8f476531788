//! Reads one request, with all that says how its response is interpreted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use wrack_history::SmolStr;

use super::{filled, judge_names};
use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::secret::is_placeholder;
use crate::suggestion::position;
use crate::system::{Call, Condition, NextPage, PROTOCOLS, protocol};
use crate::value;

const STATUSES: RangeInclusive<i64> = 100..=599;
const STATUSES_AND_EXIT_CODES: RangeInclusive<i64> = 0..=599;

/// Reads the keys that a table passes on to the requests in it, over those of the table around it.
pub(super) fn inherited(fields: &mut Fields, outer: &Call, names: &[&str]) -> Call {
    let mut call = Call { headers: outer.headers.clone(), ..Call::default() };
    call.url = fields.read("url", |item| url(item, names)).unwrap_or_else(|| outer.url.clone());
    let certificates = fields.read("certificates", |item| filled(item, names));
    call.certificates = certificates.or_else(|| outer.certificates.clone());
    call.ok = fields.read("ok", codes).unwrap_or_else(|| outer.ok.clone());
    let mut headers = fields.section("headers");
    for (name, span, item) in headers.entries() {
        if !name.chars().all(|c| c.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(c)) {
            let title = format!("`{name}` cannot be the name of a header field");
            headers.report(ParseError::new(span, title, "use letters, digits and `-`"));
        }
        let text = headers.keep(name, filled(item, names));
        call.headers.extend(text.map(|text| (name.to_ascii_lowercase(), text)));
    }
    call
}

/// Reads a request and the path of its value. `base` is what it has [`inherited`].
pub(super) fn query(fields: &mut Fields, base: Call, names: &[&str]) -> Option<Call> {
    let (key, item) = fields.one_of(&["request", "command"])?;
    let request = fields.keep(key, sent(item, names))?;
    let mut call = Call { request, is_program: key == "command", ..base };
    // The protocol of a URL that is a secret is not known here.
    let is_secret = is_placeholder(&call.url);
    if !call.is_program && protocol(&call.url).starts_with("http") {
        if !is_secret {
            fields.keep(key, judge_http(&call, item))?;
        }
        call.body = fields.read("body", |item| sent(item, names));
    }
    call.value = fields.read("value", paths).unwrap_or_default();
    Some(call)
}

/// Reads a request of a function.
pub(super) fn step(fields: &mut Fields, base: Call, names: &[&str]) -> Option<Call> {
    let call = query(fields, base, names);
    let is_program = fields.get("command").is_some();
    let code =
        |item: &Item| code(item, if is_program { STATUSES_AND_EXIT_CODES } else { STATUSES });
    let (absent, mismatch) = (fields.read("absent", code), fields.read("mismatch", code));
    let (keep, condition) = (kept(fields), condition(fields, names));
    let next_page = fields.get("next_page").and_then(|item| {
        fields.keep("next_page", judge_paged(call.as_ref()?, item))?;
        let mut section = fields.section("next_page");
        let next_page = next_page(&mut section);
        section.finish();
        next_page
    });
    Some(Call { keep, condition, absent, mismatch, next_page, ..call? })
}

fn next_page(fields: &mut Fields) -> Option<NextPage> {
    let parameter = fields.get("parameter");
    let (key, item) = fields.one_of(&["link", "cursor", "offset"])?;
    let text = fields.keep(key, value::words(item))?;
    if parameter.is_some() && key != "cursor" {
        fields.refuse("parameter", "is only for a `cursor`");
    }
    Some(match key {
        "link" => NextPage::Link(text),
        "offset" => NextPage::Offset(text),
        _ => NextPage::Cursor {
            path: text,
            parameter: fields.read_required("parameter", value::words)?,
        },
    })
}

fn judge_paged(call: &Call, item: &Item) -> Result<(), ParseError> {
    let is_http =
        !call.is_program && !call.url.is_empty() && protocol(&call.url).starts_with("http");
    if is_http && call.request.contains(" /") {
        return Ok(());
    }
    let mistake = ParseError::new(
        item.span(),
        "pages need HTTP",
        "needs a `url`, and a `request` with a path",
    );
    Err(mistake.help("for other protocols, let a command or a client program read all pages"))
}

/// Reads `is` or `at_least`.
pub(super) fn condition(fields: &mut Fields, names: &[&str]) -> Option<Condition> {
    let compared = |item: &Item| match value::value(item, i64::MAX)? {
        wrack_history::Value::Text(text) => judge_names(&text, item, names).map(|()| text.into()),
        value => Ok(serde_json::to_string(&value).expect("a value is plain data")),
    };
    let is = fields.read("is", compared).map(Condition::Is);
    let at_least = fields.read("at_least", compared).map(Condition::AtLeast);
    if is.is_some() && at_least.is_some() {
        fields.one_of(&["is", "at_least"]);
    }
    is.or(at_least)
}

fn kept(fields: &mut Fields) -> BTreeMap<String, String> {
    let mut section = fields.section("keep");
    let mut kept = BTreeMap::new();
    for (name, span, item) in section.entries() {
        section.keep(name, super::judge_new_name(name, span, &[]));
        let path = section.keep(name, value::text(item));
        kept.extend(path.map(|path| (name.to_owned(), path.to_owned())));
    }
    kept
}

/// A text that is sent. Braces around a known name in another spelling would be sent as they are.
pub(super) fn sent(item: &Item, names: &[&str]) -> Result<String, ParseError> {
    let text = filled(item, names)?;
    let insides = text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    for inside in insides {
        let name = inside.trim().to_ascii_lowercase().replace('-', "_");
        if name != inside && names.contains(&name.as_str()) {
            let title = format!("unknown placeholder `{{{inside}}}`");
            let mistake = ParseError::new(item.span(), title, "no such placeholder");
            return Err(mistake.help(format!("did you mean `{{{name}}}`?")));
        }
    }
    Ok(text)
}

fn judge_http(call: &Call, item: &Item) -> Result<(), ParseError> {
    let (method, path) = call.request.split_once(' ').unwrap_or_default();
    let is_method = !method.is_empty() && method.chars().all(|c| c.is_ascii_uppercase());
    if !is_method || path.contains(' ') {
        let mistake = ParseError::new(item.span(), "not a request", "expected a method and a path");
        return Err(mistake.help("such as \"GET /kv/{key}\""));
    }
    if call.url.is_empty() && path.starts_with('/') {
        let mistake = ParseError::new(item.span(), "the request has no `url`", "only a path");
        return Err(mistake.help("add one, such as `url = \"http://{address}:8080\"`"));
    }
    match call.url.is_empty() || path.starts_with(['/', '{']) {
        true => Ok(()),
        false => Err(ParseError::new(item.span(), "a path begins with `/`", "follows the `url`")),
    }
}

/// A URL with a protocol that clients can use.
fn url(item: &Item, names: &[&str]) -> Result<String, ParseError> {
    let url = filled(item, names)?;
    position("protocol", protocol(&url), item.span(), &PROTOCOLS)?;
    Ok(url)
}

/// One path, or the two paths of pairs. The empty path leads to the whole response.
fn paths(item: &Item) -> Result<Vec<String>, ParseError> {
    let path = |item: &Item| value::text(item).map(|path| path.trim().to_owned());
    match item.get_ref().as_array() {
        None => Ok(vec![path(item)?]),
        Some(items) if items.len() == 2 => items.iter().map(path).collect(),
        Some(_) => Err(ParseError::new(item.span(), "expected one path or two", "pairs have two")),
    }
}

/// One of these numbers, or the error code of a database.
fn code(item: &Item, numbers: RangeInclusive<i64>) -> Result<SmolStr, ParseError> {
    match item.get_ref().as_str() {
        Some(code) => Ok(code.into()),
        None => Ok(value::whole(item, *numbers.start(), *numbers.end())?.to_string().into()),
    }
}

pub(super) fn codes(item: &Item) -> Result<Vec<SmolStr>, ParseError> {
    let code = |item: &Item| code(item, STATUSES_AND_EXIT_CODES);
    value::list(item, "a list of statuses or error codes", code)
}
