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

use wrack_history::value::Value;

use super::fields::Field;
use super::forms::utf8;
use super::recorder::Recorder;
use super::records::{Cell, Record};
use super::source::{Source, small};
use super::{Format, Read, Stop};

pub const FORMAT: Format = Format {
    name: "csv",
    doc: "Records of your own program as a table with a header: process, f, key, value, call and return, or type \
          and time; commas, semicolons or tabs separate the cells.",
    recognises: |head| header(head).is_some(),
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

/// Largest number of lines before the header.
const TITLE_LINES_MAX: usize = 20;

/// The line of the header, from 0, and the delimiter.
fn header(head: &[u8]) -> Option<(usize, u8)> {
    let lines = head.split(|byte| *byte == b'\n').take(TITLE_LINES_MAX);
    lines.enumerate().find_map(|(number, line)| {
        let line = std::str::from_utf8(line).ok()?;
        let delimiter = [b',', b';', b'\t', b'|'].into_iter().max_by_key(|delimiter| {
            line.split(char::from(*delimiter)).filter_map(column).count()
        })?;
        let known: Vec<Field> =
            line.split(char::from(delimiter)).filter_map(column).map(|(field, _)| field).collect();
        (known.len() > 2 && !line.contains('{')).then_some((number, delimiter))
    })
}

fn column(name: &str) -> Option<(Field, Option<u64>)> {
    Field::by_name(name.trim().trim_matches('"'))
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let Some((title_lines, delimiter)) = header(source.head()?) else {
        let place = source.place();
        return match source.head()?.iter().all(u8::is_ascii_whitespace) {
            true => Ok(()),
            false => Err(Stop::at(place, "this table has no header that names its columns")
                .suggest("start with process,f,key,value,call,return")),
        };
    };
    let mut line = Vec::new();
    for _ in 0..title_lines {
        source.line(&mut line)?;
    }
    let start = source.place();
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .flexible(true)
        .has_headers(false)
        .from_reader(source);
    let (mut columns, mut row) = (Vec::new(), csv::ByteRecord::new());
    loop {
        let more = reader.read_byte_record(&mut row).map_err(|error| match error.into_kind() {
            csv::ErrorKind::Io(error) => Stop::Io(error),
            kind => Stop::at(start, format!("{kind:?}")),
        })?;
        if !more {
            return Ok(());
        }
        let mut place = start;
        place.line += row.position().map_or(1, csv::Position::line) - 1;
        let cell = |at: usize| {
            let before = row.range(at).map_or(0, |range| range.start + at);
            let mut place = place;
            place.column = place.column.saturating_add(small(before));
            let text = utf8(row.get(at).unwrap_or_default(), place)?;
            Ok::<_, Stop>((text, place))
        };
        if columns.is_empty() {
            for at in 0..row.len() {
                columns.push(column(cell(at)?.0));
            }
            continue;
        }
        if row.iter().all(|cell| cell.trim_ascii().is_empty()) {
            continue;
        }
        let mut record = Record::new(place);
        for (at, column) in columns.iter().enumerate() {
            if let Some((field, unit_ns)) = *column {
                let (text, place) = cell(at)?;
                record.put(field, Cell { text, is_json: false, unit_ns, place });
            }
        }
        record.take(recorder)?;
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
