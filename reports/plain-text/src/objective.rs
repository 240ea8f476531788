//! Objectives in words: their results, and the fault that cost most.

mod gaps;

use wrack_history::objective_chart::Blame;
use wrack_history::run::{EXTERNAL, Pooled, Slo};
use wrack_history::{Run, Verdict};

use crate::{capacity, fault, summary, text};
pub use gaps::{gaps, with_gaps};

/// The objectives with their places: unexpected misses, expected ones, unknown objectives, and those that are met.
pub fn worst_first(run: &Run) -> Vec<(usize, &Slo)> {
    let mut all = Vec::from_iter(run.slos.iter().enumerate());
    all.sort_by_cached_key(|(_, slo)| match slo.met {
        Some(false) => (0, run.expects_miss(slo)),
        None => (1, slo.pooled.is_some()),
        Some(true) => (2, false),
    });
    all
}

/// Those that are missed or unknown, in the same order.
pub fn unmet(run: &Run) -> impl Iterator<Item = (usize, &Slo)> {
    worst_first(run).into_iter().filter(|(_, slo)| slo.met != Some(true))
}

/// The place of the missed objective that a report begins with. An anomaly comes before it.
pub fn leading_miss(run: &Run) -> Option<usize> {
    let (place, slo) = unmet(run).next()?;
    (slo.met == Some(false) && run.verdict != Verdict::Invalid).then_some(place)
}

/// `1 missed, 2 unknown, 4 met`.
pub fn tally(run: &Run) -> String {
    let counts = [(Some(false), "missed"), (None, "unknown"), (Some(true), "met")]
        .map(|(met, word)| (run.slos.iter().filter(|slo| slo.met == met).count(), word));
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    Vec::from_iter(counts.map(|(count, word)| format!("{count} {word}"))).join(", ")
}

/// The figure in words. That of an unknown objective says what to change.
pub fn observed(slo: &Slo) -> String {
    match (slo.met, slo.pooled) {
        (None, Some(_)) => format!(
            "{}; it needs {} effects, of all seeds together: run more `--seeds`",
            slo.observed,
            text::count(Pooled::EFFECTS_MIN)
        ),
        _ => slo.observed.clone(),
    }
}

/// `event-lag is 14.4 s (2400 events); the target is at most 5s`.
pub fn finding(slo: &Slo) -> String {
    let (Slo { name, objective, .. }, observed) = (slo, observed(slo));
    match slo.met {
        Some(_) => format!("{name} is {observed}; the target is {objective}"),
        None => format!("{name} ({objective}) cannot be judged: {observed}"),
    }
}

/// Why the objective at this place was missed, if it was and the reason is known.
pub fn cause(run: &Run, place: usize) -> Option<String> {
    run.slos.get(place).filter(|slo| slo.met == Some(false))?;
    let load = capacity::bottleneck(run).map(|line| format!(" {line}.")).unwrap_or_default();
    if run.faults.iter().all(|fault| fault.injected_ns.is_none()) {
        return Some(format!("No fault is to blame: none was injected.{load}"));
    }
    let named = |at: usize| Some(format!("F{}, {}", at + 1, fault::in_time(run.faults.get(at)?)));
    Some(match run.picture.blame(place)? {
        Blame::NoFault => {
            format!("No fault is to blame: this seed also misses it without faults.{load}")
        }
        Blame::Worsened(at) => {
            format!(
                "This seed also misses it without faults, and {}, makes it worse.{load}",
                named(at)?
            )
        }
        Blame::OutsideFaults => "It is also missed while no fault is active.".into(),
        Blame::Tested(at, met) => {
            let without = match met {
                Some(true) => " Without it, the objective is met.",
                Some(false) => " The other faults are enough to miss the objective, too.",
                None => "",
            };
            format!("{}, cost most.{without}", named(at)?)
        }
        Blame::Suspected(at) => format!(
            "{}, cost most, judging by the times. The run was not repeated without it.",
            named(at)?
        ),
    })
}

/// What the scenario expects of the objectives, and whether they decide the run.
pub fn notes(run: &Run) -> Vec<String> {
    let subject = summary::subject(&run.variant);
    let expected = run.slos.iter().filter(|slo| run.expects_miss(slo));
    let mut notes = Vec::from_iter(expected.map(|Slo { name, met, .. }| match met {
        Some(false) if run.as_expected => {
            format!("as expected: the scenario says that {subject} misses {name}")
        }
        Some(false) => format!("the scenario says that {subject} misses {name}"),
        None => format!("{subject} is expected to miss {name}, but this seed cannot judge it"),
        Some(true) => {
            format!("{subject} is expected to miss {name}, but this seed did not show it")
        }
    }));
    if run.engine == EXTERNAL
        && run.as_expected
        && unmet(run).any(|(_, slo)| !run.expects_miss(slo))
    {
        notes.push("in real time, objectives also measure this machine, so they only warn".into());
    }
    notes
}
