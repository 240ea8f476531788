//! Calls the clients in explanations by the names that the file gave them.
//!
//! Checkers know only processes, which are numbers, and all write them as `process 3`. Replacing
//! these words afterwards covers every checker, including those of users.

use std::collections::BTreeMap;

use wrack_history::check::{CLIENTS, Check};
use wrack_history::{SmolStr, Value};

const PROCESS: &str = "process ";

/// Replaces processes by their clients in all sentences of the judgements.
pub(super) fn name(check: &mut Check) {
    let names = names(check);
    // Reports find the name of a client by its session.
    if names.keys().copied().eq(0..names.len() as i64) {
        check.run.nodes = names.values().cloned().collect();
        check.run.clients = names.len() as u32;
    }
    if check.run.judgements.iter().all(|one| one.anomalies.is_empty() && one.reason.is_none()) {
        return;
    }
    let clients = clients(check, &names);
    if clients.is_empty() {
        return;
    }
    let rename = |text: &mut SmolStr| *text = named(text, &clients).into();
    for judgement in &mut check.run.judgements {
        judgement.reason = judgement.reason.as_ref().map(|reason| named(reason, &clients));
        for anomaly in &mut judgement.anomalies {
            anomaly.explanation = named(&anomaly.explanation, &clients);
            if let Some(found) = &mut anomaly.counterexample {
                found.operations.iter_mut().for_each(|step| rename(&mut step.text));
                found.cycle.iter_mut().for_each(|link| rename(&mut link.text));
            }
        }
    }
}

/// The name of each session that has one.
fn names(check: &Check) -> BTreeMap<i64, SmolStr> {
    let said = check.assumed.iter().filter(|said| said.name == CLIENTS);
    let name = |pair: &Value| match pair.as_pair()? {
        (Value::Integer(session), Value::Text(name)) => Some((*session, name.clone())),
        _ => None,
    };
    said.filter_map(|said| said.value.as_list()).flatten().filter_map(name).collect()
}

/// The client of each process that the file calls otherwise: by a name, or by the number that it had
/// before an operation with unknown outcome.
fn clients(check: &Check, names: &BTreeMap<i64, SmolStr>) -> BTreeMap<u32, String> {
    let goes_on =
        check.assumed.iter().any(|said| said.name == "processes" && said.value == "go-on".into());
    let mut clients = BTreeMap::new();
    for one in check.run.history.operations.iter().filter(|_| goes_on || !names.is_empty()) {
        clients.entry(one.process).or_insert_with(|| match names.get(&one.session.into()) {
            Some(name) if name.contains(char::is_alphabetic) => name.to_string(),
            Some(name) => format!("{PROCESS}{name}"),
            None => format!("{PROCESS}{}", one.session),
        });
    }
    clients
}

/// A sentence with clients in place of processes. Values in quotation marks stay as they are.
fn named(text: &str, clients: &BTreeMap<u32, String>) -> String {
    let mut parts = text.split(PROCESS);
    let mut named = parts.next().unwrap_or_default().to_owned();
    let mut quotes: usize = named.matches('"').count();
    for part in parts {
        let (number, rest) = part.split_at(part.bytes().take_while(u8::is_ascii_digit).count());
        let client = number.parse().ok().and_then(|process| clients.get(&process));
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
        let clients = [(1, "eu-1".to_owned()), (12, "process 1".to_owned())].into();
        assert_eq!(
            super::named("process 1 read \"process 1\" by process 12, not process 3", &clients),
            "eu-1 read \"process 1\" by process 1, not process 3"
        );
    }
}
