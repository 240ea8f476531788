//! Reads text in any common encoding and with any line ends.
//!
//! Editors, spreadsheets and systems save text in UTF-8 with or without a byte-order mark or in
//! UTF-16, with the line ends of Unix, Windows or old Macs. [`Plain`] converts each of them to
//! UTF-8 with `\n`, and [`decode`] does so for a whole file at once. Binary data, such as a history in a binary
//! format, is not changed. This module opens no files.

use std::io::{self, Cursor, ErrorKind, Read};

/// Number of bytes that suffice to recognize the encoding.
const HEAD_BYTES: u64 = 8;
const CHUNK_BYTES: usize = 1 << 12;
const MARK: [u8; 3] = [0xef, 0xbb, 0xbf];

/// How a text is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    Utf8,
    Utf16 {
        little_endian: bool,
    },
    /// Not text: the bytes are not changed.
    Binary,
}

impl Encoding {
    /// The encoding by the first bytes of a file, and the length of the byte-order mark.
    fn of(head: &[u8]) -> io::Result<(Self, usize)> {
        let wide = |little_endian| Self::Utf16 { little_endian };
        // Without a mark, every other byte of a text in ASCII is 0.
        let zeros = |first: usize| {
            let (pairs, _) = head.as_chunks::<2>();
            pairs.len() > 1 && pairs.iter().all(|pair| pair[first] == 0 && pair[1 - first] > 0)
        };
        Ok(match head {
            [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
                return Err(invalid("the file is in UTF-32: save it in UTF-8"));
            }
            [0xff, 0xfe, ..] => (wide(true), 2),
            [0xfe, 0xff, ..] => (wide(false), 2),
            _ if head.starts_with(&MARK) => (Self::Utf8, MARK.len()),
            _ if zeros(1) => (wide(true), 0),
            _ if zeros(0) => (wide(false), 0),
            _ if head.contains(&0) => (Self::Binary, 0),
            _ => (Self::Utf8, 0),
        })
    }
}

fn invalid(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}

/// Reads a text as UTF-8 without a byte-order mark, whose lines end with `\n`.
///
/// Bounds: holds a few kilobytes. Bytes that are not UTF-8 are passed on for the caller to report.
/// Errors: `InvalidData` for invalid UTF-16 and for UTF-32.
///
/// ```
/// use std::io::Read;
/// use wrack_history::text::Plain;
///
/// let mut text = String::new();
/// Plain::new(&b"\xff\xfea\0\r\0\n\0b\0"[..]).read_to_string(&mut text).unwrap();
/// assert_eq!(text, "a\nb");
/// ```
pub struct Plain<R> {
    from: R,
    encoding: Option<Encoding>,
    /// Bytes that were read and not decoded yet.
    raw: Vec<u8>,
    /// Text that was decoded and not returned yet.
    decoded: Cursor<Vec<u8>>,
    /// Whether the last byte was `\r`. A following `\n` belongs to the same line end.
    after_return: bool,
}

impl<R: Read> Plain<R> {
    /// Creates the reader without reading from `from`.
    pub fn new(from: R) -> Self {
        let (raw, decoded) = Default::default();
        Self { from, encoding: None, raw, decoded, after_return: false }
    }

    fn encoding(&mut self) -> io::Result<Encoding> {
        if let Some(known) = self.encoding {
            return Ok(known);
        }
        self.from.by_ref().take(HEAD_BYTES).read_to_end(&mut self.raw)?;
        let (encoding, mark) = Encoding::of(&self.raw)?;
        self.raw.drain(..mark);
        if !matches!(encoding, Encoding::Utf16 { .. }) {
            self.decoded = Cursor::new(std::mem::take(&mut self.raw));
        }
        self.encoding = Some(encoding);
        Ok(encoding)
    }

    /// Decodes the next bytes. At the end of the input, `decoded` stays empty.
    fn decode_more(&mut self, little_endian: bool) -> io::Result<()> {
        let count = self.from.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut self.raw)?;
        let number = |pair: &[u8; 2]| match little_endian {
            true => u16::from_le_bytes(*pair),
            false => u16::from_be_bytes(*pair),
        };
        let mut units: Vec<u16> = self.raw.as_chunks().0.iter().map(number).collect();
        // The second half of the character may be in the next chunk.
        if count > 0 && units.last().is_some_and(|unit| (0xd800..0xdc00).contains(unit)) {
            units.pop();
        }
        if count == 0 && self.raw.len() == 1 {
            return Err(invalid("the file is truncated inside a UTF-16 character"));
        }
        let text: Result<String, _> = char::decode_utf16(units.iter().copied()).collect();
        let text =
            text.map_err(|_| invalid("this is not UTF-16, although the file starts like it"))?;
        self.raw.drain(..2 * units.len());
        self.decoded = Cursor::new(text.into_bytes());
        Ok(())
    }

    /// Replaces all line ends by `\n`, and returns the new length.
    fn end_lines(&mut self, bytes: &mut [u8]) -> usize {
        if !self.after_return && memchr::memchr(b'\r', bytes).is_none() {
            return bytes.len();
        }
        let mut kept = 0;
        for at in 0..bytes.len() {
            let byte = bytes[at];
            let belongs = std::mem::replace(&mut self.after_return, byte == b'\r');
            if belongs && byte == b'\n' {
                continue;
            }
            bytes[kept] = if byte == b'\r' { b'\n' } else { byte };
            kept += 1;
        }
        kept
    }
}

impl<R: Read> Read for Plain<R> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let encoding = self.encoding()?;
        loop {
            let mut count = self.decoded.read(to)?;
            if count == 0 {
                if let Encoding::Utf16 { little_endian } = encoding {
                    self.decode_more(little_endian)?;
                    count = self.decoded.read(to)?;
                } else {
                    count = self.from.read(to)?;
                }
            }
            if encoding == Encoding::Binary || count == 0 {
                return Ok(count);
            }
            let kept = self.end_lines(&mut to[..count]);
            if kept > 0 {
                return Ok(kept);
            }
        }
    }
}

/// Position and reason of bytes that are not text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{line}:{column}: {reason}")]
pub struct NoText {
    /// From 1.
    pub line: usize,
    /// From 1, in bytes.
    pub column: usize,
    /// What is wrong, and how to correct it.
    pub reason: String,
}

/// The error for bytes that are not UTF-8.
pub const NOT_UTF_8: &str = "this is not UTF-8";
/// The correction for that error.
pub const SAVE_AS_UTF_8: &str =
    "save the file in UTF-8; it may be in a code page such as Windows-1252";

/// Decodes the text of a whole file.
///
/// ```
/// use wrack_history::text::decode;
///
/// assert_eq!(decode(b"\xef\xbb\xbftitle = 1\r\n").unwrap(), "title = 1\n");
/// assert!(decode(b"caf\xe9").unwrap_err().to_string().starts_with("1:4: this is not UTF-8"));
/// ```
pub fn decode(bytes: &[u8]) -> Result<String, NoText> {
    let mut plain = Vec::with_capacity(bytes.len());
    let read = Plain::new(bytes).read_to_end(&mut plain);
    let at = |before: &[u8], reason: String| NoText {
        line: before.iter().filter(|byte| **byte == b'\n').count() + 1,
        column: before.len() - before.iter().rposition(|byte| *byte == b'\n').map_or(0, |n| n + 1)
            + 1,
        reason,
    };
    read.map_err(|error| at(&plain, error.to_string()))?;
    String::from_utf8(plain).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        at(before, format!("{NOT_UTF_8}: {SAVE_AS_UTF_8}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wide(text: &str, little_endian: bool) -> Vec<u8> {
        let bytes = |unit: u16| if little_endian { unit.to_le_bytes() } else { unit.to_be_bytes() };
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn one_text_is_read_alike_however_it_was_saved() {
        let text = "{:f :write}\né €\n\n😀 end";
        let with_mark = |bytes: Vec<u8>, mark: &[u8]| [mark, &bytes].concat();
        for ends in ["\n", "\r\n", "\r"] {
            let saved = text.replace('\n', ends);
            let ways = [
                saved.clone().into_bytes(),
                with_mark(saved.clone().into_bytes(), &MARK),
                with_mark(wide(&saved, true), &[0xff, 0xfe]),
                with_mark(wide(&saved, false), &[0xfe, 0xff]),
                wide(&saved, true),
                wide(&saved, false),
            ];
            for bytes in ways {
                assert_eq!(decode(&bytes).unwrap(), text, "{bytes:?}");
            }
        }
        assert_eq!(decode(b"").unwrap(), "");
        assert_eq!(decode(b"a").unwrap(), "a");
    }

    #[test]
    fn characters_and_line_ends_may_stand_between_two_chunks() {
        let text = format!("{}😀\r\n", "a".repeat(CHUNK_BYTES / 2 - 3)).repeat(3);
        for bytes in [wide(&text, true), text.clone().into_bytes()] {
            assert_eq!(decode(&bytes).unwrap(), text.replace('\r', ""));
            // One byte at a time.
            let mut plain = Plain::new(&bytes[..]);
            let mut read = Vec::new();
            let mut one = [0];
            while plain.read(&mut one).unwrap() > 0 {
                read.push(one[0]);
            }
            assert_eq!(read, text.replace('\r', "").into_bytes());
        }
    }

    #[test]
    fn bytes_that_are_no_text_are_left_alone() {
        let bytes = [7, 0, 0, 0, 0, 0, 0, 0, b'\r', b'\n', 0xff];
        let mut read = Vec::new();
        Plain::new(&bytes[..]).read_to_end(&mut read).unwrap();
        assert_eq!(read, bytes);
    }

    #[test]
    fn what_is_no_text_is_refused_at_its_place() {
        let refused = |bytes: &[u8], expected: &str| {
            let reason = decode(bytes).unwrap_err().to_string();
            assert!(reason.starts_with(expected), "{reason}");
        };
        refused(b"a\nb\xe4", "2:2: this is not UTF-8: save the file in UTF-8");
        refused(b"\xff\xfe\0\0a\0\0\0", "1:1: the file is in UTF-32");
        refused(b"\xff\xfea\0\0\xd8b\0", "1:1: this is not UTF-16");
        refused(b"\xff\xfea\0b", "1:2: the file is truncated inside a UTF-16 character");
    }
}
