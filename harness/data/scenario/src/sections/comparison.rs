//! `[alternatives.…]` and `[compare]`: what a sweep compares. Their settings are checked when they are [applied](crate::overrides).

use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::overrides::{self, change};
use crate::parse_error::ParseError;
use crate::scenario::Alternative;
use crate::sections::heading;
use crate::value;

pub(crate) const ALTERNATIVE: Key =
    Key::optional(overrides::ALTERNATIVE, Form::Text, "The alternative to run.");
pub(crate) const ALTERNATIVES: Key = Key::optional(
    "alternatives",
    Form::Map(&Form::Any),
    "Named sets of changes to this file, which a sweep compares.",
);
pub(crate) const COMPARE: Key = Key::optional(
    "compare",
    Form::Map(&Form::Any),
    "One or two keys, each with a list of values that a sweep compares.",
);
pub(crate) const SET: Key = Key::optional(
    overrides::SET,
    Form::List(&Form::Any),
    "Settings from the command line, in the copy that a result contains.",
);
pub(crate) const TABLE: Table = Table::of(&[ALTERNATIVE, ALTERNATIVES, COMPARE, SET]);

/// Checks the form of both sections, and returns the alternatives.
pub(crate) fn read(root: &mut Fields) -> Vec<Alternative> {
    root.parse(ALTERNATIVE, value::text);
    judge_lists(root);
    let mut section = root.section(ALTERNATIVES.name);
    let entries = section.entries().into_iter();
    let all = entries.map(|(name, _, item)| {
        let mut fields = Fields::of(item, section.path_of(name), section.findings);
        fields.refuse(ALTERNATIVE.name, "cannot be set by an alternative");
        let title = fields.read(heading::TITLE.name, value::title).unwrap_or_else(|| name.into());
        Alternative { name: name.into(), title }
    });
    all.collect()
}

fn judge_lists(root: &mut Fields) {
    let Some(item) = root.get(COMPARE.name) else { return };
    let Some(table) = item.get_ref().as_table() else {
        return root.report(value::mismatch(item, "a table").of_key(COMPARE.name));
    };
    for list in change::leaves(table) {
        if list.value.get_ref().as_array().is_none_or(|values| values.is_empty()) {
            let title = format!("`{}` has no list of values to compare", list.names().join("."));
            let mistake = ParseError::new(list.value.span(), title, "expected a list");
            root.report(mistake.help("for example: `design.lease = [\"1s\", \"2s\"]`"));
        }
    }
}
