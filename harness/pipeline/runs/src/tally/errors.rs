//! The errors of a running system over many runs.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::event::{Event, Severity};
use wrack_history::sort::OrderBy;
use wrack_history::{Run, Seed};
use wrack_plain_text::errors::{self, Group};
use wrack_plain_text::note;
use wrack_plain_text::text::{count, counted};

/// Errors that are alike, in one run or in several.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorTally {
    /// The first one in the first seed.
    pub title: String,
    /// Its members, its time, and the faults then.
    pub first: String,
    /// The first seed with such errors.
    pub seed: Seed,
    /// The number of runs with such errors.
    pub runs: u64,
    /// The number of errors in all of them.
    pub count: u64,
    /// The number of runs in which they began before any fault.
    #[serde(default)]
    pub unprovoked: u64,
}

/// Groups of errors by their shapes. The order in which runs are added does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepErrors(BTreeMap<String, ErrorTally>);

impl SweepErrors {
    pub fn from_run(run: &Run) -> Self {
        let seen = |group: Group| {
            let (title, count) = (group.errors.title.to_string(), group.errors.count);
            let first = errors::origin(run, &group, |fault| fault.kind.to_string());
            let unprovoked = u64::from(!group.follows_fault(run));
            (
                group.shape,
                ErrorTally { title, first, seed: run.whole_seed(), runs: 1, count, unprovoked },
            )
        };
        let refused = wrack_plain_text::running::lasting_refusal(run).map(|first| {
            let (title, seed) =
                ("a function was refused until the end".to_owned(), run.whole_seed());
            (title.clone(), ErrorTally { title, first, seed, runs: 1, count: 1, unprovoked: 0 })
        });
        let all = errors::groups(run).into_iter().map(seen).chain(refused);
        Self(all.chain(warnings(run)).collect())
    }

    /// Adds those of other runs.
    pub fn add(&mut self, others: &Self) {
        for (shape, new) in &others.0 {
            let none = ErrorTally { runs: 0, count: 0, unprovoked: 0, ..new.clone() };
            let old = self.0.entry(shape.clone()).or_insert(none);
            let (runs, count) = (old.runs + new.runs, old.count + new.count);
            let (unprovoked, first) =
                (old.unprovoked + new.unprovoked, if new.seed < old.seed { new } else { &*old });
            *old = ErrorTally { runs, count, unprovoked, ..first.clone() };
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A line for each group, first those that need no fault, then those of the most runs.
    pub fn lines(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.0.values());
        all.order_by(|seen| Reverse((seen.unprovoked, seen.runs, seen.count)));
        let line =
            |ErrorTally { title, first, seed, runs, count: number, unprovoked }: &ErrorTally| {
                let (number, runs) = (count(*number), counted(*runs, "runs"));
                let calm =
                    (*unprovoked > 0).then(|| format!(", in {unprovoked} with no fault before"));
                let calm = calm.unwrap_or_default();
                format!("{number} in {runs}{calm}: {title} (seed {seed}: {first})")
            };
        all.into_iter().map(line).collect()
    }

    /// The first of these lines for a terminal, indented below a heading.
    pub fn text(&self) -> String {
        const SHOWN_MAX: usize = 10;
        let lines = wrack_plain_text::text::first_few(self.lines(), SHOWN_MAX);
        let heading = (!self.is_empty()).then(|| "  errors and warnings:".to_owned());
        let lines = heading.into_iter().chain(lines.iter().map(|line| format!("    {line}")));
        wrack_plain_text::human::document(lines.collect())
    }
}

/// The warnings of a run, which a sweep would otherwise hide if the run is valid.
fn warnings(run: &Run) -> impl Iterator<Item = (String, ErrorTally)> {
    let notes = run.events.iter().filter_map(Event::note);
    notes.filter(|note| note.severity() == Severity::Warning).map(|warning| {
        let tally = ErrorTally {
            title: note::title(warning),
            first: note::details(warning).unwrap_or_default(),
            seed: run.whole_seed(),
            runs: 1,
            count: 1,
            unprovoked: 0,
        };
        (warning.key().to_owned(), tally)
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::event::{EventKind, Note};

    use super::{ErrorTally, Event, Run, SweepErrors};

    #[test]
    fn a_warning_is_recognised_by_its_type_and_not_by_its_words() {
        let lines = |note: Note| {
            let events = vec![Event { ns: 0, node: 0, kind: EventKind::Note(note) }];
            SweepErrors::from_run(&Run { events, ..Run::default() }).lines()
        };
        assert_eq!(
            lines(Note::RacesNotSearched { code: "Ruby".into() }),
            ["1 in 1 run: not searched for races in memory (seed 0: Ruby)"]
        );
        assert!(lines("not searched for races in memory: Ruby".into()).is_empty());
    }

    #[test]
    fn the_first_seed_is_the_example_in_any_order() {
        let of = |seed: u64| {
            let (title, first) = (format!("no order {seed}"), "on n1".into());
            let seen = ErrorTally {
                title,
                first,
                seed: seed.into(),
                runs: 1,
                count: seed,
                unprovoked: seed % 2,
            };
            SweepErrors([("no order #".into(), seen)].into())
        };
        for seeds in [[2, 5], [5, 2]] {
            let mut all = SweepErrors::default();
            seeds.iter().for_each(|seed| all.add(&of(*seed)));
            assert_eq!(
                all.lines(),
                ["7 in 2 runs, in 1 with no fault before: no order 2 (seed 2: on n1)"]
            );
        }
    }
}
