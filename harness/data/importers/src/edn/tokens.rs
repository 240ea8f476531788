//! The tokens of EDN.

use std::borrow::Cow;

use super::Reader;
use crate::Stop;
use crate::forms::is_boundary;

const NO_BREAK_SPACE: [u8; 2] = [0xc2, 0xa0];

/// A word, a bracket or a prefix such as `#_`.
#[derive(Clone, Debug, PartialEq)]
pub enum Token<'f> {
    Open(Bracket),
    Close(u8),
    Keyword(&'f str),
    Symbol(&'f str),
    Text(Cow<'f, str>),
    Character(char),
    Number(&'f str),
    Tag,
    Discard,
}

/// The type of a collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bracket {
    List(u8),
    Map,
    Set,
}

impl Bracket {
    pub fn close(self) -> u8 {
        match self {
            Self::List(close) => close,
            Self::Map | Self::Set => b'}',
        }
    }
}

impl<'f> Reader<'f> {
    /// Skips white space and comments, and returns the position of the next token.
    #[inline]
    pub(crate) fn next_word(&mut self) -> usize {
        while let Some(byte) = self.bytes.get(self.at) {
            match byte {
                b' ' | b',' | b'\n' | b'\t' | b'\r' | b'\x0c' => self.at += 1,
                0xc2 if self.is_at_no_break_space() => self.at += 2,
                b';' => {
                    let rest = &self.bytes[self.at..];
                    self.at += rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len());
                }
                _ => break,
            }
        }
        self.at
    }

    /// The next token. The end of the text is an error.
    #[inline]
    pub(crate) fn required_token(&mut self) -> Result<Token<'f>, Stop> {
        if let Some(token) = self.plain_token() {
            return Ok(token);
        }
        match self.token()? {
            Some(token) => Ok(token),
            None => Err(self.wrong(self.at, "the text ends within a value")),
        }
    }

    /// The next token if it is a keyword or a number without a sign. Most tokens are, and no error can occur.
    #[inline]
    pub(super) fn plain_token(&mut self) -> Option<Token<'f>> {
        let at = self.next_word();
        match self.bytes.get(at)? {
            b':' => Some(Token::Keyword(&self.word(at)[1..])),
            b'0'..=b'9' => Some(Token::Number(self.word(at))),
            _ => None,
        }
    }

    /// The next token that is not [plain](Self::plain_token).
    fn token(&mut self) -> Result<Option<Token<'f>>, Stop> {
        let at = self.next_word();
        let Some(first) = self.bytes.get(at) else {
            return Ok(None);
        };
        let single = |token| Ok(Some(token));
        self.at += 1;
        match first {
            b'{' => single(Token::Open(Bracket::Map)),
            b'[' => single(Token::Open(Bracket::List(b']'))),
            b'(' => single(Token::Open(Bracket::List(b')'))),
            b'}' | b']' | b')' => single(Token::Close(*first)),
            b'"' => self.text(at).map(|text| Some(Token::Text(text))),
            b'\\' => self.character(at).map(|character| Some(Token::Character(character))),
            b'#' => self.marked().map(Some),
            // Metadata precedes its value. A map or string is discarded with its content; a word is
            // ignored like a tag.
            b'^' if matches!(self.bytes.get(at + 1), Some(b'{' | b'"')) => single(Token::Discard),
            b'^' => {
                self.word(at);
                single(Token::Tag)
            }
            b'-' | b'+' if self.bytes.get(at + 1).is_some_and(u8::is_ascii_digit) => {
                single(Token::Number(self.word(at)))
            }
            _ => single(Token::Symbol(self.word(at))),
        }
    }

    /// Whether the next character is a no-break space, as in text that was copied from web pages.
    fn is_at_no_break_space(&self) -> bool {
        self.bytes[self.at..].starts_with(&NO_BREAK_SPACE)
    }

    /// The word that starts at `start` and contains the current position.
    #[inline]
    fn word(&mut self, start: usize) -> &'f str {
        loop {
            let rest = &self.bytes[self.at..];
            let end = rest.iter().position(|byte| is_boundary(*byte) || *byte == NO_BREAK_SPACE[0]);
            self.at += end.unwrap_or(rest.len());
            if self.bytes.get(self.at) != Some(&NO_BREAK_SPACE[0]) || self.is_at_no_break_space() {
                break;
            }
            self.at += 1;
        }
        &self.form.text[start..self.at]
    }

    /// The token after `#`.
    fn marked(&mut self) -> Result<Token<'f>, Stop> {
        let at = self.at;
        match self.bytes.get(at) {
            Some(b'{') => {
                self.at += 1;
                Ok(Token::Open(Bracket::Set))
            }
            Some(b'_') => {
                self.at += 1;
                Ok(Token::Discard)
            }
            Some(b'"') => {
                self.at += 1;
                self.text(at).map(Token::Text)
            }
            // `##Inf`, and `#'` with the name of a variable.
            Some(b'#' | b'\'') => Ok(Token::Symbol(self.word(at - 1))),
            // The text of an object in old versions of Clojure.
            Some(b'<') => {
                let end = self.bytes[at..].iter().position(|byte| *byte == b'>');
                self.at = end.map_or(self.bytes.len(), |end| at + end + 1);
                Ok(Token::Symbol(self.word(at - 1)))
            }
            Some(byte) if !is_boundary(*byte) => {
                self.word(at);
                Ok(Token::Tag)
            }
            _ => Err(self.wrong(at, "a tag is missing after this `#`")),
        }
    }

    /// The string whose opening quote is at `start`.
    fn text(&mut self, start: usize) -> Result<Cow<'f, str>, Stop> {
        let begin = self.at;
        let mut plain = true;
        loop {
            let rest = self.bytes.get(self.at..).unwrap_or_default();
            let Some(length) = memchr::memchr2(b'"', b'\\', rest) else {
                return Err(self.wrong(start, "this string has no closing quote"));
            };
            self.at += length;
            if rest[length] == b'"' {
                break;
            }
            plain = false;
            self.at += 2;
        }
        let text = &self.form.text[begin..self.at];
        self.at += 1;
        if plain || self.skipping {
            return Ok(Cow::Borrowed(text));
        }
        unescape(text).map(Cow::Owned).map_err(|at| {
            self.wrong(begin + at, "unknown escape: write \\t, \\r, \\n, \\\\, \\\" or \\uXXXX")
        })
    }

    fn character(&mut self, start: usize) -> Result<char, Stop> {
        // The first character belongs to the word, even if it is a bracket.
        let first = self.form.text[self.at..].chars().next();
        self.at += first.map_or(0, char::len_utf8);
        let word = self.word(start);
        if self.skipping {
            return Ok(' ');
        }
        let named = match &word[1..] {
            "newline" => Some('\n'),
            "return" => Some('\r'),
            "space" => Some(' '),
            "tab" => Some('\t'),
            "formfeed" => Some('\x0c'),
            "backspace" => Some('\x08'),
            one if one.chars().count() == 1 => first,
            code => code.strip_prefix('u').and_then(unicode),
        };
        named.ok_or_else(|| self.wrong(start, format!("unknown character {word}")))
    }
}

/// The character with this code of four hexadecimal digits.
fn unicode(code: &str) -> Option<char> {
    let code = (code.len() == 4).then(|| u32::from_str_radix(code, 16).ok())??;
    char::from_u32(code)
}

/// Replaces all escapes. Errors: the position of the first unknown escape.
fn unescape(text: &str) -> Result<String, usize> {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('\\') {
        plain.push_str(&rest[..at]);
        let wrong = text.len() - rest.len() + at;
        let mut behind = rest[at + 1..].chars();
        plain.push(match behind.next().ok_or(wrong)? {
            't' => '\t',
            'r' => '\r',
            'n' => '\n',
            'b' => '\x08',
            'f' => '\x0c',
            'u' => {
                let code = behind.as_str().get(..4).ok_or(wrong)?;
                behind = behind.as_str()[4..].chars();
                unicode(code).ok_or(wrong)?
            }
            same @ ('\\' | '"') => same,
            _ => return Err(wrong),
        });
        rest = behind.as_str();
    }
    plain.push_str(rest);
    Ok(plain)
}
