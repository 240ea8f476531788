//! Recognises secrets that nobody has declared, by the words before them.

/// Stands for the rest of a text from its first secret on.
pub(super) const HIDDEN: &str = "***";

const WORDS: [&str; 12] = [
    "auth",
    "authorization",
    "bearer",
    "cookie",
    "identified",
    "jwt",
    "masterauth",
    "pass",
    "pw",
    "pwd",
    "requirepass",
    "setuser",
];
/// These also count as the ends of longer words, and in the plural.
const ENDINGS: [&str; 7] =
    ["credential", "passphrase", "passwd", "password", "secret", "signature", "token"];
/// A key is a secret only after one of these.
const OF_KEYS: [&str; 4] = ["access", "api", "private", "secret"];

/// The part of a text before its first secret; `None` if it seems to have none. A JSON Web Token begins with `eyJ`.
pub(super) fn before(text: &str) -> Option<&str> {
    let end = [announced(text), in_url(text), text.find("eyJ")].into_iter().flatten().min()?;
    Some(text[..end].trim_end())
}

/// The end of the first word that announces a secret.
fn announced(text: &str) -> Option<usize> {
    let (mut start, mut previous) = (0, String::new());
    for part in text.split_inclusive(|c: char| !c.is_ascii_alphabetic()) {
        let word = part.trim_end_matches(|c: char| !c.is_ascii_alphabetic());
        let lower = word.to_ascii_lowercase();
        // PLAIN is the mechanism of SASL that sends a password.
        if announces(&previous, &lower) || word.ends_with("PLAIN") {
            return Some(start + word.len());
        }
        (start, previous) = (start + part.len(), lower);
    }
    None
}

fn announces(previous: &str, word: &str) -> bool {
    let singular = word.strip_suffix('s').unwrap_or(word);
    let of_key = word.strip_suffix("key").map(|kind| if kind.is_empty() { previous } else { kind });
    WORDS.contains(&word)
        || ENDINGS.iter().any(|ending| singular.ends_with(ending))
        || of_key.is_some_and(|kind| OF_KEYS.contains(&kind))
}

/// The beginning of the first user name in a URL.
fn in_url(text: &str) -> Option<usize> {
    let has_user =
        |at: &usize| text[*at..].split([' ', '/']).next().is_some_and(|it| it.contains('@'));
    text.match_indices("://").map(|(at, mark)| at + mark.len()).find(has_user)
}
