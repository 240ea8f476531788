//! A value that an update computed from an outdated one. No result shows which change it skipped, but the effects do.

use wrack_history::{Fact, Operation, Value};

use super::conclusion::Conclusion;
use super::flow::StepId;
use super::overwritten::blind_write;
use super::tracer::Tracer;

/// A change that took effect.
#[derive(Clone, Copy)]
struct Version<'a> {
    step: StepId,
    fact: &'a Fact,
    change: &'a Operation,
    position: u64,
    value: &'a Value,
}

impl Version<'_> {
    /// Whether this is an update that cannot have started from the value before it.
    fn skips(&self, before: &Self) -> bool {
        if self.position <= before.position {
            return false;
        }
        let argument = &self.change.argument;
        match self.change.function.as_str() {
            "increment" => {
                let sum = argument.as_integer().zip(before.value.as_integer());
                sum.is_some_and(|(amount, old)| amount.checked_add(old) != self.value.as_integer())
            }
            "cas" => argument
                .as_pair()
                .is_some_and(|(old, new)| new == self.value && old != before.value),
            _ => false,
        }
    }
}

/// Finds the first update before an answer that did not continue the value before it, and the read that it relied on.
pub(super) fn follow<'a>(tracer: &Tracer<'a>, answer: &'a Operation) -> Option<Conclusion> {
    let flow = tracer.flow;
    let source = flow.visits(answer).pop()?;
    let version = |(step, fact): (StepId, &'a Fact)| {
        let Fact::Effect { operation, key, value, position } = fact else { return None };
        if *key != answer.key {
            return None;
        }
        let change = tracer.operation(*operation)?;
        Some(Version { step, fact, change, position: *position, value })
    };
    let versions =
        Vec::from_iter(flow.facts_of(source.node, ..=source.answered).filter_map(version));
    // A wrong sum stays in a counter, but the next write replaces a register's value.
    let matters = |wrong: &Version<'_>| {
        wrong.change.function == "increment" || tracer.anomaly.operations.contains(&wrong.change.id)
    };
    let mut pairs = versions.windows(2).map(|pair| (pair[0], pair[1]));
    let (before, wrong) = pairs.find(|(before, next)| next.skips(before) && matters(next))?;
    let write = flow.delivery(wrong.change.id, source.node, wrong.step)?;
    let conclusion = blind_write(tracer, write, before.step, Some(before.change.id))?;
    let mut steps = tracer.blank();
    steps.show_answer(answer, &source);
    for version in [before, wrong] {
        steps.show_fact(version.step, version.fact);
        steps.include_operation(version.change, wrong.step);
    }
    Some(conclusion.showing(steps))
}
