//! What became of each thing that an input asked for: it held, it was broken, or it was not tested.
//!
//! A run, a group of seeds and a gate each have an [`Account`]. [`Account::conclusion`] is the only rule that turns one into a
//! result, so anything that should affect an exit code has to become an [`Entry`].

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::Verdict;
use crate::gameday::Standing;

/// The entries of a run, of a group of seeds, or of a gate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Account {
    /// In the order in which they were judged.
    pub entries: Vec<Entry>,
}

/// One thing that the input asked for, and what became of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// What kind of thing it is.
    pub kind: Subject,
    /// Its name, such as `linearizable`, `availability` or `crash #2`.
    pub name: SmolStr,
    /// What became of it.
    pub outcome: Outcome,
    /// Why it did not hold, as a sentence that needs no context.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Why the outcome does not count against the result, if it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_by: Option<Waiver>,
    /// Whether other seeds can make up for a seed that did not test it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub depends_on_seed: bool,
}

/// The kinds of things that an input can ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// A guarantee, or a promise of an endpoint.
    Promise,
    /// A service level objective.
    Slo,
    /// A fault of the scenario. It holds if it had an effect for as long as the file says.
    Fault,
    /// An operator's action.
    Action,
    /// A test of a real program's suite.
    Test,
    /// A metric of a baseline.
    Metric,
    /// Something about the runs as a whole, such as their load or their number.
    Run,
}

/// What became of an entry, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It was tested, and it held.
    Held,
    /// The runs say nothing about it.
    NotTested,
    /// It was tested, and it did not hold.
    Broken,
}

/// The setting by which a file accepts an entry that did not hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Waiver {
    /// The variant expects a violation, with `expect` and `follows`.
    Expect,
    /// The variant expects to miss the SLO.
    Misses,
    /// Only a share of the seeds has to show it, or all seeds are judged together.
    Share,
    /// The fault has `min_effect = 0`.
    MinEffect,
    /// The action is `optional`.
    Optional,
    /// The policy of the gate allows it.
    Policy,
}

/// The result of an account, from best to worst. Each has its own exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conclusion {
    /// Everything held, or the input accepts that it did not.
    Pass,
    /// Something was not tested.
    Unknown,
    /// A metric is worse than its baseline.
    Regression,
    /// Something else is broken.
    Fail,
}

/// Whether something that a run can miss by chance counts as tested. Otherwise every further seed would make a pass less likely.
pub fn is_tested_enough(tested: u64, tries: u64) -> bool {
    tested > 0 && tested * 2 >= tries
}

impl Entry {
    /// An entry without a reason.
    pub fn new(kind: Subject, name: impl Into<SmolStr>, outcome: Outcome) -> Self {
        let name = name.into();
        Self { kind, name, outcome, reason: None, accepted_by: None, depends_on_seed: false }
    }

    /// An entry that was not tested, for this reason.
    pub fn not_tested(kind: Subject, name: impl Into<SmolStr>, reason: impl Into<String>) -> Self {
        Self { reason: Some(reason.into()), ..Self::new(kind, name, Outcome::NotTested) }
    }

    /// The same entry with this waiver, unless it held or already has one.
    pub fn accepted(mut self, waiver: Option<Waiver>) -> Self {
        if self.outcome != Outcome::Held {
            self.accepted_by = self.accepted_by.or(waiver);
        }
        self
    }

    /// What this entry alone makes of the result.
    pub fn conclusion(&self) -> Conclusion {
        match self.outcome {
            _ if self.accepted_by.is_some() => Conclusion::Pass,
            Outcome::Held => Conclusion::Pass,
            Outcome::NotTested => Conclusion::Unknown,
            Outcome::Broken if self.kind == Subject::Metric => Conclusion::Regression,
            Outcome::Broken => Conclusion::Fail,
        }
    }

    /// Whether it was not tested, and nothing accepts that.
    pub fn is_open(&self) -> bool {
        self.conclusion() == Conclusion::Unknown
    }

    /// Whether it is a promise of an endpoint that the load did not reach.
    pub fn is_unreachable_promise(&self) -> bool {
        self.kind == Subject::Promise && self.depends_on_seed
    }

    /// What it makes of a run's verdict. A verdict ignores SLOs, and what the variant is expected to do.
    pub fn verdict(&self) -> Verdict {
        let is_optional = matches!(self.accepted_by, Some(Waiver::MinEffect | Waiver::Optional));
        match self.outcome {
            _ if self.kind == Subject::Slo || is_optional => Verdict::Valid,
            Outcome::Held => Verdict::Valid,
            Outcome::NotTested => Verdict::Unknown,
            Outcome::Broken => Verdict::Invalid,
        }
    }
}

impl Account {
    /// The overall result. The worst entry decides it.
    pub fn conclusion(&self) -> Conclusion {
        self.entries.iter().map(Entry::conclusion).max().unwrap_or(Conclusion::Pass)
    }

    /// The verdict of a run with this account.
    pub fn verdict(&self) -> Verdict {
        self.entries.iter().map(Entry::verdict).max().unwrap_or_default()
    }

    /// The entries that make the verdict of a run unknown.
    pub fn doubts(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| entry.verdict() == Verdict::Unknown)
    }

    /// The number of entries with this outcome.
    pub fn count(&self, outcome: Outcome) -> u64 {
        self.entries.iter().filter(|entry| entry.outcome == outcome).count() as u64
    }

    /// Whether it has no entries, as in a recorded history or a result from before release 0.6.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

impl FromIterator<Entry> for Account {
    fn from_iter<T: IntoIterator<Item = Entry>>(entries: T) -> Self {
        Self { entries: entries.into_iter().collect() }
    }
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Held,
            Verdict::Unknown => Self::NotTested,
            Verdict::Invalid => Self::Broken,
        }
    }
}

impl From<Conclusion> for Standing {
    fn from(conclusion: Conclusion) -> Self {
        match conclusion {
            Conclusion::Pass => Self::AsExpected,
            Conclusion::Unknown => Self::Unknown,
            Conclusion::Regression | Conclusion::Fail => Self::NotAsExpected,
        }
    }
}
