//! Finds a function that hangs until the load ends while others are served, such as writes while reads work.

use std::collections::BTreeMap;
use std::ops::Range;

use rustc_hash::FxHashMap;
use wrack_history::{Judgement, Operation};

use super::{ResponseCheck, STREAK_MIN, contradict, invoked_from, is_definite, is_stuck};

/// `after` has the operations that were invoked after the faults, in order.
pub(super) fn judge(
    judgement: &mut Judgement,
    quiet: &Range<u64>,
    after: &[&Operation],
    within_ns: u64,
) {
    let load = &after[..after.partition_point(|one| one.invoke.ns < quiet.end)];
    if load.iter().filter(|one| !is_definite(one)).count() < STREAK_MIN {
        return;
    }
    // A function on all keys, and then on each key.
    let mut groups = FxHashMap::<_, Vec<_>>::default();
    for operation in load {
        for key in [None, Some(&operation.key)] {
            groups.entry((key, &operation.function)).or_default().push(*operation);
        }
    }
    for ((key, function), own) in BTreeMap::from_iter(groups) {
        let hanging =
            &own[own.iter().rposition(|one| is_definite(one)).map_or(0, |last| last + 1)..];
        if hanging.len() < STREAK_MIN || !judgement.anomalies.is_empty() {
            continue;
        }
        let since_ns = hanging[0].invoke.ns;
        if !is_stuck(hanging, invoked_from(load, since_ns)) {
            continue;
        }
        let until_ns =
            hanging.iter().map(|one| one.complete.ns).fold(since_ns, u64::max).min(quiet.end);
        if until_ns - since_ns >= within_ns {
            let check = ResponseCheck {
                period: quiet.clone(),
                within_ns,
                has_phases: true,
                is_strict: true,
                has_faults: false,
            };
            let on_key = key.map(|key| format!(" on {key}")).unwrap_or_default();
            contradict(judgement, &check, hanging, &format!(" to {function}{on_key}"));
        } else if hanging.len() == own.len() && key.is_none() {
            judgement.doubt(format!(
                "no request to {function} was answered in the quiet phase, which ended before the time limit was up: lengthen `quiet`"
            ));
        }
    }
}
