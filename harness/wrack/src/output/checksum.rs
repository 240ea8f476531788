//! Tells a generated scenario from one that somebody has edited since.

const PREFIX: &str = "# Wrack replaces this file only while it is unedited. Checksum: ";

/// The text with a last line that has its checksum.
pub fn append(text: &str) -> String {
    let text = format!("{}\n\n", text.trim_end());
    format!("{text}{PREFIX}{}\n", of(&text))
}

/// Whether a text is still what [`append`] returned.
pub fn is_intact(text: &str) -> bool {
    let Some((before, checksum)) = text.rsplit_once(PREFIX) else { return false };
    checksum.trim_end() == of(before)
}

/// Line endings do not count, because Git changes them.
fn of(text: &str) -> String {
    blake3::hash(text.replace("\r\n", "\n").as_bytes()).to_hex()[..16].into()
}
