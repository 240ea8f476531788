//! The checks of a case file, which look at the last command or at a file.

use serde_json::Value;

use super::syntax::first_word;
use crate::causes::cause_in;
use crate::program::Ran;

/// The part of a command's output that a check names.
pub fn subject(ran: &Ran, name: &str) -> Option<String> {
    let output = format!("{}{}", ran.out, ran.err);
    match name {
        "stdout" => Some(ran.out.clone()),
        "stderr" => Some(ran.err.clone()),
        "output" => Some(output),
        "words" => Some(Vec::from_iter(output.split_whitespace()).join(" ")),
        "headline" => Some(ran.out.lines().next().unwrap_or(&ran.err).to_owned()),
        "cause" => Some(cause_in(&ran.out)),
        _ => None,
    }
}

pub fn text_holds(text: &str, verb: &str, expected: &str) -> bool {
    match verb {
        "has" => text.contains(expected),
        "lacks" => !text.contains(expected),
        "is" => text == expected,
        "starts" => text.starts_with(expected),
        "ends" => text.ends_with(expected),
        _ => panic!("unknown check `{verb}`"),
    }
}

/// `condition` is an operator and a value, such as `>= 3`.
pub fn json_holds(value: &Value, condition: &str) -> bool {
    let (operator, expected) = first_word(condition);
    let expected: Value = serde_json::from_str(expected).expect("the expected value is JSON");
    if operator == "==" {
        return *value == expected;
    }
    let Some((number, limit)) = value.as_f64().zip(expected.as_f64()) else { return false };
    match operator {
        "<" => number < limit,
        "<=" => number <= limit,
        ">" => number > limit,
        ">=" => number >= limit,
        _ => panic!("unknown operator `{operator}`"),
    }
}
