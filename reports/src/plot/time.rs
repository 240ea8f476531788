//! The time axis that all charts of a page share.

use wrack_history::duration::in_largest_unit;
use wrack_history::run::Phases;
use wrack_history::{Moment, Run};

/// The time from 0 to the end of a run, with its phases.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeAxis {
    /// The end, in virtual nanoseconds; at least 1.
    pub(crate) end_ns: u64,
    phases: Phases,
}

impl TimeAxis {
    /// The axis that covers all operations, faults and facts of a run.
    pub(crate) fn of(run: &Run) -> Self {
        let operations = run.history.operations.iter().map(|operation| match operation.complete {
            Moment::NEVER => operation.invoke.ns,
            complete => complete.ns,
        });
        let faults = run.faults.iter().filter_map(|fault| fault.healed_ns.or(fault.injected_ns));
        let facts = run.facts.iter().map(|record| record.ns);
        let last = operations.chain(faults).chain(facts).max().unwrap_or(0);
        Self { end_ns: last.max(run.phases.end_ns).max(1), phases: run.phases }
    }

    /// The phases with their names, start and end.
    pub(crate) fn phases(&self) -> Vec<(&'static str, u64, u64)> {
        let Phases { heal_ns, quiet_end_ns, .. } = self.phases;
        let quiet_end_ns = quiet_end_ns.max(heal_ns);
        if heal_ns == 0 {
            return Vec::new();
        }
        let spans = [
            ("faults", 0, heal_ns),
            ("quiet", heal_ns, quiet_end_ns),
            ("final reads", quiet_end_ns, self.end_ns),
        ];
        spans.into_iter().filter(|(_, from, to)| from < to).collect()
    }
}

/// Formats a round time without unnecessary decimals: `10 s`, `250 ms`.
pub(crate) fn tick_label(ns: u64) -> String {
    let (number, unit) = in_largest_unit(ns);
    format!("{number} {unit}")
}

#[cfg(test)]
mod tests {
    use super::{TimeAxis, tick_label};
    use wrack_history::Run;

    #[test]
    fn an_empty_run_has_an_axis() {
        let axis = TimeAxis::of(&Run::default());
        assert_eq!((axis.end_ns, axis.phases().len()), (1, 0));
    }

    #[test]
    fn labels_of_times_have_no_unnecessary_decimals() {
        let texts = [0, 250_000_000, 2_500_000_000, 60_000_000_000].map(tick_label);
        assert_eq!(texts, ["0 s", "250 ms", "2.5 s", "60 s"]);
    }
}
