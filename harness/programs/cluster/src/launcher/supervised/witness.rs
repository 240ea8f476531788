//! Evidence that a run in virtual time repeats: its system calls, and the hashes of its programs.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use wrack_history::duration::seconds;
use wrack_history::event::{Event, EventKind, Note};
use wrack_history::{Run, SmolStr};
use wrack_plain_text::text::count;
use wrack_runner::{Record, RunRequest};
use wrack_scenario::System;
use wrack_sim::TraceLevel;
use wrack_virtual_time::{Call, Report};

use super::{layout, search_path};
use crate::launcher::system::{self, SystemRecord, images};

/// The files that a run has executed, the programs of `PATH` with their names, and the variables that they inherited, with
/// their hashes.
pub(super) fn programs(report: &Report, system: &System) -> Vec<EventKind> {
    let files = report.inputs.iter().filter(|input| input.is_program);
    let files = files.map(|input| input.path.display().to_string());
    let programs = files.chain(executed_names(report, system)).filter_map(|name| program(&name));
    programs.chain(variables()).map(|(path, hash)| EventKind::Program { path, hash }).collect()
}

/// The file names of the programs that a run has executed outside of images.
pub(super) fn executed_names(report: &Report, system: &System) -> Vec<String> {
    let with_image = system.kinds.iter().chain(&system.jobs).filter(|it| it.container.is_some());
    let contained = BTreeSet::from_iter(with_image.flat_map(|kind| kind.members.clone()));
    let is_here = |call: &&Call| !contained.contains(&usize::from(call.host).wrapping_sub(1));
    let executed: BTreeSet<_> =
        report.calls.iter().filter(is_here).map(|call| usize::from(call.program)).collect();
    executed.into_iter().map(|name| report.names[name].clone()).collect()
}

/// A path or a name in `PATH`, with the hash that its file has now.
fn program(name: &str) -> Option<(SmolStr, SmolStr)> {
    // Each run of a sweep executes the same large files.
    static HASHES: Mutex<BTreeMap<Version, SmolStr>> = Mutex::new(BTreeMap::new());
    let path = if name.contains('/') { name.into() } else { search_path::find(name)? };
    let (file, path) = (File::open(&path).ok()?, path.canonicalize().ok()?);
    let status = file.metadata().ok()?;
    let mut hashes = HASHES.lock().unwrap_or_else(PoisonError::into_inner);
    let hash = match hashes.entry((path, status.len(), status.modified().ok()?)) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(place) => place.insert(hash(file)?),
    };
    Some((name.into(), hash.clone()))
}

/// A file with its length and the time of its last change.
type Version = (PathBuf, u64, SystemTime);

/// The variables that programs inherit now, such as `$JAVA_HOME`, with the hashes of their values.
fn variables() -> impl Iterator<Item = (SmolStr, SmolStr)> {
    layout::installed().into_iter().filter_map(|(name, value)| {
        Some((format!("${name}").into(), hash(value.as_encoded_bytes())?))
    })
}

fn hash(content: impl Read) -> Option<SmolStr> {
    Some(blake3::Hasher::new().update_reader(content).ok()?.finalize().to_hex()[..16].into())
}

/// The programs, images and variables that are no longer those of a run.
pub fn changed_programs(run: &Run, system: &System) -> BTreeSet<SmolStr> {
    let stored = |event: &Event| match &event.kind {
        EventKind::Program { path, hash } => Some((path.clone(), hash.clone())),
        _ => None,
    };
    let then: BTreeSet<_> = run.events.iter().filter_map(stored).collect();
    if then.is_empty() {
        return BTreeSet::new();
    }
    let now = then.iter().filter_map(|(name, _)| program(name)).chain(variables());
    let now = now.chain(images::digests(system)).collect();
    then.symmetric_difference(&now).map(|(path, _)| path.clone()).collect()
}

/// Executes the request of a supervised run again, and notes in its record whether that repeats it.
/// If so, the record gets the messages.
pub(crate) fn repeat(request: &RunRequest<'_>, report: &Report, first: &mut Record) {
    let traced = RunRequest {
        trace: TraceLevel::Texts,
        functions: false,
        is_one_of_many: false,
        ..*request
    };
    let SystemRecord { record: second, report: second_report } = system::execute(&traced);
    let note = match &second_report {
        Some(_) if second.recording.trace_hash == first.recording.trace_hash => {
            first.recording.trace = second.recording.trace;
            first.samples.transfers = second.samples.transfers;
            matched(report)
        }
        Some(again) => {
            format!("NOT deterministic: {}", difference([report, again], &first.names))
        }
        None => {
            let doubts: Vec<_> = second.doubts.iter().map(ToString::to_string).collect();
            format!("NOT deterministic: {}", doubts.join("; "))
        }
    };
    first.note([EventKind::Note(note.into())]);
}

/// The note on a run that a second one has repeated.
pub(crate) fn matched(report: &Report) -> String {
    format!("deterministic: a rerun matched all {} system calls", count(report.calls.len() as u64))
}

/// The first call that differs between two runs, and the likely source.
fn difference(runs @ [one, other]: [&Report; 2], names: &[SmolStr]) -> String {
    let name = |report: &Report, place: u16| report.names[usize::from(place)].clone();
    let told = |report: &Report, call: &Call| {
        let host = call.host_in(names).map(|host| format!(" on {host}")).unwrap_or_default();
        let when = call
            .ns
            .checked_sub(report.span_ns.0)
            .map_or("before the run began".into(), |ns| format!("at {}", seconds(ns)));
        format!("{} of {}{host} {when}", name(report, call.name), name(report, call.program))
    };
    let place = one.calls.iter().zip(&other.calls).take_while(|(one, other)| one == other).count();
    let [first, second] = runs
        .map(|report| report.calls.get(place).map_or("no call".into(), |call| told(report, call)));
    let call = match first == second {
        true => format!("before {first}, the host had sent other bytes or taken another time"),
        false => format!(
            "system call {} is {first} in one run, and {second} in the other",
            count(place as u64 + 1)
        ),
    };
    let versions: BTreeMap<_, _> =
        other.inputs.iter().map(|input| (&input.path, input.version)).collect();
    let changed = one
        .inputs
        .iter()
        .filter(|input| versions.get(&input.path).is_some_and(|version| *version != input.version))
        .min_by_key(|input| input.is_written);
    let source = match changed {
        Some(input) => format!("{}, which has changed between the runs", input.path.display()),
        None if one.caveats.contains(&Note::CpuidNotTrapped) => {
            "a file outside the data folder, or an instruction such as rdrand, which this processor cannot hide".into()
        }
        None => "a file outside the data folder, or an instruction such as rdrand".into(),
    };
    format!("{call}; the likely source is {source}")
}
