//! Contradictions in a set.

use wrack_history::{Conflict, Operation, Outcome, Value};

use super::{Explainer, Explanation, explanation};
use crate::consistency::linearizability::set::{expects, leaves};
use crate::explanation::Wording;

impl<'a> Explainer<'a> {
    pub(super) fn set(&self) -> Option<Explanation<'a>> {
        let phases = |function: &str| matches!(function, "add" | "read");
        if !self.small.iter().all(|operation| phases(&operation.function)) {
            return self.unchanged();
        }
        self.unchanged()
            .or_else(|| self.twice())
            .or_else(|| self.never_added())
            .or_else(|| self.not_found())
            .or_else(|| self.found_and_lost())
            .or_else(|| self.found_out_of_order())
    }

    fn reads(&self) -> impl Iterator<Item = (&'a Operation, &'a [Value])> {
        self.ok_reads().map(|read| (read, read.result.as_list().unwrap_or_default()))
    }

    fn adds(&self) -> impl Iterator<Item = (&'a Operation, &'a Value)> {
        let adds = self.small.iter();
        let adds = adds.filter(|operation| operation.function == "add");
        adds.map(|add| (add, &add.argument))
    }

    /// An operation found an element present or absent, although no operation had made it so.
    fn unchanged(&self) -> Option<Explanation<'a>> {
        self.small.iter().find_map(|finder| {
            let found = expects(finder)?;
            let element = &finder.argument;
            let turns = |one: &Operation| {
                one.argument == *element
                    && leaves(one) == Some(found)
                    && one.outcome != Outcome::Fail
                    && one.id != finder.id
            };
            let apart = |from: &Operation| {
                let mut all = self.whole.iter().filter(|one| turns(one));
                all.all(|one| one.precedes(from) || finder.precedes(one))
            };
            let knows = |one: &&Operation| {
                let after = leaves(one).or_else(|| expects(one));
                one.argument == *element && after == Some(!found) && one.precedes(finder)
            };
            let text = |because: String| {
                let turned = if found { "added" } else { "removed" };
                Wording::new(
                    "Wrong set membership",
                    format!(
                        "{}, although {because} and no client had {turned} it since",
                        self.sentence(finder)
                    ),
                )
            };
            if let Some(known) = self.small.iter().filter(knows).find(|one| apart(one)) {
                let because = match leaves(known) {
                    Some(_) => self.completed(known),
                    None => format!("{} before that", self.sentence(known)),
                };
                return explanation(
                    text(because),
                    Conflict::between(finder, known),
                    [known, finder],
                );
            }
            let at_first = self.initial.as_list().unwrap_or_default().contains(element);
            let mut all = self.whole.iter().filter(|one| turns(one));
            if at_first == found || !all.all(|one| finder.precedes(one)) {
                return None;
            }
            let there = if at_first { "was" } else { "was not" };
            explanation(
                text(format!("{element} {there} there initially")),
                Conflict::alone(finder),
                [finder],
            )
        })
    }

    fn twice(&self) -> Option<Explanation<'a>> {
        self.reads().find_map(|(read, found)| {
            let mut sorted: Vec<&Value> = found.iter().collect();
            sorted.sort();
            let twice = sorted.windows(2).find(|pair| pair[0] == pair[1])?;
            let text = Wording::new(
                "Duplicate element",
                format!("{} found {} twice", self.the_read(read), twice[0]),
            );
            let add = self
                .whole
                .iter()
                .copied()
                .find(|add| add.function == "add" && add.argument == *twice[0]);
            explanation(text, Conflict::new(read, add), [read])
        })
    }

    fn never_added(&self) -> Option<Explanation<'a>> {
        let initial = self.initial.as_list().unwrap_or_default();
        let adds = |element: &Value| {
            let adds = self.whole.iter().copied();
            let element = element.clone();
            adds.filter(move |add| add.function == "add" && add.argument == element)
        };
        self.reads().find_map(|(read, found)| {
            let late = |add: &Operation| add.outcome == Outcome::Fail || read.precedes(add);
            let is_late = |element: &&Value| !initial.contains(element) && adds(element).all(late);
            let element = found.iter().find(is_late)?;
            let why = match adds(element).next() {
                None => "no client added it".to_owned(),
                Some(add) => self.failed_or_late(add),
            };
            let text = Wording::new(
                "Unwritten value",
                format!("{} found {element}, but {why}", self.the_read(read)),
            );
            explanation(
                text,
                Conflict::new(read, adds(element).next()),
                [read].into_iter().chain(adds(element).next()),
            )
        })
    }

    fn not_found(&self) -> Option<Explanation<'a>> {
        self.reads().find_map(|(read, found)| {
            let missing = |(add, element): &(&Operation, &Value)| {
                add.precedes(read) && !found.contains(element)
            };
            let (add, element) = self.adds().find(missing)?;
            explanation(self.missed(read, element, add), Conflict::between(read, add), [add, read])
        })
    }

    fn found_and_lost(&self) -> Option<Explanation<'a>> {
        self.reads().find_map(|(later, found)| {
            let (earlier, element) = self.reads().find_map(|(earlier, before)| {
                let lost = before.iter().find(|element| !found.contains(element))?;
                earlier.precedes(later).then_some((earlier, lost))
            })?;
            let text = self.lost(later, element, earlier);
            let add = self.adds().find(|(_, added)| *added == element);
            explanation(
                text,
                Conflict::between(later, earlier),
                [earlier, later].into_iter().chain(add.map(|(add, _)| add)),
            )
        })
    }

    /// A read found a later element without an earlier one, or each of two reads missed an element
    /// that the other found.
    fn found_out_of_order(&self) -> Option<Explanation<'a>> {
        self.reads()
            .find_map(|(read, found)| {
                let (early, late) = self.adds().find_map(|(early, missing)| {
                    let later = |(late, there): &(&Operation, &Value)| {
                        early.precedes(late) && found.contains(there) && !found.contains(missing)
                    };
                    Some((early, self.adds().find(later)?.0))
                })?;
                let text = Wording::new(
                    "Wrong order",
                    format!(
                        "{} found {} without {}, although {}",
                        self.the_read(read),
                        late.argument,
                        early.argument,
                        self.completed_before(early, late)
                    ),
                );
                explanation(text, Conflict::between(read, early), [early, late, read])
            })
            .or_else(|| self.crossed())
    }

    fn crossed(&self) -> Option<Explanation<'a>> {
        self.reads().find_map(|(one, found)| {
            self.reads().find_map(|(other, others)| {
                let mine = found.iter().find(|element| !others.contains(element))?;
                let theirs = others.iter().find(|element| !found.contains(element))?;
                let text = Wording::new(
                    "Conflicting reads",
                    format!(
                        "{} found {mine} without {theirs}, but {} found {theirs} \
                         without {mine}",
                        self.the_read(one),
                        self.names.client(other)
                    ),
                );
                let both = |(_, element): &(&Operation, &Value)| [mine, theirs].contains(element);
                let adds = self.adds().filter(both).map(|(add, _)| add);
                explanation(
                    text,
                    Conflict::of_rivals(one, other),
                    [one, other].into_iter().chain(adds),
                )
            })
        })
    }
}
