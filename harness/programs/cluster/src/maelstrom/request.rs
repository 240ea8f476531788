//! Turns operations of Wrack's workloads into the bodies of Maelstrom's requests.

use serde_json::{Value as Json, json};
use wrack_history::{SmolStr, Value};
use wrack_scenario::system::Requests;
use wrack_sim::Request;

/// The requests that clients send, and how they spell them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dialect {
    pub requests: Requests,
    pub like_maelstrom: bool,
}

/// Logs, each with an offset. That of the operation is the first one of a poll.
pub(crate) type Offsets = Vec<(SmolStr, i64)>;

/// What a client asks next for one operation. Only a poll of a log takes several requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The operation itself.
    Main,
    /// Where the consumers of these logs left off.
    Committed(Offsets),
    /// Entries from these offsets on.
    Poll(Offsets),
    /// That the consumer has processed the entries up to these offsets.
    Commit(Offsets),
}

impl Dialect {
    /// The name of a log in messages: Maelstrom's consist of digits.
    pub fn log(self, key: &str) -> &str {
        if self.like_maelstrom && number(key).is_some() { &key[1..] } else { key }
    }

    /// The `type` of a request.
    pub fn kind(self, request: &Request, step: &Step) -> &'static str {
        match (self.requests, request.function.as_str(), step) {
            (_, _, Step::Committed(_)) => "list_committed_offsets",
            (_, _, Step::Poll(_)) => "poll",
            (_, _, Step::Commit(_)) => "commit_offsets",
            (Requests::Echo, ..) => "echo",
            (Requests::UniqueIds, ..) => "generate",
            (Requests::Kafka, ..) => "send",
            (Requests::Broadcast, "add", _) => "broadcast",
            (_, "add" | "increment", _) => "add",
            (_, "write", _) => "write",
            (_, "cas", _) => "cas",
            (_, "txn", _) => "txn",
            _ => "read",
        }
    }

    /// The body of a request, without its number.
    pub fn body(self, request: &Request, step: &Step) -> Json {
        let (kind, argument) = (self.kind(request, step), &request.argument);
        // Maelstrom's keys of registers are numbers.
        let key = || number(&request.key).map_or_else(|| json!(request.key.as_str()), Json::from);
        let mut body = match (kind, step) {
            (_, Step::Committed(logs)) => {
                json!({ "keys": logs.iter().map(|(key, _)| self.log(key)).collect::<Json>() })
            }
            (_, Step::Poll(logs) | Step::Commit(logs)) => {
                let offsets = logs.iter().map(|(key, offset)| (self.log(key), *offset));
                json!({ "offsets": offsets.collect::<Json>() })
            }
            ("echo" | "txn", _) => json!({ kind: argument }),
            ("broadcast", _) => json!({ "message": argument }),
            ("add", _) if self.requests == Requests::GSet => json!({ "element": argument }),
            ("add", _) => json!({ "delta": argument }),
            ("send", _) => json!({ "key": self.log(&request.key), "msg": argument }),
            ("write", _) => json!({ "key": key(), "value": argument }),
            ("cas", _) => {
                let (from, to) = argument.as_pair().expect("a cas has two values");
                // A client that has seen no value compares with one that nothing writes.
                let unwritten =
                    Value::Integer(if self.like_maelstrom { i32::MAX.into() } else { 0 });
                let from = if from.is_nil() { &unwritten } else { from };
                json!({ "key": key(), "from": from, "to": to })
            }
            _ if self.requests == Requests::LinKv => json!({ "key": key() }),
            _ => json!({}),
        };
        body["type"] = kind.into();
        body
    }
}

/// 7 for the key `k7`.
pub(crate) fn number(key: &str) -> Option<u64> {
    key.strip_prefix('k')?.parse().ok()
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value as Json, json};
    use wrack_history::Value;
    use wrack_scenario::system::Requests;
    use wrack_sim::{NodeId, Request, Tag};

    use super::{Dialect, Step};

    pub(crate) fn request(function: &str, argument: impl Into<Value>) -> Request {
        Request {
            tag: Tag::of(0),
            client: NodeId(9),
            number: 0,
            idempotency: None,
            key: "k7".into(),
            function: function.into(),
            argument: argument.into(),
        }
    }

    #[test]
    fn operations_become_requests_of_the_protocol() {
        let check = |requests, function: &str, argument: Value, expected: Json| {
            let made = Dialect { requests, like_maelstrom: false }
                .body(&request(function, argument), &Step::Main);
            assert_eq!(made, expected);
        };
        check(Requests::Broadcast, "add", 3.into(), json!({"type":"broadcast","message":3}));
        check(Requests::Broadcast, "read", Value::Nil, json!({"type":"read"}));
        check(Requests::PnCounter, "increment", (-2).into(), json!({"type":"add","delta":-2}));
        check(Requests::LinKv, "read", Value::Nil, json!({"type":"read","key":7}));
        let cas = Value::pair(Value::Nil, 2.into());
        check(Requests::LinKv, "cas", cas, json!({"type":"cas","key":7,"from":0,"to":2}));
        let txn = Value::list([Value::list(["r".into(), 1.into(), Value::Nil])]);
        check(Requests::TxnRwRegister, "txn", txn, json!({"type":"txn","txn":[["r",1,null]]}));
        check(Requests::Kafka, "append", 4.into(), json!({"type":"send","key":"k7","msg":4}));
    }
}
