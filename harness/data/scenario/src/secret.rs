//! Secrets: texts of a file that must not appear in any output.
//!
//! A file marks a text in place: `owner = { secret = "…" }`. Before any other processing, the text
//! is replaced with a placeholder; equal secrets get the same one. The text that is hashed, run,
//! judged, recorded, quoted and reported therefore never contains the secret, and a simulated run
//! does not depend on it. The password of a URL counts as marked. Only a running system receives the [`Secrets`] themselves.

pub(crate) mod copies;
mod secrets;
#[cfg(feature = "compose")]
pub(crate) mod veil;

use std::collections::BTreeMap;

pub use secrets::Secrets;
pub(crate) use secrets::Source;
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wrack_history::sort::OrderBy;
use wrack_redaction::{is_searchable, is_word, url_passwords};

use crate::diagnostic::Span;
use crate::parse_error::ParseError;

/// The key that marks a text.
pub(crate) const KEY: &str = "secret";
const PLACEHOLDER: &str = "secret-";

pub(crate) struct Redacted {
    pub text: String,
    pub secrets: Secrets,
    /// Secrets that also appear unmarked elsewhere. They are replaced there, too.
    pub mistakes: Vec<ParseError>,
}

/// Replaces every marked text with its placeholder.
///
/// In a file with syntax errors, the rest of the line or of the multi-line string is replaced.
pub(crate) fn redact(text: &str) -> Redacted {
    let (document, errors) = DeTable::parse_recoverable(text);
    let mut marked = Vec::new();
    of_table(document.get_ref(), text, &mut marked);
    marked.order_by(|(span, _)| span.start);
    let mut names = Placeholders::beside(text);
    let mut masks: Vec<(Span, String)> = Vec::new();
    if !errors.is_empty() {
        let whole = |start: usize| {
            let literal = marked.iter().find(|(span, _)| span.start == start);
            literal.is_some_and(|(span, _)| is_whole(&text[span.clone()]))
        };
        let broken = unreadable(text).filter(|span| !whole(span.start));
        masks.extend(broken.map(|span| (span, format!("\"{PLACEHOLDER}0\""))));
    }
    for (span, secret) in &marked {
        let placeholder = format!("\"{}\"", names.of(secret));
        let covered = masks.iter().any(|(mask, _)| mask.start < span.end && span.start < mask.end);
        if !covered {
            masks.push((span.clone(), placeholder));
        }
    }
    masks.order_by(|(span, _)| span.start);
    let mut out = String::with_capacity(text.len());
    let mut end = 0;
    for (span, placeholder) in masks {
        if span.start >= end {
            out.push_str(&text[end..span.start]);
            out.push_str(&placeholder);
            end = span.end;
        }
    }
    out.push_str(&text[end..]);
    let (text, mistakes) = names.mask_unmarked(out);
    // Mistakes have positions in the text as it is now.
    let text = if mistakes.is_empty() { names.mask_passwords(text) } else { text };
    Redacted { secrets: names.secrets(&text), text, mistakes }
}

/// The text of a file without the secrets that are marked in it or that can be recognised.
pub fn without_secrets(text: &str) -> String {
    let redacted = redact(text);
    redacted.secrets.mask(&redacted.text)
}

/// The positions of the passwords in the URLs of a text, unless they are placeholders.
fn passwords(text: &str) -> impl Iterator<Item = Span> + '_ {
    url_passwords(text).filter(|span| {
        let password = &text[span.clone()];
        !password.contains(['{', '$', '\\']) && !is_placeholder(password)
    })
}

/// The placeholder of each secret.
struct Placeholders {
    names: BTreeMap<String, String>,
    taken: String,
    next: usize,
    /// The placeholders of passwords that are not searched for in other texts.
    words: Vec<String>,
}

impl Placeholders {
    fn beside(text: &str) -> Self {
        Self { names: BTreeMap::new(), taken: text.into(), next: 1, words: Vec::new() }
    }

    /// A placeholder is kept, so that redacting a redacted file changes nothing.
    fn of(&mut self, secret: &str) -> String {
        if is_placeholder(secret) {
            return secret.into();
        }
        if let Some(name) = self.names.get(secret) {
            return name.clone();
        }
        let mut name = format!("{PLACEHOLDER}{}", self.next);
        while self.taken.contains(&name) {
            self.next += 1;
            name = format!("{PLACEHOLDER}{}", self.next);
        }
        self.next += 1;
        self.names.insert(secret.into(), name.clone());
        name
    }

    /// Replaces secrets that appear elsewhere, in a comment or another text, and reports them.
    fn mask_unmarked(&self, mut text: String) -> (String, Vec<ParseError>) {
        let mut mistakes = Vec::new();
        // Longest first: one secret may be part of another.
        let mut names: Vec<_> = self.names.iter().collect();
        names.order_by(|(secret, _)| std::cmp::Reverse(secret.len()));
        for (secret, name) in names {
            if !is_searchable(secret) {
                continue;
            }
            let mut from = 0;
            while let Some(found) = text[from..].find(secret.trim()) {
                let start = from + found;
                text.replace_range(start..start + secret.trim().len(), name);
                from = start + name.len();
                let title = format!("the text marked as `{name}` also appears here unmarked");
                let help = "remove it, or mark it as well: { secret = \"…\" }";
                mistakes.push(
                    ParseError::new(start..from, title, "would reveal the secret").help(help),
                );
            }
        }
        (text, mistakes)
    }

    /// Replaces the passwords of URLs, also where the file repeats them. A password that is an ordinary word, such as
    /// `postgres`, has other meanings there.
    fn mask_passwords(&mut self, mut text: String) -> String {
        loop {
            let Some(span) = passwords(&text).next() else { return text };
            let password = text[span.clone()].to_owned();
            let name = self.of(&password);
            text.replace_range(span, &name);
            match is_searchable(&password) && !is_word(&password) {
                true => text = text.replace(&password, &name),
                false => self.words.push(name),
            }
        }
    }

    fn secrets(&self, source: &str) -> Secrets {
        let marked = self.names.iter().map(|(secret, name)| (name.clone(), secret.clone()));
        Secrets::of(marked.collect(), &self.words, source)
    }
}

pub(crate) fn is_placeholder(text: &str) -> bool {
    let number = text.strip_prefix(PLACEHOLDER);
    number.is_some_and(|number| !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit()))
}

/// Collects all values below a `secret` key, with their positions. Values that are not text, or
/// that have other keys beside them, are collected as well; the reader rejects them later.
fn of_table(table: &DeTable<'_>, source: &str, marked: &mut Vec<(Span, String)>) {
    for (key, value) in table.iter() {
        of_value(value, key.get_ref() == KEY, source, marked);
    }
}

fn of_value(
    value: &Spanned<DeValue<'_>>,
    is_marked: bool,
    source: &str,
    marked: &mut Vec<(Span, String)>,
) {
    let inner = |one| of_value(one, is_marked, source, marked);
    match value.get_ref() {
        DeValue::Table(table) if is_marked => table.values().for_each(inner),
        DeValue::Table(table) => of_table(table, source, marked),
        DeValue::Array(array) => array.iter().for_each(inner),
        one if is_marked => {
            let literal = source.get(value.span()).unwrap_or_default();
            marked.push((value.span(), one.as_str().unwrap_or(literal).into()));
        }
        _ => (),
    }
}

/// Whether a literal in a file with syntax errors is a complete quoted string.
fn is_whole(literal: &str) -> bool {
    let quote = literal.chars().next().filter(|quote| matches!(quote, '"' | '\''));
    quote.is_some_and(|quote| literal.len() > 1 && literal.ends_with(quote))
}

/// The text after each mark in a file with syntax errors.
fn unreadable(text: &str) -> impl Iterator<Item = Span> + '_ {
    let marks = text.match_indices(KEY).map(|(start, key)| start + key.len());
    marks.filter_map(|after| {
        let rest = &text[after..];
        let value = rest.trim_start_matches([' ', '\t', '"', '\'']).strip_prefix('=')?.trim_start();
        let start = text.len() - value.len();
        let quotes = ["\"\"\"", "'''"].into_iter().find(|quotes| value.starts_with(quotes));
        let end = match quotes {
            Some(quotes) => value[3..].find(quotes).map(|end| end + 6),
            None => value.find('\n'),
        };
        Some(start..start + end.unwrap_or(value.len()))
    })
}

#[cfg(test)]
mod tests {
    use super::redact;
    use crate::testing::{catalogue, mangled, whole};

    fn check(text: &str, expected: &str) {
        let redacted = redact(text);
        assert!(redacted.mistakes.is_empty(), "{:?}", redacted.mistakes);
        assert_eq!(redacted.text, expected);
        assert_eq!(redact(expected).text, expected, "once more");
    }

    #[test]
    fn equal_secrets_share_a_placeholder() {
        check(
            "a = { secret = \"rose\" }\nb = [{ k = { secret = 'rose' } }, { secret = \"\"\"ivy\n\"\"\" }]\n[c]\nsecret = \"oak\"",
            "a = { secret = \"secret-1\" }\nb = [{ k = { secret = \"secret-1\" } }, { secret = \"secret-2\" }]\n[c]\nsecret = \"secret-3\"",
        );
        check("a = { secret = \"rose\" } # secret-1", "a = { secret = \"secret-2\" } # secret-1");
        check("a = { secret = 42, b = 1 }", "a = { secret = \"secret-1\", b = 1 }");
        check("[a.secret]\nb = [7, 'x']", "[a.secret]\nb = [\"secret-1\", \"secret-2\"]");
    }

    #[test]
    fn a_running_system_receives_its_secrets_and_its_output_does_not_show_them() {
        let names = |count| {
            (1..=count).map(|number| format!("k{number} = {{ secret = 'rose {number}' }}\n"))
        };
        let secrets = redact(&names(12).collect::<String>()).secrets;
        assert_eq!(
            secrets.reveal("a secret-1, secret-12, secret-13"),
            "a rose 1, rose 12, rose 13"
        );
        assert_eq!(secrets.mask("rose 12 and rose 2"), "secret-12 and secret-2");
        assert_eq!(format!("{secrets:?}"), "Secrets(12)");
    }

    #[test]
    fn a_secret_that_stands_elsewhere_too_is_a_mistake_that_does_not_show_it() {
        let text = whole("owner = { secret = \"rosebud\" }\nstory = \"rosebud calls\" # rosebud");
        let wrong = crate::read("a.toml", &text, &catalogue()).unwrap_err();
        assert_eq!(wrong.len(), 2, "{wrong}");
        assert!(!wrong.to_string().contains("rosebud"), "{wrong}");
        assert!(wrong.to_string().contains("also appears here unmarked"), "{wrong}");
    }

    #[test]
    fn a_scenario_that_was_read_contains_no_secret() {
        let text = whole("owner = { secret = \"rosebud\" }\ntitle = { secret = \"ivy league\" }");
        let scenario = crate::read("a.toml", &text, &catalogue()).unwrap();
        let shown = format!("{scenario:?}");
        assert!(!shown.contains("rosebud") && !shown.contains("ivy"), "{shown}");
        assert_eq!(scenario.owner, "secret-1");
        let again = crate::read("a.toml", &scenario.source, &catalogue()).unwrap();
        assert_eq!((again.hash, again.source), (scenario.hash, scenario.source));
    }

    #[test]
    fn a_mistake_beside_a_secret_does_not_show_it() {
        let text =
            whole("owner = { secret = \"rosebud\", tire = 1 }\ntitle = { secret = \"rosebud }");
        let wrong = crate::read("a.toml", &text, &catalogue()).unwrap_err();
        assert!(!wrong.to_string().contains("rosebud"), "{wrong}");
    }

    #[test]
    fn no_syntax_error_reveals_a_secret() {
        let text = whole(
            "owner = { secret = \"CANARY\" }\ntitle = { secret = '''CANARY''' }\n[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"1s\"",
        );
        for text in mangled(&text, 3_000).filter(|text| text.contains("secret = ")) {
            // An error inside the secret or its mark turns it into a different text.
            let whole = text.matches("secret = \"CANARY\"").count() == 1
                && text.matches("secret = '''CANARY'''").count() == 1;
            if let (true, Err(wrong)) = (whole, crate::read("a.toml", &text, &catalogue())) {
                assert!(!wrong.to_string().contains("CANARY"), "{text}\n{wrong}");
            }
        }
    }
}
