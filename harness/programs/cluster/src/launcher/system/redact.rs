//! Removes the secrets from the record of a run. Results, reports and exports are made of that.
//!
//! The checks that read texts come before this. Those that follow only compare values, and values
//! that differ still do. So a stored history has the same verdict as the true one.

use wrack_history::event::{Event, EventKind};
use wrack_history::fault_detail::FaultDetail;
use wrack_history::rewrite::Rewrite;
use wrack_history::{Fact, History, SmolStr, Value};
use wrack_redaction::{Aliases, Redactor};
use wrack_runner::Record;
use wrack_scenario::System;

use crate::launcher::memoized::memoized;

/// The bytes between hosts stay as they are; [`wrack_wire`] masks what it shows of them.
pub(super) fn redact(record: &mut Record, system: &System) {
    let Record { recording, events, faults, logs, doubts, redactor, .. } = record;
    let mask = memoized(|text| redactor.mask(text));
    redact_history(&mut recording.history, redactor);
    for record in &mut recording.facts {
        if let Fact::AssertionFailed { message, .. } = &mut record.fact {
            message.rewrite(&mask);
        }
    }
    events.iter_mut().filter(|event| !is_named_check(event)).for_each(|event| event.rewrite(&mask));
    for fault in faults {
        if let FaultDetail::DamagedFiles(damages) = &mut fault.detail {
            damages.iter_mut().for_each(|(_, damage)| damage.rewrite(&mask));
        }
    }
    logs.rewrite(&mask);
    doubts.iter_mut().for_each(|doubt| doubt.change_texts(&mask));
    if system.programs.is_some() {
        recording.trace.contents.rewrite(&mask);
    }
}

/// These are masked when they are observed, and their names connect them with their failures.
fn is_named_check(event: &Event) -> bool {
    matches!(
        event.kind,
        EventKind::Assertion(_) | EventKind::Row(_) | EventKind::Sampled(_) | EventKind::TestRun(_)
    )
}

fn redact_history(history: &mut History, redactor: &Redactor) {
    let mut aliases = Aliases::default();
    // What clients write comes from the workload, and is no secret.
    for operation in &history.operations {
        aliases.get(&operation.key, str::to_owned);
        map_texts(&operation.argument, &mut |text| aliases.get(text, str::to_owned).into());
    }
    for operation in &mut history.operations {
        let mut alias =
            |text: &SmolStr| SmolStr::from(aliases.get(text, |text| redactor.mask(text)));
        operation.result = map_texts(&operation.result, &mut alias);
        if let Some(error) = operation.details.as_mut().and_then(|it| it.error.as_mut()) {
            *error = redactor.mask(error).into();
        }
    }
}

fn map_texts(value: &Value, change: &mut dyn FnMut(&SmolStr) -> SmolStr) -> Value {
    match value {
        Value::Text(text) => Value::Text(change(text)),
        // Long lists of numbers are shared, and not copied.
        Value::List(values) if values.iter().any(|value| value.as_integer().is_none()) => {
            Value::list(values.iter().map(|value| map_texts(value, change)))
        }
        other => other.clone(),
    }
}
