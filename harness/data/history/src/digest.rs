//! The digest of traces and facts. The simulator computes it, and checkers compare values with it.

/// The finaliser of SplitMix64: a bijection in which every bit depends on every bit.
#[inline]
pub fn finish(mut word: u64) -> u64 {
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

/// A digest that is the same on every machine, for traces and facts. It is not cryptographic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digest(pub u64);

impl Default for Digest {
    #[inline]
    fn default() -> Self {
        Self(0x2545_f491_4f6c_dd1d)
    }
}

impl Digest {
    /// Adds one word.
    #[inline]
    pub fn push(&mut self, word: u64) {
        self.0 = (self.0 ^ word).wrapping_mul(0x9fb2_1c65_1e98_df25).rotate_left(29);
    }

    /// Combines three words into one for [`Digest::push`]. The multiplications are independent of
    /// each other, unlike those of three pushes.
    #[inline]
    pub fn mix([first, second, third]: [u64; 3]) -> u64 {
        first
            ^ second.wrapping_mul(0xd6e8_feb8_6659_fd93)
            ^ third.wrapping_mul(0xa076_1d64_78bd_642f).rotate_left(32)
    }

    /// The digest of any hashable content.
    pub fn of(content: &impl std::hash::Hash) -> u64 {
        let mut digest = Self::default();
        content.hash(&mut digest);
        finish(digest.0)
    }
}

/// Integers are added by value, and bytes in little endian, so that all targets agree.
impl std::hash::Hasher for Digest {
    #[inline]
    fn finish(&self) -> u64 {
        finish(self.0)
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.push(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.push(rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
        self.push(bytes.len() as u64);
    }

    #[inline]
    fn write_u8(&mut self, number: u8) {
        self.push(u64::from(number));
    }

    #[inline]
    fn write_u16(&mut self, number: u16) {
        self.push(u64::from(number));
    }

    #[inline]
    fn write_u32(&mut self, number: u32) {
        self.push(u64::from(number));
    }

    #[inline]
    fn write_u64(&mut self, number: u64) {
        self.push(number);
    }

    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.push(number as u64);
    }

    #[inline]
    fn write_i64(&mut self, number: i64) {
        self.push(number as u64);
    }

    #[inline]
    fn write_isize(&mut self, number: isize) {
        self.push(number as i64 as u64);
    }
}
