//! A cache on one node: rows in memory, each for its time to live.

use std::cell::RefCell;
use std::collections::BTreeMap;

use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::Tag;

use crate::database::Row;
use crate::{Node, SECOND, calls, join};

/// The control that makes the cache drop rows.
pub const EVICT: NamedDoc = NamedDoc::new("evict", "the cache drops rows early");

calls! {
    /// Returns a row, if the cache has it.
    pub Lookup {
        /// Its key.
        key: SmolStr,
        /// The read that asks, for the metrics of hits.
        tag: Tag,
    } -> Option<Row>;
    /// Stores a row, unless the cache has a newer version of it.
    pub Fill {
        /// Its key.
        key: SmolStr,
        /// The row.
        row: Row,
        /// How long it is kept, in nanoseconds.
        ttl_ns: u64,
    } -> ();
}

/// The node.
pub async fn run(node: &Node, _rules: impl Sized) {
    // Each row with the time at which it expires.
    let rows = RefCell::new(BTreeMap::<SmolStr, (Row, u64)>::new());
    let alive = |key: &str| {
        Some(rows.borrow().get(key).filter(|(_, until_ns)| node.now() < *until_ns)?.0.clone())
    };
    join!(
        node.on(async |Lookup { key, tag }, _| {
            let row = alive(&key);
            node.note(Fact::CacheRead { operation: tag.operation(), hit: row.is_some() });
            Some(row)
        }),
        node.on(async |Fill { key, row, ttl_ns }, _| {
            let room = node.control(EVICT.name).and_then(|evict| evict.integer("keys"));
            let has_room = room.is_none_or(|keys| (rows.borrow().len() as i64) < keys);
            if !has_room && !rows.borrow().contains_key(&key) {
                let oldest =
                    rows.borrow().iter().min_by_key(|(_, (_, until_ns))| *until_ns)?.0.clone();
                rows.borrow_mut().remove(&oldest);
                node.touched(EVICT.name, 1);
            }
            if alive(&key).is_none_or(|known| known.version <= row.version) {
                rows.borrow_mut().insert(key, (row, node.now() + ttl_ns));
            }
            Some(())
        }),
        node.on_control(EVICT.name, async |_| {
            while let Some(evict) = node.control(EVICT.name) {
                let (share, before) =
                    (evict.per_million("share").unwrap_or(0), rows.borrow().len());
                rows.borrow_mut().retain(|_, _| !node.random(|stream| stream.chance(share)));
                node.touched(EVICT.name, (before - rows.borrow().len()) as u64);
                node.sleep(evict.duration("period").unwrap_or(SECOND).max(1)).await;
            }
        }),
    );
}
