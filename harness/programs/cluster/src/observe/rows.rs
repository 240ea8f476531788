//! Takes the values out of what the query of a broken invariant has found, so that they can be looked for in messages.

use std::cmp::Reverse;

use serde_json::Value as Json;
use wrack_history::SmolStr;
use wrack_history::event::Row;
use wrack_history::sort::OrderBy;

use crate::clients::values::text;

/// The number of values of a row that are kept.
const VALUES_MAX: usize = 6;

/// The values of a row, first those that identify it.
pub(crate) fn of_json(invariant: &str, json: &Json) -> Row {
    let (mut row, mut values) = (Row { invariant: invariant.into(), ..Row::default() }, Vec::new());
    collect(json, Rank::default(), &mut row, &mut values);
    // Among equals, `order-7` identifies more than `1`.
    let is_name = |it: &str| {
        it.contains(char::is_numeric)
            && it.contains(char::is_alphabetic)
            && !it.contains(['/', ':'])
    };
    values.order_by(|(rank, value)| Reverse((*rank, is_name(value))));
    Row { values: values.into_iter().take(VALUES_MAX).map(|(_, value)| value).collect(), ..row }
}

/// How likely a value identifies what the invariant is about.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether a field on its path has a word of the invariant.
    is_named: bool,
    is_id: bool,
}

fn collect(json: &Json, rank: Rank, row: &mut Row, values: &mut Vec<(Rank, SmolStr)>) {
    match json {
        Json::Array(cells) => cells.iter().for_each(|cell| collect(cell, rank, row, values)),
        Json::Object(fields) => {
            for (name, value) in fields {
                // The keys of a map are data.
                match name.contains(|c: char| c.is_ascii_digit()) {
                    true => values.push((rank, name.into())),
                    false => row.names.push(name.into()),
                }
                let (said, name) = (row.invariant.to_lowercase(), name.to_lowercase());
                let mut words = name.split(|c: char| !c.is_alphanumeric());
                let is_id = words.clone().next_back() == Some("id");
                let is_named =
                    rank.is_named || words.any(|it| said.split(' ').any(|one| one == it));
                collect(value, Rank { is_named, is_id }, row, values);
            }
        }
        Json::Number(_) | Json::String(_) if json != "" => values.push((rank, text(json).into())),
        _ => {}
    }
}

/// The values in the first line that a command has written. Words with a digit are values.
pub(crate) fn of_output(invariant: &str, output: &str) -> Row {
    let line = output.lines().next().unwrap_or_default();
    let words = line.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_'));
    let words = words.filter(|word| !word.is_empty()).map(Into::into);
    let (values, names) =
        words.partition(|word: &SmolStr| word.contains(|c: char| c.is_ascii_digit()));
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
        assert_eq!(values(json!({ "attempts": 1, "text": "o-7" })), ["o-7", "1"]);
        let call = json!({ "body": { "amount": 5, "metadata[order]": 7 }, "id": "pay_1" });
        assert_eq!(values(call), ["7", "pay_1", "5"]);
        assert_eq!(values(json!({ "id": 1, "order": { "amount": 5, "id": 7 } })), ["7", "5", "1"]);
        assert_eq!(of_output("", "order 7: 2 charges\norder 8").values, ["7", "2"]);
    }
}
