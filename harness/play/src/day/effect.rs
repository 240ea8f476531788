//! What one action changed, and the words for it.

use crate::score::Impact;

/// An action of the team, with what it changed.
pub struct ActionEffect {
    /// When the team took it.
    pub at_ns: u64,
    /// What it was.
    pub title: String,
    /// Whether it was carried out: `failed: n1 did not come back up`.
    pub outcome: Option<String>,
    /// Whether it helped.
    pub impact: Impact,
    /// Whether the run without it is clearly the better one, all in all.
    pub is_worse: bool,
    /// Whether it ended a fault of the incident, or replaced the bad release.
    pub removes_cause: bool,
    /// Whether the comparison leaves out the later actions, because they hide its effect.
    pub is_masked: bool,
    /// Whether the comparison is of this action alone, because others did the same harm at the same time.
    pub is_shared: bool,
    /// The costs that it clearly changed.
    pub differences: Vec<String>,
}

impl ActionEffect {
    pub(super) fn result(&self) -> String {
        match &self.outcome {
            Some(outcome) => format!("{} ({outcome})", self.effect()),
            None => self.effect(),
        }
    }

    /// Whether it did more harm than good. The cost of a recovery is no fault of the action that removed the cause.
    pub fn is_harmful(&self) -> bool {
        self.is_worse && !self.removes_cause
    }

    pub(super) fn is_needless(&self) -> bool {
        self.impact == Impact::None && !self.removes_cause
    }

    /// What it changed, in words.
    pub fn effect(&self) -> String {
        let word = match (self.impact, self.removes_cause) {
            (Impact::Helped, _) => "Helped",
            (Impact::Mixed, true) if !self.is_worse => "Helped, at a cost",
            (Impact::Harmed | Impact::Mixed, true) => {
                "Removed the cause, but the recovery had a cost"
            }
            (Impact::None, true) => {
                return "Removed the cause, which changed little for users".into();
            }
            (Impact::Mixed, false) if self.is_worse => "Made it worse, all in all",
            (Impact::Mixed, false) => "Helped and harmed",
            (Impact::Harmed, false) => "Made it worse",
            (Impact::None, false) => return "No clear effect".into(),
        };
        let scope = match self {
            Self { is_masked: true, .. } => " (before later actions hid its effect)",
            Self { is_shared: true, .. } => {
                " (measured alone, because other actions overlapped it)"
            }
            _ => "",
        };
        format!("{word}{scope}: {}", self.differences.join(", "))
    }
}
