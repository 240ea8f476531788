//! The result of a run in a word, a line and a sentence: the worst of its guarantees and its objectives.

use wrack_history::{Run, Verdict};

use crate::document::Line;
use crate::{objective, summary, text};

/// From best to worst. The verdict that a result stores is that of the guarantees alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Headline {
    /// All guarantees held, and all objectives are met.
    Valid,
    /// A guarantee or an objective cannot be judged.
    Unknown,
    /// An objective is missed.
    Missed,
    /// A guarantee is violated.
    Invalid,
}

impl Headline {
    pub fn of(run: &Run) -> Self {
        let objectives = run.slos.iter().map(|slo| match slo.met {
            Some(true) => Self::Valid,
            Some(false) => Self::Missed,
            None => Self::Unknown,
        });
        objectives.fold(run.verdict.into(), Self::max)
    }

    /// Its name at the start of a line.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Valid | Self::Unknown => self.word(),
            Self::Missed => "MISSED",
            Self::Invalid => "INVALID",
        }
    }

    /// Its name in running text.
    pub fn word(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown",
            Self::Missed => "SLO missed",
            Self::Invalid => "invalid",
        }
    }
}

impl From<Verdict> for Headline {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Valid,
            Verdict::Unknown => Self::Unknown,
            Verdict::Invalid => Self::Invalid,
        }
    }
}

impl From<Headline> for Line {
    fn from(headline: Headline) -> Self {
        Self::styled(headline, headline.label())
    }
}

/// The headline with its reason, or with this `evidence` if it is valid.
pub fn line(run: &Run, evidence: &str) -> String {
    styled(run, evidence).to_string()
}

/// The same [`line()`] for a terminal.
pub fn styled(run: &Run, evidence: &str) -> Line {
    let unmet = objective::unmet(run).next().map(|(_, slo)| objective::finding(slo));
    let headline = Headline::of(run);
    let reason = match headline {
        Headline::Valid => Some(evidence.into()),
        Headline::Unknown if run.verdict == Verdict::Valid => unmet,
        Headline::Unknown => summary::doubts(run).into_iter().next(),
        Headline::Missed => unmet,
        Headline::Invalid => summary::first_anomaly(run).map(summary::finding),
    };
    Line::from(headline).text(": ").hang().text(reason.as_deref().unwrap_or("no reason given"))
}

/// The result for readers who do not know checkers. It begins with what decides the headline.
pub fn statement(run: &Run) -> String {
    let Some(objectives) = of_objectives(run) else { return of_guarantees(run) };
    match run.verdict {
        verdict if Headline::of(run) == verdict.into() => {
            format!("{} {objectives}", of_guarantees(run))
        }
        Verdict::Valid if !run.judgements.is_empty() => {
            format!("{objectives} The guarantees held.")
        }
        _ => format!("{objectives} {}", of_guarantees(run)),
    }
}

fn of_objectives(run: &Run) -> Option<String> {
    let met = objective::worst_first(run).first()?.1.met;
    let alike = run.slos.iter().filter(|slo| slo.met == met);
    let names = Vec::from_iter(alike.map(|slo| text::label(&slo.name)));
    Some(match (met, names.len()) {
        (Some(true), 1) => "The SLO was met.".into(),
        (Some(true), all) => format!("All {all} SLOs were met."),
        (Some(false), 1) => format!("An SLO was missed: {}.", named(names)),
        (Some(false), all) => format!("{all} SLOs were missed: {}.", named(names)),
        (None, 1) => format!("An SLO could not be evaluated: {}.", named(names)),
        (None, all) => format!("{all} SLOs could not be evaluated: {}.", named(names)),
    })
}

fn of_guarantees(run: &Run) -> String {
    match run.verdict {
        Verdict::Valid => match run.judgements.len() {
            0 => "The scenario declares no guarantee, so no checker ran.".into(),
            1 => format!("The guarantee held: {}.", promised(run)),
            all => format!("All {all} guarantees held: {}.", promised(run)),
        },
        Verdict::Unknown => "It is unknown whether the guarantees held.".into(),
        Verdict::Invalid => {
            let broken = run.judgements.iter().filter(|one| one.verdict == Verdict::Invalid);
            let codes: Vec<String> = broken.map(|one| text::code_and_name(&one.code)).collect();
            match codes.len() {
                0 => "A guarantee was violated.".into(),
                1 => format!("A guarantee was violated: {}.", codes[0]),
                all => format!("{all} guarantees were violated: {}.", named(codes)),
            }
        }
    }
}

fn promised(run: &Run) -> String {
    named(run.judgements.iter().map(|judgement| text::name_of(&judgement.code)).collect())
}

/// Joins names to a list; of many names, only the first ones.
fn named(names: Vec<String>) -> String {
    const NAMES_MAX: usize = 6;
    text::list(&text::first_few(names, NAMES_MAX))
}
