//! Whether the query of a broken invariant found too much or too little.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Direction {
    TooFew,
    TooMany,
}

/// `None` unless they are different numbers.
pub(super) fn of_number(found: &Json, expected: &Json) -> Option<Direction> {
    of_difference(number(found)? - number(expected)?)
}

/// Compares the rows that only the first query found with those that only the second one found.
///
/// Rows that differ only in their numbers, such as the totals of one account, are compared by the sum of those numbers.
pub(super) fn of_rows([extra, missing]: &[Vec<Json>; 2], are_totals: bool) -> BTreeSet<Direction> {
    let mut differences = BTreeMap::<String, (f64, f64)>::new();
    for (rows, sign) in [(extra, 1.0), (missing, -1.0)] {
        for row in rows {
            let fields = match row {
                Json::Array(fields) => Vec::from_iter(fields),
                Json::Object(fields) => Vec::from_iter(fields.values()),
                field => vec![field],
            };
            // A row is named by its texts, or else by its first field.
            let texts = fields.iter().filter(|field| number(field).is_none());
            let mut name = String::from_iter(texts.map(ToString::to_string));
            if name.is_empty() && !are_totals {
                name.extend(fields.first().map(ToString::to_string));
            }
            let (count, sum) = differences.entry(name).or_default();
            *count += sign;
            *sum += sign * fields.into_iter().filter_map(number).sum::<f64>();
        }
    }
    differences
        .into_values()
        .filter_map(|(count, sum)| of_difference(count).or(of_difference(sum)))
        .collect()
}

fn of_difference(difference: f64) -> Option<Direction> {
    (difference != 0.0).then_some(if difference > 0.0 {
        Direction::TooMany
    } else {
        Direction::TooFew
    })
}

fn number(json: &Json) -> Option<f64> {
    json.as_f64().or_else(|| json.as_str()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Direction::{TooFew, TooMany};
    use super::of_rows;

    #[test]
    fn totals_are_compared_by_size_and_other_rows_by_presence() {
        let numbers = [vec![json!(7)], vec![json!(9)]];
        assert_eq!(of_rows(&numbers, true), [TooFew].into());
        assert_eq!(of_rows(&numbers, false), [TooFew, TooMany].into());
        assert_eq!(of_rows(&[vec![json!([1, 9])], vec![json!([1, 7])]], false), [TooMany].into());
        assert_eq!(of_rows(&[vec![], vec![json!({"id": "a"})]], false), [TooFew].into());
    }
}
