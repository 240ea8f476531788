//! The verdict on a history, and its counterexample as text.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Display};
use std::sync::Arc;

use wrack_checkers::{Names, phrase};
use wrack_history::{Anomaly, History, Judgement, Moment, Operation, Outcome, Verdict};

/// The columns between two events of a counterexample.
const STEP_COLUMNS: usize = 2;

/// The result of a check. `Display` shows the counterexample.
#[derive(Clone)]
#[must_use = "a check does not fail a test until `assert_ok` is called"]
#[non_exhaustive]
pub struct Report {
    history: Arc<History>,
    judgement: Judgement,
    has_clock: bool,
}

impl Report {
    pub(crate) fn new(history: Arc<History>, judgement: Judgement, has_clock: bool) -> Self {
        Self { history, judgement, has_clock }
    }

    /// Whether the history is linearizable. It is unknown if the check could not decide, or had nothing to check.
    pub fn verdict(&self) -> Verdict {
        self.judgement.verdict
    }

    /// Panics with the counterexample, or with the reason for an unknown verdict, unless the history is linearizable.
    #[track_caller]
    pub fn assert_ok(&self) {
        assert!(self.verdict() == Verdict::Valid, "{self}");
    }

    /// A self-contained page with the history and a picture of each counterexample. Needs the feature `html`.
    #[cfg(feature = "html")]
    pub fn html(&self) -> String {
        use wrack_history::check::{Assumption, Check};
        let moments = self
            .history
            .operations
            .iter()
            .flat_map(|operation| [operation.invoke, operation.complete]);
        let end_ns = moments
            .filter(|moment| *moment != Moment::NEVER)
            .map(|moment| moment.ns)
            .max()
            .unwrap_or(0);
        // The page names processes. It can use the numbers of the clients if each client had a single process.
        let mut history = History::clone(&self.history);
        let pairs =
            BTreeSet::from_iter(history.operations.iter().map(|one| (one.session, one.process)));
        if BTreeSet::from_iter(pairs.iter().map(|(client, _)| client)).len() == pairs.len() {
            history.operations.iter_mut().for_each(|one| one.process = one.session);
        }
        let run = wrack_history::Run {
            verdict: self.verdict(),
            expected: "valid".into(),
            counts: self.history.counts(),
            phases: wrack_history::run::Phases { end_ns, ..Default::default() },
            judgements: vec![self.judgement.clone()],
            history,
            ..Default::default()
        };
        let words = "the history has no clock: only the order of its events is used, and they are shown 1 ms apart".into();
        let assumed = Vec::from_iter((!self.has_clock).then(|| Assumption {
            name: "times",
            value: "none".into(),
            words,
        }));
        wrack_reports::check_html(&Check {
            path: "the history of a test".into(),
            assumed,
            run,
            ..Check::default()
        })
    }

    /// One line for each operation of an anomaly, with a bar from its invocation to its response.
    fn draw(&self, anomaly: &Anomaly, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operations =
            Vec::from_iter(anomaly.operations.iter().filter_map(|id| self.history.operation(*id)));
        let moments = BTreeSet::from_iter(
            operations.iter().flat_map(|operation| [operation.invoke, operation.complete]),
        );
        let column = |moment: Moment| moments.range(..moment).count() * STEP_COLUMNS;
        let width = (moments.len().max(1) - 1) * STEP_COLUMNS + 1;
        let name_width =
            operations.iter().map(|operation| client(operation).len()).max().unwrap_or(0);
        for operation in operations {
            let start = column(operation.invoke);
            let end = if operation.is_info() { '>' } else { '|' };
            let bar = format!(
                "{:start$}|{}{end}",
                "",
                "-".repeat(column(operation.complete) - start - 1)
            );
            let result = match operation.outcome {
                Outcome::Ok if operation.result.is_nil() && !phrase::is_read(operation) => {
                    String::new()
                }
                Outcome::Ok => format!(" returned {}", operation.result),
                Outcome::Fail => " failed".into(),
                Outcome::Info => " has an unknown outcome".into(),
            };
            write!(
                to,
                "\n  {:name_width$}  {bar:width$}  {}{result}",
                client(operation),
                phrase::request(operation)
            )?;
        }
        Ok(())
    }
}

fn client(operation: &Operation) -> String {
    Names::Numbered.client(operation)
}

impl Display for Report {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.history.operations.len();
        let Some(anomaly) = self.judgement.anomalies.first() else {
            return match &self.judgement.reason {
                Some(reason) => write!(to, "unknown: {reason}"),
                None => write!(to, "valid: the history is linearizable (operations: {count})"),
            };
        };
        writeln!(to, "INVALID: {}", anomaly.headline())?;
        self.draw(anomaly, to)?;
        writeln!(to)?;
        if let Some(proof) = &anomaly.proof {
            write!(to, "\nProof: {proof}.")?;
        }
        if !self.has_clock {
            write!(to, "\nThe history has no clock, so its times count events, 1 ms each.")?;
        }
        let keys = self.judgement.keys.values();
        let broken = keys.clone().filter(|verdict| **verdict == Verdict::Invalid).count();
        write!(
            to,
            "\nKeys that are not linearizable: {broken} of {}. Operations checked: {count}.",
            keys.count()
        )
    }
}

impl Debug for Report {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, to)
    }
}
