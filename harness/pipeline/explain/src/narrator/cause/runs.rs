//! The runs that a cause is read from: the run itself with its messages, and the same seed on other variants.

use wrack_history::{Run, TraceKind};
use wrack_runner::{Case, RunRequest, Sampling};
use wrack_scenario::Expectation;
use wrack_sim::{TraceLevel, TypedRecording};

/// The memory for the trace of one run. A run that would need more has no steps.
const BYTES_MAX: u64 = 300 << 20;
/// What an event takes beside its message.
const EVENT_BYTES: u64 = 250;
/// The size of the trace is estimated from this many windows, which cover one part in `SAMPLED_ONE_IN` of the run.
const WINDOWS: u64 = 50;
const SAMPLED_ONE_IN: u64 = 20;
/// The number of variants with which a run is compared.
const REFERENCES_MAX: usize = 3;

/// The run with all its events, and with their contents if they fit into memory. `None` if it is not the same again.
pub(super) fn again(case: Case<'_>, run: &Run) -> Option<TypedRecording> {
    let execute = |trace, sampling| {
        RunRequest { trace, sampling, ..RunRequest::repeating(case, run) }.execute().recording
    };
    let (end_ns, every_ns) = (run.phases.end_ns, run.phases.end_ns / WINDOWS);
    let ends = (1..=WINDOWS).map(|number| number * every_ns);
    let windows = ends.map(|ns| (ns - every_ns / SAMPLED_ONE_IN, ns)).collect();
    let sampling = Sampling { windows, step_ns: end_ns, is_monitored: false };
    let sample = execute(TraceLevel::Texts, Some(&sampling)).trace;
    // All events of a message share its content.
    let sent = sample.with_contents().filter(|(event, _)| event.kind == TraceKind::Send);
    let of_messages: usize = sent.filter_map(|(_, content)| Some(content.message()?.bytes())).sum();
    let bytes = of_messages as u64 + sample.events.len() as u64 * EVENT_BYTES;
    let fits = bytes * SAMPLED_ONE_IN <= BYTES_MAX;
    let recording = execute(if fits { TraceLevel::Texts } else { TraceLevel::Events }, None);
    (format!("{:016x}", recording.trace_hash) == run.trace_hash).then_some(recording)
}

/// The runs of the seed on the design's other variants that are not broken, with their contents.
pub(super) fn references(case: Case<'_>, seed: u64) -> Vec<Run> {
    let variants = case.design.info.variants.iter();
    let sound = variants.filter(|one| !one.broken && one.name != case.variant.variant);
    let run = |name: &str| {
        let variant = Expectation { variant: name.into(), ..case.variant.clone() };
        Case { variant: &variant, ..case }.traced(seed, TraceLevel::Texts)
    };
    sound.take(REFERENCES_MAX).map(|one| run(one.name)).collect()
}
