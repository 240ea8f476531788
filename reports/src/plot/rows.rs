//! Coordinates and text widths for drawings with a fixed size.

/// Approximate width of a character in a label, slightly more than the average.
const CHAR_WIDTH: f64 = 6.9;

/// A label of the horizontal axis.
pub(crate) struct Tick {
    pub(crate) x: String,
    pub(crate) text: String,
}

/// Formats a coordinate with one decimal, which is finer than a screen.
pub(crate) fn px(value: f64) -> String {
    let text = format!("{value:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_owned)
}

/// The approximate width of a text.
pub(crate) fn text_width(text: &str) -> f64 {
    text.chars().count() as f64 * CHAR_WIDTH
}
