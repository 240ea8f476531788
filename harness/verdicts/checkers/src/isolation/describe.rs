//! Converts violations to findings and anomalies with an explanation.

use wrack_history::verdict::{Counterexample, Link, Step as Shown};
use wrack_history::{Anomaly, Conflict, SmolStr};

use super::anomalies::title;
use super::decide::Broken;
use super::finding::{Breaks, Finding, Step};
use super::level::Level;
use super::transactions::Transactions;
use super::{graph, kinds, words};
use crate::explanation::Wording;
use crate::phrase;
use crate::support::words::{Moments, list};

/// Converts a violation of a level to a finding.
pub fn describe(history: &Transactions<'_>, level: Level, broken: Broken) -> Finding {
    let operations = |transactions: &[u32]| {
        let mut operations: Vec<u32> =
            transactions.iter().map(|one| history.members[*one as usize]).collect();
        operations.sort_unstable();
        operations.dedup();
        operations
    };
    let named = |key: u32| words::key(history.keys[key as usize]);
    let name = |transaction: u32| words::name(history.operation(transaction));
    let breaks = Breaks::From(level);
    match broken {
        Broken::Cycle(mut steps) => {
            words::with_keys(history, &mut steps);
            let kind = kind_of_cycle(history, level, &steps);
            let mut all: Vec<u32> = steps.iter().map(|step| step.from).collect();
            all.extend(steps.iter().filter_map(|step| step.reader));
            Finding {
                words: Wording::new(title(&kind), cycle_headline(history, &steps))
                    .with_proof(circle(history, &steps)),
                kind: kind.into(),
                breaks,
                operations: operations(&all),
                key: None,
                steps,
            }
        }
        Broken::LostUpdate { key, writers } => {
            let [one, other] = writers.map(name);
            let words = Wording::new(
                "Lost update",
                format!(
                    "{one} and {other} both read the same version of {}, and both overwrote it",
                    phrase::key(&named(key))
                ),
            );
            let kind = graph::Kind::ReadWrite;
            let [one, other] = writers;
            let step = |from, to| Step { from, to, kind, key: Some(key), reader: None };
            Finding {
                kind: "lost-update".into(),
                breaks: breaks_updates(level),
                operations: operations(&writers),
                key: Some(named(key)),
                words,
                steps: vec![step(one, other), step(other, one)],
            }
        }
        Broken::Both { key, writers, mut cycles } => {
            cycles.iter_mut().for_each(|steps| words::with_keys(history, steps));
            let [one, other] = writers.map(name);
            let kind: SmolStr = kinds::name_derived(level, &cycles[0]).into();
            let words = Wording::new(
                title(&kind),
                format!(
                    "{one} and {other} both wrote {}, and neither order of these writes fits \
                     the reads",
                    phrase::key(&named(key))
                ),
            )
            .with_proof(format!(
                "if {one}'s version is older: {}. If {other}'s version is older: {}",
                circle(history, &cycles[0]),
                circle(history, &cycles[1])
            ));
            let all: Vec<u32> = cycles.iter().flatten().map(|step| step.from).collect();
            let [steps, _] = cycles;
            let (operations, key) = (operations(&all), Some(named(key)));
            Finding { kind, breaks, operations, key, words, steps }
        }
        Broken::NoOrder => Finding {
            kind: "no-order".into(),
            breaks,
            operations: Vec::new(),
            key: None,
            words: Wording::new(
                "No order",
                format!(
                    "the transactions cannot be ordered in any way that satisfies {}",
                    level.info().name
                ),
            )
            .with_proof("a SAT solver refuted all orders of versions"),
            steps: Vec::new(),
        },
    }
}

fn kind_of_cycle(history: &Transactions<'_>, level: Level, steps: &[Step]) -> String {
    let name = match steps.iter().all(|step| is_evident(history, step)) {
        true => kinds::name(level, steps),
        false => kinds::name_derived(level, steps),
    };
    // Only a read proves that an indeterminate transaction committed.
    let are_ok = steps.iter().all(|step| history.operation(step.from).is_ok());
    if are_ok { name } else { name.replace("G0", "G1c") }
}

/// Whether a step holds in every order of versions that the reads allow.
fn is_evident(history: &Transactions<'_>, step: &Step) -> bool {
    let is_before_next = |key: u32, version: u32| {
        history.written(step.to, key).is_some_and(|next| history.is_older(version, next))
    };
    match step.kind {
        graph::Kind::Forced => false,
        graph::Kind::WriteWrite => history
            .writes
            .row(step.from)
            .iter()
            .any(|write| is_before_next(write.key, write.version)),
        graph::Kind::ReadWrite => history.reads.row(step.from).iter().any(|read| {
            let updates = history.reads.row(step.to).contains(read)
                && history.written(step.to, read.key).is_some();
            updates || is_before_next(read.key, read.version)
        }),
        _ => true,
    }
}

/// A lost update violates all levels at which a writer observes the version that it overwrites.
fn breaks_updates(level: Level) -> Breaks {
    let weakest = Level::ParallelSnapshotIsolation;
    Breaks::From(if level.implied().contains(&weakest) { weakest } else { level })
}

fn circle(history: &Transactions<'_>, steps: &[Step]) -> String {
    let mut reasons: Vec<String> = steps
        .iter()
        .map(|step| {
            let (from, to) = (history.operation(step.from), history.operation(step.to));
            let reason = words::reason(history, step);
            format!("{} must precede {} ({reason})", words::name(from), words::name(to))
        })
        .collect();
    let last = reasons.pop().unwrap_or_default();
    match reasons.is_empty() {
        true => last,
        false => format!("{}; but {last}", reasons.join("; ")),
    }
}

/// A cycle in one sentence. A long cycle is represented by a read that missed a write, if it has one.
fn cycle_headline(history: &Transactions<'_>, steps: &[Step]) -> String {
    if let [one, other] = steps {
        return format!("{}, but {}", words::reason(history, one), words::reason(history, other));
    }
    let name = |transaction| words::name(history.operation(transaction));
    if let Some(missed) = steps.iter().find(|step| step.kind == graph::Kind::ReadWrite) {
        return format!(
            "{}, but a chain of {} dependencies puts {} first",
            words::reason(history, missed),
            steps.len() - 1,
            name(missed.to)
        );
    }
    let names: Vec<String> = steps.iter().map(|step| name(step.from)).collect();
    format!("{} depend on each other in a cycle", list(&names))
}

/// Converts a finding to an anomaly of a judgement.
pub fn anomaly(history: &Transactions<'_>, finding: &Finding) -> Anomaly {
    let operation = |place: &u32| &history.operations[*place as usize];
    let moments = Moments::of(finding.operations.iter().map(operation));
    let moments = history.real_time.then_some(moments);
    let shown = finding.operations.iter().map(operation).map(|operation| Shown {
        id: operation.id,
        text: words::whole(history.names, operation, moments).into(),
    });
    let link = |step: &Step| Link {
        from: history.operation(step.from).id,
        to: history.operation(step.to).id,
        kind: SmolStr::new_static(kind(step)),
        text: words::reason(history, step).into(),
    };
    let counterexample = Counterexample {
        operations: shown.collect(),
        cycle: finding.steps.iter().map(link).collect(),
        ..Counterexample::default()
    };
    Anomaly {
        operations: finding.operations.iter().map(operation).map(|one| one.id).collect(),
        key: finding.key.clone(),
        at_ns: completed_ns(history, finding),
        counterexample: (!finding.operations.is_empty()).then_some(counterexample),
        ..finding.words.clone().into()
    }
}

/// When the last transaction of a finding completed, if the history has real-time order.
pub fn completed_ns(history: &Transactions<'_>, finding: &Finding) -> Option<u64> {
    if !history.real_time {
        return None;
    }
    let operations = finding.operations.iter().map(|place| &history.operations[*place as usize]);
    operations.filter(|one| one.is_ok()).map(|one| one.complete.ns).max()
}

/// The transaction that read wrongly, and the transaction whose write it missed or should not have seen.
///
/// A cycle can have several such reads, as in a write skew. The transaction that completed last then counts as offending.
pub fn conflict(history: &Transactions<'_>, finding: &Finding) -> Conflict {
    let pair = |step: &Step| match (step.kind, step.reader) {
        (graph::Kind::ReadWrite, _) => {
            (2, history.operation(step.from), history.operation(step.to))
        }
        (_, Some(reader)) => (1, history.operation(reader), history.operation(step.from)),
        _ => (0, history.operation(step.to), history.operation(step.from)),
    };
    let pairs = finding.steps.iter().map(pair);
    let best =
        pairs.clone().max_by_key(|(rank, reader, _)| (*rank, reader.is_ok(), reader.complete));
    if let Some((rank, reader, writer)) = best {
        let is_mutual = pairs.filter(|(other, ..)| *other == rank).count() > 1;
        return Conflict { is_mutual, ..Conflict::between(reader, writer) };
    }
    let operation = |place: &u32| &history.operations[*place as usize];
    let Some((reader, others)) = finding.operations.split_last() else {
        return Conflict::default();
    };
    Conflict::new(operation(reader), others.iter().find(|other| *other != reader).map(operation))
}

/// The name of a step in a counterexample.
fn kind(step: &Step) -> &'static str {
    match step.kind {
        graph::Kind::WriteWrite | graph::Kind::Forced => "ww",
        graph::Kind::WriteRead => "wr",
        graph::Kind::ReadWrite => "rw",
        graph::Kind::Session => "process",
        graph::Kind::RealTime => "realtime",
        graph::Kind::Inner => "",
    }
}
