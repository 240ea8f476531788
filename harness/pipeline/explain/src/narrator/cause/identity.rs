//! Whether another run of a seed shows the same anomaly. An operation has the same id in all of them.

use wrack_checkers::explanation::is_excess;
use wrack_history::duration::MILLISECOND;
use wrack_history::fault::ResolvedFault;
use wrack_history::{Anomaly, Run, SmolStr};

use super::test_runs;
use crate::narrator::named;

/// Anomalies without operations are the same if they are so close in time.
const SAME_NS: u64 = 20 * MILLISECOND;
/// Anomalies of other operations are alike if they began so close in time.
const ALIKE_NS: u64 = 300 * MILLISECOND;

/// An anomaly without its run.
#[derive(Clone)]
pub(super) struct Trail {
    anomaly: Anomaly,
    /// When it was seen. If only the end of the run showed it: when its last earlier operation was invoked, if any.
    origin_ns: Option<u64>,
}

impl Trail {
    pub fn all(run: &Run) -> Vec<Self> {
        let trail = |one: &Anomaly| Self {
            anomaly: one.clone(),
            origin_ns: origin_ns(&first_harm(one, run), run),
        };
        run.anomalies().map(trail).collect()
    }
}

/// What distinguishes an anomaly from the others of its guarantee.
pub(super) struct Identity<'a> {
    anomaly: &'a Anomaly,
    /// Its last change, and its last operation. A final read counts only without a change, because it sees the harm of
    /// the whole run.
    marks: Vec<u64>,
    /// Its last change, if that adds an element. The same read can miss other elements for other reasons.
    added: Option<u64>,
    /// When its first operation was invoked, unless that is a final read.
    begin_ns: Option<u64>,
    origin_ns: Option<u64>,
    /// The name of the failed test, if it is one.
    pub test: Option<SmolStr>,
}

impl<'a> Identity<'a> {
    pub fn from_anomaly(anomaly: &'a Anomaly, run: &Run) -> Self {
        let change = named(run, anomaly)
            .filter(|one| !run.functions.only_reads(one))
            .max_by_key(|one| one.invoke);
        let last = named(run, anomaly).max_by_key(|one| one.invoke);
        let last = last.filter(|one| change.is_none() || one.invoke.ns < run.phases.quiet_end_ns);
        let added = change.filter(|one| one.function == "add").map(|one| one.id);
        let marks = change.into_iter().chain(last).map(|one| one.id).collect();
        let begin_ns = named(run, anomaly)
            .map(|one| one.invoke.ns)
            .min()
            .filter(|ns| *ns < run.phases.quiet_end_ns);
        let test = test_runs::test_name(run, anomaly);
        Self { anomaly, marks, added, begin_ns, origin_ns: origin_ns(anomaly, run), test }
    }

    pub fn code(&self) -> &SmolStr {
        &self.anomaly.code
    }

    pub fn is_among(&self, shown: &[Trail]) -> bool {
        shown.iter().any(|one| self.is(one))
    }

    /// Like [`Self::is_among`], but another read that misses the same change does not count.
    pub(crate) fn is_exactly_among(&self, shown: &[Trail]) -> bool {
        let has_all = |one: &Trail| self.marks.iter().all(|id| one.anomaly.operations.contains(id));
        shown.iter().any(|one| self.is(one) && has_all(one))
    }

    pub fn is(&self, one: &Trail) -> bool {
        // A lack of progress is dated by the end of the faults, so it moves whenever the last fault is removed.
        if wrack_checkers::profile(self.code()).is_liveness {
            return self.is_same_kind(one);
        }
        self.is_same_kind(one)
            && one.anomaly.key == self.anomaly.key
            && match (&self.marks[..], self.origin_ns) {
                (_, None) => true,
                ([], _) => one.anomaly.nodes == self.anomaly.nodes && self.is_near(one, SAME_NS),
                (marks, _) => {
                    let marks = if self.added.is_some() { self.added.as_slice() } else { marks };
                    marks.iter().any(|id| one.anomaly.operations.contains(id))
                }
            }
    }

    /// Whether the guarantee breaks at about the same time.
    pub(crate) fn has_like_among(&self, shown: &[Trail]) -> bool {
        self.of_its_code(shown).any(|one| self.is_near(one, ALIKE_NS))
    }

    /// Whether a fault was over well before the operations of the anomaly began.
    pub(crate) fn is_long_after(&self, fault: &ResolvedFault) -> bool {
        let over_ns = fault.healed_ns.or(fault.injected_ns);
        over_ns.zip(self.begin_ns).is_some_and(|(over_ns, begin_ns)| over_ns + ALIKE_NS < begin_ns)
    }

    pub(crate) fn has_code_among(&self, shown: &[Trail]) -> bool {
        self.of_its_code(shown).next().is_some()
    }

    fn of_its_code<'t>(&self, shown: &'t [Trail]) -> impl Iterator<Item = &'t Trail> {
        shown.iter().filter(|one| self.is_same_kind(one))
    }

    /// A run that only loses data does not reproduce a duplicate.
    fn is_same_kind(&self, other: &Trail) -> bool {
        other.anomaly.code == self.anomaly.code
            && is_excess(&other.anomaly) == is_excess(self.anomaly)
    }

    fn is_near(&self, other: &Trail, within_ns: u64) -> bool {
        self.origin_ns
            .zip(other.origin_ns)
            .is_some_and(|(own, other)| own.abs_diff(other) <= within_ns)
    }
}

/// The anomaly, with only the first of its changes if it lists several that were lost independently of each other.
pub(super) fn first_harm(anomaly: &Anomaly, run: &Run) -> Anomaly {
    let (reads, changes): (Vec<_>, Vec<_>) =
        named(run, anomaly).partition(|one| run.functions.only_reads(one));
    let is_list = anomaly.counterexample.is_none()
        && !reads.is_empty()
        && changes.iter().all(|one| one.function == "add");
    let mut harm = anomaly.clone();
    if is_list && let Some(first) = changes.iter().min_by_key(|one| one.invoke) {
        harm.operations = [first].into_iter().chain(&reads).map(|one| one.id).collect();
    }
    harm
}

fn origin_ns(anomaly: &Anomaly, run: &Run) -> Option<u64> {
    let is_early = |ns: &u64| *ns < run.phases.quiet_end_ns;
    let invoked = || named(run, anomaly).map(|one| one.invoke.ns);
    anomaly.at_ns.or(invoked().max()).filter(is_early).or(invoked().filter(is_early).max())
}
