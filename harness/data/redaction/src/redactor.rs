//! Replaces the secrets that the other modules find.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use percent_encoding::percent_decode_str;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::assignments::value_of;
use crate::names::{self, Secrecy, secrecy_of_variable};
use crate::values::{is_constant, is_searchable, is_word, is_word_in_any_case, long_part};
use crate::{Span, formats, known, messages};

/// Stands for a secret that has no placeholder.
pub const HIDDEN: &str = "***";

/// Hides secrets. It contains the known ones, so it must never be written to a file.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Redactor {
    /// The placeholder of each known secret.
    known: Placeholders,
    /// The same for values that only their length makes suspect. They can be ordinary settings.
    suspected: Placeholders,
}

type Placeholders = BTreeMap<String, String>;

struct Replacement {
    span: Span,
    text: String,
}

impl Redactor {
    /// Replaces a secret by a placeholder from now on, also each of its lines.
    pub fn hide(&mut self, secret: &str, placeholder: &str) {
        let decoded = percent_decode_str(secret).decode_utf8_lossy();
        let spaced = Vec::from_iter(secret.split_whitespace()).join(" ");
        for form in secret.lines().chain([secret, &decoded, &spaced]) {
            if is_searchable(form) {
                self.known.entry(form.trim().into()).or_insert_with(|| placeholder.into());
            }
        }
    }

    /// Replaces [the secrets of a variable](secrets_of_variable) by `$NAME` from now on.
    pub fn hide_variable(&mut self, name: &str, value: &str) {
        for secret in secrets_of_variable(name, value) {
            self.hide(secret, &format!("${name}"));
        }
    }

    /// Like [`hide_variable`](Self::hide_variable), for an environment file. Such a file is where secrets are kept, so
    /// long values are hidden under any name.
    pub fn hide_variable_of_file(&mut self, name: &str, value: &str) {
        self.hide_variable(name, value);
        if secrets_of_variable(name, value).is_empty()
            && let Some(part) = long_part(value.trim())
        {
            self.suspected.entry(part.into()).or_insert_with(|| format!("${name}"));
        }
    }

    /// Adds the known secrets of another redactor.
    pub fn merge(&mut self, other: &Self) {
        self.suspected.extend(other.suspected.clone());
        for (secret, placeholder) in &other.known {
            self.known.entry(secret.clone()).or_insert_with(|| placeholder.clone());
        }
    }

    /// The text without its secrets.
    pub fn mask(&self, text: &str) -> String {
        replace(text, &self.replacements(text))
    }

    /// Masks only the known secrets, for a text of Wrack that can have examples of others.
    pub fn mask_known(&self, text: &str) -> String {
        replace(text, &merged(occurrences(&self.known, text)))
    }

    /// Masks a message between hosts. It ends at the name of a secret whose value can be anywhere.
    pub fn mask_message(&self, text: &str) -> String {
        let mut replacements = self.replacements(text);
        let hidden = Vec::from_iter(replacements.iter().map(|it| it.span.clone()));
        if let Some(start) = messages::secret_tail(text, &hidden) {
            replacements.push(Replacement { span: start..text.len(), text: format!(" {HIDDEN}") });
        }
        replace(text, &merged(replacements))
    }

    /// Masks a document of JSON. It becomes one string if a known secret is a part of its syntax.
    pub fn mask_json(&self, json: &str) -> String {
        let masked = self.mask(json);
        if masked == json || serde_json::from_str::<IgnoredAny>(&masked).is_ok() {
            return masked;
        }
        serde_json::Value::from(masked).to_string()
    }

    /// Masks a file that a diagnostic quotes, with an asterisk for each byte. Tables and lists stay,
    /// because they only refer to secrets: `password = { env = "A" }`.
    pub fn mask_in_place(&self, text: &str) -> String {
        let mut replacements = self.replacements(text);
        replacements.retain(|it| {
            let found = &text[it.span.clone()];
            found != it.text && !found.starts_with(['{', '['])
        });
        for replacement in &mut replacements {
            let bytes = text[replacement.span.clone()].bytes();
            replacement.text = bytes.map(|byte| if byte == b'\n' { '\n' } else { '*' }).collect();
        }
        replace(text, &replacements)
    }

    /// The first characters of a text that is masked later, and more if they end within a secret:
    /// a part of one would not be found.
    pub fn beginning<'a>(&self, text: &'a str, chars: usize) -> &'a str {
        let Some((mut end, _)) = text.char_indices().nth(chars) else { return text };
        for Replacement { span, .. } in self.replacements(text) {
            // The characters after a secret can be what gives it away, such as `@tcp(`.
            let context_end = text.ceil_char_boundary(span.end + "@tcp(".len());
            if span.start < end {
                end = end.max(context_end);
            }
        }
        &text[..end]
    }

    fn replacements(&self, text: &str) -> Vec<Replacement> {
        let mut all = occurrences(&self.known, text);
        all.extend(occurrences(&self.suspected, text));
        all.extend(recognised(text, &all));
        merged(all)
    }
}

fn occurrences(secrets: &Placeholders, text: &str) -> Vec<Replacement> {
    let mut all = Vec::new();
    for (secret, placeholder) in secrets {
        // A placeholder replaces itself, so that it survives a second pass.
        let own = formats::ends_of(text, placeholder).map(|end| end - placeholder.len()..end);
        let spans = known::find(text, secret).into_iter().chain(own);
        all.extend(spans.map(|span| Replacement { span, text: placeholder.clone() }));
    }
    all
}

impl fmt::Debug for Redactor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Redactor").finish_non_exhaustive()
    }
}

/// The secrets in a text that a name or their format gives away, except words with other meanings.
pub fn recognise(text: &str) -> Vec<&str> {
    let secrets = locate(text).into_iter().map(|span| &text[span]);
    secrets.filter(|secret| is_searchable(secret) && !is_word(secret)).collect()
}

/// Where a text has secrets, including those that are ordinary words.
pub fn locate(text: &str) -> Vec<Span> {
    merged(recognised(text, &[])).into_iter().map(|it| it.span).collect()
}

/// The secrets that are [recognised](recognise) in a variable, and its value if its name suggests one.
pub fn secrets_of_variable<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let is_key_file =
        [".crt", ".jks", ".json", ".key", ".p12", ".pem"].iter().any(|end| value.ends_with(end));
    let is_path = is_key_file || value.starts_with('/') && (value.contains('.') || name == "PWD");
    let is_secret = match secrecy_of_variable(name) {
        _ if is_path || is_constant(value) || !is_searchable(value) => false,
        Some(Secrecy::Certain) => !is_word(value),
        Some(Secrecy::Possible) => !is_word_in_any_case(value),
        None => false,
    };
    is_secret.then_some(value).into_iter().chain(recognise(value)).collect()
}

/// A placeholder such as `$DB_PASSWORD` is no name of a further secret.
fn recognised(text: &str, known: &[Replacement]) -> Vec<Replacement> {
    let hidden = |span, quote: &str| Replacement { span, text: format!("{quote}{HIDDEN}{quote}") };
    let mut all = Vec::from_iter(formats::find(text).into_iter().map(|span| hidden(span, "")));
    let mut hidden_until = 0;
    for name in names::find(text) {
        let start = name.span().start;
        let is_placeholder =
            |it: &Replacement| it.span.contains(&start) && it.text == text[it.span.clone()];
        if start < hidden_until || known.iter().any(is_placeholder) {
            continue;
        }
        if let Some(value) = value_of(text, &name).filter(|value| value.is_secret) {
            hidden_until = value.span.end;
            all.push(hidden(value.span, value.quote));
        }
    }
    all
}

/// Sorts replacements, and joins those that overlap. The first and longest one gives the text.
fn merged(mut all: Vec<Replacement>) -> Vec<Replacement> {
    all.sort_by_key(|it| (it.span.start, Reverse(it.span.end)));
    all.dedup_by(|next, kept| {
        let overlaps = next.span.start < kept.span.end;
        if overlaps {
            kept.span.end = kept.span.end.max(next.span.end);
        }
        overlaps
    });
    all
}

fn replace(text: &str, replacements: &[Replacement]) -> String {
    let mut masked = String::with_capacity(text.len());
    let mut end = 0;
    for replacement in replacements {
        masked.extend([&text[end..replacement.span.start], &replacement.text]);
        end = replacement.span.end;
    }
    masked + &text[end..]
}
