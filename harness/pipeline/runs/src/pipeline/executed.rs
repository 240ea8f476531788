//! A finished run, and the check that it repeats.

use wrack_history::Run;
use wrack_history::event::{Event, EventKind};
use wrack_runner::{Case, Purpose};
use wrack_sim::TraceLevel;

use crate::tally::RunRecord;

/// The note on a run that does not repeat.
pub const NOT_REPEATED: &str = "NOT deterministic: a rerun with the same seed differed";
const REPEATED: &str = "deterministic: a rerun matched all system calls";

/// What the pipeline produces for each seed.
pub struct Executed {
    /// Everything that a tally needs.
    pub record: RunRecord,
    /// The complete run, for commands that show or store it.
    pub run: Run,
    /// The name and text of each member's log, if the run was traced.
    pub logs: Vec<(String, String)>,
}

impl Executed {
    /// Runs the seed again, and returns whether it repeats. If so, the second run replaces the first.
    pub fn repeats(&mut self, case: Case<'_>, purpose: Purpose) -> bool {
        let (again, reached) = case.execute(self.run.seed, purpose);
        let is_same = again.trace_hash == self.run.trace_hash
            && again.history.operations == self.run.history.operations;
        if is_same {
            self.run = again;
            self.logs = reached.logs;
        }
        is_same
    }

    /// Checks that a run of a search repeats, and gives a costly run its trace and logs. A run that continued from a
    /// snapshot already has them from the cold start that confirmed it.
    pub fn confirm(&mut self, case: Case<'_>) -> bool {
        if !case.design.abilities.is_costly {
            return self.repeats(case, Purpose::Result);
        }
        if !self.logs.is_empty() {
            return true;
        }
        let repeats = self.repeats(case, Purpose::Trace(TraceLevel::Texts));
        let kind = EventKind::Note(if repeats { REPEATED } else { NOT_REPEATED }.into());
        self.run.events.push(Event { ns: self.run.phases.end_ns, node: 0, kind });
        repeats
    }
}
