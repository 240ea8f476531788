//! The rules of the cache and the apps, each on one node. `scenarios/write-through` tests each variant.

use wrack_design_kit::Cell;
use wrack_history::duration::SECOND;
use wrack_history::{Settings, Value};
use wrack_sim::{Control, NodeId, Reply};

use super::WriteThrough;
use super::message::{Peer, Row};
use crate::bench::{Bench, peers, read, told, write};

const APP: u16 = 0;
const CACHE: u16 = 2;
const DATABASE: u16 = 3;

fn row(value: i64, as_of: u64) -> Row {
    Row { key: "k".into(), cell: Cell::Register(value.into()), as_of }
}

/// A cache that knows the first four changes.
fn cache() -> Bench<WriteThrough> {
    let mut cache = Bench::new("reference", CACHE);
    reconciled(&mut cache, None, 4, Vec::new());
    cache
}

fn reconciled(cache: &mut Bench<WriteThrough>, after: Option<u64>, upto: u64, rows: Vec<Row>) {
    let asked_ns = cache.now_ns;
    cache.receive(DATABASE, Peer::Changed { after, asked_ns, rows, upto });
}

/// The value that the cache returns; none on a miss.
fn hit(cache: &mut Bench<WriteThrough>) -> Option<Value> {
    match peers(cache.receive(APP, Peer::Get(read(1)))).pop() {
        Some((NodeId(APP), Peer::Got(_, value))) => value,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_late_row_never_replaces_a_newer_one() {
    let mut cache = cache();
    cache.receive(APP, Peer::Set(row(6, 6)));
    cache.receive(APP, Peer::Set(row(5, 5)));
    assert_eq!(hit(&mut cache), Some(6.into()));
}

#[test]
fn a_row_from_before_the_last_reconciliation_is_not_cached() {
    let mut cache = cache();
    reconciled(&mut cache, Some(4), 7, vec![row(7, 7)]);
    cache.control(&Control { name: "evict", settings: flush(), is_over: false });
    assert_eq!(hit(&mut cache), None);
    cache.receive(APP, Peer::Set(row(6, 6)));
    assert_eq!(hit(&mut cache), None);
    cache.receive(APP, Peer::Set(row(7, 7)));
    assert_eq!(hit(&mut cache), Some(7.into()));
}

fn flush() -> Settings {
    Settings::default().with("share", wrack_history::Setting::PerMillion(1_000_000))
}

#[test]
fn the_cache_serves_no_hits_without_reconciliation() {
    let mut cache = cache();
    cache.receive(APP, Peer::Set(row(5, 5)));
    cache.now_ns = 4 * SECOND;
    assert_eq!(hit(&mut cache), None);
    reconciled(&mut cache, Some(4), 5, Vec::new());
    assert_eq!(hit(&mut cache), Some(5.into()));
    cache.restart();
    // This response belongs to a request from before the restart.
    reconciled(&mut cache, Some(5), 5, vec![row(5, 5)]);
    assert_eq!(hit(&mut cache), None);
}

/// The receivers of an app's messages after a write and after the response to each of them.
fn path(variant: &str) -> Vec<u16> {
    let mut app = Bench::<WriteThrough>::new(variant, APP);
    let mut sent = app.ask(&write(1));
    let mut path = Vec::new();
    while let Some((to, peer)) = peers(std::mem::take(&mut sent)).pop() {
        path.push(to.0);
        sent = match peer {
            Peer::Commit(request) => {
                let reply = Reply::Ok(Value::Nil);
                app.receive(DATABASE, Peer::Committed(request, reply, row(1, 1)))
            }
            Peer::Execute(request) => {
                app.receive(CACHE, Peer::Executed(request, Reply::Ok(Value::Nil)))
            }
            _ => break,
        };
        if !told(&sent).is_empty() {
            path.push(u16::MAX);
        }
    }
    path
}

#[test]
fn a_change_goes_to_the_database_and_then_to_the_cache() {
    assert_eq!(path("reference"), [DATABASE, u16::MAX, CACHE]);
    assert_eq!(path("cache_only_write"), [CACHE, u16::MAX]);
    assert_eq!(path("set_before_commit"), [CACHE, DATABASE, u16::MAX]);
}
