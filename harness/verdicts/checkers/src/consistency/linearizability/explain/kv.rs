//! Contradictions in a text that operations append to.

use wrack_history::{Conflict, Operation, Outcome, Value};

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    pub(super) fn kv(&self) -> Option<Explanation<'a>> {
        let has = |function: &str| self.small.iter().any(|one| one.function == function);
        if has("cas") || has("delete") {
            return None;
        }
        let appends = self.whole.iter().any(|one| one.function == "append");
        if !appends && !self.texts().any(|(_, text)| text.is_empty()) {
            return self.register();
        }
        self.text_from_nowhere()
            .or_else(|| self.text_from_the_future())
            .or_else(|| self.texts_part())
            .or_else(|| self.change_unseen())
            .or_else(|| self.text_got_shorter())
            .or_else(|| self.texts_in_wrong_order())
    }

    /// Reads of texts, with their results; a missing text is empty.
    fn texts(&self) -> impl Iterator<Item = (&'a Operation, &'a str)> {
        self.ok_reads().filter_map(|read| match &read.result {
            Value::Nil => Some((read, "")),
            Value::Text(text) => Some((read, text.as_str())),
            _ => None,
        })
    }

    /// Operations that write or append a text that is not empty, with the text.
    fn changes(&self) -> impl Iterator<Item = (&'a Operation, &'a str)> {
        let changes = self.small.iter().filter(|one| one.function != "read");
        changes.filter_map(|change| match &change.argument {
            Value::Text(text) if !text.is_empty() => Some((change, text.as_str())),
            _ => None,
        })
    }

    fn is_overwritten(&self) -> bool {
        self.small.iter().any(|one| one.function == "write")
    }

    fn text_from_nowhere(&self) -> Option<Explanation<'a>> {
        let [read] = self.small else {
            return None;
        };
        let (_, found) = self.texts().next()?;
        let failed = self.whole.iter().find(|one| match &one.argument {
            Value::Text(text) => {
                one.outcome == Outcome::Fail && !text.is_empty() && found.contains(text.as_str())
            }
            _ => false,
        });
        let why = match failed {
            Some(failed) => format!("but {} had failed", self.noun(failed)),
            None => "which no combination of writes and appends produces".to_owned(),
        };
        let text = Wording::new("Unwritten value", format!("{}, {why}", self.sentence(read)));
        explanation(
            text,
            Conflict::new(read, failed.copied()),
            [read].into_iter().chain(failed.copied()),
        )
    }

    fn text_from_the_future(&self) -> Option<Explanation<'a>> {
        self.texts().find_map(|(read, found)| {
            let is_told_before = |text: &str| {
                let mut others = self.whole.iter().filter(|other| !read.precedes(other));
                others.any(|other| other.argument == Value::from(text))
            };
            let later = |(change, text): &(&Operation, &str)| {
                read.precedes(change) && found.contains(text) && !is_told_before(text)
            };
            let (change, _) = self.changes().find(later)?;
            let text = Wording::new(
                "Read from the future",
                format!("{}, but {}", self.sentence(read), self.failed_or_late(change)),
            );
            explanation(text, Conflict::between(read, change), [read, change])
        })
    }

    /// Two reads of which neither continues the other.
    fn texts_part(&self) -> Option<Explanation<'a>> {
        if self.is_overwritten() {
            return None;
        }
        self.texts().find_map(|(one, found)| {
            let (other, _) = self.texts().find(|(other, others)| {
                other.id != one.id && !found.starts_with(others) && !others.starts_with(found)
            })?;
            let text = Wording::new(
                "Conflicting reads",
                format!("{}, but {}", self.sentence(one), self.sentence(other)),
            )
            .with_proof(
                "neither value is a prefix of the other, and nothing overwrote the key in \
                     between",
            );
            explanation(
                text,
                Conflict::of_rivals(one, other),
                [one, other].into_iter().chain(self.changes().map(|(change, _)| change)),
            )
        })
    }

    /// Whether every other write had completed before the operation was invoked, so that no write
    /// replaced the text that it left or found.
    fn is_lasting(&self, operation: &Operation) -> bool {
        let mut writes = self.small.iter().filter(|one| one.function == "write");
        writes.all(|write| write.id == operation.id || write.precedes(operation))
    }

    fn change_unseen(&self) -> Option<Explanation<'a>> {
        self.texts().find_map(|(read, found)| {
            let unseen = |(change, text): &(&Operation, &str)| {
                change.precedes(read) && !found.contains(text) && self.is_lasting(change)
            };
            let (change, text) = self.changes().find(unseen)?;
            let text = self.missed(read, format!("\"{text}\""), change);
            let writes = self.small.iter().filter(|one| one.function == "write");
            explanation(text, Conflict::between(read, change), writes.chain([change, read]))
        })
    }

    fn text_got_shorter(&self) -> Option<Explanation<'a>> {
        self.texts().find_map(|(later, found)| {
            let longer = |(earlier, before): &(&Operation, &str)| {
                earlier.precedes(later) && before.len() > found.len() && self.is_lasting(earlier)
            };
            let (earlier, before) = self.texts().find(longer)?;
            let lost = before.strip_prefix(found)?;
            let text = self.lost(later, format!("\"{lost}\""), earlier);
            explanation(
                text,
                Conflict::between(later, earlier),
                [earlier, later].into_iter().chain(self.changes().map(|(change, _)| change)),
            )
        })
    }

    fn texts_in_wrong_order(&self) -> Option<Explanation<'a>> {
        self.texts().find_map(|(read, found)| {
            let appends = |one: &Operation| one.function == "append";
            let place = |one: &Operation| match &one.argument {
                Value::Text(text) => found.find(text.as_str()),
                _ => None,
            };
            let (first, second) = self.pairs().find(|(first, second)| {
                let later = place(first).zip(place(second)).is_some_and(|(a, b)| b < a);
                appends(first) && later && first.precedes(second)
            })?;
            let text = Wording::new(
                "Wrong order",
                format!(
                    "{} found {} before {}, but {}",
                    self.the_read(read),
                    second.argument,
                    first.argument,
                    self.completed_before(first, second)
                ),
            );
            explanation(text, Conflict::between(read, first), [first, second, read])
        })
    }
}
