//! SLOs in words: their results, and why they were missed.

mod gaps;
mod mechanism;
pub mod path;
pub mod terms;

use wrack_history::action::is_action;
use wrack_history::gate::{Measured, Unit};
use wrack_history::mechanism::Mechanism;
use wrack_history::objective_chart::Blame;
use wrack_history::run::{EXTERNAL, Pooled, Slo};
use wrack_history::{Run, Verdict, duration};

use crate::document::Line;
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

/// The observed value in words. For an SLO that could not be measured, it says what to change.
pub fn observed(slo: &Slo) -> String {
    match (slo.met, slo.pooled) {
        (None, Some(_)) => format!(
            "{}; this SLO needs {} effects across all seeds, so run more `--seeds`",
            slo.observed,
            text::count(Pooled::EFFECTS_MIN)
        ),
        _ => slo.observed.clone(),
    }
}

/// `at most 5 s`.
pub fn target(slo: &Slo) -> String {
    match (slo.measured, slo.limit) {
        (Some(Measured { unit: Unit::Ns, higher_is_better: false, .. }), Some(limit_ns)) => {
            let (number, unit) = duration::in_largest_unit(limit_ns);
            format!("at most {number} {}", if unit == "m" { "min" } else { unit })
        }
        _ => slo.objective.clone(),
    }
}

/// `event-lag was 14.4 s (2,400 events); the SLO is at most 5 s`.
pub fn finding(slo: &Slo) -> String {
    let name = &slo.name;
    match slo.met {
        Some(_) => format!("{name} was {}; the SLO is {}", observed(slo), target(slo)),
        None => format!("{name} ({}) could not be checked: {}", target(slo), observed(slo)),
    }
}

/// Why the SLO at this place was missed: [`why`], followed by its [`trigger`].
pub fn cause(run: &Run, place: usize) -> Option<String> {
    let parts = Vec::from_iter(why(run, place).into_iter().chain(trigger(run, place)));
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// The mechanism by which the SLO at this place was missed, or else what is known, in full sentences.
pub fn why(run: &Run, place: usize) -> Option<String> {
    let slo = run.slos.get(place).filter(|slo| slo.met == Some(false))?;
    let cpu = capacity::busiest_cpu(run, 750_000).map(|line| format!("{line}."));
    let mechanisms = match run.picture.objectives.get(place).map(|chart| &chart.mechanisms[..]) {
        // A CPU at its limit says more than the times of the bad samples.
        Some([Mechanism::Occurrences { .. }, rest @ ..]) if cpu.is_some() => rest,
        all => all.unwrap_or_default(),
    };
    let mut sentences = mechanism::sentences(run, slo, mechanisms);
    sentences.extend(cpu);
    if sentences.is_empty() {
        let needs_no_fault = run.picture.blame(place).and_then(Blame::fault).is_none();
        return capacity::bottleneck(run).filter(|_| needs_no_fault).map(|line| format!("{line}."));
    }
    Some(sentences.join(" "))
}

/// The part that faults played in the miss of the SLO at this place, in full sentences.
pub fn trigger(run: &Run, place: usize) -> Option<String> {
    run.slos.get(place).filter(|slo| slo.met == Some(false))?;
    let Some(chart) = run.picture.objectives.get(place) else { return faults(run, place, &[]) };
    let actions = Vec::from_iter(chart.harmful_actions.iter().filter_map(|at| named(run, *at)));
    let response = (!actions.is_empty()).then(|| {
        format!("The response made it worse: without {}, the SLO is met.", actions.join(", and "))
    });
    let parts =
        Vec::from_iter(faults(run, place, &chart.needed_faults).into_iter().chain(response));
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// The waterfall of the first missed SLO that has one, for a terminal.
pub(crate) fn waterfall(run: &Run) -> Vec<Line> {
    let mut charts = unmet(run).filter_map(|(place, _)| run.picture.objectives.get(place));
    let waterfall = charts.find_map(|chart| chart.waterfall.as_ref());
    waterfall.map(|waterfall| path::lines(run, waterfall)).unwrap_or_default()
}

/// `F1, the crash of n1 (…)`.
fn named(run: &Run, at: usize) -> Option<String> {
    Some(format!("F{}, {}", at + 1, fault::in_time(run.faults.get(at)?)))
}

fn faults(run: &Run, place: usize, needed: &[usize]) -> Option<String> {
    let mut injected = run.faults.iter().filter(|fault| fault.injected_ns.is_some()).peekable();
    let blame = run.picture.blame(place);
    if injected.peek().is_none()
        || blame == Some(Blame::NoFault) && injected.all(|fault| is_action(&fault.kind))
    {
        return Some("No fault was injected.".into());
    }
    let named = |at: usize| named(run, at);
    Some(match blame? {
        Blame::Tested(_, is_met_without) if needed.len() > 1 => {
            let mut needed = needed.to_vec();
            needed.sort_unstable();
            let (all, fewer) = match needed[..] {
                [first, second] => (
                    format!("{}, together with {}", named(first)?, named(second)?),
                    "Neither is enough alone",
                ),
                _ => {
                    let names = Vec::from_iter(needed.iter().map(|at| format!("F{}", at + 1)));
                    (
                        format!("{} together", text::list(&names)),
                        "With one of them left out, the rest are not enough",
                    )
                }
            };
            let others = if is_met_without == Some(false) {
                ", but the other faults also break the SLO"
            } else {
                ""
            };
            format!("Triggered by {all}. {fewer}{others}.")
        }
        Blame::Tested(at, Some(false)) if !needed.is_empty() => {
            format!("Triggered by {}. The other faults also break the SLO.", named(at)?)
        }
        Blame::NoFault => "The SLO is missed even without faults.".into(),
        Blame::Worsened(at) => {
            format!("The SLO is missed even without faults, but {}, made it worse.", named(at)?)
        }
        Blame::OutsideFaults => "The SLO was also missed while no fault was active.".into(),
        Blame::Tested(at, Some(true)) => {
            format!("Triggered by {}. Without this fault, the SLO is met.", named(at)?)
        }
        Blame::Tested(at, Some(false)) => {
            format!("{}, did the most damage, but the other faults also break the SLO.", named(at)?)
        }
        Blame::Tested(at, None) => format!("Triggered by {}.", named(at)?),
        Blame::Suspected(at) => {
            format!("Probably triggered by {}, judging by the timing.", named(at)?)
        }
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
        None => format!("{subject} is expected to miss {name}, but this run could not measure it"),
        Some(true) => {
            format!("{subject} is expected to miss {name}, but this seed did not show it")
        }
    }));
    if run.engine == EXTERNAL
        && run.as_expected
        && unmet(run).any(|(_, slo)| !run.expects_miss(slo))
    {
        notes.push(
            "in real time, the results also depend on this machine, so SLOs only warn".into(),
        );
    }
    notes.extend(terms::notes(run));
    notes
}
