//! The rules that no scenario shows. `scenarios/locks` tests each variant.

use wrack_design_kit::SECOND;
use wrack_history::Value;
use wrack_sim::Reply;

use super::Locks;
use crate::bench::{Bench, contents, replies, request};

const SERVICE: u16 = 0;
const STORE: u16 = 1;
const WORKER: u16 = 2;

#[test]
fn a_service_that_restarted_grants_nothing_until_earlier_locks_have_run_out() {
    let [mut service, mut worker] =
        [SERVICE, WORKER].map(|id| Bench::<Locks>::new("reference", id));
    let lock = worker.ask(&request(1, "transfer", Value::list([9, 2, 5].map(Value::from))));
    assert_eq!(service.deliver(WORKER, lock.clone()).len(), 1);
    service.restart();
    assert_eq!(service.deliver(WORKER, lock).len(), 0);
}

#[test]
fn a_store_that_restarted_refuses_a_holder_after_a_later_one_has_only_read() {
    let [mut service, mut store, mut worker] =
        [SERVICE, STORE, WORKER].map(|id| Bench::<Locks>::new("reference", id));
    let [late_save, _] = [1, 2].map(|number| {
        let transfer = Value::list([9, 2, 5].map(Value::from));
        let mut sent = worker.ask(&request(number, "transfer", transfer));
        for _ in 0..2 {
            sent = worker.deliver(SERVICE, service.deliver(WORKER, sent));
        }
        let save = worker.deliver(STORE, store.deliver(WORKER, sent));
        // The job falls silent, and loses its locks.
        worker.restart();
        service.now_ns += 2 * SECOND;
        service.fire(0_u64);
        save
    });
    store.restart();
    let answers = contents(store.deliver(WORKER, late_save));
    assert_eq!(format!("{answers:?}"), "[Save returns Err(Late)]");
}

#[test]
fn a_malformed_transfer_fails() {
    let sent = Bench::<Locks>::new("reference", WORKER).ask(&request(1, "transfer", 5.into()));
    assert!(matches!(replies(&sent)[..], [Reply::Fail(_)]));
}
