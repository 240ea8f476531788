//! Finds the value that follows the name of a secret.
//!
//! Texts are often cut, or nested in one another, so no parser of a single format would do. The same
//! rules read JSON (also within a string), forms, queries, header fields, connection strings,
//! options of commands, XML, SQL, and the ways in which languages print their maps.

use crate::Span;
use crate::names::{Secrecy, SecretName};
use crate::values::{is_constant, is_ordinary, is_word, looks_generated};

const OPERATORS: [&str; 7] = ["=>", ":=", "==", "=", ":", "%3D", "%3d"];
/// The schemes of `Authorization` whose credentials are one word.
const SCHEMES: [&str; 4] = ["apikey", "basic", "bearer", "token"];

/// The value of a name.
pub(crate) struct AssignedValue<'a> {
    pub span: Span,
    pub is_secret: bool,
    /// The quote that its replacement needs, if it is a number, list or object of JSON.
    pub quote: &'a str,
}

/// What stands between a name and its value.
#[derive(Clone, Copy, PartialEq)]
enum Separator {
    /// `password=x`, `--password x`, `('password', 'x')`
    Operator,
    /// `<password>x`
    Tag,
    /// `password x`, which can also be a part of a sentence.
    Space,
}

/// The value that this text gives to one of its names.
pub(crate) fn value_of<'a>(text: &'a str, name: &SecretName<'a>) -> Option<AssignedValue<'a>> {
    let name_quote = quote_at(name.after).filter(|quote| is_open(name.before, quote)).unwrap_or("");
    let (separator, rest) = separator(name, &name.after[name_quote.len()..])?;
    let rest = without_wrapper(rest);
    let mut quote = "";
    let (rest, size) = match quote_at(rest) {
        Some(opening) => {
            let inside = &rest[opening.len()..];
            if name_quote.is_empty() && follows_string(inside) {
                return None;
            }
            (inside, quoted_size(inside, opening))
        }
        None if separator == Separator::Tag => (rest, rest.find(['<', '"']).unwrap_or(rest.len())),
        None if separator == Separator::Space => {
            let word = &rest[..word_size(rest)];
            let is_credential = name.ends_in(&["bearer"]) && !word.chars().all(char::is_lowercase);
            let is_field = word.trim_end_matches('=').contains(['=', ':']);
            (rest, (is_credential || looks_generated(word) && !is_field).then_some(word.len())?)
        }
        None => {
            quote = name_quote;
            (rest, unquoted_size(name, rest, !name_quote.is_empty()))
        }
    };
    let value = without_scheme(&rest[..size]);
    let end = text.len() - rest.len() + size;
    Some(AssignedValue { span: end - value.len()..end, is_secret: is_secret(name, value), quote })
}

fn is_secret(name: &SecretName<'_>, value: &str) -> bool {
    let is_working_folder = matches!(name.name, "PWD" | "OLDPWD") && value.starts_with('/');
    match name.secrecy {
        _ if is_constant(value) || is_working_folder || is_prose(name) => false,
        Secrecy::Certain => true,
        // The fields of an object have names of their own.
        Secrecy::Possible if value.starts_with('{') || value.starts_with("[{") => false,
        Secrecy::Possible => !value.split([',', ' ']).all(is_ordinary),
    }
}

/// Whether the colon after a name is that of a sentence: `cannot read secret: connection refused`.
/// Words after `password:` can be a passphrase.
fn is_prose(name: &SecretName<'_>) -> bool {
    let Some(rest) = name.after.strip_prefix(": ") else { return false };
    let is_plain = |word: &&str| {
        word.starts_with(char::is_lowercase) && is_word(word) && !SCHEMES.contains(word)
    };
    match name.name {
        "authorization" | "credentials" | "secret" => {
            rest[..line_size(rest)].split(' ').take(2).filter(is_plain).count() == 2
        }
        "token" => ["unexpected ", "Unexpected "].iter().any(|word| name.before.ends_with(word)),
        "PASS" => name.before.ends_with("--- "),
        _ => false,
    }
}

/// The separator at the beginning of `after`, and the text behind it.
fn separator<'a>(name: &SecretName<'_>, after: &'a str) -> Option<(Separator, &'a str)> {
    let is_quoted = after.len() < name.after.len();
    let after = after.strip_prefix(']').or(after.strip_prefix("%5D")).unwrap_or(after);
    let next = without_blanks(after);
    let is_spaced = after.starts_with([' ', '\t']);
    // Paths of modules, of files and of hosts: `auth::login`, `/etc/passwd: …`, `//auth:80`.
    if next.starts_with("::") || name.before.ends_with('/') && !next.starts_with('=') {
        return None;
    }
    if let Some(rest) = OPERATORS.iter().find_map(|operator| next.strip_prefix(operator)) {
        let value = without_blanks(rest);
        let is_empty = after.starts_with("= ") && starts_with_field(value);
        return Some((Separator::Operator, if is_empty { rest } else { value }));
    }
    if let Some(rest) = after.strip_prefix('>') {
        return name.before.ends_with(['<', ':']).then_some((Separator::Tag, rest));
    }
    let is_option = name.name.starts_with('-') || name.ends_in(&["masterauth", "requirepass"]);
    let is_pair = name.before.trim_end_matches(['\'', '"', 'b']).ends_with('(');
    match next.strip_prefix(',').map(without_blanks) {
        Some(rest) => (is_quoted && (is_option || is_pair)).then_some((Separator::Operator, rest)),
        None if !is_spaced || next.starts_with('-') => None,
        None if is_option => Some((Separator::Operator, next)),
        None => Some((Separator::Space, next.strip_prefix("is ").unwrap_or(next))),
    }
}

/// Skips spaces, and the colours that loggers give to names and values.
fn without_blanks(mut text: &str) -> &str {
    loop {
        text = text.trim_start_matches([' ', '\t']);
        match text.strip_prefix("\x1b[").and_then(|colour| colour.split_once('m')) {
            Some((_, rest)) => text = rest,
            None => return text,
        }
    }
}

/// Skips what languages print before a string: `b'x'`, `Some("x")`.
fn without_wrapper(text: &str) -> &str {
    let called = text.trim_start_matches(char::is_alphabetic).strip_prefix('(');
    let inner = called.or(text.strip_prefix(['b', 'E', 'N']));
    let is_string =
        |inner: &&str| quote_at(inner).is_some_and(|quote| !follows_string(&inner[quote.len()..]));
    inner.filter(is_string).unwrap_or(text)
}

fn without_scheme(value: &str) -> &str {
    match value.split_once(' ') {
        Some((scheme, rest)) if SCHEMES.iter().any(|it| it.eq_ignore_ascii_case(scheme)) => rest,
        _ => value,
    }
}

/// The quote at the beginning of a text, with the backslashes of the strings around it.
pub(crate) fn quote_at(text: &str) -> Option<&str> {
    let entities = ["&quot;", "&#34;", "&#39;", "&#x27;"];
    match text.trim_start_matches('\\').strip_prefix(['"', '\'']) {
        Some(rest) => Some(&text[..text.len() - rest.len()]),
        None => entities.into_iter().find(|entity| text.starts_with(entity)),
    }
}

/// Whether a quote has opened the name that follows `before`. Such a name can have several words.
fn is_open(before: &str, quote: &str) -> bool {
    before.trim_end_matches(|c: char| c.is_alphanumeric() || " :$@_-.".contains(c)).ends_with(quote)
}

/// Whether a text goes on as JSON does after a string, as in `{"prompt":"password:","a":1}`.
fn follows_string(text: &str) -> bool {
    text.is_empty() || text.starts_with([',', ':', '}', ']'])
}

/// The size of a string up to its closing quote, or else up to the end of what contains it.
pub(crate) fn quoted_size(inside: &str, opening: &str) -> usize {
    let mark = opening.trim_start_matches('\\');
    let escapes = opening.len() - mark.len();
    let mut marks = inside.match_indices(mark).map(|(at, _)| at);
    while let Some(at) = marks.next() {
        let backslashes = at - inside[..at].trim_end_matches('\\').len();
        // Each string around this one has doubled its backslashes.
        if backslashes >= escapes && backslashes % (2 * escapes + 2) != escapes {
            continue;
        }
        // SQL and .NET escape a quote by another one.
        if backslashes < escapes || !inside[at + mark.len()..].starts_with(opening) {
            return at - backslashes.min(escapes);
        }
        marks.next();
    }
    if mark == "\"" { inside.find('\n').unwrap_or(inside.len()) } else { line_size(inside) }
}

fn unquoted_size(name: &SecretName<'_>, rest: &str, is_json: bool) -> usize {
    if let Some(size) = bracketed_size(rest, is_json) {
        return if is_json { size } else { size.max(word_size(rest)) };
    }
    let word = word_size(rest);
    if is_json {
        return rest[..word].find([',', '}', ']']).unwrap_or(word);
    }
    let line = &rest[..line_size(rest)];
    let scheme = line.len() - without_scheme(line).len();
    if scheme > 0 {
        return scheme + word_size(&rest[scheme..]);
    }
    if name.ends_in(&["authorization", "cookie"]) && name.after.starts_with(':') {
        return line.trim_end_matches(']').len();
    }
    // In a connection string of .NET, only a semicolon ends a value.
    let Some((value, others)) = line.split_once(';') else { return word };
    let is_first = name.after.starts_with('=')
        && !value.trim_end_matches('=').contains('=')
        && starts_with_field(&others.trim_start().replacen(' ', "", 1));
    if is_first || name.before.trim_end().ends_with(';') { value.len() } else { word }
}

/// The size of the list or object at the beginning of a text. One of JSON may be cut.
fn bracketed_size(text: &str, is_json: bool) -> Option<usize> {
    if !text.starts_with(['{', '[']) {
        return None;
    }
    let text = if is_json { text } else { &text[..line_size(text)] };
    let mut depth = 0;
    let mut at = 0;
    while let Some(letter) = text.get(at..).and_then(|rest| rest.chars().next()) {
        at += match quote_at(&text[at..]) {
            Some(quote) => quoted_size(&text[at + quote.len()..], quote) + 2 * quote.len(),
            None => letter.len_utf8(),
        };
        match letter {
            '{' | '[' => depth += 1,
            '}' | ']' if depth == 1 => return Some(at),
            '}' | ']' => depth -= 1,
            _ => {}
        }
    }
    is_json.then_some(text.len())
}

/// The size of a text up to the end of its line, or of the string that contains it.
fn line_size(text: &str) -> usize {
    text.char_indices().find(|(at, _)| ends_line(&text[*at..])).map_or(text.len(), |(at, _)| at)
}

fn ends_line(rest: &str) -> bool {
    let unescaped = rest.trim_start_matches('\\');
    unescaped.starts_with(|c: char| c == '"' || c.is_control())
        || unescaped.len() < rest.len() && unescaped.starts_with(['n', 'r'])
}

/// The size of a value without quotes. It can contain `&`, `;` and `,` unless a field follows them.
pub(crate) fn word_size(text: &str) -> usize {
    let ends = |rest: &str| {
        ends_line(rest)
            || rest.starts_with(char::is_whitespace)
            || rest.starts_with("</")
            || rest.strip_prefix(['&', ';', ',']).is_some_and(starts_with_field)
    };
    let end = text.char_indices().map(|(at, _)| at).find(|at| ends(&text[*at..]));
    let word = &text[..end.unwrap_or(text.len())];
    let is_punctuation = |c: char| ",;:.)]'`…".contains(c) || c == '}' && !word.contains('{');
    word.trim_end_matches(is_punctuation).len()
}

fn starts_with_field(text: &str) -> bool {
    let rest = text.trim_start_matches(|c: char| c.is_alphanumeric() || "_-.[]%".contains(c));
    rest.len() < text.len() && rest.starts_with('=')
}
