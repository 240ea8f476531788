//! Splits a file in EDN or JSON into the texts of its operations.
//!
//! The operations follow each other, or are in one vector, list or array. White space and commas
//! can separate them. In EDN, there can also be comments, tags (which are ignored) and discarded
//! forms (`#_`). This module checks only brackets and strings. The content of an operation is
//! parsed elsewhere.

use wrack_history::text::{NOT_UTF_8, SAVE_AS_UTF_8};

use super::Stop;
use super::source::{Place, Source};

/// Largest accepted size of one operation.
pub(crate) const FORM_BYTES_MAX: usize = 1 << 24;

const CLOSE_IT: &str = "look for a missing quotation mark or closing bracket";

/// The notation of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    Edn,
    Json,
}

/// The text of one operation, brackets included.
#[derive(Clone, Copy, Debug)]
pub struct Form<'f> {
    /// The position of its first byte.
    pub place: Place,
    pub text: &'f str,
}

impl Form<'_> {
    /// An error at byte `at` of the text.
    pub fn wrong(&self, at: usize, reason: impl Into<String>) -> Stop {
        Stop::at(self.place.after(&self.text.as_bytes()[..at]), reason)
    }
}

/// Splits a text into operations.
pub struct Forms<'s, 'a> {
    source: &'s mut Source<'a>,
    notation: Notation,
    /// The closing bracket of the vector that contains all operations, and the position of the
    /// opening one.
    around: Option<(u8, Place)>,
    text: Vec<u8>,
}

/// The lexical state within an operation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Plain,
    Text,
    Escape,
    Character,
    Comment,
}

impl<'s, 'a> Forms<'s, 'a> {
    pub fn new(source: &'s mut Source<'a>, notation: Notation) -> Self {
        Self { source, notation, around: None, text: Vec::new() }
    }

    /// The next operation's text, or `None` at the end.
    pub(crate) fn next_form(&mut self) -> Result<Option<Form<'_>>, Stop> {
        let mut discards = 0_u64;
        loop {
            let Some(byte) = self.next_byte()? else {
                return self.end().map(|()| None);
            };
            let place = self.source.place();
            match byte {
                b'[' | b'(' if self.around.is_none() && discards == 0 => {
                    let close = if byte == b'[' { b']' } else { b')' };
                    self.around = Some((close, place));
                    self.skip(1);
                }
                b']' | b')' | b'}' => self.close(byte)?,
                b'#' if self.notation == Notation::Edn => {
                    if self.tag()? {
                        discards += 1;
                    }
                }
                _ if discards > 0 => {
                    self.gather(byte)?;
                    discards -= 1;
                }
                b'{' => {
                    self.gather(byte)?;
                    let text = utf8(&self.text, place)?;
                    return Ok(Some(Form { place, text }));
                }
                _ => return Err(not_an_operation(place)),
            }
        }
    }

    fn skip(&mut self, count: usize) {
        std::io::BufRead::consume(self.source, count);
    }

    /// The next byte that is neither white space nor part of a comment.
    fn next_byte(&mut self) -> Result<Option<u8>, Stop> {
        let mut comment = false;
        loop {
            let chunk = self.source.chunk()?;
            if chunk.is_empty() {
                return Ok(None);
            }
            let mut found = None;
            for (index, byte) in chunk.iter().enumerate() {
                match byte {
                    b'\n' => comment = false,
                    _ if comment || byte.is_ascii_whitespace() || *byte == b',' => {}
                    b';' if self.notation == Notation::Edn => comment = true,
                    byte => {
                        found = Some((index, *byte));
                        break;
                    }
                }
            }
            let count = found.map_or(chunk.len(), |(index, _)| index);
            self.skip(count);
            if let Some((_, byte)) = found {
                return Ok(Some(byte));
            }
        }
    }

    fn end(&self) -> Result<(), Stop> {
        let Some((_, opened)) = self.around else {
            return Ok(());
        };
        let reason = format!(
            "the file is truncated: the bracket of line {}, column {} is not closed",
            opened.line, opened.column
        );
        Err(Stop::at(self.source.place(), reason))
    }

    fn close(&mut self, byte: u8) -> Result<(), Stop> {
        if self.around.is_none_or(|(close, _)| close != byte) {
            let reason = format!("`{}` has no opening bracket", char::from(byte));
            return Err(Stop::at(self.source.place(), reason));
        }
        self.around = None;
        self.skip(1);
        Ok(())
    }

    /// Reads a tag. Returns whether it discards the next form.
    fn tag(&mut self) -> Result<bool, Stop> {
        let place = self.source.place();
        self.skip(1);
        if self.source.chunk()?.starts_with(b"_") {
            self.skip(1);
            return Ok(true);
        }
        self.text.clear();
        self.gather_atom(place)?;
        if self.text.is_empty() { Err(not_an_operation(place)) } else { Ok(false) }
    }

    /// Copies the form that starts with this byte to `text`.
    fn gather(&mut self, first: u8) -> Result<(), Stop> {
        self.text.clear();
        let start = self.source.place();
        if !matches!(first, b'{' | b'[' | b'(' | b'"') {
            return self.gather_atom(start);
        }
        let edn = self.notation == Notation::Edn;
        let (mut state, mut depth) = (State::Plain, 0_usize);
        loop {
            let chunk = self.source.chunk()?;
            if chunk.is_empty() {
                return Err(self.unclosed(start));
            }
            let mut done = false;
            let mut count = 0;
            while let Some(byte) = chunk.get(count) {
                count += 1;
                state = match (state, *byte) {
                    (State::Plain, b'"') => State::Text,
                    (State::Plain, b'{' | b'[' | b'(') => {
                        depth += 1;
                        State::Plain
                    }
                    (State::Plain, b'}' | b']' | b')') => {
                        depth = depth.saturating_sub(1);
                        done = depth == 0;
                        State::Plain
                    }
                    (State::Plain, b';') if edn => State::Comment,
                    (State::Plain, b'\\') if edn => State::Character,
                    (State::Plain, _) | (State::Character, _) => {
                        let rest = &chunk[count..];
                        count +=
                            rest.iter().position(|byte| MARKS.has(*byte)).unwrap_or(rest.len());
                        State::Plain
                    }
                    (State::Text, b'\\') => State::Escape,
                    (State::Text, b'"') => {
                        done = depth == 0;
                        State::Plain
                    }
                    (State::Text, _) | (State::Escape, _) => {
                        let rest = &chunk[count..];
                        count += memchr::memchr2(b'"', b'\\', rest).unwrap_or(rest.len());
                        State::Text
                    }
                    (State::Comment, b'\n') => State::Plain,
                    (State::Comment, _) => State::Comment,
                };
                if done {
                    break;
                }
            }
            self.text.extend_from_slice(&chunk[..count]);
            self.skip(count);
            if self.text.len() > FORM_BYTES_MAX {
                return Err(too_long(start));
            }
            if done {
                return Ok(());
            }
        }
    }

    /// The error for a form that is still open at the end of the file. If more lines follow its
    /// first, it may have swallowed intact operations, so the end of the file is no place to look.
    fn unclosed(&self, start: Place) -> Stop {
        if self.text.trim_ascii_end().contains(&b'\n') {
            return Stop::at(start, "the operation that starts here is never closed")
                .suggest(CLOSE_IT);
        }
        let reason = format!(
            "the file is truncated within the operation of line {}, column {}",
            start.line, start.column
        );
        Stop::at(self.source.place(), reason)
    }

    fn gather_atom(&mut self, start: Place) -> Result<(), Stop> {
        loop {
            let chunk = self.source.chunk()?;
            let end = chunk.iter().position(|byte| is_boundary(*byte));
            let count = end.unwrap_or(chunk.len());
            let done = end.is_some() || chunk.is_empty();
            self.text.extend_from_slice(&chunk[..count]);
            self.skip(count);
            if self.text.len() > FORM_BYTES_MAX {
                return Err(too_long(start));
            }
            if done {
                return Ok(());
            }
        }
    }
}

/// The text after the opening bracket of the first JSON object, which can be in an array.
pub(crate) fn first_object(head: &[u8]) -> Option<&[u8]> {
    let head = head.trim_ascii_start();
    let head = head.strip_prefix(b"[").unwrap_or(head).trim_ascii_start();
    head.strip_prefix(b"{").map(<[u8]>::trim_ascii_start)
}

/// Decodes UTF-8. Errors: the position of the first invalid byte.
pub fn utf8(bytes: &[u8], place: Place) -> Result<&str, Stop> {
    std::str::from_utf8(bytes).map_err(|error| {
        let place = place.after(&bytes[..error.valid_up_to()]);
        Stop::at(place, NOT_UTF_8).suggest(SAVE_AS_UTF_8)
    })
}

/// Whether a byte ends a word in EDN.
#[inline]
pub(crate) fn is_boundary(byte: u8) -> bool {
    static BOUNDARIES: Bytes = Bytes::of(b" \t\n\x0c\r,\";()[]{}");
    BOUNDARIES.has(byte)
}

/// The bytes that can end [`State::Plain`] or change the depth.
static MARKS: Bytes = Bytes::of(b"\"\\;()[]{}");

/// A set of bytes.
struct Bytes([bool; 256]);

impl Bytes {
    const fn of(mut bytes: &[u8]) -> Self {
        let mut set = [false; 256];
        while let [byte, rest @ ..] = bytes {
            (set[*byte as usize], bytes) = (true, rest);
        }
        Self(set)
    }

    #[inline]
    fn has(&self, byte: u8) -> bool {
        self.0[usize::from(byte)]
    }
}

fn not_an_operation(place: Place) -> Stop {
    Stop::at(place, "an operation must be a map in curly brackets")
}

fn too_long(place: Place) -> Stop {
    Stop::at(place, "this operation is longer than 16 MiB").suggest(CLOSE_IT)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: &str, notation: Notation) -> Result<Vec<(u64, u32, String)>, String> {
        let mut from = text.as_bytes();
        let mut source = Source::open(&mut from).unwrap();
        let mut forms = Forms::new(&mut source, notation);
        let mut found = Vec::new();
        loop {
            match forms.next_form() {
                Ok(Some(form)) => {
                    found.push((form.place.line, form.place.column, form.text.to_owned()));
                }
                Ok(None) => return Ok(found),
                Err(stop) => return Err(stop.in_file("f").to_string()),
            }
        }
    }

    fn check(text: &str, expected: &[(u64, u32, &str)]) {
        let found = split(text, Notation::Edn).unwrap();
        let found = found.iter().map(|(l, c, text)| (*l, *c, text.as_str())).collect::<Vec<_>>();
        assert_eq!(found, expected, "{text}");
    }

    #[test]
    fn operations_follow_each_other_or_are_in_one_bracket() {
        check("{:a 1}\n {:b {}}", &[(1, 1, "{:a 1}"), (2, 2, "{:b {}}")]);
        check("; a comment ]\n[{:a 1},{:b 2}]", &[(2, 2, "{:a 1}"), (2, 9, "{:b 2}")]);
        check("({:a \"}\\\"\"}{:b \\}})", &[(1, 2, "{:a \"}\\\"\"}"), (1, 12, "{:b \\}}")]);
        check("{:a ; }\n 1}", &[(1, 1, "{:a ; }\n 1}")]);
        check("[]", &[]);
        check("", &[]);
    }

    #[test]
    fn tags_and_discarded_forms_are_ignored() {
        check("#jepsen.history.Op{:a 1}", &[(1, 19, "{:a 1}")]);
        check("#a/b [#c {:a 1}]", &[(1, 10, "{:a 1}")]);
        check("#_{:a 1} #_ #_ [1] 2 {:b 2}", &[(1, 22, "{:b 2}")]);
        check("#_\"}\" {:b 2}", &[(1, 7, "{:b 2}")]);
    }

    #[test]
    fn a_middle_line_that_is_cut_anywhere_is_named() {
        let json = (Notation::Json, r#"{"f":"cas","value":[1,2]}"#);
        for (notation, line) in [json, (Notation::Edn, r#"{:f "cas" :value [1 2]}"#)] {
            for end in 1..line.len() {
                let text = format!("{line}\n{}\n{line}\n", &line[..end]);
                let error = split(&text, notation).unwrap_err();
                assert!(error.starts_with("f:2:1: the operation that starts here"), "{error}");
            }
        }
    }

    #[test]
    fn malformed_operations_are_refused_with_their_position() {
        let check = |text: &str, expected: &str| {
            assert_eq!(split(text, Notation::Edn).unwrap_err(), expected);
        };
        check("{:a 1} nil", "f:1:8: an operation must be a map in curly brackets");
        check("[[1]]", "f:1:2: an operation must be a map in curly brackets");
        check("#{:a}", "f:1:1: an operation must be a map in curly brackets");
        check("{:a 1}}", "f:1:7: `}` has no opening bracket");
        check("[{}", "f:1:4: the file is truncated: the bracket of line 1, column 1 is not closed");
        check(
            "{}\n{:a [1",
            "f:2:7: the file is truncated within the operation of line 2, column 1",
        );
        assert_eq!(
            split("# 1", Notation::Json).unwrap_err(),
            "f:1:1: an operation must be a map in curly brackets"
        );
    }
}
