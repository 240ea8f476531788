//! The codes of the built-in guarantees, as a type.
//!
//! Files, results and users' programs name a guarantee by its code as text, because users can define their own guarantees.
//! Wrack compares that text with a [`Code`], so that a misspelled code does not compile.

use wrack_history::SmolStr;

macro_rules! codes {
    ($($variant:ident $text:literal),* $(,)?) => {
        /// Which guarantee a code stands for.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Code {
            $(#[doc = concat!("`", $text, "`")] $variant,)*
            /// Any guarantee that a user defines.
            Own,
        }

        impl Code {
            /// The guarantee with this code: [`Code::Lin`] for `LIN`.
            pub fn of(code: &str) -> Self {
                match code {
                    $($text => Self::$variant,)*
                    _ => Self::Own,
                }
            }
        }
    };
}

codes! {
    Agree "AGREE", Assert "ASSERT", Atom "ATOM", Aud "AUD", Authz "AUTHZ",
    Block "BLOCK", Caus "CAUS", Cc "CC", Cons "CONS", Conv "CONV",
    Crdt "CRDT", Delta "DELTA", Drift "DRIFT", Dup "DUP", Exit "EXIT",
    Kst "KST", Lin "LIN", Live "LIVE", Log "LOG", Lost "LOST",
    Lupd "LUPD", Miss "MISS", Mono "MONO", Mr "MR", Mw "MW",
    Ord "ORD", Orph "ORPH", Over "OVER", Pc "PC", Phantom "PHANTOM",
    Psi "PSI", Queue "QUEUE", Ra "RA", Raft "RAFT", Rc "RC",
    Rca "RCA", Retry "RETRY", Rr "RR", Ru "RU", Ryw "RYW",
    Saga "SAGA", Sec "SEC", Seq "SEQ", Ser "SER", Setfull "SETFULL",
    Si "SI", Split "SPLIT", Sser "SSER", Ssser "SSSER", Sssi "SSSI",
    Stale "STALE", Stsi "STSI", Sum "SUM", Tier "TIER", Uniq "UNIQ",
    Watch "WATCH", Wfr "WFR",
}

impl PartialEq<Code> for SmolStr {
    fn eq(&self, code: &Code) -> bool {
        Code::of(self) == *code
    }
}

impl PartialEq<Code> for &SmolStr {
    fn eq(&self, code: &Code) -> bool {
        Code::of(self) == *code
    }
}

impl PartialEq<Code> for &str {
    fn eq(&self, code: &Code) -> bool {
        Code::of(self) == *code
    }
}

#[cfg(test)]
mod tests {
    use super::Code;
    use crate::PROFILES;

    #[test]
    fn the_variants_are_the_built_in_guarantees() {
        assert_eq!(Code::Own as usize, PROFILES.len());
        for (index, profile) in PROFILES.iter().enumerate() {
            assert_eq!(Code::of(profile.code) as usize, index, "{}", profile.code);
        }
        assert_eq!(Code::of("TICKET"), Code::Own);
    }
}
