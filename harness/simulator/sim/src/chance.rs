//! Every random draw of a run, derived from its seed and from stable names.
//!
//! There are two generators. A [`Stream`] is ChaCha8 whose key consists of the seed and the name of
//! the consumer: node and boot, client and operation, or schedule entry. [`Noise`] is a stateless
//! 64-bit mixing function for links. Neither key contains a position in a list, so deleting a
//! fault, a client or an operation leaves every other draw unchanged.
//!
//! Integers are drawn and scaled here, because distribution code of other crates may change between
//! versions, and floating-point functions of the platform differ between targets.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

pub use wrack_history::digest::{Digest, finish};
use wrack_history::setting::Delay;

/// What a stream is used for: the second word of its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u64)]
pub enum Purpose {
    /// Draws of a node: (node, boot).
    Node = 1,
    /// Draws for an operation of a client: (client, operation).
    Operation = 2,
    /// Draws of a fault of the schedule: (entry, occurrence).
    Fault = 3,
    /// What a crash leaves on a disk: (node, boot).
    Crash = 4,
    /// Delays and errors of a disk: (node, boot).
    Disk = 5,
    /// A generated workload: (client, 0).
    Workload = 6,
    /// A generated history: (client, operation).
    History = 7,
    /// Draws of a swarm: (kind of draw, occurrence).
    Swarm = 8,
    /// Operations that a shrinker samples: (sample size, 0).
    Shrink = 9,
    /// The phase of a periodic timer: (owner, timer).
    Phase = 10,
}

/// A periodic timer whose phase the seed picks.
#[derive(Clone, Copy, Debug)]
pub enum Periodic {
    /// A timer of a node, numbered in the order in which the node has asked for phases since it booted.
    OfNode {
        /// The index of the node.
        node: u64,
        /// The number of its boot.
        boot: u64,
        /// The number of the timer.
        number: u32,
    },
    /// The slots of an even load.
    Load,
    /// The evaluation of the metrics that start actions, as in an autoscaler.
    Metrics,
}

impl Periodic {
    /// The time until the first tick: uniform, above zero and at most one period.
    ///
    /// Without it, a fault with a fixed time would hit the same moment of the timer's cycle in every seed.
    pub fn phase_ns(self, seed: u64, period_ns: u64) -> u64 {
        let (owner, timer) = match self {
            Self::OfNode { node, boot, number } => (node, boot << 32 | u64::from(number)),
            Self::Load => (u64::MAX, 0),
            Self::Metrics => (u64::MAX, 1),
        };
        1 + Stream::new(seed, Purpose::Phase, owner, timer).below(period_ns)
    }
}

/// A keyed stream of random words.
///
/// Most streams supply only a few words, and `ChaCha8Rng` computes four blocks at a time. So the
/// first block is computed here, and `ChaCha8Rng` computes the later ones.
#[derive(Clone, Debug)]
pub struct Stream {
    key: [u64; 4],
    first: [u64; BLOCK_WORDS],
    taken: usize,
    later: Option<Box<ChaCha8Rng>>,
}

impl Stream {
    /// The stream of `seed` for this purpose and these two names.
    ///
    /// Source: the key of ChaCha8 is the four words in little endian, stream 0, block 0.
    pub fn new(seed: u64, purpose: Purpose, first: u64, second: u64) -> Self {
        let key = [seed, purpose as u64, first, second];
        Self { key, first: first_block(key), taken: 0, later: None }
    }

    /// The next 64 bits.
    #[inline]
    pub fn word(&mut self) -> u64 {
        match self.first.get(self.taken) {
            Some(word) => {
                self.taken += 1;
                *word
            }
            None => self.later_word(),
        }
    }

    fn later_word(&mut self) -> u64 {
        let key = self.key;
        let later = self.later.get_or_insert_with(|| {
            let mut bytes = [0; 32];
            for (bytes, word) in bytes.as_chunks_mut().0.iter_mut().zip(key) {
                *bytes = word.to_le_bytes();
            }
            let mut later = ChaCha8Rng::from_seed(bytes);
            later.set_word_pos(2 * BLOCK_WORDS as u128);
            Box::new(later)
        });
        later.next_u64()
    }

    /// A number below `bound`, which is at least 1. The bias is below 2^-32 for bounds below 2^32.
    pub fn below(&mut self, bound: u64) -> u64 {
        scale(self.word(), bound)
    }

    /// A number from `min` to `max`, both included.
    pub fn between(&mut self, min: u64, max: u64) -> u64 {
        min + scale(self.word(), (max - min).saturating_add(1))
    }

    /// Returns `true` with the given probability, in millionths.
    pub fn chance(&mut self, per_million: u32) -> bool {
        self.below(1_000_000) < u64::from(per_million)
    }

    /// Draws a duration, in nanoseconds.
    pub fn delay(&mut self, delay: &Delay) -> u64 {
        delay_of(delay, self.word())
    }

    /// Picks one of the items; `None` if there are none.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() {
            return None;
        }
        items.get(self.below(items.len() as u64) as usize)
    }

    /// Puts the items in random order (Fisher and Yates).
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }
}

/// Words of 64 bits in a block of ChaCha.
const BLOCK_WORDS: usize = 8;

/// The first block of ChaCha8 under this key.
///
/// Source: Bernstein, "ChaCha, a variant of Salsa20", 2008.
fn first_block(key: [u64; 4]) -> [u64; BLOCK_WORDS] {
    let mut start = [0; 16];
    start[..4].copy_from_slice(&[0x6170_7865, 0x3320_646e, 0x7962_2d32, 0x6b20_6574]);
    for (halves, word) in start[4..].as_chunks_mut().0.iter_mut().zip(key) {
        *halves = [word as u32, (word >> 32) as u32];
    }
    let mut state = start;
    for _ in 0..4 {
        // The columns, then the diagonals.
        quarter_round(&mut state, [0, 4, 8, 12]);
        quarter_round(&mut state, [1, 5, 9, 13]);
        quarter_round(&mut state, [2, 6, 10, 14]);
        quarter_round(&mut state, [3, 7, 11, 15]);
        quarter_round(&mut state, [0, 5, 10, 15]);
        quarter_round(&mut state, [1, 6, 11, 12]);
        quarter_round(&mut state, [2, 7, 8, 13]);
        quarter_round(&mut state, [3, 4, 9, 14]);
    }
    let half = |at: usize| u64::from(state[at].wrapping_add(start[at]));
    std::array::from_fn(|word| half(2 * word) | half(2 * word + 1) << 32)
}

#[inline(always)]
fn quarter_round(state: &mut [u32; 16], [a, b, c, d]: [usize; 4]) {
    for (sum, by, row, left) in [(a, b, d, 16), (c, d, b, 12), (a, b, d, 8), (c, d, b, 7)] {
        state[sum] = state[sum].wrapping_add(state[by]);
        state[row] = (state[row] ^ state[sum]).rotate_left(left);
    }
}

/// Scales a random word to a number below `bound`.
#[inline]
pub fn scale(word: u64, bound: u64) -> u64 {
    ((u128::from(word) * u128::from(bound)) >> 64) as u64
}

/// Maps a random word to a duration, in nanoseconds.
#[inline(always)]
pub(crate) fn delay_of(delay: &Delay, word: u64) -> u64 {
    match *delay {
        Delay::Uniform { min_ns, max_ns } => min_ns + scale(word, (max_ns - min_ns) + 1),
        Delay::Exponential { min_ns, mean_ns } => {
            min_ns.saturating_add((-libm::log(unit(word)) * mean_ns as f64) as u64)
        }
        Delay::LogNormal { median_ns, sigma_milli } => {
            let sigma = f64::from(sigma_milli) / 1_000.0;
            (median_ns as f64 * libm::exp(sigma * normal(word))) as u64
        }
    }
}

/// Maps a word to a number in (0, 1].
fn unit(word: u64) -> f64 {
    ((word >> 11) + 1) as f64 / (1u64 << 53) as f64
}

/// Maps a word to a standard normal number (Box and Muller 1958, from its two halves).
fn normal(word: u64) -> f64 {
    let first = ((word >> 32) + 1) as f64 / (1u64 << 32) as f64;
    let second = (word & 0xffff_ffff) as f64 / (1u64 << 32) as f64;
    libm::sqrt(-2.0 * libm::log(first)) * libm::cos(2.0 * std::f64::consts::PI * second)
}

/// What a word of link noise decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u64)]
pub enum NoisePurpose {
    /// Latency, and the order of simultaneous arrivals.
    Latency = 1,
    /// Whether a message is lost.
    Loss = 2,
    /// Whether a message is duplicated, how often, and how late the copies arrive.
    Duplicate = 3,
    /// Whether a message is delayed to reorder it, and by how much.
    Reorder = 4,
    /// Extra latency caused by a fault.
    Spike = 5,
    /// The order of timers that are due at the same time.
    Timer = 6,
}

/// Link noise of one run: a pure function of sender, receiver, time and purpose.
///
/// Source: `word = finish(fold(a ^ k0, b ^ k1))`, where `a` packs from, to and purpose, `b` packs
/// the send time in buckets of 1 ms and the index in the bucket, `k0` and `k1` come from the seed,
/// `fold` is the upper xor the lower half of the 128-bit product (as in wyhash), and `finish` is
/// the finaliser of SplitMix64 (Steele, Lea and Flood 2014). The tests below contain test vectors.
#[derive(Clone, Copy, Debug)]
pub struct Noise {
    k0: u64,
    k1: u64,
}

impl Noise {
    /// Link noise for the run with this seed.
    pub fn new(seed: u64) -> Self {
        let k0 = finish(seed ^ 0x9e37_79b9_7f4a_7c15);
        Self { k0, k1: finish(k0 ^ 0xd1b5_4a32_d192_ed03) }
    }

    /// The word of the `index`-th message from `from` to `to` in the 1 ms bucket `bucket`.
    #[inline]
    pub fn word(&self, from: u16, to: u16, purpose: NoisePurpose, bucket: u64, index: u32) -> u64 {
        let a = u64::from(from) << 48 | u64::from(to) << 32 | purpose as u64;
        let b = bucket << 24 ^ u64::from(index);
        finish(fold(a ^ self.k0, b ^ self.k1))
    }
}

fn fold(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    (product >> 64) as u64 ^ product as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_noise_gives_the_documented_words() {
        let noise = Noise::new(0);
        let words = [
            noise.word(0, 1, NoisePurpose::Latency, 0, 0),
            noise.word(1, 0, NoisePurpose::Latency, 0, 0),
            noise.word(0, 1, NoisePurpose::Loss, 0, 0),
            noise.word(0, 1, NoisePurpose::Latency, 7, 3),
            Noise::new(1).word(0, 1, NoisePurpose::Latency, 0, 0),
        ];
        assert_eq!(words, VECTORS);
    }

    #[test]
    fn a_stream_gives_the_documented_words() {
        let mut stream = Stream::new(1, Purpose::Node, 2, 3);
        assert_eq!([stream.word(), stream.word()], STREAM);
    }

    #[test]
    fn a_stream_goes_on_as_chacha_does() {
        for name in 0..100u64 {
            let key = [finish(name), Purpose::Operation as u64, name, u64::MAX - name];
            let bytes: Vec<u8> = key.iter().flat_map(|word| word.to_le_bytes()).collect();
            let mut peer = ChaCha8Rng::from_seed(bytes.try_into().unwrap());
            let mut stream = Stream::new(key[0], Purpose::Operation, key[2], key[3]);
            for _ in 0..100 {
                assert_eq!(stream.word(), peer.next_u64());
            }
        }
    }

    /// Computed independently in Python, from the formula in the documentation of `Noise`.
    const VECTORS: [u64; 5] = [
        0xe3339428ba5672f5,
        0x9fcc213d5018cf83,
        0x1a0a20d3a667353f,
        0x991c7595ca1ea00c,
        0x6a9cad0250918574,
    ];
    const STREAM: [u64; 2] = [0xc8fe8f85dd7cb658, 0xc2dfdff401ec427e];

    #[test]
    fn a_delay_stays_within_its_bounds_and_near_its_mean() {
        let mut stream = Stream::new(9, Purpose::Node, 0, 0);
        let mut mean = |delay: Delay| {
            let sum = (0..20_000).map(|_| u128::from(stream.delay(&delay))).sum::<u128>();
            (sum / 20_000) as u64
        };
        assert!((2_950..=3_050).contains(&mean(Delay::uniform(1_000, 5_000))));
        assert_eq!(mean(Delay::constant(7)), 7);
        let exponential = mean(Delay::Exponential { min_ns: 100_000, mean_ns: 1_000_000 });
        assert!((1_070_000..=1_130_000).contains(&exponential), "{exponential}");
        // The mean of a log-normal is the median times exp(sigma² / 2): 1.133 for sigma 0.5.
        let wide = mean(Delay::LogNormal { median_ns: 1_000_000, sigma_milli: 500 });
        assert!((1_110_000..=1_160_000).contains(&wide), "{wide}");
    }

    #[test]
    fn noise_of_neighbouring_links_and_times_is_spread_evenly() {
        let noise = Noise::new(42);
        let mut buckets = [0u32; 16];
        for from in 0..20 {
            for bucket in 0..200 {
                let word = noise.word(from, from + 1, NoisePurpose::Loss, bucket, 0);
                buckets[scale(word, 16) as usize] += 1;
            }
        }
        assert!(buckets.iter().all(|count| (200..=300).contains(count)), "{buckets:?}");
    }
}
