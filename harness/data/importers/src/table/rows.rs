//! Splits a table into rows and cells (RFC 4180).
//!
//! The reader is our own because the crate csv accepts any text and has no limit: after a quotation
//! mark that is never closed, it takes the rest of the file for one cell.

use std::ops::Range;

use crate::Stop;
use crate::columns::COLUMNS_MAX;
use crate::forms::{FORM_BYTES_MAX, utf8};
use crate::source::{Place, Source, small};

/// Reads the rows of a table. The first one is its header.
pub struct Rows<'s, 'a> {
    source: &'s mut Source<'a>,
    delimiter: char,
    /// Number of cells in the header.
    width: Option<usize>,
    line: Vec<u8>,
    /// The contents of the cells of the current row.
    text: String,
    cells: Vec<(Range<usize>, Place)>,
}

/// One row, which can have several lines.
pub struct Row<'r> {
    pub place: Place,
    text: &'r str,
    cells: &'r [(Range<usize>, Place)],
}

impl<'r> Row<'r> {
    /// The content of each cell without white space at its ends, and its position.
    pub fn cells(&self) -> impl ExactSizeIterator<Item = (&'r str, Place)> {
        let text = self.text;
        self.cells.iter().map(move |(range, place)| (text[range.clone()].trim_ascii(), *place))
    }

    /// Finds a cell in which two stray quotation marks enclose other rows. That is valid CSV, but operations would be lost.
    ///
    /// A line looks like a row if it has `width` cells, and numbers in most of the columns where this row has them.
    fn stray_quote(&self, delimiter: char, width: usize) -> Option<Place> {
        let cells = Vec::from_iter(self.cells.iter().map(|(range, _)| &self.text[range.clone()]));
        let is_number = |cell: &str| {
            cell.trim_start().starts_with(|first: char| first.is_ascii_digit())
                && !cell.trim().contains('\n')
        };
        let numbers = cells.iter().filter(|cell| is_number(cell)).count();
        let looks_like_row = |line: &[&str]| {
            let shared =
                line.iter().zip(&cells).filter(|(other, own)| is_number(other) && is_number(own));
            line.len() == width && (numbers == 0 || 2 * shared.count() > numbers)
        };
        for (column, cell) in cells.iter().enumerate() {
            let last = cell.matches('\n').count();
            let rows = cell.split('\n').enumerate().filter(|(index, text)| {
                let before = if *index == 0 { &cells[..column] } else { &[] };
                let after = if *index == last { &cells[column + 1..] } else { &[] };
                looks_like_row(&[before, &Vec::from_iter(text.split(delimiter)), after].concat())
            });
            if rows.count() > 1 {
                return Some(self.cells[column].1);
            }
        }
        None
    }
}

impl<'s, 'a> Rows<'s, 'a> {
    pub fn new(source: &'s mut Source<'a>, delimiter: char) -> Self {
        let (line, text, cells) = Default::default();
        Self { source, delimiter, width: None, line, text, cells }
    }

    /// The next row, or `None` at the end.
    ///
    /// Errors: a quotation mark that is not closed at the end of its cell; a row beyond the limits.
    pub fn next_row(&mut self) -> Result<Option<Row<'_>>, Stop> {
        let Some(place) = self.source.line(&mut self.line)? else { return Ok(None) };
        self.text.clear();
        self.cells.clear();
        let mut open = self.split(place, None)?;
        let has_several_lines = open.is_some();
        while let Some((_, quote)) = open {
            let Some(next) = self.source.line(&mut self.line)? else { return Err(unclosed(quote)) };
            if self.text.len() > FORM_BYTES_MAX {
                return Err(unclosed(quote));
            }
            open = self.split(next, open)?;
        }
        let width = *self.width.get_or_insert(self.cells.len());
        let row = Row { place, text: &self.text, cells: &self.cells };
        if has_several_lines && let Some(quote) = row.stray_quote(self.delimiter, width) {
            return Err(unclosed(quote));
        }
        Ok(Some(row))
    }

    /// Adds the cells of the current line. `open` and the result are the start of a cell in quotation
    /// marks that continues from one line to the next: in `text`, and in the file.
    fn split(
        &mut self,
        start: Place,
        mut open: Option<(usize, Place)>,
    ) -> Result<Option<(usize, Place)>, Stop> {
        let line = utf8(&self.line, start)?;
        let (mut rest, delimiter) = (line, self.delimiter as u8);
        loop {
            let here = Place { column: small(line.len() - rest.len() + 1), ..start };
            let (from, place) = open.unwrap_or((self.text.len(), here));
            let quoted = open.take().map(|_| rest);
            let quoted = quoted.or_else(|| rest.trim_start_matches(' ').strip_prefix('"'));
            if let Some(inside) = quoted {
                let Some(behind) = unquote(inside, &mut self.text) else {
                    return Ok(Some((from, place)));
                };
                rest = behind;
            }
            let end = rest.bytes().position(|byte| byte == delimiter);
            let plain = &rest[..end.unwrap_or(rest.len())];
            if quoted.is_some() && !plain.trim_ascii().is_empty() {
                return Err(unclosed(place));
            }
            if self.cells.len() == COLUMNS_MAX {
                return Err(Stop::at(place, format!("this row has more than {COLUMNS_MAX} cells")));
            }
            self.text.push_str(plain);
            self.cells.push((from..self.text.len(), place));
            let Some(end) = end else { return Ok(None) };
            rest = &rest[end + 1..];
        }
    }
}

/// Copies the text up to the closing quotation mark, and returns the rest; `None` if there is no such
/// mark.
fn unquote<'t>(mut text: &'t str, to: &mut String) -> Option<&'t str> {
    while let Some((before, behind)) = text.split_once('"') {
        to.push_str(before);
        let Some(more) = behind.strip_prefix('"') else { return Some(behind) };
        to.push('"');
        text = more;
    }
    to.push_str(text);
    None
}

fn unclosed(quote: Place) -> Stop {
    Stop::at(quote, "this quotation mark is not closed at the end of its cell")
        .suggest("close it, and write \"\" for a quotation mark inside of a cell")
}
