//! Reads the lines of operations exactly as [`Writer`](super::Writer) writes them, several times as fast as serde.
//!
//! Any other line is left to serde: one with another order of fields, white space, escapes or details, and every wrong
//! one. So this module reports no errors, and a test compares it with serde.

use smol_str::SmolStr;

use super::{Kind, Line};
use crate::value::Value;

/// Deeper lists are left to serde, which limits their depth.
const DEPTH_MAX: usize = 8;
/// A number with this many digits fits into an `i64`.
const DIGITS_MAX: usize = 18;
/// `SmolStr::new_inline` takes texts up to this length, and needs no call.
const INLINE_MAX: usize = 23;

/// Fills an empty line; `None` unless the bytes are an invocation or an `ok` in the form of the writer.
pub(super) fn read(bytes: &[u8], line: &mut Line) -> Option<()> {
    let mut rest = Rest(bytes);
    line.event = match () {
        () if rest.skip(br#"{"event":"invoke","ns":"#) => Kind::Invoke,
        () if rest.skip(br#"{"event":"ok","ns":"#) => Kind::Ok,
        () => return None,
    };
    line.ns = Some(rest.number()?);
    line.id = Some(rest.behind(br#","id":"#)?.number()?);
    if line.event == Kind::Invoke {
        line.process = Some(rest.behind(br#","process":"#)?.number()?.try_into().ok()?);
        if rest.skip(br#","session":"#) {
            line.session = Some(rest.number()?.try_into().ok()?);
        }
        if rest.skip(br#","key":"#) {
            line.key = Some(rest.text()?);
        }
        line.function = Some(rest.behind(br#","function":"#)?.text()?);
        if rest.skip(br#","argument":"#) {
            line.argument = rest.value(0)?;
        }
    } else if rest.skip(br#","result":"#) {
        line.result = rest.value(0)?;
    }
    (rest.0 == b"}").then_some(())
}

/// What has not been read of a line.
struct Rest<'a>(&'a [u8]);

impl Rest<'_> {
    /// Skips these bytes if they are next.
    #[inline]
    fn skip<const N: usize>(&mut self, expected: &[u8; N]) -> bool {
        let rest = self.0.split_first_chunk().filter(|(next, _)| *next == expected);
        rest.map(|(_, rest)| self.0 = rest).is_some()
    }

    #[inline]
    fn behind<const N: usize>(&mut self, expected: &[u8; N]) -> Option<&mut Self> {
        self.skip(expected).then_some(self)
    }

    #[inline]
    fn number(&mut self) -> Option<u64> {
        let (mut number, mut digits) = (0_u64, 0);
        while let Some(digit @ b'0'..=b'9') = self.0.get(digits) {
            number = number.wrapping_mul(10).wrapping_add(u64::from(digit - b'0'));
            digits += 1;
        }
        let is_plain = digits == 1 || (2..=DIGITS_MAX).contains(&digits) && self.0[0] != b'0';
        self.0 = &self.0[digits..];
        is_plain.then_some(number)
    }

    #[inline]
    fn text(&mut self) -> Option<SmolStr> {
        let inside = self.behind(b"\"")?.0;
        let end = inside.iter().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))?;
        self.0 = inside[end..].strip_prefix(b"\"")?;
        let text = str::from_utf8(&inside[..end]).ok()?;
        Some(if end <= INLINE_MAX { SmolStr::new_inline(text) } else { SmolStr::new(text) })
    }

    fn value(&mut self, depth: usize) -> Option<Value> {
        Some(match self.0.first()? {
            b'0'..=b'9' => Value::Integer(self.number()?.cast_signed()),
            // For serde, -0 is a fraction.
            b'-' => Value::Integer(-self.behind(b"-")?.number().filter(|n| *n > 0)?.cast_signed()),
            b'"' => Value::Text(self.text()?),
            _ if self.skip(b"null") => Value::Nil,
            _ if self.skip(b"true") => Value::Bool(true),
            _ if self.skip(b"false") => Value::Bool(false),
            _ if self.skip(b"[]") => Value::list([]),
            _ if depth < DEPTH_MAX && self.skip(b"[") => {
                let mut values = vec![self.value(depth + 1)?];
                while !self.skip(b"]") {
                    values.push(self.behind(b",")?.value(depth + 1)?);
                }
                Value::List(values.into())
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Kind, Line};

    const LINES: [&str; 4] = [
        r#"{"event":"invoke","ns":10,"id":0,"process":4294967295,"function":"read"}"#,
        r#"{"event":"invoke","ns":7,"id":19,"process":1,"session":2,"key":"ké","function":"txn","argument":[["r",-10,null],[]]}"#,
        r#"{"event":"ok","ns":999999999999999999,"id":1}"#,
        r#"{"event":"ok","ns":0,"id":1,"result":[true,false,"",922337203685477580]}"#,
    ];

    /// Whether the line is read here. If so, serde must read the same.
    fn is_read(bytes: &[u8]) -> bool {
        let mut read = Line::new(Kind::End);
        let Some(()) = super::read(bytes, &mut read) else { return false };
        let twin = serde_json::from_slice::<Line>(bytes).expect("serde reads it, too");
        assert_eq!(serde_json::to_string(&read).unwrap(), serde_json::to_string(&twin).unwrap());
        true
    }

    #[test]
    fn the_lines_of_the_writer_are_read_here() {
        for text in LINES {
            let twin = serde_json::from_str::<Line>(text).unwrap();
            assert_eq!(serde_json::to_string(&twin).unwrap(), text);
            assert!(is_read(text.as_bytes()), "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(5_000))]

        #[test]
        fn a_changed_line_is_read_as_by_serde_or_left_to_it(
            text in prop::sample::select(&LINES[..]),
            place: prop::sample::Index,
            removed in 0..3_usize,
            added in prop::collection::vec(prop::sample::select(&b"09-.e\"\\[],} \t\xc3"[..]), 0..3),
        ) {
            let mut bytes = text.as_bytes().to_vec();
            let start = place.index(bytes.len());
            bytes.splice(start..bytes.len().min(start + removed), added);
            is_read(&bytes);
        }
    }
}
