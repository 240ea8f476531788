//! Writes trusted certificates in the format JKS, which every JVM reads without a password.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use wrack_virtual_time::Certificate;

const MAGIC: u32 = 0xfeed_feed;
const VERSION: u32 = 2;
const TRUSTED_ENTRY: u32 = 2;
/// The checksum covers the usual password of `cacerts`, and a text that the format prescribes.
const PASSWORD: &str = "changeit";
const SALT: &[u8] = b"Mighty Aphrodite";

pub(super) fn write(certificates: &[Certificate]) -> Vec<u8> {
    let mut store = [MAGIC, VERSION, certificates.len() as u32].map(u32::to_be_bytes).concat();
    for (alias, Certificate { der, .. }) in certificates.iter().enumerate() {
        let created_ms = 0u64;
        store.extend(TRUSTED_ENTRY.to_be_bytes());
        store.extend(text(&alias.to_string()));
        store.extend(created_ms.to_be_bytes());
        store.extend(text("X.509"));
        store.extend((der.len() as u32).to_be_bytes());
        store.extend(der);
    }
    let password = Vec::from_iter(PASSWORD.encode_utf16().flat_map(u16::to_be_bytes));
    let checksum = digest(&SHA1_FOR_LEGACY_USE_ONLY, &[&password, SALT, &store].concat());
    [&store, checksum.as_ref()].concat()
}

fn text(text: &str) -> Vec<u8> {
    [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat()
}
