//! A key-value store, and the requests that it serves. Keys and values are any JSON, as texts in normal form.

use std::collections::BTreeMap;

use crate::maelstrom::json::{Fields, normal, string};

#[derive(Clone, Debug, Default)]
pub(super) struct Store(BTreeMap<String, String>);

/// A request to a key-value store.
pub(super) struct Request {
    pub key: String,
    action: Action,
}

enum Action {
    Read,
    Write(String),
    Cas { from: String, to: String, creates: bool },
}

/// The reply of a service.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Read(String),
    Written,
    Swapped,
    Timestamp(u64),
    Error(u32, String),
}

impl Reply {
    /// The fields of its body, as JSON.
    pub fn fields(self) -> BTreeMap<&'static str, String> {
        let (kind, others) = match self {
            Self::Read(value) => ("read_ok", vec![("value", value)]),
            Self::Written => ("write_ok", Vec::new()),
            Self::Swapped => ("cas_ok", Vec::new()),
            Self::Timestamp(number) => ("ts_ok", vec![("ts", number.to_string())]),
            Self::Error(code, text) => {
                ("error", vec![("code", code.to_string()), ("text", string(&text))])
            }
        };
        others.into_iter().chain([("type", string(kind))]).collect()
    }
}

/// A field of a request. As for Maelstrom, one that is absent is null.
pub(super) fn field(body: &Fields<'_>, name: &str) -> String {
    body.get(name).map_or_else(|| "null".to_owned(), |value| normal(value))
}

impl Request {
    /// `None` for a type that a store does not serve.
    pub fn of(body: &Fields<'_>) -> Option<Self> {
        let field = |name| field(body, name);
        let action = match field("type").as_str() {
            r#""read""# => Action::Read,
            r#""write""# => Action::Write(field("value")),
            r#""cas""# => Action::Cas {
                from: field("from"),
                to: field("to"),
                creates: !matches!(field("create_if_not_exists").as_str(), "null" | "false"),
            },
            _ => return None,
        };
        Some(Self { key: field("key"), action })
    }
}

/// The result of a request, and the value that it writes, if it writes one.
pub(super) fn decide(request: &Request, found: Option<&String>) -> (Reply, Option<String>) {
    match (&request.action, found) {
        (Action::Read, Some(value)) => (Reply::Read(value.clone()), None),
        (Action::Read | Action::Cas { creates: false, .. }, None) => {
            (Reply::Error(20, "key does not exist".into()), None)
        }
        (Action::Write(value), _) => (Reply::Written, Some(value.clone())),
        (Action::Cas { from, .. }, Some(value)) if value != from => {
            (Reply::Error(22, format!("current value {value} is not {from}")), None)
        }
        (Action::Cas { to, .. }, _) => (Reply::Swapped, Some(to.clone())),
    }
}

impl Store {
    pub fn get(&self, key: &str) -> Option<&String> {
        self.0.get(key)
    }

    pub fn put(&mut self, key: &str, value: String) {
        self.0.insert(key.to_owned(), value);
    }

    /// Executes a request on the current state.
    pub fn execute(&mut self, request: &Request) -> Reply {
        let (reply, written) = decide(request, self.get(&request.key));
        if let Some(value) = written {
            self.put(&request.key, value);
        }
        reply
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::{Reply, Request, Store};

    pub fn request(body: &(impl ToString + ?Sized)) -> Request {
        Request::of(&serde_json::from_str(&body.to_string()).unwrap()).unwrap()
    }

    /// The number that was read.
    pub fn number(reply: &Reply) -> Option<u64> {
        if let Reply::Read(value) = reply { value.parse().ok() } else { None }
    }

    /// Checks the value of each reply, the code of an error, or else the type.
    fn check(exchanges: &[(&str, &str)]) {
        let mut store = Store::default();
        for (body, expected) in exchanges {
            let reply = store.execute(&request(*body)).fields();
            let told = ["value", "code", "type"].iter().find_map(|name| reply.get(name));
            assert_eq!(told.unwrap().trim_matches('"'), *expected, "{body}");
        }
    }

    #[test]
    fn requests_are_executed_one_after_the_other() {
        check(&[
            (r#"{"type":"read","key":"a"}"#, "20"),
            (r#"{"type":"cas","key":"a","from":0,"to":1}"#, "20"),
            (r#"{"type":"cas","key":"a","from":0,"to":1,"create_if_not_exists":true}"#, "cas_ok"),
            (r#"{"type":"cas","key":"a","from":2,"to":3}"#, "22"),
            (r#"{"type":"write","key":"a","value":[7]}"#, "write_ok"),
            (r#"{"type":"read","key":"a"}"#, "[7]"),
        ]);
    }

    #[test]
    fn absent_fields_are_null_and_integers_keep_their_digits() {
        check(&[
            (r#"{"type":"cas","to":36893488147419103233,"create_if_not_exists":1}"#, "cas_ok"),
            (r#"{"type":"cas","from":36893488147419103234,"to":0}"#, "22"),
            (r#"{"type":"read","key":null}"#, "36893488147419103233"),
            (r#"{"type":"write","key":36893488147419103233}"#, "write_ok"),
            (r#"{"type":"read","key":36893488147419103233}"#, "null"),
            (r#"{"type":"read","key":36893488147419103234}"#, "20"),
        ]);
    }
}
