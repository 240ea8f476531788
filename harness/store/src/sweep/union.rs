//! The runs of several shards in one order, without duplicates. Memory does not limit their number.
//!
//! Shards store their runs in the order in which they ended. The runs are sorted in batches, which go to a temporary file, and
//! the batches are merged each time that the runs are read.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::PathBuf;

use wrack_history::Seed;
use wrack_runs::pipeline::PlannedGroup;
use wrack_runs::tally::RunRecord;

use super::shards::Shard;
use super::{Plan, RUNS, read_plan, records};
use crate::Error;

/// The bytes of records that are sorted in memory.
const BATCH_BYTES: usize = 16 << 20;

/// The group and the seed of a run.
type Key = (u32, Seed);

/// The runs of all shards of one sweep.
pub struct Union {
    /// The plan of the whole sweep.
    pub plan: Plan,
    batches: Batches,
}

impl Union {
    /// Errors: the plans differ in more than the shard, the shards have tested different programs, or two shards contain
    /// different results for the same run.
    pub fn read(folders: &[PathBuf]) -> Result<Self, Error> {
        let mut whole: Option<Plan> = None;
        let mut batches = Batches::new(BATCH_BYTES).map_err(temporary)?;
        let mut shards = BTreeSet::new();
        let mut finished = BTreeSet::<Shard>::new();
        let mut unfinished = BTreeSet::new();
        for folder in folders {
            let mut own = read_plan(folder)?;
            let plan = own.clone().of_all_shards();
            if let Some(whole) = &mut whole {
                whole.join(&plan).map_err(|reason| {
                    Error::Invalid(format!(
                        "{} is not a shard of the same sweep as {}: {reason}; run all shards with the same build and options",
                        folder.display(),
                        folders[0].display()
                    ))
                })?;
            }
            let read = records::read(&folder.join(RUNS), &plan, |record, line| {
                batches.add((record.group, record.seed), line).map_err(temporary)
            })?;
            // A shard that ended before its first run has contributed nothing.
            if read.runs > 0 {
                shards.extend(own.shards());
                own.verify_finished(folder, read.runs);
                if own.unfinished_shards.is_empty() {
                    finished.extend(own.shards());
                }
                unfinished.extend(own.unfinished_shards);
            }
            whole.get_or_insert(plan);
        }
        let mut whole =
            whole.ok_or_else(|| Error::Invalid("name at least one folder of a sweep".into()))?;
        // A second attempt at a shard makes up for the first.
        unfinished.retain(|shard| !finished.iter().any(|other| other.contains(*shard)));
        whole.unfinished_shards = unfinished;
        batches.flush().map_err(temporary)?;
        let union = Self { plan: whole.merged_from(shards), batches };
        union.verify_repeats()?;
        Ok(union)
    }

    /// Whether no shard has a run.
    pub fn is_empty(&self) -> bool {
        self.batches.ranges.is_empty()
    }

    /// Each run once, sorted by group and seed.
    pub fn records(&self) -> impl Iterator<Item = Result<RunRecord, Error>> {
        let mut last = None;
        self.batches.merged().filter_map(move |entry| match entry {
            Err(error) => Some(Err(temporary(error))),
            Ok((key, line)) => (last.replace(key.clone()) != Some(key)).then(|| Ok(parse(&line))),
        })
    }

    fn verify_repeats(&self) -> Result<(), Error> {
        let mut last: Option<(Key, String)> = None;
        for entry in self.batches.merged() {
            let (key, line) = entry.map_err(temporary)?;
            let earlier = last.filter(|(other, earlier)| *other == key && *earlier != line);
            if earlier.is_some_and(|(_, earlier)| parse(&earlier) != parse(&line)) {
                let (group, seed) = key;
                let PlannedGroup { scenario, variant, .. } = &self.plan.groups[group as usize];
                let message = format!(
                    "{scenario} {variant} has two different results with seed {seed}: the run is not deterministic"
                );
                return Err(Error::Nondeterministic(message));
            }
            last = Some((key, line));
        }
        Ok(())
    }
}

fn parse(line: &str) -> RunRecord {
    records::parse(line).expect("the line has been read before")
}

fn temporary(error: io::Error) -> Error {
    let folder = std::env::temp_dir();
    Error::file(
        &folder,
        format!("cannot sort the runs here: {error}; set TMPDIR to another folder"),
    )
}

/// Lines with keys, in sorted batches. In the file, each line begins with its key.
struct Batches {
    file: File,
    ranges: Vec<Range<u64>>,
    waiting: Vec<(Key, String)>,
    waiting_bytes: usize,
    bytes_max: usize,
}

impl Batches {
    fn new(bytes_max: usize) -> io::Result<Self> {
        let file = tempfile::tempfile()?;
        Ok(Self { file, ranges: Vec::new(), waiting: Vec::new(), waiting_bytes: 0, bytes_max })
    }

    /// The line ends with its only line break.
    fn add(&mut self, key: Key, line: &str) -> io::Result<()> {
        self.waiting_bytes += line.len();
        self.waiting.push((key, line.to_owned()));
        if self.waiting_bytes < self.bytes_max {
            return Ok(());
        }
        self.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.waiting.is_empty() {
            return Ok(());
        }
        self.waiting.sort_by(|one, other| one.0.cmp(&other.0));
        let mut to = BufWriter::new(&self.file);
        let start = to.seek(SeekFrom::End(0))?;
        for ((group, seed), line) in self.waiting.drain(..) {
            write!(to, "{group} {seed} {line}")?;
        }
        self.ranges.push(start..to.seek(SeekFrom::End(0))?);
        self.waiting_bytes = 0;
        Ok(())
    }

    /// All lines that were flushed, sorted by key.
    fn merged(&self) -> impl Iterator<Item = io::Result<(Key, String)>> {
        let section = |range: &Range<u64>| Section { file: &self.file, rest: range.clone() };
        let mut readers = Vec::from_iter(self.ranges.iter().map(section).map(BufReader::new));
        let mut heads = BinaryHeap::new();
        // The batches whose next line is not among the heads yet.
        let mut due = Vec::from_iter(0..readers.len());
        std::iter::from_fn(move || {
            for batch in due.drain(..) {
                match read_entry(&mut readers[batch]) {
                    Ok(entry) => heads.extend(entry.map(|(key, line)| Reverse((key, batch, line)))),
                    Err(error) => return Some(Err(error)),
                }
            }
            let Reverse((key, batch, line)) = heads.pop()?;
            due.push(batch);
            Some(Ok((key, line)))
        })
    }
}

fn read_entry(from: &mut impl BufRead) -> io::Result<Option<(Key, String)>> {
    let mut text = String::new();
    if from.read_line(&mut text)? == 0 {
        return Ok(None);
    }
    let entry = text.split_once(' ').and_then(|(group, rest)| {
        let (seed, line) = rest.split_once(' ')?;
        Some(((group.parse().ok()?, seed.parse().ok()?), line.to_owned()))
    });
    entry.map(Some).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Reads a part of a file that others read at the same time.
struct Section<'a> {
    file: &'a File,
    rest: Range<u64>,
}

impl Read for Section<'_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.file.seek(SeekFrom::Start(self.rest.start))?;
        let count = self.file.take(self.rest.end - self.rest.start).read(to)?;
        self.rest.start += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Branch, Seed};
    use wrack_sim::chance::{Purpose, Stream};

    use super::Batches;

    #[test]
    fn batches_of_any_size_give_the_order_of_a_stable_sort() {
        for case in 0..200 {
            let mut random = Stream::new(case, Purpose::History, 0, 0);
            let mut batches = Batches::new(random.between(1, 400) as usize).unwrap();
            let mut expected = Vec::new();
            for number in 0..random.below(80) {
                let branch = |_| Branch { at_ns: 1 + random.below(5_000_000_000), seed: 7 };
                let branches = (0..number % 2).map(branch).collect();
                let key = (random.below(3) as u32, Seed { first: random.below(20), branches });
                let line = format!("line {number}\n");
                batches.add(key.clone(), &line).unwrap();
                expected.push((key, line));
            }
            batches.flush().unwrap();
            expected.sort_by(|one, other| one.0.cmp(&other.0));
            let merged = Vec::from_iter(batches.merged().map(Result::unwrap));
            assert_eq!(merged, expected, "case {case}");
        }
    }
}
