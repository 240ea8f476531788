//! The event queue: returns scheduled items in their total order.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// When an item is due: ordered by time, then by a random tie-breaker, then by sequence number.
///
/// Without the random tie-breaker, only one order of simultaneous events would ever be tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Due {
    /// True time in nanoseconds.
    pub ns: u64,
    /// The tie-breaker in the upper half, the sequence number in the lower half.
    order: u64,
}

impl Due {
    /// Later than all events. An empty queue returns this.
    pub const NEVER: Self = Self { ns: u64::MAX, order: u64::MAX };

    #[inline]
    pub fn new(ns: u64, tie: u32, sequence: u32) -> Self {
        Self { ns, order: u64::from(tie) << 32 | u64::from(sequence) }
    }

    /// The fields as one number, so that a comparison needs no branch.
    #[inline]
    fn key(self) -> u128 {
        u128::from(self.ns) << 64 | u128::from(self.order)
    }
}

impl PartialOrd for Due {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }

    #[inline]
    fn lt(&self, other: &Self) -> bool {
        self.key() < other.key()
    }
}

impl Ord for Due {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

#[derive(Clone, Copy, Debug)]
struct Entry<T> {
    due: Due,
    item: T,
}

impl<T> Entry<T> {
    #[inline]
    fn slot(&self) -> u64 {
        self.due.ns >> SLOT_BITS
    }
}

/// The item that is due first is the greatest, because [`BinaryHeap`] returns the greatest one.
impl<T> Ord for Entry<T> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        other.due.cmp(&self.due)
    }
}

impl<T> PartialOrd for Entry<T> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Eq for Entry<T> {}

impl<T> PartialEq for Entry<T> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.due == other.due
    }
}

/// Maximum length of `front`. If it is exceeded, the last item moves back behind it.
const FRONT_MAX: usize = 24;
/// Minimum number of items to move into an empty `front`, if there are that many.
const REFILL: usize = 8;
/// Maximum number of items in a slot that are sorted at once. A slot with more becomes a heap.
const SORTED_MAX: usize = 48;
/// A slot covers 65.536 µs.
const SLOT_BITS: u32 = 16;
/// Number of slots, which together cover 8.4 ms.
const SLOTS: u64 = 128;

/// A queue of small items. The first few are sorted, the next ones are in time slots, unsorted
/// within a slot, and those due after all slots are in a heap. The cost of a message does not
/// depend on the number of messages in flight, if few of them share a slot (a calendar queue: Brown
/// 1988). A slot with many items becomes a heap.
///
/// Messages and timers have separate queues, because obsolete timers would slow down messages.
pub(crate) struct Queue<T> {
    /// The first items, in reverse order. It is empty only if the whole queue is.
    front: Vec<Entry<T>>,
    /// Slot `n` is stored at `n % SLOTS`.
    slots: Vec<Vec<Entry<T>>>,
    /// One bit per slot: whether it contains items.
    held: u128,
    /// The first slot that is stored. Items that are due earlier also belong to it.
    first: u64,
    /// Items of the first slot, if it has too many to be sorted repeatedly.
    crowd: BinaryHeap<Entry<T>>,
    /// Items that are due after all stored slots.
    later: BinaryHeap<Entry<T>>,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self {
            front: Vec::with_capacity(REFILL + SORTED_MAX),
            slots: (0..SLOTS).map(|_| Vec::new()).collect(),
            held: 0,
            first: 0,
            crowd: BinaryHeap::new(),
            later: BinaryHeap::new(),
        }
    }
}

impl<T: Copy> Queue<T> {
    #[inline(always)]
    pub fn push(&mut self, due: Due, item: T) {
        if self.front.first().is_some_and(|latest| latest.due < due) && self.is_anything_behind() {
            self.push_behind(due, item);
            return;
        }
        self.front.push(Entry { due, item });
        // One unpredictable branch; a search followed by a move would have three.
        let front = self.front.as_mut_slice();
        let mut place = front.len() - 1;
        while let Some(before) = place.checked_sub(1)
            && front[before].due < due
        {
            front[place] = front[before];
            place = before;
        }
        front[place] = Entry { due, item };
        if self.front.len() > FRONT_MAX {
            let latest = self.front.remove(0);
            self.push_behind(latest.due, latest.item);
        }
    }

    /// When the first item is due; [`Due::NEVER`] if the queue is empty.
    #[inline]
    pub fn next_due(&self) -> Due {
        self.front.last().map_or(Due::NEVER, |entry| entry.due)
    }

    #[inline(always)]
    pub fn pop(&mut self) -> Option<(Due, T)> {
        let Entry { due, item } = self.front.pop()?;
        if self.front.is_empty() && self.is_anything_behind() {
            self.refill();
        }
        Some((due, item))
    }

    #[inline]
    fn is_anything_behind(&self) -> bool {
        self.held != 0 || !self.crowd.is_empty() || !self.later.is_empty()
    }

    /// The arguments are passed in registers. A struct in memory would be written and read in
    /// pieces of different sizes, which stalls the processor.
    #[inline(never)]
    fn push_behind(&mut self, due: Due, item: T) {
        let entry = Entry { due, item };
        let slot = entry.slot().max(self.first);
        if slot == self.first && !self.crowd.is_empty() {
            self.crowd.push(entry);
        } else if slot - self.first < SLOTS {
            self.put(slot, entry);
        } else {
            self.later.push(entry);
        }
    }

    #[inline]
    fn put(&mut self, slot: u64, entry: Entry<T>) {
        self.slots[(slot % SLOTS) as usize].push(entry);
        self.held |= 1 << (slot % SLOTS);
    }

    /// Moves the next items to `front`, which is empty.
    #[inline(never)]
    fn refill(&mut self) {
        if self.crowd.is_empty() {
            self.advance();
            self.take_slots();
        }
        for _ in 0..REFILL.saturating_sub(self.front.len()) {
            self.front.extend(self.crowd.pop());
        }
        self.front.sort_unstable();
    }

    /// Moves the first slots to `front`, up to one with too many items. If that is the first slot,
    /// it becomes a heap.
    fn take_slots(&mut self) {
        let mut slot = self.first;
        loop {
            let held = &mut self.slots[(slot % SLOTS) as usize];
            if held.len() > SORTED_MAX {
                break;
            }
            self.front.append(held);
            self.held &= !(1 << (slot % SLOTS));
            if self.held == 0 || self.front.len() >= REFILL {
                return;
            }
            slot = self.next_held(slot);
        }
        if slot == self.first {
            self.crowd.extend(self.slots[(slot % SLOTS) as usize].drain(..));
            self.held &= !(1 << (slot % SLOTS));
        }
    }

    /// Advances to the first slot with items, and fills slots from the heap.
    fn advance(&mut self) {
        self.first = match self.later.peek() {
            Some(entry) if self.held == 0 => entry.slot(),
            _ => self.next_held(self.first),
        };
        while self.later.peek().is_some_and(|entry| entry.slot() - self.first < SLOTS) {
            let entry = self.later.pop().expect("the heap is not empty");
            self.put(entry.slot(), entry);
        }
    }

    /// The first slot with items, starting at this one. There must be one.
    #[inline]
    fn next_held(&self, slot: u64) -> u64 {
        slot + u64::from(self.held.rotate_right((slot % SLOTS) as u32).trailing_zeros())
    }
}

#[cfg(test)]
mod tests {
    use super::{Due, Queue};

    #[test]
    fn items_come_in_order_of_time_then_tie_then_sequence() {
        let dues = [(2, 0, 0), (1, 7, 3), (1, 7, 2), (1, 5, 9), (0, 9, 9), (u64::MAX, 0, 1)];
        let mut queue = Queue::default();
        for (ns, tie, sequence) in dues {
            queue.push(Due::new(ns, tie, sequence), (ns, tie, sequence));
        }
        let popped = std::iter::from_fn(|| queue.pop()).map(|(_, item)| item).collect::<Vec<_>>();
        let mut expected = dues.to_vec();
        expected.sort_unstable();
        assert_eq!(popped, expected);
        assert_eq!(queue.next_due(), Due::NEVER);
    }

    /// Compares the queue with a sorted list under random pushes and pops. `ns` returns the due
    /// time of a new item, from a random word and the due time of the last popped item.
    fn agrees_with_sorting(ns: impl Fn(u64, u64) -> u64) {
        let mut word = 1;
        let mut last_ns = 0;
        let mut queue = Queue::default();
        let mut reference = Vec::new();
        for step in 0..10_000u32 {
            word = crate::chance::finish(word + 1);
            // The queue grows first and then shrinks.
            if word % 8 < if step < 5_000 { 3 } else { 5 } {
                reference.sort_unstable_by_key(|(due, _): &(Due, u32)| std::cmp::Reverse(*due));
                let popped = queue.pop();
                assert_eq!(popped, reference.pop());
                last_ns = popped.map_or(last_ns, |(due, _)| due.ns);
            } else {
                let due = Due::new(ns(word, last_ns), (word >> 8) as u32 % 4, step);
                queue.push(due, step);
                reference.push((due, step));
            }
            let first = reference.iter().map(|(due, _)| *due).min();
            assert_eq!(queue.next_due(), first.unwrap_or(Due::NEVER));
        }
    }

    #[test]
    fn it_agrees_with_sorting_within_one_slot() {
        agrees_with_sorting(|word, _| word >> 54);
    }

    #[test]
    fn it_agrees_with_sorting_where_many_share_a_slot() {
        let crowded = |word: u64, now_ns: u64| (now_ns >> 16 << 16) + ((word % 5) << 16);
        agrees_with_sorting(crowded);
        // Some items are due after all slots.
        agrees_with_sorting(|word, now_ns| match word >> 8 & 7 {
            0 => now_ns + (word >> 39),
            _ => crowded(word, now_ns),
        });
    }

    #[test]
    fn it_agrees_with_sorting_over_many_slots() {
        agrees_with_sorting(|word, _| word >> 40);
        agrees_with_sorting(|word, _| word >> 30);
    }

    #[test]
    fn it_agrees_with_sorting_as_time_advances() {
        // Items are due between a microsecond and a second ahead.
        agrees_with_sorting(|word, now_ns| now_ns + (word >> 34) / (1 << (word % 4 * 7)));
        agrees_with_sorting(|word, now_ns| now_ns + (word >> 42));
    }
}
