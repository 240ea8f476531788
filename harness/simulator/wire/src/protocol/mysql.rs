//! The protocol of MySQL and MariaDB. Parameters and rows are not shown: no name tells a password from other values.

use super::{Frame, Protocol, Reading, frames, text};

pub(super) const PROTOCOL: Protocol = Protocol { request, answer };

/// A login takes at most this many packets. Each command starts to count again.
const LOGIN_PACKETS: u8 = 6;

fn request(bytes: &[u8]) -> Option<Reading> {
    let Frame { header, body } = first(bytes)?;
    Some(match (header[3], body) {
        (0, [0x03, 0, 1, query @ ..] | [0x03, query @ ..]) => Reading::new(statement(query)?),
        (0, [0x16, query @ ..]) => Reading::new(format!("prepare {}", statement(query)?)),
        (0, [0x02, name @ ..]) => Reading::new(format!("USE {}", statement(name)?)),
        (0, [0x17, _, _, _, _, _, 1, 0, 0, 0, ..]) => Reading::new("execute").with_unnamed_values(),
        (0, [0x19, _, _, _, _]) => Reading::new("close"),
        (0, [0x0e]) => Reading::new("ping"),
        (0, [0x01]) => Reading::new("quit"),
        (0, [0xef, ..]) => Reading::new("binlog acknowledgement"),
        (0, [0x11, ..]) | (1..=LOGIN_PACKETS, _) => Reading::secret("login"),
        _ => return None,
    })
}

fn statement(bytes: &[u8]) -> Option<String> {
    let is_text = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    (!bytes.is_empty() && bytes.iter().take(6).all(is_text)).then(|| text(bytes))
}

fn answer(bytes: &[u8]) -> Option<Reading> {
    let Frame { header, body } = first(bytes)?;
    Some(match (header[3], body) {
        (_, [0xff, low, high, message @ ..]) => {
            let code = u16::from_le_bytes([*low, *high]);
            Reading::new(format!("ERROR {code}")).with(text(message))
        }
        (_, [0, 0xef, _, event @ ..] | [0, event @ ..]) if is_event(event) => {
            Reading::new("binlog event")
        }
        (0, [10, ..]) => Reading::new("greeting"),
        (1..=LOGIN_PACKETS, [0, _, _, _, _, _, _, ..]) => Reading::new("OK"),
        (1, [_] | [_, _]) => Reading::new("rows"),
        (2..=LOGIN_PACKETS, [0x01 | 0xfe, ..]) => Reading::new("authentication"),
        _ => return None,
    })
}

/// An event of the binary log has its size at the tenth byte.
fn is_event(bytes: &[u8]) -> bool {
    bytes.get(9..13) == Some(&(bytes.len() as u32).to_le_bytes()[..])
}

fn first(bytes: &[u8]) -> Option<Frame<'_>> {
    let body_size = |header: &[u8]| {
        Some(u32::from_le_bytes([header[0], header[1], header[2], 0]) as usize)
            .filter(|size| *size < 1 << 17)
    };
    frames(bytes, 4, body_size)?.into_iter().next()
}
