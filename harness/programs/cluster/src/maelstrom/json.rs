//! JSON values as texts, because a parsed number has only 64 bits.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Number, Value as Json};

/// The fields of an object, as they were written.
pub(crate) type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Values that are nested more deeply keep their spelling.
const DEPTH_MAX: u32 = 128;

/// The one spelling of a value: two values are equal if these texts are. Integers keep all their digits, and
/// differ from fractions. The order of fields does not matter.
pub(crate) fn normal(value: &RawValue) -> String {
    within(value, DEPTH_MAX)
}

fn within(value: &RawValue, depth: u32) -> String {
    respelled(value.get(), depth).unwrap_or_else(|| value.get().to_owned())
}

fn respelled(text: &str, depth: u32) -> Option<String> {
    let depth = depth.checked_sub(1)?;
    Some(match text.as_bytes()[0] {
        b'{' => {
            let fields: Fields<'_> = serde_json::from_str(text).ok()?;
            object(fields.iter().map(|(name, value)| (name.as_str(), within(value, depth))))
        }
        b'[' => {
            let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
            let items: Vec<String> = items.iter().map(|item| within(item, depth)).collect();
            format!("[{}]", items.join(","))
        }
        b'"' => string(&serde_json::from_str::<String>(text).ok()?),
        // The parser of serde_json can miss the nearest fraction by one bit; that of Rust does not.
        b'-' | b'0'..=b'9' if text.contains(['.', 'e', 'E']) => {
            Number::from_f64(text.parse().ok()?)?.to_string()
        }
        _ if text == "-0" => "0".to_owned(),
        _ => text.to_owned(),
    })
}

/// An object of names and values that are JSON already.
pub(crate) fn object<'a>(fields: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let fields = fields.into_iter().map(|(name, value)| format!("{}:{value}", string(name)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}

pub(crate) fn string(text: &str) -> String {
    Json::from(text).to_string()
}

#[cfg(test)]
mod tests {
    fn normal(text: &str) -> String {
        super::normal(serde_json::from_str(text).unwrap())
    }

    #[test]
    fn equal_values_have_one_spelling() {
        let spelled = r#"{ "b": [1.50, 2e0, -0], "a": "\u0041" }"#;
        assert_eq!(normal(spelled), r#"{"a":"A","b":[1.5,2.0,0]}"#);
    }

    #[test]
    fn numbers_keep_their_digits() {
        let wide = "[340282366920938463463374607431768211457,-18446744073709551617,1e999]";
        assert_eq!(normal(wide), wide);
        for bits in 0..2_000 {
            let fraction = f64::from_bits(1_700_000_000.25_f64.to_bits() + bits);
            assert_eq!(normal(&format!("{fraction:?}")).parse(), Ok(fraction));
        }
    }

    #[test]
    fn any_depth_is_kept() {
        let deep = "[".repeat(2_000) + &"]".repeat(2_000);
        assert_eq!(normal(&deep), deep);
    }
}
