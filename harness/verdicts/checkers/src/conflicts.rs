//! Carries the [`Conflict`] of each anomaly from its checker to the caller.
//!
//! `Judgement`, `Judge` and `Invariant` are released and have no room for conflicts. So a checker reports a conflict here
//! as it adds the anomaly, and a caller that wants them runs the checker inside [`collect`]. No verdict depends on this module.

use std::cell::RefCell;

use wrack_history::{Anomaly, Conflict, Conflicts, Judgement};

thread_local! {
    static COLLECTED: RefCell<Option<Conflicts>> = const { RefCell::new(None) };
}

/// Runs checkers, and returns the conflicts that they reported on this thread. An enclosing call does not get them.
pub fn collect<T>(check: impl FnOnce() -> T) -> (T, Conflicts) {
    let outer = COLLECTED.replace(Some(Conflicts::default()));
    let result = check();
    (result, COLLECTED.replace(outer).unwrap_or_default())
}

/// Adds an anomaly to a judgement, and reports its conflict.
pub fn contradict(judgement: &mut Judgement, mut anomaly: Anomaly, conflict: Conflict) {
    anomaly.code = judgement.code.clone();
    report(&anomaly, conflict);
    judgement.contradict(anomaly);
}

/// Runs a checker on a part of a run, and lets `translate` restate each anomaly and its conflict for the whole run.
pub fn translated(
    check: impl FnOnce() -> Judgement,
    translate: impl Fn(&mut Anomaly, &mut Conflict),
) -> Judgement {
    let (mut judgement, collected) = collect(check);
    let conflicts = judgement.anomalies.iter().map(|anomaly| collected.get(&judgement, anomaly));
    let conflicts = Vec::from_iter(conflicts);
    for (anomaly, conflict) in judgement.anomalies.iter_mut().zip(conflicts) {
        let mut conflict = conflict.cloned().unwrap_or_default();
        translate(anomaly, &mut conflict);
        report(anomaly, conflict);
    }
    judgement
}

fn report(anomaly: &Anomaly, conflict: Conflict) {
    COLLECTED.with_borrow_mut(|collected| {
        if let Some(collected) = collected {
            collected.insert(anomaly, conflict);
        }
    });
}
