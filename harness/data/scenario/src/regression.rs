//! What a kept scenario knows about its bug, beside its operations and faults.

use wrack_history::ScheduledFault;
use wrack_history::SmolStr;
use wrack_history::fault::failpoints::{FUNCTION, PLACE};
use wrack_history::stack::Act;

use crate::Scenario;
use crate::overrides::Override;

/// The section `[regression]`. Files of earlier releases have none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Regression {
    /// The code of the anomaly.
    pub anomaly: Option<SmolStr>,
    /// The name of the assertion, if the anomaly is that one failed.
    pub assertion: Option<SmolStr>,
    /// How often variations showed the anomaly when the file was kept.
    pub rate: Option<Rate>,
    /// Whether variations may make short faults longer. A general search could have drawn those, too.
    pub stretches: bool,
    /// The default number of processors when the bug was found, if today's default differs.
    pub processors: Option<u32>,
    /// The call sites of its failpoints.
    pub sites: Vec<CallSite>,
    /// What runs in the place of the exact run.
    pub variation: Option<Variation>,
}

/// How many variations showed an anomaly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rate {
    /// Those that did.
    pub failed: u32,
    /// All of them.
    pub variations: u32,
}

/// A place, in terms that outlast an edit of the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallSite {
    /// Its failpoint: `place:0c7e51aa`.
    pub point: SmolStr,
    pub program: SmolStr,
    /// What the program does there.
    pub act: Act,
    /// Its own functions in the stack, the innermost one first.
    pub functions: Vec<SmolStr>,
}

/// A run that is like the kept one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variation {
    /// It seeds the draws of times and load.
    pub number: u32,
    /// The points for the failpoints [in the code](point_in_code), in their order. Those beyond the list stay.
    pub points: Vec<SmolStr>,
}

/// What the variations of a regression have shown.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Notice {
    /// One of them shows the bug.
    Found(String),
    /// They make it unlikely that the bug is still there.
    Fixed(String),
    /// They say less than usual.
    Warning(String),
    /// They have not tested the bug, so no run is valid.
    Doubt(String),
}

impl Notice {
    pub fn text(&self) -> &str {
        let (Self::Found(text) | Self::Fixed(text) | Self::Warning(text) | Self::Doubt(text)) =
            self;
        text
    }
}

/// The point of a failpoint, if an edit of the program can take it away.
pub fn point_in_code(entry: &ScheduledFault) -> Option<SmolStr> {
    let point = entry.fault.settings.choice("point");
    point.filter(|point| point.starts_with(PLACE) || point.starts_with(FUNCTION))
}

impl Scenario {
    /// Whether it pins a seed that once showed a bug. The first releases wrote only the seed and the operations.
    pub(crate) fn pins_a_bug(&self) -> bool {
        let is_marked = self.revision.is_some() || self.regression != Regression::default();
        self.seed.is_some() && (is_marked || self.operations.is_some())
    }

    /// The scenario as if the command line had asked for this variation and seed, so that its results repeat.
    #[must_use]
    pub fn with_variation(&self, variation: Variation, seed: u64) -> Self {
        let mut varied = Self { seed: Some(seed), branches: Vec::new(), ..self.clone() };
        varied.record_override(Override::at(["regression", "variation"], variation.number.into()));
        if !variation.points.is_empty() {
            let points = Vec::from_iter(variation.points.iter().map(SmolStr::as_str));
            varied.record_override(Override::at(["regression", "points"], points.into()));
        }
        varied.regression.variation = Some(variation);
        varied
    }
}
