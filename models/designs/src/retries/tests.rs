//! Whole runs of the design, and the backend without the engine.

use wrack_history::Setting;
use wrack_history::duration::SECOND;

use super::Retries;
use super::message::Peer;
use crate::bench::{Bench, contents, peers, read};
use crate::test_run::check_failpoints;

#[test]
fn each_command_takes_effect_once_through_crashes_at_every_failpoint() {
    check_failpoints::<Retries>("increment", 301, |_, _| ());
}

/// The answers of a backend with room for two calls to five at once.
fn calls(variant: &str) -> Vec<Peer> {
    let mut backend = Bench::<Retries>::with(variant, 0, &[("queue", Setting::Integer(2))]);
    let call = |number| Peer::Call { number, request: read(number) };
    let sent = (1..=5).flat_map(|number| backend.receive(1, call(number))).collect();
    contents(sent)
}

#[test]
fn a_backend_with_a_full_queue_rejects_calls_at_once() {
    let sent = calls("reference");
    let busy = |peer: &Peer| matches!(peer, Peer::Busy { number: 3..=5 });
    assert!(sent.len() == 3 && sent.iter().all(busy), "{sent:?}");
    assert!(calls("unbounded_queue").is_empty());
}

#[test]
fn retries_are_a_tenth_of_the_load_at_most() {
    let attempts = |variant| {
        let mut gateway = Bench::<Retries>::new(variant, 1);
        let mut sent = 0;
        for number in 0..200 {
            sent += peers(gateway.ask(&read(number))).len();
            // There are no answers. Each check finds that an attempt is late, or that the next one is due.
            for _ in 0..8 {
                gateway.now_ns += SECOND;
                sent += peers(gateway.receive(0, Peer::Busy { number: 0 })).len();
            }
        }
        sent
    };
    // A full budget pays for ten retries, and it is full at the first request.
    assert_eq!((attempts("reference"), attempts("retries_only")), (200 + 10 + 19, 4 * 200));
}
