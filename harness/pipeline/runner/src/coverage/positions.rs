//! A set of positions as a short text.
//!
//! Functions that run together are neighbours, so the text has the lengths of the stretches that are
//! outside and inside the set, in turn. Each length has five bits a letter, the lowest first; its last
//! letter is from the first half of the alphabet.

use serde::{Deserialize, Serialize};

const ALPHABET: &[u8; 64] = b"0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_";
/// No program has more functions.
const LENGTH_MAX: usize = 1 << 24;

/// For each position, whether it is in the set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Positions(pub Vec<bool>);

impl Positions {
    pub fn iter(&self) -> impl Iterator<Item = usize> {
        (0..self.0.len()).filter(|position| self.0[*position])
    }
}

impl From<Positions> for String {
    fn from(Positions(flags): Positions) -> Self {
        let empty_start = (flags.first() == Some(&true)).then_some(0);
        let mut text = String::new();
        for mut length in empty_start.into_iter().chain(flags.chunk_by(bool::eq).map(<[_]>::len)) {
            while length >= 32 {
                text.push(ALPHABET[32 + length % 32].into());
                length /= 32;
            }
            text.push(ALPHABET[length].into());
        }
        text
    }
}

impl TryFrom<String> for Positions {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        const DAMAGED: &str = "the list of entered functions is damaged";
        let (mut flags, mut is_inside, mut length, mut shift) = (Vec::new(), false, 0, 0);
        for letter in text.bytes() {
            let digit = ALPHABET.iter().position(|it| *it == letter).ok_or(DAMAGED)?;
            (length, shift) = (length | (digit % 32) << shift, shift + 5);
            if shift > 25 || flags.len() + length > LENGTH_MAX {
                return Err(DAMAGED);
            }
            if digit < 32 {
                flags.resize(flags.len() + length, is_inside);
                (is_inside, length, shift) = (!is_inside, 0, 0);
            }
        }
        if shift == 0 { Ok(Self(flags)) } else { Err(DAMAGED) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::Positions;

    proptest! {
        #[test]
        fn a_set_is_read_as_it_was_written(stretches in prop::collection::vec((any::<bool>(), 0..2_000_usize), 0..6)) {
            let set = Positions(stretches.into_iter().flat_map(|(flag, length)| vec![flag; length]).collect());
            prop_assert_eq!(Positions::try_from(String::from(set.clone())), Ok(set));
        }
    }

    #[test]
    fn a_damaged_text_is_refused() {
        assert!(
            ["1!", "1_", "______________1"]
                .iter()
                .all(|it| Positions::try_from(it.to_string()).is_err())
        );
    }
}
