//! Hides the secrets of a file that has no marks for them, such as a compose file, before a message quotes it.

use wrack_redaction::{Redactor, is_secret_variable};

/// The text with asterisks for the secrets in it, and for what follows a name that suggests a secret: the rest of its line,
/// or the block below it. Positions stay the same.
pub(crate) fn veiled(text: &str) -> String {
    let (mut veiled, mut block) = (String::with_capacity(text.len()), None);
    for line in text.split_inclusive('\n') {
        let (line, end) = line.split_at(line.trim_end().len());
        let indent = line.len() - line.trim_start().len();
        block = block.filter(|outer| line.is_empty() || indent > *outer);
        let from = if block.is_some() { indent } else { secret_from(line) };
        let (shown, hidden) = line.split_at(from);
        block = block.or(hidden.starts_with(['|', '>']).then_some(indent));
        veiled.extend([shown, &"*".repeat(hidden.len()), end]);
    }
    Redactor::default().mask_in_place(&veiled)
}

/// Where the first secret of a line begins; its end if it has none.
fn secret_from(line: &str) -> usize {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    let value = |(at, _): (usize, &str)| {
        let name = line[..at].trim_end_matches(['"', '\'']).rsplit(|c| !is_in_name(c)).next()?;
        // The key `secrets` has only names.
        (is_secret_variable(name) && name != "secrets")
            .then(|| line.len() - line[at + 1..].trim_start().len())
    };
    line.match_indices([':', '=']).find_map(value).unwrap_or(line.len())
}

#[cfg(test)]
mod tests {
    use super::veiled;

    #[test]
    fn secrets_become_asterisks_and_the_rest_stays() {
        let text = "a: {DB_PASSWORD: rä, b: 1}\n- TOKEN=${T:-ivy}\nKEY: |\n  oak\n\n  elm\nurl: x://u:fir@h\n";
        let expected = "a: {DB_PASSWORD: **********\n- TOKEN=*********\nKEY: *\n  ***\n\n  ***\nurl: x://u:***@h\n";
        assert_eq!(veiled(text), expected);
    }
}
