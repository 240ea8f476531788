//! The rules that no scenario shows. `scenarios/cache` tests each variant.

use std::sync::Arc;

use wrack_design_kit::SECOND;
use wrack_history::{Setting, Settings};
use wrack_sim::{Control, Request};

use super::Cache;
use crate::bench::{Bench, Sent, read, told, write};

const APP: u16 = 0;
const DATABASE: u16 = 2;

/// An app that follows the announcements, and its database.
struct Pair {
    app: Bench<Cache>,
    database: Bench<Cache>,
}

impl Pair {
    fn new(variant: &str, parameters: &[(&str, Setting)]) -> Self {
        let [app, database] = [APP, DATABASE].map(|id| Bench::with(variant, id, parameters));
        let mut pair = Self { app, database };
        let watch = pair.app.restart();
        pair.exchange(watch);
        pair
    }

    fn exchange(&mut self, sent: Sent<Cache>) {
        self.app.deliver(DATABASE, self.database.deliver(APP, sent));
    }

    /// Whether a read is a hit. After a miss, the app fetches the row.
    fn hits(&mut self, key: &str) -> bool {
        let sent = self.app.ask(&Arc::new(Request { key: key.into(), ..Request::clone(&read(9)) }));
        let is_hit = !told(&sent).is_empty();
        self.exchange(sent);
        is_hit
    }

    fn control(&mut self, name: &'static str, settings: Settings) {
        self.app.control(&Control { name, settings, is_over: false });
    }
}

#[test]
fn an_app_drops_the_row_that_its_own_write_replaced() {
    let mut pair = Pair::new("no_invalidation", &[]);
    assert_eq!([pair.hits("k"), pair.hits("k")], [false, true]);
    let commit = pair.app.ask(&write(1));
    pair.exchange(commit);
    assert!(!pair.hits("k"));
}

#[test]
fn no_operator_setting_keeps_quiet_keys_longer_than_fresh() {
    let mut pair = Pair::new("reference", &[("quiet_keys", Setting::Flag(true))]);
    let quiet = Settings::default().with("class", Setting::Choice("quiet".into()));
    pair.control("ttl", quiet.with("ttl", Setting::Duration(900 * SECOND)));
    pair.hits("k1");
    pair.app.now_ns = 3 * SECOND;
    assert!(pair.hits("k1"));
    pair.app.now_ns += 1;
    assert!(!pair.hits("k1"));
}

#[test]
fn a_full_cache_drops_the_row_that_was_fetched_longest_ago() {
    let mut pair = Pair::new("reference", &[]);
    pair.control("evict", Settings::default().with("keys", Setting::Integer(2)));
    for key in ["c", "a", "b"] {
        pair.app.now_ns += 1;
        pair.hits(key);
    }
    assert_eq!(["a", "b", "c"].map(|key| pair.hits(key)), [true, true, false]);
}
