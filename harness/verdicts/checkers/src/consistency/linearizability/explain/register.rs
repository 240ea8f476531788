//! Contradictions in a register.

use wrack_history::{Conflict, Operation, Outcome, Value};

use super::{Explainer, Explanation, explanation};
use crate::explanation::Wording;
use crate::phrase::{call, is_read};
use crate::support::register::{found, is_ok_read, is_refused, left};
use crate::support::words::{done_at, on, short, stale_kind};

impl<'a> Explainer<'a> {
    pub(super) fn register(&self) -> Option<Explanation<'a>> {
        self.found_came_from_nowhere()
            .or_else(|| self.found_came_from_the_future())
            .or_else(|| self.twice_from_one_value())
            .or_else(|| self.overwritten())
            .or_else(|| self.went_back())
            .or_else(|| self.overwritten_by_effects())
            .or_else(|| self.came_back())
            .or_else(|| self.refused_for_nothing())
    }

    /// Operations that certainly found a value, with the value.
    fn finders(&self) -> impl Iterator<Item = (&'a Operation, &'a Value)> {
        let finder = |operation: &'a Operation| Some((operation, found(operation)?));
        self.small.iter().filter_map(finder)
    }

    /// The operations of the small part that may have left a value.
    fn writers(&self, value: &Value) -> Vec<&'a Operation> {
        let writes = |operation: &&Operation| left(operation) == Some(value);
        self.small.iter().filter(writes).collect()
    }

    /// The only writer of a value; `Some(None)` if it is the initial one.
    fn writer(&self, value: &Value) -> Option<Option<&'a Operation>> {
        match self.writers(value).as_slice() {
            [] if value == self.initial => Some(None),
            [writer] if value != self.initial => Some(Some(writer)),
            _ => None,
        }
    }

    fn found_came_from_nowhere(&self) -> Option<Explanation<'a>> {
        let nowhere = |(_, value): &(&Operation, &Value)| {
            let writes = |operation: &&&Operation| left(operation) == Some(value);
            let mut writers = self.whole.iter().filter(writes);
            *value != self.initial && writers.all(|writer| writer.outcome == Outcome::Fail)
        };
        let (finder, value) = self.finders().find(nowhere)?;
        let failed = self.whole.iter().find(|operation| left(operation) == Some(value));
        let declined = self.whole.iter().find(|operation| {
            operation.function == "cas"
                && operation.result == false.into()
                && operation.argument.as_pair().is_some_and(|(_, new)| new == value)
        });
        let why = match (failed, declined) {
            (Some(failed), _) => format!("but {} had failed", call(failed)),
            (None, Some(declined)) => format!("but {} had been refused", call(declined)),
            (None, None) => format!("but no client wrote {value} there"),
        };
        let shown = [Some(finder), failed.or(declined).copied()];
        explanation(
            Wording::new("Unwritten value", format!("{}, {why}", self.sentence(finder))),
            Conflict::new(finder, failed.or(declined).copied()),
            shown.into_iter().flatten(),
        )
    }

    fn found_came_from_the_future(&self) -> Option<Explanation<'a>> {
        self.finders().find_map(|(finder, value)| {
            let writer = self.writer(value)?.filter(|writer| finder.precedes(writer))?;
            let (why, others) = (self.failed_or_late(writer), self.others(Some(writer), value));
            let text = Wording::new(
                "Read from the future",
                format!("{}, but {why}", self.sentence(finder)),
            );
            let proof = if others.is_empty() {
                others
            } else {
                format!("{}{others}", self.names.told(self.full(finder)))
            };
            explanation(text.with_proof(proof), Conflict::between(finder, writer), [finder, writer])
        })
    }

    fn twice_from_one_value(&self) -> Option<Explanation<'a>> {
        let changes = |operation: &Operation| operation.function == "cas";
        let twice = |(a, b): &(&Operation, &Operation)| {
            changes(a) && changes(b) && found(a).is_some() && found(a) == found(b)
        };
        let (a, b) = self.pairs().find(twice)?;
        let value = found(a)?;
        let writer = self.writer(value)?;
        let whence = match writer {
            Some(writer) => format!(
                "{} is the only operation that wrote it{}",
                self.noun(writer),
                self.others(Some(writer), value)
            ),
            None => "that is the initial value, and no client wrote it again".to_owned(),
        };
        let text = Wording::new(
            "Lost update",
            format!("{} and {}{} both succeeded", self.noun(a), self.noun(b), on(a)),
        )
        .with_proof(format!("both replaced {value}, but {whence}"));
        explanation(text, Conflict::of_rivals(a, b), [a, b].into_iter().chain(writer))
    }

    fn overwritten(&self) -> Option<Explanation<'a>> {
        self.finders().find_map(|(finder, value)| {
            let writer = self.writer(value)?;
            let overwrites = |change: &&Operation| {
                left(change).is_some_and(|other| other != value)
                    && change.precedes(finder)
                    && writer.is_none_or(|writer| writer.precedes(change))
            };
            let change = self.small.iter().find(overwrites)?;
            // A cas that found another value did not replace this one itself.
            let what = match found(self.full(change)).filter(|other| *other != value) {
                Some(other) => format!("had already replaced {}", short(other)),
                None => format!("had overwritten {}", short(value)),
            };
            let changed = match left(change)? {
                Value::Nil if change.function == "delete" => "deleted".to_owned(),
                newer if value.is_nil() => format!("set to {}", short(newer)),
                newer => format!("overwritten with {}", short(newer)),
            };
            let finder_in_full = self.full(finder);
            let text = Wording::new(
                stale_kind(finder_in_full),
                format!(
                    "{} after {} had been {changed}",
                    self.sentence(finder),
                    if is_read(finder_in_full) { "it" } else { "the value" }
                ),
            )
            .with_proof(format!(
                "{}, but {} {what} at {}{}",
                self.names.told(finder_in_full),
                self.names.noun(self.full(change)),
                done_at(self.full(change)),
                self.others(writer, value)
            ));
            explanation(
                text,
                Conflict::between(finder, change),
                [finder, change].into_iter().chain(writer),
            )
        })
    }

    /// The end of a sentence: other operations left the same value, but make no difference.
    /// Shrinking removes each operation that could observe them without them.
    fn others(&self, writer: Option<&Operation>, value: &Value) -> String {
        let Some(writer) = writer else { return String::new() };
        let same = |other: &&&Operation| {
            left(other) == Some(value) && other.id != writer.id && other.outcome != Outcome::Fail
        };
        match self.whole.iter().filter(same).count() {
            0 => String::new(),
            1 => format!("; the other change to {value} came too late, or was overwritten too"),
            count => format!(
                "; the {count} other changes to {value} came too late, or were overwritten too"
            ),
        }
    }

    /// One operation found a newer value before another one found an older value.
    fn went_back(&self) -> Option<Explanation<'a>> {
        self.finders().find_map(|(finder, value)| {
            let writer = self.writer(value)?;
            let newer = |(other, newer): &(&Operation, &Value)| {
                let older = |writer: &Operation| {
                    self.writer(newer).flatten().is_some_and(|newer| {
                        writer.precedes(newer)
                            || found(self.full(newer)) == Some(value)
                            || writer.precedes(other) && self.applied.is_before(writer, newer)
                    })
                };
                *newer != value && other.precedes(finder) && writer.is_none_or(older)
            };
            let (other, newer) = self.finders().find(newer)?;
            let text = Wording::new(
                stale_kind(self.full(finder)),
                format!(
                    "{} after {} had already seen the newer value {}",
                    self.sentence(finder),
                    self.names.client(other),
                    short(newer)
                ),
            )
            .with_proof(format!(
                "{}, but the newer value was returned at {}{}",
                self.names.told(self.full(finder)),
                done_at(self.full(other)),
                self.others(writer, value)
            ));
            let newer = self.writer(newer).flatten();
            let operations = [finder, other].into_iter().chain(writer).chain(newer);
            let told = explanation(text, Conflict::between(finder, other), operations)?;
            Some(Explanation { at_ns: Some(self.full(finder).complete.ns), ..told })
        })
    }

    /// Two writes overlap, but the nodes recorded their order, and an operation found the older value after both.
    fn overwritten_by_effects(&self) -> Option<Explanation<'a>> {
        let reads = self.small.iter().map(|read| self.full(read)).filter(|read| is_ok_read(read));
        let stale =
            reads.filter_map(|read| Some((read, self.applied.missed_write(self.whole, read)?)));
        let (read, change) = stale.min_by_key(|(read, _)| read.complete)?;
        let text = Wording::new(
            "Stale read",
            format!(
                "{} after it had been overwritten with {}",
                self.names.sentence(read),
                short(left(change)?)
            ),
        );
        let proof = format!(
            "{}, but the nodes had applied {} after the write of {}, and it had completed at {}",
            self.names.told(read),
            self.names.noun(change),
            short(&read.result),
            done_at(change),
        );
        let told = explanation(
            text.with_proof(proof),
            Conflict::between(read, change),
            self.small.iter().chain([change]),
        )?;
        Some(Explanation { at_ns: Some(read.complete.ns), ..told })
    }

    /// A written value was found again after another one. Nothing shows which value is newer, so either result may be the stale one.
    fn came_back(&self) -> Option<Explanation<'a>> {
        self.finders().find_map(|(finder, value)| {
let writer = self.writer(value)??;
let is_between = |(other, found): &(&Operation, &Value)| *found != value && writer.precedes(other) && other.precedes(finder);
let (other, found) = self.finders().find(is_between)?;
let text = Wording::new("Conflicting reads", format!("{} and then {}, although {} had completed before both", self.sentence(other), self.sentence(finder), self.noun(writer))).with_proof(format!("they ended at {} and {}; one of them found a stale value, but the history does not \
         show whether {} or {} was written last{}", done_at(self.full(other)), done_at(self.full(finder)), short(found), short(value), self.others(Some(writer), value)));
let operations = [finder, other, writer].into_iter().chain(self.writer(found).flatten());
explanation(text, Conflict::of_rivals(other, finder), operations)
})
    }

    /// A cas was refused although the register had the expected value all the time.
    fn refused_for_nothing(&self) -> Option<Explanation<'a>> {
        let refused = self.small.iter().find(|operation| is_refused(operation))?;
        let (expected, _) = refused.argument.as_pair()?;
        let writer = self.whole.iter().copied().find(|writer| {
            let others = self.whole.iter().filter(|other| {
                let differs = left(other).is_some_and(|value| value != expected);
                differs && other.outcome != Outcome::Fail
            });
            let apart = |other: &Operation| other.precedes(writer) || refused.precedes(other);
            left(writer) == Some(expected)
                && writer.precedes(refused)
                && others.into_iter().all(|other| apart(other))
        })?;
        let text = Wording::new(
            "Wrongly refused",
            format!("{}, although the value was {expected}", self.sentence(refused)),
        )
        .with_proof(format!(
            "{} had completed at {}, and no other write could have come in between",
            self.names.noun(writer),
            done_at(writer)
        ));
        explanation(text, Conflict::between(refused, writer), [refused, writer])
    }
}
