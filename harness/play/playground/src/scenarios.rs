//! The scenarios that the page offers. Game days are left out, because the file would contain their answers.

use serde::Serialize;

/// A built-in scenario.
#[derive(Serialize)]
pub struct Offered {
    name: &'static str,
    text: &'static str,
}

macro_rules! offered {
    ($($name:literal,)*) => {
        &[$(Offered { name: $name, text: include_str!(concat!("../../../../scenarios/", $name, ".toml")) }),*]
    };
}

/// The page starts with the first one.
pub const ALL: &[Offered] = offered![
    "raft/leader-isolated",
    "raft/rolling-crashes",
    "single-writer/lease-expires-in-a-pause",
    "single-writer/owner-crashes-before-fsync",
    "outbox/bus-outage",
    "outbox/relay-down",
    "crdt/regions-split",
    "crdt/removed-item-returns",
    "retries/retry-storm",
];
