//! Splits a `command` or an `entrypoint` that is a text, as Docker Compose does.
//!
//! Unlike a shell, Compose knows no comments, takes each backslash outside single quotes for an escape, and ignores all from the first
//! operator on.

pub(super) struct Split {
    pub words: Vec<String>,
    /// Whether an operator has ended the command.
    pub is_cut: bool,
}

/// `None` if a quotation does not end.
pub(super) fn split(text: &str) -> Option<Split> {
    let (mut words, mut word, mut chars) = (Vec::new(), None::<String>, text.chars());
    let is_cut = loop {
        match chars.next() {
            None => break false,
            Some(' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            Some(';' | '&' | '|' | '<') => break true,
            Some('>') => {
                // The number of a descriptor belongs to the operator.
                word.take_if(|word| word.parse::<u32>().is_ok());
                break true;
            }
            Some(first) => word.get_or_insert_default().push_str(&piece(first, &mut chars)?),
        }
    };
    words.extend(word);
    Some(Split { words, is_cut })
}

/// The part of a word that begins with this character.
fn piece(first: char, chars: &mut std::str::Chars<'_>) -> Option<String> {
    Some(match first {
        '\\' => escaped(chars.next()?).into(),
        '\'' | '"' => up_to(first, chars)?,
        '`' => format!("`{}`", up_to('`', chars)?),
        '$' if chars.as_str().starts_with('(') => format!("${})", up_to(')', chars)?),
        plain => plain.into(),
    })
}

fn escaped(letter: char) -> char {
    match letter {
        'n' => '\n',
        't' => '\t',
        other => other,
    }
}

fn up_to(end: char, chars: &mut std::str::Chars<'_>) -> Option<String> {
    let mut text = String::new();
    loop {
        match chars.next()? {
            found if found == end => return Some(text),
            '\\' if end != '\'' => text.push(escaped(chars.next()?)),
            plain => text.push(plain),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn words_are_those_of_compose() {
        let check =
            |text, expected: &[&str]| assert_eq!(super::split(text).unwrap().words, expected);
        check("a #b\n c''d \"\"", &["a", "#b", "cd", ""]);
        check(r#"a\ b "c\.d;" 'e\.f'"#, &["a b", "c.d;", r"e\.f"]);
        check("a $(b c) `d e` && f", &["a", "$(b c)", "`d e`"]);
        check(r"a\tb 2>c", &["a\tb"]);
        assert!(super::split("a 'b").is_none());
    }
}
