//! Isolation of transactions: which levels a history satisfies, and why it violates the others.
//!
//! A transaction is one operation `txn`. Its argument is a list of micro-operations `[function,
//! key, value]`: `r` and `append` (model `list-append`) or `r` and `w` (model `rw-register`). Its
//! result is the same list with the results of the reads. [`level`] contains the levels with their
//! definitions and sources.
//!
//! Serializable, because the reader can be placed between the two writers:
//! ```text
//! T0  append x 1            T1  r x [1]             T2  append x 2
//! ```
//! Not snapshot isolated because of a lost update: T0 and T1 both read `[]` and then appended, so
//! neither observed the other.
//! ```text
//! T0  r x [], append x 1    T1  r x [], append x 2  T2  r x [1, 2]
//! ```
//! * `observed` converts a history to numbers, in the form of `transactions`, and finds violations
//!   that need no cycle;
//! * `relations` derives which transaction must precede which at a level, and `graph` finds cycles;
//! * `visibility` decides read committed (axiomatic), read atomic and causal by saturation;
//! * `decide` decides all levels. If the order of versions is known, `execute` finds one of the
//!   transactions. If it is open, `zones` derives orders from real time, `schedule` searches
//!   greedily, `saturation` derives further relations, and `search` uses a SAT solver;
//! * `nearly` decides levels without real time for histories that contradict it in few places, each
//!   of which is a `part` of the history;
//! * `answer` combines the decisions for all requested levels; `kinds` names the anomalies, and
//!   `describe` and `words` describe them; `dating` finds the later read that a cycle needs;
//! * `names` knows what other tools call the levels.

pub mod anomalies;
mod answer;
mod dating;
mod decide;
mod describe;
mod execute;
mod finding;
mod graph;
mod kinds;
mod level;
pub mod names;
mod nearly;
mod observed;
mod part;
mod relations;
mod rows;
mod saturation;
mod schedule;
mod search;
mod transactions;
mod visibility;
mod words;
mod zones;

#[cfg(test)]
mod tests;

use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Judgement, Operation, certificate};

use crate::{Evidence, Guarantee, Judge};
use answer::{Answer, shown};
use level::{ALL, Level};
use observed::observe;
use transactions::Style;

macro_rules! guarantees {
    ($($name:ident: $level:ident),* $(,)?) => {
        $(
            /// The isolation level of this name.
            pub const $name: Guarantee = Guarantee {
                info: &GuaranteeInfo {
                    code: ALL[Level::$level as usize].code,
                    name: ALL[Level::$level as usize].name,
                    doc: ALL[Level::$level as usize].doc,
                    parameters: &[],
                },
                judge: Judge::Evidence(|evidence, _| judge(evidence, Level::$level)),
            };
        )*
    };
}

guarantees! {
    READ_UNCOMMITTED: ReadUncommitted,
    READ_COMMITTED: ReadCommitted,
    READ_COMMITTED_AXIOMATIC: ReadCommittedAxiomatic,
    READ_ATOMIC: ReadAtomic,
    CAUSAL: Causal,
    PREFIX: Prefix,
    PARALLEL_SNAPSHOT_ISOLATION: ParallelSnapshotIsolation,
    SNAPSHOT_ISOLATION: SnapshotIsolation,
    REPEATABLE_READ: RepeatableRead,
    SERIALIZABLE: Serializable,
    STRONG_SESSION_SNAPSHOT_ISOLATION: StrongSessionSnapshotIsolation,
    STRONG_SESSION_SERIALIZABLE: StrongSessionSerializable,
    STRONG_SNAPSHOT_ISOLATION: StrongSnapshotIsolation,
    STRICT_SERIALIZABLE: StrictSerializable,
}

pub(crate) fn is_level(code: &str) -> bool {
    ALL.iter().any(|info| info.code == code)
}

/// The names of all levels with the codes of their guarantees, from weak to strong.
pub fn level_names() -> impl Iterator<Item = (&'static str, &'static str)> {
    ALL.iter().map(|info| (info.name, info.code))
}

fn judge(evidence: &Evidence<'_>, level: Level) -> Judgement {
    let mut judged = judge_levels(evidence, &[level], &[]);
    judged.judgements.pop().expect("one level, one judgement")
}

/// The results for the requested levels.
#[derive(Clone, Debug, Default)]
pub struct Levels {
    /// One judgement per level. Each anomaly is in the judgement of the weakest level that it
    /// violates. If only an anomaly of a weaker level violates a level, the reason of its judgement
    /// names that anomaly.
    pub judgements: Vec<Judgement>,
    /// Orders that prove the levels that hold.
    pub orders: Vec<certificate::Order>,
}

/// Checks a history against the level of this name, or against all levels from weak to strong.
pub fn levels(evidence: &Evidence<'_>, only: Option<&str>) -> Levels {
    levels_beside(evidence, only, &[])
}

/// Checks levels and ignores anomalies with these names, which a database allows by design: see
/// [`ANOMALIES`](anomalies::ANOMALIES).
///
/// If `internal` is ignored, a transaction can read a version of another transaction after its own
/// write. If an ignored cycle violates a level, the level is unknown, because no other cycles are
/// searched.
pub fn levels_beside(evidence: &Evidence<'_>, only: Option<&str>, ignored: &[&str]) -> Levels {
    // Among all levels, strong snapshot isolation would take stale reads away from SSER.
    let by_default = |level| level != Level::StrongSnapshotIsolation;
    let asked =
        ALL.iter().filter(|info| only.map_or(by_default(info.level), |name| name == info.name));
    judge_levels(evidence, &asked.map(|info| info.level).collect::<Vec<_>>(), ignored)
}

fn judge_levels(evidence: &Evidence<'_>, levels: &[Level], ignored: &[&str]) -> Levels {
    let refused = |reason: &str| Levels {
        judgements: levels.iter().map(|level| unknown(*level, reason)).collect(),
        orders: Vec::new(),
    };
    let Some(style) = Style::of(evidence.model) else {
        let reason = format!("the operations of the model {} are not transactions", evidence.model);
        return refused(&reason);
    };
    let own_writes_count = !ignored.contains(&"internal");
    let violates = |operations: &[Operation], level: Level| {
        let mut observed =
            observe(operations, style, evidence.initial, own_writes_count, evidence.names())
                .ok()?;
        observed.findings.retain(|finding| !ignored.contains(&finding.kind.as_str()));
        let holds = Answer::of(&observed, &[level], ignored).verdicts.remove(&level)?.ok()?;
        Some(!holds)
    };
    match observe(
        &evidence.history.operations,
        style,
        evidence.initial,
        own_writes_count,
        evidence.names(),
    ) {
        Err(reason) => refused(&reason),
        Ok(mut observed) => {
            observed.transactions.real_time = evidence.real_time;
            observed.findings.retain(|finding| !ignored.contains(&finding.kind.as_str()));
            let history = &observed.transactions;
            let mut answer = Answer::of(&observed, levels, ignored);
            let orders = std::mem::take(&mut answer.orders);
            Levels {
                orders: orders.into_iter().map(|(of, order)| shown(history, &of, &order)).collect(),
                judgements: answer.judgements(history, levels, &violates),
            }
        }
    }
}

fn unknown(level: Level, reason: &str) -> Judgement {
    let mut judgement = Judgement::new(level.info().code);
    judgement.doubt(reason);
    judgement
}
