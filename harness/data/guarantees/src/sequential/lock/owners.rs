//! Who owns a lock: clients with names, and sessions that may continue each other.
//!
//! A session that ends with an operation of unknown outcome may continue as one session that
//! begins later, as in Jepsen. The operations of one lock do not show where a session begins and
//! ends, so [`with_sessions`] adds that to the settings of the model.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use wrack_history::{Operation, Value};

use super::part;

/// The setting with `[session, from, name]`: the client that a session names from an event on.
pub(super) const NAMES: &str = "names-of-sessions";
/// The setting with `[session, first, last]` of each session that may be the client of another one.
pub(super) const LIVES: &str = "lives-of-sessions";

/// The settings of a lock, with what the operations on all keys show about their sessions.
pub(crate) fn with_sessions(settings: &[Value], operations: &[Operation]) -> Value {
    let mut sessions = BTreeMap::<u32, Vec<&Operation>>::new();
    operations.iter().for_each(|one| sessions.entry(one.session).or_default().push(one));
    let end = |all: &[&Operation]| all.last().filter(|last| last.is_info()).map(|last| index(last));
    let first_end = sessions.values().filter_map(|all| end(all)).min().unwrap_or(i64::MAX);
    let (mut names, mut lives) = (Vec::new(), Vec::new());
    for (session, all) in &sessions {
        let session = Value::from(i64::from(*session));
        let mut named: Vec<_> = all.iter().filter_map(|one| Some((*one, name(one)?))).collect();
        named.dedup_by_key(|(_, name)| *name);
        for (nth, (operation, name)) in named.into_iter().enumerate() {
            let from = if nth == 0 { 0 } else { index(operation) };
            names.push(Value::list([session.clone(), from.into(), name.clone()]));
        }
        let (first, last) = (index(all[0]), end(all));
        if last.is_some() || first > first_end {
            lives.push(Value::list([session, first.into(), last.unwrap_or(i64::MAX).into()]));
        }
    }
    let tables = [(NAMES, names), (LIVES, lives)].into_iter().filter(|(_, rows)| !rows.is_empty());
    let tables = tables.map(|(setting, rows)| Value::pair(setting.into(), Value::list(rows)));
    Value::list(settings.iter().cloned().chain(tables))
}

fn index(operation: &Operation) -> i64 {
    i64::try_from(operation.invoke.index).unwrap_or(i64::MAX)
}

/// The client that an operation names.
fn name(operation: &Operation) -> Option<&Value> {
    part(&operation.result, "client").or_else(|| part(&operation.argument, "client"))
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Owner {
    Named(Value),
    /// A session, with its first and its last event if it may be the client of another one.
    Session(u32, Option<(i64, i64)>),
}

/// The owners of one lock, by number.
#[derive(Clone, Debug, Default)]
pub(super) struct Owners {
    /// The value of the setting [`NAMES`].
    pub names: Value,
    /// The value of the setting [`LIVES`].
    pub lives: Value,
    numbers: FxHashMap<Owner, u32>,
    all: Vec<Owner>,
}

/// What the steps so far imply about pairs of owners: whether they are one client. It is sorted.
pub(super) type Known = Arc<[(u32, u32, bool)]>;

impl Owners {
    /// The number of the operation's owner.
    pub fn number(&mut self, operation: &Operation) -> u32 {
        let session = operation.session;
        let of_session = || Some(row(&self.names, session, index(operation))?.1);
        let owner = match name(operation).or_else(of_session) {
            Some(name) => Owner::Named(name.clone()),
            None => {
                let life = row(&self.lives, session, i64::MAX);
                let life = life.and_then(|(first, last)| Some((first, last.as_integer()?)));
                Owner::Session(session, life)
            }
        };
        *self.numbers.entry(owner).or_insert_with_key(|owner| {
            self.all.push(owner.clone());
            self.all.len() as u32 - 1
        })
    }

    pub fn show(&self, owner: u32) -> String {
        match &self.all[owner as usize] {
            Owner::Named(name) => name.to_string(),
            Owner::Session(session, _) => format!("session {session}"),
        }
    }

    /// Whether two owners can be one client, if nothing else is known.
    pub fn may_be_one(&self, one: u32, other: u32) -> bool {
        match (&self.all[one as usize], &self.all[other as usize]) {
            (Owner::Session(_, Some(one)), Owner::Session(_, Some(other))) if one != other => {
                one.1 < other.0 || other.1 < one.0
            }
            (Owner::Named(_), Owner::Session(_, life))
            | (Owner::Session(_, life), Owner::Named(_)) => life.is_some(),
            _ => one == other,
        }
    }

    /// What is known if two owners are one client (`same`), or if they are two; `None` if that is
    /// impossible.
    pub fn assume(&self, known: &Known, (one, other): (u32, u32), same: bool) -> Option<Known> {
        if let Some(certain) = self.are_one(known, one, other) {
            return (certain == same).then(|| known.clone());
        }
        let mut more = known.to_vec();
        more.push((one.min(other), one.max(other), same));
        more.sort_unstable();
        Some(more.into())
    }

    /// Whether two owners are one client; `None` if both is possible.
    fn are_one(&self, known: &Known, one: u32, other: u32) -> Option<bool> {
        if one == other || !self.may_be_one(one, other) {
            return Some(one == other);
        }
        let (ones, others) = (client(known, one), client(known, other));
        if ones.contains(&other) {
            return Some(true);
        }
        let differ = |a: u32, b: u32| {
            !self.may_be_one(a, b) || known.binary_search(&(a.min(b), a.max(b), false)).is_ok()
        };
        ones.iter().any(|a| others.iter().any(|b| differ(*a, *b))).then_some(false)
    }
}

/// All owners that are known to be the same client as this one.
fn client(known: &Known, owner: u32) -> Vec<u32> {
    let (mut all, mut next) = (vec![owner], 0);
    while let Some(&owner) = all.get(next) {
        next += 1;
        for &(one, other, same) in known.iter() {
            let partner = if one == owner { other } else { one };
            if same && (one == owner || other == owner) && !all.contains(&partner) {
                all.push(partner);
            }
        }
    }
    all
}

/// The rest of the last row `[session, event, value]` of a sorted table up to this event.
fn row(table: &Value, session: u32, event: i64) -> Option<(i64, &Value)> {
    fn cells(row: &Value) -> Option<(i64, i64, &Value)> {
        let [session, event, value] = row.as_list()? else { return None };
        Some((session.as_integer()?, event.as_integer()?, value))
    }
    let (rows, session) = (table.as_list()?, i64::from(session));
    let is_before = |row: &Value| cells(row).is_some_and(|row| (row.0, row.1) <= (session, event));
    let (of, from, value) = cells(rows[..rows.partition_point(is_before)].last()?)?;
    (of == session).then_some((from, value))
}
