//! Version 3 of the protocol of PostgreSQL. Parameters and rows are not shown: no name tells a password from other values.

use super::{Frame, Protocol, Reading, frames, text};

pub(super) const PROTOCOL: Protocol = Protocol { request, answer };

/// The types of messages, those that say most first.
const REQUESTS: &[u8] = b"pQPBEdcfXDCSH";
const ANSWERS: &[u8] = b"ECARDdWGHcNTtn123sIKSZ";

fn request(bytes: &[u8]) -> Option<Reading> {
    if let Some(label) = opening(bytes) {
        return Some(Reading::new(label));
    }
    let Frame { header, body } = leading(bytes, REQUESTS)?;
    let string = |index| body.split(|byte| *byte == 0).nth(index).map(text);
    Some(Reading::new(match header[0] {
        b'p' => return Some(Reading::secret("password")),
        b'Q' => string(0).filter(|query| !query.is_empty()).unwrap_or("(empty query)".into()),
        b'P' => string(1)?,
        b'B' => return Some(Reading::new(format!("execute {}", string(1)?)).with_unnamed_values()),
        b'E' => "execute".into(),
        b'd' | b'c' | b'f' => "copy data".into(),
        b'X' => "terminate".into(),
        b'D' => "describe".into(),
        b'C' => "close".into(),
        _ => "sync".into(),
    }))
}

/// The type and the body of each message; `None` for the bytes of another protocol.
pub(super) fn content(bytes: &[u8]) -> Option<String> {
    let words = |frame: &Frame<'_>| format!("{} {} ", text(&frame.header[..1]), text(frame.body));
    Some(frames(bytes, 5, body_size)?.iter().map(words).collect())
}

/// The first message of a connection has no type.
fn opening(bytes: &[u8]) -> Option<&'static str> {
    let (size, rest) = bytes.split_first_chunk()?;
    let label = match rest.first_chunk::<4>()? {
        [0, 3, 0, _] => "startup",
        [0x04, 0xd2, 0x16, 0x2e] => "cancel",
        [0x04, 0xd2, 0x16, 0x2f | 0x30] => "encryption request",
        _ => return None,
    };
    (u32::from_be_bytes(*size) as usize == bytes.len()).then_some(label)
}

fn answer(bytes: &[u8]) -> Option<Reading> {
    let Frame { header, body } = leading(bytes, ANSWERS)?;
    Some(Reading::new(match header[0] {
        b'E' => return error(body),
        b'C' => text(body),
        b'A' => "notification".into(),
        b'R' => "authentication".into(),
        b'D' => "rows".into(),
        b'd' | b'W' | b'G' | b'H' | b'c' => "copy data".into(),
        b'N' => "notice".into(),
        _ => "ready".into(),
    }))
}

/// Each field of an error begins with a letter.
fn error(body: &[u8]) -> Option<Reading> {
    let field =
        |letter: u8| body.split(|byte| *byte == 0).find_map(|it| it.strip_prefix(&[letter]));
    let [severity, code, message] = [field(b'S')?, field(b'C')?, field(b'M')?].map(text);
    Some(Reading::new(format!("{severity} {code}")).with(message))
}

/// The message that says most, if all have one of these types.
fn leading<'a>(bytes: &'a [u8], types: &[u8]) -> Option<Frame<'a>> {
    let rank = |frame: &Frame<'_>| types.iter().position(|kind| *kind == frame.header[0]);
    // An unknown type has no rank, which is less than any.
    frames(bytes, 5, body_size)?.into_iter().min_by_key(rank).filter(|it| rank(it).is_some())
}

fn body_size(header: &[u8]) -> Option<usize> {
    let &[_, 0, high, middle, low] = header else { return None };
    (u32::from_be_bytes([0, high, middle, low]) as usize).checked_sub(4)
}
