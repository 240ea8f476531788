//! Takes the values out of what the query of a broken invariant has found, so that they can be looked for in messages.

use serde_json::Value as Json;
use wrack_checkers::Row;

use crate::values::text;

/// The number of values of a row that are kept.
const VALUES_MAX: usize = 6;

/// The values of a row, first those that identify it.
pub(crate) fn of_json(invariant: &str, row: &Json) -> Row {
    let mut found = Row { invariant: invariant.into(), ..Row::default() };
    collect(row, &mut found);
    found.values.truncate(VALUES_MAX);
    found
}

fn collect(json: &Json, row: &mut Row) {
    match json {
        Json::Array(cells) => cells.iter().for_each(|cell| collect(cell, row)),
        Json::Object(fields) => {
            let (said, mut fields) = (row.invariant.to_lowercase(), Vec::from_iter(fields));
            fields.sort_by_cached_key(|(name, _)| {
                let name = name.to_lowercase();
                !(name == "id" || name.ends_with("_id") || said.split(' ').any(|word| word == name))
            });
            for (name, value) in fields {
                // The keys of a map are data.
                let is_data = name.contains(|c: char| c.is_ascii_digit());
                if is_data { &mut row.values } else { &mut row.names }.push(name.into());
                collect(value, row);
            }
        }
        Json::Number(_) | Json::String(_) if json != "" => row.values.push(text(json).into()),
        _ => {}
    }
}

/// The same for the first line that a command has written. Words with a digit are values.
pub(crate) fn of_output(invariant: &str, output: &str) -> Row {
    let line = output.lines().next().unwrap_or_default();
    let words = line.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_'));
    let words = words.filter(|word| !word.is_empty()).map(Into::into);
    let (values, names) = words
        .partition(|word: &wrack_history::SmolStr| word.contains(|c: char| c.is_ascii_digit()));
    Row { invariant: invariant.into(), values, names }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{of_json, of_output};

    #[test]
    fn the_value_that_identifies_a_row_comes_first() {
        let values = |row| of_json("no order is charged twice", &row).values;
        assert_eq!(values(json!([7, "paid", null, true])), ["7", "paid"]);
        assert_eq!(values(json!({ "charges": 2, "order": 7 })), ["7", "2"]);
        assert_eq!(values(json!({ "o-7": 2 })), ["o-7", "2"]);
        assert_eq!(of_output("", "order 7: 2 charges\norder 8").values, ["7", "2"]);
    }
}
