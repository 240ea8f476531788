//! The distinct findings of a sweep, and what has changed since its baseline.

use askama::Template;
use wrack_history::{Seed, shell};

use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::sweep::{Sweep, SweepChange, SweepExample, SweepFinding, SweepStatus};
use crate::text;

/// Further findings are folded.
const OPEN_MAX: usize = 4;
/// Maximum number of listed seeds for each finding.
const SEEDS_MAX: usize = 40;

#[derive(Template)]
#[template(path = "sweep-findings.html")]
struct Findings<'a> {
    sweep: &'a Sweep,
}

impl Findings<'_> {
    fn mark(&self, finding: &SweepFinding) -> Mark {
        match finding {
            SweepFinding { skipped: true, .. } => Mark::doubt("skipped"),
            SweepFinding { exit_lines: Some(_), .. } => Mark::doubt("no anomaly"),
            SweepFinding { expected: true, .. } => Mark::good("expected"),
            _ => Mark::bad("unexpected"),
        }
    }

    fn seeds(&self, finding: &SweepFinding) -> String {
        let (shown, more) = finding.seeds.split_at(finding.seeds.len().min(SEEDS_MAX));
        match more.len() as u64 {
            0 => listed(shown),
            more => format!("{} and {} more", listed(shown), text::count(more)),
        }
    }

    fn replay(&self, example: &SweepExample) -> String {
        format!("{} replay {}", shell::program(), shell::word(&example.result))
    }
}

pub(super) fn panel(sweep: &Sweep) -> Option<Panel> {
    let panel = || Panel::new("findings", "Findings", Audience::Executive, Findings { sweep });
    (!sweep.findings.is_empty()).then(panel)
}

#[derive(Template)]
#[template(path = "sweep-changes.html")]
struct Changes<'a> {
    changes: &'a [SweepChange],
}

impl Changes<'_> {
    fn mark(&self, SweepChange { status, .. }: &SweepChange) -> Mark {
        let kind = match status {
            SweepStatus::New => "bad",
            SweepStatus::NotSeen | SweepStatus::NotCompared => "doubt",
            SweepStatus::Known => "none",
            SweepStatus::Gone => "good",
        };
        Mark { kind, word: status.word() }
    }
}

pub(super) fn changes(sweep: &Sweep) -> Option<Panel> {
    let body = Changes { changes: sweep.changes.as_ref()? };
    Some(Panel::new("changes", "Since the baseline", Audience::Executive, body))
}

/// Lists ascending seeds and joins consecutive ones: `1, 3, 20 to 24`.
fn listed(seeds: &[Seed]) -> String {
    let follows =
        |one: &Seed, next: &Seed| one.branches.is_empty() && *next == Seed::from(one.first + 1);
    let rows = seeds.chunk_by(follows);
    let row = |row: &[Seed]| match row {
        [first, _, .., last] => format!("{first} to {last}"),
        few => few.iter().map(Seed::to_string).collect::<Vec<_>>().join(", "),
    };
    rows.map(row).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use wrack_history::Seed;

    use super::listed;

    #[test]
    fn consecutive_seeds_are_joined() {
        let check = |seeds: &[&str], expected: &str| {
            let seeds: Vec<Seed> = seeds.iter().map(|seed| seed.parse().unwrap()).collect();
            assert_eq!(listed(&seeds), expected);
        };
        check(&["1", "3", "4", "20", "21", "22", "24"], "1, 3, 4, 20 to 22, 24");
        check(&["0", "1", "2"], "0 to 2");
        check(&["1", "1@2s:3", "2"], "1, 1@2s:3, 2");
        check(&[], "");
    }
}
