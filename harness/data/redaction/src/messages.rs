//! The stricter rule for messages between hosts.
//!
//! A protocol can put a secret anywhere after its name: `AUTH user secret`, `HSET u password secret`,
//! `INSERT INTO users (name, password) VALUES …`. Such a message is hidden from the name on.

use crate::assignments::value_of;
use crate::names::{self, Secrecy, SecretName};
use crate::values::{is_ordinary, looks_generated};
use crate::{Span, formats};

/// Commands of Redis, and the mechanism of SASL, that credentials follow.
const COMMANDS: [&str; 9] =
    ["AUTH ", "auth ", "AUTH2 ", "SETUSER ", "setuser ", "PLAIN ", "PLAIN\0", "AUTH\r", "auth\r"];

/// Whether a message has a secret or asks for one, so that its answer can have one without a name.
pub fn mentions_secret(text: &str) -> bool {
    let is_open = |name: &SecretName<'_>| {
        has_no_value(text, name) || value_of(text, name).is_some_and(|value| value.is_secret)
    };
    names::find(text).iter().any(is_open)
        || end_of_command(text).is_some()
        || !formats::find(text).is_empty()
}

/// Where the part of a message begins that can have a secret anywhere. `hidden` is replaced anyway.
pub(crate) fn secret_tail(text: &str, hidden: &[Span]) -> Option<usize> {
    let announces = |name: &SecretName<'_>| {
        !hidden.iter().any(|span| span.contains(&name.span().start))
            && has_no_value(text, name)
            && (name.secrecy == Secrecy::Certain || has_credential(name.after))
    };
    let end_of_name = names::find(text).into_iter().find(announces).map(|name| name.span().end);
    end_of_name.into_iter().chain(end_of_command(text)).min()
}

/// Whether no operator gives the name a value. That of a parameter of SQL comes later.
fn has_no_value(text: &str, name: &SecretName<'_>) -> bool {
    value_of(text, name).is_none_or(|value| {
        let is_parameter = !value.is_secret && text[value.span.start..].starts_with(['$', '?']);
        // A key of Redis, such as `password:7`, is followed by its value.
        let is_key = &text[name.span().end..value.span.start] == ":";
        is_parameter || is_key || text[name.span().end..value.span.start].trim().is_empty()
    })
}

/// Whether the next word is unusual, or any later one looks generated.
fn has_credential(after: &str) -> bool {
    let words = after.split(|c: char| !c.is_alphanumeric() && c != '-');
    let mut words = words.filter(|word| !word.is_empty());
    words.next().is_some_and(|next| !is_ordinary(next)) || words.any(looks_generated)
}

fn end_of_command(text: &str) -> Option<usize> {
    let ends = COMMANDS.iter().flat_map(|command| {
        // Not `NOAUTH`, `EXPLAIN` or a path; but `AMQPLAIN`.
        let is_inside = |c: char| c.is_alphabetic() && c != 'Q' || c == '/';
        formats::ends_of(text, command)
            .find(|end| !text[..end - command.len()].ends_with(is_inside))
    });
    ends.min().map(|end| end - 1)
}
