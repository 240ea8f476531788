//! An app: it serves reads from its cache, and forwards everything else to the database.
//!
//! Two rules bound the age of a hit. First, the app compares versions before it caches a row, so a cached row is at least
//! as new as the last change of its key that the app knows of. Second, the app knows every change up to `fresh` ago, or
//! serves no hits. This is a lease on the cache, counted from when the app asked for the changes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::database::Row;
use wrack_design_kit::{DONE, Node, is_read, join};
use wrack_history::duration::short;
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Reply, Request};

use super::{Change, Commit, DATABASE, Fetch, Fetched, Invalidation, Rules, Variant, Watch};
use crate::authority::PATIENCE_NS;
use crate::evictable::{Entry, Evictable};

struct App<'a> {
    node: &'a Node,
    rules: Rules,
    entries: Evictable<'a, Row>,
    /// The newest version of each key that it knows of.
    known: RefCell<BTreeMap<SmolStr, u64>>,
    /// It has all announcements up to this number, and whether it has seen a later one.
    upto: Cell<Option<usize>>,
    has_gap: Cell<bool>,
    /// The version from which it has followed the announcements. An older row may have changed without its knowledge.
    since: Cell<u64>,
    fresh_until_ns: Cell<u64>,
}

pub(super) async fn run(node: &Node, rules: Rules) {
    let (known, upto, has_gap, since, fresh_until_ns) = Default::default();
    let entries = Evictable::new(node);
    let app = App { node, rules, entries, known, upto, has_gap, since, fresh_until_ns };
    join!(
        app.entries.evict_on_control(),
        app.watch(),
        node.on(async |invalidation, _| app.invalidate(invalidation)),
        node.serve(async |request| match is_read(&request.function) {
            true => app.read(request).await,
            false => app.write(request).await,
        }),
    );
}

impl App<'_> {
    async fn write(&self, request: Arc<Request>) -> Option<Reply> {
        let key = request.key.clone();
        let version = self.node.call_within(PATIENCE_NS, DATABASE, Commit { request }).await?;
        self.learn(Change { key, version });
        Some(DONE)
    }

    async fn read(&self, request: Arc<Request>) -> Option<Reply> {
        let (node, key, asked_ns) = (self.node, request.key.clone(), self.node.now());
        let hit = self.entries.get(&key).filter(|entry| self.may_serve(&key, entry));
        node.note(Fact::CacheRead { operation: request.tag.operation(), hit: hit.is_some() });
        if let Some(entry) = hit {
            node.log(|| {
                format!(
                    "cache hit for {key}: version {}, cached {} ago",
                    entry.row.version,
                    short(asked_ns - entry.asked_ns)
                )
            });
            return Some(Reply::Ok(entry.row.value));
        }
        let Fetched { row, as_of } =
            node.call_within(PATIENCE_NS, DATABASE, Fetch { request }).await?;
        if self.rules.variant == Variant::UnversionedFill || self.is_current(&key, &row, as_of) {
            self.fill(&key, Entry { row: row.clone(), asked_ns });
        } else {
            node.sometimes("a fill is too old");
        }
        Some(Reply::Ok(row.value))
    }

    fn may_serve(&self, key: &str, entry: &Entry<Row>) -> bool {
        let (Rules { ttl, quiet_ttl, fresh, .. }, now_ns) = (self.rules, self.node.now());
        let (age_ns, set_ttl) = (now_ns - entry.asked_ns, self.ttl_of_operator(key));
        match self.is_quiet(key) {
            true => age_ns < set_ttl.unwrap_or(quiet_ttl).min(fresh),
            false => age_ns < set_ttl.unwrap_or(ttl) && now_ns <= self.fresh_until_ns.get(),
        }
    }

    fn is_quiet(&self, key: &str) -> bool {
        self.rules.is_quiet(key) && self.rules.variant != Variant::GlobalTtl
    }

    fn ttl_of_operator(&self, key: &str) -> Option<u64> {
        let settings = self.node.control("ttl")?;
        let class = if self.is_quiet(key) { "quiet" } else { "announced" };
        settings.duration("ttl").filter(|_| settings.choice("class").as_deref() == Some(class))
    }

    /// Whether the app knows of no newer version than a fetched row, and would learn of one.
    fn is_current(&self, key: &SmolStr, row: &Row, as_of: u64) -> bool {
        self.learn(Change { key: key.clone(), version: row.version });
        as_of >= self.oldest_current(key)
    }

    /// The version of the database before which a fetched row may be outdated.
    fn oldest_current(&self, key: &str) -> u64 {
        self.since.get().max(self.known.borrow().get(key).copied().unwrap_or(0))
    }

    fn fill(&self, key: &SmolStr, entry: Entry<Row>) {
        if self.ttl_of_operator(key).is_some() {
            self.node.touched("ttl", 1);
        }
        let value = Value::pair(Value::Text(key.clone()), Value::Integer(entry.row.version as i64));
        self.node.note(Fact::Custom { name: "cached".into(), value });
        self.entries.insert(key, entry);
    }

    /// Records that this version of a key exists, and drops an older row.
    fn learn(&self, Change { key, version }: Change) {
        if self.entries.get(&key).is_some_and(|entry| entry.row.version < version) {
            self.entries.remove(&key);
        }
        let mut known = self.known.borrow_mut();
        let known = known.entry(key).or_default();
        *known = version.max(*known);
    }

    fn invalidate(&self, Invalidation { number, change }: Invalidation) -> Option<()> {
        self.node.log(|| {
            format!("received invalidation {number}: {} has version {}", change.key, change.version)
        });
        self.learn(change);
        let next = self.upto.get()? + 1;
        if number == next {
            self.upto.set(Some(number));
        } else if number > next {
            self.node.sometimes("an invalidation was missed");
            self.has_gap.set(true);
        }
        None
    }

    /// Requests the announcements that it has missed: periodically, and after a gap.
    async fn watch(&self) {
        let (node, Rules { variant, fresh, .. }) = (self.node, self.rules);
        if matches!(variant, Variant::LostInvalidation | Variant::NoInvalidation) {
            return self.fresh_until_ns.set(u64::MAX);
        }
        // No row is current before the first answer.
        self.since.set(u64::MAX);
        for period_ns in node.periods(fresh / 4) {
            let asked_ns = node.now();
            self.has_gap.set(false);
            let news = node.insist(DATABASE, Watch { after: self.upto.get() }).await;
            news.changes.into_iter().for_each(|change| self.learn(change));
            self.upto.update(|upto| upto.max(Some(news.upto)));
            self.since.update(|since| since.min(news.as_of));
            self.fresh_until_ns.set(asked_ns + fresh);
            let wait_ns = (asked_ns + period_ns).saturating_sub(node.now());
            node.within(wait_ns, node.until(|| self.has_gap.get())).await;
        }
    }
}
