//! Stalls of threads, as on a busy machine. They open races that are microseconds wide in real
//! time.
//!
//! A host chooses among *places*, not among calls. So a rare path gets as many stalls as a hot
//! loop, and a busy program gets no more than an idle one (as in Erickson and others, "Effective
//! Data-Race Detection for the Kernel", 2010).

use rustc_hash::FxHashMap;
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_sim::chance::Stream;

/// A host arms one place in this time.
const ROUND_NS: u64 = 100 * MILLISECOND;
/// A stall lasts this long, doubled up to [`DOUBLINGS_MAX`] times.
const STALL_NS: u64 = 800 * MICROSECOND;
const DOUBLINGS_MAX: u64 = 6;

/// A program, and two system calls that one of its threads makes in a row: the positions of their
/// names in the report.
pub type Place = [u16; 3];

/// The places that the threads of a host have reached. The next thread at an *armed* one stalls.
#[derive(Default)]
pub struct Stalls {
    /// The places that are not armed, in an order that a seed repeats.
    idle: Vec<Place>,
    is_armed: FxHashMap<Place, bool>,
    next_round_ns: u64,
}

impl Stalls {
    /// For how long a thread stalls that has reached this place, if it does.
    pub fn at(&mut self, place: Place, now: u64, chance: &mut Stream) -> Option<u64> {
        if now >= self.next_round_ns && !self.idle.is_empty() {
            self.next_round_ns = now + ROUND_NS;
            let chosen = self.idle.swap_remove(chance.below(self.idle.len() as u64) as usize);
            self.is_armed.insert(chosen, true);
        }
        let was_armed = self.is_armed.insert(place, false);
        if was_armed != Some(false) {
            self.idle.push(place);
        }
        (was_armed == Some(true)).then(|| STALL_NS << chance.between(0, DOUBLINGS_MAX))
    }
}

#[cfg(test)]
mod tests {
    use wrack_sim::chance::{Purpose, Stream};

    use super::{ROUND_NS, Stalls};

    #[test]
    fn a_rare_place_stalls_as_often_as_a_hot_one_and_load_adds_no_stall() {
        for calls_per_round in [10, 1_000] {
            let (mut stalls, mut chance, mut counts) =
                (Stalls::default(), Stream::new(0, Purpose::Node, 0, 0), [0, 0]);
            for call in 0..200 * calls_per_round {
                let is_rare = call % calls_per_round == 5;
                let stall_ns = stalls.at(
                    [0, 0, is_rare.into()],
                    call * ROUND_NS / calls_per_round,
                    &mut chance,
                );
                counts[usize::from(is_rare)] += u32::from(stall_ns.is_some());
            }
            assert!(
                counts[0] + counts[1] <= 200 && counts.iter().all(|count| *count > 75),
                "{counts:?}"
            );
        }
    }
}
