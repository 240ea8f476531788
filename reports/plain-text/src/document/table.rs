//! Fits a table to a width. Cells wrap in their columns; if that is not enough, each row becomes a paragraph.

use super::{GAP, Line, wrap};

/// Text is hard to read in a narrower column, so shorter cells are never wrapped.
const WRAPPED_WIDTH_MIN: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Table {
    pub indent: usize,
    /// The names of the columns; may be empty.
    pub heading: Vec<Line>,
    pub rows: Vec<Vec<Line>>,
}

impl Table {
    pub fn layout(&self, width: usize) -> Vec<Line> {
        let Some(widths) = self.column_widths(width) else {
            let lines = self.rows.iter().flat_map(|row| self.stacked(row));
            return lines.flat_map(|line| wrap::rows(&line, width)).collect();
        };
        self.all_rows().flat_map(|row| self.side_by_side(row, &widths)).collect()
    }

    fn all_rows(&self) -> impl Iterator<Item = &Vec<Line>> {
        [&self.heading].into_iter().chain(&self.rows)
    }

    /// Narrows the widest columns until the table fits, if it can.
    fn column_widths(&self, width: usize) -> Option<Vec<usize>> {
        let count = self.all_rows().map(Vec::len).max()?;
        let room = width.checked_sub(self.indent + GAP * count.saturating_sub(1))?;
        let mut widths = vec![0; count];
        let mut minimums = vec![0; count];
        for (index, row) in self.all_rows().enumerate() {
            for (column, cell) in row.iter().enumerate() {
                let readable = if index == 0 { 0 } else { cell.width().min(WRAPPED_WIDTH_MIN) };
                widths[column] = cell.width().max(widths[column]);
                minimums[column] = wrap::longest_word(cell).max(readable).max(minimums[column]);
            }
        }
        while widths.iter().sum::<usize>() > room {
            let flexible = (0..count).filter(|column| widths[*column] > minimums[*column]);
            let widest = flexible.max_by_key(|column| widths[*column])?;
            widths[widest] -= 1;
        }
        Some(widths)
    }

    fn side_by_side(&self, row: &[Line], widths: &[usize]) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut start = self.indent;
        for (cell, width) in row.iter().zip(widths) {
            let parts = wrap::rows(cell, *width);
            lines.resize(parts.len().max(lines.len()), Line::default());
            for (line, part) in lines.iter_mut().zip(parts).filter(|(_, part)| part.width() > 0) {
                *line = std::mem::take(line).pad_to(start).join(part);
            }
            start += width + GAP;
        }
        lines
    }

    /// One line for each cell, with the name of its column. All but the first are indented.
    fn stacked(&self, row: &[Line]) -> Vec<Line> {
        let mut lines = Vec::new();
        for (column, cell) in row.iter().enumerate().filter(|(_, cell)| cell.width() > 0) {
            let mut line = Line::default().pad_to(self.indent + GAP * column.min(1));
            if let Some(name) = self.heading.get(column).filter(|name| name.width() > 0) {
                line = line.text(format!("{name}: "));
            }
            lines.push(line.join(cell.clone()));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_wraps_its_cells_before_it_stacks_them() {
        let table = Table {
            indent: 0,
            heading: vec!["design".into(), "write latency".into()],
            rows: vec![vec!["raft".into(), "18 ms".into()]],
        };
        let at = |width| Vec::from_iter(table.layout(width).iter().map(Line::to_string));
        assert_eq!(at(21), ["design  write latency", "raft    18 ms"]);
        assert_eq!(at(15), ["design  write", "        latency", "raft    18 ms"]);
        assert_eq!(at(14), ["design: raft", "  write", "  latency:", "  18 ms"]);
    }
}
