//! Finds a known secret in a text: as it is, escaped, or cut.
//!
//! Encoders disagree about which characters they escape, so each character is matched by itself.

use crate::Span;
use crate::formats::ends_of;
use crate::values::is_digits;

/// From this size on, the beginning or the end of a secret counts, too.
const PART_BYTES_MIN: usize = 12;
/// A shorter secret, or a number, does not count within a longer word.
const DISTINCT_BYTES_MIN: usize = 6;
/// The size of `&#x10FFFF;`.
const ENTITY_BYTES_MAX: usize = 10;

pub(crate) fn find(text: &str, secret: &str) -> Vec<Span> {
    let unescaped = secret.split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default();
    let starts: Vec<usize> = match secret.chars().next() {
        Some(first) if unescaped.is_empty() => {
            text.match_indices([first, '\\', '%', '&']).map(|(at, _)| at).collect()
        }
        Some(first) if text.contains(unescaped) => {
            let starts = text.match_indices(first).map(|(at, _)| at);
            starts.filter(|at| text[*at..].starts_with(unescaped)).collect()
        }
        _ => Vec::new(),
    };
    let beginning = |start: usize| Some(start..start + matched_size(&text[start..], secret)?);
    let mut spans = Vec::from_iter(starts.into_iter().filter_map(beginning));
    spans.extend(endings(text, secret));
    if secret.len() < DISTINCT_BYTES_MIN || is_digits(secret) {
        spans.retain(|span| {
            !text[..span.start].ends_with(char::is_alphanumeric)
                && !text[span.end..].starts_with(char::is_alphanumeric)
        });
    }
    spans
}

/// The size of the secret, or of a long beginning of it, at the beginning of a text.
fn matched_size(text: &str, secret: &str) -> Option<usize> {
    // `%`, `&` and `\` can be themselves or begin an escape, so several readings stay open.
    let mut ends = vec![0];
    for (matched, letter) in secret.char_indices() {
        let after = |end: &usize| after_letter(&text[*end..], letter);
        let mut next = Vec::from_iter(ends.iter().flat_map(after).map(|it| text.len() - it.len()));
        if next.is_empty() {
            return ends
                .pop()
                .filter(|_| matched >= PART_BYTES_MIN)
                .map(|end| text[..end].trim_end().len());
        }
        next.sort_unstable();
        next.dedup();
        ends = next;
    }
    ends.pop()
}

/// The rest of a text after each spelling of a character with which it begins.
fn after_letter(text: &str, letter: char) -> Vec<&str> {
    let mut rests = Vec::from_iter(text.strip_prefix(letter));
    if letter.is_ascii_alphanumeric() {
        return rests;
    }
    let bytes = letter.to_string().into_bytes();
    let escaped_bytes = |mark: &str| bytes.iter().map(|byte| format!("{mark}{byte:02x}")).collect();
    let mut spellings: Vec<String> = vec![escaped_bytes("%"), escaped_bytes("%25")];
    for mark in [r"\", r"\\", r"\\\"].into_iter().filter(|mark| text.starts_with(mark)) {
        let units = letter.encode_utf16(&mut [0; 2]).to_vec();
        spellings.extend([
            format!("{mark}{letter}"),
            letter.escape_default().to_string().replacen('\\', mark, 1),
            units.iter().map(|unit| format!("{mark}u{unit:04x}")).collect(),
            escaped_bytes(&format!("{mark}x")),
        ]);
    }
    match letter {
        ' ' => spellings.push("+".into()),
        '\'' => spellings.push("''".into()),
        _ => {}
    }
    rests.extend(spellings.iter().filter_map(|spelling| {
        let (head, rest) = text.split_at_checked(spelling.len())?;
        head.eq_ignore_ascii_case(spelling).then_some(rest)
    }));
    if text.starts_with('&') {
        let end = text.bytes().take(ENTITY_BYTES_MAX).position(|byte| byte == b';');
        rests.extend(end.map(|end| &text[end + 1..]));
    }
    rests
}

/// The long ends of a secret.
fn endings(text: &str, secret: &str) -> Vec<Span> {
    let Some(cut) = secret.len().checked_sub(PART_BYTES_MIN) else { return Vec::new() };
    let ending = |end: usize| {
        let pairs = text[..end].chars().rev().zip(secret.chars().rev());
        let equal = pairs.take_while(|(one, other)| one == other);
        let size: usize = equal.map(|(letter, _)| letter.len_utf8()).sum();
        end - text[end - size..end].trim_start().len()..end
    };
    ends_of(text, &secret[secret.floor_char_boundary(cut)..]).map(ending).collect()
}
