//! Decides after a run which [malformed](crate::clients::malformed) answers were damaged data, and marks their operations.
//!
//! | an answer is no damage if | because |
//! |---|---|
//! | its function has never returned data, not even in the smoke test | the description may be unable to read it |
//! | it was also given for a key that nobody had changed | the system says so that there is no value |
//! | it is empty, and nothing shows how the system says that | the same may be true |
//! | its end is not marked, and faults or restarts were near | it may have been cut |

use std::collections::BTreeSet;

use wrack_checkers::{DAMAGED, last_change};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, Operation, SmolStr, Value};
use wrack_sim::Recording;

use crate::clients::malformed::Malformed;
use crate::clients::response::Ending;
use crate::clients::smoke_test::is_empty;
use crate::observe::tally::Tally;
use crate::setup::Workload;

/// The time within which Wrack notices that a member has exited.
const NOTICED_WITHIN_NS: u64 = 500 * MILLISECOND;

/// The malformed answer with which an operation has ended.
pub(crate) struct Suspect {
    pub operation: u64,
    pub member: usize,
    pub answer: Malformed,
}

/// What is known beside the recording.
pub(crate) struct Circumstances<'a> {
    pub workload: &'a Workload,
    /// The functions and results of the smoke test.
    pub smoke_results: &'a [(SmolStr, Value)],
    /// From this time on, all faults were healed and all members had come to rest.
    pub quiet_ns: u64,
}

/// Gives each damaged read an error that says so. These no longer count as answers that the description does not explain.
pub(crate) fn mark(recording: &mut Recording, tally: &mut Tally, known: &Circumstances<'_>) {
    let suspects = std::mem::take(&mut tally.suspects);
    let history = &recording.history;
    let (of_data, of_nothing): (Vec<_>, Vec<_>) = (suspects.iter())
        .filter_map(|suspect| Some((suspect, history.operation(suspect.operation)?)))
        .partition(|(_, read)| known.has_first_data() || last_change(history, read).is_some());
    let absences = BTreeSet::from_iter(of_nothing.iter().map(|(one, _)| &one.answer.shown));
    let is_damage = |(suspect, read): &(&Suspect, &Operation)| {
        let answer = &suspect.answer;
        let has_returned = |wanted: &dyn Fn(&Value) -> bool| {
            known.values(&read.function, &history.operations).any(wanted)
        };
        // Queues get empty again, so only a run shows how the system says that.
        let may_be_absence = answer.may_be_absence || read.function == "receive";
        !read.is_ok()
            && !absences.contains(&answer.shown)
            && known.is_whole(suspect, read, (recording, tally))
            && has_returned(&|value| known.is_like_written(value))
            && (!may_be_absence || known.has_first_data() || has_returned(&is_empty))
    };
    let damaged = Vec::from_iter(of_data.into_iter().filter(is_damage).map(|(one, _)| one));
    for Suspect { operation, answer, .. } in damaged {
        let read = recording.history.operations.iter_mut().find(|one| one.id == *operation);
        let details = read.expect("it was found above").details.get_or_insert_default();
        details.error = Some(format!("{DAMAGED}{}", answer.shown).into());
        tally.unexplained.retain(|(id, _)| id != operation);
    }
    tally.answered.extend(suspects.iter().map(|suspect| (suspect.operation, suspect.member)));
}

impl Circumstances<'_> {
    fn has_first_data(&self) -> bool {
        !is_empty(&self.workload.initial)
    }

    /// All that a function has read, in the smoke test and in the run.
    fn values<'a>(
        &'a self,
        function: &'a str,
        operations: &'a [Operation],
    ) -> impl Iterator<Item = &'a Value> {
        let of_run = operations.iter().filter(|one| one.is_ok());
        let of_run = of_run.map(|one| (&one.function, &one.result));
        let all = self.smoke_results.iter().map(|(name, result)| (name, result)).chain(of_run);
        all.filter(move |(name, _)| *name == function).flat_map(move |(_, result)| {
            let micros = result.as_list().filter(|_| function == "txn");
            let found = micros.into_iter().flatten().filter_map(|micro| match micro.as_list()? {
                [kind, _, found] if *kind == "r".into() => Some(found),
                _ => None,
            });
            found.chain(micros.is_none().then_some(result))
        })
    }

    /// A description that reads numbers need not read texts.
    fn is_like_written(&self, value: &Value) -> bool {
        fn has_text(value: &Value) -> bool {
            matches!(value, Value::Text(_))
                || value.as_list().is_some_and(|all| all.iter().any(has_text))
        }
        !is_empty(value) && (!self.workload.has_texts || has_text(value))
    }

    /// Whether the client has received all of an answer.
    fn is_whole(
        &self,
        suspect: &Suspect,
        read: &Operation,
        (recording, tally): (&Recording, &Tally),
    ) -> bool {
        let has_served_since = |since_ns: u64| {
            let served = tally.answered.iter().filter(|(_, member)| *member == suspect.member);
            let mut served = served.filter_map(|(id, _)| recording.history.operation(*id));
            served.any(|one| one.invoke.ns >= since_ns && one.precedes(read))
        };
        match suspect.answer.ending {
            Ending::Marked => true,
            Ending::Doubtful => false,
            ending => calm_since_ns(recording, read).is_some_and(|since_ns| {
                // A script can succeed although it has not reached a member that is still starting.
                ending == Ending::Closed
                    || read.invoke.ns >= self.quiet_ns
                    || has_served_since(since_ns)
            }),
        }
    }
}

/// The time of the last fault, heal, exit or start before an operation; `None` if it may have met any.
fn calm_since_ns(Recording { history, facts, .. }: &Recording, read: &Operation) -> Option<u64> {
    let until_ns = read.complete.ns.saturating_add(NOTICED_WITHIN_NS);
    // An exit is a crash, too.
    let of_members =
        facts.iter().filter(|one| matches!(one.fact, Fact::Booted { .. } | Fact::Crashed));
    let all = of_members.map(|one| one.ns).chain(history.nemesis.iter().map(|one| one.at.ns));
    let since_ns = all.filter(|ns| *ns <= until_ns).max().unwrap_or(0);
    let (earlier, later) =
        (history.nemesis.iter()).partition::<Vec<_>, _>(|one| one.at.ns <= since_ns);
    let is_active = later.iter().any(|heal| {
        let id = (heal.fault, heal.occurrence);
        !heal.injected && earlier.iter().any(|one| (one.fault, one.occurrence) == id)
    });
    (since_ns <= read.invoke.ns && !is_active).then_some(since_ns)
}
