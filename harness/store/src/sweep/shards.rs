//! The shards of a sweep, and which of them are missing or unfinished.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The most shards that a message names.
const NAMED_MAX: usize = 16;

/// The part of the seeds that one of several processes runs. In JSON: `[number, count]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Shard {
    /// From 1 to `count`.
    pub number: u64,
    pub count: u64,
}

impl Shard {
    /// The only shard of a sweep that is not divided.
    pub const WHOLE: Self = Self { number: 1, count: 1 };

    /// Whether this shard has all seeds of the other shard. For example, shard 1/2 contains shard 3/4.
    pub fn contains(self, other: Self) -> bool {
        other.count.is_multiple_of(self.count)
            && other.number % self.count == self.number % self.count
    }
}

impl From<(u64, u64)> for Shard {
    fn from((number, count): (u64, u64)) -> Self {
        Self { number, count }
    }
}

impl From<Shard> for (u64, u64) {
    fn from(shard: Shard) -> Self {
        (shard.number, shard.count)
    }
}

/// Names the shards that are missing beside these, in the finest division of the sweep; `None` if none is missing.
pub fn missing(present: &BTreeSet<Shard>) -> Option<String> {
    let mut missing = Vec::new();
    for count in BTreeSet::from_iter(present.iter().map(|shard| shard.count)) {
        let all = (1..=count).map(|number| Shard { number, count });
        let absent = all.filter(|shard| !present.iter().any(|other| other.contains(*shard)));
        missing =
            absent.take(NAMED_MAX + 1).map(|shard| format!("{}/{count}", shard.number)).collect();
        if missing.is_empty() {
            return None;
        }
    }
    match missing.as_slice() {
        [] => None,
        [one] => Some(format!("shard {one} is missing")),
        [first @ .., _] if first.len() == NAMED_MAX => {
            Some(format!("shards {} and others are missing", first.join(", ")))
        }
        [first @ .., last] => Some(format!("shards {} and {last} are missing", first.join(", "))),
    }
}

/// Names the shards that did not finish; `None` if there are none.
pub fn unfinished(shards: &BTreeSet<Shard>) -> Option<String> {
    let names = Vec::from_iter(shards.iter().map(|one| format!("{}/{}", one.number, one.count)));
    let subject = match names.as_slice() {
        [] => return None,
        _ if shards.contains(&Shard::WHOLE) => "the sweep".into(),
        [one] => format!("shard {one}"),
        [first @ .., last] => format!("shards {} and {last}", first.join(", ")),
    };
    Some(format!("{subject} did not finish: continue with `sweep --resume`"))
}
