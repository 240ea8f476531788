//! The names of variables, fields and options that announce a secret.

use crate::Span;
use crate::values::{is_digits, is_ordinary};

/// These also count as the ends of longer words, as in `PGPASSWORD`, and in the plural.
const SECRET_ENDINGS: &str = "credential passcode passphrase passwd password pwd secret";
const SECRET_WORDS: &str = "authorization dbpass keypass masterauth pass pw requirepass sshpass \
    storepass";
/// These count only at the end of a name.
const POSSIBLE_WORDS: &str = "auth bearer jsessionid jwt phpsessid session sessionid sig signature";
/// A key or a token is a secret after one of these.
const SECRET_KINDS: &str = "access api auth bearer csrf encryption hmac license master private \
    refresh secret security signing subscription";
/// A key or a token is no secret after one of these.
const PUBLIC_KINDS: &str = "cache cancellation continuation dedup fence fencing foreign idempotency \
    lease lock next page partition public resume routing shard sort unexpected";
/// A name that ends in one of these only describes a secret: `PASSWORD_FILE`, `token_type`.
const PROPERTIES: &str = "algorithm at audience count dir enabled encryption endpoint error \
    exception expiry field file format host issuer length lifetime method mode name namespace path \
    pattern policy port prefix provider required serializer service size suffix timeout ttl type \
    uri url user username version";

/// A header whose name has one of these words is part of HTTP or of tracing.
const PUBLIC_HEADER_WORDS: &str = "accept agent cache connection content correlation forwarded \
    idempotency if origin prefer range referer request requested target trace traceparent upgrade";

/// How surely the value of a name is a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Secrecy {
    /// The value decides: a `token` can be a fencing token.
    Possible,
    Certain,
}

/// A name in a text that announces a secret.
pub(crate) struct SecretName<'a> {
    pub before: &'a str,
    pub name: &'a str,
    pub after: &'a str,
    pub secrecy: Secrecy,
}

impl SecretName<'_> {
    pub fn span(&self) -> Span {
        self.before.len()..self.before.len() + self.name.len()
    }

    /// Whether it ends in one of these words, which are in lower case.
    pub fn ends_in(&self, endings: &[&str]) -> bool {
        let name = self.name.to_ascii_lowercase();
        endings.iter().any(|ending| name.ends_with(ending))
    }
}

/// Whether the name of an environment variable suggests that its value is a secret.
pub fn is_secret_variable(name: &str) -> bool {
    secrecy_of_variable(name).is_some()
}

/// Whether a header that a user has added to requests may be a credential. Such headers have all kinds of names.
pub fn is_secret_header(name: &str, value: &str) -> bool {
    let words = words(name);
    let is_public = words.iter().any(|word| has(PUBLIC_HEADER_WORDS, word))
        || words.last().is_some_and(|last| has(PROPERTIES, last));
    // `Authorization: Bearer …` has its own rule, which keeps the scheme.
    !is_public && !is_ordinary(value) && !name.eq_ignore_ascii_case("authorization")
}

pub(crate) fn secrecy_of_variable(name: &str) -> Option<Secrecy> {
    secrecy(name, Some(Secrecy::Possible))
}

/// The names in a text that announce secrets, in their order.
pub(crate) fn find(text: &str) -> Vec<SecretName<'_>> {
    let is_in_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"_-.".contains(byte);
    let bytes = text.as_bytes();
    let mut found = Vec::new();
    let mut at = 0;
    while at + 2 < bytes.len() {
        if !is_stem([bytes[at], bytes[at + 1], bytes[at + 2]]) {
            at += 1;
            continue;
        }
        let start = at - bytes[..at].iter().rev().take_while(is_in_name).count();
        // The end of an escape is no part of the name: `%5Bsession`, `\npass`.
        let escape = match bytes[..start].last() {
            Some(b'%') => 2,
            Some(b'\\') => 1,
            _ => 0,
        };
        let start = at.min(start + escape);
        at += bytes[at..].iter().take_while(is_in_name).count();
        let name = &text[start..at];
        // Most keys in a text are those of a store. `STRIPE_KEY` and Azure's `AccountKey` are not.
        let is_variable = name.contains("_KEY");
        let is_header = name.starts_with("X-") || name.starts_with("x-");
        let of_keys =
            (is_variable || is_header || name.ends_with("AccountKey")).then_some(Secrecy::Possible);
        if let Some(secrecy) = secrecy(name, of_keys) {
            found.push(SecretName { before: &text[..start], name, after: &text[at..], secrecy });
        }
    }
    found
}

/// Each name of a secret contains one of these stems, so most words need no closer look.
fn is_stem([first, second, third]: [u8; 3]) -> bool {
    const LOWER_CASE: u8 = 0x20;
    matches!(
        &[first | LOWER_CASE, second | LOWER_CASE, third | LOWER_CASE],
        b"aut"
            | b"bea"
            | b"coo"
            | b"cre"
            | b"jwt"
            | b"key"
            | b"pas"
            | b"ses"
            | b"sig"
            | b"tok"
            | [b'p', b'w', _]
    )
}

/// `of_keys` is the secrecy of a key whose kind is unknown.
fn secrecy(name: &str, of_keys: Option<Secrecy>) -> Option<Secrecy> {
    let words = words(name);
    let last = words.last()?;
    if has(PROPERTIES, last) {
        return None;
    }
    if last == "cookie" {
        return Some(Secrecy::Certain);
    }
    let of_word = |index: usize| {
        let previous = words[..index].last().map_or("", String::as_str);
        let limit = if index + 1 == words.len() { Secrecy::Certain } else { Secrecy::Possible };
        Some(secrecy_of_word(previous, &words[index], of_keys)?.min(limit))
    };
    let last_two = words[words.len().saturating_sub(2)..].concat();
    let is_possible = has(POSSIBLE_WORDS, last) || has(POSSIBLE_WORDS, &last_two);
    (0..words.len()).filter_map(of_word).max().or(is_possible.then_some(Secrecy::Possible))
}

fn secrecy_of_word(previous: &str, word: &str, of_keys: Option<Secrecy>) -> Option<Secrecy> {
    let singular = word.strip_suffix('s').unwrap_or(word);
    if has(SECRET_WORDS, word) || SECRET_ENDINGS.split(' ').any(|end| singular.ends_with(end)) {
        return Some(Secrecy::Certain);
    }
    let (prefix, otherwise) = match singular.strip_suffix("token") {
        Some(prefix) => (prefix, Some(Secrecy::Possible)),
        None if word == "key" => ("", of_keys),
        None => (singular.strip_suffix("key")?, None),
    };
    match if prefix.is_empty() { previous } else { prefix } {
        kind if SECRET_KINDS.split(' ').any(|end| kind.ends_with(end)) => Some(Secrecy::Certain),
        kind if has(PUBLIC_KINDS, kind) => None,
        _ => otherwise,
    }
}

/// The words of a name in lower case, without numbers: `Jwt__ClientSecret2` has three.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut previous = ' ';
    for letter in name.chars() {
        let is_hump = previous.is_lowercase() && letter.is_uppercase();
        if is_hump || previous.is_numeric() != letter.is_numeric() {
            spaced.push(' ');
        }
        spaced.push(letter.to_ascii_lowercase());
        previous = letter;
    }
    let words = spaced.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !is_digits(word)).map(str::to_owned).collect()
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}
