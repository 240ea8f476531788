use std::collections::BTreeMap;

use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use serde::Serialize;

use super::{Serialised, Term};
use crate::{TracedMessage, Value};

#[derive(Clone, Debug, PartialEq, Serialize)]
struct Tag(u64);

#[derive(Clone, Debug, PartialEq, Serialize)]
struct Put {
    key: String,
    value: Value,
    phase: u8,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
enum Message {
    Stop,
    Put(Put),
    Pair(i64, Option<Option<bool>>),
    Batch { events: Vec<(Tag, Message)>, versions: BTreeMap<String, u64> },
}

fn message() -> impl Strategy<Value = Message> {
    let text = || r#"[a-c,:(){} "\\]{0,5}"#;
    let value = prop_oneof![
        Just(Value::Nil),
        text().prop_map(|text| Value::Text(text.into())),
        vec(-2..3_i64, 0..3).prop_map(|all| Value::list(all.into_iter().map(Value::from))),
    ];
    let leaf = prop_oneof![
        Just(Message::Stop),
        (text(), value, 0..2_u8).prop_map(|(key, value, phase)| Message::Put(Put {
            key,
            value,
            phase
        })),
        (-1..2_i64, option::of(option::of(any::<bool>()))).prop_map(|(a, b)| Message::Pair(a, b)),
    ];
    leaf.prop_recursive(3, 12, 3, |inner| {
        let events = vec(((0..3_u64).prop_map(Tag), inner), 0..3);
        (events, btree_map("[a-c]{1,2}", 0..3_u64, 0..3))
            .prop_map(|(events, versions)| Message::Batch { events, versions })
    })
}

fn term(value: &impl Serialize) -> Term {
    let Serialised { term, is_opaque } = Serialised::from_value(value);
    assert!(!is_opaque);
    term
}

proptest! {
    #[test]
    fn serde_and_derived_debug_give_the_same_term(message in message()) {
        prop_assert_eq!(term(&message), Term::from_debug(&format!("{message:?}")));
    }

    #[test]
    fn terms_are_equal_if_and_only_if_their_values_are(one in message(), other in message()) {
        prop_assert_eq!(term(&one).pack() == term(&other).pack(), one == other);
        prop_assert_eq!(term(&one).pack().unpack(), term(&one));
    }

    #[test]
    fn a_written_term_shows_its_kind_and_its_operations(message in message()) {
        let of_debug = TracedMessage::in_text(&format!("{message:?}"));
        prop_assert_eq!(TracedMessage::in_text(&term(&message).to_string()), of_debug);
    }

    #[test]
    fn any_text_is_read(text in r#"[a1(\[{}\]),: "\\é]{0,80}"#) {
        prop_assert!(Term::from_debug(&text).fields().len() <= text.len());
    }
}

#[test]
fn a_term_is_written_without_wrappers() {
    let put = Put { key: "k".into(), value: Value::list([1.into(), Value::Nil]), phase: 2 };
    let versions = [("k".to_owned(), 3)].into();
    let batch = term(&Message::Batch { events: vec![(Tag(7), Message::Put(put))], versions });
    let expected = r#"Batch { events: [(Tag(7), Put { key: "k", value: [1, nil], phase: 2 })], versions: { "k": 3 } }"#;
    assert_eq!(batch.to_string(), expected);
    assert!(batch.contains_text("k") && !batch.contains_text("key"));
}

#[test]
fn bytes_and_skipped_fields_make_a_value_opaque() {
    #[derive(Serialize)]
    struct Foreign {
        #[serde(skip)]
        _inner: u64,
    }
    assert!(Serialised::from_value(&Foreign { _inner: 1 }).is_opaque);
    assert!(Serialised::from_value(&(Tag(4), vec![1_u8, 2])).is_opaque);
}
