//! What the gate needs to know about a scenario. A sweep stores it, so that it can be judged without the file.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::Catalogue;
use wrack_history::gate::ImportedValue;
use wrack_scenario::regression::Notice;
use wrack_scenario::{Expectation, Objective, Scenario};

use crate::gate::checks::Checks;
use crate::gate::meaning::Meaning;

/// The facts about a group that do not come from its runs. [`Observed`](crate::gate::Observed) describes them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Context {
    /// The path of the scenario file.
    pub path: String,
    /// The line of each SLO in that file.
    pub objective_lines: Vec<(String, usize)>,
    /// The path of the file on which the scenario builds, and the line of each SLO that it inherits from there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inherited_lines: Option<(String, Vec<(String, usize)>)>,
    /// Whether the scenario comes with Wrack.
    pub is_built_in: bool,
    /// Whether it is the general search of a system.
    pub is_search: bool,
    /// What the scenario tests; absent in sweeps of earlier releases.
    pub checks: Option<Checks>,
    pub(crate) line: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) values: Vec<ImportedValue>,
    pub(crate) meaning: Option<Meaning>,
    pub(crate) names_operations: Option<bool>,
    pub(crate) has_swarm: bool,
    pub(crate) has_faults: bool,
    pub(crate) may_differ: bool,
    pub(crate) notices: Vec<Notice>,
    pub(crate) short_names: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) titles: BTreeMap<String, String>,
}

impl Context {
    pub fn of(scenario: &Scenario, variant: &Expectation, catalogue: &Catalogue) -> Self {
        let short_names = scenario.slos.iter().map(Objective::short_name);
        let names = scenario.objective_names().into_iter().zip(short_names);
        Self {
            line: scenario.line_of(&variant.variant),
            values: scenario.imported_values.clone(),
            meaning: Some(Meaning::of(scenario, variant, catalogue)),
            names_operations: Some(scenario.operations.is_some()),
            has_swarm: scenario.swarm.is_some(),
            has_faults: !scenario.faults.is_empty(),
            may_differ: scenario.system().is_some_and(|system| !system.abilities().must_repeat),
            notices: scenario.notices.clone(),
            short_names: names.filter(|(name, short)| name != short).collect(),
            titles: scenario.objective_titles(),
            ..Self::bare(&scenario.path, false)
        }
    }

    /// The context of the search of a system, which has no file, or of a sweep of an earlier release.
    pub fn bare(path: &str, is_search: bool) -> Self {
        Self { path: path.into(), line: 1, is_search, ..Self::default() }
    }
}
