//! The order of a stack.
//!
//! There is a legal order iff insertions and removals can be placed so that of every two stays
//! either one contains the other or they do not overlap.
//!
//! *A value without a presence is left out.* Its insertion and its removal can take effect at the
//! same gap, which is legal for any content. All other values have `i1 < i2 < r1 < r2`.
//!
//! *The stack can be empty at an uncovered gap.* Take a legal order, and let `v1`, …, `vk` be
//! inside at gap `g`, the bottom first. As `vi` does not cover `g`, its insertion can move behind
//! `g`, or its removal before `g`. Move each of them in this way: the removals directly before `g`,
//! the top first, and the insertions directly behind `g`, the bottom first. These stays contain
//! each other as before, or end before others begin. Any other stay that overlapped one of them was
//! inside it, on one side of `g`. It still is, or no longer overlaps it. Stays only become shorter,
//! so this works for one gap after the other.
//!
//! So the uncovered gaps cut the history into *blocks*, which are checked one by one. Within a
//! block let `L` be the first `i2` and `R` the last `r1`; all gaps between are covered.
//!
//! *A block has one bottom.* At every gap between `L` and `R` some value is inside. If two values
//! were at the bottom of the stack one after the other, the stack would be empty at the gap
//! between. So some value `b` is inserted before all others of the block and removed after them:
//! `i1(b) < L` and `R < r2(b)`. Without such a value there is no legal order.
//!
//! *Any such value will do.* Let `b` be such a value. The gaps directly before `L` and behind `R`
//! are uncovered. So if the other values of the block have a legal order, they have one that
//! inserts all of them behind the first gap and removes them before the second. There `b` can be
//! inserted before all of them and removed after them. Conversely, if the block has a legal order,
//! deleting `b` leaves one for the others. So `b` is deleted, and the rest of the block, which may
//! fall into several blocks, is checked in the same way.
//!
//! *An order.* The bottom of a block is inserted at the gap before it and removed at the gap behind
//! it, around all others.
//!
//! *Why a conflict is small.* A sequence of presences that covers the block from `L` to `R` has the
//! same `L` and `R`, so it has no bottom either.
//!
//! *Bounds.* Each value is deleted once, and each gap becomes uncovered once. Two trees find them:
//! O(n w log n), where `w` is the largest number of insertions that are open at one time.
//!
//! Source: Lee and Mathur, arXiv 2410.04581, had the idea to delete one value after the other so
//! that the rest stays linearizable or not.

mod bottoms;
mod gaps;

use std::ops::Range;

use bottoms::Bottoms;
use gaps::Gaps;
use wrack_guarantees::sequential::stack::Stack;

use super::Order;
use super::stay::{AT_ONCE, Conflict, Fix, INSERTIONS, Place, REMOVALS, Stays};

impl Order for Stack {
    const ALGORITHM: &'static str = "stack order";

    fn check(&self, stays: &Stays) -> Result<(), Conflict> {
        take_away(stays, |_, _| ())
    }

    fn places(&self, stays: &Stays) -> Vec<Place> {
        let mut places: Vec<Place> = stays.empty_places().collect();
        for stay in stays.list.iter().filter(|stay| stay.presence().is_empty()) {
            let turn = (AT_ONCE, 0);
            places.push(Place { gap: stay.remove.0, turn, call: stay.calls.0 });
            places.push(Place { gap: stay.remove.0, turn, call: stay.calls.1 });
        }
        let mut inner = 0;
        let legal = take_away(stays, |bottom, block| {
            let (insert, remove) = stays.list[bottom as usize].calls;
            let turn = (INSERTIONS, inner);
            places.push(Place { gap: block.start - 1, turn, call: insert });
            places.push(Place { gap: block.end, turn: (REMOVALS, u32::MAX - inner), call: remove });
            inner += 1;
        });
        legal.expect("the stays have a legal order");
        places
    }
}

/// Deletes one bottom after the other, each with its block. Outer values come first.
fn take_away(stays: &Stays, mut taken: impl FnMut(u32, Range<u32>)) -> Result<(), Conflict> {
    let coverage = stays.coverage(stays.all());
    let mut gaps = Gaps::new(&coverage);
    let mut bottoms = Bottoms::new(stays);
    let mut blocks = blocks(&coverage);
    while let Some(block) = blocks.pop() {
        let Some(bottom) = bottoms.take(block.clone()) else {
            return Err(conflict(stays, &bottoms, block));
        };
        taken(bottom, block.clone());
        gaps.uncover(stays.list[bottom as usize].presence());
        gaps.take_uncovered(block, &mut blocks);
    }
    Ok(())
}

/// The ranges of covered gaps.
fn blocks(coverage: &[i32]) -> Vec<Range<u32>> {
    let runs = coverage.chunk_by(|one, other| (*one == 0) == (*other == 0));
    let mut from = 0;
    let ranges = runs.map(|run| {
        from += run.len() as u32;
        (run[0] > 0).then(|| from - run.len() as u32..from)
    });
    ranges.flatten().collect()
}

/// The conflict of a block that has no bottom; all of its gaps are covered.
fn conflict(stays: &Stays, bottoms: &Bottoms, block: Range<u32>) -> Conflict {
    let among = stays.chain(bottoms.of(block.clone()), (block.start, block.end));
    let (longest, others) = among.split_last().expect("a block has a presence");
    let below = others.iter().map(|stay| &stays.list[*stay as usize]);
    let below = below.filter(|stay| stay.insert.0 < block.start);
    let ends = below.map(|stay| stay.remove.1).max().unwrap_or(0);
    Conflict { fix: Fix::Ends(*longest, ends), among, empty: None }
}
