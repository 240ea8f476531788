//! Compresses data for a page's script, which reads it with `inflate` in `elements.js`.

use std::io::Write;

use base64::Engine;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde::Serialize;

/// One line of JSON followed by the bytes of the columns, deflated and in base64.
pub(super) fn pack(head: &impl Serialize, columns: &[Vec<u8>]) -> String {
    const NEVER_FAILS: &str = "compressing into memory does not fail";
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::new(6));
    packed.write_all(&serde_json::to_vec(head).expect(NEVER_FAILS)).expect(NEVER_FAILS);
    packed.write_all(b"\n").expect(NEVER_FAILS);
    for column in columns {
        packed.write_all(column).expect(NEVER_FAILS);
    }
    base64::engine::general_purpose::STANDARD.encode(packed.finish().expect(NEVER_FAILS))
}
