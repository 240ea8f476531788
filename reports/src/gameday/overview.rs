//! The summary of a game day: preconditions, and the result of each step.

use askama::Template;
use wrack_history::gameday::{GameDay, SignalSeen, Standing, StepDone};
use wrack_history::shell;

use super::{StepRuns, folded, mark};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::text;

#[derive(Template)]
#[template(path = "gameday-overview.html")]
struct Summary {
    headline: Mark,
    statement: String,
    stopped: String,
}

#[derive(Template)]
#[template(path = "gameday-checked.html")]
struct Checks<'a> {
    checks: Vec<(Mark, &'a str, &'a str)>,
}

pub(super) fn summary(day: &GameDay) -> Panel {
    banner(day, mark(day.standing), statement(day))
}

/// The summary of a post-mortem. The runs say nothing about the team, so it is never green.
pub(super) fn without_response(day: &GameDay) -> Panel {
    let headline = if day.standing == Standing::AsExpected {
        Mark { kind: "none", word: "DRAFT" }
    } else {
        mark(day.standing)
    };
    let command = format!("{} play {}", shell::program(), shell::word(&day.playlist));
    let statement = format!(
        "These are the incidents without any response. Add what the team did below, or let `{command}` record it. {}",
        statement(day)
    );
    banner(day, headline, statement)
}

/// The mark of a step in a post-mortem.
pub(super) fn ran(standing: Standing) -> Mark {
    if standing == Standing::AsExpected {
        Mark { kind: "none", word: "ran" }
    } else {
        mark(standing)
    }
}

fn banner(day: &GameDay, headline: Mark, statement: String) -> Panel {
    let stopped = day.stopped.as_ref().map(|stopped| match stopped.after_step {
        0 => format!("No step ran: {}.", stopped.because),
        step => format!("Stopped after step {step}: {}.", stopped.because),
    });
    let body = Summary { headline, statement, stopped: stopped.unwrap_or_default() };
    Panel::new("overview", "", Audience::Executive, body)
}

/// The preconditions, if the day has any. They are folded, because their titles give answers away.
pub(super) fn checks(day: &GameDay) -> Option<Panel> {
    if day.checks.is_empty() {
        return None;
    }
    let checks = day.checks.iter().map(|one| (mark(one.standing), &*one.title, &*one.found));
    let body = Checks { checks: checks.collect() };
    let panel = Panel::new("checks", "Preconditions", Audience::Executive, body);
    Some(panel.counted(text::counted(day.checks.len() as u64, "checks")).folded())
}

/// A folded panel with the outcome of each step. `panel_of` gets the step, its number and its run.
pub(super) fn steps(
    day: &GameDay,
    runs: &[StepRuns],
    mark: fn(Standing) -> Mark,
    panel_of: impl Fn(&StepDone, usize, Option<&StepRuns>) -> Panel,
) -> Vec<Panel> {
    let panel = |(place, step): (usize, &StepDone)| {
        let run = runs.iter().find(|runs| runs.index == place);
        let mark = match step.example_seed {
            Some(_) => mark(step.standing),
            None => Mark { kind: "none", word: "not run" },
        };
        Panel { mark: Some(mark), ..panel_of(step, place + 1, run) }
    };
    folded(day.steps.iter().enumerate().map(panel))
}

/// The result in one sentence.
fn statement(day: &GameDay) -> String {
    let ran = day.steps.iter().filter(|step| step.example_seed.is_some());
    let as_expected = ran.clone().filter(|step| step.standing == Standing::AsExpected).count();
    let signals = day.steps.iter().flat_map(|step| &step.signals);
    let judged = signals.clone().filter(|signal| signal.standing != Standing::Open).count();
    let seen = signals.filter(|signal| signal.standing == Standing::AsExpected).count();
    format!(
        "{} of {} ran, {as_expected} passed; {seen} of {} seen.",
        ran.count(),
        text::counted(day.steps.len() as u64, "steps"),
        text::counted(judged as u64, "expected signals"),
    )
}

/// `linearizable violated in 3 of 5 seeds`.
pub(super) fn found(step: &StepDone) -> String {
    let StepDone { scenario, variant, expected, found, seeds, .. } = step;
    let seeds = text::counted(*seeds, "seeds");
    let missed = step.slos.iter().filter(|slo| slo.met == Some(false));
    let missed = text::list(&Vec::from_iter(missed.map(|slo| text::label(&slo.name))));
    // A valid seed does not count if an SLO had an unexpected result.
    let found = if expected == "valid" && *found < step.seeds {
        format!("as expected in {found} of {seeds}")
    } else {
        format!("{} in {found} of {seeds}", text::shown(expected))
    };
    match step.example_seed {
        Some(_) if missed.is_empty() => found,
        Some(seed) => format!("{found}; seed {seed} misses {missed}"),
        None => format!("{} did not run", text::case(scenario, variant)),
    }
}

/// Whether an expected signal was seen, as a mark and text.
pub(super) fn described(signal: &SignalSeen, step: &StepDone) -> (Mark, String) {
    let within = signal.within_ns.map(|ns| format!(" within {}", text::short_duration(ns)));
    let what = format!("{}{}", text::sign(&signal.sign), within.unwrap_or_default());
    let mark = match signal.standing {
        Standing::AsExpected => Mark::good("seen"),
        Standing::NotAsExpected => Mark::bad("not seen"),
        Standing::Unknown => Mark::doubt("unknown"),
        Standing::Open => Mark { kind: "none", word: "for participants" },
    };
    let seen = format!("{what}: in {} of {}", signal.seeds, text::counted(step.seeds, "seeds"));
    let seed = step.example_seed.unwrap_or(step.first_seed);
    let words = match (signal.standing, signal.at_ns) {
        (Standing::Open, _) => what,
        (_, Some(ns)) => format!("{seen}, at {} with seed {seed}", text::moment(ns)),
        (_, None) => seen,
    };
    (mark, words)
}
