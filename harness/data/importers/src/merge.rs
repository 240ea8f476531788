//! Merges the files of one history. The result depends on their content, not on their order or names.
//!
//! A number or name that occurs in several files is one client, unless it is active in two of them at the same time. Then
//! each file has a client of its own with that number.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::history::History;
use wrack_history::operation::{Moment, Operation};

use super::parts::Part;
use super::{Assumption, Format, order};

/// One file of several.
pub struct File {
    /// Its position among the paths.
    pub number: u32,
    pub format: &'static Format,
    pub part: Part,
}

/// The number of a file that does not fit the others, and why.
pub type Misfit = (u32, String);

/// Merges at least one file.
pub fn all(mut files: Vec<File>) -> Result<File, Misfit> {
    files.sort_by(|one, other| one.content().cmp(other.content()));
    let (first, others) = files.split_first_mut().expect("there is a file");
    if others.is_empty() {
        return Ok(files.remove(0));
    }
    for other in others {
        first.align(other).map_err(|reason| (other.number, reason))?;
    }
    let assumed = separate(&mut files);
    let mut whole = files.into_iter().reduce(File::join).expect("there is a file");
    match &mut whole.part {
        Part::Plain(plain) => {
            order::by_time(&mut plain.history, 0);
            plain.assumed.extend(assumed);
        }
        Part::Recorded(recorder) => recorder.assumed.extend(assumed),
    }
    Ok(whole)
}

impl File {
    /// Sorts files by their first operations. Those without any come last.
    fn content(&self) -> impl Iterator<Item = impl Ord> {
        let operations = self.part.history().operations.iter();
        let each = operations.map(
            |Operation { invoke, complete, process, function, argument, result, .. }| {
                Ok((invoke.ns, complete.ns, process, function, argument, result))
            },
        );
        each.chain([Err(())])
    }

    /// Errors: the other file is read in a way that contradicts this one.
    fn align(&mut self, other: &mut Self) -> Result<(), String> {
        let (one, two) = (self.format, other.format);
        let is_alike = (one.failed_cas, &one.initial) == (two.failed_cas, &two.initial);
        match (&mut self.part, &mut other.part) {
            (Part::Plain(_), Part::Plain(_)) if one.name == two.name => Ok(()),
            (Part::Recorded(all), Part::Recorded(more)) if is_alike => all.align(more),
            _ => Err(format!(
                "this file has the format {}, but another one has the format {}",
                two.name, one.name
            )),
        }
    }

    fn join(mut self, other: Self) -> Self {
        match (&mut self.part, other.part) {
            (Part::Plain(all), Part::Plain(mut more)) => {
                append(&mut all.history, more.history);
                more.assumed.retain(|said| all.assumed.iter().all(|known| known.name != said.name));
                all.assumed.extend(more.assumed);
            }
            (Part::Recorded(all), Part::Recorded(more)) => all.join(*more),
            _ => unreachable!("the files were aligned"),
        }
        self
    }

    fn operations(&mut self) -> &mut [Operation] {
        match &mut self.part {
            Part::Plain(plain) => &mut plain.history.operations,
            Part::Recorded(recorder) => &mut recorder.history.operations,
        }
    }
}

/// Appends the operations and faults of another file, with new ids.
pub fn append(all: &mut History, mut more: History) {
    let ids = all.operations.iter().map(|one| one.id + 1).max().unwrap_or(0);
    more.operations.iter_mut().for_each(|operation| operation.id += ids);
    let faults = all.nemesis.iter().map(|act| act.fault + 1).max().unwrap_or(0);
    more.nemesis.iter_mut().for_each(|act| act.fault += faults);
    all.operations.append(&mut more.operations);
    all.nemesis.append(&mut more.nemesis);
}

/// Gives new numbers to the sessions and processes of different clients that have the same ones.
fn separate(files: &mut [File]) -> Option<Assumption> {
    let shared = shared(files);
    let all = files.iter().flat_map(|file| &file.part.history().operations);
    let mut free = all.map(|one| one.process.max(one.session)).max().unwrap_or(0);
    let mut next = || {
        free = free.saturating_add(1);
        free
    };
    // The first file with each session, and the session of each process.
    let (mut homes, mut owners) = (BTreeMap::new(), BTreeMap::new());
    for (at, file) in files.iter_mut().enumerate() {
        let is_unnamed =
            matches!(&file.part, Part::Recorded(recorder) if recorder.lacks_processes());
        let (mut sessions, mut processes) = (BTreeMap::new(), BTreeMap::new());
        for Operation { process, session, .. } in file.operations() {
            let is_first = *process == *session;
            if *homes.entry(*session).or_insert(at) != at
                && (is_unnamed || shared.contains(session))
            {
                *session = *sessions.entry(*session).or_insert_with(&mut next);
                *process = if is_first { *session } else { *process };
            }
            if *owners.entry(*process).or_insert(*session) != *session {
                *process = *processes.entry(*process).or_insert_with(&mut next);
            }
        }
    }
    let words = format!(
        "clients that are active in two files at the same time ({}) are another client in each file",
        shared.len()
    );
    (!shared.is_empty()).then(|| Assumption { name: "files", value: "own-clients".into(), words })
}

/// The sessions whose times in two files overlap.
fn shared(files: &[File]) -> BTreeSet<u32> {
    let mut spans = BTreeMap::new();
    for (at, file) in files.iter().enumerate() {
        for Operation { session, invoke, complete, .. } in &file.part.history().operations {
            let until = if *complete == Moment::NEVER { invoke.ns } else { complete.ns };
            let span = spans.entry((*session, at)).or_insert((invoke.ns, until));
            *span = (span.0.min(invoke.ns), span.1.max(until));
        }
    }
    let mut spans: Vec<_> = spans.into_iter().map(|((session, _), span)| (session, span)).collect();
    spans.sort_unstable();
    let overlapping =
        spans.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[1].1.0 < pair[0].1.1);
    overlapping.map(|pair| pair[0].0).collect()
}
