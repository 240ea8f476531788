//! `[alternatives.…]` and `[compare]`: what a sweep compares. Their settings are checked when they are [applied](crate::overrides).

use crate::fields::Fields;
use crate::overrides::{ALTERNATIVE, change};
use crate::parse_error::ParseError;
use crate::scenario::Alternative;
use crate::value;

/// Checks the form of both sections, and returns the alternatives.
pub(crate) fn read(root: &mut Fields) -> Vec<Alternative> {
    root.read(ALTERNATIVE, value::text);
    judge_lists(root);
    let mut section = root.section("alternatives");
    let entries = section.entries().into_iter();
    let all = entries.map(|(name, _, item)| {
        let mut fields = Fields::of(item, section.path_of(name), section.findings);
        fields.refuse(ALTERNATIVE, "cannot be set by an alternative");
        let title = fields.read("title", value::title).unwrap_or_else(|| name.into());
        Alternative { name: name.into(), title }
    });
    all.collect()
}

fn judge_lists(root: &mut Fields) {
    let Some(item) = root.get("compare") else { return };
    let Some(table) = item.get_ref().as_table() else {
        return root.report(value::mismatch(item, "a table").of_key("compare"));
    };
    for list in change::of_table(table, &[]) {
        if list.value.get_ref().as_array().is_none_or(|values| values.is_empty()) {
            let title = format!("`{}` has no list of values to compare", list.names().join("."));
            let mistake = ParseError::new(list.value.span(), title, "expected a list");
            root.report(mistake.help("for example: `design.lease = [\"1s\", \"2s\"]`"));
        }
    }
}
