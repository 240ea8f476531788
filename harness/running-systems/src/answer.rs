//! Converts JSON answers into values of a history, and values into texts of requests.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value as Json;
use wrack_history::Value;

/// The suffix of a path or a placeholder whose value is base64.
const ENCODED: &str = ":base64";

/// The value at a path such as `kvs.0.value`; `null` if there is none.
pub(crate) fn at<'a>(json: &'a Json, path: &str) -> &'a Json {
    let step = |json: &'a Json, part: &str| match json {
        Json::Array(items) => part.parse::<usize>().ok().and_then(|place| items.get(place)),
        json => json.get(part),
    };
    let parts = path.split('.').filter(|part| !part.is_empty());
    parts.into_iter().try_fold(json, step).unwrap_or(&Json::Null)
}

/// The result at a path. With the suffix `:base64`, the text is decoded, and then parsed as JSON if it is valid JSON.
pub(crate) fn result(json: &Json, path: &str) -> Value {
    let Some(path) = path.strip_suffix(ENCODED) else { return value(at(json, path)) };
    let decoded = at(json, path).as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let Some(decoded) = decoded else { return Value::Nil };
    let text = String::from_utf8_lossy(&decoded);
    match serde_json::from_str(&text) {
        Ok(json) => value(&json),
        Err(_) => Value::Text(text.as_ref().into()),
    }
}

/// Converts JSON into a value of a history. An object has no equivalent and becomes its JSON text.
pub(crate) fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::Nil,
        Json::Bool(truth) => Value::Bool(*truth),
        Json::Number(number) => {
            number.as_i64().map_or_else(|| number.to_string().as_str().into(), Value::Integer)
        }
        Json::String(text) => text.as_str().into(),
        Json::Array(items) => Value::list(items.iter().map(value)),
        Json::Object(_) => json.to_string().as_str().into(),
    }
}

/// The value of a placeholder in a request: `key` as plain text, `value` and `expected` as JSON. The suffix `:base64`
/// encodes the result.
pub(crate) fn filled(name: &str, key: &str, argument: &Value) -> Option<String> {
    if let Some(name) = name.strip_suffix(ENCODED) {
        return filled(name, key, argument).map(|text| BASE64_STANDARD.encode(text));
    }
    let json = |value: &Value| serde_json::to_string(value).expect("a value is plain data");
    Some(match (name, argument.as_pair()) {
        ("key", _) => key.to_owned(),
        ("value", Some((_, new))) => json(new),
        ("expected", Some((expected, _))) => json(expected),
        ("value", None) => json(argument),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_history::Value;

    use super::{filled, result};

    #[test]
    fn a_path_leads_to_a_value() {
        let answer = json!({ "kvs": [{ "value": "MTc=", "version": 3 }], "ok": true });
        let check = |path, expected| assert_eq!(result(&answer, path), expected, "{path}");
        check("kvs.0.version", Value::Integer(3));
        check("kvs.0.value:base64", Value::Integer(17));
        check("kvs.1.value:base64", Value::Nil);
        check("ok", Value::Bool(true));
        check("nothing", Value::Nil);
        assert_eq!(result(&json!([1, 2]), ""), Value::list([1.into(), 2.into()]));
    }

    #[test]
    fn a_placeholder_has_the_value_of_the_operation() {
        let cas = Value::pair(Value::Nil, 7.into());
        let check = |name, expected: &str| assert_eq!(filled(name, "k1", &cas).unwrap(), expected);
        check("key", "k1");
        check("value", "7");
        check("expected", "null");
        check("key:base64", "azE=");
        assert_eq!(filled("value", "k1", &3.into()).unwrap(), "3");
        assert_eq!(filled("host", "k1", &cas), None);
    }
}
