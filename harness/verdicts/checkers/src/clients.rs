//! Calls the clients in explanations by the names that the rest of the output uses.
//!
//! Checkers know only processes, which are numbers, and all write them as `process 3`. Replacing
//! these words afterwards covers every checker, and costs nothing in a run without findings.

use std::cell::LazyCell;

use rustc_hash::FxHashMap;
use wrack_history::Judgement;

use crate::{Code, Evidence};

/// What checkers write before the number of a process.
pub const PROCESS: &str = "process ";

/// Names the clients of a run, such as `client-3`, in the judgements of built-in checkers.
pub fn name_in_run(judgements: &mut [Judgement], evidence: &Evidence<'_>) {
    let count = evidence.derived.clients;
    let names = &evidence.nodes[evidence.nodes.len().saturating_sub(count as usize)..];
    let clients = LazyCell::new(|| {
        let operations = evidence.history.operations.iter();
        FxHashMap::from_iter(operations.map(|one| (one.process, one.client(count) as usize)))
    });
    let name = |process| Some(names.get(*clients.get(&process)?)?.as_str());
    for judgement in judgements {
        // These quote the tested program, whose processes are not clients.
        let quotes_program = matches!(Code::of(&judgement.code), Code::Assert | Code::Exit);
        if !quotes_program && crate::by_code(&judgement.code).is_some() {
            rename(judgement, &name);
        }
    }
}

/// Replaces each process that has a `name` in all sentences of the judgement.
pub fn rename<'a>(judgement: &mut Judgement, name: &dyn Fn(u32) -> Option<&'a str>) {
    for text in judgement.reason.iter_mut().chain(&mut judgement.observed) {
        *text = named(text, name);
    }
    for anomaly in &mut judgement.anomalies {
        for text in anomaly.proof.iter_mut().chain([&mut anomaly.explanation]) {
            *text = named(text, name);
        }
        let Some(found) = &mut anomaly.counterexample else { continue };
        let steps = found.operations.iter_mut().map(|step| &mut step.text);
        for text in steps.chain(found.cycle.iter_mut().map(|link| &mut link.text)) {
            *text = named(text, name).into();
        }
    }
}

/// A sentence with clients in place of processes. Values in quotation marks stay as they are.
fn named<'a>(text: &str, name: &dyn Fn(u32) -> Option<&'a str>) -> String {
    let mut parts = text.split(PROCESS);
    let mut named = parts.next().unwrap_or_default().to_owned();
    let mut quotes: usize = named.matches('"').count();
    for part in parts {
        let (number, rest) = part.split_at(part.bytes().take_while(u8::is_ascii_digit).count());
        let client = number.parse().ok().and_then(name);
        match client.filter(|_| quotes.is_multiple_of(2)) {
            Some(client) => named.extend([client, rest]),
            None => named.extend([PROCESS, part]),
        }
        quotes += part.matches('"').count();
    }
    named
}

#[cfg(test)]
mod tests {
    #[test]
    fn processes_become_clients_except_inside_of_values() {
        let clients = |process| match process {
            1 => Some("eu-1"),
            12 => Some("process 1"),
            _ => None,
        };
        assert_eq!(
            super::named("process 1 read \"process 1\" by process 12, not process 3", &clients),
            "eu-1 read \"process 1\" by process 1, not process 3"
        );
    }
}
