//! The parts of an anomaly's explanation: `Kind: what happened. Proof: times and other details`.
//!
//! [`Anomaly`] is a released type with a single text, so the built-in checkers store all parts in it,
//! and only this module takes them apart. The proof is optional. Explanations from users' checkers
//! and from earlier releases have neither a kind nor a proof.

use wrack_history::Anomaly;

/// Separates the headline from the proof.
pub(crate) const PROOF: &str = ". Proof: ";

/// What kind of anomaly it is: `Stale read`, `Read skew (G-single)`.
pub fn kind(anomaly: &Anomaly) -> Option<&str> {
    crate::by_code(&anomaly.code)?;
    let (kind, _) = anomaly.explanation.split_once(": ")?;
    // Earlier releases began with lower case, or with a name such as `G-single` or `WriteCORead`.
    let first_word = kind.split(' ').next()?;
    let tail = first_word.strip_prefix(|letter: char| letter.is_ascii_uppercase())?;
    let words = kind.split(" (").next()?;
    let is_kind = tail.chars().all(|letter| letter.is_ascii_lowercase())
        && words.chars().all(|letter| letter.is_ascii_alphabetic() || matches!(letter, ' ' | '-'));
    is_kind.then_some(kind)
}

/// The explanation without its proof.
pub fn headline(anomaly: &Anomaly) -> &str {
    parts(anomaly).map_or(&anomaly.explanation, |(headline, _)| headline)
}

/// The details that the headline omits.
pub fn proof(anomaly: &Anomaly) -> Option<&str> {
    parts(anomaly).map(|(_, proof)| proof)
}

fn parts(anomaly: &Anomaly) -> Option<(&str, &str)> {
    kind(anomaly)?;
    anomaly.explanation.split_once(PROOF)
}

/// Appends `text` to the headline.
pub fn extend_headline(explanation: &mut String, text: &str) {
    let end = explanation.find(PROOF).unwrap_or(explanation.len());
    explanation.insert_str(end, text);
}

/// Adds a clause to the proof.
pub fn extend_proof(explanation: &mut String, clause: &str) {
    let separator = if explanation.contains(PROOF) { "; " } else { PROOF };
    explanation.extend([separator, clause]);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anomaly(code: &str, explanation: &str) -> Anomaly {
        Anomaly { code: code.into(), explanation: explanation.into(), ..Anomaly::default() }
    }

    #[test]
    fn headline_and_proof_grow_separately() {
        let mut found = anomaly("SI", "Read skew (G-single): a");
        extend_proof(&mut found.explanation, "c");
        extend_headline(&mut found.explanation, ", b");
        extend_proof(&mut found.explanation, "d");
        assert_eq!(kind(&found), Some("Read skew (G-single)"));
        assert_eq!(headline(&found), "Read skew (G-single): a, b");
        assert_eq!(proof(&found), Some("c; d"));
    }

    #[test]
    fn explanations_from_users_and_earlier_releases_stay_whole() {
        for (code, text) in [
            ("TICKET", "Sold twice: seat 4. Proof: two receipts"),
            ("LOG", "lost: append(1)"),
            ("SI", "G-single: T1 must precede T2"),
            ("CAUS", "WriteCORead: the second write"),
            ("MR", "MR and RYW together: no order"),
            ("ASSERT", "Primary panicked at 1.000 s: oops"),
        ] {
            assert_eq!(kind(&anomaly(code, text)), None);
            assert_eq!(headline(&anomaly(code, text)), text);
        }
    }
}
