//! The rules, each tested on one node without the engine.

use std::sync::Arc;

use wrack_history::Value;
use wrack_history::duration::SECOND;
use wrack_sim::{NodeId, Reply};

use super::message::{Answer, Change, Held, Peer, Question};
use super::{Locks, SERVICE, STORE};
use crate::bench::{Bench, peers, replies, request};

const WORKER: u16 = 2;

/// The lock service after its boot.
fn service(variant: &str) -> Bench<Locks> {
    let mut service = Bench::new(variant, SERVICE.0);
    service.synced();
    service
}

/// The questions that the service answers after this message, each with the token.
fn granted(service: &mut Bench<Locks>, peer: Peer) -> Vec<(u64, u64)> {
    let token = |(_, peer)| match peer {
        Peer::Answer { id, answer: Answer::Locked(token) } => (id, token & 0xffff_ffff),
        other => panic!("{other:?}"),
    };
    peers(service.receive(WORKER, peer)).into_iter().map(token).collect()
}

/// The question of a job for the lock `a`; it has the number of the job.
fn lock(job: u64) -> Peer {
    Peer::Ask { id: job, job, question: Question::Lock("a".into()) }
}

#[test]
fn a_lock_goes_to_the_next_one_in_the_queue_with_a_higher_token() {
    let mut service = service("reference");
    assert_eq!(granted(&mut service, lock(5)), [(5, 1)]);
    // The holder is told again, and the other job waits.
    assert_eq!(granted(&mut service, lock(6)), [(5, 1)]);
    assert_eq!(granted(&mut service, Peer::Unlock { job: 5 }), [(6, 2)]);
    assert_eq!(granted(&mut service, Peer::Unlock { job: 6 }), []);
}

#[test]
fn a_silent_job_loses_its_locks_and_one_that_renews_them_does_not() {
    let after = |variant, renews| {
        let mut service = service(variant);
        granted(&mut service, lock(5));
        service.now_ns += SECOND;
        if renews {
            granted(&mut service, Peer::Renew { job: 5 });
        }
        granted(&mut service, lock(6));
        service.now_ns += SECOND;
        granted(&mut service, Peer::Renew { job: 6 })
    };
    assert_eq!(after("reference", false), [(6, 2)]);
    assert_eq!(after("reference", true), []);
    assert_eq!(after("no_ttl", false), []);
}

#[test]
fn a_service_that_restarted_grants_nothing_until_earlier_locks_have_run_out() {
    let mut service = service("reference");
    granted(&mut service, lock(5));
    service.restart();
    service.synced();
    assert_eq!(granted(&mut service, lock(6)), []);
}

/// The answer of the store, once its disk has synced.
fn answer(store: &mut Bench<Locks>, question: Question) -> Answer {
    let sent = store.receive_and_sync(WORKER, Peer::Ask { id: 1, job: 1, question });
    match &peers(sent)[..] {
        [(NodeId(WORKER), Peer::Answer { id: 1, answer })] => answer.clone(),
        other => panic!("{other:?}"),
    }
}

fn load(store: &mut Bench<Locks>, token: u64) -> Answer {
    answer(store, Question::Load(vec!["a".into()], vec![("a".into(), token)]))
}

/// Saves the balance `number` by the request with this number.
fn save(store: &mut Bench<Locks>, number: u64, held: Vec<Held>) -> Answer {
    let request = request(number, "transfer", Value::Nil);
    let (balances, reply) = (vec![("a".into(), number as i64)], Reply::Ok(Value::Nil));
    answer(store, Question::Save(Arc::new(Change { request, balances, reply }), held))
}

#[test]
fn the_store_refuses_a_holder_after_a_later_one_has_read_or_written() {
    let late = |variant, restarts| {
        let mut store = Bench::<Locks>::new(variant, STORE.0);
        load(&mut store, 7);
        assert!(matches!(load(&mut store, 8), Answer::Loaded(found) if found == [100]));
        if restarts {
            store.restart();
        }
        matches!(save(&mut store, 1, vec![("a".into(), 7)]), Answer::Late)
    };
    assert!(late("reference", false));
    assert!(late("reference", true));
    assert!(!late("no_token", false));
}

#[test]
fn a_retried_transfer_changes_nothing() {
    let mut store = Bench::<Locks>::new("reference", STORE.0);
    for token in [7, 8] {
        let saved = save(&mut store, 3, vec![("a".into(), token)]);
        assert!(matches!(saved, Answer::Saved(Reply::Ok(Value::Nil))));
    }
    assert_eq!(store.facts.iter().filter(|fact| fact.kind() == "effect").count(), 1);
}

#[test]
fn a_worker_takes_its_locks_in_the_order_of_their_names() {
    let first = |variant| {
        let mut worker = Bench::<Locks>::new(variant, WORKER);
        let transfer = Value::list([9, 2, 5].map(Value::from));
        let sent = peers(worker.ask(&request(1, "transfer", transfer)));
        let name = sent.into_iter().find_map(|(_, peer)| match peer {
            Peer::Ask { question: Question::Lock(name), .. } => Some(name),
            _ => None,
        });
        name.unwrap()
    };
    assert_eq!(first("reference"), "k/2");
    assert_eq!(first("unordered"), "k/9");
}

#[test]
fn a_malformed_transfer_fails() {
    let mut worker = Bench::<Locks>::new("reference", WORKER);
    let sent = worker.ask(&request(1, "transfer", 5.into()));
    assert!(matches!(replies(&sent)[..], [Reply::Fail(_)]));
}
