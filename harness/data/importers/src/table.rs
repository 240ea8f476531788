//! Records of a user's own program as a table: CSV with commas, semicolons, tabs or vertical bars.
//!
//! ```text
//! process,f,key,value,call,return
//! 0,write,a,1,10,25
//! 1,read,a,1,30,41
//! ```
//! The header names the columns, which can have any order and many names. Lines before the header
//! are skipped. An empty cell means that the value is absent. [`records`](super::records) describes
//! the meaning of a row.

mod rows;

use rows::{Row, Rows};
use wrack_history::value::Value;

use super::columns::Columns;
use super::fields::{Field, Meaning};
use super::recorder::Recorder;
use super::records::{self, Cell, Record};
use super::source::Source;
use super::{Format, Layout, Read, Stop, assume};

pub const FORMAT: Format = Format {
    name: "csv",
    doc: "Records of your own program as a table with a header: process, f, key, value, call and return, or type \
          and time; commas, semicolons or tabs separate the cells.",
    recognises: |head| has_header(head, &Layout::default()),
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

/// Largest number of lines before the header.
const TITLE_LINES_MAX: usize = 20;

/// Whether a text starts like a table whose header names at least three fields.
pub(crate) fn has_header(head: &[u8], layout: &Layout) -> bool {
    header(head, layout).is_some()
}

/// The line of the header, from 0, and the delimiter.
fn header(head: &[u8], layout: &Layout) -> Option<(usize, char)> {
    let is_known = |name: &&str| {
        let name = name.trim().trim_matches('"');
        layout.meaning(name).or_else(|| Meaning::of(name)).is_some()
    };
    let lines = head.split(|byte| *byte == b'\n').take(TITLE_LINES_MAX);
    lines.enumerate().find_map(|(number, line)| {
        let line = std::str::from_utf8(line).ok().filter(|line| !line.contains('{'))?;
        let known = |delimiter: char| (line.split(delimiter).filter(is_known).count(), delimiter);
        let (count, delimiter) = [',', ';', '\t', '|'].map(known).into_iter().max()?;
        (count > 2).then_some((number, delimiter))
    })
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let Some((title_lines, delimiter)) = header(source.head()?, &recorder.columns.layout) else {
        let place = source.place();
        return match source.head()?.iter().all(u8::is_ascii_whitespace) {
            true => Ok(()),
            false => Err(Stop::at(place, "this table has no header that names its columns")
                .suggest("start with process,f,key,value,call,return, or use --field")),
        };
    };
    let mut line = Vec::new();
    for _ in 0..title_lines {
        if let Some(place) = source.line(&mut line)?.filter(|_| !line.trim_ascii().is_empty()) {
            recorder.columns.omit(&format!("line {}", place.line), place)?;
        }
    }
    // Spreadsheets use semicolons where the comma is the decimal mark.
    recorder.notes.has_decimal_commas = delimiter == ';';
    let mut rows = Rows::new(source, delimiter);
    let names = rows.next_row()?.expect("the header is a row");
    let header = columns(&names, &mut recorder.columns)?;
    let needed =
        |at: &usize| recorder.columns.all[*at].meaning.is_some_and(|one| one.field != Field::Error);
    let cells_min = header.iter().rposition(needed).map_or(0, |last| last + 1);
    while let Some(row) = rows.next_row()? {
        if row.cells().any(|(text, _)| !text.is_empty()) {
            has_width(&row, cells_min..=header.len())?;
            let mut record = Record::new(row.place);
            for ((text, place), column) in row.cells().zip(header.iter().copied()) {
                record.put(Cell { text, is_json: false, column, place }, &mut recorder.columns)?;
            }
            records::add(&mut record, recorder)?;
        }
    }
    if source.place().column > 1 {
        let words = "the last line has no line break; its last cell is assumed to be complete";
        recorder.assumed.push(assume("last_line", "complete", words));
    }
    Ok(())
}

/// The column of each name in a header. A column without a name of its own is named by its number.
fn columns(names: &Row<'_>, columns: &mut Columns) -> Result<Vec<usize>, Stop> {
    let mut header = Vec::new();
    for (name, place) in names.cells() {
        let is_repeated = names.cells().take(header.len()).any(|(earlier, _)| earlier == name);
        let numbered = format!("column {}", header.len() + 1);
        let unique = if name.is_empty() || is_repeated { &numbered } else { name };
        header.push(columns.find(unique, place, || Meaning::of(name))?);
    }
    Ok(header)
}

/// Errors: the row has too few or too many cells, so some may be in the wrong column.
fn has_width(row: &Row<'_>, width: std::ops::RangeInclusive<usize>) -> Result<(), Stop> {
    let (count, columns) = (row.cells().len(), *width.end());
    let reason = || format!("this row has {count} cells, but the header has {columns}");
    match row.cells().skip(columns).find(|(text, _)| !text.is_empty()) {
        Some((_, place)) => Err(Stop::at(place, reason())
            .suggest("put quotation marks around a cell that contains the delimiter")),
        None if count < *width.start() => {
            Err(Stop::at(row.place, reason()).suggest("write the empty cells, too"))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    const TABLE: &str = "process,f,key,value,call,return\n0,write,a,1,10,25\n1,read,a,,30,41\n0,cas,a,\"[1, 2]\",50,\n";
    const EXPECTED: [&str; 3] = [
        "0 a.write(1) ok nil [0, 1]",
        "1 a.read(nil) ok nil [2, 3]",
        "0 a.cas([1, 2]) info nil [4, never]",
    ];

    #[test]
    fn tables_with_any_delimiter_and_title_are_read() {
        check("cas-register", TABLE, &EXPECTED);
        let quoted = TABLE.replace("\"[1, 2]\"", "[1 2]");
        check("cas-register", &quoted.replace(',', ";"), &EXPECTED);
        check("cas-register", &quoted.replace(',', "\t"), &EXPECTED);
        check("cas-register", &format!("My run of 2 May\n\n{TABLE}"), &EXPECTED);
        let wide = TABLE.replace("0,write,a,1,10,25", "０,ｗｒｉｔｅ,a,１,１０,２５");
        check("cas-register", &wide, &EXPECTED);
        check(
            "cas-register",
            &format!("sep=,\n{}", TABLE.to_uppercase()),
            &[
                "0 A.write(1) ok nil [0, 1]",
                "1 A.read(nil) ok nil [2, 3]",
                "0 A.cas([1, 2]) info nil [4, never]",
            ],
        );
        check(
            "cas-register",
            &TABLE.replace("1,read,a,,30,41\n", "1,read,a,,30,41\n\n,,,,,\n"),
            &EXPECTED,
        );
        check("cas-register", &TABLE.replace(",1,", ",1.0,"), &EXPECTED);
    }

    #[test]
    fn rows_can_be_events() {
        check(
            "register",
            "time;type;process;f;value\n0.1;invoke;0;write;1\n0.2;ok;0;write;1\n",
            &["0 write(1) ok nil [0, 1]"],
        );
    }

    #[test]
    fn a_mistake_is_refused_at_its_place() {
        refused(
            "register",
            "title\nprocess,f,value,call,return\n0,write,1,10,25\n0,write,1,noon,25\n",
            "f:4:11: noon is not a time: write nanoseconds (12000000), seconds with a fraction (0.012) or a date \
             (2026-05-02T10:00:00.012Z)",
        );
    }
}
