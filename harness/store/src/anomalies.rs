//! Anomalies that earlier releases stored as one text: `Kind: what happened. Proof: details`.

use wrack_history::{Anomaly, Judgement};

/// Separates the kind and the proof from each explanation that contains them.
pub(crate) fn split_texts(judgements: &mut [Judgement]) {
    judgements.iter_mut().flat_map(|judgement| &mut judgement.anomalies).for_each(split_text);
}

fn split_text(anomaly: &mut Anomaly) {
    if anomaly.kind.is_some() || wrack_guarantees::built_in(&anomaly.code).is_none() {
        return;
    }
    let Some((kind, rest)) = anomaly.explanation.split_once(": ") else { return };
    if !is_kind(kind) {
        return;
    }
    let (statement, proof) = match rest.split_once(". Proof: ") {
        Some((statement, proof)) => (statement, Some(proof.to_owned())),
        None => (rest, None),
    };
    anomaly.kind = Some(kind.into());
    anomaly.proof = proof;
    anomaly.explanation = statement.to_owned();
}

/// The first releases had no kinds. Their texts began in lower case, or with a name such as `G-single` or `WriteCORead`.
fn is_kind(text: &str) -> bool {
    let words = text.split_once(" (").map_or(text, |(words, _)| words);
    let mut first_word = words.chars().take_while(|letter| *letter != ' ');
    first_word.next().is_some_and(|letter| letter.is_ascii_uppercase())
        && first_word.all(|letter| letter.is_ascii_lowercase())
        && words.chars().all(|letter| letter.is_ascii_alphabetic() || matches!(letter, ' ' | '-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(code: &str, text: &str) -> Anomaly {
        let mut anomaly =
            Anomaly { code: code.into(), explanation: text.into(), ..Anomaly::default() };
        split_text(&mut anomaly);
        assert_eq!(anomaly.to_string(), text);
        anomaly
    }

    #[test]
    fn a_text_is_split_into_kind_explanation_and_proof() {
        let anomaly = read("SI", "Read skew (G-single): a, b. Proof: c; d");
        assert_eq!(anomaly.kind.as_deref(), Some("Read skew (G-single)"));
        assert_eq!(anomaly.explanation, "a, b");
        assert_eq!(anomaly.proof.as_deref(), Some("c; d"));
    }

    #[test]
    fn texts_from_users_and_the_first_releases_stay_whole() {
        for (code, text) in [
            ("TICKET", "Sold twice: seat 4. Proof: two receipts"),
            ("LOG", "lost: append(1)"),
            ("SI", "G-single: T1 must precede T2"),
            ("CAUS", "WriteCORead: the second write"),
            ("MR", "MR and RYW together: no order"),
            ("ASSERT", "Primary panicked at 1.000 s: oops"),
        ] {
            let anomaly = read(code, text);
            assert_eq!(anomaly.kind, None);
            assert_eq!(anomaly.headline(), text);
        }
    }
}
