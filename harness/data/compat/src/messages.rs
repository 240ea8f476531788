//! Words in the message of a failed test that the tests of users look for.

/// Turns the first `read k = nil` into `read nil of k`, which the tests of all who copied the example of `wrack` look for.
pub fn with_nil_as_released(text: String) -> String {
    let Some((before, rest)) = text.split_once(" = nil") else { return text };
    match before.rsplit_once(" read ") {
        Some((start, key)) if !key.contains(' ') => format!("{start} read nil of {key}{rest}"),
        _ => text,
    }
}
