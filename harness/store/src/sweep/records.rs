//! `runs.jsonl`, which has one line for each run of a sweep.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use wrack_runs::tally::RunRecord;

use super::Plan;
use crate::Error;

/// The complete lines of `runs.jsonl`.
pub struct CompleteLines {
    /// Their number.
    pub runs: u64,
    /// Their total length.
    pub bytes: u64,
}

/// Reads all complete lines.
pub fn read(
    path: &Path,
    plan: &Plan,
    mut take: impl FnMut(RunRecord, &str) -> Result<(), Error>,
) -> Result<CompleteLines, Error> {
    let failed = |error: std::io::Error| Error::file(path, error);
    let mut lines = BufReader::new(File::open(path).map_err(failed)?);
    let mut line = String::new();
    let mut number = 0;
    let mut complete = 0;
    loop {
        line.clear();
        lines.read_line(&mut line).map_err(failed)?;
        if !line.ends_with('\n') {
            return Ok(CompleteLines { runs: number, bytes: complete });
        }
        number += 1;
        complete += line.len() as u64;
        let bad = |column: usize, what: String| {
            Error::Invalid(format!("{}:{number}:{column}: {what}", path.display()))
        };
        let record = parse(&line).map_err(|error| bad(error.column(), error.to_string()))?;
        if record.group as usize >= plan.groups.len() {
            return Err(bad(1, format!("the plan has no group {}", record.group)));
        }
        take(record, &line)?;
    }
}

/// The line for a record, without its line break.
pub fn line(record: &RunRecord) -> String {
    serde_json::to_string(record).expect("a record is plain data")
}

pub(super) fn parse(line: &str) -> serde_json::Result<RunRecord> {
    serde_json::from_str(line)
}
