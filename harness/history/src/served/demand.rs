//! What a history does not show about the load: when operations were due, and which never started.
//!
//! A result stores it as the custom fact `wrack.demand`, a list of the four parts of [`Demand`].

use std::collections::BTreeMap;

use smol_str::SmolStr;

use crate::{Fact, Run, Value};

const NAME: &str = "wrack.demand";

/// The load that the workload of a run asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Demand {
    /// How operations became due.
    pub pacing: Pacing,
    /// How long each client of the workload waits. Further sessions, such as final readers, are no load.
    pub clients: Vec<Patience>,
    /// When each operation was due that started later, by its id.
    pub late: BTreeMap<u64, u64>,
    /// The operations that were due and never started.
    pub unstarted: Vec<Unstarted>,
}

/// How operations became due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pacing {
    /// At fixed times.
    Open,
    /// At fixed times, and faster than a client completes them without any fault.
    TooFast,
    /// Each one after the previous one of its client.
    Closed,
}

/// How long a client waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// For one attempt.
    pub timeout_ns: u64,
    /// For all attempts of an operation, with the longest pauses between them.
    pub deadline_ns: u64,
}

/// An operation that never started. Of very many, a sample is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unstarted {
    /// Its client.
    pub client: u32,
    /// When it was due.
    pub due_ns: u64,
    /// Its function.
    pub function: SmolStr,
    /// The number of operations that it stands for: itself, and the next ones of its client.
    pub count: u64,
}

impl Pacing {
    const NAMES: [(Self, &str); 3] =
        [(Self::Open, "open"), (Self::TooFast, "too-fast"), (Self::Closed, "closed")];
}

impl Demand {
    /// The demand of a run. Recorded histories and results of earlier releases have none.
    pub fn of(run: &Run) -> Option<Self> {
        let [_, clients, late, unstarted] = parts(run)? else { return None };
        let client = |row: &[Value]| match row {
            [timeout, deadline] => {
                Some(Patience { timeout_ns: number(timeout)?, deadline_ns: number(deadline)? })
            }
            _ => None,
        };
        let due = |row: &[Value]| Some((number(row.first()?)?, number(row.get(1)?)?));
        let never = |row: &[Value]| match row {
            [client, due, Value::Text(function), count] => Some(Unstarted {
                client: number(client)?.try_into().ok()?,
                due_ns: number(due)?,
                function: function.clone(),
                count: number(count)?,
            }),
            _ => None,
        };
        Some(Self {
            pacing: Self::pacing_of(run)?,
            clients: rows(clients, client)?,
            late: rows(late, due)?,
            unstarted: rows(unstarted, never)?,
        })
    }

    /// The pacing alone, which is quicker to read.
    pub fn pacing_of(run: &Run) -> Option<Pacing> {
        let name = parts(run)?.first()?;
        Pacing::NAMES.into_iter().find(|(_, known)| *name == (*known).into()).map(|(one, _)| one)
    }

    /// Whether a fact stores a demand.
    pub fn is_in(fact: &Fact) -> bool {
        matches!(fact, Fact::Custom { name, .. } if name == NAME)
    }
}

impl From<Demand> for Fact {
    fn from(Demand { pacing, clients, late, unstarted }: Demand) -> Self {
        let number = |number: u64| Value::Integer(number.try_into().unwrap_or(i64::MAX));
        let pair = |one, other| Value::pair(number(one), number(other));
        let never = |Unstarted { client, due_ns, function, count }| {
            let function = Value::Text(function);
            Value::list([number(client.into()), number(due_ns), function, number(count)])
        };
        let (_, pacing) = Pacing::NAMES[pacing as usize];
        let value = Value::list([
            pacing.into(),
            Value::list(clients.iter().map(|one| pair(one.timeout_ns, one.deadline_ns))),
            Value::list(late.into_iter().map(|(id, due_ns)| pair(id, due_ns))),
            Value::list(unstarted.into_iter().map(never)),
        ]);
        Self::Custom { name: SmolStr::new_static(NAME), value }
    }
}

fn parts(run: &Run) -> Option<&[Value]> {
    run.facts.iter().rev().find_map(|record| match &record.fact {
        Fact::Custom { name, value } if name == NAME => value.as_list(),
        _ => None,
    })
}

fn rows<T, C: FromIterator<T>>(list: &Value, read: impl Fn(&[Value]) -> Option<T>) -> Option<C> {
    list.as_list()?.iter().map(|row| read(row.as_list()?)).collect()
}

fn number(value: &Value) -> Option<u64> {
    value.as_integer()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FactRecord;

    #[test]
    fn a_demand_is_read_from_its_fact() {
        for (pacing, _) in Pacing::NAMES {
            let demand = Demand {
                pacing,
                clients: vec![Patience { timeout_ns: 5, deadline_ns: 17 }],
                late: [(3, 40)].into(),
                unstarted: vec![Unstarted { client: 0, due_ns: 9, function: "f".into(), count: 2 }],
            };
            let facts = vec![FactRecord { ns: 0, node: 0, fact: demand.clone().into() }];
            assert_eq!(Demand::of(&Run { facts, ..Run::default() }), Some(demand));
        }
        assert_eq!(Demand::of(&Run::default()), None);
    }
}
