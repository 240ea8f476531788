//! Entries of a cache that an operator can evict, as the fault `eviction` does.

use std::cell::RefCell;
use std::collections::BTreeMap;

use wrack_design_kit::{Node, SECOND};
use wrack_history::SmolStr;

const EVICT: &str = "evict";

/// What a cache has of a key.
#[derive(Clone)]
pub struct Entry<R> {
    pub row: R,
    /// When the cache requested it, on its monotonic clock.
    pub asked_ns: u64,
}

/// The entries by key.
pub struct Evictable<'a, R> {
    node: &'a Node,
    entries: RefCell<BTreeMap<SmolStr, Entry<R>>>,
}

impl<'a, R: Clone> Evictable<'a, R> {
    pub fn new(node: &'a Node) -> Self {
        Self { node, entries: RefCell::default() }
    }

    pub fn get(&self, key: &str) -> Option<Entry<R>> {
        self.entries.borrow().get(key).cloned()
    }

    pub fn remove(&self, key: &str) {
        self.entries.borrow_mut().remove(key);
    }

    /// Adds an entry, and makes room for it if an operator has limited the memory.
    pub fn insert(&self, key: &SmolStr, entry: Entry<R>) {
        self.entries.borrow_mut().insert(key.clone(), entry);
        self.make_room();
    }

    /// Drops a share of the entries in each period of the control `evict`, for ever.
    pub(crate) async fn evict_on_control(&self) {
        let node = self.node;
        loop {
            node.until(|| node.control(EVICT).is_some()).await;
            let settings = node.control(EVICT).unwrap_or_default();
            let share = settings.per_million("share").unwrap_or(0);
            let before = self.entries.borrow().len();
            self.entries.borrow_mut().retain(|_, _| !node.random(|stream| stream.chance(share)));
            node.touched(EVICT, (before - self.entries.borrow().len()) as u64);
            self.make_room();
            let period = node.sleep(settings.duration("period").unwrap_or(SECOND).max(1));
            node.during(|| node.control(EVICT).as_ref() == Some(&settings), period).await;
        }
    }

    /// Drops the entries that were requested longest ago until the others fit.
    fn make_room(&self) {
        let room = self.node.control(EVICT).and_then(|settings| settings.integer("keys"));
        let entries = &mut *self.entries.borrow_mut();
        while room.is_some_and(|keys| keys < entries.len() as i64) {
            let oldest = entries.iter().min_by_key(|(_, entry)| entry.asked_ns);
            let oldest = oldest.map(|(key, _)| key.clone()).expect("the cache exceeds its limit");
            entries.remove(&oldest);
            self.node.touched(EVICT, 1);
        }
    }
}
