//! Rows of items of different lengths, stored in one array.

/// Items grouped by row number.
#[derive(Clone, Debug, Default)]
pub struct Rows<T> {
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T: Copy> Rows<T> {
    /// Creates rows from items that are sorted by row number.
    pub fn new(rows: usize, items: Vec<(u32, T)>) -> Self {
        debug_assert!(items.is_sorted_by_key(|(row, _)| *row), "row by row");
        let mut starts = vec![0u32; rows + 1];
        for (row, _) in &items {
            starts[*row as usize + 1] += 1;
        }
        for row in 0..rows {
            starts[row + 1] += starts[row];
        }
        Self { starts, items: items.into_iter().map(|(_, item)| item).collect() }
    }

    /// Creates rows from unsorted items. Within a row, the items keep their order.
    pub fn sorted(rows: usize, items: &[(u32, T)]) -> Self {
        let mut starts = vec![0u32; rows + 1];
        for (row, _) in items {
            starts[*row as usize + 1] += 1;
        }
        for row in 0..rows {
            starts[row + 1] += starts[row];
        }
        let mut sorted: Vec<T> = items.iter().map(|(_, item)| *item).collect();
        let mut next = starts.clone();
        for (row, item) in items {
            sorted[next[*row as usize] as usize] = *item;
            next[*row as usize] += 1;
        }
        Self { starts, items: sorted }
    }

    pub fn row(&self, row: u32) -> &[T] {
        let row = row as usize;
        &self.items[self.starts[row] as usize..self.starts[row + 1] as usize]
    }

    /// All items, row by row.
    pub fn all(&self) -> &[T] {
        &self.items
    }
}
