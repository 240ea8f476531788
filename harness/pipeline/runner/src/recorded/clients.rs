//! The names that a file gave its clients.

use std::collections::BTreeMap;

use wrack_checkers::Names;
use wrack_history::check::{Assumption, CLIENTS};
use wrack_history::{SmolStr, Value};

/// What a file says about its clients.
pub(super) struct Clients {
    /// The name of each session that has one.
    sessions: BTreeMap<i64, SmolStr>,
    /// Whether a client keeps its number after an operation with unknown outcome, although its process changes.
    goes_on: bool,
}

impl Clients {
    pub fn of(assumed: &[Assumption]) -> Self {
        let said = assumed.iter().filter(|said| said.name == CLIENTS);
        let name = |pair: &Value| match pair.as_pair()? {
            (Value::Integer(session), Value::Text(name)) => Some((*session, name.clone())),
            _ => None,
        };
        let goes_on = |said: &Assumption| said.name == "processes" && said.value == "go-on".into();
        Self {
            sessions: said
                .filter_map(|said| said.value.as_list())
                .flatten()
                .filter_map(name)
                .collect(),
            goes_on: assumed.iter().any(goes_on),
        }
    }

    /// What explanations call the clients.
    pub fn names(&self) -> Names<'_> {
        if self.goes_on || !self.sessions.is_empty() {
            Names::Sessions(&self.sessions)
        } else {
            Names::Processes
        }
    }

    /// The names by session, where reports look for them. Empty unless the named sessions count from 0 without a gap.
    pub fn nodes(&self) -> Vec<SmolStr> {
        let has_no_gap = self.sessions.keys().copied().eq(0..self.sessions.len() as i64);
        if has_no_gap { self.sessions.values().cloned().collect() } else { Vec::new() }
    }
}
