//! Calls the clients in explanations by the names that the file gave them.

use std::collections::BTreeMap;

use wrack_checkers::clients::{PROCESS, rename};
use wrack_history::check::{CLIENTS, Check};
use wrack_history::{SmolStr, Value};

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
    for judgement in &mut check.run.judgements {
        rename(judgement, &|process| clients.get(&process).map(String::as_str));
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
