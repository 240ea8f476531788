use std::collections::BTreeMap;
use std::time::Duration;

use proptest::prelude::*;

use crate::{History, Object, Value, Verdict};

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
