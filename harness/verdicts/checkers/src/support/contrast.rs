//! Two values side by side, shortened so that their difference stays visible.

use rustc_hash::FxHashMap;
use wrack_history::Value;
use wrack_history::value::short;

/// Lists up to this length are shown in full.
const WHOLE_MAX: usize = 8;
/// The number of differing elements that are shown of a longer list.
const DIFFERENT_MAX: usize = 3;

/// Both values as text. Long lists show only what differs: `[17 and 40 shared elements]`.
pub(crate) fn contrast(one: &Value, other: &Value) -> [String; 2] {
    [beside(one, other), beside(other, one) + &hint(other, one).unwrap_or_default()]
}

/// Points out the difference between lists that are shown in full but are hard to compare: ` (without 4)`.
fn hint(value: &Value, other: &Value) -> Option<String> {
    let elements = value.as_list()?;
    let others = other.as_list()?;
    let length = elements.len().max(others.len());
    if length <= DIFFERENT_MAX {
        return elements.iter().zip(others).find_map(|(element, other)| hint(element, other));
    }
    let mut parts = Vec::new();
    for (word, all, rest) in [("with", elements, others), ("without", others, elements)] {
        let only = all.iter().filter(|element| length <= WHOLE_MAX && !rest.contains(element));
        let only = Vec::from_iter(only.map(short));
        if !only.is_empty() {
            parts.push(format!("{word} {}", super::words::brief_list(&only)));
        }
    }
    (!parts.is_empty()).then(|| format!(" ({})", parts.join(", ")))
}

fn beside(value: &Value, other: &Value) -> String {
    let Some((elements, others)) = value.as_list().zip(other.as_list()).filter(|_| value != other)
    else {
        return short(value);
    };
    if elements.len().max(others.len()) <= WHOLE_MAX {
        let show = |(index, element)| beside(element, others.get(index).unwrap_or(&Value::Nil));
        return format!("[{}]", Vec::from_iter(elements.iter().enumerate().map(show)).join(", "));
    }
    let extra = surplus(elements, others);
    if extra.is_empty() && elements.len() == others.len() {
        return from_first_difference(elements, others);
    }
    let shared = match elements.len() - extra.len() {
        0 => return short(value),
        count => super::words::count(count, "shared element"),
    };
    let shown = Vec::from_iter(extra.iter().copied().take(DIFFERENT_MAX).map(short)).join(", ");
    match extra.len() {
        0 => format!("[only the {shared}]"),
        1..=DIFFERENT_MAX => format!("[{shown} and {shared}]"),
        count => format!("[{shown}, {} more and {shared}]", count - DIFFERENT_MAX),
    }
}

/// The elements that `others` lacks, or has less often.
fn surplus<'a>(elements: &'a [Value], others: &'a [Value]) -> Vec<&'a Value> {
    let mut unmatched = FxHashMap::<&Value, i64>::default();
    for other in others {
        *unmatched.entry(other).or_default() += 1;
    }
    let is_extra = |element: &&'a Value| {
        let count = unmatched.entry(*element).or_default();
        *count -= 1;
        *count < 0
    };
    elements.iter().filter(is_extra).collect()
}

/// For lists that differ only in their order: `[…, 7, 6, 8, …]`.
fn from_first_difference(elements: &[Value], others: &[Value]) -> String {
    let start = elements.iter().zip(others).take_while(|(one, other)| one == other).count();
    let shown = Vec::from_iter(elements[start..].iter().take(DIFFERENT_MAX).map(short));
    let before = if start > 0 { "…, " } else { "" };
    let after = if start + shown.len() < elements.len() { ", …" } else { "" };
    format!("[{before}{}{after}]", shown.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(numbers: impl IntoIterator<Item = i64>) -> Value {
        Value::list(numbers.into_iter().map(Value::Integer))
    }

    #[test]
    fn the_difference_is_never_cut_off() {
        assert_eq!(contrast(&list([4, 6]), &list([4])), ["[4, 6]", "[4]"]);
        assert_eq!(contrast(&list(1..6), &list([1, 2, 3, 5]))[1], "[1, 2, 3, 5] (without 4)");
        let cart = |end| Value::pair(5.into(), list(0..end));
        assert_eq!(
            contrast(&cart(41), &cart(40)),
            ["[5, [40 and 40 shared elements]]", "[5, [only the 40 shared elements]]"]
        );
        assert_eq!(
            beside(&list(0..15), &list(0..10)),
            "[10, 11, 12, 2 more and 10 shared elements]"
        );
        assert_eq!(beside(&list((0..9).chain([3])), &list(0..9)), "[3 and 9 shared elements]");
        assert_eq!(
            contrast(&list(0..11), &list((0..9).chain([10, 9]))),
            ["[…, 9, 10]", "[…, 10, 9]"]
        );
    }
}
