//! Violations that no client sees: the fact that breaks the guarantee, and the earlier fact that it contradicts.

use wrack_checkers::{Code, EXIT, phrase, replica_value};
use wrack_history::conflict::Exhibit;
use wrack_history::diagram::{Row, Tone};
use wrack_history::fact::place;
use wrack_history::{Fact, FactRecord, Operation, SmolStr};
use wrack_plain_text::diagram::{Priority, Stage, expected, operations};
use wrack_plain_text::fact::{self, Tense};
use wrack_plain_text::{members, text};

use super::Builder;

impl<'a> Builder<'a> {
    pub(super) fn add_witness(&mut self) {
        if self.anomaly.code == EXIT {
            return self.add_exit();
        }
        let Some(conflict) = self.anomaly.conflict.as_deref() else { return };
        let Some(Exhibit::Fact(witness)) = &conflict.offending else { return };
        let earlier = match &conflict.contradicted {
            Some(Exhibit::Fact(earlier)) => Some(earlier),
            _ => None,
        };
        let is_repeat = earlier.is_some_and(|earlier| {
            self.anomaly.code == Code::Dup && earlier.fact.operation() == witness.fact.operation()
        });
        let label = self.fact_label(witness) + if is_repeat { " again" } else { "" };
        let expected = self.expected(witness, earlier);
        let expected =
            expected.unwrap_or_else(|| expected::of_guarantee(self.timeline.run, self.anomaly));
        if let Some(earlier) = earlier {
            self.add_fact(Priority::Essential, earlier);
        }
        let row = Row::note(witness.ns, witness.node, label).violating(expected);
        // The mistake in a merge says how it went wrong, and the violation shows the values.
        let is_explained_merge = matches!(witness.fact, Fact::Delivered { .. })
            && self.draft.rows().any(|row| row.tone == Tone::Mistake);
        if is_explained_merge || earlier.is_some_and(|earlier| earlier.ns == witness.ns) {
            self.draft.add_distinct(Priority::Essential, Stage::State, row);
        } else {
            self.draft.add(Priority::Essential, Stage::State, row);
        }
    }

    fn add_exit(&mut self) {
        let run = self.timeline.run;
        let exit = run.events.iter().rfind(|event| {
            event.exit().is_some()
                && event.ns <= self.at_ns
                && self.anomaly.nodes.contains(&event.node)
        });
        let Some(exit) = exit else { return };
        let row = Row::note(exit.ns, exit.node, members::predicate(exit).unwrap_or_default());
        let row = row.violating(expected::of_guarantee(run, self.anomaly));
        self.draft.add(Priority::Essential, Stage::State, row);
    }

    fn add_fact(&mut self, priority: Priority, record: &FactRecord) {
        let row = Row::note(record.ns, record.node, self.fact_label(record));
        self.draft.add(priority, Stage::State, row);
    }

    /// What the earlier fact required of the witness, if that says more than the rule of the guarantee.
    fn expected(&self, witness: &FactRecord, earlier: Option<&FactRecord>) -> Option<String> {
        let earlier = earlier?;
        let words = match &earlier.fact {
            Fact::Effect { .. } if self.anomaly.code == Code::Dup => "only once".into(),
            Fact::Effect { .. } if self.anomaly.code == Code::Ord => {
                format!("before {}", phrase::call(self.operation(earlier)?))
            }
            Fact::Accepted { epoch, writer, .. } => {
                format!("a rejection: {} has epoch {}", self.timeline.name(*writer), place(*epoch))
            }
            Fact::Delivered { key, .. } if earlier.node == witness.node => {
                format!("{}, as before", self.replica_value(earlier, key)?)
            }
            Fact::Delivered { key, .. } => {
                let other = self.timeline.name(earlier.node);
                // Either replica may be the wrong one.
                format!("both to agree, but {other} has {}", self.replica_value(earlier, key)?)
            }
            Fact::Durable { version, .. } => format!("version {version} or newer"),
            Fact::Appended { .. } => "to wait for an entry of its own term".into(),
            Fact::Voted { .. } => "one vote per term".into(),
            Fact::Role { role, .. } => format!("one {} per term", text::label(role)),
            Fact::Committed { .. } => "its log to have every committed entry".into(),
            _ => return None,
        };
        Some(format!("expected {words}"))
    }

    /// The operation that a fact is about; for a merge, its last update.
    fn operation(&self, record: &FactRecord) -> Option<&'a Operation> {
        let id = match &record.fact {
            Fact::Delivered { updates, .. } => updates.last()?.operation,
            other => other.operation()?,
        };
        self.timeline.run.history.operation(id)
    }

    fn replica_value(&self, record: &FactRecord, key: &SmolStr) -> Option<String> {
        let timeline = self.timeline;
        let value =
            replica_value(&timeline.run.history, timeline.facts, record.node, key, record.ns)?;
        Some(operations::value(&value))
    }

    /// A fact in a few words, and for a merge the value that it gave.
    pub(super) fn fact_label(&self, record: &FactRecord) -> String {
        let label = fact::brief(record, self.timeline.run, Tense::Present);
        let Fact::Delivered { key, .. } = &record.fact else { return label };
        let value = self.replica_value(record, key);
        label
            + &value.map(|value| format!(": {}", phrase::binding(key, &value))).unwrap_or_default()
    }
}
