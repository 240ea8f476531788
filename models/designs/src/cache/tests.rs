//! Tests of each rule on a single node, without a network.

use std::sync::Arc;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Setting, Settings, Value};
use wrack_sim::{Control, NodeId};

use super::Cache;
use super::message::{News, Peer};
use crate::authority::{Change, Row};
use crate::bench::{Bench, peers, read, told, write};

const APP: u16 = 0;
const DATABASE: u16 = 2;

fn change(version: u64) -> Change {
    Change { key: "k".into(), version }
}

fn fetched(number: u64, asked_ns: u64, version: u64, as_of: u64) -> Peer {
    let row = Row { value: Value::Integer(version as i64), version };
    Peer::Fetched { request: read(number), asked_ns, row, as_of }
}

/// An app that follows the announcements from version 4 on and has cached that version of the key.
fn app(variant: &str) -> Bench<Cache> {
    following(variant, &[])
}

fn following(variant: &str, parameters: &[(&str, Setting)]) -> Bench<Cache> {
    let mut app = Bench::with(variant, APP, parameters);
    confirm(&mut app, None, (0, 4));
    app.receive(DATABASE, fetched(1, app.now_ns, 4, 4));
    app
}

/// Delivers the database's response: no announcements after this number and version.
fn confirm(app: &mut Bench<Cache>, after: Option<u64>, (upto, as_of): (u64, u64)) {
    let news = News { after, asked_ns: app.now_ns, upto, as_of, changes: Vec::new() };
    app.receive(DATABASE, Peer::News(news));
}

/// The value that a read returns from the cache; none on a miss.
fn hit(app: &mut Bench<Cache>) -> Option<Value> {
    told(&app.ask(&read(9))).pop()
}

#[test]
fn a_read_is_a_hit_until_the_key_changes() {
    let mut app = app("reference");
    assert_eq!(hit(&mut app), Some(4.into()));
    app.receive(DATABASE, Peer::Invalidation(1, change(5)));
    let sent = peers(app.ask(&read(9)));
    assert!(matches!(&sent[..], [(NodeId(DATABASE), Peer::Fetch { .. })]), "{sent:?}");
}

#[test]
fn a_row_that_arrives_after_its_invalidation_is_not_cached() {
    let late = |variant| {
        let mut app = app(variant);
        app.receive(DATABASE, Peer::Invalidation(1, change(5)));
        let sent = app.receive(DATABASE, fetched(2, 1, 4, 4));
        (told(&sent), hit(&mut app))
    };
    // The client gets its response in both variants.
    assert_eq!(late("reference"), (vec![4.into()], None));
    assert_eq!(late("unversioned_fill"), (vec![4.into()], Some(4.into())));
}

#[test]
fn the_lease_counts_from_the_request_and_hits_end_with_it() {
    let mut app = app("reference");
    app.now_ns = 3 * SECOND;
    assert_eq!(hit(&mut app), Some(4.into()));
    app.now_ns = 4 * SECOND;
    assert_eq!(hit(&mut app), None);
    confirm(&mut app, Some(0), (0, 4));
    app.now_ns = 7 * SECOND;
    assert_eq!(hit(&mut app), Some(4.into()));
    let mut app = self::app("lost_invalidation");
    app.now_ns = 800 * SECOND;
    assert_eq!(hit(&mut app), Some(4.into()));
}

#[test]
fn an_app_requests_the_invalidations_in_a_gap_and_drops_their_rows() {
    let mut app = app("reference");
    let other = Change { key: "other".into(), version: 6 };
    let sent = peers(app.receive(DATABASE, Peer::Invalidation(2, other)));
    assert!(matches!(&sent[..], [(_, Peer::Watch { after: Some(0), .. })]), "{sent:?}");
    let changes = vec![change(5)];
    let asked_ns = app.now_ns;
    let news = News { after: Some(0), asked_ns, upto: 2, as_of: 6, changes };
    app.receive(DATABASE, Peer::News(news));
    assert_eq!(hit(&mut app), None);
    // The next invalidation leaves no gap.
    assert!(app.receive(DATABASE, Peer::Invalidation(3, change(7))).is_empty());
}

#[test]
fn a_restarted_app_caches_no_row_from_before_its_first_response() {
    let mut app = app("reference");
    let sent = peers(app.restart());
    assert!(matches!(&sent[..], [(_, Peer::Watch { after: None, .. })]), "{sent:?}");
    // The app caches nothing before the first response, and later no row older than that.
    app.receive(DATABASE, fetched(2, 1, 4, 8));
    assert_eq!(hit(&mut app), None);
    confirm(&mut app, None, (3, 8));
    app.receive(DATABASE, fetched(2, 1, 4, 7));
    assert_eq!(hit(&mut app), None);
    app.receive(DATABASE, fetched(2, 1, 4, 8));
    assert_eq!(hit(&mut app), Some(4.into()));
    // A response to a request from before the restart does not renew the lease.
    app.now_ns = 5 * SECOND;
    confirm(&mut app, Some(7), (7, 9));
    assert_eq!(hit(&mut app), None);
}

#[test]
fn an_app_drops_the_row_that_its_own_write_replaced() {
    let mut app = app("no_invalidation");
    let sent = app.receive(DATABASE, Peer::Committed(write(3), 5));
    assert_eq!(told(&sent), [Value::Nil]);
    assert_eq!(hit(&mut app), None);
}

#[test]
fn no_operator_setting_keeps_quiet_keys_longer_than_the_maximum_age() {
    let lives = |variant, class: &'static str, key_is_quiet| {
        let quiet = ("quiet_keys", Setting::Flag(key_is_quiet));
        let ttl = ("ttl", Setting::Duration(SECOND));
        let mut app = following(variant, &[quiet, ttl]);
        let settings = Settings::default()
            .with("class", Setting::Choice(class.into()))
            .with("ttl", Setting::Duration(900 * SECOND));
        let mut control = Control { name: "ttl", settings, is_over: false };
        app.control(&control);
        app.now_ns = 100 * SECOND;
        confirm(&mut app, Some(0), (0, 4));
        let changed = hit(&mut app).is_some();
        control.is_over = true;
        app.control(&control);
        assert_eq!(hit(&mut app), None, "the setting is reset");
        changed
    };
    // `k` ends in an odd byte.
    assert!(lives("reference", "announced", false));
    assert!(!lives("reference", "announced", true));
    assert!(!lives("reference", "quiet", true));
    assert!(lives("global_ttl", "announced", true));
}

#[test]
fn an_evicted_row_is_a_miss() {
    let mut app = app("reference");
    let settings = Settings::default().with("share", Setting::PerMillion(1_000_000));
    app.control(&Control { name: "evict", settings, is_over: false });
    assert_eq!(hit(&mut app), None);
}

#[test]
fn a_full_cache_drops_the_row_that_was_fetched_longest_ago() {
    let mut app = app("reference");
    let settings =
        Settings::default().with("share", Setting::PerMillion(0)).with("keys", Setting::Integer(1));
    let mut control = Control { name: "evict", settings, is_over: false };
    let cache_another_key = |app: &mut Bench<Cache>| {
        let mut request = Arc::unwrap_or_clone(read(2));
        request.key = "another".into();
        let (request, row) = (Arc::new(request), Row { value: 1.into(), version: 4 });
        app.receive(DATABASE, Peer::Fetched { request, asked_ns: app.now_ns + 1, row, as_of: 4 });
    };
    app.control(&control);
    assert_eq!(hit(&mut app), Some(4.into()), "one fits");
    cache_another_key(&mut app);
    assert_eq!(hit(&mut app), None);
    control.is_over = true;
    app.control(&control);
    app.receive(DATABASE, fetched(3, app.now_ns, 4, 4));
    cache_another_key(&mut app);
    assert_eq!(hit(&mut app), Some(4.into()), "both fit again");
}

/// The messages that the database sends when a write arrives, and when it is durable.
fn sent_by_database(variant: &str) -> [Vec<&'static str>; 2] {
    let mut database = Bench::<Cache>::new(variant, DATABASE);
    let words = |sent| {
        let word = |(_, peer): (NodeId, Peer)| match peer {
            Peer::Invalidation(1, _) => "invalidation",
            Peer::Committed(_, 1) => "committed",
            other => panic!("unexpected: {other:?}"),
        };
        peers(sent).into_iter().map(word).collect()
    };
    [words(database.receive(APP, Peer::Commit(write(1)))), words(database.synced())]
}

#[test]
fn the_database_announces_what_is_durable_to_every_app() {
    let (both, none) = (["invalidation"; 2], Vec::new());
    assert_eq!(
        sent_by_database("reference"),
        [none.clone(), vec!["invalidation", "invalidation", "committed"]]
    );
    let early = sent_by_database("invalidate_before_commit");
    assert_eq!(early, [both.to_vec(), vec!["committed"]]);
    assert_eq!(sent_by_database("no_invalidation"), [none, vec!["committed"]]);
}

#[test]
fn a_restarted_database_rebuilds_its_announcements_and_recognises_retries() {
    let mut database = Bench::<Cache>::new("reference", DATABASE);
    for number in [1, 2] {
        database.receive_and_sync(APP, Peer::Commit(write(number)));
    }
    database.receive(APP, Peer::Commit(write(3)));
    database.restart();
    let asked_ns = 5 * MILLISECOND;
    let sent = peers(database.receive(APP, Peer::Watch { after: Some(1), asked_ns }));
    let [(_, Peer::News(News { upto: 2, as_of: 2, changes, .. }))] = &sent[..] else {
        panic!("{sent:?}");
    };
    assert_eq!(changes[..], [change(2)]);
    let again = peers(database.receive(APP, Peer::Commit(write(2))));
    assert!(matches!(&again[..], [(_, Peer::Committed(_, 2))]), "{again:?}");
    // A write that was not durable is lost, and its retry counts as new.
    database.receive(APP, Peer::Commit(write(3)));
    let sent = peers(database.synced());
    assert!(matches!(sent.last(), Some((_, Peer::Committed(_, 3)))), "{sent:?}");
    // A delayed duplicate of an older write is ignored.
    assert!(database.receive(APP, Peer::Commit(write(1))).is_empty());
}

#[test]
fn a_write_whose_sync_failed_is_new_when_it_is_retried() {
    let mut database = Bench::<Cache>::new("reference", DATABASE);
    database.receive(APP, Peer::Commit(write(1)));
    database.sync_fails();
    database.receive(APP, Peer::Commit(write(1)));
    let sent = peers(database.synced());
    assert!(matches!(sent.last(), Some((_, Peer::Committed(_, 1)))), "{sent:?}");
}
