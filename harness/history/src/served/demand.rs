//! What a history does not show about the load: its pace, and how long clients wait.
//!
//! A result stores it as the custom fact `wrack.demand`, a list of the parts of [`Demand`].

use smol_str::SmolStr;

use crate::{Fact, Run, Value};

const NAME: &str = "wrack.demand";
const LATE_START: &str = "wrack.late-start";

/// The load that the workload of a run asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Demand {
    /// How operations became due.
    pub pacing: Pacing,
    /// How long each client of the workload waits. Further clients, such as final readers, are no load.
    pub clients: Vec<Patience>,
    /// When the start of the system was over. Earlier operations do not count.
    pub from_ns: u64,
}

/// How operations became due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pacing {
    /// At fixed times.
    Open,
    /// At fixed times, but a client ran out of sessions or [was late](Demand::has_late_start). Availability and
    /// latency would measure that.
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

impl Pacing {
    const NAMES: [(Self, &str); 3] =
        [(Self::Open, "open"), (Self::TooFast, "too-fast"), (Self::Closed, "closed")];
}

impl Demand {
    /// The demand of a run. Recorded histories and results before release 0.2 have none.
    pub fn of(run: &Run) -> Option<Self> {
        let [_, clients, from, ..] = parts(run)? else { return None };
        let client = |row: &[Value]| match row {
            [timeout, deadline] => {
                Some(Patience { timeout_ns: number(timeout)?, deadline_ns: number(deadline)? })
            }
            _ => None,
        };
        Some(Self {
            pacing: Self::pacing_of(run)?,
            clients: rows(clients, client)?,
            // Release 0.2 has its backlog in this place.
            from_ns: number(from).unwrap_or(0),
        })
    }

    /// The pacing alone, which is quicker to read.
    pub fn pacing_of(run: &Run) -> Option<Pacing> {
        let name = parts(run)?.first()?;
        Pacing::NAMES.into_iter().find(|(_, known)| *name == (*known).into()).map(|(one, _)| one)
    }

    /// The fact by which a client says that this machine, or its program, has delayed an operation.
    pub fn late_start() -> Fact {
        Fact::Custom { name: SmolStr::new_static(LATE_START), value: Value::Nil }
    }

    /// Whether a run has that fact.
    pub fn has_late_start(run: &Run) -> bool {
        run.facts
            .iter()
            .any(|one| matches!(&one.fact, Fact::Custom { name, .. } if name == LATE_START))
    }

    /// Whether a fact is about the demand.
    pub fn is_in(fact: &Fact) -> bool {
        matches!(fact, Fact::Custom { name, .. } if name == NAME || name == LATE_START)
    }
}

impl From<Demand> for Fact {
    fn from(Demand { pacing, clients, from_ns }: Demand) -> Self {
        let number = |number: u64| Value::Integer(number.try_into().unwrap_or(i64::MAX));
        let pair = |one, other| Value::pair(number(one), number(other));
        let (_, pacing) = Pacing::NAMES[pacing as usize];
        let value = Value::list([
            pacing.into(),
            Value::list(clients.iter().map(|one| pair(one.timeout_ns, one.deadline_ns))),
            number(from_ns),
        ]);
        Self::Custom { name: SmolStr::new_static(NAME), value }
    }
}

pub(super) fn parts(run: &Run) -> Option<&[Value]> {
    run.facts.iter().rev().find_map(|record| match &record.fact {
        Fact::Custom { name, value } if name == NAME => value.as_list(),
        _ => None,
    })
}

pub(super) fn rows<T, C: FromIterator<T>>(
    list: &Value,
    read: impl Fn(&[Value]) -> Option<T>,
) -> Option<C> {
    list.as_list()?.iter().map(|row| read(row.as_list()?)).collect()
}

pub(super) fn number(value: &Value) -> Option<u64> {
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
                from_ns: 40,
            };
            let facts = vec![FactRecord { ns: 0, node: 0, fact: demand.clone().into() }];
            assert_eq!(Demand::of(&Run { facts, ..Run::default() }), Some(demand));
        }
        assert_eq!(Demand::of(&Run::default()), None);
    }
}
