//! Judges STALE and DELTA from a history alone: some order of versions must keep the bound.
//!
//! Each write, delete and cas takes effect at one instant between its invocation and its completion;
//! one with unknown outcome at any later time, or never. A cas compares the newest version. A read
//! returns a version that took effect before the read completed, and whose [`Age`] was within the
//! bound when the read began. Values may repeat, and each key is judged by itself.
//!
//! [`behind`] gives a lower limit of the smallest bound. [`super::limits`] narrows it down with
//! [`super::zones`] or [`super::search`], which decide one bound.

use std::cell::LazyCell;

use wrack_guarantees::sequential::is_acknowledged_change;
use wrack_history::duration;
use wrack_history::gate::Unit;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, History, Judgement, Operation, Settings, SmolStr, Verdict};

use super::StalenessSeries;
use super::behind::{Behind, behind};
use super::key::Key;
use super::limits::{Limits, Narrowing};
use super::measure::{VISIBILITY, see_in_time};
use crate::consistency::linearizability;
use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::anomaly::{conflict_among, named_key};
use crate::support::tally::{KeepFirst, Sizes, Tally, some_ids};
use crate::support::words::{Moments, list, of};
use crate::{Evidence, Names, doubted};

/// From when on a version is old.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Age {
    /// STALE: a newer version was acknowledged.
    SinceAcknowledged,
    /// DELTA: the next version took effect.
    SinceReplaced,
}

/// The decision for one key and one bound.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Holds,
    /// No order keeps the bound. The orders that come closest fail at the reads of these positions.
    Broken(Vec<usize>),
    GaveUp,
}

pub(crate) fn judge(
    mut judgement: Judgement,
    evidence: &Evidence<'_>,
    (age, bound): (Age, u64),
    series: &mut StalenessSeries,
) -> Judgement {
    let (mut tally, mut sizes) = (Tally::default(), Sizes::new("smallest bound of a key", "ns"));
    let linearizable = LazyCell::new(|| crate::verdicts(evidence));
    let mut all = Limits::exactly(0);
    let (mut visibility, mut has_searched) = (Sizes::new(VISIBILITY, "ns"), false);
    for (position, (name, operations)) in evidence.by_key().iter().enumerate() {
        let key = match Key::new(operations, evidence) {
            Ok(key) => key,
            Err(reason) => return doubted(judgement, reason),
        };
        judgement.examine("keys", 1);
        judgement.examine("reads", key.reads.len() as u64);
        let is_linearizable = || linearizable[position].verdict == Verdict::Valid;
        let found = Found::of(&key, (age, bound), evidence.states_max, is_linearizable);
        let limits = found.limits;
        all = all.and(limits);
        has_searched |= found.has_searched;
        if limits.lower == limits.upper && limits.upper != Limits::NO_BOUND {
            sizes.record(operations[0], limits.upper);
        }
        for (read, behind) in key.reads.iter().zip(&found.behind) {
            tally.look(read.operation, behind.ns().is_none_or(|ns| ns > bound));
            match behind.ns() {
                Some(ns) if ns > bound => judgement.census.note_stale_read(read.operation),
                Some(_) => (),
                None => judgement.census.note_operation(read.operation.id),
            }
            series.reads.extend(behind.ns().map(|ns| (read.operation.invoke.ns, ns)));
        }
        if age == Age::SinceAcknowledged && !evidence.nodes.is_empty() {
            let reads = key.reads.iter().zip(&found.behind);
            let reads = reads.filter_map(|(read, behind)| Some((read.operation, behind.ns()?)));
            let changes = operations.iter().copied().filter(|one| is_acknowledged_change(one));
            let into = (&mut judgement, &mut visibility, &mut *series);
            see_in_time(into, reads, changes, evidence.phases.end_ns);
        }
        if limits.lower > bound {
            let Explained { explanation, shown, conflict } =
                found.explain(evidence, operations, &key, bound);
            tally.look(shown.last().expect("an anomaly has an operation"), true);
            judgement.keep_first(anomaly(name, explanation, &shown), conflict);
        } else if limits.upper > bound {
            judgement.doubt(format!(
                "the search{} reached its limit of {} configurations: {}",
                of(operations[0]),
                evidence.states_max,
                observed(limits)
            ));
        }
    }
    if judgement.examined.get("reads").is_none_or(|reads| *reads == 0) {
        judgement.doubt("no read succeeded");
    }
    judgement.observed = Some(observed(all));
    judgement.algorithm = Some(if has_searched { "search of versions" } else { "zones" }.into());
    if all.lower == all.upper && all.upper != Limits::NO_BOUND {
        judgement.compare(bound, all.upper, Unit::Ns);
    }
    sizes.tell(&mut judgement);
    visibility.tell(&mut judgement);
    tally.tell(&mut judgement);
    judgement
}

/// Why a key does not keep the bound, and the operations that show it first.
struct Explained<'a> {
    explanation: Wording,
    shown: Vec<&'a Operation>,
    conflict: Conflict,
}

/// What is known about one key.
struct Found {
    limits: Limits,
    /// By the position of the read.
    behind: Vec<Behind>,
    blamed: Vec<usize>,
    has_searched: bool,
}

impl Found {
    fn of(
        key: &Key<'_>,
        (age, bound): (Age, u64),
        states_max: u64,
        is_linearizable: impl Fn() -> bool,
    ) -> Self {
        let behind = behind(key, age);
        let lower = behind.iter().try_fold(0, |most, read| Some(read.ns()?.max(most)));
        let Some(lower) = lower else {
            let limits = Limits::exactly(Limits::NO_BOUND);
            return Self { limits, behind, blamed: Vec::new(), has_searched: false };
        };
        let mut narrowing = Narrowing::new(key, age, lower, states_max);
        // The search of LIN is the stronger one if many cas have an unknown outcome.
        if narrowing.limits.lower == 0 && narrowing.limits.upper > 0 && is_linearizable() {
            narrowing.limits.upper = 0;
        }
        narrowing.narrow(bound);
        let has_searched = narrowing.has_searched();
        Self { limits: narrowing.limits, behind, blamed: narrowing.blamed, has_searched }
    }

    fn explain<'a>(
        &self,
        evidence: &Evidence<'_>,
        operations: &[&'a Operation],
        key: &Key<'a>,
        bound: u64,
    ) -> Explained<'a> {
        let reads = key.reads.iter().zip(&self.behind);
        let broken = reads.filter(|(_, behind)| behind.ns().is_none_or(|ns| ns > bound));
        match broken.min_by_key(|(read, _)| read.complete) {
            Some((read, Behind::Unwritten)) => {
                let later = key.sources[read.value].first();
                unwritten(
                    evidence.names(),
                    read.operation,
                    later.map(|later| key.changes[*later].operation),
                )
            }
            Some((read, &Behind::By { ns, newer })) => replaced(
                evidence.names(),
                [key.changes[newer].operation, read.operation],
                ns,
                bound,
            ),
            _ => stale_by_effects(evidence, operations, key, bound)
                .unwrap_or_else(|| self.no_order(evidence, key, bound)),
        }
    }

    fn no_order<'a>(&self, evidence: &Evidence<'_>, key: &Key<'a>, bound: u64) -> Explained<'a> {
        let shown: Vec<&Operation> =
            self.blamed.iter().map(|read| key.reads[*read].operation).collect();
        if shown.is_empty() {
            let (shown, conflict) = contradicting_changes(evidence, key);
            let words = Wording::new(
                "Inconsistent results",
                format!(
                    "no order of the writes{} explains the cas results while keeping reads at \
                     most {} behind",
                    of(shown[0]),
                    duration::format(bound)
                ),
            );
            return Explained { explanation: words, shown, conflict };
        }
        let moments = Moments::of(shown.iter().copied());
        let reads = shown
            .iter()
            .map(|read| format!("{} {}", evidence.names().noun(read), moments.span(read)));
        let words = Wording::new(
            "Stale read",
            format!(
                "in every possible order of the writes{}, some read is more than {} behind",
                of(shown[0]),
                duration::format(bound)
            ),
        )
        .with_proof(format!("the closest orders fail at {}", list(&reads.collect::<Vec<_>>())));
        Explained { explanation: words, conflict: conflict_among(&shown), shown }
    }
}

/// The few changes that contradict each other even without any read. If none are found, all cas operations.
fn contradicting_changes<'a>(
    evidence: &Evidence<'_>,
    key: &Key<'a>,
) -> (Vec<&'a Operation>, Conflict) {
    let changes = key.changes.iter().map(|change| change.operation);
    let history = History { operations: changes.clone().cloned().collect(), nemesis: Vec::new() };
    let judgement =
        linearizability::GUARANTEE.judge(&evidence.with_history(&history), &Settings::default());
    let Some(anomaly) = judgement.anomalies.first() else {
        return (changes.filter(|change| change.function == "cas").collect(), Conflict::default());
    };
    let conflict = anomaly.conflict.as_deref().cloned().unwrap_or_default();
    (changes.filter(|change| anomaly.operations.contains(&change.id)).collect(), conflict)
}

/// The first read that is too far behind in the order in which the nodes applied the writes.
fn stale_by_effects<'a>(
    evidence: &Evidence<'_>,
    operations: &[&'a Operation],
    key: &Key<'a>,
    bound: u64,
) -> Option<Explained<'a>> {
    let applied = evidence.applied();
    if applied.is_empty() {
        return None;
    }
    let mut reads = Vec::from_iter(key.reads.iter().map(|read| read.operation));
    reads.order_by(|read| read.complete);
    reads.into_iter().find_map(|read| {
        let newer = applied.missed_write(operations, read)?;
        let ns = read.invoke.ns.saturating_sub(newer.complete.ns);
        (ns > bound).then(|| replaced(evidence.names(), [newer, read], ns, bound))
    })
}

fn replaced<'a>(names: Names<'_>, shown: [&'a Operation; 2], ns: u64, bound: u64) -> Explained<'a> {
    let ([newer, read], moments) = (shown, Moments::of(shown));
    let proof = format!(
        "{} in a read that began at {}, but {} had replaced that value by {}",
        names.sentence(read),
        moments.at(read.invoke.ns),
        names.noun(newer),
        moments.at(read.invoke.ns - ns),
    );
    Explained {
        explanation: super::measure::too_stale(names, read, newer, ns, bound).with_proof(proof),
        shown: shown.to_vec(),
        conflict: Conflict::between(read, newer),
    }
}

fn unwritten<'a>(
    names: Names<'_>,
    read: &'a Operation,
    later: Option<&'a Operation>,
) -> Explained<'a> {
    let shown: Vec<&Operation> = later.into_iter().chain([read]).collect();
    let moments = Moments::of(shown.iter().copied());
    let why = later.map_or("no write of that value took effect".to_owned(), |write| {
        format!("{} did not begin until {}", call(write), moments.at(write.invoke.ns))
    });
    let at = moments.at(read.complete.ns);
    let explanation =
        Wording::new("Unwritten value", format!("{} at {at}, but {why}", names.sentence(read)));
    Explained { explanation, shown, conflict: Conflict::new(read, later) }
}

pub(super) fn anomaly(key: &SmolStr, explanation: Wording, shown: &[&Operation]) -> Anomaly {
    let completed = shown.iter().filter(|operation| operation.is_ok());
    Anomaly {
        operations: some_ids(shown.iter().copied()),
        key: named_key(key),
        at_ns: completed.map(|operation| operation.complete.ns).max(),
        ..explanation.into()
    }
}

fn observed(Limits { lower, upper }: Limits) -> String {
    match (lower, upper) {
        (Limits::NO_BOUND, _) => "no bound would hold".to_owned(),
        (_, Limits::NO_BOUND) => format!("the smallest bound is at least {}", exact(lower)),
        _ if lower == upper => format!("{} would hold", exact(upper)),
        _ => format!("the smallest bound is between {} and {}", exact(lower), exact(upper)),
    }
}

/// A duration with all its digits, because a bound that is rounded down does not hold.
pub(super) fn exact(ns: u64) -> String {
    duration::beside(ns, ns)
}

#[cfg(test)]
mod tests;
