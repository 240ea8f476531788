//! A stable sort that is compiled only once.
//!
//! The compiler generates and optimises a whole sorting algorithm for each call of `sort_by_key`. [`OrderBy::order_by`] gives
//! the same result with a shared copy, at the price of an indirect call for each comparison. Use `sort_by_key` only where a
//! profile shows that the difference matters.

use std::cmp::Ordering;

/// Sorts a slice with the shared algorithm.
pub trait OrderBy<T> {
    /// Sorts by a key. Items with equal keys stay in their order.
    fn order_by<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> OrderBy<T> for [T] {
    fn order_by<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        sort(self.len(), &mut ByKey { items: self, key });
    }
}

/// Items that can be sorted by index, without knowing their type.
trait Sortable {
    fn compare(&mut self, left: usize, right: usize) -> Ordering;
    fn swap(&mut self, left: usize, right: usize);
}

struct ByKey<'a, T, F> {
    items: &'a mut [T],
    key: F,
}

impl<T, K: Ord, F: FnMut(&T) -> K> Sortable for ByKey<'_, T, F> {
    fn compare(&mut self, left: usize, right: usize) -> Ordering {
        (self.key)(&self.items[left]).cmp(&(self.key)(&self.items[right]))
    }

    fn swap(&mut self, left: usize, right: usize) {
        self.items.swap(left, right);
    }
}

fn sort(length: usize, items: &mut dyn Sortable) {
    if (1..length).all(|index| items.compare(index - 1, index).is_le()) {
        return;
    }
    // For each position, the index of the item that belongs there.
    let mut sources = Vec::from_iter(0..length);
    sources.sort_by(|left, right| items.compare(*left, *right));
    // Rotate each cycle of the permutation. A finished position points to itself.
    for start in 0..length {
        let mut position = start;
        while sources[position] != start {
            let source = std::mem::replace(&mut sources[position], position);
            items.swap(position, source);
            position = source;
        }
        sources[position] = position;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::OrderBy;

    proptest! {
        #[test]
        fn the_order_matches_the_standard_stable_sort(keys in prop::collection::vec(0..12_u8, 0..80)) {
            let mut actual = Vec::from_iter(keys.into_iter().enumerate());
            let mut expected = actual.clone();
            actual.order_by(|(_, key)| *key);
            expected.sort_by_key(|(_, key)| *key);
            prop_assert_eq!(actual, expected);
        }
    }
}
