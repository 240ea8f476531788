//! Reads one request, with all that says how its response is interpreted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use wrack_history::SmolStr;

use super::{filled, judge_names};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::secret::is_placeholder;
use crate::suggestion::position;
use crate::system::{Call, Condition, NextPage, PROTOCOLS, protocol};
use crate::value;

const STATUSES: RangeInclusive<i64> = 100..=599;
const STATUSES_AND_EXIT_CODES: RangeInclusive<i64> = 0..=599;

pub(crate) const CODE_FORM: Form = Form::Named {
    name: "code",
    doc: "An HTTP status, the exit code of a command, or the error code of a database.",
    form: &Form::AnyOf(&[Form::Whole(0, *STATUSES_AND_EXIT_CODES.end()), Form::Text]),
};

const REQUEST_FORM: Form = Form::Named {
    name: "request",
    doc: "A method and a path, or a command.",
    form: &Form::Pattern("^[A-Za-z]", &[]),
};

pub(crate) const URL: Key = Key::optional(
    "url",
    form::WORDS,
    "The beginning of the URL of an HTTP request, such as `http://{address}:8080`, or the URL of \
     a database: `postgresql://user@{address}/database`, `mysql://…`, `redis://{address}`, \
     `redis-sentinel://{address}:26379/main`.",
);
pub(crate) const HEADERS: Key =
    Key::optional("headers", Form::Map(&form::WORDS), "Header fields of HTTP.");
pub(crate) const CERTIFICATES: Key = Key::optional(
    "certificates",
    form::PLAIN_WORDS,
    "A PEM file with the certificates to trust for HTTPS; those of this machine if absent.",
);
pub(crate) const OK: Key = Key::optional(
    "ok",
    Form::List(&CODE_FORM),
    "The statuses which mean that a request was executed; 200 to 299 except 202, 206 and 207 if \
     absent.",
);
/// Where requests go. A function inherits these keys from the client, and a step from its function.
pub(crate) const SERVER: Table = Table::of(&[URL, HEADERS, CERTIFICATES, OK]);

pub(crate) const REQUEST: Key = Key::optional(
    "request",
    REQUEST_FORM,
    "A method and a path, such as `GET /kv/{key}`, a command of Redis, or SQL.",
);
pub(crate) const COMMAND: Key = Key::optional(
    "command",
    form::PLAIN_WORDS,
    "In the place of `request`: a program with its arguments, whose output is the response.",
);
pub(crate) const BODY: Key = Key::optional("body", form::WORDS, "The body of an HTTP request.");
pub(crate) const VALUE: Key = Key::optional(
    "value",
    form::TEXTS,
    "The path of the value in the response, such as `kvs.0.value`, `items.*.id` or `header:ETag`; \
     two paths for pairs. The suffix `:base64` decodes the value.",
);
pub(crate) const QUERY: Table = Table::of(&[REQUEST, COMMAND, BODY, VALUE]).including(&[SERVER]);

pub(crate) const QUERY_FORM: Form = Form::Named {
    name: "query",
    doc: "A request, and where its response has the value.",
    form: &Form::Table(&QUERY),
};

const IS: Key = Key::optional("is", Form::Any, "It equals this.");
const AT_LEAST: Key = Key::optional("at_least", Form::Any, "It is at least this number.");
pub(crate) const CONDITION: Table = Table::of(&[IS, AT_LEAST]);

const LINK: Key = Key::optional(
    "link",
    form::PLAIN_WORDS,
    "The path of its URL in the response, or `header:Link`.",
);
const CURSOR: Key =
    Key::optional("cursor", form::PLAIN_WORDS, "The path of its cursor in the response.");
const PARAMETER: Key =
    Key::optional("parameter", form::PLAIN_WORDS, "The query parameter that takes the cursor.");
const OFFSET: Key = Key::optional(
    "offset",
    form::PLAIN_WORDS,
    "The query parameter that takes the number of elements so far.",
);
const NEXT_PAGE_FORM: Form = Form::Named {
    name: "next_page",
    doc: "How to get the next page of a list: by `link`, by `cursor` with `parameter`, or by `offset`.",
    form: &Form::Table(&Table::of(&[LINK, CURSOR, PARAMETER, OFFSET])),
};

pub(crate) const KEEP: Key = Key::optional(
    "keep",
    Form::Map(&Form::Text),
    "Placeholders for later requests, with the paths of their values in the response.",
);
const ABSENT: Key =
    Key::optional("absent", CODE_FORM, "The status or error code for a missing key.");
const MISMATCH: Key = Key::optional(
    "mismatch",
    CODE_FORM,
    "The status or error code of an operation that the system declined, such as a cas with \
     another value.",
);
pub(crate) const NEXT_PAGE: Key = Key::optional(
    "next_page",
    NEXT_PAGE_FORM,
    "For a `read` over HTTP whose list has pages: how to get the next one.",
);
pub(crate) const STEP: Table =
    Table::of(&[KEEP, ABSENT, MISMATCH, NEXT_PAGE]).including(&[QUERY, CONDITION]);

pub(crate) const STEP_FORM: Form = Form::Named {
    name: "step",
    doc: "A request, and how its response is interpreted.",
    form: &Form::Table(&STEP),
};

/// Reads the keys that a table passes on to the requests in it, over those of the table around it.
pub(super) fn inherited(fields: &mut Fields, outer: &Call, names: &[&str]) -> Call {
    let mut call = Call { headers: outer.headers.clone(), ..Call::default() };
    call.url = fields.parse(URL, |item| url(item, names)).unwrap_or_else(|| outer.url.clone());
    let certificates = fields.parse(CERTIFICATES, |item| filled(item, names));
    call.certificates = certificates.or_else(|| outer.certificates.clone());
    call.ok = fields.parse(OK, codes).unwrap_or_else(|| outer.ok.clone());
    let mut headers = fields.section(HEADERS.name);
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
    let (key, item) = fields.one_of(&[REQUEST.name, COMMAND.name])?;
    let request = fields.keep(key, sent(item, names))?;
    let mut call = Call { request, is_program: key == COMMAND.name, ..base };
    // The protocol of a URL that is a secret is not known here.
    let is_secret = is_placeholder(&call.url);
    if !call.is_program && protocol(&call.url).starts_with("http") {
        if !is_secret {
            fields.keep(key, judge_http(&call, item))?;
        }
        call.body = fields.parse(BODY, |item| sent(item, names));
    }
    call.value = fields.parse(VALUE, paths).unwrap_or_default();
    Some(call)
}

/// Reads a request of a function.
pub(super) fn step(fields: &mut Fields, base: Call, names: &[&str]) -> Option<Call> {
    let call = query(fields, base, names);
    let is_program = fields.get(COMMAND.name).is_some();
    let code =
        |item: &Item| code(item, if is_program { STATUSES_AND_EXIT_CODES } else { STATUSES });
    let (absent, mismatch) = (fields.parse(ABSENT, code), fields.parse(MISMATCH, code));
    let (keep, condition) = (kept(fields), condition(fields, names));
    let next_page = fields.get(NEXT_PAGE.name).and_then(|item| {
        fields.keep(NEXT_PAGE.name, judge_paged(call.as_ref()?, item))?;
        let mut section = fields.section(NEXT_PAGE.name);
        let next_page = next_page(&mut section);
        section.finish();
        next_page
    });
    Some(Call { keep, condition, absent, mismatch, next_page, ..call? })
}

fn next_page(fields: &mut Fields) -> Option<NextPage> {
    let parameter = fields.get(PARAMETER.name);
    let (key, item) = fields.one_of(&[LINK.name, CURSOR.name, OFFSET.name])?;
    let text = fields.keep(key, value::words(item))?;
    if parameter.is_some() && key != CURSOR.name {
        fields.refuse(PARAMETER.name, "is only for a `cursor`");
    }
    Some(match key {
        _ if key == LINK.name => NextPage::Link(text),
        _ if key == OFFSET.name => NextPage::Offset(text),
        _ => NextPage::Cursor {
            path: text,
            parameter: fields.read_required(PARAMETER.name, value::words)?,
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
    let is = fields.parse(IS, compared).map(Condition::Is);
    let at_least = fields.parse(AT_LEAST, compared).map(Condition::AtLeast);
    if is.is_some() && at_least.is_some() {
        fields.one_of(&[IS.name, AT_LEAST.name]);
    }
    is.or(at_least)
}

fn kept(fields: &mut Fields) -> BTreeMap<String, String> {
    let mut section = fields.section(KEEP.name);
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
