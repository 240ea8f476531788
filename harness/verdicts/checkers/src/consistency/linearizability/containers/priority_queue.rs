//! The order of a priority queue.
//!
//! A value may be removed when no smaller one is inside. A value never prevents the removal of a
//! smaller one, so values are checked one by one, the smallest first. *The values up to `v` have a
//! legal order iff those below `v` have one, and their presences leave some gap of `[r1, r2]`
//! uncovered, where `v` is removed.* If no gap is uncovered, a smaller value is inside the whole
//! time. Otherwise:
//!
//! *The queue can be empty at an uncovered gap.* Take a legal order, and let `u` be inside at gap
//! `g`. As `u` does not cover `g`, its insertion can move behind `g`, or its removal before `g`.
//! Move each such value in this way, and place the removals directly before `g`, in order of their
//! values. No value is inside longer than before, so all other removals stay legal. Each removal
//! that moved directly before `g` finds no smaller value: the values that were inside are now
//! inserted later or removed before it. A value whose insertion moved behind `g` is still removed
//! after that. Stays only become shorter, so this works for one gap after the other.
//!
//! So no value below `v` is inside at the gap, and `v` is removed there. Its insertion takes effect
//! before that, at or after `i1`, which is no later than the gap because `r1` is at least `i1`. An
//! empty removal is like the removal of a value larger than all others.
//!
//! *An order.* Remove each value at the first uncovered gap, and insert it as late as possible
//! before that. Then no value is inside where a larger one is removed. At an uncovered gap that is
//! not before its own `r1`, it has been removed. At one before its `i2`, it is not inserted yet.
//!
//! Covered gaps are joined, so that the next uncovered one is found in almost constant time.
//! Sorting the values takes O(n log n).
//!
//! Source: Lee and Mathur, arXiv 2410.04581, also delete the largest value first.

use wrack_guarantees::sequential::contents::Container;
use wrack_guarantees::sequential::priority_queue::PriorityQueue;

use super::Order;
use super::stay::{Conflict, Fix, INSERTIONS, Place, REMOVALS, Stay, Stays};

impl Order for PriorityQueue {
    const ALGORITHM: &'static str = "priority order";

    fn check(&self, stays: &Stays) -> Result<(), Conflict> {
        take_out(self, stays, |_, _| ())
    }

    fn places(&self, stays: &Stays) -> Vec<Place> {
        let mut places: Vec<Place> = stays.empty_places().collect();
        let mut rank = 0;
        let legal = take_out(self, stays, |stay, gap| {
            let Stay { insert, calls, .. } = stays.list[stay as usize];
            let removal = Place { gap, turn: (REMOVALS, rank), call: calls.1 };
            let insertion = match insert.1 - 1 < gap {
                true => Place { gap: insert.1 - 1, turn: (INSERTIONS, rank), call: calls.0 },
                false => Place { call: calls.0, ..removal },
            };
            places.extend([insertion, removal]);
            rank += 1;
        });
        legal.expect("the stays have a legal order");
        places
    }
}

/// Removes one value after the other, the smallest first, each at the first possible gap.
fn take_out(
    queue: &PriorityQueue,
    stays: &Stays,
    mut taken: impl FnMut(u32, u32),
) -> Result<(), Conflict> {
    let integer = |stay: u32| {
        let value = stays.list[stay as usize].value;
        queue.contents().value(value).as_integer()
    };
    let mut order: Vec<u32> = stays.all().collect();
    order.sort_by_cached_key(|stay| integer(*stay));
    let mut gaps = Gaps::new(stays.end as usize + 1);
    for (rank, &stay) in order.iter().enumerate() {
        let this = &stays.list[stay as usize];
        let gap = gaps.next_uncovered(this.remove.0);
        if gap >= this.remove.1 {
            let smaller = order[..rank].to_vec();
            let mut among = stays.chain(smaller.iter().copied(), this.remove);
            among.push(stay);
            let fix = Fix::Uncovered(smaller, this.remove);
            return Err(Conflict { among, empty: None, fix });
        }
        taken(stay, gap);
        gaps.cover(this.presence());
    }
    Ok(())
}

/// Which gaps are covered; the last one never is.
struct Gaps {
    /// For each gap, one that is not before it and not behind the next uncovered one.
    next: Vec<u32>,
}

impl Gaps {
    fn new(gaps: usize) -> Self {
        Self { next: (0..gaps as u32).collect() }
    }

    /// The first uncovered gap that is not before this one.
    fn next_uncovered(&mut self, mut gap: u32) -> u32 {
        while self.next[gap as usize] != gap {
            let further = self.next[self.next[gap as usize] as usize];
            self.next[gap as usize] = further;
            gap = further;
        }
        gap
    }

    fn cover(&mut self, gaps: std::ops::Range<u32>) {
        let mut gap = gaps.start;
        while gap < gaps.end {
            gap = self.next_uncovered(gap);
            if gap < gaps.end {
                self.next[gap as usize] = gap + 1;
            }
        }
    }
}
