//! "Did you mean": suggests the most similar name, and lists the names that exist.

use wrack_history::words::short_list;

use crate::diagnostic::Span;
use crate::parse_error::ParseError;

/// The maximum number of names in a message.
const LISTED_MAX: usize = 32;

/// The mistake that `name` is not among `names`. `what` is the type of the name: `fault`, or with
/// its owner ``role of `raft` ``.
pub(crate) fn unknown(what: &str, name: &str, span: Span, names: &[&str]) -> ParseError {
    let (noun, of) = what.split_at(what.find(" of ").unwrap_or(what.len()));
    let title = format!("unknown {noun} `{name}`{of}");
    suggest(ParseError::new(span, title, format!("no such {noun}")), name, names)
}

/// The one of `all` that has this name. Errors: the name is [`unknown`].
pub(crate) fn find<T: Copy>(
    what: &str,
    (name, span): (&str, Span),
    all: &[T],
    name_of: impl Fn(T) -> &'static str,
) -> Result<T, ParseError> {
    let names: Vec<&str> = all.iter().map(|one| name_of(*one)).collect();
    position(what, name, span, &names).map(|position| all[position])
}

/// The position of `name` among `names`. Errors: the name is [`unknown`].
pub(crate) fn position(
    what: &str,
    name: &str,
    span: Span,
    names: &[&str],
) -> Result<usize, ParseError> {
    names.iter().position(|known| *known == name).ok_or_else(|| unknown(what, name, span, names))
}

/// Adds the most similar name, if one is similar enough, and the names that exist.
pub(crate) fn suggest(mut mistake: ParseError, name: &str, names: &[&str]) -> ParseError {
    if let Some(near) = nearest(name, names) {
        mistake = mistake.help(format!("did you mean `{near}`?"));
    }
    mistake.help(match names {
        [] => "none exists".into(),
        [one] => format!("there is only `{one}`"),
        names => format!("there are: {}", quoted(names)),
    })
}

/// The names in backticks, shortened to the maximum number.
pub(crate) fn quoted(names: &[&str]) -> String {
    short_list(names.iter().map(|name| format!("`{name}`")), LISTED_MAX)
}

/// The most similar of `names`, if one is similar enough to be what was meant.
pub fn nearest<'a>(name: &str, names: &[&'a str]) -> Option<&'a str> {
    let plain = |text: &str| text.to_lowercase().replace(['-', ' '], "_");
    let name = plain(name);
    let likeness = |other: &str| {
        let other = plain(other);
        let edits = strsim::normalized_damerau_levenshtein(&name, &other);
        let edits = edits.max(strsim::jaro_winkler(&name, &other) - 0.2);
        let part = other.split('_').any(|part| part == name) || name.starts_with(&other);
        let event = other.rsplit_once('/').is_some_and(|(_, event)| event == name);
        if part || event { edits.max(0.7) } else { edits }
    };
    let rated = names.iter().map(|other| (likeness(other), *other));
    let best = rated.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (best.0 >= 0.6).then_some(best.1)
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn a_typo_is_recognised_and_an_unrelated_word_is_not() {
        let names = ["partition", "crash", "clock_step", "LIN", "stale_local_read"];
        assert_eq!(nearest("partitoin", &names), Some("partition"));
        assert_eq!(nearest("clock-step", &names), Some("clock_step"));
        assert_eq!(nearest("lin", &names), Some("LIN"));
        assert_eq!(nearest("stale_read", &names), Some("stale_local_read"));
        assert_eq!(nearest("step", &names), Some("clock_step"));
        assert_eq!(nearest("banana", &names), None);
        assert_eq!(nearest("", &names), None);
    }
}
