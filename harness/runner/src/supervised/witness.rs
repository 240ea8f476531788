//! Evidence that a run in virtual time repeats: its system calls, and the hashes of its programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use wrack_history::duration::seconds;
use wrack_history::fact::Observed;
use wrack_history::{FactRecord, Run, SmolStr, Trace};
use wrack_plain_text::text::count;
use wrack_virtual_time::{Call, Input, Report};

use crate::execute::{Execution, Order, TraceLevel};

/// The files that a run has executed, with their hashes.
pub(super) fn programs(report: &Report) -> Vec<Observed> {
    // Each run of a sweep executes the same large files.
    static HASHES: Mutex<Vec<(Input, SmolStr)>> = Mutex::new(Vec::new());
    let mut hashes = HASHES.lock().unwrap_or_else(PoisonError::into_inner);
    let mut observed = |input: &Input| {
        if !hashes.iter().any(|(known, _)| known == input) {
            hashes.push((input.clone(), hash(&input.path)?));
        }
        let (_, hash) = hashes.iter().find(|(known, _)| known == input)?;
        Some(Observed::Program {
            path: input.path.display().to_string().into(),
            hash: hash.clone(),
        })
    };
    report.inputs.iter().filter(|input| input.is_program).filter_map(&mut observed).collect()
}

fn hash(path: &Path) -> Option<SmolStr> {
    Some(
        blake3::Hasher::new().update_reader(File::open(path).ok()?).ok()?.finalize().to_hex()[..16]
            .into(),
    )
}

/// The paths of the programs that two runs have executed in different versions, or only one of them.
pub fn changed_programs(one: &Run, other: &Run) -> BTreeSet<SmolStr> {
    let program = |record: &FactRecord| match Observed::of(&record.fact)? {
        Observed::Program { path, hash } => Some((path, hash)),
        _ => None,
    };
    let [one, other] =
        [one, other].map(|run| run.facts.iter().filter_map(program).collect::<BTreeSet<_>>());
    one.symmetric_difference(&other).map(|(path, _)| path.clone()).collect()
}

/// Executes the order again, and notes in the first execution whether that repeats it. If so, returns the trace.
pub(crate) fn repeat(order: &Order<'_>, first: &mut Execution) -> Option<Trace> {
    let report = first.samples.report.as_ref()?;
    let second = super::execute(&Order { trace: TraceLevel::Texts, ..*order });
    let repeats = second.recording.trace_hash == first.recording.trace_hash;
    let note = match &second.samples.report {
        Some(_) if repeats => {
            format!(
                "the run repeats: a second one made the same {} system calls",
                count(report.calls.len() as u64)
            )
        }
        Some(again) => {
            format!("the run does NOT repeat: {}", difference([report, again], &first.names))
        }
        None => format!("the run does NOT repeat: {}", second.doubts.join("; ")),
    };
    first.recording.facts.push(FactRecord {
        ns: first.phases.end_ns,
        node: 0,
        fact: Observed::Note(note.into()).into(),
    });
    repeats.then_some(second.recording.trace)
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
        .find(|input| versions.get(&input.path).is_some_and(|version| *version != input.version));
    let source = match changed {
        Some(input) => format!("{}, which has changed between the runs", input.path.display()),
        None => "a file outside the data folder, or an instruction such as rdrand".into(),
    };
    format!("{call}; the likely source is {source}")
}
