//! Compresses data for a page's script, which reads it with `inflate` in `elements.js`.

use std::io::Write;

use base64::Engine;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;

/// Larger data is compressed less, because the usual level would take longer than the rest of the page.
const LARGE_BYTES: usize = 4 << 20;

/// One line of JSON followed by the bytes of the columns, deflated and in base64.
pub(super) fn pack(head: &impl Serialize, columns: &[Vec<u8>]) -> String {
    const NEVER_FAILS: &str = "compressing into memory does not fail";
    let head = serde_json::to_vec(head).expect(NEVER_FAILS);
    let level = if head.len() > LARGE_BYTES { 2 } else { 6 };
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::new(level));
    packed.write_all(&head).expect(NEVER_FAILS);
    packed.write_all(b"\n").expect(NEVER_FAILS);
    for column in columns {
        packed.write_all(column).expect(NEVER_FAILS);
    }
    base64::engine::general_purpose::STANDARD.encode(packed.finish().expect(NEVER_FAILS))
}
