//! How an action ended: done, failed, or still pending. `wrack-plain-text` has the words.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// What became of one action of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionOutcome {
    /// The id of the action among the faults of the run.
    pub id: u32,
    /// Which repetition it is, from 0. The commands of a system file, and actions with a `cooldown`, can be repeated.
    #[serde(default)]
    pub occurrence: u32,
    /// Its name in a scenario file, such as `fail-over`.
    pub kind: SmolStr,
    /// How it ended.
    pub status: ActionStatus,
    /// When it was done, or when its failure was certain. A pending action has the end of the fault phase.
    pub at_ns: u64,
    /// Why it failed or is pending, or what limits an action that is done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<ActionReason>,
}

/// The result of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ActionStatus {
    /// It has changed what it names.
    Done,
    /// It has not, and will not.
    Failed,
    /// The time for actions was over before it had finished.
    Pending,
    /// Its alert or metric gave it no reason to act.
    Skipped,
}

/// Why an action has its status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "code", rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants explain their fields")]
pub enum ActionReason {
    /// It never began. The action's entry among the faults has the obstacle.
    NeverBegan,
    /// Nothing was broken, no request was affected, or the system was already in the wanted state.
    NothingToChange,
    /// The node did not take over within this time. `instead` is another node that did.
    NotPromoted { within_ns: u64, instead: Option<SmolStr> },
    /// These nodes did not start again, because a fault keeps them down.
    StillDown { nodes: Vec<SmolStr> },
    /// The fault phase ended before the restart of these nodes was over.
    NotRestarted { nodes: Vec<SmolStr> },
    /// The new replicas of a rollout are killed before they get ready.
    Killed { reason: crate::capacity::KillReason, count: u64 },
    /// These nodes restarted for a rollback, but refused to run the old version.
    RollbackRefused { nodes: Vec<SmolStr> },
    /// A drained node is still in charge, so the others redirect requests to it.
    StillInCharge { node: SmolStr, role: SmolStr },
    /// A command of the system file failed on this node.
    CommandFailed { node: SmolStr, error: SmolStr },
    /// A command, a membership change or an upgrade had finished on only this many of its nodes.
    Incomplete { finished: u64 },
    /// The load ended before these new replicas had started.
    NotStarted { nodes: Vec<SmolStr> },
}

impl ActionOutcome {
    /// Whether the action began and did not reach its goal. An action that had nothing to change does not count.
    pub fn is_unfinished(&self) -> bool {
        self.status != ActionStatus::Done
            && !matches!(
                self.reason,
                Some(ActionReason::NeverBegan | ActionReason::NothingToChange)
            )
    }
}
