//! The parts of an anomaly's explanation: `Kind: what happened. Proof: times and other details`.
//!
//! [`Anomaly`] has a single text, so the built-in checkers store all parts in it,
//! and only this module takes them apart. The proof is optional. Explanations from users' checkers
//! and from earlier releases have neither a kind nor a proof.

use wrack_history::Anomaly;

/// Separates the headline from the proof.
pub const PROOF: &str = ". Proof: ";

/// Starts the message of a failed assertion that found too much. The stored fact has no field for that.
pub const EXCESS_PREFIX: &str = "too many: ";

/// The kind of such an assertion.
pub const ASSERTION_EXCESS: &str = "Assertion failed (too many)";
const COUNTER_TOO_HIGH: &str = "Counter too high";
const TOTAL_TOO_HIGH: &str = "Total too high";
const EXCESS_KINDS: [&str; 10] = [
    ASSERTION_EXCESS,
    COUNTER_TOO_HIGH,
    TOTAL_TOO_HIGH,
    "Duplicate audit entry",
    "Duplicate delivery",
    "Duplicate element",
    "Duplicate entry",
    "Duplicate event",
    "Duplicated message",
    "Unexpected element",
];

/// The kind of a counter value outside a range that ends at `most`.
pub fn wrong_counter<T: Ord>(found: T, most: T) -> &'static str {
    if found > most { COUNTER_TOO_HIGH } else { "Counter too low" }
}

/// The same for the total of all accounts.
pub fn wrong_total(found: i128, most: i128) -> &'static str {
    if found > most { TOTAL_TOO_HIGH } else { "Total too low" }
}

/// What kind of anomaly it is: `Stale read`, `Read skew (G-single)`.
pub fn kind(anomaly: &Anomaly) -> Option<&str> {
    crate::built_in(&anomaly.code)?;
    let (kind, _) = anomaly.explanation.split_once(": ")?;
    // Earlier releases began with lower case, or with a name such as `G-single` or `WriteCORead`.
    let first_word = kind.split(' ').next()?;
    let tail = first_word.strip_prefix(|letter: char| letter.is_ascii_uppercase())?;
    let words = kind.split(" (").next()?;
    let is_kind = tail.chars().all(|letter| letter.is_ascii_lowercase())
        && words.chars().all(|letter| letter.is_ascii_alphabetic() || matches!(letter, ' ' | '-'));
    is_kind.then_some(kind)
}

/// Whether an anomaly shows too much of something, under a guarantee that too little would violate as well.
///
/// A duplicate and a loss are usually different bugs, so runs, sweeps and the gate report them separately.
pub fn is_excess(anomaly: &Anomaly) -> bool {
    kind(anomaly).is_some_and(|kind| EXCESS_KINDS.contains(&kind))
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
