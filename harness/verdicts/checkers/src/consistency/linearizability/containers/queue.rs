//! The order of a queue.
//!
//! Values are removed in the order of their insertion, so there is one order of values. `a` must
//! stand before `b` in it if `insert(a)` ends before `insert(b)` begins, or `remove(a)` before
//! `remove(b)`. *There is a legal order iff no two values must stand before each other.*
//!
//! *Each cycle contains a pair.* Let `a → b` mean that `a` must stand before `b`. Each kind of
//! arrow is an interval order and transitive, so a shortest cycle alternates between them. If it
//! has more than two arrows, it contains `a → b → c → d`, the first and the last by insertions.
//! Then either `insert(a)` ends before `insert(d)` begins, and `a → d` makes a shorter cycle. Or
//! `insert(d)` begins before that. Then `insert(c)`, which ends before `insert(d)` begins, ends
//! before `insert(b)` begins: `c → b → c`.
//!
//! *The order of values suffices.* Without a cycle there is a total order of the values. Insert
//! each value as soon as all values before it are inserted and its own insertion has begun. That is
//! before its insertion ends, because no insertion of an earlier value begins after that. Remove
//! values likewise, each after its own insertion. This is possible: if `remove(b)` ended before
//! some `insert(a)` began, with `a` before `b`, then `insert(b)`, which ends no later than
//! `remove(b)`, would end before `insert(a)` began.
//!
//! *Empty removals.* Treat an empty removal at gap `g` as a value that is inserted and removed at
//! `g`. This value and a value `v` must stand before each other iff `insert(v)` ends before `g` and
//! `remove(v)` begins after it, that is, iff `v` covers `g`. Two empty removals never conflict. So
//! if the gaps are uncovered, the theorem above gives an order of all values, and all values before
//! `g` in this order are removed by then.
//!
//! *In one pass.* `a` and `b` must stand before each other only if `insert(a)` ends before
//! `insert(b)` begins and `remove(b)` before `remove(a)`, or the other way round. Of all inserted
//! `a`, the one whose removal begins last decides. This takes O(n), in order of time.
//!
//! *An order.* Without a cycle, some value need not stand behind any other. Its insertion begins
//! before the first insertion of all ends, and its removal begins before the first removal ends. Of
//! the values whose insertions begin early enough, the one whose removal begins first has this
//! property. Take it away, and find the next in the same way: O(n log n).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use wrack_guarantees::sequential::queue::Queue;
use wrack_history::sort::OrderBy;

use super::Order;
use super::stay::{Conflict, Fix, NONE, Place, Stay, Stays};

impl Order for Queue {
    const ALGORITHM: &'static str = "queue order";

    fn check(&self, stays: &Stays) -> Result<(), Conflict> {
        let mut latest: Option<u32> = None;
        for (stay, begins) in insertions(stays) {
            let this = &stays.list[stay as usize];
            let from = |stay: u32| stays.list[stay as usize].remove.0;
            match latest {
                Some(before) if begins && this.remove.1 < from(before) => {
                    let fix = Fix::Ends(before, this.remove.1);
                    return Err(Conflict { among: vec![before, stay], empty: None, fix });
                }
                _ if begins => (),
                Some(before) if from(before) >= from(stay) => (),
                _ => latest = Some(stay),
            }
        }
        Ok(())
    }

    fn places(&self, stays: &Stays) -> Vec<Place> {
        // An empty removal is treated as a value that is inserted and removed at its gap.
        let empties = stays.uncovered().map(|(empty, gap)| Stay {
            value: NONE,
            insert: (gap, gap + 1),
            remove: (gap, gap + 1),
            calls: (NONE, empty.call),
        });
        let mut places = Vec::new();
        let (mut inserted, mut removed) = (0, 0);
        let all: Vec<Stay> = stays.list.iter().copied().chain(empties).collect();
        for (rank, value) in (0..).zip(in_turn(&all)) {
            let Stay { insert, remove, calls, .. } = all[value as usize];
            inserted = insert.0.max(inserted);
            removed = remove.0.max(removed).max(inserted);
            places.push(Place { gap: inserted, turn: (rank, 0), call: calls.0 });
            places.push(Place { gap: removed, turn: (rank, 1), call: calls.1 });
        }
        places
    }

    /// A value is removed before any value that was inserted after it.
    fn deadlines(&self, stays: &Stays) -> Vec<u32> {
        let mut deadlines = vec![u32::MAX; stays.list.len()];
        let mut first = stays.end;
        let insertions: Vec<(u32, bool)> = insertions(stays).collect();
        for (stay, begins) in insertions.into_iter().rev() {
            match begins {
                true => first = first.min(stays.list[stay as usize].remove.1),
                false if stays.is_open(stay) && first < stays.end => {
                    deadlines[stay as usize] = first;
                }
                false => (),
            }
        }
        deadlines
    }
}

/// The values, by their places, in a legal order, which must exist.
fn in_turn(values: &[Stay]) -> Vec<u32> {
    let by = |time: fn(&Stay) -> u32| {
        let mut order: Vec<u32> = (0..values.len() as u32).collect();
        order.order_by(|value| time(&values[*value as usize]));
        order.into_iter().peekable()
    };
    let mut to_begin = by(|value| value.insert.0);
    let mut to_end = by(|value| value.insert.1);
    let mut is_taken = vec![false; values.len()];
    let mut begun = BinaryHeap::new();
    let mut turns = Vec::with_capacity(values.len());
    while let Some(first) = to_end.find(|value| !is_taken[*value as usize]) {
        let end = values[first as usize].insert.1;
        while !is_taken[first as usize] {
            while let Some(value) = to_begin.next_if(|value| values[*value as usize].insert.0 < end)
            {
                begun.push(Reverse((values[value as usize].remove.0, value)));
            }
            let Reverse((_, value)) = begun.pop().expect("the first to end has begun");
            is_taken[value as usize] = true;
            turns.push(value);
        }
    }
    turns
}

/// The beginnings and ends of insertions, in order of time. An insertion without a presence has no
/// end here, because it restricts no later value.
fn insertions(stays: &Stays) -> impl Iterator<Item = (u32, bool)> {
    let mut at = vec![(NONE, false); stays.end as usize];
    for (stay, index) in stays.list.iter().zip(0..) {
        at[stay.insert.0 as usize] = (index, true);
        if !stay.presence().is_empty() {
            at[stay.insert.1 as usize] = (index, false);
        }
    }
    at.into_iter().filter(|(stay, _)| *stay != NONE)
}
