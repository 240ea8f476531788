//! Judges STALE and DELTA for sets, counters and registers with concurrent values.
//!
//! A read keeps the bound if the rules of its type explain it by all changes that were owed more
//! than the bound before it began, and any of the others. For STALE a change is owed from its
//! acknowledgement; for DELTA also from the end of a read that no changes explain without it.
//!
//! A sum does not reveal its increments, so a counter read is dated by the best evidence available:
//! the updates that replicas recorded, then the positions of copies, then the effects at the
//! source. A history alone yields the freshest state that could explain the sum, which is only a
//! lower limit of the staleness.

use std::cell::LazyCell;

use wrack_history::Operation;

use super::measure::{Lag, Measure, see_in_time};
use super::unordered::Age;
use crate::Evidence;
use crate::support::changes::{Applied, Behind, Change, Kind, Object, Rules, Seen, Unplaced};

pub(super) fn judge<'a>(
    measure: &mut Measure<'_, '_, 'a>,
    evidence: &Evidence<'_>,
    keys: &[Vec<Object<'a>>],
    age: Age,
) {
    let applied = LazyCell::new(|| Applied::of(evidence));
    for parts in keys {
        let behind = |part: &Object<'_>| {
            let rules = part.rules();
            let known_ns = owed_from(part, &*rules, age);
            let mut behind = rules.behind(&known_ns);
            if part.kind == Kind::Counter {
                measure.may_be_behind(applied.raise(part, &known_ns, &mut behind));
            }
            behind
        };
        let of_parts: Vec<Vec<Behind>> = parts.iter().map(behind).collect();
        let worst = |position: usize| {
            let all = parts.iter().zip(of_parts.iter().map(|behind| &behind[position]));
            all.max_by_key(|(_, behind)| severity(behind)).expect("a key has a part")
        };
        let lag = |position: usize| {
            let (part, Behind { missed, unplaced }) = worst(position);
            let undecided = || of_parts.iter().find_map(|all| all[position].unplaced.clone());
            Lag {
                read: part.reads[position].operation,
                missed: missed.map(|missed| (part.changes[missed.change].operation, missed.ns)),
                unplaced: unplaced.clone().or_else(undecided),
            }
        };
        let lags: Vec<Lag<'_>> = (0..parts[0].reads.len()).map(lag).collect();
        let bound_ns = measure.bound;
        measure.key(&lags, |position| why(worst(position), lags[position].read, bound_ns));
        if age == Age::SinceAcknowledged {
            let changes = parts.iter().flat_map(|part| &part.changes);
            let changes = changes.filter(|one| one.is_acknowledged()).map(|one| one.operation);
            let reads = lags.iter().map(|lag| (lag.read, lag.ns()));
            let into = (&mut measure.judgement, &mut measure.visibility, &mut measure.series);
            see_in_time(into, reads, changes, evidence.phases.end_ns);
        }
    }
}

fn severity(behind: &Behind) -> (bool, u64) {
    let is_impossible = matches!(behind.unplaced, Some(Unplaced::Impossible(_)));
    (is_impossible, behind.missed.map_or(0, |missed| missed.ns))
}

fn owed_from(object: &Object<'_>, rules: &dyn Rules, age: Age) -> Vec<Option<u64>> {
    let mut known_ns: Vec<_> = object.changes.iter().map(Change::acknowledged_ns).collect();
    if age == Age::SinceReplaced {
        owe_what_was_read(object, rules, &mut known_ns);
    }
    known_ns
}

fn owe_what_was_read(object: &Object<'_>, rules: &dyn Rules, known_ns: &mut [Option<u64>]) {
    let mut is_read = vec![false; known_ns.len()];
    for read in &object.reads {
        let read_ns = read.operation.complete.ns;
        for proven in rules.proven(read).into_iter().flatten() {
            let new =
                proven.iter().rev().take_while(|one| !std::mem::replace(&mut is_read[**one], true));
            for change in new {
                known_ns[*change] = Some(known_ns[*change].map_or(read_ns, |ns| ns.min(read_ns)));
            }
        }
    }
}

fn why((object, behind): (&Object<'_>, &Behind), read: &Operation, bound_ns: u64) -> String {
    let missed = behind.missed.expect("a stale read lacks a change");
    let change = &object.changes[missed.change];
    let (operation, since_ns) = (change.operation, read.invoke.ns - missed.ns);
    let how = if change.acknowledged_ns().is_some_and(|ns| ns <= since_ns) {
        "acknowledged"
    } else {
        "read"
    };
    let is_assumed = object.kind == Kind::Set
        && wrack_guarantees::sequential::is_removal(operation)
        && object.sight.seen == Seen::Acknowledged
        && !change.is_recorded();
    let assumed = match is_assumed {
        true => " (a remove undoes all earlier adds, unless `removes` is `observed`)",
        false => "",
    };
    let (lack, before) =
        (object.lack(change), wrack_history::duration::beside(missed.ns, bound_ns));
    format!("which {lack}{assumed}, {how} {before} before the read began")
}
