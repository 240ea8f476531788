//! An app: it serves reads from its cache, and forwards everything else to the database.
//!
//! ```text
//! read ─▶ cached, within its time to live, and the lease is valid? ─▶ hit
//!                                └ no ─▶ fetch ─▶ answer; cache the row, unless a newer version is known
//! ```
//! Two rules bound the age of a hit. First, the app compares versions before it caches a row, so a
//! cached row is at least as new as the last change of its key that the app knows of. Second, the
//! app knows every change up to `fresh` ago. It periodically requests the changes that it has
//! missed, and serves no hits when the responses stop. This is a lease on the cache, counted from
//! the time of the request.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_design_kit::{is_read, keyed, own_key};
use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Control, Cx, Node, NodeId, Reply, Request, Wire};

use super::class::Class;
use super::message::{Message, News, Peer};
use super::{Rules, Variant};
use crate::authority::{Change, Row};
use crate::evictable::{Entry, Evictable};

/// Which announcements the app has received.
#[derive(Clone, Copy)]
struct Followed {
    /// The app has received all announcements up to this number.
    upto: u64,
    /// The newest committed version when the app began to follow the announcements. A row older
    /// than that may have changed without the app receiving the announcement.
    since: u64,
}

wrack_sim::timers! {
    pub enum AppTimer {
        /// Request the missed announcements.
        Watch,
    }
}

/// An app with its cache.
pub struct App {
    rules: Rules,
    database: NodeId,
    entries: Evictable<Row>,
    /// The newest version of each key that the app knows of.
    known: BTreeMap<SmolStr, u64>,
    followed: Option<Followed>,
    /// When the app sent the last request for missed announcements that was answered.
    fresh_at_ns: u64,
    /// The times to live that an operator has set, by class.
    ttls_ns: BTreeMap<Class, u64>,
}

impl App {
    /// An app with an empty cache.
    pub(super) fn new(rules: Rules, database: NodeId) -> Self {
        Self {
            rules,
            database,
            entries: Evictable::default(),
            known: BTreeMap::new(),
            followed: None,
            fresh_at_ns: 0,
            ttls_ns: BTreeMap::new(),
        }
    }

    /// Whether the app requests missed invalidations.
    fn asks(&self) -> bool {
        !matches!(self.rules.variant, Variant::LostInvalidation | Variant::NoInvalidation)
    }

    fn class(&self, key: &str) -> Class {
        Class::of(key, self.rules.quiet_keys && self.rules.variant != Variant::GlobalTtl)
    }

    /// The time to live of a cached row of this class. An operator's setting never raises that of
    /// quiet keys above the maximum age of a hit.
    fn ttl_ns(&self, class: Class) -> u64 {
        let asked = self.ttls_ns.get(&class).copied();
        match class {
            Class::Announced => asked.unwrap_or(self.rules.ttl),
            Class::Quiet => asked.unwrap_or(self.rules.quiet_ttl).min(self.rules.fresh),
        }
    }

    /// The cached value, if it may be served.
    fn hit(&self, key: &str, now_ns: u64) -> Option<Value> {
        let (entry, class) = (self.entries.get(key)?, self.class(key));
        let is_young = now_ns < entry.asked_ns.saturating_add(self.ttl_ns(class));
        let is_fresh =
            class == Class::Quiet || !self.asks() || now_ns <= self.fresh_at_ns + self.rules.fresh;
        (is_young && is_fresh).then(|| entry.row.value.clone())
    }

    fn read(&mut self, request: Arc<Request>, cx: &mut Cx<'_, Self>) {
        let asked_ns = cx.now();
        let hit = self.hit(&request.key, asked_ns);
        let operation = request.tag.operation();
        cx.note(Fact::CacheRead { operation, hit: hit.is_some() });
        match hit {
            Some(value) => cx.respond(&request, Reply::Ok(value)),
            None => {
                cx.send(self.database, Wire::Peer(Peer::Fetch { request, asked_ns }));
            }
        }
    }

    /// Records that this version of a key exists, and drops an older cached row.
    fn learn(&mut self, change: &Change) {
        let known = self.known.entry(change.key.clone()).or_default();
        *known = (*known).max(change.version);
        if self.entries.get(&change.key).is_some_and(|entry| entry.row.version < change.version) {
            self.entries.remove(&change.key);
        }
    }

    /// Caches a fetched row, unless a newer version of its key is known.
    fn fill(&mut self, key: &SmolStr, fetched: (Entry<Row>, u64), cx: &mut Cx<'_, Self>) {
        let (entry, as_of) = fetched;
        if self.rules.variant != Variant::UnversionedFill {
            let since = match self.followed {
                Some(followed) => followed.since,
                None if self.asks() => return,
                None => 0,
            };
            self.learn(&Change { key: key.clone(), version: entry.row.version });
            if as_of < since.max(self.known[key]) {
                cx.sometimes("a fill is too old");
                return;
            }
        }
        if self.ttls_ns.contains_key(&self.class(key)) {
            cx.touched("ttl", 1);
        }
        let version = Value::Integer(entry.row.version as i64);
        let value = Value::pair(Value::Text(key.clone()), version);
        cx.note(Fact::Custom { name: SmolStr::new_static("cached"), value });
        self.entries.insert(key, entry, cx);
    }

    fn invalidate(&mut self, number: u64, change: &Change, cx: &mut Cx<'_, Self>) {
        self.learn(change);
        let Some(followed) = &mut self.followed else { return };
        if number == followed.upto + 1 {
            followed.upto = number;
        } else if number > followed.upto {
            cx.sometimes("an invalidation was missed");
            self.ask(cx);
        }
    }

    /// Processes the response to a request for missed announcements. A response to a request from
    /// before the last restart does not renew the lease.
    fn catch_up(&mut self, news: &News) {
        news.changes.iter().for_each(|change| self.learn(change));
        match (&mut self.followed, news.after) {
            (None, None) => {
                self.followed = Some(Followed { upto: news.upto, since: news.as_of });
            }
            (Some(followed), Some(after)) if after <= followed.upto => {
                followed.upto = followed.upto.max(news.upto);
            }
            _ => return,
        }
        self.fresh_at_ns = self.fresh_at_ns.max(news.asked_ns);
    }

    fn ask(&self, cx: &mut Cx<'_, Self>) {
        let (after, asked_ns) = (self.followed.map(|followed| followed.upto), cx.now());
        cx.send(self.database, Wire::Peer(Peer::Watch { after, asked_ns }));
    }

    fn change_ttl(&mut self, control: &Control) {
        let class = control.settings.choice("class").and_then(|class| Class::named(&class));
        let (Some(class), Some(ttl_ns)) = (class, control.settings.duration("ttl")) else {
            return;
        };
        match control.is_over {
            true => self.ttls_ns.remove(&class),
            false => self.ttls_ns.insert(class, ttl_ns),
        };
    }
}

impl Node for App {
    type Message = Message;
    type Timer = AppTimer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        if self.asks() {
            self.on_timer(AppTimer::Watch, cx);
        }
    }

    fn on_message(&mut self, _: NodeId, message: Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) if is_read(&request.function) => self.read(request, cx),
            Wire::Request(request) => {
                let request = keyed(request, || own_key(cx.random().word(), 0));
                cx.send(self.database, Wire::Peer(Peer::Commit(request)));
            }
            Wire::Peer(Peer::Committed(request, version)) => {
                self.learn(&Change { key: request.key.clone(), version });
                cx.respond(&request, Reply::Ok(Value::Nil));
            }
            Wire::Peer(Peer::Fetched { request, asked_ns, row, as_of }) => {
                let reply = Reply::Ok(row.value.clone());
                self.fill(&request.key, (Entry { row, asked_ns }, as_of), cx);
                cx.respond(&request, reply);
            }
            Wire::Peer(Peer::Invalidation(number, change)) => {
                self.invalidate(number, &change, cx);
            }
            Wire::Peer(Peer::News(news)) => self.catch_up(&news),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: AppTimer, cx: &mut Cx<'_, Self>) {
        match timer {
            AppTimer::Watch => {
                self.ask(cx);
                cx.arm(AppTimer::Watch, self.rules.fresh / 4);
            }
        }
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        match control.name {
            "evict" => self.entries.evict(control, cx),
            "ttl" => self.change_ttl(control),
            _ => {}
        }
    }
}
