//! Collects the cells of one record by their meanings, and reports to the columns which were used.

use wrack_history::sort::OrderBy;
use wrack_history::value::Value;

use super::cell::Cell;
use super::outcome::{Said, is_no_error, of_outcome};
use crate::Stop;
use crate::columns::Columns;
use crate::fields::{self, Field, Rank};
use crate::source::Place;

/// A record with its fields in the order of [`Field`].
pub struct Record<'a> {
    pub place: Place,
    cells: [Option<Cell<'a>>; fields::COUNT],
    is_used: [bool; fields::COUNT],
    /// The cells without a meaning.
    pub spare: Vec<Cell<'a>>,
}

impl<'a> Record<'a> {
    pub fn new(place: Place) -> Self {
        let (cells, is_used) = ([None; fields::COUNT], [false; fields::COUNT]);
        Self { place, cells, is_used, spare: Vec::new() }
    }

    /// Adds a cell in the meaning of its column.
    ///
    /// Errors: another cell has the same meaning and other content.
    pub fn put(&mut self, cell: Cell<'a>, columns: &mut Columns) -> Result<(), Stop> {
        let Some(meaning) = columns.all[cell.column].meaning else {
            self.spare.push(cell);
            return Ok(());
        };
        let slot = meaning.field as usize;
        self.cells[slot] = Some(match self.cells[slot] {
            None => cell,
            Some(known) => self.choose(meaning.field, [known, cell], columns)?,
        });
        Ok(())
    }

    /// Chooses between two cells with one meaning. The column of lower rank loses that meaning for
    /// the whole file.
    fn choose(
        &mut self,
        field: Field,
        mut both: [Cell<'a>; 2],
        columns: &mut Columns,
    ) -> Result<Cell<'a>, Stop> {
        let rank = |cell: &Cell<'_>| columns.all[cell.column].meaning.map(|meaning| meaning.rank);
        both.order_by(|cell| std::cmp::Reverse(rank(cell)));
        let [first, second] = both;
        let is_lower = rank(&second) < rank(&first);
        let said = both.map(|cell| of_outcome(&cell.word()).filter(|_| field == Field::Outcome));
        let chosen = match said {
            _ if field == Field::Error && rank(&second) != Some(Rank::Weak) => {
                Some(if is_no_error(first.text) { second } else { first })
            }
            _ if is_lower && !columns.all[second.column].is_used_as(field) => {
                columns.all[second.column].meaning = None;
                self.spare.push(second);
                return Ok(first);
            }
            _ if second.is_empty() || first.text == second.text => Some(first),
            _ if first.is_empty() => Some(second),
            [Some(Said::No), Some(other)] if other != Said::Ok => Some(second),
            [Some(one), Some(other)] if one == other || one != Said::Ok && other == Said::No => {
                Some(first)
            }
            _ => None,
        };
        let Some(chosen) = chosen else {
            let (one, other) = (&columns.all[first.column], &columns.all[second.column]);
            let name = field.name();
            let reason = format!(
                "the fields \"{}\" and \"{}\" could both mean {name}",
                one.name, other.name
            );
            return Err(second.wrong(reason).suggest(format!(
                "give one of them another meaning with --field, or ignore it: {}",
                other.option("ignore")
            )));
        };
        both.iter().for_each(|cell| columns.all[cell.column].use_as(field));
        Ok(chosen)
    }

    /// Whether the record has this field, even without content.
    pub fn has(&self, field: Field) -> bool {
        self.cells[field as usize].is_some()
    }

    /// The position of the column of a field.
    pub fn column(&self, field: Field) -> Option<usize> {
        self.cells[field as usize].map(|cell| cell.column)
    }

    /// The content of a field. It does not count as used.
    pub fn peek(&self, field: Field) -> Option<Cell<'a>> {
        self.cells[field as usize].filter(|cell| !cell.is_empty())
    }

    /// The content of a field, which counts as used.
    pub fn take(&mut self, field: Field) -> Option<Cell<'a>> {
        self.is_used[field as usize] = true;
        self.peek(field)
    }

    pub fn value(&mut self, field: Field) -> Result<Option<Value>, Stop> {
        self.take(field).map(|cell| cell.value()).transpose()
    }

    /// Gives a cell the meaning of a field that has no content.
    pub fn shift(&mut self, from: Field, to: Field) {
        self.cells[to as usize] = self.cells[from as usize].take();
    }

    /// Reports each cell to its column as used or left.
    pub fn account(&self, columns: &mut Columns) {
        columns.records += 1;
        for ((field, cell), is_used) in Field::all().zip(&self.cells).zip(self.is_used) {
            match cell {
                Some(cell) if is_used => columns.all[cell.column].use_as(field),
                Some(cell) if !cell.is_zero() => {
                    columns.all[cell.column].leave(cell.text, cell.place);
                }
                _ => {}
            }
        }
        for cell in self.spare.iter().filter(|cell| !cell.is_empty()) {
            columns.all[cell.column].leave(cell.text, cell.place);
        }
    }
}
