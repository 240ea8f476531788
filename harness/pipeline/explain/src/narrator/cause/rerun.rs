//! A run of the same seed with less in it, and what it shows of an anomaly.

use wrack_history::{Anomaly, Run, SmolStr, Verdict};

use super::context::AnomalyContext;
use super::identity::{Identity, Trail};
use super::needed::Blame;
use super::test_runs;
pub(super) use crate::rerun::Trial;

/// What a trial shows of an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Seen {
    /// Its guarantee holds.
    Nothing,
    /// It is not known whether its guarantee holds.
    Unknown,
    /// Its guarantee breaks at another moment.
    Elsewhere,
    /// It breaks at about the same time.
    Like,
    Same,
}

/// Runs a trial; `None` if no run is left.
pub(super) type Runner<'a> = &'a mut dyn FnMut(&Trial) -> Option<Seen>;

/// Repeats a run for its anomalies, one after the other.
pub(super) trait Reruns {
    /// Whether a client program executes the operations of these runs.
    fn has_client_program(&self) -> bool {
        false
    }

    /// Takes what the runs have shown about the anomaly that was blamed last.
    fn conclude(&mut self, _: &AnomalyContext<'_>, _: &Blame) {}

    /// Finds the faults that an anomaly needs. If it is known which ones `touched` its slice, only those count.
    fn blame(&mut self, anomaly: &Anomaly, touched: Option<&[usize]>) -> Blame;

    /// A further trial for the anomaly that was blamed last; `None` if no run is left.
    fn seen(&mut self, trial: &Trial, this: &Identity<'_>) -> Option<Seen>;
}

/// The judgements of a trial, without its run. By default, nothing is known.
#[derive(Default)]
pub(super) struct Judged {
    pub anomalies: Vec<Trail>,
    /// The codes of the guarantees that are unknown; `None` if the run was not judged.
    unknown: Option<Vec<SmolStr>>,
    /// The tests that failed before any fault began.
    failed_tests: Vec<SmolStr>,
}

impl Judged {
    pub fn from_run(run: &Run) -> Self {
        let unknown = run.judgements.iter().filter(|one| one.verdict == Verdict::Unknown);
        let unknown = unknown.map(|one| one.code.clone()).collect();
        Self {
            anomalies: Trail::all(run),
            unknown: (!run.judgements.is_empty()).then_some(unknown),
            failed_tests: test_runs::failed_without_faults(run),
        }
    }

    pub fn seen(&self, this: &Identity<'_>) -> Seen {
        match &self.anomalies {
            shown if this.is_among(shown) => Seen::Same,
            _ if this.test.as_ref().is_some_and(|test| self.failed_tests.contains(test)) => {
                Seen::Same
            }
            shown if this.has_like_among(shown) => Seen::Like,
            shown if this.has_code_among(shown) => Seen::Elsewhere,
            _ if self.unknown.as_ref().is_none_or(|all| all.contains(this.code())) => Seen::Unknown,
            _ => Seen::Nothing,
        }
    }

    /// The same, but these other anomalies of the run do not count for this one.
    pub(crate) fn seen_beside(&self, this: &Identity<'_>, others: &[Identity<'_>]) -> Seen {
        let counts = |one: &&Trail| this.is(one) || !others.iter().any(|other| other.is(one));
        let anomalies = self.anomalies.iter().filter(counts).cloned().collect();
        Self { anomalies, unknown: self.unknown.clone(), failed_tests: self.failed_tests.clone() }
            .seen(this)
    }
}
