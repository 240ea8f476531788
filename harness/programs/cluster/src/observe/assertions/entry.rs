//! An entry `antithesis_assert`. Source: the SDKs of Antithesis for C++, Go, Java, Python and Rust.

use serde::Deserialize;
use serde_json::Value as Json;
use wrack_history::event::Assertion;
use wrack_history::words::clip;
use wrack_history::{Fact, SmolStr};

/// The number of characters of details that an anomaly shows.
const DETAILS_CHARS_MAX: usize = 300;

#[derive(Debug, Deserialize)]
pub(super) struct Entry {
    pub message: SmolStr,
    /// False if the entry only declares the assertion.
    pub hit: bool,
    pub condition: bool,
    assert_type: Type,
    must_hit: bool,
    #[serde(default)]
    location: Json,
    #[serde(default)]
    details: Json,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Type {
    Always,
    Sometimes,
    /// `reachable` if it must be hit, and otherwise `unreachable`.
    Reachability,
}

/// Removes secrets from a text.
type Mask<'a> = &'a dyn Fn(&str) -> String;

impl Entry {
    /// The entry at the beginning of a text.
    pub fn parse(text: &str) -> Option<Self> {
        let first = |text: &str| serde_json::Deserializer::from_str(text).into_iter().next()?.ok();
        // Python writes these numbers, which JSON does not have.
        let numbers = ["NaN", "-Infinity", "Infinity"].into_iter();
        first(text).or_else(|| {
            first(&numbers.fold(text.into(), |all: String, one| all.replace(one, "null")))
        })
    }

    pub fn assertion(&self, mask: Mask<'_>) -> Assertion {
        Assertion {
            name: mask(&self.message).into(),
            place: self.place().into(),
            is_situation: self.assert_type != Type::Always && self.must_hit,
            is_required: self.must_hit,
            is_reached: self.hit && (self.condition || self.assert_type != Type::Sometimes),
        }
    }

    /// The fact of an `always` that is false, or of an `unreachable` that is reached.
    pub fn failure(&self, mask: Mask<'_>) -> Option<Fact> {
        let what = match self.assert_type {
            Type::Always if self.hit && !self.condition => "`always`",
            Type::Reachability if self.hit && !self.must_hit => "it reached `unreachable`",
            _ => return None,
        };
        let mut message = format!("{what} at {}", self.place());
        if !self.details.is_null() && self.details != serde_json::json!({}) {
            let details = clip(&mask(&self.details.to_string()), DETAILS_CHARS_MAX);
            message += &format!(", with {details}");
        }
        Some(Fact::assertion_failed(mask(&self.message), message))
    }

    /// `shop.py:12`. Some SDKs know the place only in a program that was instrumented.
    fn place(&self) -> String {
        let file = self.location["file"].as_str().filter(|file| !file.is_empty());
        match (file, self.location["begin_line"].as_u64()) {
            (Some(file), Some(line @ 1..)) => format!("{file}:{line}"),
            (file, _) => file.unwrap_or("an unknown place").into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Entry;

    /// The flags are `must_hit`, `hit` and `condition`.
    fn check(assert_type: &str, flags: [bool; 3], is_reached: bool, has_failed: bool) {
        let [must_hit, hit, condition] = flags;
        let text = format!(
            r#" {{"message": "m", "assert_type": "{assert_type}", "must_hit": {must_hit}, "hit": {hit},
            "condition": {condition}, "details": {{"a": NaN}}}}}}"#
        );
        let (entry, mask) = (Entry::parse(&text).unwrap(), &str::to_owned);
        let found = (entry.assertion(mask).is_reached, entry.failure(mask).is_some());
        assert_eq!(found, (is_reached, has_failed), "{text}");
    }

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_fail() {
        for must_hit in [true, false] {
            check("always", [must_hit, false, false], false, false);
            check("always", [must_hit, true, true], true, false);
            check("always", [must_hit, true, false], true, true);
            check("reachability", [must_hit, false, false], false, false);
        }
        check("reachability", [true, true, true], true, false);
        check("reachability", [false, true, false], true, true);
        check("sometimes", [true, true, false], false, false);
        check("sometimes", [true, true, true], true, false);
    }
}
