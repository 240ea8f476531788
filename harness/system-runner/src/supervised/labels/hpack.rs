//! The header fields of HTTP/2 that can be read without the earlier ones of their connection. Source: RFC 7541.

/// The beginning of the static table, from index 2 on.
const STATIC: [(&str, &str); 13] = [
    (":method", "GET"),
    (":method", "POST"),
    (":path", "/"),
    (":path", "/index.html"),
    (":scheme", "http"),
    (":scheme", "https"),
    (":status", "200"),
    (":status", "204"),
    (":status", "206"),
    (":status", "304"),
    (":status", "400"),
    (":status", "404"),
    (":status", "500"),
];
/// The symbols whose Huffman codes have 5, 6, … 13 bits. The code is canonical: their order gives their codes.
const SYMBOLS: [&[u8]; 9] = [
    b"012aceiost",
    b" %-./3456789=A_bdfghlmnpru",
    b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    b"&*,;XZ",
    b"",
    b"!\"()?",
    b"'+|",
    b"#>",
    b"\0$@[]~",
];
const BITS_MIN: usize = 5;

pub(super) struct Field {
    pub name: String,
    pub value: String,
}

/// The fields of a block. Those with unknown names have an empty one.
pub(super) fn fields(block: &[u8]) -> Vec<Field> {
    let mut reader = Reader(block);
    std::iter::from_fn(|| reader.field()).collect()
}

fn known(index: usize) -> Field {
    let (name, value) = STATIC.get(index.wrapping_sub(2)).copied().unwrap_or_default();
    Field { name: name.into(), value: value.into() }
}

struct Reader<'a>(&'a [u8]);

impl Reader<'_> {
    fn field(&mut self) -> Option<Field> {
        let index = match self.0.first()? {
            0x80.. => return self.integer(7).map(known),
            0x40.. => self.integer(6)?,
            // A new size of the dynamic table.
            0x20.. => return self.integer(5).map(|_| known(0)),
            _ => self.integer(4)?,
        };
        let name = if index == 0 { self.string()? } else { known(index).name };
        Some(Field { name, value: self.string()? })
    }

    fn integer(&mut self, prefix_bits: u8) -> Option<usize> {
        let full: usize = (1 << prefix_bits) - 1;
        let mut number = usize::from(*self.0.split_off_first()?) & full;
        if number < full {
            return Some(number);
        }
        for shift in [0, 7, 14] {
            let byte = *self.0.split_off_first()?;
            number += usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    fn string(&mut self) -> Option<String> {
        let is_coded = *self.0.first()? >= 0x80;
        let size = self.integer(7)?;
        let bytes = self.0.split_off(..size)?;
        Some(if is_coded { decoded(bytes) } else { super::text(bytes) })
    }
}

/// The text up to its first rare symbol.
fn decoded(bytes: &[u8]) -> String {
    let bits = bytes.iter().flat_map(|byte| (0..8).rev().map(move |place| (*byte >> place) & 1));
    // The rank is the code so far, less the first code of its length.
    let (mut text, mut rank, mut length) = (String::new(), 0, 0_usize);
    for bit in bits {
        (rank, length) = (2 * rank + usize::from(bit), length + 1);
        let Some(row) = length.checked_sub(BITS_MIN) else { continue };
        let Some(symbols) = SYMBOLS.get(row) else { return text + "…" };
        match symbols.get(rank) {
            Some(symbol) => {
                text.push(char::from(*symbol));
                (rank, length) = (0, 0);
            }
            None => rank -= symbols.len(),
        }
    }
    text
}
