//! Contradictions in a list or a log.

use wrack_history::{Conflict, Operation, Outcome, Value};

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    /// `offsets`: whether appends return the offsets of their entries.
    pub(super) fn entries(&self, offsets: bool) -> Option<Explanation<'a>> {
        let twice = if offsets { self.one_offset_twice() } else { None };
        twice
            .or_else(|| self.never_appended())
            .or_else(|| self.appended_too_late())
            .or_else(|| self.entries_moved())
            .or_else(|| self.append_missed())
            .or_else(|| self.got_shorter())
            .or_else(|| self.in_wrong_order())
    }

    fn whole_reads(&self) -> impl Iterator<Item = (&'a Operation, &'a [Value])> {
        let whole = self.ok_reads().filter(|read| read.argument.is_nil());
        whole.map(|read| (read, read.result.as_list().unwrap_or_default()))
    }

    fn appends(&self) -> impl Iterator<Item = &'a Operation> {
        self.small.iter().filter(|one| one.function == "append")
    }

    /// The appends of an entry in the whole history.
    fn appends_of(&self, entry: &'a Value) -> impl Iterator<Item = &'a Operation> {
        self.whole
            .iter()
            .copied()
            .filter(move |one| one.function == "append" && one.argument == *entry)
    }

    fn one_offset_twice(&self) -> Option<Explanation<'a>> {
        let told_one = |one: &Operation| {
            one.is_ok() && one.function == "append" && one.result.as_integer().is_some()
        };
        let (a, b) =
            self.pairs().find(|(a, b)| told_one(a) && told_one(b) && a.result == b.result)?;
        let text = Wording::new(
            "Offset assigned twice",
            format!("{}, and {}", self.sentence(a), self.sentence(b)),
        );
        explanation(text, Conflict::of_rivals(a, b), [a, b])
    }

    fn never_appended(&self) -> Option<Explanation<'a>> {
        let first = self.initial.as_list().unwrap_or_default();
        self.whole_reads().find_map(|(read, found)| {
            let possible = |entry| self.appends_of(entry).any(|one| one.outcome != Outcome::Fail);
            let entry = found.iter().find(|entry| !first.contains(entry) && !possible(entry))?;
            let failed = self.appends_of(entry).next();
            let why = match failed {
                Some(append) => format!("but {} had failed", self.noun(append)),
                None => "but no client appended it".to_owned(),
            };
            let text = Wording::new(
                "Unwritten value",
                format!("{} found {entry}, {why}", self.the_read(read)),
            );
            explanation(text, Conflict::new(read, failed), [read].into_iter().chain(failed))
        })
    }

    fn appended_too_late(&self) -> Option<Explanation<'a>> {
        self.whole_reads().find_map(|(read, found)| {
            let late = |append: &&'a Operation| {
                let initial = self.initial.as_list().unwrap_or_default();
                read.precedes(append)
                    && found.contains(&append.argument)
                    && !initial.contains(&append.argument)
                    && self.appends_of(&append.argument).count() == 1
            };
            let append = self.appends().find(late)?;
            let (entry, why) = (&append.argument, self.failed_or_late(append));
            let text = Wording::new(
                "Read from the future",
                format!("{} found {entry}, but {why}", self.the_read(read)),
            );
            explanation(text, Conflict::between(read, append), [read, append])
        })
    }

    fn entries_moved(&self) -> Option<Explanation<'a>> {
        self.whole_reads().find_map(|(one, found)| {
            let (other, others) = self.whole_reads().find(|(other, others)| {
                other.id != one.id && !found.starts_with(others) && !others.starts_with(found)
            })?;
            let (position, (entry, rival)) =
                found.iter().zip(others).enumerate().find(|(_, (entry, rival))| entry != rival)?;
            let text = Wording::new(
                "Conflicting reads",
                format!(
                    "{} found {entry} at position {position}, but {} found {rival} there",
                    self.the_read(one),
                    self.names.client(other)
                ),
            );
            explanation(text, Conflict::of_rivals(one, other), [one, other])
        })
    }

    fn append_missed(&self) -> Option<Explanation<'a>> {
        self.whole_reads().find_map(|(read, found)| {
            let missed =
                |append: &&Operation| append.precedes(read) && !found.contains(&append.argument);
            let append = self.appends().find(missed)?;
            explanation(
                self.missed(read, &append.argument, append),
                Conflict::between(read, append),
                [append, read],
            )
        })
    }

    fn got_shorter(&self) -> Option<Explanation<'a>> {
        self.whole_reads().find_map(|(later, found)| {
            let longer = |(earlier, before): &(&Operation, &[Value])| {
                earlier.precedes(later) && before.len() > found.len()
            };
            let (earlier, before) = self.whole_reads().find(longer)?;
            let lost = &before[found.len()];
            let text = self.lost(later, lost, earlier);
            let append = self.appends().find(|append| append.argument == *lost);
            explanation(
                text,
                Conflict::between(later, earlier),
                [earlier, later].into_iter().chain(append),
            )
        })
    }

    fn in_wrong_order(&self) -> Option<Explanation<'a>> {
        self.whole_reads().find_map(|(read, found)| {
            let place = |append: &Operation| found.iter().position(|e| *e == append.argument);
            let (first, second) = self.pairs().find(|(first, second)| {
                let both = first.function == "append" && second.function == "append";
                let wrong = match (place(first), place(second)) {
                    (Some(first), Some(second)) => second < first,
                    (None, Some(_)) => true,
                    _ => false,
                };
                both && wrong && first.precedes(second)
            })?;
            let text = Wording::new(
                "Wrong order",
                format!(
                    "{} found {} {} {}, but {}",
                    self.the_read(read),
                    second.argument,
                    if place(first).is_some() { "before" } else { "without" },
                    first.argument,
                    self.completed_before(first, second)
                ),
            );
            explanation(text, Conflict::between(read, first), [first, second, read])
        })
    }
}
