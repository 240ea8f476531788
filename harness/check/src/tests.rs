use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use proptest::prelude::*;

use crate::{History, Object, Specification, Value, Verdict};

fn stale_read() -> History {
    let history = History::new();
    history.invoke(0, "write", "x", 1).ok(());
    history.invoke(0, "write", "x", 2).ok(());
    history.invoke(7, "read", "x", ()).ok(Some(1_u64));
    history
}

#[test]
fn a_counterexample_names_clients_and_shows_its_operations() {
    let report = stale_read().check("register");
    let text = report.to_string();
    assert!(text.starts_with("INVALID: Stale read: client 7 read x = 1"), "{text}");
    assert!(text.contains("client 7          |-|  read"), "{text}");
    assert!(report.html().contains("Stale read"));
}

#[test]
fn a_dropped_call_may_take_effect_later_and_a_failed_one_may_not() {
    let verdict = |has_failed: bool| {
        let history = History::new();
        let write = history.invoke(0, "write", "x", 1);
        if has_failed {
            write.fail()
        } else {
            drop(write)
        }
        history.invoke(0, "read", "x", ()).ok(());
        history.invoke(0, "read", "x", ()).ok(1);
        history.check("register").verdict()
    };
    assert_eq!([verdict(false), verdict(true)], [Verdict::Valid, Verdict::Invalid]);
}

#[test]
fn a_check_that_could_show_nothing_is_unknown_and_says_why() {
    let history = History::new();
    assert_eq!(history.check("register").verdict(), Verdict::Unknown);
    history.invoke(0, "write", "x", 1).ok(());
    assert!(history.check("register").to_string().contains("no operation returned a result"));
    assert!(history.check("regster").to_string().contains("there is no model \"regster\""));
    history.invoke(0, "fetch", "x", ()).ok(1);
    assert!(history.check("register").to_string().contains("no function \"fetch\""));
}

#[test]
fn a_result_that_the_model_would_ignore_is_refused() {
    let verdict = |model, function, result: Value| {
        let history = History::new();
        history.invoke(0, function, "x", 1).ok(result);
        history.invoke(0, "read", "x", ()).ok(if model == "set" {
            Value::list([1.into()])
        } else {
            1.into()
        });
        history.check(model)
    };
    for acknowledgement in [Value::Nil, true.into(), "OK".into(), 1.into()] {
        verdict("register", "write", acknowledgement).assert_ok();
    }
    for result in [false.into(), 7.into(), "timeout".into()] {
        let report = verdict("register", "write", result).to_string();
        assert!(report.starts_with("unknown") && report.contains("would ignore"), "{report}");
    }
    assert_ne!(verdict("set", "add", false.into()).verdict(), Verdict::Valid);
}

#[test]
fn an_ignored_result_hides_no_violation_of_another_key_and_an_echo_must_be_consistent() {
    let history = stale_read();
    history.invoke(0, "write", "y", 1).ok(7);
    assert_eq!(history.check("register").verdict(), Verdict::Invalid);
    let history = History::new();
    history.invoke(0, "write", "x", 1).ok(());
    history.invoke(0, "write", "x", 2).ok(2);
    history.invoke(0, "read", "x", ()).ok(2);
    assert_eq!(history.check("register").verdict(), Verdict::Unknown);
}

#[test]
fn an_own_model_that_returned_nothing_and_refuses_nothing_proves_nothing() {
    let history = History::new();
    history.invoke(0, "put", "pool", 1).ok(());
    drop(history.invoke(1, "take", "pool", ()));
    assert_eq!(history.check_specification::<Pool>().verdict(), Verdict::Unknown);
}

#[test]
fn a_lock_that_was_taken_only_once_proves_nothing() {
    let history = History::new();
    history.invoke(0, "acquire", "x", ()).ok(());
    assert_eq!(history.check("mutex").verdict(), Verdict::Unknown);
}

#[test]
fn the_functions_of_the_documented_models_exist() {
    let pair = Value::pair(1.into(), 2.into());
    for (model, calls) in [
        (
            "cas-register",
            vec![
                ("write", 1.into(), Value::Nil),
                ("cas", pair, true.into()),
                ("read", Value::Nil, 2.into()),
            ],
        ),
        (
            "kv",
            vec![
                ("write", "a".into(), Value::Nil),
                ("append", "b".into(), Value::Nil),
                ("read", Value::Nil, "ab".into()),
                ("delete", Value::Nil, Value::Nil),
            ],
        ),
        ("counter", vec![("increment", 2.into(), Value::Nil), ("read", Value::Nil, 2.into())]),
        (
            "set",
            vec![
                ("add", 1.into(), Value::Nil),
                ("remove", 1.into(), Value::Nil),
                ("read", Value::Nil, Value::list([])),
            ],
        ),
        (
            "queue",
            vec![
                ("enqueue", 1.into(), Value::Nil),
                ("dequeue", Value::Nil, 1.into()),
                ("dequeue", Value::Nil, Value::Nil),
            ],
        ),
        ("stack", vec![("push", 1.into(), Value::Nil), ("pop", Value::Nil, 1.into())]),
        ("mutex", vec![("acquire", Value::Nil, Value::Nil), ("release", Value::Nil, Value::Nil)]),
    ] {
        let history = History::new();
        calls.into_iter().for_each(|(function, argument, result)| {
            history.invoke(0, function, "x", argument).ok(result)
        });
        history.check(model).assert_ok();
    }
}

#[test]
fn the_hosts_of_turmoil_share_a_history_with_their_times() {
    let history = History::new().with_clock(turmoil::elapsed);
    let mut sim = turmoil::Builder::new().build();
    for (client, function, value) in [(0, "write", Some(1)), (1, "read", None)] {
        let history = history.clone();
        sim.client(format!("client-{client}"), async move {
            tokio::time::sleep(Duration::from_millis(100) * client).await;
            history.invoke(client, function, "x", value).ok(());
            Ok(())
        });
    }
    sim.run().unwrap();
    let text = history.check("register").to_string();
    assert!(text.starts_with("INVALID") && text.contains("0.100 s"), "{text}");
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Register(Value);

impl Object for Register {
    fn apply(&mut self, function: &str, argument: &Value) -> Value {
        if function == "read" {
            return self.0.clone();
        }
        self.0 = argument.clone();
        Value::Nil
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(500) })]

    /// The built-in register has its own algorithms, and an object gets the general search.
    #[test]
    fn an_own_object_gets_the_verdicts_of_the_built_in_model(events in prop::collection::vec((0..3u32, 0..5u8, 0..3i64), 0..16)) {
        let history = History::new();
        let mut open = BTreeMap::new();
        for (client, choice, value) in events {
            let Some((call, is_read)) = open.remove(&client) else {
                let is_read = choice < 2;
                let call = if is_read { history.invoke(client, "read", "x", ()) } else { history.invoke(client, "write", "x", value) };
                open.insert(client, (call, is_read));
                continue;
            };
            match choice {
                0 => drop::<crate::Call>(call),
                1 => call.fail(),
                _ => call.ok(Some(value).filter(|value| is_read && *value > 0)),
            }
        }
        prop_assert_eq!(history.check_object::<Register>().verdict(), history.check("register").verdict());
    }
}

/// `take` returns any element, and is refused while there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Pool(BTreeSet<i64>);

impl Specification for Pool {
    fn outcomes(&self, function: &str, argument: &Value) -> Vec<(Value, Self)> {
        let one = |element| BTreeSet::from([element]);
        match function {
            "put" => vec![(Value::Nil, Self(&self.0 | &one(argument.as_integer().unwrap())))],
            _ => {
                self.0.iter().map(|taken| ((*taken).into(), Self(&self.0 - &one(*taken)))).collect()
            }
        }
    }
}

#[test]
fn the_counterexample_of_a_long_history_has_the_failing_operation_the_state_and_the_legal_results()
{
    let history = History::new();
    for element in 0..100 {
        history.invoke(0, "put", "pool", element).ok(());
        if element > 1 {
            history.invoke(1, "take", "pool", ()).ok(element - 2);
        }
    }
    history.invoke(2, "take", "pool", ()).ok(5);
    history.invoke(0, "put", "pool", 5).ok(());
    let report = history.check_specification::<Pool>();
    let text = report.to_string();
    assert!(text.contains("but the model expects 98 or 99"), "{text}");
    assert!(
        text.contains("after 198 earlier operations, the model's state is Pool({98, 99})"),
        "{text}"
    );
    assert!(
        text.lines().any(|line| line.starts_with("  client 2") && line.ends_with("returned 5")),
        "{text}"
    );
    assert!(report.html().contains("Pool({98, 99})"));
}

#[test]
fn the_proof_says_that_overlapping_operations_led_to_the_state() {
    let history = History::new();
    history.invoke(0, "put", "pool", 1).ok(());
    let takes = [1, 2].map(|client| history.invoke(client, "take", "pool", ()));
    takes.into_iter().for_each(|take| take.ok(1));
    let text = history.check_specification::<Pool>().to_string();
    assert!(text.contains("after 1 earlier operation and any overlapping ones"), "{text}");
}

#[test]
fn a_model_can_refuse_an_operation_and_an_unknown_result_can_be_any_legal_one() {
    let take_after = |puts: i64, result: i64| {
        let history = History::new();
        (1..=puts).for_each(|element| history.invoke(0, "put", "pool", element).ok(()));
        drop(history.invoke(1, "take", "pool", ()));
        history.invoke(2, "take", "pool", ()).ok(result);
        history.check_specification::<Pool>()
    };
    take_after(2, 1).assert_ok();
    take_after(2, 2).assert_ok();
    assert!(take_after(0, 1).to_string().contains("but the model refuses that operation"));
}

#[test]
fn a_check_that_reaches_its_time_limit_is_unknown() {
    #[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
    struct Stuck;

    impl Object for Stuck {
        fn apply(&mut self, _: &str, _: &Value) -> Value {
            loop {
                std::thread::park();
            }
        }
    }

    let report = stale_read().with_time_limit(Duration::from_millis(1)).check_object::<Stuck>();
    assert!(report.to_string().starts_with("unknown: the check did not end within 1ms"));
    let in_time = stale_read().with_time_limit(Duration::from_secs(600)).check("register");
    assert_eq!(in_time.verdict(), Verdict::Invalid);
}

#[test]
fn a_key_that_takes_too_long_does_not_hide_a_violation_on_another_key() {
    /// Remembers the order of all appends, and hangs once a search has tried many orders.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
    struct Log(Vec<Value>);

    impl Object for Log {
        fn apply(&mut self, function: &str, argument: &Value) -> Value {
            static STEPS: AtomicU64 = AtomicU64::new(0);
            while STEPS.fetch_add(1, Ordering::Relaxed) > 500_000 {
                std::thread::park();
            }
            if function == "read" {
                return Value::list(self.0.clone());
            }
            self.0.push(argument.clone());
            Value::Nil
        }
    }

    let history = History::new().with_time_limit(Duration::from_secs(60));
    let appends =
        Vec::from_iter((0..12).map(|client| history.invoke(client, "append", "a", client)));
    appends.into_iter().for_each(|append| append.ok(()));
    history.invoke(0, "read", "a", ()).ok(Value::list((0..12).rev().map(Value::Integer)));
    history.invoke(0, "append", "b", 1).ok(());
    history.invoke(0, "read", "b", ()).ok(Value::list([]));
    assert_eq!(history.check_object::<Log>().verdict(), Verdict::Invalid);
}

#[test]
fn a_lock_that_refuses_every_client_proves_nothing() {
    for (granted, verdict) in [(0, Verdict::Unknown), (1, Verdict::Valid), (2, Verdict::Invalid)] {
        let history = History::new();
        (0..5).for_each(|client| history.invoke(client, "acquire", "x", ()).ok(client < granted));
        assert_eq!(history.check("mutex").verdict(), verdict, "{granted}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(300) })]

    /// Writes overlap in any way, and one read among them returns a value that nobody wrote.
    #[test]
    fn the_expected_results_are_exactly_those_that_would_be_valid(clients in prop::collection::vec(0..3u32, 0..8), read_at in 0..8usize) {
        let with_result = |result: Value| {
            let history = History::new();
            let mut open = BTreeMap::new();
            let mut read = None;
            for (number, client) in clients.iter().enumerate() {
                if number == read_at {
                    read = Some(history.invoke(9, "read", "x", ()));
                }
                match open.remove(client) {
                    Some(write) => crate::Call::ok(write, ()),
                    None => drop(open.insert(client, history.invoke(*client, "write", "x", number))),
                }
            }
            read.unwrap_or_else(|| history.invoke(9, "read", "x", ())).ok(result);
            history
        };
        let candidates = [Value::Nil].into_iter().chain((0..8).map(Value::Integer));
        let is_legal = |result: &Value| with_result(result.clone()).check("register").verdict() == Verdict::Valid;
        let legal = Vec::from_iter(candidates.filter(is_legal).map(|result| result.to_string()));
        prop_assume!(legal.len() <= 5);
        let text = with_result(99.into()).check_object::<Register>().to_string();
        let (_, expected) = text.lines().next().unwrap().split_once("expects ").expect(&text);
        prop_assert_eq!(Vec::from_iter(expected.replace(" or ", ", ").split(", ").map(String::from)), legal);
    }
}
