//! The metric `availability`: the good share of all operations, or of the time in slices.

use std::collections::BTreeMap;

use wrack_history::Run;
use wrack_history::duration::MILLISECOND;
use wrack_scenario::Slices;

use super::Observed;

/// The share of operations that ended ok.
pub(super) fn of_operations(run: &Run) -> Observed {
    Observed::Share { part: run.counts.ok, whole: run.counts.total() }
}

/// The good share of the time in slices.
pub(super) fn of_time(run: &Run, Slices { length_ns, good_per_million }: Slices) -> Observed {
    let end_ns = run.phases.quiet_end_ns;
    let mut slices = BTreeMap::<u64, (u64, u64)>::new();
    for operation in run.history.operations.iter().filter(|one| one.invoke.ns < end_ns) {
        let (ok, all) = slices.entry(operation.invoke.ns / length_ns).or_default();
        *ok += u64::from(operation.is_ok());
        *all += 1;
    }
    let (mut good_ms, mut whole_ms) = (0, 0);
    for (place, (ok, all)) in slices {
        let from_ns = place * length_ns;
        let slice_ms = (length_ns.min(end_ns - from_ns)).div_ceil(MILLISECOND);
        whole_ms += slice_ms;
        good_ms += match good_per_million {
            Some(share) if ok * 1_000_000 >= all * u64::from(share) => slice_ms,
            Some(_) => 0,
            None => slice_ms * ok / all,
        };
    }
    Observed::GoodTime { good_ms, whole_ms }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;
    use wrack_history::{Moment, Operation, Outcome, Run, Value};
    use wrack_scenario::Slices;

    use super::of_time;

    /// Three slices of a second: all operations ok, half of them, none. In the fourth there are no operations.
    #[test]
    fn slices_without_operations_do_not_count() {
        let mut run = Run::default();
        run.phases.quiet_end_ns = 3_500_000_000;
        for (ms, outcome) in
            [(0, Outcome::Ok), (1_100, Outcome::Ok), (1_900, Outcome::Info), (2_000, Outcome::Fail)]
        {
            let moment = |ns| Moment { index: ns, ns };
            let operation = Operation {
                id: ms,
                process: 0,
                session: 0,
                key: "".into(),
                function: "read".into(),
                argument: Value::Nil,
                result: Value::Nil,
                outcome,
                invoke: moment(ms * MILLISECOND),
                complete: moment(ms * MILLISECOND + 1),
                details: None,
            };
            run.history.operations.push(operation);
        }
        let share = |good_per_million| {
            let slices = Slices { length_ns: 1_000_000_000, good_per_million };
            of_time(&run, slices).to_string()
        };
        assert_eq!(share(Some(500_000)), "66.6666% (2s of 3s)");
        assert_eq!(share(Some(510_000)), "33.3333% (1s of 3s)");
        assert_eq!(share(None), "50% (1.5s of 3s)");
    }
}
