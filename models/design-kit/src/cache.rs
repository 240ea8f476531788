//! A cache on one node: rows in memory, each for its time to live.

use std::cell::RefCell;
use std::hash::Hash;

use wrack_history::catalogue::NamedDoc;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, Tag};

use crate::database::Row;
use crate::{ExpiringMap, Node, SECOND, calls, join};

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
    // A row's rank is the time at which it expires.
    let rows = RefCell::new(ExpiringMap::<SmolStr, Row>::default());
    let alive = |key: &SmolStr| rows.borrow().get(key, || node.now()).cloned();
    join!(
        node.on(async |Lookup { key, tag }, _| {
            let row = alive(&key);
            node.note(Fact::CacheRead { operation: tag.operation(), hit: row.is_some() });
            Some(row)
        }),
        node.on(async |Fill { key, row, ttl_ns }, _| {
            make_room(node, &mut rows.borrow_mut(), &key);
            if alive(&key).is_none_or(|known| known.version <= row.version) {
                let until_ns = node.now() + ttl_ns;
                rows.borrow_mut().insert(key, row, until_ns, until_ns);
            }
            Some(())
        }),
        node.on_control(EVICT.name, async |_| evict(node, &rows).await),
    );
}

/// Evicts an entry if the control [`EVICT`] has shrunk the cache, and a new key needs room.
pub fn make_room<M, K: Ord + Hash + Clone, V>(
    cx: &FlowContext<M>,
    entries: &mut ExpiringMap<K, V>,
    key: &K,
) {
    let size = cx.control(EVICT.name).and_then(|evict| evict.integer("keys"));
    if size.is_some_and(|size| entries.make_room(key, size as usize)) {
        cx.touched(EVICT.name, 1);
    }
}

/// Evicts entries at intervals, until the control [`EVICT`] ends.
pub async fn evict<M, K: Ord + Hash + Clone, V>(
    cx: &FlowContext<M>,
    entries: &RefCell<ExpiringMap<K, V>>,
) {
    while let Some(evict) = cx.control(EVICT.name) {
        let share = evict.per_million("share").unwrap_or(0);
        let evicted = entries.borrow_mut().evict_if(|| cx.random(|stream| stream.chance(share)));
        cx.touched(EVICT.name, evicted as u64);
        cx.sleep(evict.duration("period").unwrap_or(SECOND).max(1)).await;
    }
}
