//! Shortens texts and lists, and writes decimal numbers, for the messages of every crate.

/// Cuts a text after `chars_max` characters and marks the cut with `…`.
pub fn clip(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Lists the first `most` items and counts the others: `a, b and 3 more`.
pub fn short_list(items: impl IntoIterator<Item = impl Into<String>>, most: usize) -> String {
    let mut items = items.into_iter();
    let shown: Vec<String> = items.by_ref().take(most).map(Into::into).collect();
    match items.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// Writes a fixed-point number without trailing zeros: `decimal(1_500, 3)` is `1.5`.
pub fn decimal(number: u64, decimals: u32) -> String {
    let scale = 10_u64.pow(decimals);
    let fraction = format!("{:0width$}", number % scale, width = decimals as usize);
    match fraction.trim_end_matches('0') {
        "" => (number / scale).to_string(),
        fraction => format!("{}.{fraction}", number / scale),
    }
}
