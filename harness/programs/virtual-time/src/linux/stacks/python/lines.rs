//! The tables from the instructions of a code object to its lines.
//!
//! Source: CPython's `Objects/lnotab_notes.txt` and `InternalDocs/code_objects.md`.

/// How far the line of the instruction at a byte of the code is from the first line of its function.
pub fn distance(minor: u8, table: &[u8], offset: u64) -> Option<i64> {
    match minor {
        ..=9 => Some(by_starts(table, offset)),
        10 => by_ranges(table, offset),
        _ => by_locations(table, offset),
    }
}

/// Pairs: the bytes up to the next change of the line, and that change.
fn by_starts(table: &[u8], offset: u64) -> i64 {
    let mut start = 0;
    let earlier = table.as_chunks().0.iter().take_while(|[length, _]| {
        start += u64::from(*length);
        start <= offset
    });
    earlier.map(|[_, change]| i64::from(change.cast_signed())).sum()
}

/// Pairs: the length of a range, and the change of the line at its start; -128 if it has no line.
fn by_ranges(table: &[u8], offset: u64) -> Option<i64> {
    let (mut end, mut line) = (0, 0);
    for [length, change] in table.as_chunks().0 {
        let change = Some(change.cast_signed()).filter(|change| *change != i8::MIN);
        (end, line) = (end + u64::from(*length), line + i64::from(change.unwrap_or(0)));
        if offset < end {
            return change.and(Some(line));
        }
    }
    None
}

/// Only the first byte of an entry has its highest bit. Four bits of it are the form, and three the
/// number of instructions less one.
fn by_locations(table: &[u8], offset: u64) -> Option<i64> {
    const WITHOUT_LINE: u8 = 15;
    let (mut end, mut line) = (0, 0);
    for entry in table.chunk_by(|_, next| next & 0x80 == 0) {
        let form = entry[0] >> 3 & 15;
        end += 2 * u64::from((entry[0] & 7) + 1);
        line += match form {
            10..=12 => i64::from(form - 10),
            13 | 14 => signed_number(&entry[1..]),
            _ => 0,
        };
        if offset < end {
            return (form != WITHOUT_LINE).then_some(line);
        }
    }
    None
}

/// Six bits in each byte, the lowest first; the seventh says that another follows. The lowest bit of
/// all is the sign.
fn signed_number(bytes: &[u8]) -> i64 {
    let length = bytes.iter().take_while(|byte| *byte & 0x40 != 0).count() + 1;
    let digits = bytes.iter().take(length.min(6)).rev();
    let number = digits.fold(0, |number, byte| number << 6 | i64::from(byte & 0x3f));
    if number & 1 == 0 { number >> 1 } else { -(number >> 1) }
}
