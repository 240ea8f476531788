//! Transactions without times: only the order within each session is known.
//!
//! Sessions become processes. A history needs a total order of all events, so it gets the order of
//! the file. The assumption `times` has the value [`SESSIONS_ONLY`], so that checkers do not use
//! this order as real time.
//!
//! In such files, a read of an unwritten key returns 0, or a first transaction writes 0 to all
//! keys. The initial value follows from the writes of 0:
//!
//! - If no transaction writes 0 and no read returns nil, objects start at 0.
//! - If each key that is read as 0 is also written as 0, objects start at nil, as in other
//!   histories, and these reads return the written 0.
//! - Otherwise objects start at nil, and a read of 0 from a key that no transaction writes as 0
//!   becomes a read of nil.

use std::collections::BTreeSet;

use smol_str::SmolStr;
use wrack_history::value::Value;

use super::event::{Event, Kind, Subject};
use super::recorder::Recorder;
use super::source::Place;
use super::{Assumption, SESSIONS_ONLY, Stop};

/// One transaction of a session.
#[derive(Debug)]
pub struct Transaction {
    /// The position of its first micro-operation.
    pub place: Place,
    pub session: u32,
    pub committed: bool,
    /// `["r" or "w", key, value]`; the value of a read is its result.
    pub micros: Vec<Value>,
}

pub fn micro(function: &'static str, key: Value, value: Value) -> Value {
    Value::list([Value::Text(SmolStr::new_static(function)), key, value])
}

/// Parses a key or a value: an integer, or its digits as a text if it does not fit into 64 bits.
pub fn number(text: &str) -> Option<Value> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let digits = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.then(|| text.parse().map_or_else(|_| Value::from(text), Value::Integer))
}

/// Records transactions in the order of the file, which is also the order within each session.
pub fn record(mut transactions: Vec<Transaction>, recorder: &mut Recorder) -> Result<(), Stop> {
    recorder.sessions_only = true;
    recorder.initial = Some(start(&mut transactions, recorder));
    for Transaction { place, session, committed, micros } in transactions {
        let subject = Subject::Client(session);
        let value = Value::list(micros);
        let invoke = Event {
            subject: subject.clone(),
            function: SmolStr::new_static("txn"),
            value: value.clone(),
            ..Event::default()
        };
        recorder.event(place, invoke)?;
        let kind = if committed { Kind::Ok } else { Kind::Fail };
        recorder.event(place, Event { kind, subject, value, ..Event::default() })?;
    }
    Ok(())
}

/// The assumption about the times of such a file, or of a file that contains only completions.
pub fn times(completed_only: bool) -> Assumption {
    let why = match completed_only {
        true => "the file contains only completions, so the start of each operation is unknown",
        false => "the file has no times and no order of all transactions",
    };
    let words =
        format!("{why}: only the order within each session is used, and each session is a process");
    Assumption { name: "times", value: SESSIONS_ONLY.into(), words }
}

/// The initial value of objects. Converts reads of 0 to reads of nil where necessary.
fn start(transactions: &mut [Transaction], recorder: &mut Recorder) -> Value {
    let zero = Value::Integer(0);
    let is_nil = |micro: &Value| micro.as_list().is_some_and(|micro| micro[2].is_nil());
    let has_nil = transactions.iter().flat_map(|transaction| &transaction.micros).any(is_nil);
    let keys = |transactions: &[Transaction], wanted: &str| {
        let micros = transactions.iter().flat_map(|transaction| &transaction.micros);
        let named = micros.filter_map(|micro| match micro.as_list() {
            Some([Value::Text(name), key, value]) if name == wanted && *value == zero => Some(key),
            _ => None,
        });
        named.cloned().collect::<BTreeSet<Value>>()
    };
    let written = keys(transactions, "w");
    if written.is_empty() && !has_nil {
        return zero;
    }
    let unwritten: BTreeSet<Value> =
        keys(transactions, "r").difference(&written).cloned().collect();
    if unwritten.is_empty() {
        return Value::Nil;
    }
    for micro in transactions.iter_mut().flat_map(|transaction| &mut transaction.micros) {
        if let Some([Value::Text(name), key, value]) = micro.as_list()
            && *value == zero
            && unwritten.contains(key)
        {
            *micro = Value::list([Value::Text(name.clone()), key.clone(), Value::Nil]);
        }
    }
    let count = unwritten.len();
    recorder.assumed.push(Assumption {
        name: "nil_reads",
        value: "zero".into(),
        words: format!(
            "{count} keys are read as 0 but never written as 0: these reads returned nil, the initial \
             value of every object"
        ),
    });
    Value::Nil
}

#[cfg(test)]
mod tests {
    use wrack_history::value::Value;

    use super::super::tests::check;
    use super::super::{Reading, read};
    use super::number;

    fn initial(text: &str) -> Value {
        let reading = Reading { model: "rw-register", ..Reading::default() };
        let imported = read("f", text.as_bytes(), &reading).unwrap();
        assert!(!imported.has_times());
        imported.initial
    }

    #[test]
    fn objects_start_at_0_unless_0_is_written() {
        assert_eq!(initial("w(1,1,0,0)\nr(2,0,0,1)"), 0.into());
        assert_eq!(initial("w(1,0,0,0)\nr(1,0,0,1)"), Value::Nil);
        let mixed = "w(1,0,0,0)\nr(1,0,0,1)\nr(2,0,0,1)";
        assert_eq!(initial(mixed), Value::Nil);
        check(
            "rw-register",
            mixed,
            &[
                r#"0 txn([["w", 1, 0]]) ok [["w", 1, 0]] [0, 1]"#,
                r#"0 txn([["r", 1, nil], ["r", 2, nil]]) ok [["r", 1, 0], ["r", 2, nil]] [2, 3]"#,
            ],
        );
    }

    #[test]
    fn an_integer_of_more_than_64_bits_becomes_a_text() {
        assert_eq!(number("-7"), Some((-7).into()));
        assert_eq!(number("14498253022754562142"), Some("14498253022754562142".into()));
        assert_eq!(number("-"), None);
        assert_eq!(number("1x"), None);
    }
}
