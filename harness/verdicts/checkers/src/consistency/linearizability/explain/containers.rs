//! Contradictions that are possible in every container.

use wrack_history::duration::seconds;
use wrack_history::{Conflict, Operation, Outcome, Value};

use super::{Explainer, Explanation, explanation};
use crate::consistency::linearizability::containers::{is_insertion, is_removal};
use crate::explanation::Wording;
use crate::support::words::{done_at, list, within};

/// A value of the small part, with its only insertion and its only known removal.
#[derive(Clone, Copy)]
pub(super) struct Stay<'a> {
    pub value: &'a Value,
    /// `None` for an initial value.
    pub insertion: Option<&'a Operation>,
    /// `None` if no known removal returned it.
    pub removal: Option<&'a Operation>,
}

impl<'a> Stay<'a> {
    /// The events between which it is certainly inside.
    pub(crate) fn presence(&self) -> (u64, u64) {
        (
            self.insertion.map_or(0, |insertion| insertion.effect_by().index),
            self.removal.map_or(u64::MAX, |removal| removal.invoke.index),
        )
    }

    pub fn operations(&self) -> impl Iterator<Item = &'a Operation> + use<'a> {
        self.insertion.into_iter().chain(self.removal)
    }
}

impl<'a> Explainer<'a> {
    /// Contradictions that do not depend on the order of the container.
    pub(super) fn container(&self) -> Option<Explanation<'a>> {
        self.came_from_nowhere().or_else(|| self.came_out_twice()).or_else(|| self.never_empty())
    }

    fn removals(&self) -> impl Iterator<Item = &'a Operation> + use<'a> {
        self.small.iter().filter(|operation| is_removal(operation))
    }

    fn is_inside_at_first(&self, value: &Value) -> bool {
        self.initial.as_list().is_some_and(|values| values.contains(value))
    }

    /// Whether the part contains a removal with an unknown result.
    fn has_takes(&self) -> bool {
        self.small.iter().any(|operation| operation.is_info() && !is_insertion(operation))
    }

    /// The stays of the small part whose values were inserted once, and removed at most once.
    pub(super) fn stays(&self) -> Vec<Stay<'a>> {
        let insertions = self.small.iter().filter(|operation| is_insertion(operation));
        let at_first = self.initial.as_list().unwrap_or_default().iter();
        let all = at_first.map(|value| (value, None));
        let all: Vec<(&'a Value, Option<&'a Operation>)> =
            all.chain(insertions.map(|one| (&one.argument, Some(one)))).collect();
        let once = |value: &Value| all.iter().filter(|(other, _)| *other == value).count() == 1;
        let stay = |(value, insertion): &(&'a Value, Option<&'a Operation>)| {
            let mut removals = self.removals().filter(|one| one.result == **value);
            let removal = removals.next();
            let stay = Stay { value, insertion: *insertion, removal };
            (once(value) && removals.next().is_none()).then_some(stay)
        };
        all.iter().filter_map(stay).collect()
    }

    fn came_from_nowhere(&self) -> Option<Explanation<'a>> {
        self.removals().filter(|removal| !self.is_inside_at_first(&removal.result)).find_map(
            |removal| {
                let value = &removal.result;
                let inserts = |one: &&&Operation| is_insertion(one) && one.argument == *value;
                let late = |one: &&Operation| one.outcome == Outcome::Fail || removal.precedes(one);
                if !self.whole.iter().filter(inserts).all(late) {
                    return None;
                }
                let insertion = self.whole.iter().find(inserts).copied();
                let why = match insertion {
                    None => format!("no client inserted {value}"),
                    Some(one) => self.failed_or_late(one),
                };
                let text = Wording::new(
                    "Unexpected element",
                    format!("{}, but {why}", self.sentence(removal)),
                );
                explanation(
                    text,
                    Conflict::new(removal, insertion),
                    [removal].into_iter().chain(insertion),
                )
            },
        )
    }

    fn came_out_twice(&self) -> Option<Explanation<'a>> {
        let (one, other) = self.pairs().find(|(one, other)| {
            is_removal(one) && is_removal(other) && one.result == other.result
        })?;
        let value = &one.result;
        let puts_in = |one: &&&Operation| {
            is_insertion(one) && one.argument == *value && one.outcome != Outcome::Fail
        };
        let insertions: Vec<&Operation> = self.whole.iter().filter(puts_in).copied().collect();
        let whence = match insertions.as_slice() {
            [] => "it was inserted only once, as an initial value".to_owned(),
            [insertion] if !self.is_inside_at_first(value) => {
                format!("{} is its only insertion", self.noun(insertion))
            }
            _ => return None,
        };
        let text = Wording::new(
            "Duplicate delivery",
            format!(
                "{value}{} was returned to {} and again to {}",
                within(one),
                self.names.client(one),
                self.names.client(other)
            ),
        )
        .with_proof(whence);
        explanation(
            text,
            Conflict::of_rivals(one, other),
            insertions.into_iter().chain([one, other]),
        )
    }

    fn never_empty(&self) -> Option<Explanation<'a>> {
        let finds_nothing = |one: &&Operation| {
            one.is_ok() && one.result.is_nil() && one.argument.is_nil() && !is_insertion(one)
        };
        let mut empties = self.small.iter().filter(finds_nothing);
        empties.find_map(|empty| self.inside_throughout(empty, &self.stays(), "something"))
    }

    /// A text if one of these stays, or several in sequence, lasted as long as the operation did.
    pub(super) fn inside_throughout(
        &self,
        during: &'a Operation,
        stays: &[Stay<'a>],
        what: &str,
    ) -> Option<Explanation<'a>> {
        if self.has_takes() {
            return None;
        }
        let cover = cover(stays, (during.invoke.index, during.complete.index))?;
        let text = match cover.as_slice() {
            [stay] => Wording::new(
                "Skipped element",
                format!(
                    "{}, but {}, and {}",
                    self.sentence(during),
                    self.was_put_in_before(stay),
                    self.was_not_removed_before(stay)
                ),
            ),
            stays => {
                let spans: Vec<String> = stays.iter().map(|stay| self.presence(stay)).collect();
                Wording::new(
                    "Skipped element",
                    format!("{}, but {what} was present the whole time", self.sentence(during)),
                )
                .with_proof(list(&spans))
            }
        };
        let operations = cover.iter().flat_map(Stay::operations);
        explanation(text, Conflict::new(during, cover[0].insertion), operations.chain([during]))
    }

    fn was_put_in_before(&self, stay: &Stay<'_>) -> String {
        match stay.insertion {
            Some(insertion) => self.completed(insertion),
            None => format!("{} was present initially", stay.value),
        }
    }

    pub(super) fn was_not_removed_before(&self, stay: &Stay<'_>) -> String {
        match stay.removal {
            Some(removal) => self.failed_or_late(removal),
            None => format!("no client had removed {}", stay.value),
        }
    }

    /// The time during which a value was certainly inside.
    pub(super) fn presence(&self, stay: &Stay<'_>) -> String {
        let from = match stay.insertion {
            Some(insertion) => format!("from {}", done_at(self.full(insertion))),
            None => "from the beginning".to_owned(),
        };
        match stay.removal {
            Some(removal) => {
                format!("{} {from} to {}", stay.value, seconds(self.full(removal).invoke.ns))
            }
            None => format!("{} {from} on", stay.value),
        }
    }
}

/// As few of these stays as cover all the time between two events, if they do.
pub(super) fn cover<'a>(stays: &[Stay<'a>], (from, to): (u64, u64)) -> Option<Vec<Stay<'a>>> {
    let mut cover = Vec::new();
    let mut covered = from;
    while covered < to {
        let begun = stays.iter().filter(|stay| stay.presence().0 <= covered);
        let longest = begun.max_by_key(|stay| stay.presence().1)?;
        if longest.presence().1 <= covered {
            return None;
        }
        covered = longest.presence().1;
        cover.push(*longest);
    }
    Some(cover)
}
